//! Name resolution for the invariants, properties and constraints that a configuration names.
//!
//! These are operators of the model's module, and may use names that the translation declares, such as `pc`. A temporal
//! property is split into its conjuncts, so that those about a single state or step can be checked during the search.

use super::ModelBuilder;
use super::definitions::Occurrence;
use crate::base::diagnostic::{Code, Diagnostic};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::front::modules::program::EntityId;
use crate::ir::resolved::{
    Binding, Clause, ClauseBinding, ExprKind, Formula, Observation, ObservedName, OperatorId,
    PropertySet, ResolvedProperty, Role, VariableKind,
};
use crate::syntax::ast::{self, ExprKind as A, Name, Quantifier};

/// The input for resolving a model's properties. It lists the operators to check. It also lists the names that the
/// model's TLA+ translation declares, such as `pc`, because a property may use them.
pub(crate) struct PropertyScope<'a> {
    /// The names that the model's TLA+ translation declares, such as `pc`. The model's global variables are not
    /// included.
    pub observed: &'a [ObservedName],
    /// The names of the variables in the model's TLA+ translation. `pc` is left out if it never changes.
    pub variables: &'a [Symbol],
    /// The names that the procedures have in the model's TLA+ translation.
    pub procedures: &'a [Symbol],
    /// The operators that the TLC configuration asks to check. Each entry holds the configuration keyword (such as
    /// `INVARIANT`), the operator's name, and its location in the configuration.
    pub operators: &'a [(Role, Symbol, Span)],
}

/// The limit on nested definitions when a property is split into conjuncts. A conjunct that names a definition is
/// replaced by that definition's body, at most this many levels deep.
const MAX_DEPTH: usize = 50;

/// The information collected so far while one temporal property is split into its conjuncts, which are called clauses.
struct PropertyParts {
    given: Vec<ClauseBinding>,
    clauses: Vec<Clause>,
    /// The number of nested definitions that were expanded to reach the current conjunct. `MAX_DEPTH` limits it.
    depth: usize,
}

impl<'a> ModelBuilder<'a, '_> {
    /// Resolves the operators that the configuration checks, and stores them in the model.
    pub(super) fn resolve_properties(&mut self, properties: &PropertyScope<'_>) {
        let first_operator = OperatorId(self.model.operators.len() as u32);
        let mut observed = Vec::new();
        let mut all = Vec::new();
        let mut specification = None;
        for ObservedName { name, what } in properties.observed {
            let id = self.new_variable(
                &Name {
                    text: *name,
                    span: Span::default(),
                },
                VariableKind::Local,
            );
            observed.push((id, *what));
            self.observed.insert(*name, id);
        }
        let has_ended = self.new_variable(
            &Name {
                text: "Termination".into(),
                span: Span::default(),
            },
            VariableKind::Local,
        );
        observed.push((has_ended, Observation::HasEnded));
        self.has_ended = Some(has_ended);
        for (role, name, at) in properties.operators {
            let is_of_translation =
                |generated: &str| &**name == generated && !self.is_definition(name);
            match role {
                // The translation's `Spec` is exactly what the block describes, so nothing needs recording.
                Role::Specification if is_of_translation("Spec") => continue,
                Role::Specification => {
                    specification =
                        Some(self.specification(&self.overridden(*name), *at, properties));
                    continue;
                }
                // The translation's `Init` and `Next` describe the block without any fairness.
                Role::Init | Role::Next
                    if is_of_translation(if *role == Role::Init { "Init" } else { "Next" }) =>
                {
                    specification.get_or_insert_default();
                    continue;
                }
                Role::Init => {
                    specification = Some(self.init(&self.overridden(*name), *at, properties));
                    continue;
                }
                Role::Next => {
                    let message = "`NEXT` is supported for the block's own `Next` only";
                    let help = "name a `SPECIFICATION`, or check it with `mpcal-build tlc`";
                    self.out
                        .push(Diagnostic::error(Code::Configuration, *at, message).help(help));
                    continue;
                }
                Role::Property if is_of_translation("Termination") => {
                    let kind = self.name(*name, *at);
                    let formula = Formula::Initially(self.node(kind, *at));
                    all.push(ResolvedProperty {
                        name: *name,
                        role: *role,
                        clauses: vec![Clause {
                            given: Vec::new(),
                            formula,
                        }],
                    });
                    continue;
                }
                Role::Invariant
                | Role::Property
                | Role::Constraint
                | Role::ActionConstraint
                | Role::View
                | Role::Symmetry
                | Role::Alias => {}
            }
            let before = self.out.len();
            let clauses = self.clauses_of(*role, &self.overridden(*name), *at);
            if *role == Role::Alias && self.out.len() > before {
                self.out.truncate(before);
                let why = "it uses features that only TLC supports, so states are shown without it";
                self.out.push(
                    Diagnostic::warning(Code::Configuration, *at, "`ALIAS` is ignored")
                        .because(why),
                );
                continue;
            }
            all.push(ResolvedProperty {
                name: *name,
                role: *role,
                clauses,
            });
        }
        self.model.questions = Some(PropertySet {
            all,
            observed,
            specification,
            own: first_operator,
        });
    }

    /// Resolves the operator `name`, which the TLC configuration lists under the keyword `role`, and returns the
    /// formulas to check. A `PROPERTY` is split into its conjuncts. Any other operator gives one formula.
    fn clauses_of(&mut self, role: Role, name: &Symbol, at: Span) -> Vec<Clause> {
        let Some((occurrence, d)) = self.checked_definition(name, at) else {
            return Vec::new();
        };
        if role != Role::Property || self.configuration.value(*name).is_some() {
            let entity = self.find(name).expect("a checked definition is in scope");
            let operator = self.use_definition(self.module, entity, occurrence);
            let holds = self.node(ExprKind::Call(operator, Vec::new()), d.name.span);
            let formula = if role == Role::ActionConstraint {
                Formula::Steps(holds, None)
            } else {
                Formula::Always(holds)
            };
            return vec![Clause {
                given: Vec::new(),
                formula,
            }];
        }
        let mut parts = PropertyParts {
            given: Vec::new(),
            clauses: Vec::new(),
            depth: 0,
        };
        let saved = self.enter_definition(occurrence);
        self.property(&d.body, &mut parts);
        self.leave_module(saved);
        parts.clauses
    }

    /// Looks up an operator that the TLC configuration asks to check, such as `TypeOK` in `INVARIANT TypeOK`. Reports
    /// an error and returns `None` unless `name` is an operator without parameters.
    pub(super) fn checked_definition(
        &mut self,
        name: &Symbol,
        at: Span,
    ) -> Option<(Occurrence, &'a ast::Definition)> {
        let found = self.find(name).and_then(|id| Some((id, self.syntax(id)?)));
        if let Some((entity, d)) = found.filter(|(_, d)| d.parameters.is_empty()) {
            if let Some(one) = self.scoped_override(d).map(|one| one.entry) {
                self.out.push(
                    Diagnostic::error(
                        Code::IgnoredOverride,
                        at,
                        format!("`{name}` is both checked and overridden"),
                    )
                    .because("TLC would check the original definition")
                    .and(one.span, "it is overridden here")
                    .help("remove `[Module]` from the override, or name the replacement here"),
                );
            }
            return Some((self.locate(self.context, entity), d));
        }
        let known: Vec<_> = self.item_names();
        let message = format!("no operator `{name}` without parameters is defined");
        self.out.push(
            Diagnostic::error(Code::Configuration, at, message)
                .suggest(name, known.iter().map(|name| &**name)),
        );
        None
    }

    /// Resolves the sets of a quantifier around several clauses, and then brings its names into scope.
    fn bindings(&mut self, list: &[ast::Binding]) -> Vec<Binding> {
        let sets = list.iter().filter_map(|binding| binding.set.as_deref());
        let sets: Vec<_> = sets.map(|set| Box::new(self.expr(set))).collect();

        let bind = |(binding, set): (&ast::Binding, _)| Binding {
            names: binding.names.iter().map(|name| self.bind(name)).collect(),
            tuple: binding.tuple,
            set,
        };
        list.iter().zip(sets).map(bind).collect()
    }

    fn property(&mut self, e: &'a ast::Expr, parts: &mut PropertyParts) {
        match &e.kind {
            A::Junction(true, items) => items.iter().for_each(|item| self.property(item, parts)),
            A::Prefix("[]", inner) => self.always(inner, parts),
            A::Quantified(Quantifier::ForAll, bindings, body)
                if bindings.iter().all(|b| b.set.is_some()) =>
            {
                self.scoped(|cx| {
                    let count = parts.given.len();
                    parts
                        .given
                        .extend(cx.bindings(bindings).into_iter().map(ClauseBinding::Each));
                    cx.property(body, parts);
                    parts.given.truncate(count);
                });
            }
            A::Name(name) if self.is_definition(name) => self.named(e, self.find(name), &[], parts),
            A::Qualified(path) if let Some((member, arguments)) = self.in_instance(path) => {
                self.named(e, member, arguments, parts);
            }
            A::Apply(name, arguments) if self.is_definition(&name.text) => {
                self.named(e, self.find(&name.text), arguments, parts)
            }
            _ => self.whole(e, parts),
        }
    }

    /// Adds the expression `e` to the property being resolved as one clause, without splitting `e` into conjuncts.
    fn whole(&mut self, e: &ast::Expr, parts: &mut PropertyParts) {
        let formula = Formula::Initially(self.expr(e));
        self.clause(e, formula, parts);
    }

    fn always(&mut self, e: &'a ast::Expr, parts: &mut PropertyParts) {
        let formula = match &e.kind {
            A::Action(true, action, subscript) => {
                let is_all = self.is_of_translation(subscript, "vars");
                Formula::Steps(self.expr(action), (!is_all).then(|| self.expr(subscript)))
            }
            A::Junction(true, items) => {
                return items.iter().for_each(|item| self.always(item, parts));
            }
            A::Prefix("[]", _) => return self.property(e, parts),
            _ => Formula::Always(self.expr(e)),
        };
        self.clause(e, formula, parts);
    }

    /// Adds `formula`, one conjunct of a property, to `parts`. Reports an error at `e` instead if the checker cannot
    /// evaluate the conjunct. For example, primed variables are supported only in a top-level conjunct `[][A]_v`.
    fn clause(&mut self, e: &ast::Expr, mut formula: Formula, parts: &mut PropertyParts) {
        let is_step = matches!(formula, Formula::Steps(..));
        let is_unsupported = |kind: &ExprKind| match kind {
            ExprKind::Opaque(..) => true,
            ExprKind::Builtin(op, _) if op.id == Op::Prime => !is_step,
            _ => is_step && kind.is_temporal(),
        };
        if formula
            .exprs_mut()
            .into_iter()
            .any(|p| p.any(&mut |e| is_unsupported(&e.kind)))
        {
            return self.refuse(
                e,
                "actions are supported only as a top-level conjunct `[][A]_v`",
            );
        }
        parts.clauses.push(Clause {
            given: parts.given.clone(),
            formula,
        });
    }

    /// Returns `true` if `e` refers to the name `name` that the model's TLA+ translation generates, such as `Next` or
    /// `pc`. Returns `false` if the user has defined that name, or if `e` is inside an instantiated module.
    pub(super) fn is_of_translation(&self, e: &ast::Expr, name: &str) -> bool {
        matches!(&e.kind, A::Name(written) if **written == *name)
            && !self.is_definition(name)
            && !self.is_instantiated()
    }

    fn is_definition(&self, name: &str) -> bool {
        self.lookup(name).is_none() && self.find(name).is_some_and(|id| self.syntax(id).is_some())
    }

    /// Destructures `I!Name(arguments)`, where `I` is an instance of a user's module without parameters. Returns the
    /// meaning of `I!Name` if it has one, and the arguments. Returns `None` if `path` has any other form.
    fn in_instance(
        &mut self,
        path: &'a [(Name, Vec<ast::Expr>)],
    ) -> Option<(Option<EntityId>, &'a [ast::Expr])> {
        let [(instance, given), (name, arguments)] = path else {
            return None;
        };
        let instance = self.find(&instance.text)?;
        let program = &mut self.modules.program;
        let has_text = !program.modules[program.instantiated(instance)?].lacks_text;
        let is_plain = given.is_empty() && program.entity(instance).parameters.is_empty();
        (has_text && is_plain).then(|| (program.member(instance, name.text), &arguments[..]))
    }

    /// Splits a property that is a call of `entity` into clauses, by inlining the operator's definition. If the
    /// definition cannot be inlined, the whole call `e` becomes one clause.
    fn named(
        &mut self,
        e: &ast::Expr,
        entity: Option<EntityId>,
        arguments: &[ast::Expr],
        parts: &mut PropertyParts,
    ) {
        let found = entity.and_then(|entity| self.effective(entity));
        let takes_values = |d: &ast::Definition| {
            d.parameters.len() == arguments.len()
                && d.parameters.iter().all(|(_, arity)| *arity == 0)
        };
        let (occurrence, d) = match found {
            Some((context, entity, d)) if parts.depth < MAX_DEPTH && takes_values(d) => {
                (self.locate(context, entity), d)
            }
            _ if entity.is_none() => {
                return self.refuse(e, "the module does not define this; if it has an algorithm, its translation is missing or cannot be read");
            }
            _ => return self.whole(e, parts),
        };
        let arguments = self.exprs(arguments);
        let may_pass_instants = !arguments.is_empty() && self.model.reads_clock();
        let error_count = self.out.errors().len();
        let count = parts.given.len();
        let saved = self.enter_definition(occurrence);
        for ((parameter, _), argument) in d.parameters.iter().zip(arguments) {
            parts
                .given
                .push(ClauseBinding::Is(self.bind(parameter), argument));
        }
        parts.depth += 1;
        self.property(&d.body, parts);
        parts.depth -= 1;
        parts.given.truncate(count);
        self.leave_module(saved);

        // The check `instant-use` reads the text of a refused formula, which would not show the arguments.
        if may_pass_instants && self.out.errors().len() > error_count {
            self.refuse(e, "its definition has a part that cannot be checked");
        }
    }

    fn refuse(&mut self, e: &ast::Expr, why: &str) {
        self.out.push(
            Diagnostic::error(
                Code::Configuration,
                e.span,
                "this property cannot be checked",
            )
            .because(why)
            .help("check it with `mpcal-build tlc`"),
        );
    }
}
