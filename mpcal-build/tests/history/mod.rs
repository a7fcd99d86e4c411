//! Tests of `@history`: the checker and trace validation compute such a variable, and nodes do not.

use mpcal_compiler::{Compilation, Options, Source};

use crate::project::Project;

const RELAY: &str = include_str!("relay.tla");

const PASSED: &str = "no error was found";

const CLUSTER: &str = "node = [
    { name = 'a', address = '127.0.0.1:0', processes = [1] },
    { name = 'b', address = '127.0.0.1:0', processes = [2] },
    { name = 'c', address = '127.0.0.1:0', processes = [3] },
]";

fn configuration(entries: &str) -> String {
    format!("SPECIFICATION Spec CONSTANT Tag = \"t\" CHECK_DEADLOCK FALSE {entries}")
}

fn project(model: &str, entries: &str) -> Project {
    Project::new(&[
        ("relay.tla", model),
        ("relay.cfg", &configuration(entries)),
        ("cluster.toml", CLUSTER),
    ])
}

fn compile(model: &str, closed: bool) -> Compilation {
    let options = Options {
        configuration: Some(Source::new("relay.cfg", configuration("INVARIANT Short"))),
        closed,
        ..Options::default()
    };
    Compilation::new(Source::new("relay.tla", model), &|_| None, options)
}

/// Returns the generated Rust without its comments, which quote the model.
fn code(model: &str, closed: bool) -> String {
    let compilation = compile(model, closed);
    let rust = compilation.rust().map(str::to_owned);
    assert_eq!(compilation.report(false), "");

    let rust = rust.unwrap();
    let lines = rust
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"));
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns [`RELAY`] with `old` replaced by `new`.
#[track_caller]
fn edited(old: &str, new: &str) -> String {
    assert!(RELAY.contains(old), "{old}");
    RELAY.replace(old, new)
}

#[test]
fn the_checker_treats_a_history_variable_as_any_other() {
    let plain = edited("\\* @history: unstored;", "");
    for route in ["", "--as-tla"] {
        let verify = format!("verify {route} relay.tla");
        let counts = |model| {
            let text = project(model, "INVARIANT Counted").expect(&verify, 0, PASSED);
            text.split(", in ").next().unwrap().to_owned()
        };
        assert_eq!(counts(RELAY), counts(&plain));

        project(RELAY, "INVARIANT Short").expect(&verify, 1, "invariant Short is violated");
        project(&edited("IsLogged(from)", "IsLogged(3)"), "").expect(&verify, 1, "assert");
    }
    assert_eq!(compile(RELAY, false).tla(), compile(&plain, false).tla());
}

#[test]
#[cfg(feature = "cluster")]
fn it_ties_no_processes_together_and_survives_a_crash() {
    let verify = "verify --cluster cluster.toml relay.tla";
    let bounded = "PROPERTY Grows";
    project(RELAY, bounded).expect(&format!("{verify} --crashes 1"), 0, PASSED);
    project(RELAY, bounded).expect(&format!("{verify} --lost-disks 1"), 0, PASSED);

    let (status, text) = project(&edited("\\* @history: unstored;", ""), bounded).run(verify);
    assert!(status != Some(0) && text.contains("`log`"), "{text}");
}

#[test]
#[cfg(feature = "cluster")]
fn the_reads_of_other_statements_still_tie_processes_together() {
    let model = edited(
        "    IsLogged(id) ==",
        "    HasSent(id) == sent[id] > 0\n    IsLogged(id) ==",
    )
    .replace(
        "assert IsLogged(from);",
        "assert IsLogged(from); await HasSent(from);",
    );
    assert!(code(&model, false).contains("self.sent.read"));

    let (status, text) = project(&model, "").run("verify --cluster cluster.toml relay.tla");
    assert!(status != Some(0) && text.contains("`sent"), "{text}");
}

#[test]
fn a_part_of_it_can_be_assigned() {
    let model = edited("log = <<>>", "log = <<0, 0>>")
        .replace("Record(log);", "log[self] := log[self] + sent[3 - self];")
        .replace("assert IsLogged(from);", "");
    assert!(!code(&model, false).contains("self.log"));
    project(&model, "").expect("verify relay.tla", 0, PASSED);
}

#[test]
fn a_restart_keeps_it() {
    let model = r"---- MODULE relay ----
EXTENDS Naturals
CONSTANT Tag
(* --mpcal M {
  import restart;
  archetype Worker(ref count[_]) { work: await count[self] < 2; count[self] := count[self] + 1; again: restart(); }
  variables
    \* @history: unstored;
    count = <<0>>;
  process (worker = 1) == instance Worker(ref count[_]);
} *)
Few == count[1] < 2
====";
    project(model, "").expect("check relay.tla", 1, "is read here");

    let model = model.replace("await count[self] < 2; ", "");
    project(&model, "INVARIANT Few").expect("verify relay.tla", 1, "invariant Few is violated");
}

#[test]
fn generated_code_is_that_of_the_model_without_it() {
    let mut bare = RELAY.to_owned();
    for part in [
        "Record(log);",
        "assert IsLogged(from);",
        r" || seen := seen \cup {<<count, sent[from]>>}",
        ", ref log",
        ", ref sent, ref seen",
        "\\* @history: unstored;",
        "log = <<>>,",
        "\\* @type: Set(<<Int, Int>>);",
        "seen = {},",
        r"IsLogged(id) == \E i \in DOMAIN log : log[i].from = id",
    ] {
        assert!(bare.contains(part), "{part}");
        bare = bare.replace(part, "");
    }

    // A simultaneous assignment would leave a temporary behind, which the hash covers.
    let model = edited(" || seen := ", "; seen := ");
    let bare = bare.split("Counted ==").next().unwrap().to_owned() + "Short == TRUE\n====";
    let (found, expected) = (code(&model, false), code(&bare, false));
    for (found, expected) in found.lines().zip(expected.lines()) {
        assert_eq!(found, expected);
    }
    assert_eq!(found.len(), expected.len());
}

#[test]
fn code_for_the_checker_keeps_it() {
    let model = edited("assert IsLogged(from);", "").replace("Entry(self)", "self");
    assert!(code(&model, true).contains("pub seen:"));
    assert!(!code(&model, false).contains("seen"));
}

#[test]
fn a_procedure_loses_its_parameter() {
    let model = edited("      Record(log);\n      sent[self] := sent[self] + 1;", "call Note(ref log, ref sent[_]);")
        .replace(
            "  archetype Sender",
            "procedure Note(ref notes, ref all[_]) { note: notes := Append(notes, [from |-> all[1]]); return; }\narchetype Sender",
        );
    let code = code(&model, false);
    assert!(
        !code.contains("notes") && !code.contains("self.sent"),
        "{code}"
    );
}

#[test]
fn any_other_use_is_an_error_at_its_place() {
    let assign = "sent[self] := sent[self] + 1;";
    let receiver = "instance Receiver(ref net[_], ref sent, ref seen)";
    for (old, new, message, place) in [
        (assign, "await log # <<>>;", "`log` is read here", "log"),
        (
            assign,
            "await IsLogged(1);",
            "`log` is read here",
            "IsLogged(1)",
        ),
        (assign, "print log;", "`log` is read here", "log"),
        (
            assign,
            "if (log = <<>>) { goto send; };",
            "`log` is read here",
            "log",
        ),
        (
            assign,
            "with (n = Len(log)) { assert n > 0; sent[self] := n; };",
            "`log` is read here",
            "log",
        ),
        (
            "log := Append(log, Entry(self));",
            "await log = <<>>;",
            "`log` is read here",
            "log",
        ),
        (
            "count = 0;",
            "count = Len(seen);",
            "`seen` is read here",
            "seen",
        ),
        ("|-> 0];", "|-> Len(log)];", "`log` is read here", "log"),
        ("Entry(self))", "net[self])", "reads `net`", "net[self]"),
        ("sent[from]>>", "net[self]>>", "reads `net`", "net[self]"),
        (
            receiver,
            &format!("{receiver} mapping seen via Plain"),
            "is used by a mapping macro",
            "ref seen",
        ),
        (
            "    seen = {},",
            "\\* @durable\nseen = {},",
            "is `@durable`",
            "seen",
        ),
        (
            "  process (receiver",
            "process (other = 4) == instance Receiver(ref net[_], ref sent, {}) mapping net[_] via ReliableLink;\nprocess (receiver",
            "shares the parameter `seen`",
            "{}",
        ),
    ] {
        let plain = "import ReliableLink; mapping macro Plain { read { yield $variable; } write { yield $value; } }";
        let model = edited(old, new).replace("import ReliableLink;", plain);
        let compilation = compile(&model, false);
        assert!(compilation.normal().is_none(), "{new}");

        let errors = compilation.diagnostics();
        let is_found = errors.iter().any(|error| {
            let text = compilation.sources().slice(error.primary.span);
            error.code.name() == "history-variable"
                && error.message.contains(message)
                && place.ends_with(text)
        });
        assert!(is_found, "{new}: {}", compilation.report(false));
    }
}

#[test]
fn a_misplaced_annotation_is_reported_but_a_heading_is_not() {
    let misplaced = edited(
        "  variables count",
        "  \\* @history: unstored;\n  variables count",
    );
    project(&misplaced, "").expect("check relay.tla", 1, "`@history` has no effect");

    let heading = edited(
        "CONSTANT Tag",
        "\\* @history 2020: first version\nCONSTANT Tag",
    );
    let text = project(&heading, "").expect("check relay.tla", 0, "");
    assert!(!text.contains("warning"), "{text}");
}

#[test]
fn trace_validation_computes_it() {
    let step = |archetype: &str, id: u8, label: &str, accesses: &str| {
        format!(
            r#"{{"archetype":"{archetype}","id":{id},"label":"{label}","time":{id},"accesses":[{accesses}]}}"#
        )
    };
    let access = |kind: &str, name: &str, index: u8, value: u8| {
        format!(r#"{{"{kind}":"{name}","index":{index},"value":{value}}}"#)
    };
    let send = |id| {
        step(
            "Sender",
            id,
            "send",
            &[
                access("write", "net", 3, id),
                access("write", "sent", id, 1),
            ]
            .join(","),
        )
    };
    let receive = step("Receiver", 3, "receive", &access("read", "net", 3, 2));
    let run = [send(1), send(2), receive].join("\n");

    let validate = |model: &str, entries, status, part| {
        let project = project(model, entries);
        std::fs::write(project.path("run.jsonl"), &run).unwrap();
        project.expect("trace check relay.tla run.jsonl", status, part);
    };
    validate(RELAY, "INVARIANT Counted", 0, "the trace is valid");
    validate(RELAY, "INVARIANT Short", 1, "invariant Short is violated");
    validate(
        &edited("IsLogged(from)", "IsLogged(3)"),
        "",
        1,
        "assertion failed",
    );

    let guarded = compile(RELAY, false).trace_validation_model().unwrap().text;
    assert!(
        guarded.contains(r#""sent", TRUE"#) && !guarded.contains(r#""log", TRUE"#),
        "{guarded}"
    );
}
