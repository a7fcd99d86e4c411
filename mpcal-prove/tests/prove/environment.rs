//! Tests that a proof inherits no bound from a standard mapping macro or from `@crashes`.

use std::time::Duration;

use mpcal_prove::Verdict::{self, False, Proved};

use crate::harness::{assert_contains, options, try_prove};

/// Returns a model that repeats `step`, with the parameter `r` mapped as in `mapping`.
fn model(mapping: &str, globals: &str, step: &str, claim: &str) -> String {
    let name = mapping.split('(').next().unwrap();
    let index = if name.ends_with("Link") { "[_]" } else { "" };
    format!(
        "(* --mpcal M {{
           import {name};
           archetype A(ref r{index}) variables n = 0; {{ a: while (TRUE) {{ {step} }} }}
           variables {globals};
           process (p = 1) == instance A(ref v{index}) mapping v{index} via {mapping};
         }} *)
         \\* BEGIN PLUSCAL TRANSLATION
         \\* END PLUSCAL TRANSLATION
         Inv == {claim}"
    )
}

#[track_caller]
fn check(body: &str, annotation: &str, expected: Verdict) -> String {
    let mut options = options();
    if expected == False {
        options.search_time = Duration::from_secs(120);
    }

    let report = try_prove(body, &format!("INVARIANT Inv \\* {annotation}"), &options).unwrap();
    assert_eq!(report.verdict, expected, "{report}");
    report.to_string()
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_bound_holds_only_if_its_variable_is_pinned() {
    let count = "await r; n := n + 1;";
    let short = "\\A s \\in DOMAIN v[1] : Len(v[1][s]) <= 1";
    for (mapping, globals, step, claim, pin, assumption) in [
        (
            "Timeout(ref b, FALSE)",
            "v = FALSE; b = 1",
            count,
            "n + b <= 1",
            "b",
            "`b` starts at `1`",
        ),
        (
            "Requests({TRUE})",
            "v = 1",
            "if (r) { n := n + 1; };",
            "n + v <= 1",
            "v",
            "`v` starts at `1`",
        ),
        (
            "Requests({0}, Nat)",
            "v = 1",
            "n := r;",
            "n = 0",
            "v",
            "a choice of `Requests({0}, Nat)`",
        ),
        (
            "BoundedLink(1)",
            "v = [i \\in {1} |-> <<>>]",
            "r[1] := 0;",
            short,
            "v",
            "capacity of `BoundedLink(1)`",
        ),
    ] {
        let body = model(mapping, globals, step, claim);
        check(&body, "", False);
        assert_contains(&check(&body, &format!("@pin: {pin};"), Proved), assumption);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn crashes_are_unlimited_and_may_share_a_node() {
    let body = |claim: &str| {
        format!(
            "(* --mpcal M {{
               archetype A() variables
                 \\* @durable
                 starts = 0;
               {{ a: starts := starts + 1; }}
               process (p \\in 1..2) == instance A();
             }} *)
             \\* BEGIN PLUSCAL TRANSLATION
             \\* END PLUSCAL TRANSLATION
             Inv == {claim}"
        )
    };

    let once = body("starts[1] = IF pc[1] = \"a\" THEN 0 ELSE 1");
    assert_contains(
        &check(&once, "@crashes: 0;", Proved),
        "nodes crash only where",
    );
    check(&once, "", False);

    check(&body("starts[1] < 5"), "@crashes: 1;", False);
    check(&body("starts[1] >= 0"), "@crashes: 1;", Proved);

    let both = check(
        &body("starts[1] < 2 \\/ starts[2] < 2"),
        "@crashes: 1;",
        False,
    );
    assert_contains(&both, "NodeCrash({1, 2})");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_lost_disk_resets_durable_variables() {
    let body = |claim: &str| {
        format!(
            "(* --mpcal M {{
               archetype A() variables
                 \\* @durable
                 starts = 0;
               {{ a: starts := starts + 1; }}
               process (p = 1) == instance A();
               process (watcher = 2) variables saw = FALSE; {{ b: saw := pc[1] = \"Done\"; }}
             }} *)
             \\* BEGIN PLUSCAL TRANSLATION
             \\* END PLUSCAL TRANSLATION
             Inv == starts >= 0 /\\ ({claim})"
        )
    };
    let mut options = options();
    options.has_lost_disks = true;
    options.search_time = Duration::from_secs(120);
    let prove = |claim| try_prove(&body(claim), "INVARIANT Inv", &options).unwrap();

    let has_run = "pc[1] = \"Done\" => starts > 0";
    let report = prove(has_run);
    assert_eq!(report.verdict, Proved, "{report}");
    assert_contains(&report.to_string(), "each crash may lose the node's disk");

    let remembers = "saw \\/ pc[1] = \"Done\" => starts > 0";
    check(&body(remembers), "@crashes: 1;", Proved);
    let report = prove(remembers);
    assert_eq!(report.verdict, False, "{report}");
    assert_contains(&report.to_string(), "NodeLosesDisk({1})");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_crash_can_lose_the_messages_of_a_finished_sender() {
    let body = |claim: &str| {
        format!(
            r"(* --mpcal M {{
                import InTransit, ReliableLink;
                archetype Sender(ref net[_]) {{ send: net[2] := 1; }}
                \* @durable
                archetype Receiver(ref net[_]) variables n = 0; {{ receive: n := net[self]; }}
                variables net = [p \in {{2}} |-> <<>>];
                process (s = 1) == instance Sender(ref net[_]) mapping net[_] via ReliableLink;
                process (r = 2) == instance Receiver(ref net[_]) mapping net[_] via ReliableLink;
              }} *)
              \* BEGIN PLUSCAL TRANSLATION
              \* END PLUSCAL TRANSLATION
              Inv == {claim}"
        )
    };

    let is_kept = body(r#"pc[1] = "Done" => pc[2] = "Done" \/ 1 \in DOMAIN net[2]"#);
    assert_contains(&check(&is_kept, "@crashes: 1;", False), "NodeCrash({2})");

    let is_intact =
        body(r"n >= 0 /\ \A m \in InTransit(net[2]) \cup InTransit(netUnacked) : m = 1");
    check(&is_intact, "@crashes: 1;", Proved);
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_removed_capacity_must_have_a_value() {
    let links = r"v = [i \in {1} |-> <<>>]";
    for (capacity, expected) in [("<<2>>[self]", Proved), ("<<2>>[self + 1]", False)] {
        let body = model(
            &format!("BoundedLink({capacity})"),
            links,
            "r[1] := 0;",
            "TRUE",
        );
        check(&body, "", expected);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_budget_keeps_its_value_outside_a_pinned_nat() {
    let body = model(
        "Timeout(ref b, FALSE)",
        "v = FALSE; b = 3",
        "await r;",
        "b <= 2",
    );
    check(
        &format!("Few == 0..2\n{body}"),
        "@pin: Nat;\nCONSTANT Nat <- Few",
        False,
    );
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn each_link_supplies_its_invariant() {
    let globals = r"v = [i \in {1} |-> <<>>]; b = 1";
    let claim = r"n >= 0 /\ \A m \in InTransit(v[1]) : m >= 0";
    for link in [
        "ReliableLink",
        "BoundedLink(1)",
        "LossyLink(ref b)",
        "ReorderingLink(ref b)",
        "DurableLink",
    ] {
        let body = |message: &str| {
            let step = format!("either {{ r[1] := {message}; }} or {{ n := r[self]; }};");
            model(link, globals, &step, claim).replace("import ", "import InTransit, ")
        };
        assert_contains(&check(&body("n + 1"), "", Proved), "proved: Inv\n");
        check(&body("n - 1"), "", False);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn the_invariant_of_a_macro_is_proved_and_not_assumed() {
    let body = |start: u8, claim: &str| {
        let declaration = r"
            \* @contract
            \*   invariant: \A n \in {$variable} : n > floor;
            mapping macro Rising(ref floor) {
              read { $variable := $variable + 1; yield $variable - floor; }
              write { yield $variable; }
            }";
        model(
            "Rising(ref b)",
            &format!("v = {start}; b = 3"),
            "n := r;",
            claim,
        )
        .replace("import Rising;", declaration)
    };

    check(&body(4, "n >= 0"), "", Proved);
    assert_contains(&check(&body(0, "n >= 0"), "", False), "Inv is violated");
    assert_contains(
        &check(&body(0, "v >= 0"), "", Proved),
        "`v via Rising` could not be proved",
    );
}
