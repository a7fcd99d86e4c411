//! Conversions from the types of the current model to those of the released one, which omit whatever it cannot express.

use mpcal_runtime::value::{Function, Seq, Str};

use super::model;
use crate::raft::{
    Action, Blob, Command, Condition, ConditionPart, ConditionRelation, Content, Delta, Failure,
    Lease, Machine, Outcome, ReplyRecord, Request, Session, Store,
};
use crate::store::{self, KeyRange};
use crate::{state, text};

fn string(blob: &Blob) -> Str {
    if blob == store::no_blob() {
        Str::literal("")
    } else {
        text::from_bytes(blob)
    }
}

fn end(blob: &Blob) -> Str {
    if blob == store::no_blob() {
        text::END
    } else {
        text::from_bytes(blob)
    }
}

fn condition(new: &Condition) -> model::Condition {
    let part = match new.part {
        ConditionPart::Created => model::ConditionPart::Created,
        ConditionPart::Lease => model::ConditionPart::Lease,
        ConditionPart::Modified => model::ConditionPart::Modified,
        ConditionPart::Value => model::ConditionPart::Value,
        ConditionPart::Version => model::ConditionPart::Version,
    };
    let relation = match new.relation {
        ConditionRelation::Equal => model::ConditionRelation::Equal,
        ConditionRelation::Greater => model::ConditionRelation::Greater,
        ConditionRelation::Less => model::ConditionRelation::Less,
        ConditionRelation::Unequal => model::ConditionRelation::Unequal,
    };
    model::Condition {
        key: string(&new.from),
        part,
        relation,
        value: string(&new.value),
        number: new.number,
    }
}

fn action(new: &Action) -> Option<model::Action> {
    Some(match *new {
        Action::Put {
            ref key,
            ref value,
            lease,
            ..
        } => model::Action::Put {
            key: string(key),
            value: string(value),
            lease,
        },
        Action::Delete {
            ref from, ref to, ..
        } => model::Action::Delete {
            from: string(from),
            to: end(to),
        },
        Action::Get { ref from, ref to } => model::Action::Get {
            from: string(from),
            to: end(to),
        },
        Action::Grant { lease, ttl } => model::Action::Grant { lease, ttl },
        Action::Renew { lease } => model::Action::Renew { lease },
        Action::Revoke { lease } => model::Action::Revoke { lease },
        Action::Expire {
            lease, renewals, ..
        } => model::Action::Expire { lease, renewals },
        Action::Compact { revision } => model::Action::Compact { revision },
        Action::Nest { .. }
        | Action::Require { .. }
        | Action::SetMeta { .. }
        | Action::DeleteMeta { .. }
        | Action::Configure { .. } => return None,
    })
}

fn command(new: &Command) -> model::Command {
    let actions = |new: &Seq<Action>| new.iter().filter_map(action).collect();
    let conditions = new.conditions.iter().map(condition).collect();
    model::Command {
        reads: new.reads,
        conditions,
        then: actions(&new.then),
        otherwise: actions(&new.otherwise),
    }
}

/// Converts a request. Nothing is lost if its command was converted from a released one.
pub(crate) fn request(new: &Request) -> model::Request {
    model::Request {
        client: new.client,
        number: new.number,
        seen: new.seen,
        command: command(&new.command),
    }
}

fn content(new: &Content) -> model::Content {
    let Content {
        version,
        created,
        modified,
        lease,
        ..
    } = *new;
    model::Content {
        value: string(&new.value),
        version,
        created,
        modified,
        lease,
    }
}

fn contents(new: &Function<Blob, Content>) -> Function<Str, model::Content> {
    new.iter()
        .map(|(key, new)| (string(&key), content(new)))
        .collect()
}

/// Converts the outcome of a command.
pub(crate) fn outcome(new: &Outcome) -> model::Outcome {
    let results = new
        .results
        .iter()
        .map(|result| contents(&result.found))
        .collect();
    model::Outcome {
        met: new.met,
        possible: new.failure == Failure::None,
        revision: new.revision,
        results,
    }
}

/// Converts a server's reply.
pub(crate) fn reply(new: &ReplyRecord) -> model::ReplyRecord {
    match *new {
        ReplyRecord::Redirect {
            client,
            leader,
            number,
        } => model::ReplyRecord::Redirect {
            client,
            leader,
            number,
        },
        ReplyRecord::Forgotten {
            client,
            number,
            seen,
        } => model::ReplyRecord::Forgotten {
            client,
            number,
            seen,
        },
        ReplyRecord::Answer {
            client,
            number,
            outcome: ref new,
            seen,
        } => match new.failure {
            Failure::Evicted => model::ReplyRecord::Forgotten {
                client,
                number,
                seen,
            },
            _ => model::ReplyRecord::Answer {
                client,
                number,
                outcome: outcome(new),
                seen,
            },
        },
    }
}

/// Returns one change for each key in `range` that a revision changed, from its first content to its last.
pub(crate) fn changes(delta: &Delta, range: &KeyRange) -> Function<Str, model::Change> {
    let mut changes = Function::<Str, model::Change>::new();
    for (key, change) in state::changes(delta, range) {
        let key = string(&key);
        let before = changes
            .get(&key)
            .map_or_else(|| content(&change.before), |earlier| earlier.before.clone());
        changes.insert(
            key,
            model::Change {
                before,
                after: content(&change.after),
            },
        );
    }
    changes
}

/// Converts a store, which copies all its keys and its history.
pub(crate) fn store(new: &Store) -> model::Store {
    let lease = |new: &Lease| model::Lease {
        ttl: new.ttl,
        renewals: new.renewals,
        keys: new.keys.iter().map(string).collect(),
    };
    let all = KeyRange::all();
    model::Store {
        keys: contents(&new.keys),
        leases: new
            .leases
            .iter()
            .map(|(id, new)| (id, lease(new)))
            .collect(),
        compacted: new.compacted,
        history: new
            .history
            .iter()
            .map(|delta| changes(delta, &all))
            .collect(),
    }
}

/// Converts a state machine, which copies its whole store.
#[allow(dead_code, reason = "for `Handle::machine`")]
pub(crate) fn machine(new: &Machine) -> model::Machine {
    let session = |new: &Session| model::Session {
        number: new.number,
        outcome: outcome(&new.outcome),
    };
    let sessions = |new: &Function<i64, Session>| {
        new.iter()
            .map(|(client, new)| (client, session(new)))
            .collect()
    };
    model::Machine {
        store: store(&new.store),
        younger: sessions(&new.younger),
        older: sessions(&new.older),
        since: new.since,
        forgotten: new.forgotten,
    }
}
