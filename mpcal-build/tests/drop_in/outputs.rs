//! Tests that no output flag replaces an input, and that a failed write is never a success.

use std::fs;

use mpcal_test_support::{CommandExt, mpcal_build};

use crate::project::Project;

const MODULE: &str = r#"---- MODULE M ----
EXTENDS Naturals, Json, TLC, Base
VARIABLE x
Init == x = 0
Next == PrintT(x) /\ x' = JsonDeserialize(IF x = 0 THEN "data.json" ELSE "data.dump")[1]
===="#;

const FILES: [(&str, &str); 7] = [
    ("M.tla", MODULE),
    ("Base.tla", "---- MODULE Base ----\n===="),
    ("M.cfg", "INIT Init NEXT Next"),
    ("settings", "INIT Init NEXT Next"),
    ("data.json", "[1]"),
    ("data.dump", "[0]"),
    ("A.mpcal", "--mpcal A { variables c = 0; { l: c := 1 } }"),
];

#[test]
fn no_output_replaces_an_input() {
    let project = Project::new(&FILES);
    fs::hard_link(project.path("Base.tla"), project.path("link")).unwrap();

    for input in ["M.tla", "./settings", "link", "data.json"] {
        for flag in ["--dump", "--itf", "--graph", "--html"] {
            project.expect(
                &format!("verify --config settings {flag} {input} M.tla"),
                2,
                "must not replace",
            );
        }
        for flag in ["-userFile", "-dumpTrace json"] {
            project.expect(
                &format!("--config settings as-tlc {flag} {input} M"),
                255,
                "must not replace",
            );
        }
    }
    project.expect("as-tlc -dump data M", 255, "must not replace");
    project.expect(
        "as-tlc -inv x=0 -teSpecOutDir Base.tla M",
        12,
        "must not replace",
    );
    project.expect("rust --output A.mpcal A.mpcal", 2, "must not replace");
    project.expect("verify --test A.mpcal A.mpcal", 2, "must not replace");
    project.expect(
        "trace check --itf data.json A.mpcal data.json",
        2,
        "must not replace",
    );
    project.expect("verify --dump out --itf ./out M.tla", 2, "two flags");

    for (name, text) in FILES {
        assert_eq!(fs::read_to_string(project.path(name)).unwrap(), text);
    }
    assert_eq!(
        fs::read_dir(project.path("")).unwrap().count(),
        FILES.len() + 1
    );
}

#[test]
fn an_output_replaces_an_earlier_output() {
    let project = Project::new(&FILES);
    let read = |name| fs::read_to_string(project.path(name)).unwrap();
    fs::write(project.path("old.dump"), "outdated").unwrap();

    project.expect("as-tlc -dump old -dump dot,snapshot g.dot M", 0, "");
    assert!(read("old.dump").starts_with("State 1"));
    assert_eq!(read("g.dot"), read("g_snapshot.dot"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs /dev/full")]
fn a_failed_write_is_not_a_success() {
    let project = Project::new(&FILES);
    project.expect("as-tlc -userFile /dev/full M", 255, "No space left");
    project.expect(
        "as-tlc -continue -inv x=0 -dumpTrace tlc /dev/full M",
        255,
        "No space left",
    );
    project.expect("verify --dump /dev/full M.tla", 2, "No space left");

    for (arguments, code) in [("as-tlc M", 255), ("verify M.tla", 2), ("--help", 2)] {
        let full = fs::OpenOptions::new()
            .write(true)
            .open("/dev/full")
            .unwrap();
        let output = mpcal_build(arguments).stdout(full).run_in(project.path(""));
        assert_eq!(output.status.code(), Some(code), "{arguments}");
    }
}

#[test]
fn no_dump_holds_a_shortened_value() {
    let module = r"---- MODULE M ----
EXTENDS Naturals
VARIABLE x
Wide(part) == [k \in 1..100 |-> part]
Init == x = Wide(Wide(Wide(0)))
Next == UNCHANGED x
====";

    for (flags, code) in [
        ("verify --dump", 2),
        ("verify --graph", 2),
        ("as-tlc -dump", 255),
        ("as-tlc -dump dot", 255),
    ] {
        let project = Project::new(&[("M.tla", module), ("M.cfg", "INIT Init NEXT Next")]);
        project.expect(
            &format!("{flags} out M.tla"),
            code,
            "the value of x is too large to export",
        );
    }
}

#[test]
#[cfg(unix)]
fn a_snapshot_exists_during_the_search_and_has_no_effects() {
    let module = r#"---- MODULE M ----
EXTENDS Naturals, TLC, IOUtils
VARIABLE x
ASSUME TLCSet(1, 0)
Init == x = 0 /\ TLCSet(1, TLCGet(1) + 1)
Next == x' = 1 - x
Inv == TLCGet(1) = 1 /\ (x = 1 => IOExec(<<"cp", "g_snapshot.dot", "seen">>).exitValue = 0)
===="#;
    let project = Project::new(&[
        ("M.tla", module),
        ("M.cfg", "INIT Init NEXT Next INVARIANT Inv"),
    ]);
    project.expect("as-tlc --allow-commands -dump dot,snapshot g.dot M", 0, "");

    let seen = fs::read_to_string(project.path("seen")).unwrap();
    assert!(seen.contains("x = 0") && seen.ends_with("}\n}\n"), "{seen}");
}
