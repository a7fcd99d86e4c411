//! States of the generated code, as the interpreter needs them to judge them.
//!
//! In: labels and variables by name, as an archetype in Rust shows them. Out: a [`Process`].

use std::collections::BTreeMap;

use mpcal_values::Value;

use super::evaluate::index;
use super::judge::Part;
use super::program::{Frame, Pc, Place, Process, Program};
use crate::resolved::{Argument, Expr, ExprKind, Observation, Role, Steps, VariableId, VariableKind};

impl Program {
    /// The variables of processes that generated code keeps in cells, in the order that it has them: those that stand for an
    /// expression given for a `ref`. Each comes with the place of its process.
    #[must_use]
    pub fn cells(&self, processes: &[Process]) -> Vec<(usize, Part)> {
        let mut cells = Vec::new();
        for (of, instance) in self.model.processes.iter().enumerate() {
            let parameters = &self.model.archetypes[instance.archetype.index()].parameters;
            for (parameter, argument) in parameters.iter().zip(&instance.arguments) {
                if let (Argument::Value(_), VariableKind::Ref(_)) = (argument, self.model.variable(*parameter).kind) {
                    let own = (0..processes.len()).filter(|n| processes[*n].of == of);
                    cells.extend(own.map(|n| (n, Part::Variable(*parameter))));
                }
            }
        }
        cells
    }

    /// Puts a process at a label and gives its variables values; `stack` has its activations, the innermost first.
    pub fn restore(&self, process: &mut Process, label: &str, variables: &[(&str, Value)]) {
        let named = |name: &str| variables.iter().find(|(known, _)| *known == name).map(|(_, value)| value);
        process.pc = pc(label);
        for (id, value) in &mut process.locals {
            if let Some(new) = named(&self.model.variable(*id).name) {
                value.clone_from(new);
            }
        }
        if let Some(Value::Seq(frames)) = named("stack").filter(|_| !self.model.procedures.is_empty()) {
            process.stack = frames.iter().filter_map(|frame| self.frame(frame)).collect();
            process.stack.reverse();
        }
    }

    fn frame(&self, record: &Value) -> Option<Frame> {
        let field = |name: &'static str| index(record, &Value::Str(name.into())).ok();
        let (name, Value::Str(return_to)) = (field("procedure")?, field("pc")?) else { return None };
        let (procedure, definition) = (0..).zip(&self.model.procedures).find(|(_, p)| p.name.value() == name)?;
        let value = |id: &VariableId| Some((*id, index(record, &self.model.variable(*id).name.value()).ok()?));
        let locals = definition.parameters.iter().chain(&definition.locals).filter_map(value).collect();
        Some(Frame { procedure, locals, refs: BTreeMap::new(), return_to: pc(return_to.as_str()) })
    }

    /// A procedure that the translation has several copies of, if the configuration needs to know which copy runs. Generated
    /// code does not tell that.
    #[must_use]
    pub fn ambiguous_procedure(&self) -> Option<&str> {
        let mut questions = self.model.questions.clone()?;
        let mut tells_copies = |e: &Expr| {
            use Observation::{Everything, OfProcedure, ProgramCounter};
            let ExprKind::Variable(id) = e.kind else { return false };
            matches!(self.place(id), Place::Observed(ProgramCounter | Everything | OfProcedure(..)))
        };
        let matters = self.model.operators.iter().any(|operator| operator.body.any(&mut tells_copies))
            || questions.exprs_mut().iter().any(|e| e.any(&mut tells_copies))
            || questions.all.iter().any(|question| question.role == Role::Symmetry)
            || questions
                .specification
                .iter()
                .flat_map(|s| &s.fair)
                .any(|(steps, _)| matches!(steps, Steps::Inside(..)));
        let copies = &self.names.copies;
        let copied = copies.iter().find(|copy| copies.iter().filter(|other| other.of == copy.of).count() > 1)?;
        matters.then(|| &*self.model.procedures[copied.of.index()].name)
    }
}

impl Process {
    /// Gives one of its [cells](Program::cells) a value.
    pub fn set(&mut self, cell: Part, value: Value) {
        if let Part::Variable(id) = cell {
            self.locals.insert(id, value);
        }
    }
}

fn pc(label: &str) -> Pc {
    match label {
        "Done" => Pc::Done,
        label => Pc::At(label.into()),
    }
}
