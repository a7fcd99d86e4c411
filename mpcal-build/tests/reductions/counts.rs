//! Exact state counts. One state too few is a wrong merge, and one too many is a form that is not canonical.

use super::project;
use super::report::{Report, compare};

/// Returns the number of reduced states of a variable `x` over `size` points, whose steps choose two points.
fn count(size: usize, initial: &str, step: &str) -> u64 {
    // The invariant keeps `x` from being history.
    let body = format!(
        r"VARIABLE x
P == 1..{size}
Spec == x = {initial} /\ [][\E i, j \in P : {step}]_x
Reads == Cardinality({{x}}) = 1"
    );
    let report = Report::of(
        &project(&body, "INVARIANT Reads"),
        "--reduce --allow-deadlock --max-states 10000",
    );
    assert_eq!(report.error(), None);
    report.state_count()
}

#[test]
fn unlabelled_structures_have_the_counts_of_the_oeis() {
    const IDENTITY: &str = r"[k \in P |-> k]";
    const EMPTY_ROWS: &str = r"[k \in P |-> {}]";

    for (sequence, size, initial, step, expected) in [
        (
            "A000088, graphs",
            5,
            "{}",
            r"i # j /\ x' = x \cup {{i, j}}",
            34,
        ),
        // Refinement alone cannot tell a hexagon from two triangles.
        (
            "A000088, graphs",
            6,
            "{}",
            r"i # j /\ x' = x \cup {<<i, j>>, <<j, i>>}",
            156,
        ),
        (
            "A000273, digraphs",
            4,
            "{}",
            r"i # j /\ x' = x \cup {[from |-> i, to |-> j]}",
            218,
        ),
        (
            "A000595, relations",
            4,
            EMPTY_ROWS,
            r"i \notin x[j] /\ i \in DOMAIN x /\ x' = [x EXCEPT ![j] = @ \cup {i}]",
            3044,
        ),
        (
            "A001372, functions",
            5,
            IDENTITY,
            r"j \in DOMAIN x /\ x' = [x EXCEPT ![i] = j]",
            47,
        ),
        (
            "A000041, permutations",
            8,
            IDENTITY,
            "x' = [x EXCEPT ![x[i]] = x[j], ![j] = x[x[i]]]",
            22,
        ),
        (
            "A003180, set systems",
            4,
            "{}",
            r"i = j /\ \E S \in (SUBSET P) \ x : x' = x \cup {S}",
            3984,
        ),
        // Nothing relates rows to columns, so they are permuted separately.
        ("A028657, matrices", 4, "{}", r"x' = x \cup {<<i, j>>}", 317),
    ] {
        assert_eq!(count(size, initial, step), expected, "{sequence}");
    }
}

#[test]
fn many_processes_do_not_need_every_permutation() {
    // There are 17 * 18 / 2 multisets of 16 values out of three.
    assert_eq!(
        count(
            16,
            r"[k \in P |-> 0]",
            r"i = j /\ x' = [x EXCEPT ![i] = (@ + 1) % 3]"
        ),
        153
    );

    // No exchange of just two processes maps one pair to another.
    assert_eq!(
        count(
            14,
            "{}",
            r"i # j /\ {i, j} \cap UNION x = {} /\ x' = x \cup {{i, j}}"
        ),
        8
    );
}

const ELECTION: &str = r"CONSTANT P VARIABLES votes, leaders
vars == <<votes, leaders>>
Vote(i, j) == i \notin DOMAIN votes /\ i # j /\ votes' = (i :> j) @@ votes /\ UNCHANGED leaders
Win(j) == 2 * Cardinality({i \in DOMAIN votes : votes[i] = j}) > Cardinality(P) /\ leaders' = leaders \cup {j} /\ UNCHANGED votes
Next == \E i, j \in P : Vote(i, j) \/ Win(j)
Spec == votes = <<>> /\ leaders = {} /\ [][Next]_vars /\ WF_vars(Next)
OneLeader == Cardinality(leaders) < 2
AllVote == <>(DOMAIN votes = P)
Renamings == Permutations(P)";

/// Returns the numbers of states without and with the flag.
fn election_counts(entries: &str) -> (u64, u64) {
    let project = project(
        ELECTION,
        &format!("INVARIANT OneLeader CONSTANT P = {entries}"),
    );
    let (full, reduced) = compare(&project, "--allow-deadlock");
    assert_eq!(full.error(), None);
    (full.state_count(), reduced.state_count())
}

#[test]
fn an_inferred_symmetry_has_the_count_of_a_declared_one() {
    let (declared, both) = election_counts("{a, b, c, d} SYMMETRY Renamings");
    assert_eq!(both, declared);
    for ids in [
        "{a, b, c, d}",
        "{1, 2, 3, 4}",
        "{0, 7, 8, 100}",
        r#"{"a", "b", "c", "d"}"#,
    ] {
        assert_eq!(election_counts(ids), (272, declared), "{ids}");
    }
}

#[test]
fn a_symmetric_liveness_property_costs_no_states() {
    assert_eq!(
        election_counts("{1, 2, 3, 4} PROPERTY AllVote"),
        election_counts("{1, 2, 3, 4}")
    );
}

#[test]
fn a_view_leaves_the_count_unchanged() {
    assert_eq!(election_counts("{1, 2, 3, 4} VIEW vars"), (272, 272));
}
