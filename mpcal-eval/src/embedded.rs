//! The evaluation of separate terms, for a caller that owns the state and computes the successors.
//!
//! A [`Builder`] compiles terms to [`Expressions`], and a [`Session`] evaluates them on one thread. A term gets its
//! inputs from two sources: its free names are *parameters*, which the caller binds, and its variables are read from a
//! state or step that the caller loads. Values are ordered as in [`Dialect::Rust`].
//!
//! # Examples
//!
//! ```
//! use mpcal_eval::embedded::{Builder, Settings};
//! use mpcal_eval::spec::{Builtin, LocalId, Location, Spec, Term, TermKind};
//! use mpcal_values::Value;
//!
//! // -n
//! let (term, n) = (|kind| Term { kind, location: Location::default() }, LocalId(0));
//! let negated = term(TermKind::Builtin(Builtin::Negate, vec![term(TermKind::Local(n, Vec::new()))]));
//! let spec = Spec::default();
//! let mut builder = Builder::new(&spec, Settings::default());
//! let negated = builder.expression(&negated);
//! let expressions = builder.finish(&[]);
//!
//! let mut session = expressions.session();
//! let argument = session.import(&Value::Int(3));
//! session.bind(n, Ok(argument));
//! let result = session.evaluate(negated)?;
//! assert_eq!(session.export(result)?, Value::Int(-3));
//! # Ok::<(), mpcal_eval::Error>(())
//! ```

mod session;

use std::cell::Cell;
use std::fmt;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Arc;

use mpcal_values::Value;
use thread_local::ThreadLocal;

use self::session::ThreadState;
pub use self::session::{Handle, Session};
use crate::compile::{Compiler, Obligation, Predicate, Scoped, Temporal};
use crate::difference::Difference;
use crate::machine::{Code, Error, Layout, Machine, Options, Registers, Shape};
use crate::probe::Probes;
use crate::spec::{Dialect, Location, Spec, Term};

/// The settings of a [`Builder`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Settings {
    /// `true` to fail wherever the generated Rust fails, even if TLC would not evaluate the failing part.
    pub is_strict: bool,
    /// `true` to collect the [differences](Expressions::differences) from TLC.
    pub is_watching: bool,
}

/// The compiler of the terms of one [`Expressions`]. Its methods return the indices of compiled expressions.
///
/// Compilation recurses over the terms, and evaluates their constant parts.
pub struct Builder<'s> {
    compiler: Compiler<'s>,
    /// The machine's local for each parameter, by the parameter's id.
    parameters: Vec<Option<u32>>,
}

/// Compiled terms, which all threads share.
pub struct Expressions {
    /// The machine from which each session starts. It holds the values of the constants.
    prototype: Machine,
    codes: Vec<Predicate>,
    parameters: Vec<Option<u32>>,
    probes: Probes,
    /// The state of each thread's latest session, whose caches the next one reuses.
    sessions: ThreadLocal<Cell<Option<Box<ThreadState>>>>,
}

// A session that ends in a panic discards its state.
impl UnwindSafe for Expressions {}
impl RefUnwindSafe for Expressions {}

impl fmt::Debug for Expressions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Expressions")
            .field("len", &self.codes.len())
            .finish_non_exhaustive()
    }
}

impl<'s> Builder<'s> {
    /// Creates a builder for terms that use the variables and definitions of `spec`. Its dialect and its configuration
    /// entries are ignored.
    #[must_use]
    pub fn new(spec: &'s Spec, settings: Settings) -> Self {
        let mut machine = Machine::new(spec, Dialect::Rust, Options::default());
        (machine.is_strict, machine.is_watching) = (settings.is_strict, settings.is_watching);
        Self {
            compiler: Compiler::new(spec, machine),
            parameters: Vec::new(),
        }
    }

    fn add(
        &mut self,
        term: &'s Term,
        compile: impl FnOnce(&mut Compiler<'s>, Scoped<'s>) -> Code,
    ) -> usize {
        let t = self.compiler.with_parameters(term, &mut self.parameters);
        self.compiler.add_expression(t, compile)
    }

    /// Adds [probes](Expressions::probes) for the implications in the invariant `term`. This must precede the compilation
    /// of every term.
    pub fn probe_implications(&mut self, name: &str, term: &'s Term) {
        self.compiler.probe_implications(&name.into(), term);
    }

    /// Compiles a term for its value.
    pub fn expression(&mut self, term: &'s Term) -> usize {
        self.add(term, Compiler::value)
    }

    /// Compiles a condition that TLC evaluates as a conjunct of an action, and so without short-circuiting.
    pub fn guard(&mut self, term: &'s Term) -> usize {
        self.add(term, Compiler::watched_guard)
    }

    /// Compiles the predicates of a temporal formula without parameters.
    ///
    /// # Errors
    /// Fails if the formula cannot be reduced to [`Temporal`].
    pub fn temporal(&mut self, term: &'s Term) -> Result<Temporal, Error> {
        self.compiler.watch_property(Scoped::closed(term));
        self.compiler.temporal(Scoped::closed(term), 0)
    }

    /// Compiles a conjunction of formulas `[][A]_v` without parameters. Returns `A` and `v` for each.
    ///
    /// # Errors
    /// Fails if the formula has another form.
    pub fn steps(&mut self, term: &'s Term) -> Result<Vec<[usize; 2]>, Error> {
        self.compiler.watch_property(Scoped::closed(term));
        let obligations = self.compiler.obligations(Scoped::closed(term))?;
        let compile = |obligation| match obligation {
            Obligation::Steps {
                action, subscript, ..
            } => Ok([
                self.compiler.add_expression(action, Compiler::value),
                self.compiler.add_expression(subscript, Compiler::value),
            ]),
            Obligation::Initially(_) | Obligation::Invariant(_) | Obligation::Temporal(_) => {
                Err(Error::new(
                    "expected a formula of the form `[][A]_v`",
                    Some(term.location),
                ))
            }
        };
        obligations.into_iter().map(compile).collect()
    }

    /// Ends the compilation. `samples` holds the indices of some variables, each with a typical value.
    ///
    /// If a sample is a function, the [reads](Session::reads) of its variable are tracked entry by entry, as far as the
    /// number of slots allows. Earlier samples take precedence.
    #[must_use]
    pub fn finish(self, samples: &[(usize, Value)]) -> Expressions {
        let Compiler {
            mut machine,
            predicates,
            probes,
            ..
        } = self.compiler;
        let variables = machine.state.layout.variables.clone();
        let mut shapes = vec![Shape::Slot; variables.len()];
        let mut slot_count = variables.len();
        for (variable, sample) in samples {
            let sample = machine.store.intern_value(sample);
            let len = if sample.is_function() {
                machine.store.len(sample)
            } else {
                0
            };
            if len > 1 && slot_count + len <= Layout::MAX_EXACT_SLOTS {
                shapes[*variable] =
                    Shape::Split(machine.store.shape(sample), vec![Shape::Slot; len]);
                slot_count += len;
            }
        }
        machine.state = Registers::new(Arc::new(Layout::new(variables, &shapes)));
        machine.memo.clear();
        Expressions {
            prototype: machine,
            codes: predicates,
            parameters: self.parameters,
            probes,
            sessions: ThreadLocal::new(),
        }
    }
}

impl Expressions {
    /// Starts a session on this thread. It has the variables and the caches of the thread's previous session.
    ///
    /// Evaluation recurses, and needs a stack of 128 MiB to report a runaway recursion as an error.
    #[must_use]
    pub fn session(&self) -> Session<'_> {
        Session::new(self)
    }

    /// Returns the probes that [`Builder::probe_implications`] has added.
    #[must_use]
    pub fn probes(&self) -> &Probes {
        &self.probes
    }

    /// Returns the terms for which TLC may have had another result so far, in source order.
    #[must_use]
    pub fn differences(&self) -> Vec<(Location, Difference)> {
        self.prototype.run.differences()
    }
}
