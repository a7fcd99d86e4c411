//! Raft's safety theorem, checked on each step of the servers of one simulated group.
//!
//! Every batch given to `ApplyAll` is the next slice of one common log, and an entry that was committed in a term is in
//! the log of every leader of that or a later term. Unlike the model, these servers run with the real write-ahead log,
//! with the hand-written compaction, and with the messages that the library makes up or drops.
//!
//! A server runs ahead of its disk, and only its output waits. A crash can therefore undo a step that has advanced
//! `commit`, so a step counts only once the records that it depends on are flushed.
//!
//! The integration tests include this file too, so it uses nothing of this crate.

use std::collections::{BTreeMap, VecDeque};

use mpcal_runtime::value::{Data, Eval, EvalError, Seq, Str, Value};
use mpcal_runtime::{Inspection, LogPosition, StepEffects};
use mpcal_sim::simulation::{Failure, Observe};

/// The observer of a simulation in which each node runs one replica of the same group.
#[derive(Default)]
pub(crate) struct CommonLog {
    nodes: BTreeMap<String, NodeState>,
    history: History,
}

#[derive(Default)]
struct NodeState {
    /// The last flushed record of the node's write-ahead log.
    flushed: u64,
    /// The last record that the server's steps depend on.
    needed: u64,
    /// The steps that a crash could still undo, each with the record that it waits for.
    pending: VecDeque<(u64, ServerState)>,
    /// The applied index after the last step that was checked.
    applied: i64,
}

#[derive(Default)]
struct History {
    /// The entry at each index, and the least term in which it was committed.
    committed: BTreeMap<i64, (Value, i64)>,
    /// The latest state of the leader of each term.
    leaders: BTreeMap<i64, ServerState>,
    batch_count: usize,
    violation: Option<String>,
}

/// The variables of a server after a step.
#[derive(Clone, Default)]
struct ServerState {
    is_leader: bool,
    term: i64,
    commit: i64,
    snapshot_index: i64,
    /// The index and the term of the last compacted entry.
    compacted: (i64, i64),
    /// The entries after that one, including the unstable ones.
    entries: Vec<Value>,
    applied: i64,
    /// The batch that ends at `applied`. It is empty if the machine comes from a snapshot.
    batch: Vec<Value>,
}

impl ServerState {
    fn of(server: &Inspection) -> Eval<Self> {
        let snapshot = variable(server, "snapshot")?;
        let machine = variable(server, "machine")?;
        let mut entries = items(variable(server, "log")?)?;
        entries.extend(items(variable(server, "fresh")?)?);

        Ok(Self {
            is_leader: Str::from_value(variable(server, "role")?)?.as_str() == "leader",
            term: i64::from_value(variable(server, "term")?)?,
            commit: i64::from_value(variable(server, "commit")?)?,
            snapshot_index: integer(snapshot, "index")?,
            compacted: (integer(snapshot, "from")?, integer(snapshot, "term")?),
            entries,
            applied: integer(machine, "index")?,
            batch: items(machine.field("batch")?)?,
        })
    }

    /// Returns `true` if the log has `entry` at `index`, or has compacted that index.
    fn holds(&self, index: i64, entry: &Value) -> bool {
        let offset = index - self.compacted.0 - 1;
        offset < 0 || self.entries.get(offset as usize) == Some(entry)
    }
}

fn variable<'a>(server: &'a Inspection, name: &str) -> Eval<&'a Value> {
    let local = server.variables.iter().find(|pair| pair.0 == name);
    let parameter = server.parameters.iter().find(|pair| pair.0 == name);
    local
        .map(|pair| &pair.1)
        .or_else(|| parameter?.1.as_ref())
        .ok_or_else(|| EvalError(format!("the server does not expose `{name}`")))
}

fn integer(record: &Value, name: &'static str) -> Eval<i64> {
    i64::from_value(record.field(name)?)
}

fn items(sequence: &Value) -> Eval<Vec<Value>> {
    Seq::<Value>::from_value(sequence).map(|items| items.iter().cloned().collect())
}

impl History {
    fn entry(&self, index: i64) -> Option<&Value> {
        self.committed.get(&index).map(|(entry, _)| entry)
    }

    /// Checks the step that leads to `server`, before which the applied index was `applied`.
    fn check(&mut self, applied: i64, server: ServerState) -> Result<(), String> {
        self.check_commit(&server)?;
        self.check_batch(applied, &server)?;

        if server.is_leader {
            for (index, (entry, term)) in &self.committed {
                if *term <= server.term && !server.holds(*index, entry) {
                    return Err(format!(
                        "leads term {} without entry {index}, which was committed in term {term}",
                        server.term
                    ));
                }
            }
            self.leaders.insert(server.term, server);
        }
        Ok(())
    }

    fn check_commit(&mut self, server: &ServerState) -> Result<(), String> {
        // `holds` trusts the compacted entries. By log matching, the term of the last one identifies them all.
        let (from, from_term) = server.compacted;
        let known_term = self
            .entry(from)
            .and_then(|entry| integer(entry, "term").ok());
        if from > 0 && known_term != Some(from_term) {
            return Err(format!(
                "has compacted an entry {from} that is not committed"
            ));
        }
        if server.commit > from + server.entries.len() as i64 {
            return Err(format!("lacks its committed entry {}", server.commit));
        }

        for (index, entry) in (from + 1..=server.commit).zip(&server.entries) {
            if let Some((known, term)) = self.committed.get(&index) {
                if known != entry {
                    return Err(format!("commits a second entry {index}"));
                }
                if *term <= server.term {
                    continue;
                }
            }

            // Delayed acknowledgements let a deposed leader commit after its successors were elected.
            for (term, leader) in self.leaders.range(server.term + 1..) {
                if !leader.holds(index, entry) {
                    return Err(format!(
                        "commits entry {index}, which the leader of term {term} lacks"
                    ));
                }
            }
            self.committed.insert(index, (entry.clone(), server.term));
        }
        Ok(())
    }

    fn check_batch(&mut self, before: i64, server: &ServerState) -> Result<(), String> {
        let after = server.applied;
        if after == before {
            return Ok(());
        }

        let is_next = if server.batch.is_empty() {
            before < after && after <= server.snapshot_index && self.entry(after).is_some()
        } else {
            self.batch_count += 1;
            let slice = (before + 1..=after).map(|index| self.entry(index));
            slice.eq(server.batch.iter().map(Some))
        };
        if !is_next {
            return Err(format!(
                "leaves the common log between the applied indices {before} and {after}"
            ));
        }
        Ok(())
    }
}

impl CommonLog {
    fn node(&mut self, name: &str) -> &mut NodeState {
        self.nodes.entry(name.to_owned()).or_default()
    }

    fn record(&mut self, name: &str, server: ServerState) {
        let node = self.node(name);
        node.pending.push_back((node.needed, server));
        self.check_flushed(name, 0);
    }

    /// Notes that the log of the node `name` is on disk up to `record`, and checks the steps that are now final.
    fn check_flushed(&mut self, name: &str, record: u64) {
        let node = self.nodes.entry(name.to_owned()).or_default();
        node.flushed = node.flushed.max(record);

        let final_count = node.pending.partition_point(|step| step.0 <= node.flushed);
        for (_, server) in node.pending.drain(..final_count) {
            let before = std::mem::replace(&mut node.applied, server.applied);
            if let Err(reason) = self.history.check(before, server) {
                self.history
                    .violation
                    .get_or_insert(format!("`{name}` {reason}"));
            }
        }
    }

    fn verdict(&self) -> Result<(), Failure> {
        match &self.history.violation {
            Some(reason) => Err(Failure::Invariant(
                "CommonLog".to_owned(),
                format!("{reason}. This is a bug in mpcal-raft"),
            )),
            None => Ok(()),
        }
    }
}

impl Observe for CommonLog {
    fn start(&mut self, node: &str, _: &Inspection) -> Result<(), Failure> {
        // A replica can restart without its node, and then begins at its snapshot too.
        let node = self.node(node);
        node.pending.clear();
        node.applied = 0;
        Ok(())
    }

    fn step(&mut self, node: &str, server: &Inspection) -> Result<(), Failure> {
        let server = ServerState::of(server).map_err(|error| Failure::Unchecked(error.0))?;
        self.record(node, server);
        self.verdict()
    }

    fn end(&self) -> Result<(), Failure> {
        self.verdict()?;
        if self.history.batch_count == 0 || self.history.leaders.is_empty() {
            return Err(Failure::Unchecked(
                "no leader or no applied batch was observed".to_owned(),
            ));
        }
        Ok(())
    }

    fn needs_effects(&self) -> bool {
        true
    }

    fn effects(&mut self, node: &str, effects: &StepEffects) {
        let node = self.node(node);
        for position in &effects.unflushed {
            node.needed = node.needed.max(position.record);
        }
    }

    fn flush(&mut self, node: &str, last: LogPosition) {
        self.check_flushed(node, last.record);
    }

    fn recover(&mut self, node: &str, last: LogPosition) {
        // The steps up to this record have survived the crash. The numbers of the lost records are used again.
        self.check_flushed(node, last.record);
        *self.node(node) = NodeState {
            flushed: last.record,
            ..NodeState::default()
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(terms: &[i64]) -> Vec<Value> {
        terms
            .iter()
            .map(|term| Value::record([("term", Value::Int(*term))]))
            .collect()
    }

    fn leader(term: i64, log: &[i64], commit: i64) -> ServerState {
        ServerState {
            is_leader: true,
            term,
            commit,
            entries: entries(log),
            ..ServerState::default()
        }
    }

    /// Returns a leader that has committed two of its three entries, and has just applied `batch`.
    fn applying(applied: i64, batch: &[i64]) -> ServerState {
        ServerState {
            applied,
            batch: entries(batch),
            ..leader(3, &[1, 2, 3], 2)
        }
    }

    fn installing(index: i64, term: i64) -> ServerState {
        ServerState {
            applied: index,
            snapshot_index: index,
            compacted: (index, term),
            ..leader(3, &[], index)
        }
    }

    /// Asserts that the checker accepts the `first` step, and rejects the `second` with the `expected` text, if any.
    #[track_caller]
    fn check(first: ServerState, second: ServerState, expected: Option<&str>) {
        let mut log = CommonLog::default();
        log.record("node", first);
        assert_eq!(log.verdict(), Ok(()));

        log.record("node", second);
        match (log.verdict(), expected) {
            (Ok(()), None) => {}
            (Err(failure), Some(text)) if failure.to_string().contains(text) => {}
            (verdict, _) => panic!("expected {expected:?}, but got {verdict:?}"),
        }
    }

    #[test]
    fn a_batch_must_be_the_next_slice() {
        check(applying(1, &[1]), applying(2, &[2]), None);

        let skipped = applying(2, &[]);
        let repeated = applying(2, &[1, 2]);
        let foreign = applying(2, &[1]);
        let uncommitted = applying(3, &[2, 3]);
        let undone = applying(0, &[]);
        for step in [skipped, repeated, foreign, uncommitted, undone] {
            check(applying(1, &[1]), step, Some("leaves the common log"));
        }
    }

    #[test]
    fn a_snapshot_must_end_in_the_common_log() {
        check(applying(1, &[1]), installing(2, 2), None);
        check(applying(1, &[1]), installing(2, 1), Some("not committed"));
        check(applying(1, &[1]), installing(3, 3), Some("not committed"));
    }

    #[test]
    fn a_committed_entry_must_be_in_the_log_of_each_later_leader() {
        let committing = || leader(2, &[2], 1);
        check(committing(), leader(3, &[2, 3], 0), None);
        check(committing(), leader(1, &[1], 0), None);

        check(committing(), leader(2, &[], 0), Some("without entry 1"));
        check(committing(), leader(3, &[3], 0), Some("without entry 1"));
        check(committing(), leader(1, &[1], 1), Some("a second entry 1"));
        check(committing(), leader(1, &[], 1), Some("lacks its committed"));
        check(leader(3, &[3], 0), committing(), Some("of term 3 lacks"));
    }

    #[test]
    fn a_step_counts_once_it_is_on_disk() {
        let mut log = CommonLog::default();
        log.node("old").needed = 7;
        log.record("old", leader(1, &[1], 1));
        log.record("new", leader(2, &[2], 1));

        log.check_flushed("old", 6);
        assert!(matches!(log.end(), Err(Failure::Unchecked(_))));
        log.check_flushed("old", 7);
        assert!(matches!(log.end(), Err(Failure::Invariant(..))));
    }
}
