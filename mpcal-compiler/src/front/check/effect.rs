//! The rules of the check `standard-mapping` for `Effect`: its mapped variable, and its world.
//!
//! Only properties and effects use a world. A node can then do without it, and a call that lands late enables no
//! step of a process, so it hides no deadlock.

use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::source::Span;
use crate::ir::effects::EffectUse;
use crate::ir::history::arguments;
use crate::ir::normal::{Normal, Step};
use crate::ir::production::expression;
use crate::ir::resolved::dependencies::referenced_operators;
use crate::ir::resolved::{Argument, Expr, Initial, MappingMacroId, Model, VariableId};

pub(crate) fn check_effects(model: &Model, normal: &Normal, out: &mut Diagnostics) {
    let uses = model.effect_uses();
    if uses.is_empty() {
        return;
    }

    let mut check = EffectCheck {
        model,
        operator_globals: model.globals_of_operators(),
        uses: &uses,
        out,
    };
    for used in &uses {
        check.mapped_variable(used);
        check.world_declaration(used);
    }
    check.processes(normal);
    check.mapping_macros(normal);
}

struct EffectCheck<'c> {
    model: &'c Model,
    /// The global variables that each operator reads.
    operator_globals: Vec<Vec<VariableId>>,
    uses: &'c [EffectUse<'c>],
    out: &'c mut Diagnostics,
}

impl EffectCheck<'_> {
    fn mapped_variable(&mut self, used: &EffectUse<'_>) {
        let clause = self.clause(used);
        let Some(global) = used.global else {
            self.out.push(
                error(clause, "`Effect` needs a global variable".to_owned())
                    .because("the instance passes an expression")
                    .help("declare `service = <<>>;`, and pass `ref service`"),
            );
            return;
        };

        let variable = self.model.variable(global);
        let name = variable.name;
        let is_constant =
            matches!(&variable.initial, Initial::Value(e) if self.variables_of(e).is_empty());
        if !is_constant {
            self.out.push(
                error(
                    clause,
                    format!("the initial value of `{name}` is not constant"),
                )
                .because("the checker needs a fairness condition for each index")
                .and(variable.span, "the variable is declared here")
                .help("write a value such as `[k \\in Keys |-> <<>>]`"),
            );
        }

        for process in &self.model.processes {
            for (argument, mapping) in process.arguments.iter().zip(&process.mappings) {
                if let Argument::Ref(passed, _, span) = argument
                    && *passed == global
                    && mapping.is_some_and(|other| other != used.mapping)
                {
                    self.out.push(
                        error(*span, format!("`{name}` has two different `via` clauses"))
                            .and(clause, "the other clause is here")
                            .help("write the same clause in every instance, or give each its own variable"),
                    );
                }
            }
        }
    }

    fn world_declaration(&mut self, used: &EffectUse<'_>) {
        let world = self.model.variable(used.world);
        let name = world.name;
        if self.model.is_budget(used.world) {
            self.out.push(
                error(
                    self.clause(used),
                    format!("`{name}` is both a world and a budget"),
                )
                .help("declare a separate variable for each"),
            );
        }
        if world.is_durable {
            self.out.push(
                error(world.span, format!("the world `{name}` is `@durable`"))
                    .because("no node stores this variable")
                    .help("remove `@durable`: a checked crash keeps a world anyway"),
            );
        }
    }

    /// Reports the worlds that processes receive, read through operators, or start from.
    fn processes(&mut self, normal: &Normal) {
        for (argument, _) in arguments(self.model, normal) {
            match argument {
                Argument::Ref(passed, _, span) => self.refuse(*passed, *span),
                Argument::Value(e) => self.refuse_reads(e),
            }
        }
        for section in normal.sections() {
            section.block.each_expr(&mut |e| self.refuse_reads(e));
        }

        let variables = self.model.variables.iter();
        for initial in variables.filter_map(|variable| expression(&variable.initial)) {
            self.refuse_reads(initial);
        }
    }

    /// Reports the worlds that other macros or their arguments use.
    fn mapping_macros(&mut self, normal: &Normal) {
        for (id, body) in (0..).map(MappingMacroId).zip(&normal.mapping_macros) {
            if self.model.world_of(id).is_some() {
                continue;
            }

            for step in body.steps() {
                step.each(&mut |step| {
                    step.each_expr(&mut |e| self.refuse_reads(e));
                    if let Step::Read {
                        parameter: variable,
                        span,
                        ..
                    }
                    | Step::Assign { variable, span, .. } = step
                    {
                        self.refuse(*variable, *span);
                    }
                });
            }
        }
    }

    fn refuse_reads(&mut self, e: &Expr) {
        for variable in self.variables_of(e) {
            self.refuse(variable, e.span);
        }
    }

    fn refuse(&mut self, variable: VariableId, span: Span) {
        let Some(used) = self.uses.iter().find(|used| used.world == variable) else {
            return;
        };

        let name = self.model.variable(variable).name;
        self.out.push(
            error(span, format!("the world `{name}` is used here"))
                .because("a process learns about the outside world only from the results of its calls")
                .and(self.clause(used), "this clause makes it a world")
                .help("read it only in properties, and return what the process needs as the `result` of a call"),
        );
    }

    /// Returns the variables that `e` names or reads through operators.
    fn variables_of(&self, e: &Expr) -> Vec<VariableId> {
        let operators = referenced_operators(e).into_iter();
        let indirect = operators.flat_map(|id| &self.operator_globals[id.index()]);
        indirect.copied().chain(e.variables()).collect()
    }

    fn clause(&self, used: &EffectUse<'_>) -> Span {
        self.model.mapping_macros[used.mapping.index()].span
    }
}

fn error(span: Span, message: String) -> Diagnostic {
    Diagnostic::error(Code::StandardMapping, span, message)
}
