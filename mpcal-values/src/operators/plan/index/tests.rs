//! Tests of indexes against scans, across edits, commits and rollbacks.

use super::*;
use crate::Str;
use crate::operators::add;
use crate::operators::plan::{as_function, as_sequence, visit_count};

/// An owner and a deadline. A negative owner is excluded, and the greatest deadline has no key.
type Lease = (i64, i64);

fn lease_key<K>(_: &K, &(owner, deadline): &Lease) -> Eval<Option<((i64,), [i64; 1])>> {
    let key = ((owner,), [add(deadline, 1)?]);
    Ok((owner >= 0).then_some(key))
}

#[test]
fn searches_of_a_function_match_scans() {
    compare(1, |n| n);
    compare(2, |n| Str::from(format!("{n:030}")));
}

fn compare<K: Data>(id: u64, key: fn(i64) -> K) {
    let mut rng = fastrand::Rng::with_seed(id);
    let lease = |rng: &mut fastrand::Rng| (rng.i64(-1..4), rng.i64(0..300));
    let mut leases: Function<K, Lease> = (0..3_000).map(|n| (key(n), lease(&mut rng))).collect();

    for round in 0..600 {
        let before = leases.clone();
        for _ in 0..[1, 3, 40][rng.usize(..3)] {
            let target = key(rng.i64(0..4_000));
            match (rng.usize(..3), leases.get_mut(&target)) {
                (0, Some(value)) => value.1 = rng.i64(0..300),
                (1, _) => leases.remove(&target),
                _ => leases.insert(target, lease(&mut rng)),
            }
        }

        if round % 3 == 0 {
            let (owner, low, high) = (rng.i64(0..5), rng.i64(0..300), rng.i64(0..330));
            let scan = || {
                let group = scan_index(&leases, id, lease_key, (owner,))?;
                group
                    .from(|rank| Ok(*rank > low))?
                    .up_to(|rank| Ok(*rank <= high))
            };
            let matches = leases
                .iter()
                .filter(|(_, lease)| lease.0 == owner && (low..high).contains(&lease.1));
            let mut expected: Vec<_> = matches.map(|(key, lease)| (lease.1, key)).collect();
            expected.sort();

            let found = unlimited(scan().unwrap()).filter(|_| Ok(true)).unwrap();
            assert_eq!(found, expected.iter().map(|(_, key)| key.clone()).collect());
            let first = scan().unwrap().choose(|_| Ok(true));
            assert_eq!(first.ok(), expected.first().map(|(_, key)| key.clone()));
        }

        match rng.usize(..4) {
            0 if round > 0 => leases = before,
            1 => {}
            _ => {
                drop(before);
                leases.apply_deferred_edits();
            }
        }
    }
}

#[test]
fn entries_of_one_rank_keep_the_order_of_their_strings() {
    // Most keys share a long start. The rare ones precede it, follow it, or are a part of it.
    let key = |n: u32| match n % 97 {
        0 => Str::from(format!("/a/{n}")),
        1 => Str::from(format!("/z/{n}")),
        2 => Str::from(&"/sessions/customers/eu/"[..n as usize % 23]),
        _ => Str::from(format!("/sessions/customers/eu/{:012}", n % 5_000)),
    };
    let mut rng = fastrand::Rng::with_seed(1);
    let mut entries = Sorted::new();
    let mut expected = Vec::new();

    for _ in 0..30_000 {
        let entry = Entry {
            group: (),
            ranks: [rng.i64(-2..3) * rng.i64(0..3)],
            element: key(rng.u32(..)),
        };
        let found = entries.search(&entry);
        assert_eq!(found, expected.binary_search(&entry));

        match found {
            Ok(at) => {
                entries.remove(at);
                expected.remove(at);
            }
            Err(at) => {
                entries.insert(at, entry.clone());
                expected.insert(at, entry);
            }
        }
    }
    assert!(expected.len() > 5_000);
}

fn priority(job: &(i64, i64), (): &()) -> Eval<Option<((), [i64; 1])>> {
    Ok(Some(((), [job.1])))
}

#[test]
fn taking_the_most_urgent_job_visits_few_others() {
    let mut jobs: Set<(i64, i64)> = (0..50_000).map(|id| (id, id * 7919 % 1000)).collect();
    let mut expected: Vec<_> = jobs.iter().map(|job| (job.1, job.0)).collect();
    expected.sort_unstable();

    for (round, (urgency, id)) in expected.into_iter().take(200).enumerate() {
        let visits = visit_count();
        let before = jobs.clone();
        let job = scan_index(&jobs, 3, priority, ())
            .unwrap()
            .choose(|_| Ok(true));
        assert_eq!(job, Ok((id, urgency)));

        jobs.remove(&(id, urgency));
        drop(before);
        jobs.apply_deferred_edits();
        assert!(round == 0 || visit_count() - visits < 1_000);
    }
}

#[test]
fn a_tie_and_a_long_search_are_left_to_the_scan() {
    let jobs: Set<(i64, i64)> = (0..1_000).map(|id| (id, id / 2)).collect();
    let scan = || scan_index(&jobs, 4, priority, ()).unwrap();

    assert!(scan().choose_unique(|_| Ok(true)).is_err());
    assert_eq!(scan().choose_unique(|job| Ok(job.0 > 0)), Ok((1, 0)));
    assert!(scan().exists(|job| Ok(job.0 == 999)).is_err());
    assert!(scan().count(|_| Ok(true)).is_err());
    assert_eq!(scan().cardinality(), 1_000);
}

#[test]
fn a_failing_key_or_test_is_left_to_the_scan() {
    let mut leases: Function<i64, Lease> = (0..1_000).map(|n| (n, (0, n))).collect();
    let search = |leases: &Function<i64, Lease>| {
        let group = scan_index(leases, 5, lease_key, (0,))?;
        group
            .up_to(|rank| Ok(add(*rank, 5)? < 9))?
            .count(|_| Ok(true))
    };
    assert_eq!(search(&leases), Ok(3));

    for deadline in [i64::MAX, i64::MAX - 3] {
        leases.insert(500, (0, deadline));
        assert!(search(&leases).is_err());
    }
    leases.remove(&500);
    assert_eq!(search(&leases), Ok(3));
}

#[test]
fn a_value_that_shares_the_trees_does_not_share_their_indexes() {
    let first_key = |leases: &Function<i64, Lease>| {
        let scan = scan_index(leases, 6, lease_key, (0,));
        scan.and_then(|scan| scan.choose(|_| Ok(true))).ok()
    };
    let leases: Function<i64, Lease> = (1..9_000).map(|n| (n, (0, n))).collect();
    assert_eq!(first_key(&leases), Some(1));

    let mut sequence = as_sequence(&leases).unwrap();
    sequence.list_mut().insert(4_000, (0, -1));
    assert_eq!(first_key(&as_function(&sequence)), Some(4_001));

    let keys = (11..9_010).collect();
    let shifted = Function::from_columns(keys, leases.value_list().into_owned());
    assert!(first_key(&shifted).is_none_or(|key| key == 11));
    assert_eq!(first_key(&leases), Some(1));
}

#[test]
fn an_index_that_is_never_reused_is_built_ever_more_rarely() {
    let builds = (0..200).filter(|_| {
        let jobs: Set<(i64, i64)> = (0..200).map(|id| (id, id)).collect();
        scan_index(&jobs, 7, priority, ()).is_ok()
    });
    assert!((5..10).contains(&builds.count()));
}

fn unlimited<K, G, const N: usize>(scan: IndexScan<K, G, N>) -> IndexScan<K, G, N> {
    IndexScan {
        limit: usize::MAX,
        ..scan
    }
}
