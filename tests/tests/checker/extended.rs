//! A module that extends the model is checked in its place, with nested temporal formulas and refinement.

use std::fs;
use std::path::Path;
use std::process::Command;

use mpcal_tests::{copy_of_models, fixtures, text, Tools};

/// TLC 2.15 takes only constants as arguments of a temporal formula.
const BEYOND_TLC: [&str; 3] = ["HoldsPassed", "FailsPassed", "FailsEither"];

/// The exit code of the command, and what it prints.
fn mpcal(directory: &Path, arguments: &str) -> (Option<i32>, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_mpcal")).args(arguments.split(' ')).current_dir(directory).output();
    let output = output.expect("the command runs");
    (output.status.code(), text(&output))
}

/// Expects a verdict of `verify`, and of TLC if it is there.
#[track_caller]
fn check(directory: &Path, properties: &str, holds: bool) {
    let config = format!("SPECIFICATION Spec\nCONSTANT Top <- Three Bound = 2\nPROPERTIES {properties}\n");
    fs::write(directory.join("MC.cfg"), config).expect("it can be written");
    let tools = Tools::find("extended").filter(|_| !BEYOND_TLC.contains(&properties));
    for command in std::iter::once("verify MC.tla").chain(tools.map(|_| "tlc MC.tla")) {
        let (code, said) = mpcal(directory, command);
        assert_eq!(
            (code, said.contains("violated")),
            (Some(i32::from(!holds)), !holds),
            "{command}, {properties}: {said}"
        );
    }
}

fn replace(file: &Path, old: &str, new: &str) {
    fs::write(file, fs::read_to_string(file).expect("it is there").replace(old, new)).expect("it can be written");
}

#[test]
fn properties_have_the_verdicts_of_tlc() {
    let directory = copy_of_models(&fixtures("extended"));
    let module = fs::read_to_string(directory.path().join("MC.tla")).expect("it is there");
    let named = |start| module.split_whitespace().filter(|word| word.starts_with(start)).collect::<Vec<_>>();
    let (alone, together): (Vec<_>, Vec<_>) = named("Holds").into_iter().partition(|name| BEYOND_TLC.contains(name));
    alone.into_iter().chain([&*together.join(" ")]).for_each(|names| check(directory.path(), names, true));
    named("Fails").iter().for_each(|name| check(directory.path(), name, false));
}

/// Each of these would otherwise pass, as a check of something else.
#[test]
fn what_would_be_misread_is_reported() {
    for (units, expected) in [
        ("\\* BEGIN TRANSLATION\n\\* END TRANSLATION\nP == TRUE", "error[no-block]"),
        ("VARIABLE y\nP == TRUE", "`y` is not a variable of the model"),
        ("I == INSTANCE translated\nP == I!HasFirst", "`ProcSet` is not known here"),
        ("I == INSTANCE bounds WITH y <- 1\nP == TRUE", "module `bounds` declares no `y`"),
        ("Given == <>(x = 3)\nP == Given", "P is violated"),
    ] {
        let directory = copy_of_models(&fixtures("extended"));
        let write = |file, text: &str| fs::write(directory.path().join(file), text).expect("it can be written");
        write("MC.tla", &format!("---- MODULE MC ----\nEXTENDS climb\n{units}\n====\n"));
        write("MC.cfg", "CONSTANTS Top = 3 Given = FALSE\nPROPERTY P\n");
        let (code, said) = mpcal(directory.path(), "verify MC.tla");
        assert!(code == Some(1) && said.contains(expected), "{units}: {said}");
    }
}

#[test]
fn a_stale_separate_translation_is_not_what_is_checked() {
    let directory = copy_of_models(&fixtures("extended"));
    assert_eq!(mpcal(directory.path(), "tla climb.tla --separate System").0, Some(0));
    replace(&directory.path().join("MC.tla"), "EXTENDS climb", "EXTENDS System");
    check(directory.path(), "HoldsImplied", true);
    replace(&directory.path().join("climb.tla"), "x + 1", "x + 2");
    check(directory.path(), "HoldsImplied", false);
}
