//! The transfer functions of declarations, statements and accesses through `ref` parameters.

use super::analysis::{Analysis, MappedAccess, Referent};
use super::misuse::Misuse;
use super::taint::{Part, Taint};
use crate::base::source::Span;
use crate::ir::normal::{Block, End, Step};
use crate::ir::resolved::{
    Argument, Expr, ExprKind, Initial, MappingMacroId, PathStep, VariableId, VariableKind,
};
use crate::ir::standard::Kind;

impl<'m> Analysis<'m> {
    /// Interprets every declaration and every critical section once.
    pub(super) fn algorithm(&mut self) {
        let model = self.model;
        for global in &model.globals {
            self.initialize(*global);
        }

        for process in &model.processes {
            let archetype = &model.archetypes[process.archetype.index()];
            let passed = process.arguments.iter().zip(&process.mappings);
            for (parameter, (argument, mapping)) in archetype.parameters.iter().zip(passed) {
                self.pass(*parameter, argument, *mapping);
            }
            for local in &archetype.locals {
                self.initialize(*local);
            }
        }

        for section in self.normal.sections() {
            self.block(&section.block);
        }

        for mirror in &model.observed.mirrors {
            if let Some((_, local)) = mirror.local {
                let entries = self.variables[local.index()].clone().inside(&[Part::Entry]);
                self.store(mirror.global, entries, model.variable(local).span);
            }
        }
    }

    fn initialize(&mut self, id: VariableId) {
        let variable = self.model.variable(id);
        let initial = match &variable.initial {
            Initial::None => return,
            Initial::Value(value) => self.expr(value),
            Initial::Element(set) => self.expr(set).part(Part::Element),
        };
        self.store(id, initial, variable.span);
    }

    /// Binds a parameter of an archetype or a procedure to `argument`.
    fn pass(&mut self, parameter: VariableId, argument: &'m Argument, via: Option<MappingMacroId>) {
        let referents = match argument {
            Argument::Ref(passed, ..) => self.referents_of(*passed),
            Argument::Value(value) => {
                let taint = self.expr(value);
                self.store(parameter, taint, value.span);
                vec![(parameter, None)]
            }
        };

        for (variable, mapping) in referents {
            // A property or a macro's argument can read the variable behind a clock directly.
            if let Some(clock) = via.filter(|id| self.model.is_clock(*id)) {
                let clause = self.model.mapping_macros[clock.index()].span;
                self.store(variable, Taint::instant(clause), clause);
            }
            let known = self.referents.entry(parameter).or_default();
            self.has_grown |= known.insert((variable, via.or(mapping)));
        }
    }

    /// Returns the variables that an access to `variable` can reach. Any but a `ref` parameter stands for itself.
    fn referents_of(&self, variable: VariableId) -> Vec<Referent> {
        if !matches!(self.model.variable(variable).kind, VariableKind::Ref(_)) {
            return vec![(variable, None)];
        }
        let referents = self.referents.get(&variable);
        referents.into_iter().flatten().copied().collect()
    }

    /// Returns the value of `variable` without running a mapping macro.
    pub(super) fn variable(&self, variable: VariableId) -> Taint {
        let referents = self.referents_of(variable).into_iter();
        referents
            .map(|(referent, _)| self.variables[referent.index()].clone())
            .collect()
    }

    fn block(&mut self, block: &'m Block) {
        self.steps(&block.steps);
        match &block.end {
            End::Goto(_) | End::Return => {}
            End::Call(id, arguments, _) => {
                let procedure = &self.model.procedures[id.index()];
                for (parameter, argument) in procedure.parameters.iter().zip(arguments) {
                    self.pass(*parameter, argument, None);
                }
                // An initializer may use names that the caller has bound.
                for variable in procedure.parameters.iter().chain(&procedure.locals) {
                    self.initialize(*variable);
                }
            }
            End::If(condition, then, otherwise) => {
                self.inspect(condition, Misuse::Inspection);
                self.block(then);
                self.block(otherwise);
            }
            End::Either(arms) => arms.iter().for_each(|arm| self.block(arm)),
        }
    }

    fn steps(&mut self, steps: &'m [Step]) {
        steps.iter().for_each(|step| self.step(step));
    }

    fn step(&mut self, step: &'m Step) {
        match step {
            Step::Let {
                bound,
                value,
                author,
            } => {
                let taint = self.expr(value);
                if !author {
                    self.temporaries.insert(*bound, value);
                }

                // A standard macro is trusted with the values that it carries, but it computes with its arguments.
                if self.is_standard_text(self.model.bound(*bound).span)
                    && !self.is_outcome(&taint, &[Part::Element])
                {
                    self.forbid(&taint, Misuse::Inspection, value.span);
                }
                self.bind(*bound, taint);
            }
            Step::Pick { bound, set } => {
                let element = self.expr(set).part(Part::Element);
                self.bind(*bound, element);
            }
            Step::Read {
                bound,
                parameter,
                indices,
                span,
            } => {
                let taint = self.read(*parameter, indices, *span);
                self.bind(*bound, taint);
            }
            Step::Write {
                parameter,
                indices,
                value,
                span,
                ..
            } => {
                let taint = self.expr(value);
                self.write(*parameter, indices, &taint, *span);
                if self.is_alarm(*parameter) {
                    self.check_duration(value);
                }
            }
            Step::Assign {
                variable,
                path,
                value,
                span,
                ..
            } => {
                let taint = self.assigned(path, value);
                self.check_type(&taint, |types| types.variables.get(variable.index()), *span);
                self.store(*variable, taint, *span);
            }
            Step::AssignMapped { path, value } => {
                let taint = self.assigned(path, value);
                if let Some(access) = &mut self.access {
                    access.variable.absorb(taint);
                }
            }
            Step::Yield(value) => {
                let taint = self.expr(value);
                if let Some(access) = &mut self.access {
                    access.yielded.absorb(taint);
                }
            }
            Step::Await(condition) | Step::Assert(condition) => {
                self.inspect(condition, Misuse::Inspection);
            }
            Step::Print(value) => _ = self.expr(value),
            Step::If(condition, then, otherwise) => {
                self.inspect(condition, Misuse::Inspection);
                self.steps(then);
                self.steps(otherwise);
            }
            Step::Either(arms) => arms.iter().for_each(|arm| self.steps(arm)),
        }
    }

    /// Returns `true` if each instant of `taint` is inside an outcome of an `Effect` at `prefix`.
    ///
    /// That macro needs its outcomes in a set, from which it only picks one. Any other use of the set has its own rule.
    pub(super) fn is_outcome(&self, taint: &Taint, prefix: &[Part]) -> bool {
        taint.instants().all(|(path, _)| {
            let field = path.strip_prefix(prefix).and_then(<[Part]>::first);
            matches!(field, Some(Part::Field(name)) if matches!(&**name, "world" | "result"))
                && self.model.worlds().next().is_some()
        })
    }

    fn is_alarm(&self, parameter: VariableId) -> bool {
        let referents = self.referents_of(parameter).into_iter();
        let mut mappings = referents.filter_map(|(_, mapping)| mapping);
        mappings.any(|id| self.model.kind_of(id) == Some(Kind::Alarm))
    }

    /// Reports an instant in the normalized `setting` of an alarm, if that takes a duration. A node would wait for decades.
    fn check_duration(&mut self, setting: &'m Expr) {
        if let ExprKind::Bound(name) = &setting.kind
            && let Some(value) = self.temporaries.get(name).copied()
        {
            self.check_duration(value);
        } else if let ExprKind::If(_, then, otherwise) = &setting.kind {
            self.check_duration(then);
            self.check_duration(otherwise);
        } else if let ExprKind::Record(fields) = &setting.kind
            && let [(_, kind), (_, time)] = &fields[..]
            && matches!(kind.kind, ExprKind::Str(kind) if &*kind == "after")
        {
            self.inspect(time, Misuse::Duration);
        }
    }

    /// Returns the taint that a variable gains when its part at `path` becomes `value`.
    fn assigned(&mut self, path: &'m [PathStep], value: &'m Expr) -> Taint {
        let path = self.path(path);
        self.expr(value).inside(&path)
    }

    pub(super) fn read(&mut self, parameter: VariableId, indices: &'m [Expr], span: Span) -> Taint {
        let path: Vec<_> = indices.iter().map(|index| self.key(index)).collect();

        let mut result = Taint::default();
        for (variable, mapping) in self.referents_of(parameter) {
            result.absorb(match mapping {
                None => self.variables[variable.index()].part_at(&path),
                Some(id) if self.model.is_clock(id) => Taint::instant(span),
                Some(id) => {
                    let block = &self.normal.mapping_macros[id.index()].read;
                    self.run_macro(block, variable, &path, Taint::default(), span)
                }
            });
        }
        result
    }

    fn write(&mut self, parameter: VariableId, indices: &'m [Expr], value: &Taint, span: Span) {
        let path: Vec<_> = indices.iter().map(|index| self.key(index)).collect();

        for (variable, mapping) in self.referents_of(parameter) {
            let stored = match mapping {
                None => value.clone(),
                Some(id) => {
                    let block = &self.normal.mapping_macros[id.index()].write;
                    self.run_macro(block, variable, &path, value.clone(), span)
                }
            };
            self.store(variable, stored.inside(&path), span);

            // The environment may act on a write as the `read` block does, although no step reads.
            if let Some(id) = mapping.filter(|id| self.model.kind_of(*id).is_some()) {
                let block = &self.normal.mapping_macros[id.index()].read;
                self.run_macro(block, variable, &path, Taint::default(), span);
            }
        }
    }

    /// Interprets a block of a mapping macro for the part of `variable` at `path`. Returns the value that it yields.
    fn run_macro(
        &mut self,
        block: &'m [Step],
        variable: VariableId,
        path: &[Part],
        value: Taint,
        span: Span,
    ) -> Taint {
        let outer = self.access.replace(MappedAccess {
            variable: self.variables[variable.index()].part_at(path),
            value,
            yielded: Taint::default(),
        });
        self.steps(block);

        let access = std::mem::replace(&mut self.access, outer);
        let access = access.expect("a block leaves its access in place");
        self.store(variable, access.variable.inside(path), span);
        access.yielded
    }
}
