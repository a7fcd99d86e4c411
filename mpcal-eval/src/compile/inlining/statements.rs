//! Critical sections as nodes: a list is a conjunction, and a section is guarded by its label, as in the translation.

use std::collections::BTreeMap;

use mpcal_values::Value;

use super::{Inliner, Outcome};
use crate::compile::scope::{Scope, Scoped};
use crate::graph::{Binding, Form, NodeId};
use crate::processes::{Processes, Statement};
use crate::spec::{Builtin, LocalId, Location, Term};
use crate::value::ValueId;

/// The names of one section.
struct Names {
    scope: Scope,
    /// The names that several arms of a choice bind. Any other `Let` is only an alias.
    joined: BTreeMap<LocalId, NodeId>,
}

impl<'s> Inliner<'_, 's> {
    pub(super) fn processes(&mut self, processes: &'s Processes) -> Outcome {
        let mut actions = Vec::new();
        for (index, sections) in processes.bodies.iter().enumerate() {
            let instances = processes
                .instances
                .iter()
                .filter(|(_, body)| *body == index);
            let ids: Vec<_> = instances.map(|(id, _)| id.clone()).collect();
            let process = match &ids[..] {
                [] => continue,
                [id] => self.literal(id),
                _ => self.leaf(Form::Name, Location::default()),
            };
            if self.checks_liveness && ids.len() > 1 {
                self.graph.fair_names.push(process);
            }
            let scope = self.bind(processes.self_name, process, Scope::default());

            let mut steps = Vec::new();
            for (label, statements) in sections {
                let counter = self.leaf(
                    Form::Variable(processes.counter.variable),
                    Location::default(),
                );
                let sides = vec![
                    self.apply(counter, &processes.counter.keys, scope)?,
                    self.literal(label),
                ];
                let guard =
                    self.graph
                        .add(Form::Builtin(Builtin::Equal), sides, Location::default());
                let body = self.section(statements, scope)?;
                steps.push(self.action(Form::Builtin(Builtin::And), vec![guard, body]));
            }

            let steps = self.action(Form::Builtin(Builtin::Or), steps);
            let ids = self.literal(&Value::Set(ids.into_iter().collect()));
            actions.push(self.action(Form::Binding(Binding::Exists), vec![process, ids, steps]));
        }
        Ok(self.action(Form::Builtin(Builtin::Or), actions))
    }

    fn literal(&mut self, value: &Value) -> NodeId {
        let value = self.compiler.machine.store.intern_value(value);
        self.leaf(Form::Constant(value), Location::default())
    }

    fn action(&mut self, form: Form, operands: Vec<NodeId>) -> NodeId {
        let node = self.graph.add(form, operands, Location::default());
        self.graph.nodes[node].is_action = true;
        node
    }

    fn section(&mut self, statements: &'s [Statement], mut scope: Scope) -> Outcome {
        let mut counts = BTreeMap::new();
        count_bindings(statements, &mut counts);
        counts.retain(|_, count| *count > 1);

        let ids: Vec<_> = counts.into_keys().collect();
        let nodes = self.declare(&ids, &mut scope);
        let joined = ids.into_iter().zip(nodes).collect();
        self.list(statements, &mut Names { scope, joined })
    }

    fn list(&mut self, statements: &'s [Statement], names: &mut Names) -> Outcome {
        let mut nodes = Vec::new();
        for statement in statements {
            nodes.extend(self.statement(statement, names)?);
        }
        Ok(self.action(Form::Builtin(Builtin::And), nodes))
    }

    fn statement(
        &mut self,
        statement: &'s Statement,
        names: &mut Names,
    ) -> Outcome<Option<NodeId>> {
        let scope = names.scope;
        let scoped = |term: &'s Term| Scoped { term, scope };

        let (form, operands) = match statement {
            Statement::Let(id, term) if names.joined.contains_key(id) => {
                (Form::Bind, vec![names.joined[id], self.root(scoped(term))?])
            }
            Statement::Let(id, term)
            | Statement::Build(id, term)
            | Statement::Evaluate(id, term) => {
                let value = self.root(scoped(term))?;
                names.scope = self.bind(*id, value, scope);
                if !matches!(statement, Statement::Evaluate(..)) {
                    return Ok(None);
                }
                (Form::Evaluate, vec![value])
            }
            Statement::Load(id, part) => {
                part.keys
                    .iter()
                    .try_for_each(|key| self.refuse_effects(key))?;
                let variable = self.leaf(Form::Variable(part.variable), Location::default());
                let assigned = self.action(Form::Builtin(Builtin::Prime), vec![variable]);
                let value = self.apply(assigned, &part.keys, scope)?;
                (
                    Form::Bind,
                    vec![self.declare(&[*id], &mut names.scope)[0], value],
                )
            }
            Statement::Compare(id, [one, other]) => {
                let sides = vec![self.root(scoped(one))?, self.root(scoped(other))?];
                let is_same = self
                    .graph
                    .add(Form::Builtin(Builtin::Equal), sides, one.location);
                (
                    Form::Bind,
                    vec![self.declare(&[*id], &mut names.scope)[0], is_same],
                )
            }
            Statement::Assign(variable, update, location) => {
                update
                    .path
                    .iter()
                    .chain([&update.value])
                    .try_for_each(|term| self.refuse_effects(term))?;
                let variable = self.leaf(Form::Variable(*variable), *location);
                (Form::Assign, self.update(variable, update, scope)?.into())
            }
            Statement::Pick(id, set, _) => {
                let set = self.root(scoped(set))?;
                (
                    Form::Pick,
                    vec![self.declare(&[*id], &mut names.scope)[0], set],
                )
            }
            Statement::If(condition, then, otherwise) => {
                let condition = self.root(scoped(condition))?;
                match self.graph.constant(condition) {
                    Some(ValueId::TRUE) => return self.list(then, names).map(Some),
                    Some(ValueId::FALSE) => return self.list(otherwise, names).map(Some),
                    _ => {}
                }
                (
                    Form::Builtin(Builtin::If),
                    vec![
                        condition,
                        self.list(then, names)?,
                        self.list(otherwise, names)?,
                    ],
                )
            }
            Statement::Either(arms) => {
                let arms = arms.iter().map(|arm| self.list(arm, names));
                (Form::Builtin(Builtin::Or), arms.collect::<Outcome<_>>()?)
            }
            Statement::Fail(..) => (Form::Failure, Vec::new()),
            Statement::Await(condition, _) => return self.root(scoped(condition)).map(Some),
            Statement::Mark(_) => return Ok(None),
        };
        Ok(Some(self.action(form, operands)))
    }
}

/// Counts the `Let` statements for each name.
fn count_bindings(statements: &[Statement], counts: &mut BTreeMap<LocalId, usize>) {
    for statement in statements {
        match statement {
            Statement::Let(id, _) => *counts.entry(*id).or_default() += 1,
            Statement::If(_, then, otherwise) => {
                count_bindings(then, counts);
                count_bindings(otherwise, counts);
            }
            Statement::Either(arms) => arms.iter().for_each(|arm| count_bindings(arm, counts)),
            Statement::Build(..)
            | Statement::Evaluate(..)
            | Statement::Load(..)
            | Statement::Compare(..)
            | Statement::Assign(..)
            | Statement::Pick(..)
            | Statement::Await(..)
            | Statement::Fail(..)
            | Statement::Mark(_) => {}
        }
    }
}
