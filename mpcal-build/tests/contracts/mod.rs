//! The contracts of mapping macros, and the ids of joining members.

mod lookups;
mod replies;
mod unassigned;

use crate::project::Project;

const ENGINES: [&str; 3] = [
    "verify --threads 1 M.tla",
    "verify --threads 1 --as-tla M.tla",
    "verify --threads 1 --crashes 1 M.tla",
];

const CORRECT: &str = "no error was found";
const SAME_INDEX: &str = "at the same index";

const LOG: &str = r"
import Log from Library;
archetype Replica(ref log, ref count) {
  append: log := self;
  follow: while (TRUE) { count := log; };
}
variables log = Empty(Ids), total = 0;
process (replica \in Ids) == instance Replica(ref log, 0) mapping log via Log;";

const LIBRARY: &str = r"---- MODULE Library ----
EXTENDS Sequences
Empty(ids) == [id \in ids |-> <<>>]
(* --mpcal Library {
  \* @contract
  \*   indices: 0;
  \*   initial: self \in DOMAIN $variable /\ $variable = Empty(DOMAIN $variable);
  \*   write: deferred;
  \*   placement: fixed, separate;
  \*   crash: keeps;
  \*   exit: stay;
  \*   assumes: a majority runs;
  mapping macro Log {
    read {
      await $variable[self] # <<>>;
      with (entry = Head($variable[self])) { $variable[self] := Tail(@); yield entry; };
    }
    write { yield [id \in DOMAIN $variable |-> Append($variable[id], $value)]; }
  }
} *)
====";

const TIMERS: &str = r"
import Timer;
archetype Poller(ref due[_]) variables old = 1, new = 2; {
  poll: due[new] := TRUE; await due[old];
}
variables due = [id \in Ids |-> FALSE];
process (poller = 1) == instance Poller(ref due[_]) mapping due[_] via Timer;";

const HUB: &str = r"
import LossyLink;
archetype Hub(ref net[_]) variables seen = [id \in 1..4 |-> FALSE]; {
  serve: while (TRUE) { with (id = net[self]) { seen[id] := TRUE; }; };
}
archetype Member(ref net[_]) { greet: net[0] := self; }
variables net = [id \in {0} \cup Ids |-> <<>>], faults = 0;
process (hub = 0) == instance Hub(ref net[_]) mapping net[_] via LossyLink(ref faults);
process (member \in Ids) == instance Member(ref net[_]) mapping net[_] via LossyLink(ref faults);";

const OPEN: (&str, &str) = ("CONSTANT Ids", "\\* @open\nCONSTANT Ids");

/// Returns a project with `block` and the library, after the `edits` to their text.
fn project(block: &str, edits: &[(&str, &str)]) -> Project {
    let head = "---- MODULE M ----\nEXTENDS Naturals, Sequences, TLC\nCONSTANT Ids\nASSUME TRUE";
    let model = format!("{head}\n(* --mpcal M {{{block}\n}} *)\n====");

    let mut files = [model, LIBRARY.to_owned()];
    for (old, new) in edits {
        assert!(files.iter().any(|text| text.contains(old)), "{old}");
        files = files.map(|text| text.replace(old, new));
    }

    let configuration = "SPECIFICATION Spec CONSTANT Ids = {1, 2} CHECK_DEADLOCK FALSE";
    Project::new(&[
        ("M.tla", &files[0]),
        ("Library.tla", &files[1]),
        ("M.cfg", configuration),
    ])
}

#[track_caller]
fn assert_silent(project: &Project) {
    assert_eq!(project.run("check M.tla"), (Some(0), String::new()));
}

#[test]
fn a_valid_use_passes_and_lists_the_assumptions() {
    let valid = project(LOG, &[]);
    assert_silent(&valid);
    for engine in ENGINES {
        valid.expect(engine, 0, "Log: a majority runs");
    }
}

#[test]
fn each_clause_of_a_library_is_checked() {
    let cases = [
        (
            ("log := self;", "log := self; count := log;"),
            "only after the step",
        ),
        (
            ("indices: 0", "indices: 1, 2"),
            "write `log[_]` or `log[_][_]`",
        ),
        (("Empty(Ids)", "Empty({1})"), "wrong initial value"),
        (("ref log, 0", "ref log, ref total"), "sharing `total`"),
    ];
    for (edit, report) in cases {
        project(LOG, &[edit]).expect("check M.tla", 1, report);
    }

    let ends = ("while (TRUE)", "while (count = 0)");
    project(LOG, &[ends]).expect("check M.tla", 0, "warning[early-exit]");

    let hub = (
        "via Log;",
        "via Log; process (hub = 0) == instance Replica(ref log, 0) mapping log via Log;",
    );
    project(LOG, &[OPEN, hub]).expect("check M.tla", 1, "an open set cannot use `Log`");
}

#[test]
fn a_generated_node_may_not_exit_while_others_need_it() {
    let ends = ("while (TRUE)", "while (count = 0)");
    let resource = (
        "  mapping macro Log",
        "  \\* @resource: logs::Log;\n  mapping macro Log",
    );
    for command in ["check M.tla", "verify M.tla"] {
        project(LOG, &[ends, resource]).expect(command, 1, "error[early-exit]");
    }
}

#[test]
fn a_librarys_resource_goes_to_one_mapped_parameter() {
    let resource = (
        "  mapping macro Log",
        "\\* @resource: some::Log;\nmapping macro Log",
    );
    let twice = (
        "ref log, 0) mapping log via Log",
        "ref log, ref log) mapping @1 via Log mapping @2 via Log",
    );
    let reader = ("count := log;", "print count;");

    assert_silent(&project(LOG, &[resource]));
    project(LOG, &[resource, twice, reader]).expect("check M.tla", 0, "resource of `log` twice");

    // A program that binds both parameters can give them one resource.
    assert_silent(&project(LOG, &[twice, reader]));

    let unmapped = ("ref log, 0", "ref log, ref log");
    let by_position = ("mapping log via", "mapping @1 via");
    project(LOG, &[resource, unmapped, by_position, reader]).expect(
        "check M.tla",
        0,
        "split-variable",
    );
}

#[test]
fn a_loss_that_crashes_leave_out_is_reported() {
    let crashes = ("ASSUME TRUE", r"\* @crashes: 1;");
    assert_silent(&project(LOG, &[crashes]));
    for (rule, reason) in [
        ("resets", "reset this whole variable"),
        ("loses", "leave this variable unchanged"),
    ] {
        let model = project(LOG, &[crashes, ("keeps", rule)]);
        let output = model.expect("check M.tla", 0, "a real crash loses state of `Log`");
        assert!(output.contains(reason), "{output}");
        for engine in ENGINES {
            model.expect(engine, 1, "error[unchecked-crash]");
        }
    }
}

#[test]
fn a_reset_of_one_nodes_part_is_checked_without_a_warning() {
    let block = r"
\* @contract
\*   crash: resets;
mapping macro Cache { read { yield $variable; } write { yield $value; } }
\* @durable
archetype Writer(ref cache[_]) { fill: cache[self] := 1; look: assert cache[self] = 1; }
variables cache = [id \in Ids |-> 0];
process (writer \in Ids) == instance Writer(ref cache[_]) mapping cache[_] via Cache;";

    let model = project(block, &[("ASSUME TRUE", r"\* @crashes: 1;")]);
    assert_silent(&model);
    model.expect("verify M.tla", 1, "NodeCrash");
}

#[test]
fn every_engine_evaluates_initial_values() {
    let seeded = (
        "log = Empty(Ids)",
        r"log \in {Empty(Ids), [Empty(Ids) EXCEPT ![2] = <<7>>]}",
    );
    for engine in ENGINES {
        project(LOG, &[seeded]).expect(engine, 1, "error[contract-violation]");
    }
}

#[test]
fn the_initial_value_of_a_standard_link_is_evaluated() {
    let edits = [
        ("net = [", "net = [["),
        ("<<>>], faults", "<<>>] EXCEPT ![0] = 1 :> <<1>>], faults"),
    ];
    project(HUB, &edits).expect("check M.tla", 1, "`net[0]` starts as");
}

#[test]
fn a_build_reports_an_initial_value_that_nodes_ignore() {
    let warnings = |edits: &[(&str, &str)]| {
        let model = project(LOG, edits);
        let compiled = mpcal_build::Config::new().compile_file(model.path("M.tla"));
        compiled.map_or_else(|error| error.to_string(), |compiled| compiled.warnings)
    };
    let seeded = ("Empty(Ids)", "[Empty(Ids) EXCEPT ![2] = <<7>>]");
    let unconfigured = ("ASSUME TRUE", "CONSTANT Other");
    let widened = ("(Ids)", r"(Ids \cup Other)");

    assert!(warnings(&[seeded]).contains("contract-violation"));
    assert!(warnings(&[seeded, unconfigured, widened]).contains("error[unchecked-initial-value]"));
    assert!(!warnings(&[unconfigured, widened]).contains("initial value"));
}

#[test]
fn a_predicate_uses_the_definitions_of_its_library() {
    let edits = [
        ("Empty(Ids)", r"[n \in Ids |-> <<>>]"),
        ("ASSUME TRUE", "Empty(set) == 0"),
    ];
    assert_silent(&project(LOG, &edits));
}

#[test]
fn a_contract_changes_no_generated_code() {
    let start = LIBRARY.find(r"\* @contract").unwrap();
    let contract = &LIBRARY[start..LIBRARY.find("mapping macro").unwrap()];
    let blank = "\n".repeat(contract.lines().count() - 1);

    // `crash: keeps` changes the default number of crashes, which generated code reports to a checker.
    let stated = ("ASSUME TRUE", "ASSUME TRUE\n\\* @crashes: 1;");
    let rust = |edits: &[_]| project(LOG, edits).expect("rust M.tla", 0, "MODEL_HASH");
    assert_eq!(rust(&[stated]), rust(&[stated, (contract, &blank)]));
}

#[test]
fn mistakes_in_a_contract_are_reported() {
    let cases = [
        ("indices: 0;", "indices: 0", "`name: value;`"),
        ("indices: 0", "indices: none", "allowed numbers"),
        ("indices: 0", "indexes: 0", "unknown clause `indexes`"),
        ("indices: 0", "exit: drain", "two `exit` clauses"),
        ("deferred", "defered", "`deferred`"),
        (
            "initial: self",
            "initial: ) self",
            "expected a TLA+ predicate",
        ),
        (
            "= Empty(DOMAIN",
            "= Emptied(DOMAIN",
            "there is no `Emptied`",
        ),
    ];
    for (old, new, report) in cases {
        project(LOG, &[(old, new)]).expect("check M.tla", 1, report);
    }
    project(LOG, &[("@contract", "@contract\n\\*")]).expect("check M.tla", 1, "has no clause");
    for marker in ["@contrct", "@contract:", "@contract\n"] {
        project(LOG, &[("@contract", marker)]).expect("check M.tla", 1, "ignored-annotation");
    }
}

#[test]
fn a_search_reports_equal_computed_indices() {
    let writes = [
        ("due[new] := TRUE;", false),
        ("due[new - 1] := TRUE;", true),
        ("due[new] := TRUE || old := new;", true),
        ("due[old] := TRUE || old := new;", false),
        ("if (new = 1) { due[1] := TRUE; };", false),
        (
            r"either { skip; } or { with (id \in Ids) { due[id] := TRUE; }; };",
            true,
        ),
    ];
    for (write, is_equal) in writes {
        let model = project(TIMERS, &[("due[new] := TRUE;", write)]);
        assert_silent(&model);
        for engine in ENGINES {
            model.expect(
                engine,
                is_equal.into(),
                if is_equal { SAME_INDEX } else { CORRECT },
            );
        }
    }
}

#[test]
fn the_test_of_indices_adds_no_state() {
    project(TIMERS, &[]).expect(ENGINES[0], 0, " 2 distinct");
}

#[test]
fn equal_indices_are_reported_without_the_module_tlc() {
    let edits = [
        (", TLC", ""),
        ("Timer;\n}", "Call(ref faults, {1});\n}"),
        ("Timer", "Call"),
        ("FALSE];", "<<>>], faults = 0;"),
        ("due[old]", r#"due[old + 1].status = "ok""#),
    ];
    let model = project(TIMERS, &edits);
    assert_silent(&model);
    for engine in ENGINES {
        model.expect(engine, 1, SAME_INDEX);
    }
}

#[test]
fn a_members_id_must_be_bounded_or_tested() {
    for loose in [
        "ASSUME TRUE",
        r"ASSUME Ids \subseteq Nat",
        r"ASSUME Ids \subseteq 1..5",
    ] {
        project(HUB, &[OPEN, ("ASSUME TRUE", loose)]).expect("check M.tla", 0, "unchecked-member");
    }

    let remedies = [
        ("ASSUME TRUE", r"ASSUME Ids \subseteq 1..4"),
        (
            "ASSUME TRUE",
            r"ASSUME Ids \subseteq 1..4 /\ Ids \subseteq {1, 2, 3}",
        ),
        ("ASSUME TRUE", r"ASSUME \A n \in Ids : n \in 1..3"),
        (
            "seen[id] := TRUE;",
            r"if (id \in DOMAIN seen) { seen[id] := TRUE; };",
        ),
        ("seen[id] := TRUE;", "seen := (id :> TRUE) @@ seen;"),
    ];
    for remedy in remedies {
        assert_silent(&project(HUB, &[OPEN, remedy]));
    }
}
