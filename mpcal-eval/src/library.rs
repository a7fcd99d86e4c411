//! The operators of the standard and community modules that are implemented in Rust.

mod bags;
mod collections;
mod drawing;
mod folds;
mod functions;
mod graphs;
mod io;
mod json;
mod numbers;
mod random;
mod registers;
mod sequences;
mod sequences_ext;
mod tlc;

pub(crate) use self::sequences::units;
pub(crate) use self::tlc::CACHE;
use crate::machine::{Eval, Machine, Operator};
use crate::spec::{Builtin, NativeId};
use crate::value::ValueId;

/// An operator that is implemented by a Rust function.
pub(crate) struct Native {
    pub(crate) module: &'static str,
    pub(crate) name: &'static str,
    /// The arity of each parameter. There are at most [`MAX_PARAMETERS`].
    pub(crate) parameters: &'static [usize],
    /// See [`LibraryOperator::is_override`].
    is_override: bool,
    pub(crate) effect: Effect,
    pub(crate) passing: Passing,
    /// The implementation. It receives the value arguments and the operator arguments as two lists, each in order. Its
    /// result may be symbolic.
    pub(crate) run: Implementation,
}

type Implementation = fn(&mut Machine, &[ValueId], &[Operator]) -> Eval;

/// The name of a module, with constructors for the rows of its table. The operators receive forced arguments.
#[derive(Clone, Copy)]
struct Module {
    name: &'static str,
    is_override: bool,
}

impl Module {
    /// Returns the constructors for operators that TLC implements in Java.
    const fn overrides(name: &'static str) -> Self {
        Self {
            name,
            is_override: true,
        }
    }

    /// Returns the constructors for operators that TLC evaluates by their definitions.
    const fn definitions(name: &'static str) -> Self {
        Self {
            name,
            is_override: false,
        }
    }

    const fn cheap(
        self,
        name: &'static str,
        parameters: &'static [usize],
        run: Implementation,
    ) -> Native {
        let Self {
            name: module,
            is_override,
        } = self;
        Native {
            module,
            is_override,
            name,
            parameters,
            effect: Effect::Cheap,
            passing: Passing::Forced,
            run,
        }
    }

    const fn pure(
        self,
        name: &'static str,
        parameters: &'static [usize],
        run: Implementation,
    ) -> Native {
        Native {
            effect: Effect::Pure,
            ..self.cheap(name, parameters, run)
        }
    }

    const fn impure(
        self,
        name: &'static str,
        parameters: &'static [usize],
        run: Implementation,
    ) -> Native {
        Native {
            effect: Effect::Impure,
            ..self.cheap(name, parameters, run)
        }
    }

    const fn stateful(
        self,
        name: &'static str,
        parameters: &'static [usize],
        run: Implementation,
    ) -> Native {
        Native {
            effect: Effect::Stateful,
            ..self.cheap(name, parameters, run)
        }
    }
}

/// Returns `true` if a node runs the native operator `name` as a recursion, which evaluates the values that its operator
/// arguments capture.
#[doc(hidden)]
#[must_use]
pub fn is_recursive_fold(name: &str) -> bool {
    ["FoldBag", "FoldLeft", "FoldRight", "MapThenFold"]
        .iter()
        .any(|prefix| name.starts_with(prefix))
}

impl Native {
    /// Returns `true` if the number of evaluations of this impure operator can be observed.
    pub(crate) fn has_output(&self) -> bool {
        self.runs_command()
            || ["Print", "Write", "Serialize", "TLCSet"]
                .iter()
                .any(|verb| self.name.contains(verb))
    }

    pub(crate) fn runs_command(&self) -> bool {
        self.module == "IOUtils" && self.name.contains("Exec")
    }

    /// Returns `true` if the operator uses a file, a command or the clock.
    pub(crate) fn uses_host(&self) -> bool {
        let is_internal = matches!(self.module, "TLC" | "TLCExt" | "Randomization");
        self.effect == Effect::Impure && (!is_internal || self.name == "JavaTime")
    }

    const fn passing(self, passing: Passing) -> Self {
        Self { passing, ..self }
    }
}

pub(crate) const MAX_PARAMETERS: usize = 12;

/// The constraints on when and how often a native operator is evaluated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// The result depends only on the arguments, and costs about as much as a memo table lookup.
    Cheap,
    /// The result depends only on the arguments, and is worth memoizing.
    Pure,
    /// Every use is evaluated, as for `Print` and `RandomElement`. As in TLC, a constant definition without parameters
    /// is still evaluated only once.
    Impure,
    /// Every use is evaluated, and none is constant, as for `TLCGet`. A specification with such an operator is searched
    /// exhaustively on one thread, and keeps track of [`Machine::level`].
    Stateful,
}

/// The form in which a native operator receives its value arguments.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Passing {
    /// [Forced](Machine::force): explicit, unless infinite or too large.
    Forced,
    /// Possibly symbolic, but not as places.
    Symbolic,
    /// Unevaluated: each argument is an [`Operator`] without parameters.
    ByName,
}

/// The native operators, in one table for each file.
const TABLES: &[&[Native]] = &[
    sequences::TABLE,
    tlc::TABLE,
    registers::TABLE,
    bags::TABLE,
    random::TABLE,
    folds::TABLE,
    functions::TABLE,
    sequences_ext::TABLE,
    numbers::TABLE,
    graphs::TABLE,
    json::TABLE,
    io::TABLE,
    drawing::TABLE,
];

fn natives() -> impl Iterator<Item = &'static Native> {
    TABLES.iter().copied().flatten()
}

pub(crate) fn native(id: NativeId) -> &'static Native {
    natives()
        .nth(usize::from(id.0))
        .expect("an id comes from the tables")
}

/// An operator of a module that the evaluator implements itself, as TLC's Java overrides do.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct LibraryOperator {
    /// The module that defines the operator, such as `Naturals` or `SequencesExt`.
    pub module: &'static str,
    /// The name of the operator. A symbol has its canonical spelling, such as `<=` or `\o`. Negation is `-.`.
    pub name: &'static str,
    /// The arity of each parameter: 0 for a value, and otherwise the number of arguments of an operator parameter.
    pub parameters: &'static [usize],
    /// The operator to apply in a [`TermKind::Builtin`](crate::spec::TermKind::Builtin).
    pub builtin: Builtin,
    /// `true` if TLC implements the operator in Java, and so ignores its definition in a user's copy of the module.
    /// Any other operator belongs only to the built-in module, because a user's copy may define it differently.
    pub is_override: bool,
}

/// Returns the name of `builtin` if it uses a register, the state of the search, a file, a command or the clock.
#[doc(hidden)]
#[must_use]
pub fn name_if_effectful(builtin: Builtin) -> Option<&'static str> {
    let Builtin::Native(id) = builtin else {
        return None;
    };
    let native = native(id);
    (native.effect == Effect::Stateful || native.uses_host()).then_some(native.name)
}

/// Returns every operator that the evaluator implements for a module.
pub fn operators() -> impl Iterator<Item = LibraryOperator> {
    let core = CORE
        .iter()
        .map(|&(module, name, parameters, builtin)| LibraryOperator {
            module,
            name,
            parameters,
            builtin,
            is_override: true,
        });
    core.chain((0..).zip(natives()).map(
        |(
            id,
            &Native {
                module,
                name,
                parameters,
                is_override,
                ..
            },
        )| {
            LibraryOperator {
                module,
                name,
                parameters,
                builtin: Builtin::Native(NativeId(id)),
                is_override,
            }
        },
    ))
}

/// The operators that the compiler generates special code for, each with its module, name and parameters.
const CORE: &[(&str, &str, &[usize], Builtin)] = &[
    ("Naturals", "Nat", &[], Builtin::Naturals),
    ("Naturals", "+", &[0, 0], Builtin::Add),
    ("Naturals", "-", &[0, 0], Builtin::Subtract),
    ("Naturals", "*", &[0, 0], Builtin::Multiply),
    ("Naturals", "\\div", &[0, 0], Builtin::Divide),
    ("Naturals", "%", &[0, 0], Builtin::Modulo),
    ("Naturals", "^", &[0, 0], Builtin::Power),
    ("Naturals", "<", &[0, 0], Builtin::Less),
    ("Naturals", "<=", &[0, 0], Builtin::LessOrEqual),
    ("Naturals", ">", &[0, 0], Builtin::Greater),
    ("Naturals", ">=", &[0, 0], Builtin::GreaterOrEqual),
    ("Naturals", "..", &[0, 0], Builtin::Interval),
    ("Integers", "Int", &[], Builtin::Integers),
    ("Integers", "-.", &[0], Builtin::Negate),
    ("Sequences", "Seq", &[0], Builtin::Sequences),
    ("Sequences", "Len", &[0], Builtin::Length),
    ("FiniteSets", "Cardinality", &[0], Builtin::Cardinality),
    ("TLC", "Assert", &[0, 0], Builtin::Assert),
];
