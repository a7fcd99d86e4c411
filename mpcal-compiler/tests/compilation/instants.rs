//! Tests of the check `instant-use`: pairs of similar models, of which only one depends on the clock.

use mpcal_compiler::{Compilation, Options, Source};

/// A model with gaps for a statement, a property and a link.
const MODEL: &str = r#"---- MODULE m ----
EXTENDS Integers, Sequences, SequencesExt, FiniteSets, TLC
CONSTANTS Nil, Limit
Same(x) == x
Settles(x) == <>[][x' = x]_x
Twice(F(_), x) == F(F(x))
RECURSIVE Deepest(_, _)
Deepest(n, x) == IF n = 0 THEN x ELSE Deepest(n - 1, x)
(* --mpcal M {
  import Now, Alarm, Replies, Call, InTransit, LINK_NAME;
  mapping macro Queue {
    read { await $variable # <<>>; with (first = Head($variable)) { $variable := Tail($variable); yield first; }; }
    write { yield Append($variable, $value); }
  }
  procedure Copy(ref place, value) { copy: place := value; return; }
  archetype A(ref now, ref net[_], ref queue, ref replies, ref service, ref alarm[_])
  variables wf = <<>>, since = Nil, copied = 0, log = <<>>;
  {
    start:
      with (w = [state |-> "running", deadline |-> now + 5]) {
        wf := ("k" :> w) @@ wf;
        log := Append(log, w);
        net[self] := w; queue := w; replies := w; service := w;
      };
      since := now;
      call Copy(ref copied, since);
    use:
      with (k \in DOMAIN wf, w = wf[k]) { STATEMENT; };
  }
  variables now = 0, net = [n \in {1} |-> <<>>], queue = <<>>, replies = {}, service = <<>>, faults = 1,
            alarm = [k \in {"k"} |-> {}];
  process (a = 1) == instance A(ref now, ref net[_], ref queue, ref replies, ref service, ref alarm[_])
    mapping now via Now
    mapping net[_] via LINK
    mapping queue via Queue
    mapping alarm[_] via Alarm(ref faults, TRUE)
    mapping replies via Replies
    mapping service via Call(ref faults, {service[self].state});
} *)
Checked == FORMULA
====
"#;

const CONFIGURATION: &str = "SPECIFICATION Spec CONSTANTS Nil = Nil Limit = 3 PROPERTY Checked";

fn compile(edits: &[(&str, &str)]) -> Compilation {
    let defaults = [
        ("STATEMENT", "skip"),
        ("FORMULA", "[]TRUE"),
        ("LINK_NAME", "ReliableLink"),
        ("LINK", "ReliableLink"),
    ];
    let edit = |text: &str| {
        let edits = edits.iter().chain(&defaults);
        edits.fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
    };

    let options = Options {
        configuration: Some(Source::new("m.cfg", edit(CONFIGURATION))),
        ..Options::default()
    };
    Compilation::new(Source::new("m.tla", edit(MODEL)), &|_| None, options)
}

/// Asserts that the model is valid if `is_legal`, and that its only errors are uses of instants otherwise.
#[track_caller]
fn check(edits: &[(&str, &str)], is_legal: bool) {
    let model = compile(edits);
    let is_translated = model.tla().is_some();
    let report = model.report(false);

    let misuse_count = report.matches("error[instant-use]").count();
    assert_eq!(report.matches("error[").count(), misuse_count, "{report}");
    assert_eq!(misuse_count == 0, is_legal, "{edits:?}\n{report}");
    assert_eq!(is_translated, is_legal, "{edits:?}");
}

#[test]
fn a_step_may_use_everything_but_the_instant() {
    // Each expression selects a workflow, whose `state` is legal to compare and whose `deadline` is not.
    let workflows = [
        "wf[k]",
        r#"wf["k"]"#,
        r#"[w EXCEPT !.state = "done"]"#,
        "[w EXCEPT !.deadline = @ - 1]",
        "[wf EXCEPT ![k].deadline = 0][k]",
        "[x \\in DOMAIN wf |-> wf[x]][k]",
        "Same(w)",
        "Twice(Same, w)",
        "Twice(LAMBDA x : w, w)",
        "Deepest(3, w)",
        "(LET F(x) == <<1, x>> IN F(w)[2])",
        "(IF Limit > 1 THEN w ELSE [state |-> \"none\", deadline |-> 0])",
        "(CASE Limit > 1 -> [state |-> \"none\", deadline |-> 0] [] OTHER -> w)",
        "Head(log)",
        "Head(Tail(<<w, w>>))",
        "(log \\o <<w>>)[2]",
        "SubSeq(log, 1, 1)[1]",
        "SelectSeq(log, LAMBDA x : x.state = \"running\")[1]",
        "Last(Reverse(log))",
        "FoldLeft(LAMBDA x, y : y, w, log)",
        "net[self]",
        "queue",
    ];
    for workflow in workflows {
        let state = format!(r#"await {workflow}.state = "running""#);
        check(&[("STATEMENT", &state)], true);
        let deadline = format!("await {workflow}.deadline > 0");
        check(&[("STATEMENT", &deadline)], false);
    }
}

#[test]
fn an_instant_equals_no_value_without_integers() {
    for condition in [
        "since = Nil",
        "Nil # since",
        "since \\in {Nil}",
        "wf = <<>>",
        "w # Nil",
    ] {
        check(&[("STATEMENT", &format!("await {condition}"))], true);
    }
    for condition in [
        "since = 0",
        "since = Limit",
        "since = since",
        "self # since",
        "since \\in {Nil, 1}",
        "w = wf[k]",
        "Len(log) = since",
        "copied = 0",
    ] {
        check(&[("STATEMENT", &format!("await {condition}"))], false);
    }
}

#[test]
fn a_configured_integer_is_no_placeholder() {
    let test = ("STATEMENT", "await since = Nil");
    check(&[test, ("Nil = Nil", "Nil = 0")], false);
}

#[test]
fn an_operator_is_analysed_for_each_call() {
    check(&[("STATEMENT", "print Same(now); await Same(1) > 0")], true);
}

#[test]
fn a_tuple_and_an_update_keep_their_parts_apart() {
    check(&[("STATEMENT", "await <<now, 1>>[2] > 0")], true);
    check(&[("STATEMENT", "await <<now, 1>>[Limit] > 0")], false);
    check(&[("STATEMENT", "await Tail(<<1, now>>)[1] > 0")], false);
    check(&[("STATEMENT", "print {[w EXCEPT !.deadline = 0]}")], true);
    check(&[("STATEMENT", "await w[k] = 0")], false);
}

#[test]
fn every_link_carries_instants() {
    for link in [
        "BoundedLink(1)",
        "DurableLink",
        "LossyLink(ref faults)",
        "ReorderingLink(ref faults)",
    ] {
        let name = link.split('(').next().unwrap();
        let with = |statement| {
            [
                ("LINK_NAME", name),
                ("LINK", link),
                ("STATEMENT", statement),
            ]
        };
        check(&with("await net[self].state = \"running\""), true);
        check(&with("await net[self].deadline > 0"), false);
    }
}

#[test]
fn an_alarm_takes_an_instant_and_yields_none() {
    let waits =
        "either { alarm[k] := [at |-> w.deadline] } or { alarm[k] := FALSE } or { await alarm[k] }";
    check(&[("STATEMENT", waits)], true);
    check(
        &[("STATEMENT", "alarm[k] := [after |-> w.deadline - now]")],
        false,
    );
    check(
        &[
            ("STATEMENT", waits),
            ("faults, TRUE", "faults, now > since"),
        ],
        false,
    );
}

#[test]
fn the_argument_of_a_standard_macro_is_not_trusted() {
    check(
        &[("LINK_NAME", "BoundedLink"), ("LINK", "BoundedLink(now)")],
        false,
    );
    check(&[("{service[self].state}", "{service[self]}")], false);
    check(&[("{service[self].state}", "{since > 0}")], false);
}

#[test]
fn a_property_may_read_the_other_fields() {
    for formula in [
        r#"[](\A r \in replies : r.state = "running")"#,
        "[](Cardinality({r.state : r \\in replies}) <= 1)",
        r#"<>({r \in replies : r.state = "running"} # {})"#,
        r#"[](\A m \in InTransit(net[1]) : m.state = "running")"#,
        r#"\A k \in {"k"} : k \in DOMAIN wf ~> since # Nil"#,
        "[][Len(log') > Len(log)]_<<Len(log)>>",
        "[](ENABLED Next \\/ faults = 1)",
    ] {
        check(&[("FORMULA", formula)], true);
    }
    for formula in [
        "[](\\A r, s \\in replies : r = s)",
        "[](\\A m \\in InTransit(net[1]) : m.deadline > 0)",
        "[](Cardinality(InTransit(net[1])) < 2)",
        "[](\\A x \\in replies : [r \\in replies |-> 1][x] = 1)",
        "<>(copied > 0)",
        "Settles(since)",
        "[](value[1] = 0)",
        "[](vars[1] = 0)",
        "[][Len(log') > Len(log)]_vars",
        "[][replies \\subseteq replies']_faults",
        "[]<><<since' > since>>_faults",
    ] {
        check(&[("FORMULA", formula)], false);
    }
}

#[test]
fn no_back_end_accepts_a_misuse_in_a_property() {
    let queries: [fn(&Compilation) -> bool; 4] = [
        |model| model.pluscal().is_some(),
        |model| model.tla().is_some(),
        |model| model.rust().is_some(),
        |model| model.checkable_model().is_some(),
    ];
    for query in queries {
        assert!(query(&compile(&[])));

        let model = compile(&[("FORMULA", "[](copied >= 0)")]);
        assert!(!query(&model));
        assert!(model.report(false).contains("error[instant-use]"));
    }
}

#[test]
fn the_duration_of_an_alarm_is_no_instant() {
    for (setting, is_legal) in [
        ("[at |-> now + 5]", true),
        ("[after |-> now + 5]", false),
        ("IF Limit > 1 THEN FALSE ELSE [after |-> w.deadline]", false),
        ("[after |-> since] || copied := 0", false),
        ("[after |-> now] || copied := 0", false),
        ("[after |-> Len(log)] || copied := 0", true),
    ] {
        check(
            &[("STATEMENT", &format!("alarm[k] := {setting}"))],
            is_legal,
        );
    }
}

#[test]
fn an_effect_may_store_an_instant_but_no_property_may_inspect_it() {
    for (formula, is_legal) in [
        ("[](Len(world) < 2)", true),
        (r"[](\A i \in DOMAIN world : world[i].deadline = 5)", false),
        (
            r"[](\A c \in DOMAIN servicePending : servicePending[c].deadline = 5)",
            false,
        ),
    ] {
        let edits = [
            (
                "Same(x) ==",
                "Log(log, x) == {[world |-> Append(log, x), result |-> 1]}\nSame(x) ==",
            ),
            ("Replies, Call,", "Replies, Effect,"),
            ("faults = 1,", "faults = 1, world = <<>>,"),
            (
                "Call(ref faults, {service[self].state})",
                "Effect(ref faults, ref world, Log)",
            ),
            ("FORMULA", formula),
        ];
        check(&edits, is_legal);
    }
}
