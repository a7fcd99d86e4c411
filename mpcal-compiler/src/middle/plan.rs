//! The planner: rewrites typed expressions so that a step costs what it touches.
//!
//! In: a typed model. Out: a [`Plan`], which the Rust back end and the cost analysis both read. Its trees use ordinary
//! expressions and a few [intrinsics](Intrinsic). Each expression passes through these phases:
//!
//! 1. `library`, `folds`, `extrema` and `minima` recognize built-in operators, recursive folds and selections by a key.
//!    `tested_filters` replaces the name of a fallible filter by its definition in membership tests.
//! 2. `simplify` keeps sets symbolic. It moves a set expression to its use (`inline`), and replaces the use by
//!    operations on the set's operands (`membership`, `queries`, `updates`). It also unfolds the tested filters that
//!    the first phase leaves in a call.
//! 3. `hoist` moves invariant scans out of loops.
//! 4. `lower` limits each loop to the elements that can match (`ranges`), and gives each operation the type of its
//!    stored collection (`coercions`).
//! 5. `indexes` lets the loops that still scan a stored collection search an index of it.
//!
//! ```text
//! Min({x \in DOMAIN f : x > k})   ⇒   CHOOSE x \in Within(DOMAIN f, x, k + 1, Highest) : x > k
//! ```
//!
//! A rewrite never changes a value and never adds a failure. It skips an element only if the element's test cannot
//! fail, and it [pins](Planner::pin) the operands that can. `docs/differences.md` lists the failures that it may skip.
//!
//! A rewrite must not renumber a step's choices either.

mod build;
mod coercions;
mod copy;
mod divergence;
mod effects;
mod extrema;
mod folds;
mod hoist;
mod indexes;
mod inline;
mod intrinsic;
mod library;
mod listed_names;
mod lower;
mod membership;
mod minima;
mod orders;
mod queries;
mod ranges;
pub(crate) mod recursion;
mod sets;
mod simplify;
mod statements;
pub(crate) mod terms;
mod tested_filters;
mod unbuilt;
mod updates;

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use crate::base::diagnostic::Diagnostics;
use crate::base::source::{Sources, Span};
use crate::ir::production::constants_of;
use crate::ir::resolved::{BoundId, Expr, ExprKind, Model, OperatorId, VariableId};
use crate::middle::infer::{TypedModel, Types};
use crate::syntax::annotations::keywords::SMALL;

pub(crate) use intrinsic::Intrinsic;
pub(crate) use listed_names::ListedNames;

/// The number of nodes that inlining may add to one expression, which keeps the output linear in the model.
///
/// Each test of a [fallible filter](tested_filters) has a budget of its own.
const INLINING_BUDGET: usize = 1_500;

/// A model whose expressions have been planned. Its declarations and their types are those of the written model.
pub(crate) struct Plan {
    pub(crate) typed: TypedModel,
    /// The `LET` definitions that are evaluated even if they are not used, because they can fail.
    pub(crate) eager: HashSet<BoundId>,
}

/// Plans the operators and statements of `written`. `may_be_unassigned` recognizes reads of variables without a value.
pub(crate) fn plan(
    sources: &Sources,
    written: &TypedModel,
    may_be_unassigned: &dyn Fn(&Expr) -> bool,
    out: &mut Diagnostics,
) -> Plan {
    let operators = written.model.operators.iter();
    let parameters = operators.flat_map(|operator| &operator.parameters);
    let mut planner = Planner {
        sources,
        written,
        may_be_unassigned,
        model: RefCell::new(written.model.clone()),
        types: RefCell::new(written.types.clone()),
        fixed_domains: updates::fixed_domains(written),
        small: ListedNames::after(sources, &SMALL),
        operators: RefCell::default(),
        local_operators: RefCell::default(),
        summaries: RefCell::default(),
        eager: RefCell::default(),
        fallible: RefCell::default(),
        endless: HashSet::new(),
        divergent: RefCell::default(),
        strict: RefCell::default(),
        arguments: RefCell::new(parameters.copied().collect()),
        errors: RefCell::default(),
        span: Cell::default(),
        budget: Cell::default(),
        nested_budget: Cell::default(),
        is_in_process: Cell::new(false),
    };
    planner.find_divergence();

    for index in 0..written.model.operators.len() {
        let Some(callee) = planner.operator(OperatorId(index as u32)) else {
            continue;
        };
        let mut body = callee.body.clone();
        planner.root(&mut body);

        let definition = &mut planner.model.borrow_mut().operators[index];
        definition.body = body;
        definition.recursive = callee.is_recursive;
    }

    let mut assumes = written.model.assumes.clone();
    assumes
        .iter_mut()
        .for_each(|assumption| planner.assumption(assumption));
    planner.model.borrow_mut().assumes = assumes;

    let mut mappings = written.types.mappings.clone();
    for mapping in &mut mappings {
        planner.mapping_macro(mapping);
    }

    let mut normal = written.normal.clone();
    planner.is_in_process.set(true);
    for body in &mut normal.archetypes {
        planner.body(body, false);
    }
    for body in &mut normal.procedures {
        planner.body(body, true);
    }
    planner.use_indexes(&mut normal);

    out.append(&planner.errors.borrow());

    let types = Types {
        mappings,
        ..planner.types.into_inner()
    };
    Plan {
        typed: TypedModel {
            model: planner.model.into_inner(),
            normal,
            types,
        },
        eager: planner.eager.into_inner(),
    }
}

/// An operator after the first phase, ready to be inlined.
struct Callee {
    parameters: Vec<BoundId>,
    body: Expr,
    is_recursive: bool,
}

/// The planner's inputs, tables and caches. Each child module adds the methods of one phase or construct.
struct Planner<'m> {
    sources: &'m Sources,
    written: &'m TypedModel,
    may_be_unassigned: &'m dyn Fn(&Expr) -> bool,
    model: RefCell<Model>,
    types: RefCell<Types>,
    /// The local functions whose domain is always the same constant set.
    fixed_domains: HashMap<VariableId, &'m Expr>,
    /// The names that stay small. The planner does not substitute one, because the cost analysis must find it.
    small: ListedNames<'m>,
    /// The operators after the first phase. `None` marks one that is in that phase, or that takes an operator.
    operators: RefCell<HashMap<OperatorId, Option<Rc<Callee>>>>,
    /// The `LET` operators that have come into scope.
    local_operators: RefCell<HashMap<BoundId, Rc<Callee>>>,
    summaries: RefCell<HashMap<effects::CalleeId, effects::Summary>>,
    eager: RefCell<HashSet<BoundId>>,
    /// The lazy names whose use can fail.
    fallible: RefCell<HashSet<BoundId>>,
    /// The recursive operators that may never end.
    endless: HashSet<OperatorId>,
    /// The lazy names, parameters and `LET` operators whose use may start such a recursion.
    divergent: RefCell<HashSet<BoundId>>,
    /// The lazy names that the model always evaluates. They are never divergent.
    strict: RefCell<HashSet<BoundId>>,
    /// The parameters of operators, and the lazy names that use one. Their use can fail for some callers.
    arguments: RefCell<HashSet<BoundId>>,
    /// The errors about tested filters that would have to be built.
    errors: RefCell<Diagnostics>,
    /// The span for new nodes: that of the expression being rewritten.
    span: Cell<Span>,
    /// The rest of the current expression's [`INLINING_BUDGET`].
    budget: Cell<usize>,
    /// The rest of the budget for [tested calls](Self::expose_tested_call), or `None` outside an unfolded test.
    nested_budget: Cell<Option<usize>>,
    /// `true` in an archetype or procedure, where constant collections are cached.
    is_in_process: Cell<bool>,
}

impl Planner<'_> {
    /// Returns the operator `id` after the first phase, or `None` if it cannot be inspected.
    fn operator(&self, id: OperatorId) -> Option<Rc<Callee>> {
        if let Some(known) = self.operators.borrow().get(&id) {
            return known.clone();
        }
        self.operators.borrow_mut().insert(id, None);

        let model = &self.written.model;
        let definition = &model.operators[id.index()];
        let mut parameters = definition.parameters.iter();
        if parameters.any(|parameter| model.bound(*parameter).arity > 0) {
            return None;
        }

        let caller_span = self.span.replace(definition.body.span);
        let replacement = self.native(definition).or_else(|| self.fold(id));
        let is_recursive = replacement.is_none() && effects::is_recursive(model, id);
        let mut body = match replacement {
            Some(body) => self.cast(body, &self.ty(&definition.body)),
            None => definition.body.clone(),
        };
        if is_recursive {
            self.expose_tail_calls(&mut body, id);
        }
        self.recognize_orders(&mut body);
        self.expose_streams(&mut body);
        self.expose_tested_filters(&mut body);
        self.span.set(caller_span);

        let callee = Rc::new(Callee {
            parameters: definition.parameters.clone(),
            body,
            is_recursive,
        });
        self.operators.borrow_mut().insert(id, Some(callee.clone()));
        Some(callee)
    }

    /// Plans each conjunct of an `ASSUME`, so that a test such as `N \in Nat \ {0}` is typed.
    fn assumption(&self, assumption: &mut Expr) {
        if let ExprKind::And(conjuncts) = &mut assumption.kind {
            return conjuncts
                .iter_mut()
                .for_each(|conjunct| self.assumption(conjunct));
        }

        // The back end recognizes assumptions about opaque sets by their written form.
        let model = &self.written.model;
        let is_opaque = |id| model.opaque_type(id).is_some();
        if !constants_of(model, vec![&*assumption])
            .into_iter()
            .any(is_opaque)
        {
            self.root(assumption);
        }
    }

    /// Runs the phases after the first on an outermost expression.
    fn root(&self, root: &mut Expr) {
        self.budget.set(INLINING_BUDGET);
        let mut planned = root.clone();
        self.expose_streams(&mut planned);
        self.expose_tested_filters(&mut planned);
        self.simplify(&mut planned);
        self.hoist(&mut planned);
        self.lower(&mut planned);

        // Signatures, messages and macros depend on the root's type, span and region.
        let mut planned = self.unshadowed(&self.cast(planned, &self.ty(root)));
        planned.span = root.span;
        self.model.borrow_mut().regions.inherit(planned.id, root.id);
        *root = planned;
    }
}
