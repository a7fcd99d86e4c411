//! The [effect](CrashEffect) of a crash on each global variable, and the action `NodeRejoin`.

use super::{CrashPrinter, Instance, function, union, union_over};
use crate::back::pluscal::pretty::{Doc, conditional, doc, hang};
use crate::back::tla::formula::TlaFormula;
use crate::ir::effects::EffectTables;
use crate::ir::resolved::VariableId;
use crate::ir::standard::Kind;
use crate::ir::storage::ParameterStorage;
use crate::ir::storage::crash::CrashEffect;

impl CrashPrinter<'_> {
    /// Updates each global variable of which the node holds a volatile part.
    pub(super) fn restart_resources(&mut self) {
        let model = &self.translator.lowered.model;
        for global in &model.globals {
            self.restart_global(*global);
        }
        self.end_logged_calls();

        let mut tables = model.environment.held.clone();
        for effect in &model.environment.effects {
            self.orphan_calls(effect);
            tables.extend([effect.pending, effect.results]);
        }

        let [node, key] = ["node", "key"].map(|wanted| self.name(wanted));
        for table in tables {
            let table = self.variable(table);
            let kept =
                format!("{key} \\in {{{key} \\in DOMAIN {table} : {key}[1] \\notin {node}}}");
            self.assign(table, function(&kept, format!("{table}[{key}]")));
        }

        if let Some(rejoining) = self.crashes.variables.rejoining.map(|id| self.variable(id)) {
            self.assign(rejoining, format!("{rejoining} \\cup {node}"));
        }
    }

    fn restart_global(&mut self, global: VariableId) {
        let node = self.name("node");
        match CrashEffect::of(self.storage, global) {
            Some(CrashEffect::Reset { is_indexed }) => self.reset_global(global, is_indexed),
            Some(CrashEffect::CutQueues {
                index_count,
                is_reliable,
            }) => self.cut_queues(global, index_count, is_reliable),
            Some(CrashEffect::ForgetQueues { index_count }) => {
                self.forget_queues(global, index_count);
            }
            Some(CrashEffect::RestartLeases { index_count }) => {
                self.restart_lease_timers(global, index_count);
            }
            Some(CrashEffect::DisarmAlarms { index_count }) => {
                self.disarm_alarms(global, index_count);
            }
            Some(CrashEffect::ForgetCalls { index_count }) => {
                self.forget_calls(global, index_count);
            }
            Some(CrashEffect::Suspect) => self.set_down(global, &node, "TRUE"),
            Some(CrashEffect::Recover) => self.set_down(global, &node, "FALSE"),
            Some(CrashEffect::ForgetViews) => self.forget_views(global),
            None => self.keep_repeatable(global),
        }
    }

    /// Returns the set of the node's processes that map `global` via a macro of `kind`.
    fn users(&self, global: VariableId, kind: Kind) -> Doc {
        let instances = self.instances.iter();
        self.on_node(instances.filter(|instance| instance.storage.maps(global, kind)))
    }

    /// Resets the part of a variable that the node stores.
    fn reset_global(&mut self, global: VariableId, is_indexed: bool) {
        let name = self.variable(global);
        let (initial, choices) = match self.initial_value(global) {
            Some(constant) => (constant.into(), None),
            None => self.initializer(global),
        };

        let mut otherwise = Doc::from(name);
        if is_indexed {
            let entries = self.entries(&name, 1);
            let is_stored = self.is_stored(&entries.key(&format!("\"{name}\"")));
            let reset = doc![initial, "[", entries.indices[0], "]"];
            otherwise = entries.map(conditional(&[(is_stored, reset)], &entries.entry));
        }

        let value = conditional(
            &[(self.is_stored(&format!("<<\"{name}\">>")), initial)],
            &otherwise,
        );
        self.updates
            .push((name, self.update_with_choice(name, &value, choices)));
    }

    pub(super) fn is_stored(&self, part: &str) -> String {
        format!(
            "{part} \\in {}({})",
            self.name("NodeStores"),
            self.name("node")
        )
    }

    /// Ends the timers of the node's holders, and starts those of its grantors again.
    fn restart_lease_timers(&mut self, global: VariableId, index_count: usize) {
        let grantors = self.users(global, Kind::LeaseGrant);

        let name = self.variable(global);
        let leases = self.entries(&name, index_count);
        let holders = format!(
            "self \\in (DOMAIN {}) \\ {}",
            leases.entry,
            self.name("node")
        );
        self.assign(
            name,
            leases.map(function(
                &holders,
                doc![leases.entry, "[self] \\cup ", grantors],
            )),
        );
    }

    /// Removes the node's processes from the sets of those with an armed alarm.
    fn disarm_alarms(&mut self, global: VariableId, index_count: usize) {
        let name = self.variable(global);
        let alarms = self.entries(&name, index_count);
        let others = format!("{} \\ {}", alarms.entry, self.name("node"));
        self.assign(name, alarms.map(others.into()));
    }

    /// Removes the views that the node's processes have of a set of messages.
    fn forget_views(&mut self, global: VariableId) {
        let name = self.variable(global);
        let others = format!("self \\in (DOMAIN {name}) \\ {}", self.name("node"));
        self.assign(name, function(&others, format!("{name}[self]")));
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
        let callers = doc!["self \\in (DOMAIN ", calls.entry, ") \\ ", forgetful];
        self.assign(
            name,
            calls.map(function(&callers, format!("{}[self]", calls.entry))),
        );
    }

    /// Makes orphans of the node's calls that have not landed. Their requests may have left the node, even if it logs them.
    fn orphan_calls(&mut self, effect: &EffectTables) {
        let [node, key, other, orphan] =
            ["node", "key", "other", "orphan"].map(|wanted| self.name(wanted));
        let [pending, orphans] = [effect.pending, effect.orphans].map(|id| self.variable(id));
        let lost = format!("{{{key} \\in DOMAIN {pending} : {key}[1] \\in {node}}}");

        let has_two_calls = hang(
            format!("\\E {key}, {other} \\in {lost} :"),
            format!("{key} # {other} /\\ {{{pending}[{key}], {pending}[{other}]}} = {{{orphan}}}"),
        );
        let is_repeated = hang(format!("{orphan} \\in DOMAIN {orphans} \\/"), has_two_calls);
        let added = function(
            format!("{orphan} \\in {{{pending}[{key}] : {key} \\in {lost}}}"),
            conditional(&[(is_repeated, "2")], "1"),
        );
        self.assign(orphans, doc![added, " @@ ", orphans]);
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

        // A lost disk also forgets the calls that earlier crashes have ended.
        let mut sets = vec![Doc::from(ended)];
        if self.storage.iter().any(|storage| storage.has_lost_disk) {
            let [node, key] = ["node", "key"].map(|wanted| self.name(wanted));
            sets[0] = format!("{{{key} \\in {ended} : {key}[2] \\notin {node}}}").into();
        }

        for instance in self.instances {
            let calls = instance.storage.logged_calls();
            sets.extend(calls.map(|parameter| self.pending_calls(instance, parameter)));
        }
        self.assign(ended, union(sets));
    }

    /// Returns the keys of the calls that the node's processes of `instance` have pending at `parameter`.
    fn pending_calls(&self, instance: &Instance<'_>, parameter: &ParameterStorage<'_>) -> Doc {
        let variable = parameter
            .global
            .unwrap_or_else(|| instance.copy_of(parameter.parameter));
        let (name, shape) = self.translator.variables[&variable];
        let calls = self.entries(
            &format!("{name}{}", shape.index("[self]").flat()),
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
            calls.union(pending),
            doc!["self \\in ", self.on_node([instance])],
        )
    }

    fn set_down(&mut self, global: VariableId, processes: &str, value: &str) {
        let name = self.variable(global);
        let entries = self.entries(&name, 1);
        let is_affected = format!("{} \\in {processes}", entries.indices[0]);
        self.assign(
            name,
            entries.map(conditional(
                &[(is_affected.as_str(), value)],
                &entries.entry,
            )),
        );
    }

    /// Lets the node's detectors of the `watched` variables suspect any nodes that have exited, whose notices the crash
    /// has lost. All such suspicions of the `restarted` processes end.
    fn forget_exits(&mut self, forgotten: VariableId, watched: &[VariableId], restarted: &str) {
        let watchers = union(
            watched
                .iter()
                .map(|global| self.users(*global, Kind::FailureDetector)),
        );
        let [other, exited, layout] =
            ["other", "exited", "NodeLayout"].map(|wanted| self.name(wanted));

        // A proof lets single processes exit, which avoids a set of sets.
        let (finished, suspected) = if self.crashes.is_unbounded {
            let may_exit = doc![watchers, " # {} /\\ pc[self] = \"Done\""];
            let binding = format!("self \\in {} :", self.name("NodeProcesses"));
            (hang(&binding, &may_exit), Doc::from(&exited))
        } else {
            let may_exit = doc![
                watchers,
                " # {} /\\ \\A self \\in ",
                other,
                " : pc[self] = \"Done\""
            ];
            let binding = format!("{other} \\in {layout} :");
            (hang(&binding, &may_exit), doc!["(UNION ", exited, ")"])
        };

        let name = self.variable(forgotten);
        let key = self.name("key");
        let others = doc![format!("{key} \\in {name} : {key}[3] \\notin "), restarted];
        let mut sets = vec![doc!["{", others, "}"]];
        for &global in watched {
            // A key has the variable's name in the model, which the translation may have changed.
            let written = self.translator.lowered.model.variable(global).name;
            let detectors = self.users(global, Kind::FailureDetector);
            let targets = doc![
                "(",
                suspected,
                format!(" \\cap DOMAIN {}) \\ {restarted}", self.variable(global))
            ];
            let keys = hang(
                format!("<<\"{written}\", self, {key}>> :"),
                doc!["self \\in ", detectors, ", ", key, " \\in ", targets],
            );
            sets.push(doc!["{", keys, "}"]);
        }
        let update = TlaFormula::plain(hang(format!("{name}' ="), union(sets)));

        let choice = doc!["\\E ", exited, " \\in SUBSET {", finished, "} :"];
        self.updates
            .push((name, TlaFormula::Scoped(choice, Box::new(update))));
    }

    /// Defines the action in which failure detectors notice a restart, if there are any. Returns the step of any node.
    pub(super) fn define_rejoin(&mut self) -> Option<String> {
        let rejoining = self.variable(self.crashes.variables.rejoining?);
        let node = self.name("node");
        let suspected = format!("({node} \\cap {rejoining})");

        let mut watched = self.translator.lowered.model.globals.clone();
        watched.retain(|global| {
            CrashEffect::of(&self.crashes.storage, *global) == Some(CrashEffect::Suspect)
        });
        for &global in &watched {
            self.set_down(global, &suspected, "FALSE");
        }
        if let Some(forgotten) = self.crashes.variables.forgotten_exits {
            self.forget_exits(forgotten, &watched, &suspected);
        }
        self.assign(rejoining, format!("{rejoining} \\ {node}"));

        for &global in &self.translator.lowered.model.globals {
            if let Some(CrashEffect::CutQueues {
                index_count,
                is_reliable: true,
            }) = CrashEffect::of(&self.crashes.storage, global)
            {
                self.lose_exited_senders(global, index_count);
            }
        }

        let comment = "The failure detectors hear from a restarted node.";
        Some(self.finish_action(comment, "NodeRejoin", format!("{suspected} # {{}}")))
    }
}
