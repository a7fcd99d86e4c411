//! Tests of the state machine's bounds, and of the reads of its history.

use mpcal_runtime::value::Seq;

use super::{PastIndex, delta, revision, size};
use crate::defaults;
use crate::raft::{Action, Constants, Failure, Request, Store};
use crate::store::{self, KeyRange, UNCHECKED, blob};

fn constants() -> Constants {
    Constants {
        sessions: 1000,
        ..defaults::client_constants(1)
    }
}

fn run(store: Store, actions: impl IntoIterator<Item = Action>) -> Store {
    let done = constants().run(
        store,
        &store::command(Seq::new(), actions.into_iter().collect(), Seq::new()),
    );
    let done = done.expect("the command is well-formed");
    assert_eq!(done.outcome.failure, Failure::None);
    done.store
}

fn new_store() -> Store {
    constants().new_store().expect("the expression is constant")
}

#[test]
fn a_view_equals_the_keys_at_its_revision() {
    let mut random = fastrand::Rng::with_seed(1);
    let index = PastIndex::default();
    let range = |random: &mut fastrand::Rng| match (blob(&[random.u8(..20)]), random.u8(..30)) {
        (from, to @ ..20) => KeyRange::new(from, Some(blob(&[to]))),
        (from, ..23) => KeyRange::new(from, None),
        (key, _) => KeyRange::single(key),
    };
    let mut stores = vec![new_store()];
    for _ in 0..600 {
        let store = stores.last().expect("there is a store").clone();
        let KeyRange { from, to } = range(&mut random);
        let put = store::put(from.clone(), blob(&[random.u8(..)]), 0);
        stores.push(match random.u8(..40) {
            0 if store.history.len() > 9 => run(
                store.clone(),
                [Action::Compact {
                    revision: store.compacted + 9,
                }],
            ),
            ..8 => run(
                store,
                [
                    Action::Delete {
                        from,
                        to,
                        reports: false,
                    },
                    put,
                ],
            ),
            8..12 => run(
                store,
                [Action::Delete {
                    from,
                    to,
                    reports: false,
                }],
            ),
            _ => run(store, [put]),
        });
        // Concurrent readers have stores of different ages.
        let reader = &stores[random.usize(stores.len().saturating_sub(30)..stores.len())];
        let past = random.i64(reader.compacted..=revision(reader));
        let keys = range(&mut random);
        let then = stores
            .iter()
            .find(|store| revision(store) == past)
            .expect("every revision is kept");
        let view = index.view(reader, &keys, past);
        let expected = Vec::from_iter(keys.select(&then.keys));
        assert_eq!(
            (view.count(), view.iter().collect()),
            (expected.len(), expected),
            "{keys:?} at {past}"
        );
    }
}

#[test]
fn history_is_kept_and_counted_until_it_is_compacted() {
    let mut store = Store {
        history_limit: 2,
        ..new_store()
    };
    store = run(
        store,
        [Action::Configure {
            history: UNCHECKED,
            quota: UNCHECKED,
        }],
    );
    let put = store::put(blob(b"key"), blob(&vec![0; 1 << 20]), 0);
    store = (0..40).fold(store, |store, _| run(store, [put.clone()]));
    assert_eq!((store.compacted, size(&store) >> 20), (1, 40));
    store = run(store, [Action::Compact { revision: 41 }]);
    assert_eq!(size(&store) >> 20, 1);
    // A few compacted revisions remain for the watches that have yet to see them.
    assert!(delta(&store, 38).is_some() && delta(&store, 30).is_none());
}

#[test]
fn a_long_transaction_does_not_exhaust_the_stack() {
    let puts = (0..5_000_u16).map(|key| store::put(blob(&key.to_be_bytes()), blob(&[]), 0));
    assert_eq!(run(new_store(), puts).keys.len(), 5_000);
}

#[test]
fn the_session_table_discards_old_large_results() {
    let constants = constants();
    let key = blob(b"key");
    let mut machine = constants.new_machine().expect("the expression is constant");
    machine.store = run(
        machine.store,
        [store::put(key.clone(), blob(&vec![0; 1 << 20]), 0)],
    );
    for client in 1..=600 {
        let get = Action::Get {
            from: key.clone(),
            to: key.clone(),
        };
        let command = if client <= 100 {
            store::single(get)
        } else {
            store::empty_read()
        };
        let request = Request {
            client,
            number: 1,
            seen: 0,
            command,
        };
        machine = constants
            .carry_out(machine, client, &request)
            .expect("the entry applies");
        let first = &machine
            .younger
            .get(&1)
            .expect("the session remains")
            .outcome;
        assert_eq!(first.failure == Failure::Evicted, client > 257);
    }
    assert_eq!(
        machine
            .younger
            .values()
            .filter(|session| session.outcome.size > 0)
            .count(),
        15
    );
}
