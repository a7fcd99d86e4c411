//! The effect of a crash on global variables: plain ones, and those of the standard mapping macros.
//!
//! The variables of timers, requests, replies and the model's own macros keep their values.

use super::{function, union, union_over, CrashPrinter, Instance};
use crate::back::pluscal::pretty::{conditional, group, hang, FILL};
use crate::back::tla::formula::TlaFormula;
use crate::ir::resolved::{Standard, VariableId};
use crate::ir::storage::{Backing, Delivery, ParameterStorage, ProcessStorage};

impl<'a> CrashPrinter<'a> {
    /// Updates each global variable of which the node holds a volatile part.
    pub(super) fn restart_resources(&mut self) {
        let model = &self.translator.lowered.model;
        for global in &model.globals {
            self.restart_global(*global);
        }
        self.end_logged_calls();

        let [node, key] = ["node", "key"].map(|wanted| self.name(wanted));
        for table in &model.environment.held {
            let table = self.variable(*table);
            let kept =
                format!("{key} \\in {{{key} \\in DOMAIN {table} : {key}[1] \\notin {node}}}");
            self.assign(table, &function(&kept, &format!("{table}[{key}]")));
        }

        if let Some(rejoining) = self.crashes.variables.rejoining.map(|id| self.variable(id)) {
            self.assign(rejoining, &format!("{rejoining} \\cup {node}"));
        }
    }

    fn restart_global(&mut self, global: VariableId) {
        let users = || ProcessStorage::parameters_over(&self.crashes.storage, global);
        let node = self.name("node");

        if let Some((link, delivery)) = users().find_map(|user| Some((user, user.delivery()?))) {
            self.lose_messages(global, link.index_count, delivery);
        } else if let Some(holder) = self.user(global, Standard::Lease) {
            self.restart_lease_timers(global, holder.index_count);
        } else if let Some(caller) = self.user(global, Standard::Call) {
            self.forget_calls(global, caller.index_count);
        } else if self.is_detected(global) {
            self.set_down(global, &node, "TRUE");
        } else if self
            .user(global, Standard::Crash)
            .is_some_and(|user| user.index_count == 1)
        {
            self.set_down(global, &node, "FALSE");
        } else if users().any(|user| user.backing == Backing::Memory && user.is_written()) {
            let is_indexed = users().any(|user| user.is_written() && user.index_count > 0);
            self.reset_global(global, is_indexed);
        }
    }

    /// Returns a parameter that maps `global` via `standard`.
    fn user(&self, global: VariableId, standard: Standard) -> Option<&'a ParameterStorage<'a>> {
        ProcessStorage::parameters_over(&self.crashes.storage, global)
            .find(|user| user.backing == Backing::Standard(standard))
    }

    fn is_detected(&self, global: VariableId) -> bool {
        self.user(global, Standard::FailureDetector)
            .is_some_and(|user| user.index_count == 1)
    }

    /// Resets the part of a plain variable that the node stores.
    fn reset_global(&mut self, global: VariableId, is_indexed: bool) {
        let name = self.variable(global);
        let (initial, choices) = match self.initial_value(global) {
            Some(constant) => (constant.to_string(), None),
            None => self.initializer(global),
        };

        let mut otherwise = name.to_string();
        if is_indexed {
            let entries = self.entries(&name, 1);
            let is_stored = self.is_stored(&entries.key(&format!("\"{name}\"")));
            let reset = format!("{initial}[{}]", entries.indices[0]);
            otherwise = entries.map(conditional(&[(is_stored, reset)], &entries.entry));
        }

        let value = conditional(
            &[(self.is_stored(&format!("<<\"{name}\">>")), initial)],
            &otherwise,
        );
        self.updates
            .push((name, self.update_with_choice(name, &value, choices)));
    }

    fn is_stored(&self, part: &str) -> String {
        format!(
            "{part} \\in {}({})",
            self.name("NodeStores"),
            self.name("node")
        )
    }

    /// Loses the messages of a link that are only in the node's memory.
    ///
    /// Any prefix of a queue may have reached the receiver's node, and the rest is on the sender's. A reliable sender
    /// also has a copy of the prefix, which it sends again.
    fn lose_messages(&mut self, global: VariableId, index_count: usize, delivery: Delivery) {
        let link = self.variable(global);
        let [node, queues, arrived, kept] =
            ["node", "queues", "arrived", "Kept"].map(|wanted| self.name(wanted));
        let inboxes = self.entries(&link, index_count);
        let inbox = &inboxes.entry;
        let queue = format!("{inbox}[self]");
        let key = inboxes.key("self");

        let is_sender = format!("self \\in {node}");
        let is_receiver = self.is_stored(&inboxes.key(&format!("\"{link}\"")));
        let mut arms = vec![
            (format!("{is_sender} /\\ {is_receiver}"), "<<>>".to_owned()),
            (
                is_sender.clone(),
                format!("SubSeq({queue}, 1, {arrived}[{key}])"),
            ),
        ];
        let is_cut = match delivery {
            Delivery::Durable => return,
            Delivery::Reliable => format!("{is_sender} /\\ ~({is_receiver})"),
            Delivery::Relaxed => {
                arms.push((
                    is_receiver.clone(),
                    format!("SubSeq({queue}, {arrived}[{key}] + 1, Len({queue}))"),
                ));
                format!("({is_sender}) # ({is_receiver})")
            }
        };

        let senders = format!("self \\in DOMAIN {inbox}");
        let cut = inboxes.union(format!(
            "{{{}}}",
            group(format!("{key} :{FILL}self \\in {{{senders} : {is_cut}}}"))
        ));
        let path: String = (2..index_count + 2)
            .chain([1])
            .map(|position| format!("[self[{position}]]"))
            .collect();
        let length = format!("Len({link}{path})");
        let counts = union_over(&format!("0..{length}"), &format!("self \\in {queues}"));
        let fits = format!("\\A self \\in {queues} : {arrived}[self] <= {length}");
        let choices = hang(&format!("{arrived} \\in [{queues} -> {counts}] :"), &fits);

        let nonempty = function(
            &format!("self \\in {{{senders} : {kept}(self) # <<>>}}"),
            &format!("{kept}(self)"),
        );
        let rest = group(format!(
            "LET {kept}(self) == {}{FILL}IN {nonempty}",
            conditional(&arms, &queue)
        ));
        let update = TlaFormula::plain(hang(&format!("{link}' ="), &inboxes.map(rest)));
        let update = TlaFormula::Scoped(
            format!("\\E {arrived} \\in {{{choices}}} :").into(),
            Box::new(update),
        );
        self.updates.push((
            link,
            TlaFormula::Scoped(format!("LET {queues} == {cut} IN").into(), Box::new(update)),
        ));
    }

    /// Ends the timers of the node's holders, and starts those of its grantors again.
    fn restart_lease_timers(&mut self, global: VariableId, index_count: usize) {
        let is_grant = |parameter: &ParameterStorage<'_>| {
            parameter.global == Some(global)
                && parameter.backing == Backing::Standard(Standard::LeaseGrant)
        };
        let grantors = self.on_node(
            self.instances
                .iter()
                .filter(|instance| instance.storage.parameters.iter().any(is_grant)),
        );

        let name = self.variable(global);
        let leases = self.entries(&name, index_count);
        let holders = format!(
            "self \\in (DOMAIN {}) \\ {}",
            leases.entry,
            self.name("node")
        );
        self.assign(
            name,
            &leases.map(function(
                &holders,
                &format!("{}[self] \\cup {grantors}", leases.entry),
            )),
        );
    }

    /// Removes the pending calls of the processes that start over.
    ///
    /// Such a process may never read the failure of a logged call, which must then not count as being in progress.
    fn forget_calls(&mut self, global: VariableId, index_count: usize) {
        let forgetful = self.on_node(
            self.instances
                .iter()
                .filter(|instance| !instance.storage.is_durable),
        );

        let name = self.variable(global);
        let calls = self.entries(&name, index_count);
        let callers = format!("self \\in (DOMAIN {}) \\ {forgetful}", calls.entry);
        self.assign(
            name,
            &calls.map(function(&callers, &format!("{}[self]", calls.entry))),
        );
    }

    /// Marks the pending calls of the processes that log them, whose result is now `"failed"`.
    fn end_logged_calls(&mut self) {
        let Some(ended) = self
            .crashes
            .variables
            .ended_calls
            .map(|id| self.variable(id))
        else {
            return;
        };

        let mut sets = vec![ended.to_string()];
        for instance in self
            .instances
            .iter()
            .filter(|instance| instance.storage.recovers())
        {
            let calls = instance
                .storage
                .parameters
                .iter()
                .filter(|parameter| parameter.backing == Backing::Standard(Standard::Call));
            sets.extend(calls.map(|parameter| self.pending_calls(instance, parameter)));
        }
        self.assign(ended, &union(sets));
    }

    /// Returns the keys of the calls that the node's processes of `instance` have pending at `parameter`.
    fn pending_calls(&self, instance: &Instance<'_>, parameter: &ParameterStorage<'_>) -> String {
        let variable = parameter
            .global
            .unwrap_or_else(|| instance.copy_of(parameter.parameter));
        let (name, shape) = self.translator.variables[&variable];
        let calls = self.entries(
            &format!("{name}{}", shape.index("[self]")),
            parameter.index_count,
        );

        let key = calls.key(&format!(
            "\"{}\", self",
            self.translator.lowered.model.variable(variable).name
        ));
        let pending = conditional(
            &[(
                format!("self \\in DOMAIN {}", calls.entry),
                format!("{{{key}}}"),
            )],
            "{}",
        );
        union_over(
            &calls.union(pending),
            &format!("self \\in {}", self.on_node([instance])),
        )
    }

    fn set_down(&mut self, global: VariableId, processes: &str, value: &str) {
        let name = self.variable(global);
        let entries = self.entries(&name, 1);
        let is_affected = format!("{} \\in {processes}", entries.indices[0]);
        self.assign(
            name,
            &entries.map(conditional(
                &[(is_affected.as_str(), value)],
                &entries.entry,
            )),
        );
    }

    /// Withdraws the suspicion of the `restarted` processes. If their node has a detector, it has forgotten which nodes
    /// have finished, and suspects those that have exited.
    fn rejoin(&mut self, global: VariableId, restarted: &str) {
        let is_detector = |parameter: &ParameterStorage<'_>| {
            parameter.global == Some(global)
                && parameter.backing == Backing::Standard(Standard::FailureDetector)
        };
        let watchers = self.on_node(
            self.instances
                .iter()
                .filter(|instance| instance.storage.parameters.iter().any(is_detector)),
        );
        let [other, exited, layout] =
            ["other", "exited", "NodeLayout"].map(|wanted| self.name(wanted));

        // A proof lets single processes exit, which avoids a set of sets.
        let (finished, suspected) = if self.crashes.is_unbounded {
            let may_exit = format!("{watchers} # {{}} /\\ pc[self] = \"Done\"");
            let binding = format!("self \\in {} :", self.name("NodeProcesses"));
            (hang(&binding, &may_exit), exited.clone())
        } else {
            let may_exit =
                format!("{watchers} # {{}} /\\ \\A self \\in {other} : pc[self] = \"Done\"");
            let binding = format!("{other} \\in {layout} :");
            (hang(&binding, &may_exit), format!("UNION {exited}"))
        };

        let name = self.variable(global);
        let entries = self.entries(&name, 1);
        let id = &entries.indices[0];
        let arms = [
            (format!("{id} \\in {restarted}"), "FALSE".into()),
            (format!("{id} \\in {suspected}"), "TRUE".into()),
        ];
        let update = TlaFormula::plain(hang(
            &format!("{name}' ="),
            &entries.map(conditional(&arms, &entries.entry)),
        ));

        let choice = format!("\\E {exited} \\in SUBSET {{{finished}}} :");
        self.updates
            .push((name, TlaFormula::Scoped(choice.into(), Box::new(update))));
    }

    /// Defines the action in which failure detectors notice a restart, if there are any. Returns the step of any node.
    pub(super) fn define_rejoin(&mut self) -> Option<String> {
        let rejoining = self.variable(self.crashes.variables.rejoining?);
        let node = self.name("node");
        let suspected = format!("({node} \\cap {rejoining})");

        for &global in &self.translator.lowered.model.globals {
            if self.is_detected(global) {
                self.rejoin(global, &suspected);
            }
        }
        self.assign(rejoining, &format!("{rejoining} \\ {node}"));

        let comment = "The failure detectors hear from a restarted node.";
        Some(self.finish_action(comment, "NodeRejoin", format!("{suspected} # {{}}")))
    }
}
