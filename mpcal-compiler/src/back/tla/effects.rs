//! The actions in which the calls of an `Effect` land, such as `paymentsLands` and `paymentsLandsLate`.
//!
//! They belong to no process, so a call can land after its caller has terminated, and after the faults have ended. Each
//! awaited call has its own weak fairness. An orphan has none, and so may never land. It hides no deadlock, because it
//! lands only once, and no process reads the world.
//!
//! An awaited call can also fail in a step of its own, such as `paymentsFails`. If only a read could fail it, fairness
//! would land every call whose result is never read.

use super::crashes::free_name;
use super::formula::TlaFormula;
use super::{AddedActions, Translator, definition, tuple};
use crate::back::pluscal::expr::{ATOM, ExprPrinter};
use crate::back::pluscal::pretty::{Doc, conditional, doc, hang};
use crate::back::pluscal::scope::FileScope;
use crate::base::symbol::Symbol;
use crate::ir::effects::{EffectTables, EffectUse};
use crate::ir::production;
use crate::ir::resolved::{Expr, ExprKind, Initial, Model, VariableId};

/// The end of the name of each action in which an orphan lands.
pub const LATE_LANDING_ACTION: &str = "LandsLate";

/// Appends the actions of the effects of `model`, which is the input of the translation.
pub(super) fn add_actions(
    translator: &Translator<'_>,
    scope: &FileScope,
    model: &Model,
    actions: &mut AddedActions,
) {
    for tables in &model.environment.effects {
        let mut uses = model.effect_uses();
        uses.retain(|used| used.mapping == tables.mapping);
        let printer = EffectPrinter {
            translator,
            scope,
            model,
            tables,
            uses: &uses,
        };
        printer.add_landing(actions);
        printer.add_failure(actions);
        printer.add_late_landing(actions);
    }
}

/// The state for printing the actions of one mapped variable.
struct EffectPrinter<'a> {
    translator: &'a Translator<'a>,
    scope: &'a FileScope,
    model: &'a Model,
    tables: &'a EffectTables,
    /// The parameters over the variable, of which there is at least one. They have the same clause.
    uses: &'a [EffectUse<'a>],
}

impl EffectPrinter<'_> {
    fn add_landing(&self, actions: &mut AddedActions) {
        let [call, outcome] = ["awaited", "outcome"].map(|wanted| self.name(wanted));
        let pending = self.variable(self.tables.pending);
        let results = self.variable(self.tables.results);
        let updates = vec![
            (pending, self.without(pending, &call)),
            (
                results,
                format!("({call} :> {outcome}.result) @@ {results}").into(),
            ),
        ];
        let guard = format!("{call} \\in DOMAIN {pending}");
        let body = self.landing(Some(guard), &format!("{pending}[{call}]"), updates);

        let name = self.action_name("LandsAt");
        let head =
            format!("\\* An awaited call takes effect, and gets its result.\n{name}({call})");
        actions.definitions.append(definition(&head, &body));
        actions
            .fairness
            .extend(self.uses.iter().map(|used| self.fairness(used, &name)));

        let any = format!("\\E {call} \\in DOMAIN {pending} : {name}({call})");
        self.add_step(
            "Any awaited call takes effect.",
            "Lands",
            &TlaFormula::plain(any),
            actions,
        );
    }

    fn add_failure(&self, actions: &mut AddedActions) {
        let call = self.name("awaited");
        let pending = self.variable(self.tables.pending);
        let orphans = self.variable(self.tables.orphans);
        let budget = self.model.mapping_macros[self.tables.mapping.index()].budget;
        let budget = self.variable(budget.expect("an effect has a budget"));

        let argument = format!("{pending}[{call}]");
        let count = format!("IF {argument} \\in DOMAIN {orphans} THEN 2 ELSE 1");
        let (assignments, unchanged) = self.assignments(vec![
            (budget, format!("{budget} - 1").into()),
            (pending, self.without(pending, &call)),
            (
                orphans,
                format!("({argument} :> {count}) @@ {orphans}").into(),
            ),
        ]);

        let mut conjuncts = vec![TlaFormula::plain(format!("{budget} > 0"))];
        if let Some(flag) = self.model.environment.faults_ended {
            conjuncts.push(TlaFormula::plain(format!("~{}", self.variable(flag))));
        }
        let choice = format!("\\E {call} \\in DOMAIN {pending} :");
        conjuncts.push(TlaFormula::Scoped(choice.into(), Box::new(assignments)));
        conjuncts.push(unchanged);

        let comment = "An awaited call fails before it has taken effect.";
        self.add_step(comment, "Fails", &TlaFormula::And(conjuncts), actions);
    }

    fn add_late_landing(&self, actions: &mut AddedActions) {
        let orphan = self.name("orphan");
        let orphans = self.variable(self.tables.orphans);
        let repeated = [(
            format!("{orphans}[{orphan}] = 2"),
            format!("[{orphans} EXCEPT ![{orphan}] = 1]"),
        )];
        let remaining = conditional(&repeated, self.without(orphans, &orphan));
        let body = self.landing(None, &orphan, vec![(orphans, remaining)]);

        let choice = format!("\\E {orphan} \\in DOMAIN {orphans} :");
        let any = TlaFormula::Scoped(choice.into(), Box::new(body));
        self.add_step(
            "An abandoned call takes effect.",
            LATE_LANDING_ACTION,
            &any,
            actions,
        );
    }

    /// Adds `body` to `Next` under a name of its own. TLC would report a step below a quantifier over a variable as `Next`.
    fn add_step(&self, comment: &str, suffix: &str, body: &TlaFormula, actions: &mut AddedActions) {
        let name = self.action_name(suffix);
        actions
            .definitions
            .append(definition(&format!("\\* {comment}\n{name}"), body));
        actions.steps.push(TlaFormula::plain(name));
    }

    /// Returns the action that applies a call with `argument` to the world, and makes the `updates`.
    fn landing(
        &self,
        guard: Option<String>,
        argument: &str,
        mut updates: Vec<(Symbol, Doc)>,
    ) -> TlaFormula {
        let outcome = self.name("outcome");
        let world = self.variable(self.uses[0].world);
        updates.insert(0, (world, format!("{outcome}.world").into()));

        let (assignments, unchanged) = self.assignments(updates);

        // A call without an outcome could wait for an orphan, which would then hide a deadlock.
        let origin = self.model.outcomes_of(self.tables.mapping).span;
        let outcomes = self.outcomes(argument);
        let message = "The operator of this Effect returns no outcome.";
        let has_outcome = doc!["Assert(", outcomes, " # {}, \"", message, "\")"];
        let choice = doc!["\\E ", outcome, " \\in ", outcomes, " :"];

        let mut conjuncts = Vec::from_iter(guard.map(TlaFormula::plain));
        conjuncts.extend([
            TlaFormula::at(has_outcome, origin),
            TlaFormula::Scoped(choice.within(origin), Box::new(assignments)),
            unchanged,
        ]);
        TlaFormula::And(conjuncts)
    }

    /// Returns the conjunction of the `updates`, and the `UNCHANGED` of all other variables.
    fn assignments(&self, updates: Vec<(Symbol, Doc)>) -> (TlaFormula, TlaFormula) {
        let mut unchanged = self.translator.variable_names.clone();
        unchanged.retain(|name| updates.iter().all(|(updated, _)| updated != name));
        let assignments = updates
            .into_iter()
            .map(|(name, value)| TlaFormula::plain(hang(format!("{name}' ="), value)));

        (
            TlaFormula::And(assignments.collect()),
            TlaFormula::plain(doc!["UNCHANGED ", tuple(&unchanged)]),
        )
    }

    /// Prints `Apply(world, argument)`.
    fn outcomes(&self, argument: &str) -> Doc {
        let mut outcomes = self.model.outcomes_of(self.tables.mapping).clone();
        let world = self.uses[0].world;
        let mut names = self.translator.context(None, None).names;

        // The name table maps a variable to any text, so a variable serves as the argument's placeholder.
        let placeholder = self.tables.pending;
        names
            .variables
            .insert(placeholder, argument.to_owned().into());
        outcomes.rewrite(&mut |e| match &e.kind {
            ExprKind::Read(..) => Some(ExprKind::Variable(world)),
            ExprKind::Index(..) => Some(ExprKind::Variable(placeholder)),
            _ => None,
        });

        let model = &self.translator.lowered.model;
        ExprPrinter {
            model,
            names: &names,
        }
        .text(&outcomes)
        .as_operand(ATOM)
    }

    /// Returns the fairness of the action `name` for each key of the processes of `used`.
    fn fairness(&self, used: &EffectUse<'_>, name: &str) -> TlaFormula {
        let lowered = self.translator.lowered;
        let printer = ExprPrinter {
            model: &lowered.model,
            names: &lowered.names,
        };
        let operand = |e: &Expr| printer.text(e).as_operand(ATOM);

        let mut processes = lowered.processes.iter();
        let process = processes.find(|it| it.span == used.process.span);
        let callers = match &process.expect("every process is lowered").selves {
            Initial::Element(set) => operand(set),
            Initial::Value(id) => doc!["{", printer.print(id), "}"],
            Initial::None => "{}".into(),
        };

        let head = if used.index_count == 0 {
            doc![
                "\\A self \\in ",
                callers,
                " : WF_vars(",
                name,
                "(<<self>>))"
            ]
        } else {
            let initial = production::expression(&lowered.model.variable(self.global()).initial);
            let initial = operand(initial.expect("the variable of an effect has an initial value"));
            let index = self.name("callIndex");
            let binder = doc![
                "\\A self \\in ",
                callers,
                ", ",
                index,
                " \\in DOMAIN ",
                initial,
                " :"
            ];
            hang(binder, format!("WF_vars({name}(<<self, {index}>>))"))
        };
        TlaFormula::plain(head)
    }

    /// Prints the function `table` without its entry at `key`.
    fn without(&self, table: Symbol, key: &str) -> Doc {
        let other = self.name("other");
        format!("[{other} \\in (DOMAIN {table}) \\ {{{key}}} |-> {table}[{other}]]").into()
    }

    fn action_name(&self, suffix: &str) -> String {
        self.name(&format!("{}{suffix}", self.variable(self.global())))
    }

    fn global(&self) -> VariableId {
        self.uses[0]
            .global
            .expect("an effect maps a global variable")
    }

    fn name(&self, wanted: &str) -> String {
        free_name(self.translator.lowered, self.scope, wanted)
    }

    fn variable(&self, id: VariableId) -> Symbol {
        self.translator.variables[&id].0
    }
}
