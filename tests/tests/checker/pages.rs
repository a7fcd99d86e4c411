//! Tests of the run documents that `--html` and a failed simulation write.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use mpcal_check::simulation::{Fault, Faults};
use mpcal_runtime::Error;
use mpcal_runtime::host::Listener;
use mpcal_runtime::resource::MailboxConfig;
use mpcal_runtime::value::Value;
use mpcal_test_support::CommandExt;
use mpcal_tests::page::{Page, list};
use mpcal_tests::recorded::{StepSpec, log_of, write};
use mpcal_tests::{mpcal_build, pair, text};
use mpcal_view::{Json, Origin, Outcome, OutcomeKind, Run, Step};
use serde_json::json;
use tempfile::TempDir;

/// Creates a directory with the module `m`, which has the text `body`, and its configuration.
pub fn module(body: &str, configuration: &str) -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    let text = format!(
        "---- MODULE m ----\nEXTENDS Integers, Sequences, FiniteSets, Bags, TLC\n{body}\n====\n"
    );
    fs::write(directory.path().join("m.tla"), text).unwrap();
    fs::write(directory.path().join("m.cfg"), configuration).unwrap();
    directory
}

/// Runs a command with `--html` and the standard input `input`, and returns its page and its output.
fn page(directory: &TempDir, arguments: &str, input: &str) -> (Page, String) {
    let output = mpcal_build(arguments)
        .args(["--html", "m.html"])
        .current_dir(directory.path())
        .run_with_input(input);
    let output = text(&output);
    let path = directory.path().join("m.html");
    assert!(path.exists(), "{output}");
    (Page::read(&path), output)
}

/// A model in which a client sends a request, and the invariant fails once the server has received it.
const PING: &str = r#"(* --mpcal m {
  import LossyLink;
  archetype Client(ref net[_]) { ask: net[2] := [type |-> "ping", n |-> 1]; }
  archetype Server(ref net[_], ref seen) {
    serve:
      with (m = net[self]) {
        either { await m.n = 0; } or { if (m.n > 0) { seen := m.n; } else { seen := -1; }; };
      };
    rest: skip;
  }
  variables net = [n \in 1..2 |-> <<>>], seen = 0, losses = 1;
  process (client = 1) == instance Client(ref net[_]) mapping net[_] via LossyLink(ref losses);
  process (server = 2) == instance Server(ref net[_], ref seen) mapping net[_] via LossyLink(ref losses);
} *)
Unseen == losses >= 0 /\ \A n \in 1..2 : seen # n"#;

#[test]
fn a_counterexample_has_lanes_arrows_branches_and_the_false_conjunct() {
    let directory = module(PING, "INVARIANT Unseen CHECK_DEADLOCK FALSE");
    for (command, input) in [("verify m.tla", ""), ("walk m.tla", "1\n1\n")] {
        let (page, _) = page(&directory, command, input);
        assert_eq!(page.steps(), ["Client(1) ask", "Server(2) serve"]);
        assert_eq!(page.messages(), ["Client(1) -> Server(2): ping n=1"]);
        assert_eq!(page.values("seen"), [0, 0, 1]);
        let step = &page.0["steps"][2];
        let branches: Vec<_> = list(&step["branches"])
            .iter()
            .map(|branch| branch["text"].clone())
            .collect();
        assert_eq!(branches, ["either: branch 2 of 2", "m.n > 0 is TRUE"]);
        assert!(
            page.text(&step["branches"][0]["span"])
                .starts_with("if (m.n > 0)")
        );
        assert!(
            page.text(&step["branches"][1]["span"])
                .starts_with("seen := m.n")
        );
        assert_eq!(page.text(&step["branches"][1]["condition"]), "m.n > 0");
        let section = page.text(&page.0["labels"][1]["span"]);
        assert!(
            section.starts_with("serve: with")
                && section.contains("-1")
                && !section.contains("rest"),
            "{section}"
        );
        let reasons = list(&page.0["outcome"]["explanation"]);
        assert_eq!(page.text(&reasons.last().unwrap()["span"]), "seen # n");
        assert!(
            reasons
                .iter()
                .any(|reason| list(&reason["bindings"]).contains(&json!(["n", 1])))
        );
    }
    let (page, _) = page(&directory, "verify --as-tla m.tla", "");
    assert_eq!(page.messages(), ["Process 1 -> Process 2: ping n=1"]);
}

#[test]
fn a_guard_receives_the_message_that_satisfies_it() {
    for guard in [
        r"\E m \in sent : m.n = wanted",
        "Has(wanted)",
        r#"[type |-> "go", n |-> wanted] \in sent"#,
    ] {
        let model = format!(
            r#"(* --mpcal m {{
              variables sent = {{}};
              define {{ Has(n) == \E m \in sent : m.n = n }}
              process (a = 1) {{ put: sent := {{[type |-> "go", n |-> n] : n \in 7..8}}; }}
              process (b = 2) {{ get: with (wanted = 8) {{ await {guard}; }}; stop: await FALSE; }}
            }} *)"#
        );
        let directory = module(&model, "");
        for command in ["verify m.tla", "verify --as-tla m.tla"] {
            let mut messages = page(&directory, command, "").0.messages();
            messages.retain(|message| message.contains("->"));
            assert!(
                matches!(&messages[..], [only] if only.ends_with("go n=8")),
                "{guard}, {command}: {messages:?}"
            );
        }
    }
}

#[test]
fn the_history_of_a_replica_is_not_a_mailbox() {
    let model = r"(* --mpcal m {
      variables states = [n \in 1..2 |-> << [count |-> 0] >>];
      process (node \in 1..2) { merge: states[3 - self] := Append(states[3 - self], [count |-> 1]); stop: await FALSE; }
    } *)";
    let (page, _) = page(&module(model, ""), "verify m.tla", "");
    assert_eq!((page.steps().len(), page.messages()), (2, Vec::new()));
}

#[test]
fn the_page_has_the_variables_and_no_directory_while_the_text_has_the_alias() {
    let model = r"(* --mpcal m { variables x = 0; process (p = 1) { a: x := 7; b: assert x = 0; } } *)
    Shown == [twice |-> 2 * x]";
    let directory = module(model, "ALIAS Shown");
    let file = directory.path().join("m.tla").display().to_string();
    for flags in ["", "--as-tla "] {
        let (page, output) = page(&directory, &format!("verify {flags}{file}"), "");
        assert!(
            output.contains("twice = 14") && output.contains(&file),
            "{output}"
        );
        assert_eq!(page.values("x")[..2], [0, 7]);
        assert!(
            page.0["sources"][0]["name"] == "m.tla" && !page.0.to_string().contains(&file),
            "{}",
            page.0
        );
    }
}

#[test]
fn a_step_of_a_plain_specification_has_its_branches() {
    let model = r"VARIABLES x, y
Init == x = 0 /\ y = 0
Jump == x' \in {3} /\ y' = 2 /\ x = 1
Step == /\ \/ x > 5 /\ x' = 0
           \/ \E n \in 1..3 : x' = x + n
        /\ IF x' < 3 THEN y' = 1 ELSE y' = IF x = 0 THEN 2 ELSE 3
Next == Jump \/ Step
Low == y < 2";
    let (page, _) = page(
        &module(model, "INIT Init NEXT Next INVARIANT Low"),
        "verify m.tla",
        "",
    );
    let branches = list(&page.0["steps"][1]["branches"]).iter();
    let branches: Vec<_> = branches
        .map(|branch| format!("{} @ {}", branch["text"], page.text(&branch["span"])))
        .collect();
    let expected = [
        r#""disjunct 2 of 2" @ \E n \in 1..3 : x' = x + n"#,
        r#""with n = 3" @ 1..3"#,
        r#""x' < 3 is FALSE" @ y' = IF x = 0 THEN 2 ELSE 3"#,
        r#""x = 0 is TRUE" @ 2"#,
    ];
    assert_eq!(branches, expected);
}

#[test]
fn a_lost_message_is_marked() {
    let (page, _) = page(&module(PING, ""), "verify m.tla", "");
    assert_eq!(page.0["outcome"]["kind"], "deadlock");
    assert_eq!(page.messages(), ["Client(1) -x Server(2): ping n=1"]);
}

#[test]
fn arrows_are_found_in_every_kind_of_mailbox() {
    let record = r#"[type |-> "go"]"#;
    for (initial, read, write, message, label) in [
        (
            "<<>>",
            "await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; };",
            "yield Append($variable, $value);",
            "1",
            "1",
        ),
        (
            "{}",
            r"with (m \in $variable) { $variable := $variable \ {m}; yield m; };",
            r"yield $variable \cup {$value};",
            "<<7, 8>>",
            "<<7, 8>>",
        ),
        (
            "{}",
            r"with (m \in $variable) { yield m; };",
            r"yield $variable \cup {$value};",
            record,
            "go",
        ),
        (
            "EmptyBag",
            r"with (m \in BagToSet($variable)) { $variable := $variable (-) SetToBag({m}); yield m; };",
            "yield $variable (+) SetToBag({$value});",
            "3",
            "3",
        ),
        (
            "EmptyBag",
            r"with (m \in BagToSet($variable)) { $variable := $variable (-) SetToBag({m}); yield m; };",
            "yield $variable (+) SetToBag({$value});",
            record,
            "go",
        ),
        (
            "[queue |-> <<>>, up |-> TRUE]",
            "await $variable.queue # <<>>; with (m = Head($variable.queue)) { $variable.queue := Tail($variable.queue); yield m; };",
            "yield [$variable EXCEPT !.queue = Append(@, $value)];",
            record,
            "go",
        ),
    ] {
        let model = format!(
            "(* --mpcal m {{
               mapping macro Box {{ read {{ {read} }} write {{ {write} }} }}
               archetype A(ref net[_], ref log) {{ put: net[2] := {message}; log := Append(log, {message}); }}
               archetype B(ref net[_]) variables got; {{ get: got := net[self]; stop: await FALSE; }}
               variables net = [n \\in 1..2 |-> {initial}], log = <<>>;
               process (a = 1) == instance A(ref net[_], ref log) mapping net[_] via Box;
               process (b = 2) == instance B(ref net[_]) mapping net[_] via Box;
             }} *)"
        );
        let (page, _) = page(&module(&model, ""), "verify m.tla", "");
        assert_eq!(
            page.messages(),
            [format!("A(1) -> B(2): {label}")],
            "{initial} {read}"
        );
    }
}

#[test]
fn a_broadcast_has_an_arrow_for_each_receiver_and_a_crash_is_marked() {
    let model = r#"(* --mpcal m {
      import LossyLink, LossyBroadcast, Crash;
      archetype A(ref all, ref down) { tell: all := [n \in 2..4 |-> "hi"]; halt: await down; }
      archetype B(ref net[_]) variables got; { get: got := net[self]; }
      variables net = [n \in 1..4 |-> <<>>], down = FALSE, faults = 2;
      process (a = 1) == instance A(ref net, ref down)
        mapping net via LossyBroadcast(ref faults) mapping down via Crash(ref faults);
      process (b \in 2..4) == instance B(ref net[_]) mapping net[_] via LossyLink(ref faults);
    } *)
    Never == ~(down /\ pc[2] = "Done" /\ net[3] # <<>> /\ net[4] = <<>> /\ pc[4] # "Done")"#;
    let (page, _) = page(
        &module(model, "INVARIANT Never CHECK_DEADLOCK FALSE"),
        "verify m.tla",
        "",
    );
    let mut messages = page.messages();
    messages.sort();
    assert_eq!(
        messages,
        ["A(1) -> B(2): hi", "A(1) -x B(4): hi", "A(1) .. B(3): hi"]
    );
    assert_eq!(
        list(&page.0["faults"])
            .iter()
            .map(|fault| &fault["text"])
            .collect::<Vec<_>>(),
        ["A(1) crashes"]
    );
}

#[test]
fn a_failed_assertion_names_its_process() {
    let model = r"(* --mpcal m { archetype W() { check: assert self < 2; } process (w \in 1..2) == instance W(); } *)";
    let (page, output) = page(&module(model, ""), "verify m.tla", "");
    assert!(
        output.contains("W(2) at check: m.tla:3: assertion failed"),
        "{output}"
    );
    assert_eq!(page.steps(), ["W(2) check (failed)"]);
    assert_eq!(page.text(&page.0["outcome"]["span"]), "self < 2");
}

pub const CLOCK: &str = "VARIABLE hour
Tick == hour' = (hour + 1) % 3
Spec == hour = 0 /\\ [][Tick]_hour /\\ WF_hour(Tick)
Stops == <>[](hour = 0)";

#[test]
fn a_plain_specification_has_a_timeline_with_its_cycle() {
    let directory = module(CLOCK, "SPECIFICATION Spec PROPERTY Stops");
    let (cycle, _) = page(&directory, "verify m.tla", "");
    let hours = cycle.values("hour");
    let start = cycle.0["outcome"]["cycle"].as_u64().unwrap() as usize;
    assert!(
        list(&cycle.0["lanes"]).is_empty()
            && hours.len() == start + 4
            && hours.last() == hours.get(start)
    );
    assert_eq!(
        cycle.text(&cycle.0["outcome"]["span"]),
        "Stops == <>[](hour = 0)"
    );
    assert!(
        cycle
            .text(&cycle.0["labels"][0]["span"])
            .contains("hour' = (hour + 1) % 3")
    );
    fs::write(directory.path().join("m.cfg"), "SPECIFICATION Spec").unwrap();
    assert_eq!(
        page(&directory, "verify m.tla", "").0.0["outcome"]["kind"],
        "ok"
    );
}

#[test]
fn tlcs_counterexample_is_shown_in_terms_of_the_model() {
    let state = |net: &str, seen: u8, [client, server]: [&str; 2]| {
        format!(
            "/\\ net = {net}\n/\\ seen = {seen}\n/\\ losses = 1\n/\\ pc = <<\"{client}\", \"{server}\">>\n\n"
        )
    };
    let output = format!(
        "Error: Invariant Unseen is violated.\nState 1: <Initial predicate>\n{}State 2: <ask line 1>\n{}State 3: <serve line 1>\n{}",
        state("<<<<>>, <<>>>>", 0, ["ask", "serve"]),
        state(
            "<< <<>>,\n   (1 :> <<[type |-> \"ping\", n |-> 1]>>) >>",
            0,
            ["Done", "serve"]
        ),
        state("<<<<>>, <<>>>>", 1, ["Done", "rest"]),
    );
    let directory = module(PING, "INVARIANT Unseen");
    let (followed, _) = page(&directory, "explain-trace m.tla", &output);
    assert_eq!(followed.messages(), ["Client(1) -> Server(2): ping n=1"]);
    assert!(!list(&followed.0["outcome"]["explanation"]).is_empty());
    // The model cannot reach these states, so the page shows them as TLC has printed them.
    let (foreign, _) = page(
        &directory,
        "explain-trace m.tla",
        &output.replace("seen = 1", "seen = 1..2"),
    );
    assert_eq!(
        foreign.values("seen"),
        [json!(0), json!(0), json!({ "set": [1, 2] })]
    );
}

#[test]
fn a_step_log_is_shown_with_the_step_that_the_model_rejects() {
    let directory = module(PING, "");
    let message = Value::record([("type", Value::Str("ping".into())), ("n", Value::Int(1))]);
    let none = Value::Seq([].into_iter().collect());
    let steps = |seen: i64| -> Vec<StepSpec> {
        let serve = vec![
            ("net", false, Value::Int(2), message.clone()),
            ("seen", true, none.clone(), Value::Int(seen)),
        ];
        let ask = vec![("net", true, Value::Int(2), message.clone())];
        vec![
            ("Client", 1, "ask", ask),
            ("Server", 2, "serve", serve),
            ("Server", 2, "rest", Vec::new()),
        ]
    };
    write(&directory.path().join("1.steps"), &log_of(&steps(1)));
    // Scripts may take the existence of the file for a failure.
    let valid = mpcal_build("trace check --html m.html m.tla 1.steps").run_in(directory.path());
    assert!(valid.status.success() && !directory.path().join("m.html").exists());
    let (shown, _) = page(&directory, "trace show 1.steps", "");
    fs::write(directory.path().join("m.cfg"), "INVARIANT Unseen").unwrap();
    let (violation, _) = page(&directory, "trace check m.tla 1.steps", "");
    for (page, branch_count) in [(&shown, 0), (&violation, 2)] {
        assert_eq!(page.messages(), ["Client(1) -> Server(2): ping n=1"]);
        assert_eq!(list(&page.0["steps"][2]["branches"]).len(), branch_count);
    }
    assert!(
        violation.0["outcome"]["step"] == 2
            && !list(&violation.0["outcome"]["explanation"]).is_empty()
    );
    write(&directory.path().join("1.steps"), &log_of(&steps(5)));
    let (page, _) = page(&directory, "trace check m.tla 1.steps", "");
    assert_eq!(
        page.steps(),
        [
            "Client(1) ask",
            "Server(2) serve (rejected)",
            "Server(2) rest (unchecked)"
        ]
    );
    assert!(
        page.0["outcome"]["step"] == 2
            && page.0["steps"][2]["text"]
                .as_str()
                .unwrap()
                .contains("seen")
    );
}

#[test]
fn a_page_does_not_replace_an_input() {
    let directory = module(PING, "");
    let log = log_of(&[("Server", 2, "rest", Vec::new())]);
    ["1.steps", "2.steps"]
        .into_iter()
        .for_each(|file| write(&directory.path().join(file), &log));
    for (arguments, file) in [
        ("trace show --html 1.steps 2.steps", "1.steps"),
        ("verify --html m.cfg m.tla", "m.cfg"),
    ] {
        let before = fs::read(directory.path().join(file)).unwrap();
        let output = mpcal_build(arguments).run_in(directory.path());
        assert!(
            !output.status.success() && text(&output).contains("must not replace"),
            "{}",
            text(&output)
        );
        assert_eq!(fs::read(directory.path().join(file)).unwrap(), before);
    }
}

/// The browser tests open the page that this test leaves in the target directory.
#[test]
fn a_failed_simulation_writes_a_page() {
    let address = SocketAddr::from(([10, 0, 0, 1], 7000));
    let second = Duration::from_secs(1);
    let report = crate::faults::report(|mut simulation| {
        simulation.node("sender", move || async move {
            for number in 1..=4 {
                let (links, mut node) =
                    pair::sender(address, number, number, &MailboxConfig::default());
                node.join().await?;
                links.flushed().await;
                tokio::time::sleep(2 * second).await;
            }
            Ok::<_, Error>(())
        });
        simulation.node("receiver", move || async move {
            let listener = Listener::bind(address).await.unwrap();
            let mut receiver =
                pair::receiver_with(listener, &BTreeMap::new(), &MailboxConfig::default());
            receiver.node.join().await.map(drop)
        });
        simulation
            .faults(Faults::none())
            .partition(3 * second / 2, ["sender"], second);
        simulation.fault(10 * second, Fault::Kill("receiver".to_owned(), second));
        simulation.run(|world| async move {
            world.healed().await;
            Err::<(), _>("the receiver has forgotten its numbers")
        })
    });
    let path = report
        .lines()
        .find_map(|line| line.strip_prefix("to see the run, open "))
        .expect(&report);
    assert!(report.lines().count() < 20, "{report}");
    fs::copy(
        path,
        Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulation.html"),
    )
    .unwrap();
    let page = Page::read(Path::new(path));
    assert_eq!(
        page.messages(),
        [1, 2, 3, 4].map(|number| format!("Sender(0) -> Receiver(1): {number}"))
    );
    let faults = list(&page.0["faults"])
        .iter()
        .map(|fault| json!([fault["kind"], fault["lanes"], fault["end"].is_u64()]));
    assert_eq!(
        faults.collect::<Vec<_>>(),
        [json!(["partition", [0], true]), json!(["crash", [1], true])]
    );
    assert_eq!(
        page.0["outcome"]["summary"],
        "the receiver has forgotten its numbers"
    );
}

fn page_of_values(title: &str, values: &[Value]) -> String {
    let mut run = Run::new(title, Origin::Verify);
    let variable = run.variable("x", None);
    for value in values {
        let mut step = Step::default();
        step.values.push((variable, value.clone()));
        run.push(step);
    }
    run.finish(Outcome::new(OutcomeKind::Ok, title)).html()
}

#[test]
fn text_cannot_become_markup() {
    let hostile = "</script></title><!--<script>&amp;\u{2028}\0\"";
    let html = page_of_values(hostile, &[Value::Str(hostile.into())]);
    let count = |text: &str| html.to_lowercase().matches(text).count();
    assert_eq!(
        [
            count("</script"),
            count("</title"),
            count("</style"),
            count("<!--"),
            count("\r")
        ],
        [2, 1, 1, 0, 0]
    );
    assert!(
        html.contains("content=\"default-src 'none'; script-src 'sha256-")
            && !html.contains("connect-src")
    );
    assert_eq!(Page::parse(&html).values("x"), [hostile]);
}

fn random_value(random: &mut fastrand::Rng, depth: u8) -> Value {
    let kind = if depth == 0 {
        0
    } else {
        depth % 3 + random.u8(..12) / 11 + 1
    };
    let length = random.usize(..7);
    let mut inner = || random_value(random, depth.saturating_sub(1));
    match kind {
        1 => Value::Set((0..length).map(|_| inner()).collect()),
        2 => Value::Seq((0..length).map(|_| inner()).collect()),
        3 => Value::function(
            (0..length as i64)
                .map(|key| (Value::Int(key * key % 5), inner()))
                .collect(),
        ),
        _ => Value::Int([0, 1, i64::MAX][random.usize(..3)]),
    }
}

#[test]
fn changes_rebuild_every_state_and_grow_with_the_steps() {
    let mut random = fastrand::Rng::with_seed(1);
    let values: Vec<_> = (0..400)
        .map(|n| random_value(&mut random, (n / 100 + 1) as u8))
        .collect();
    let expected: Vec<_> = values
        .iter()
        .map(|value| json!(Json(value.clone())))
        .collect();
    assert!(Page::parse(&page_of_values("", &values)).values("x") == expected);

    // A queue of 200 items gains one and loses one in each step.
    let queues: Vec<_> = (0..200)
        .map(|n| Value::Seq((n..n + 200).map(Value::Int).collect()))
        .collect();
    let growth = page_of_values("", &queues).len() - page_of_values("", &queues[..1]).len();
    assert!(growth < 200 * 60, "{growth}");
}
