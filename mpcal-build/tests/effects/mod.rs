//! Tests of `Effect` in searches, proofs and trace validation.

use crate::project::Project;

const PAYMENTS: &str = include_str!("payments.tla");

const PASSED: &str = "no error was found";
const CHARGED_TWICE: &str = "invariant NeverChargedTwice is violated";

fn payments(model: &str, faults: u8, deduplicates: bool, entries: &str) -> Project {
    let deduplicates = deduplicates.to_string().to_uppercase();
    let configuration = format!(
        "SPECIFICATION Spec CONSTANTS Orders = {{1, 2}} MaxFaults = {faults} Deduplicates = {deduplicates} {entries}"
    );
    Project::new(&[("payments.tla", model), ("payments.cfg", &configuration)])
}

/// Returns a project in which a process runs `body`, and each call appends its argument to `log`.
fn logger(body: &str, faults: u8, property: &str) -> Project {
    let model = format!(
        r#"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
Log(entries, entry) == {{[world |-> Append(entries, entry), result |-> Len(entries)]}}
(* --mpcal M {{
  import Effect;
  archetype Caller(ref service) variables answer = [status |-> "none"]; {{ {body} }}
  variables service = <<>>; log = <<>>; faults = {faults};
  fair process (caller = 0) == instance Caller(ref service) mapping service via Effect(ref faults, ref log, Log);
}} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
Property == {property}
===="#
    );
    Project::new(&[
        ("m.tla", &model),
        ("m.cfg", "SPECIFICATION Spec PROPERTY Property"),
    ])
}

#[track_caller]
fn edited(old: &str, new: &str) -> String {
    assert!(PAYMENTS.contains(old), "{old}");
    PAYMENTS.replace(old, new)
}

#[test]
fn an_idempotency_key_prevents_a_second_charge() {
    let entries = "INVARIANT NeverChargedTwice PaidIsCharged PROPERTY AllAreCharged Termination NoChargeAfterTheEnd";
    let project = payments(PAYMENTS, 1, true, entries);
    for flags in ["", "--as-tla", "--crashes 0", "--crashes 2 --lost-disks 1"] {
        let report = project.expect(&format!("verify {flags} payments.tla"), 0, PASSED);
        assert!(report.contains("at most 2 abandoned calls"), "{report}");
    }
}

#[test]
fn a_failure_a_crash_and_a_lost_disk_each_cause_a_second_charge_without_the_key() {
    let entries = "INVARIANT NeverChargedTwice";
    let verify = |faults, flags: &str, status, part| {
        let command = format!("verify {flags} payments.tla");
        payments(PAYMENTS, faults, false, entries).expect(&command, status, part)
    };

    verify(0, "--crashes 0", 0, PASSED);
    verify(1, "--crashes 0", 1, CHARGED_TWICE);
    verify(1, "--crashes 0 --simulate", 1, CHARGED_TWICE);
    assert!(verify(0, "", 1, CHARGED_TWICE).contains("NodeCrash"));
    verify(0, "--lost-disks 1", 1, CHARGED_TWICE);
}

#[test]
fn crash_branches_do_not_replace_the_crash_that_ends_a_call() {
    let model = r#"---- MODULE m ----
EXTENDS Naturals, TLC
Add(sum, amount) == {[world |-> sum + amount, result |-> TRUE]}
(* --mpcal M {
  import Effect, Crash, restart;
  \* @durable
  archetype Caller(ref service, ref crash) {
    pay: either { await crash; restart(); } or { service := 1; };
    wait: either { await crash; restart(); } or { if (service.status # "ok") { goto pay; }; };
  }
  variables service = <<>>; total = 0; faults = 0; crash = FALSE; crashes = 1;
  process (caller = 0) == instance Caller(ref service, ref crash)
    mapping service via Effect(ref faults, ref total, Add) mapping crash via Crash(ref crashes);
} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
Once == total <= 1
===="#;
    let configuration = "SPECIFICATION Spec INVARIANT Once";
    let project = Project::new(&[("m.tla", model), ("m.cfg", configuration)]);
    project.expect("verify --crashes 0 m.tla", 0, PASSED);
    project.expect("verify m.tla", 1, "invariant Once is violated");
}

#[test]
fn a_translation_warns_of_a_view_without_the_calls() {
    let project = payments(PAYMENTS, 1, true, "VIEW NeverChargedTwice");
    for command in ["tla", "pluscal"] {
        let command = format!("{command} --crashes 0 payments.tla");
        project.expect(&command, 0, "this view can hide");
    }
}

#[test]
fn an_orphan_lands_after_its_retry_and_after_its_caller_has_ended() {
    for (faults, flags) in [(1, "--crashes 0"), (0, "--crashes 1")] {
        let project = payments(PAYMENTS, faults, false, "PROPERTY NoChargeAfterTheEnd");
        let report = project.expect(
            &format!("verify {flags} payments.tla"),
            1,
            "NoChargeAfterTheEnd",
        );
        assert!(report.contains("paymentsLandsLate"), "{report}");
    }
}

#[test]
fn each_call_lands_at_most_once() {
    let verify = |entries, status, part| {
        payments(PAYMENTS, 1, false, entries).expect("verify payments.tla", status, part);
    };
    verify("INVARIANT AtMostThreeCharges", 0, PASSED);
    verify(
        "INVARIANT AtMostTwoCharges",
        1,
        "AtMostTwoCharges is violated",
    );
}

#[test]
fn a_success_has_the_result_of_its_landing() {
    let body = "a: service := 1; b: service := 2; c: answer := service;";
    let property = r#"[](answer.status = "ok" => log[answer.value + 1] = 2)"#;
    logger(body, 1, property).expect("verify m.tla", 0, PASSED);
}

#[test]
fn an_overwritten_call_may_land_last_or_never() {
    let body = "a: service := 1; b: service := 2; c: answer := service;";
    logger(body, 0, "[](log # <<2, 1>>)").expect("verify m.tla", 1, "serviceLandsLate");
    logger(body, 0, "<>(Len(log) = 2)").expect("verify m.tla", 1, "Property");
    logger(body, 0, r"<>(\E i \in DOMAIN log : log[i] = 2)").expect("verify m.tla", 0, PASSED);
}

#[test]
fn a_call_can_fail_although_its_result_is_never_read() {
    let lands = "<>(log = <<1>>)";
    logger("a: service := 1;", 0, lands).expect("verify m.tla", 0, PASSED);
    logger("a: service := 1;", 1, lands).expect("verify m.tla", 1, "serviceFails");

    // The failure has spent the budget, and the read still gets its answer.
    logger("a: service := 1; b: answer := service;", 1, "Termination").expect(
        "verify m.tla",
        0,
        PASSED,
    );
}

#[test]
fn two_equal_orphans_can_both_land_late() {
    let body = "a: service := 1; b: service := 1; c: service := 2;";
    logger(body, 0, "[](log # <<2, 1, 1>>)").expect("verify m.tla", 1, "Property");
    logger(body, 0, "[](Len(log) <= 3)").expect("verify m.tla", 0, PASSED);
}

#[test]
fn a_busy_index_does_not_starve_another() {
    let model = edited(
        r#"THEN "paid""#,
        r#"THEN (IF order = 1 THEN "new" ELSE "paid")"#,
    )
    .replace(
        "====",
        "Lands == (state[2] = \"charging\") ~> (bank.charges[2] = 1)\n====",
    );
    payments(&model, 0, true, "PROPERTY Lands").expect(
        "verify --crashes 0 payments.tla",
        0,
        PASSED,
    );
}

#[test]
fn neither_an_orphan_nor_a_landing_hides_a_deadlock() {
    let stuck = "a: service := 1; b: service := 2; c: await FALSE;";
    logger(stuck, 0, "[]TRUE").expect("verify m.tla", 1, "deadlock");

    let picky = r#"a: service := 1; b: await service.status = "ok";"#;
    logger(picky, 0, "Termination").expect("verify m.tla", 0, PASSED);
    logger(picky, 1, "Termination").expect("verify m.tla", 1, "deadlock");
}

#[test]
fn a_call_without_an_outcome_is_an_error() {
    let model = edited(
        "{[world |-> ledger, result |-> ledger.charges[request.order]]}",
        "{}",
    );
    payments(&model, 1, true, "").expect("verify payments.tla", 1, "returns no outcome");
}

#[test]
fn a_specification_must_let_orphans_land() {
    let model = edited("====", "Own == Init /\\ [][coordinator]_vars\n====");
    let configuration =
        "SPECIFICATION Own CONSTANTS Orders = {1} MaxFaults = 1 Deduplicates = FALSE";
    let project = Project::new(&[("payments.tla", &model), ("payments.cfg", configuration)]);
    project.expect(
        "verify --crashes 0 payments.tla",
        1,
        "no step in which an abandoned call",
    );
}

#[test]
fn misuses_are_errors() {
    let instance = "instance Coordinator(ref payments[_])";
    let clause = "Effect(ref faults, ref bank, Charge);";
    let with_parameter = edited(
        "Coordinator(ref payments[_])\n  variables",
        "Coordinator(ref payments[_], ref peek)\n  variables",
    );
    let second = |text: &str| edited(clause, &format!("{clause}\n{text}"));
    let is_used = "the world `bank` is used here";

    for (model, message) in [
        (with_parameter.replace(instance, "instance Coordinator(ref payments[_], ref bank)"), is_used),
        (with_parameter.replace(instance, "instance Coordinator(ref payments[_], bank.keys)"), is_used),
        (
            with_parameter
                .replace(instance, "instance Coordinator(ref payments[_], FALSE) mapping @2 via Timeout(ref faults, bank.keys = {})")
                .replace("import Effect", "import Effect, Timeout"),
            is_used,
        ),
        (second("process (spy = 1) { look: await bank.keys # {}; }"), is_used),
        (
            second(&format!("process (other = 1) == {instance} mapping payments[_] via Call(ref faults, {{1}});"))
                .replace("import Effect", "import Effect, Call"),
            "two different `via` clauses",
        ),
        (edited("ref bank, Charge", "ref bank, Charge(bank, 1)"), "expects the name of an operator"),
        (edited("ref bank, Charge", "ref bank, Orders"), "expects 0 arguments"),
        (edited("ref bank, Charge", "ref faults, Charge"), "both a world and a budget"),
        (edited("    bank =", "    \\* @durable\n    bank ="), "the world `bank` is `@durable`"),
        (edited("payments = [order \\in Orders |-> <<>>]", "payments \\in [Orders -> {<<>>}]"), "is not constant"),
        (edited("Naturals, TLC", "Naturals"), "needs the module TLC"),
    ] {
        payments(&model, 1, true, "").expect("check payments.tla", 1, message);
    }
}

#[test]
#[cfg(feature = "prove")]
fn a_proof_is_refused() {
    let (status, text) =
        payments(PAYMENTS, 1, true, "INVARIANT KnownStates").run("prove payments.tla");
    assert!(
        status != Some(0) && text.contains("a proof cannot cover `Effect`"),
        "{text}"
    );
}

#[test]
fn trace_validation_names_the_invariants_that_it_leaves_out() {
    let step = |kind: &str, value: &str| {
        let access = format!(r#"{{"{kind}":"payments","index":1,"value":{value}}}"#);
        format!(
            r#"{{"archetype":"Coordinator","id":0,"label":"run","time":1,"accesses":[{access}]}}"#
        )
    };
    let call = step("write", r#"{"order":1,"key":1}"#);
    let timeout = step("read", r#"{"status":"timeout"}"#);

    // Only a landing of the call that timed out explains this result.
    let success = step("read", r#"{"status":"ok","value":2}"#);
    let validate = |steps: &[&str], entries, status, part| {
        let project = payments(PAYMENTS, 1, false, entries);
        std::fs::write(project.path("run.jsonl"), steps.join("\n")).unwrap();
        project.expect("trace check payments.tla run.jsonl", status, part)
    };

    let run = [&*call, &timeout, &call, &success];
    let report = validate(
        &run,
        "INVARIANT KnownStates PaidIsCharged",
        0,
        "the trace is valid",
    );
    assert!(
        report.contains("not checked: the invariant PaidIsCharged"),
        "{report}"
    );
    assert!(!report.contains("the invariant KnownStates"), "{report}");

    validate(
        &run,
        "INVARIANT NothingIsPaid",
        1,
        "NothingIsPaid is violated",
    );
    validate(&[&success], "", 1, "payments");
}
