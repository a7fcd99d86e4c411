//! A node's status as text.

use std::collections::HashMap;
use std::fmt::{self, Display, Formatter, Write};

use super::{DropReport, NodeReport, PeerReport, ProcessReport, QueueReport};
use crate::deploy::status::describe;

impl Display for NodeReport {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (name, address) = self.author();
        write!(f, "node `{name}` at {address}: ")?;
        match (&self.not_ready, &self.replica) {
            (Some(reason), _) => writeln!(f, "cannot take requests ({reason})")?,
            (None, None) => writeln!(f, "running")?,
            (None, Some(replica)) => {
                let role = match (replica.is_leader, replica.is_voter) {
                    (true, _) => "leads",
                    (false, true) => "follows",
                    (false, false) => "does not vote yet",
                };
                writeln!(
                    f,
                    "{role} in epoch {}, with version {}",
                    replica.epoch, replica.version
                )?;
            }
        }
        for problem in &self.problems {
            writeln!(f, "  problem: {problem}")?;
        }

        for line in self.describe_processes().lines() {
            writeln!(f, "  {line}")?;
        }
        for peer in &self.peers {
            writeln!(f, "  {peer}")?;
        }
        for queue in self.queues.iter().filter(|queue| queue.messages > 0) {
            writeln!(f, "  {queue}")?;
        }
        for DropReport {
            link,
            cause,
            messages,
        } in &self.drops
        {
            writeln!(f, "  dropped on `{link}`: {messages} ({cause})")?;
        }
        Ok(())
    }
}

impl NodeReport {
    /// Describes each process. Shards in which a process has the same status share its lines.
    pub(in crate::deploy) fn describe_processes(&self) -> String {
        let mut positions = HashMap::new();
        let mut groups: Vec<(String, Vec<usize>)> = Vec::new();
        for process in &self.processes {
            let position = *positions
                .entry(process.to_string())
                .or_insert_with_key(|text| {
                    groups.push((text.clone(), Vec::new()));
                    groups.len() - 1
                });
            groups[position].1.push(process.shard);
        }

        let is_sharded = self.processes.iter().any(|process| process.shard > 0);
        let mut text = String::new();
        for (status, shards) in &groups {
            if is_sharded {
                let _ = write!(text, "shard {}: ", ranges(shards));
            }
            let _ = writeln!(text, "{status}");
        }
        text
    }
}

/// Formats ascending numbers, such as `0-2, 5`.
fn ranges(numbers: &[usize]) -> String {
    let describe = |run: &[usize]| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    };
    let runs = numbers.chunk_by(|earlier, later| earlier + 1 == *later);
    runs.map(describe).collect::<Vec<_>>().join(", ")
}

impl Display for ProcessReport {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.process, describe(self.activity))?;
        if let Some(label) = &self.label {
            write!(f, " at {label}")?;
        }

        for wait in &self.waits {
            write!(f, "\n  {wait}")?;
        }
        for variable in &self.variables {
            write!(f, "\n  {} = {}", variable.name, variable.value)?;
        }
        Ok(())
    }
}

impl Display for PeerReport {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match &self.node {
            Some(name) => write!(f, "peer `{name}` at {}: ", self.address)?,
            None => write!(f, "member at {}: ", self.address)?,
        }
        match &self.error {
            Some(error) => write!(f, "unreachable: {error}"),
            None if self.connected => f.write_str("connected"),
            None => f.write_str("not connected: this node has no message for it"),
        }
    }
}

impl Display for QueueReport {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self {
            link,
            mailbox,
            messages,
            ..
        } = self;
        match self.to {
            None => write!(f, "inbox `{link}[{mailbox}]`: {messages} unread"),
            Some(_) if self.full => {
                write!(f, "outbox `{link}[{mailbox}]`: {messages} waiting, full")
            }
            Some(_) => write!(f, "outbox `{link}[{mailbox}]`: {messages} waiting"),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn consecutive_shards_form_a_range() {
        assert_eq!(super::ranges(&[0, 1, 2, 5, 7, 8]), "0-2, 5, 7-8");
    }
}
