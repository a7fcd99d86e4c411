//! The lookups of values from outside the checked range. Requests and members' ids get the same verdicts.

use super::{OPEN, project};

const DEFINITIONS: &str = r#"
CONSTANT Weights
Quotas == <<40, 30, 20, 10>>
Table == [n \in 1..4 |-> 0]
Doubles == [n \in Nat |-> 2 * n]
Get(f, key) == f[key]
QuotaOf(key) == Get(Quotas, key)
IsKnown(key) == key \in DOMAIN Quotas
SafeQuota(key) == LET isKnown == IsKnown(key) IN IF isKnown THEN Quotas[key] ELSE 0
Wrap(key) == [kind |-> "greeting", from |-> key]
RECURSIVE Total(_)
Total(keys) == IF keys = {} THEN 0 ELSE LET key == CHOOSE k \in keys : TRUE IN Quotas[key] + Total(keys \ {key})"#;

const MODEL: &str = r"
import LossyLink, Requests;
procedure Charge(payer) { charge: LATER; return; }
archetype Hub(ref net[_]) variables seen = {}, log = <<0>>; {
  serve: while (TRUE) { with (id = net[self]) { USE; }; };
}
archetype Sender(ref net[_], ref requests) { greet: net[0] := SOURCE; }
variables net = [n \in {0} \cup Ids |-> <<>>], faults = 0;
process (hub = 0) == instance Hub(ref net[_]) mapping net[_] via LossyLink(ref faults);
process (sender \in Ids) == instance Sender(ref net[_], 1)
  mapping net[_] via LossyLink(ref faults) mapping @2 via Requests(1..2);";

/// Asserts whether `check` reports the hub's `statement`, for both origins of `id`.
#[track_caller]
fn check(statement: &str, in_procedure: &str, is_reported: bool) {
    for (source, message) in [
        ("requests", "a client's request"),
        ("self", "a joining member"),
    ] {
        let edits = [
            OPEN,
            ("ASSUME TRUE", DEFINITIONS),
            ("SOURCE", source),
            ("USE", statement),
            ("LATER", in_procedure),
        ];
        let (status, output) = project(MODEL, &edits).run("check M.tla");
        assert_eq!(
            (status, output.contains(message)),
            (Some(0), is_reported),
            "{statement}\n{output}"
        );
    }
}

#[test]
fn a_copy_is_followed_to_its_lookup() {
    let statements = [
        "print Quotas[id]",
        "print Table[id]",
        "print Weights[id]",
        "print (1 :> 5 @@ 2 :> 6)[id]",
        "log[id] := 1",
        "if (QuotaOf(id) > 0) { skip; }",
        "print Table[Wrap(id).from]",
        "print LET At(key) == Table[key] IN At(id)",
        "with (table = Table) { print table[id]; }",
        r"seen := seen \cup {id}; with (other \in seen) { print Table[other]; }",
        r"seen := seen \cup {id}; print {Table[other] : other \in seen}",
        r"seen := seen \cup {id}; print Total(seen)",
    ];
    for statement in statements {
        check(statement, "skip", true);
    }
    check("call Charge(id)", "print Quotas[payer]", true);
}

#[test]
fn a_tested_or_harmless_lookup_is_not_reported() {
    let statements = [
        "if (IsKnown(id)) { print QuotaOf(id); }",
        "print SafeQuota(id)",
        "print Quotas[(id % 4) + 1]",
        "print Doubles[id]",
        "print Get([n \\in {id} |-> 0], id) + Get(Quotas, 1)",
        "log := Append(log, 0); print log[id]",
        r"seen := seen \cup {id}; print \A other \in seen : other <= 4 => Table[other] = 0",
        r"seen := seen \cup {id}; if (seen \subseteq 1..4) { print Total(seen); }",
        "print LET Holds(Test(_), key) == Test(key) IN IF Holds(IsKnown, id) THEN Quotas[id] ELSE 0",
    ];
    for statement in statements {
        check(statement, "skip", false);
    }
}

#[test]
fn only_a_direct_lookup_has_a_code_that_strict_denies() {
    for (source, statement, code) in [
        ("requests", "print log[id]", "unchecked-request"),
        ("self", "print log[id]", "unchecked-member"),
        ("self", "log[id] := 1", "unchecked-member"),
        ("requests", "log[id] := 1", "unchecked-lookup"),
        ("requests", "print Quotas[id]", "unchecked-lookup"),
        ("self", "print Quotas[id]", "unchecked-lookup"),
    ] {
        let edits = [
            OPEN,
            ("ASSUME TRUE", DEFINITIONS),
            ("log = <<0>>", r"log = [n \in 1..4 |-> 0]"),
            ("SOURCE", source),
            ("USE", statement),
            ("LATER", "skip"),
        ];
        project(MODEL, &edits).expect("check M.tla", 0, &format!("warning[{code}]"));
    }
}

#[test]
fn only_a_direct_lookup_makes_a_node_refuse_requests() {
    for (statement, is_filtered) in [
        ("print log[id]", true),
        ("print log[id]; call Charge(id)", true),
        ("print log[Wrap(id).from]", false),
        ("if (Table[id] = 0) { print log[id]; }", false),
    ] {
        let edits = [
            ("ASSUME TRUE", DEFINITIONS),
            ("log = <<0>>", r"log = [n \in 1..2 |-> 0]"),
            ("SOURCE", "requests"),
            ("USE", statement),
            ("LATER", "await payer > 0"),
        ];
        let (status, output) = project(MODEL, &edits).run("rust M.tla");
        assert_eq!(
            (status, output.contains(".accepting(")),
            (Some(0), is_filtered),
            "{statement}"
        );
    }
}

#[test]
fn a_function_that_has_the_members_own_id_is_not_reported() {
    let edits = [
        OPEN,
        ("SOURCE", "(self :> 0)[self]"),
        ("USE", "skip"),
        ("LATER", "skip"),
    ];
    let (status, output) = project(MODEL, &edits).run("check M.tla");
    assert_eq!(
        (status, output.contains("a joining member")),
        (Some(0), false),
        "{output}"
    );
}

#[test]
fn a_member_that_looks_up_its_own_id_needs_an_assumption() {
    let report = |assumption: &str| {
        let definitions = format!("{DEFINITIONS}\nASSUME Ids \\subseteq {assumption}");
        let edits = [
            OPEN,
            ("ASSUME TRUE", &*definitions),
            ("SOURCE", "QuotaOf(self)"),
            ("USE", "skip"),
            ("LATER", "skip"),
        ];
        project(MODEL, &edits).run("check M.tla").1
    };

    assert!(report("1..5").contains(r"`ASSUME Ids \subseteq 1..4`"));
    assert!(!report("1..4").contains("a joining member"));
    assert!(!report("DOMAIN Quotas").contains("a joining member"));
}
