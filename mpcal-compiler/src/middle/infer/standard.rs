//! The known types of the variables behind standard mapping macros.
//!
//! Several macros keep a function from processes, which starts as `<<>>`. Inference alone would take that value for a
//! sequence, and add integers to the type of the process identifiers.

use super::generate::{Generator, RefTypeVars};
use super::solve::{Term, TypeId};
use crate::ir::resolved::{Argument, Model};
use crate::ir::standard::Contents;

impl Generator<'_> {
    /// Generates the constraints that the standard macros imply. It must run before any initial value is visited.
    pub(super) fn standard_constraints(&mut self, model: &Model) {
        for process in &model.processes {
            let parameters = &model.archetypes[process.archetype.index()].parameters;
            for ((parameter, argument), mapping) in parameters
                .iter()
                .zip(&process.arguments)
                .zip(&process.mappings)
            {
                let standard = mapping.and_then(|id| model.mapping_macros[id.index()].standard);
                if let (Some(standard), Argument::Ref(global, ..), Some(types)) =
                    (standard, argument, self.refs.get(parameter).cloned())
                {
                    self.constrain_contents(
                        standard.row().contents,
                        self.variables[global.index()],
                        &types,
                    );
                    if let Some(views) = mapping.and_then(|id| model.views_of(id)) {
                        self.constrain_views(self.variables[views.index()], &types);
                    }
                }
            }
        }
    }

    /// Constrains `views`, the type of the variable in which a `MessageSet` keeps each process's view.
    fn constrain_views(&mut self, views: TypeId, parameter: &RefTypeVars) {
        let process = self.solver.fresh();
        let per_process = self.solver.term(Term::Function(process, parameter.read));
        self.solver.require_same(views, per_process);
    }

    /// Constrains `variable`, the type of a global variable, and `parameter`, the types with which it is accessed.
    fn constrain_contents(
        &mut self,
        contents: Contents,
        variable: TypeId,
        parameter: &RefTypeVars,
    ) {
        let [process, receiver, value] = [(); 3].map(|()| self.solver.fresh());
        let mut stored = match contents {
            Contents::Plain => value,
            Contents::Messages | Contents::Events => self.solver.term(Term::Set(value)),
            Contents::PerProcess => self.solver.term(Term::Function(process, value)),
            Contents::Mailbox | Contents::Mailboxes | Contents::BatchedMailbox => {
                let queue = self.solver.term(Term::Seq(value));
                self.solver.term(Term::Function(process, queue))
            }
        };
        // One network carries the messages of every link and broadcast over the variable, so they have one type.
        if contents == Contents::Mailbox {
            self.solver.require_same(value, parameter.read);
            self.solver.require_same(value, parameter.write);
        } else if contents == Contents::Messages {
            self.solver.require_same(stored, parameter.read);
            self.solver.require_same(stored, parameter.write);
        } else if contents == Contents::Events {
            self.solver.require_same(value, parameter.write);
        } else if contents == Contents::Mailboxes {
            let messages = self.solver.term(Term::Function(receiver, value));
            self.solver.require_same(messages, parameter.write);
            stored = self.solver.term(Term::Function(receiver, stored));
        } else if contents == Contents::BatchedMailbox {
            let messages = self.solver.term(Term::Seq(value));
            self.solver.require_same(messages, parameter.write);
        }
        // The index has the type of the variable's keys, even if those mix integers and model values.
        for index in parameter.indices.iter().rev() {
            stored = self.solver.term(Term::Function(*index, stored));
        }
        self.solver.require_same(variable, stored);
    }
}
