//! Random walks: `verify --simulate` against breadth-first search, and `as-tlc -simulate` against TLC's results.

mod boundaries;
mod caches;
mod collisions;
mod effects;
mod faults;
mod novelty;
mod shrinking;

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use crate::project::Project;

fn module(body: &str, configuration: &str) -> Project {
    let text =
        format!("---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\n{body}\n====\n");
    Project::new(&[("M.tla", &text), ("M.cfg", configuration)])
}

fn verify(project: &Project, flags: &str) -> Value {
    let (_, output) = project.run(&format!("verify --message-format json {flags} M.tla"));
    let report = output.lines().find(|line| line.contains("\"behaviour\""));
    serde_json::from_str(report.unwrap_or_else(|| panic!("{output}"))).unwrap()
}

fn length(report: &Value) -> usize {
    report["behaviour"].as_array().unwrap().len()
}

const PLAIN: &str = "INIT Init NEXT Next INVARIANT Inv";

/// An election over a bag of messages, in which a crash makes a voter forget its vote.
const ELECTION: &str = r#"
CONSTANTS Node, Crashes
VARIABLES bag, voted, votes, crashes
Init == bag = <<>> /\ voted = [n \in Node |-> FALSE] /\ votes = [n \in Node |-> {}] /\ crashes = 0
Stand(n) == /\ ~voted[n] /\ votes[n] = {}
            /\ voted' = [voted EXCEPT ![n] = TRUE] /\ votes' = [votes EXCEPT ![n] = {n}]
            /\ bag' = bag @@ [m \in [kind : {"ask"}, from : {n}, to : Node \ {n}] |-> 1]
            /\ UNCHANGED crashes
Grant(n) == \E m \in DOMAIN bag :
            /\ bag[m] > 0 /\ m.kind = "ask" /\ m.to = n /\ ~voted[n]
            /\ voted' = [voted EXCEPT ![n] = TRUE]
            /\ bag' = [bag EXCEPT ![m] = 0] @@ ([kind |-> "vote", from |-> n, to |-> m.from] :> 1)
            /\ UNCHANGED <<votes, crashes>>
Count == \E m \in DOMAIN bag :
            /\ bag[m] > 0 /\ m.kind = "vote"
            /\ votes' = [votes EXCEPT ![m.to] = @ \cup {m.from}] /\ bag' = [bag EXCEPT ![m] = 0]
            /\ UNCHANGED <<voted, crashes>>
Crash(n) == /\ crashes < Crashes /\ crashes' = crashes + 1
            /\ voted' = [voted EXCEPT ![n] = FALSE] /\ UNCHANGED <<bag, votes>>
Next == Count \/ \E n \in Node : Stand(n) \/ Grant(n) \/ Crash(n)
Leads(n) == 2 * Cardinality(votes[n]) > Cardinality(Node)
Inv == \A a, b \in Node : Leads(a) /\ Leads(b) => a = b
Ended == (\A n \in Node : voted[n]) /\ crashes = Crashes /\ \A m \in DOMAIN bag : m.kind = "vote" => bag[m] = 0
Stuck == \E n \in Node : ~voted[n] /\ votes[n] # {}
Endless == Next \/ ((Ended \/ Stuck) /\ UNCHANGED <<bag, voted, votes, crashes>>)
"#;

fn election(nodes: &str, checks: &str) -> Project {
    module(
        ELECTION,
        &format!("INIT Init NEXT Endless CONSTANTS Node = {{{nodes}}} Crashes = 1 {checks}"),
    )
}

#[test]
fn a_counterexample_is_shrunk_to_the_length_of_the_shortest() {
    let project = election("a, b, c", "INVARIANT Inv");
    let shortest = verify(&project, "--threads 1");
    for seed in 0..4 {
        let report = verify(&project, &format!("--simulate --threads 1 --seed {seed}"));
        assert_eq!(report["error"], "invariant Inv is violated");
        assert_eq!(length(&report), length(&shortest), "{report}");
    }
}

#[test]
fn a_seed_gives_the_same_counterexample_on_several_threads() {
    let project = election("a, b, c, d, e", "INVARIANT Inv");
    let [one, other] = [0; 2].map(|_| verify(&project, "--simulate --threads 3 --seed 5"));
    assert_eq!(one["error"], "invariant Inv is violated");
    assert_eq!(one["behaviour"], other["behaviour"]);
}

/// A memo table that took a starved action for a disabled one would report a deadlock.
#[test]
fn penalties_never_disable_a_step() {
    let project = election("a, b, c, d", "");
    assert_eq!(verify(&project, "--threads 1")["error"], Value::Null);
    assert_eq!(
        verify(&project, "--simulate --threads 1 --walks 3000")["error"],
        Value::Null
    );
}

#[test]
fn walks_reach_exactly_the_states_of_an_exhaustive_search() {
    let body = r"VARIABLES x, y
        Init == x \in {0, 1} /\ y = {}
        Add == x' \in {(x + 2) % 8, (x + 4) % 8} /\ y' = y
        Next == \/ x = 1 /\ (Add \cdot Add)
                \/ x % 2 = 0 /\ Add /\ (x' > 2 \/ y = {})
                \/ y' \subseteq 1..2 /\ x' = x /\ ENABLED (Add /\ x' = 0)
                \/ \E <<a, b>> \in y \X y, c \in {0, 8} : x' = a + b + c /\ y' = y \ {a}
        Inv == PrintT(<<x, y>>)
        Small == x < 11";
    let project = module(
        body,
        &format!("{PLAIN} CONSTRAINT Small CHECK_DEADLOCK FALSE"),
    );
    let states = |command: &str| -> BTreeSet<_> {
        let output = project.expect(&format!("{command} M.tla"), 0, "<<0, {}>>");
        output
            .lines()
            .filter(|line| line.starts_with("<<"))
            .map(str::to_owned)
            .collect()
    };

    let all = states("verify");
    for command in [
        "verify --simulate --threads 1 --walks 2000 --depth 20",
        "as-tlc -seed 1 -simulate num=2000",
        "as-tlc -seed 1 -generate num=2000",
    ] {
        assert_eq!(states(command), all, "{command}");
    }
}

#[test]
fn coverage_leads_through_a_combination_lock() {
    // An unguided walk passes all twelve positions once in 8^12 attempts.
    let body = r"VARIABLE n Init == n = 0 Inv == n < 12
        Next == \E digit \in 0..7 : n' = IF digit = (3 * n + 1) % 8 THEN n + 1 ELSE 0";
    assert_eq!(
        length(&verify(&module(body, PLAIN), "--simulate --threads 1")),
        13
    );
}

#[test]
fn a_huge_choice_is_sampled_without_being_built() {
    let body = r"VARIABLES n, s, f Init == n = 0 /\ s = {} /\ f = <<0>>
        Next == n' \in 1..2000000000 /\ s' \in SUBSET (1..80) /\ f' \in [1..30 -> 1..9]
        Inv == ~(n > 1900000000 /\ 80 \in s /\ f[1] = 9)";
    let project = module(body, PLAIN);
    assert_eq!(length(&verify(&project, "--simulate")), 2);
    project.expect("as-tlc -generate num=100 M.tla", 12, "Inv is violated");
}

#[test]
fn every_kind_of_fault_has_the_verdict_of_an_exhaustive_search() {
    for (next, checks) in [
        (r"n < 6 /\ n' \in {n + 1, 0}", ""),
        (r"n' = 0 \/ n' = n + 1 + 0 * (1 \div (5 - n))", ""),
        (r"n' = 0 \/ n' = n + 1", "PROPERTY Steps"),
        (
            r"n' \in {n + 1} \cup 100..400",
            "CONSTRAINT Small INVARIANT Inv",
        ),
    ] {
        let body = format!(
            "VARIABLE n Init == n = 0 Next == {next}\nSteps == [][n' # 4]_n Small == n < 99 Inv == n # 7"
        );
        let project = module(&body, &format!("INIT Init NEXT Next {checks}"));
        let [exhaustive, sampled] =
            ["--threads 1", "--simulate --threads 1"].map(|flags| verify(&project, flags));
        assert!(exhaustive["error"].is_string(), "{next}");
        assert_eq!(sampled["error"], exhaustive["error"], "{next}");
        assert_eq!(sampled["behaviour"], exhaustive["behaviour"], "{next}");
    }
}

#[test]
fn liveness_on_walks_respects_fairness() {
    for (fairness, is_violated) in [("", true), ("fair", true), ("fair+", false)] {
        let body = format!(
            "(* --mpcal M {{ variables on = FALSE, done = FALSE;
               fair process (blink = 1) {{ b: while (TRUE) {{ on := ~on; }} }}
               {fairness} process (wait = 2) {{ w: await on; done := TRUE; }} }} *)
             Ends == <>done"
        );
        let project = module(&body, "SPECIFICATION Spec PROPERTY Ends");
        for flags in [
            "--threads 1",
            "--simulate --threads 1 --walks 200",
            "--simulate --threads 1 --walks 200 --as-tla",
        ] {
            let report = verify(&project, flags);
            let expected = is_violated.then_some("property Ends is violated");
            assert_eq!(report["error"].as_str(), expected, "{fairness} {flags}");
            assert_eq!(report["not_checked"], Value::Array(Vec::new()));
        }
    }
}

#[test]
fn walks_without_a_finding_say_what_they_have_not_reached() {
    let body = r"VARIABLE n Init == n = 0 Inv == n = 9 => n > 0
        Tick == n' = (n + 1) % 4 Jump == n = 9 /\ n' = 0 Next == Tick \/ Jump";
    let output =
        module(body, PLAIN).expect("verify --simulate --walks 9 M.tla", 0, "2 coverage gaps");
    assert!(
        output.contains("the action Jump is never taken") && output.contains("never true: n = 9"),
        "{output}"
    );
}

#[test]
fn a_search_that_does_not_end_names_the_growing_variables() {
    let body = r"VARIABLES hour, log Init == hour = 0 /\ log = <<>> Inv == TRUE
        Next == hour' = (hour + 1) % 5 /\ \E bit \in BOOLEAN : log' = Append(log, bit)";
    let output = module(body, PLAIN).expect(
        "verify --threads 1 --max-states 30000 M.tla",
        0,
        "still growing: log (",
    );
    assert!(!output.contains("hour"), "{output}");
}

/// TLC splits this relation into six actions: three for `A`, and one each for `B`, `C` and `E`.
const SPLIT: &str = r#"VARIABLES last, n Init == last = "" /\ n = 0 Inv == TRUE
    A(i) == last' = "A" /\ n' = n + 1
    B == \E i \in n..n + 50 : last' = "B" /\ n' = i + 1
    C == n >= 0 /\ n' = n + 1 /\ (last' = "C" \/ last' = "D")
    E == /\ \E i \in 1..9 : last' = "E" /\ n' = n + i
    Next == B \/ C \/ E \/ \E i \in 1..3 : A(i)"#;

/// Checks the walks through [`SPLIT`] that `run` writes when it gets TLC's arguments.
fn check_distribution(run: impl Fn(&Project, &str)) {
    for mode in ["-simulate", "-generate"] {
        let project = module(SPLIT, PLAIN);
        run(
            &project,
            &format!("-workers 2 -seed 1 -depth 900 {mode} file=w,num=2 M.tla"),
        );

        let walks = ["w_0_0", "w_0_1", "w_1_0", "w_1_1"]
            .map(|name| fs::read_to_string(project.path(name)).unwrap());
        assert!(
            walks[3]
                .starts_with("---------------- MODULE w_1_1 -----------------\n\\* <Init line 3")
        );
        for (action, expected) in [("A", 1800), ("B", 600), ("C", 300), ("D", 300), ("E", 600)] {
            let count = walks
                .concat()
                .matches(&format!("last = \"{action}\""))
                .count();
            assert!(
                count.abs_diff(expected) < 100,
                "{mode}: {count} steps of {action}"
            );
        }
    }
}

#[test]
fn as_tlc_chooses_an_action_first_and_writes_its_walks() {
    check_distribution(|project, arguments| {
        project.expect(&format!("as-tlc {arguments}"), 0, "");
    });
}

#[test]
#[ignore = "needs RECENT_TLA2TOOLS_JAR and COMMUNITY_MODULES_JAR: cargo xtask corpus"]
fn tlc_confirms_the_distribution_of_the_drop_in_mode() {
    check_distribution(|project, arguments| {
        let (code, output) = crate::drop_in::run_tlc(project, arguments);
        assert_eq!(code, Some(0), "{output}");
    });
}

#[test]
fn a_random_value_that_tlc_draws_once_gets_a_warning() {
    for (next, is_warned) in [
        ("Set(RandomElement(1..99))", true),
        (r"\E v \in {RandomElement(1..99)} : Set(v)", true),
        ("Set(RandomElement(n..99))", false),
        (r"/\ Set(RandomElement(1..99))", false),
    ] {
        let body = format!("VARIABLE n Init == n = 0 Set(v) == n' = v Next == {next}");
        let project = module(&body, "INIT Init NEXT Next");

        let (code, output) = project.run("as-tlc -depth 5 -simulate num=1 M.tla");
        assert_eq!(code, Some(0), "{output}");
        assert_eq!(output.contains("only once"), is_warned, "{next}: {output}");
    }
}

/// Calm phases prefer the first element of a set, which must not hide a bug that needs the others. The walk passes
/// the initial state several times, and shrinking erases those loops.
#[test]
fn walks_choose_the_later_elements_of_a_set() {
    let body = r"VARIABLE s
        Init == s = <<>>
        Next == \E v \in 1..5 : s' = IF Len(s) = 4 THEN <<>> ELSE Append(s, v)
        Inv == s # <<3, 2, 4, 3>>";
    let report = verify(&module(body, PLAIN), "--simulate --threads 1 --walks 5000");
    assert_eq!(length(&report), 5);
}

#[test]
fn as_tlc_checks_temporal_properties_on_walks() {
    for (property, code) in [
        ("<>(n = 7)", 13),
        ("[](n = 2 => [](n >= 2))", 13),
        ("n = 1 ~> n = 0", 0),
    ] {
        let body = format!(
            r"VARIABLE n Next == n' = (n + 1) % 4 Spec == n = 0 /\ [][Next]_n /\ WF_n(Next) P == {property}"
        );
        module(&body, "SPECIFICATION Spec PROPERTY P").expect(
            "as-tlc -simulate num=20 M.tla",
            code,
            "",
        );
    }
}

#[test]
fn random_operators_and_registers_cause_no_false_findings() {
    for next in [
        r"\E r \in {RandomElement(1..2)} : (r = 1 /\ n' = n + 1) \/ (r = 2 /\ n' = n + 2)",
        r"TLCSet(1, IF n = 0 THEN 1 ELSE TLCGet(1) + 1) /\ (n' = n + 1 \/ n' = 1 + n) /\ TLCGet(1) = n'",
    ] {
        let project = module(
            &format!("VARIABLE n Init == n = 0 Inv == TRUE Next == {next}"),
            PLAIN,
        );
        project.expect("verify --simulate --walks 50 M.tla", 0, "no error");
        project.expect("as-tlc -simulate num=50 M.tla", 0, "");
    }
}

#[test]
fn a_walk_goes_on_after_an_unlucky_draw() {
    for next in [
        "n' = IF RandomElement(1..10) = 1 THEN n + 1 ELSE n",
        r"\E i \in 1..100000000 : n' = IF i % 50 = 0 THEN n + 1 ELSE -1",
    ] {
        let body =
            format!("VARIABLE n Init == n = 0 Inv == n < 8 Natural == n >= 0 Next == {next}");
        module(&body, &format!("{PLAIN} CONSTRAINT Natural")).expect(
            "verify --simulate --walks 1 M.tla",
            1,
            "Inv is violated",
        );
    }
}

#[test]
fn only_verify_checks_the_initial_condition_of_a_property_on_walks() {
    let project = module(
        "VARIABLE n Init == n = 0 Next == n' = 1 - n P == n = 1",
        "INIT Init NEXT Next PROPERTY P",
    );
    project.expect("verify --simulate M.tla", 1, "P is violated");
    project.expect("as-tlc -simulate num=2 M.tla", 0, "");
}

/// The search has cached the elements of `F`, and the replay has not.
#[test]
fn a_path_through_a_symbolic_set_can_be_replayed() {
    let body = r"VARIABLES last, n Init == last = [a |-> 1, b |-> 1] /\ n = 0 Inv == n < 5
        F == {r \in [a : 1..300, b : 1..300] : r.a < 4 /\ r.b < 4}
        Next == \/ \E m \in F \ {last} : m.a = 2 /\ last' = m /\ n' = n + 1
                \/ \E m \in F : n < 0 /\ UNCHANGED <<last, n>>";
    assert_eq!(
        length(&verify(&module(body, PLAIN), "--simulate --threads 1")),
        6
    );
}

/// Only a model with an invariant is searched in rounds. Each of these actions is a stimulus, so its rounds are short.
#[test]
fn rounds_do_not_use_up_the_walks() {
    let body = r"VARIABLES x, y
        Init == x = 0 /\ y = 0
        Next == \/ x' = (x + 1) % 5 /\ y' = y
                \/ y' = (y + 1) % 5 /\ x' = x
                \/ x' = (x + 2) % 5 /\ y' = (y + 2) % 5
        Inv == x + y < 10";
    let [with_rounds, without] = [PLAIN, "INIT Init NEXT Next"].map(|configuration| {
        let report = verify(
            &module(body, configuration),
            "--simulate --threads 1 --walks 3000 --depth 200",
        );
        report["generated"].as_u64().unwrap()
    });
    assert!(
        with_rounds > without + without / 5,
        "{with_rounds}, {without}"
    );
}

#[test]
fn a_search_with_a_time_limit_reaches_a_large_depth() {
    let body = "VARIABLE x Init == x = 0 Next == x' = x + 1 Inv == x < 12000";
    let report = verify(
        &module(body, PLAIN),
        "--simulate --threads 1 --depth 50000 --max-time 5m",
    );
    assert_eq!(length(&report), 12_001);
    assert!(report["generated"].as_u64().unwrap() < 1_000_000);
}

#[test]
fn only_as_tlc_counts_each_way_in_which_a_guard_is_true() {
    let body = r"VARIABLE n Init == n = 0 Inv == TRUE
        Next == n >= 0 /\ (\A i \in 1..3 : n >= 0 \/ n + i > 0) /\ n' = n + 1";
    let project = module(body, PLAIN);

    let report = verify(&project, "--simulate --threads 1 --walks 1 --depth 10");
    assert_eq!(report["generated"], 11);
    project.expect("as-tlc -depth 10 -simulate num=1 M.tla", 0, "generated: 81");
}
