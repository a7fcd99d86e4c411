//! The assumptions that the interpreter of archetypes cannot evaluate. TLC, if available, must reach the same verdicts.

use std::fs;

use mpcal_tests::Tools;

use crate::traps::{module, mpcal};

/// Creates a model with `units` below its translation, which extends a module with a constant `N` and with `base`.
fn extending(base: &str, units: &str, config: &str) -> tempfile::TempDir {
    let config = format!("SPECIFICATION Spec {config}");
    let directory = module("process (p = 1) { a: skip; }", units, &config);
    let path = directory.path().join("m.tla");
    let model = fs::read_to_string(&path).unwrap();
    fs::write(path, model.replace("Sequences", "Base")).unwrap();

    let base =
        format!("---- MODULE Base ----\nEXTENDS Sequences, Naturals CONSTANT N\n{base}\n====\n");
    fs::write(directory.path().join("Base.tla"), base).unwrap();
    directory
}

fn an_assumption_decides_the_verdict(tools: Option<&Tools>) {
    let theorem = "THEOREM IsLarge == N > 7 Def == IsLarge";
    let assumed = &format!("{theorem} ASSUME Def");
    for (base, units, location) in [
        (&**assumed, "", "Base.tla:3"),
        (assumed, "ASSUME Def", "m.tla:6"),
        (&format!("{theorem} ASSUME IsLarge"), "", "Base.tla:3"),
        (&format!("{assumed} \\/ TRUE\nASSUME Def"), "", "Base.tla:4"),
        (
            "",
            "ASSUME Cut == \\A id \\in ProcSet : id + 7 < N",
            "m.tla:6",
        ),
    ] {
        for (value, holds) in [(1, false), (9, true)] {
            let directory = extending(base, units, &format!("CONSTANT N = {value}"));
            let (code, output) = mpcal(&directory, "verify");
            let is_refuted =
                output.contains("this assumption is false") && output.contains(location);
            assert_eq!(
                (code == Some(0), is_refuted),
                (holds, !holds),
                "{base} {units}\n{output}"
            );
            assert!(!output.contains("not checked"), "{output}");

            if let Some(tools) = tools {
                assert_eq!(mpcal(&directory, "tla").0, Some(0));
                let output = tools.check(directory.path(), "m.tla", "m.cfg");
                let expected = if holds {
                    "No error has been found"
                } else {
                    " is false"
                };
                assert!(output.contains(expected), "{base} {units}\n{output}");
            }
        }
    }
}
mpcal_tests::test_with_tlc!(an_assumption_decides_the_verdict);

#[test]
fn an_invariant_can_share_an_operator_with_an_assumption() {
    let base = "THEOREM IsLarge == N > 7 Def == IF IsLarge THEN 1 ELSE 2 ASSUME Def > 0";
    for (value, code) in [(1, 0), (9, 1)] {
        let config = format!("CONSTANT N = {value} INVARIANT Inv");
        let directory = extending(base, "Inv == pc[1] = \"Done\" => Def = 2", &config);
        let (found, output) = mpcal(&directory, "verify");
        assert_eq!(found, Some(code), "{output}");
        assert_eq!(output.contains("Inv is violated"), code == 1, "{output}");
    }
}

#[test]
fn an_invariant_can_share_a_use_of_the_translation_with_an_assumption() {
    // The model's own assumptions are optional for the compiler if it extends `Graphs`.
    let units = "Ids == ProcSet ASSUME Ids # {} Inv == Ids = {N}";
    for (value, code) in [(1, 0), (9, 1)] {
        let directory = extending("", units, &format!("CONSTANT N = {value} INVARIANT Inv"));
        let path = directory.path().join("m.tla");
        let model = fs::read_to_string(&path).unwrap();
        fs::write(path, model.replace("Base", "Base, Graphs")).unwrap();

        let (found, output) = mpcal(&directory, "verify");
        assert_eq!(found, Some(code), "{output}");
        assert_eq!(output.contains("Inv is violated"), code == 1, "{output}");
    }
}

#[test]
fn an_assumption_without_a_value_is_an_error() {
    for (base, units, location) in [
        ("ASSUME Head(<<>>) = 2", "", "Base.tla:3"),
        ("", "ASSUME \\A n : n = n", "m.tla:6"),
        (
            "THEOREM IsSmall == N < 7 ASSUME IsSmall\nASSUME Head(<<>>) = 2",
            "",
            "Base.tla:4",
        ),
    ] {
        let directory = extending(base, units, "CONSTANT N = 1");
        for command in ["verify", "verify --as-tla"] {
            let (code, output) = mpcal(&directory, command);
            assert!(code == Some(1) && output.contains(location), "{output}");
        }
    }
}
