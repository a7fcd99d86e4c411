//! Tests of `mpcal-build verify` on a root module that extends or instantiates the model, including nested temporal
//! formulas and refinement.

use std::fs;
use std::path::Path;

use mpcal_test_support::{CommandExt, OutputExt};
use mpcal_tests::tier::{is_nightly, is_sampled};
use mpcal_tests::{Tools, copy_of_models, fixtures, mpcal_build};

/// The properties that TLC 2.15 cannot check, because it accepts only constants as arguments of a temporal formula.
const BEYOND_TLC: [&str; 3] = ["HoldsPassed", "FailsPassed", "FailsEither"];

/// Runs the command in `directory` and returns its exit code and output.
fn mpcal(directory: &Path, arguments: &str) -> (Option<i32>, String) {
    mpcal_build(arguments).run_in(directory).code_and_text()
}

/// Asserts that the given properties of `MC.tla` hold, or that they are violated if `holds` is `false`.
#[track_caller]
fn check(tools: Option<&Tools>, directory: &Path, properties: &str, holds: bool) {
    let config =
        format!("SPECIFICATION Spec\nCONSTANT Top <- Three Bound = 2\nPROPERTIES {properties}\n");
    expect(tools, directory, "MC", &config, holds);
}

/// Asserts that `verify`, and TLC if it is available, reach the verdict `holds` for a module and configuration.
#[track_caller]
fn expect(tools: Option<&Tools>, directory: &Path, module: &str, config: &str, holds: bool) {
    fs::write(directory.join(module).with_extension("cfg"), config)
        .expect("the file can be written");
    let tools = tools.filter(|_| BEYOND_TLC.iter().all(|name| !config.contains(name)));
    for command in std::iter::once("verify").chain(tools.map(|_| "tlc")) {
        let (code, output) = mpcal(directory, &format!("{command} {module}.tla"));
        assert_eq!(
            (code, output.contains("violated")),
            (Some(i32::from(!holds)), !holds),
            "{command}, {config}: {output}"
        );
    }
}

fn replace(file: &Path, old: &str, new: &str) {
    fs::write(
        file,
        fs::read_to_string(file)
            .expect("the file can be read")
            .replace(old, new),
    )
    .expect("the file can be written");
}

fn properties_have_the_verdicts_of_tlc(tools: Option<&Tools>) {
    let directory = copy_of_models(&fixtures("extended"));
    let module =
        fs::read_to_string(directory.path().join("MC.tla")).expect("the fixture can be read");
    let named = |start| {
        module
            .split_whitespace()
            .filter(|word| word.starts_with(start))
            .collect::<Vec<_>>()
    };
    let (alone, together): (Vec<_>, Vec<_>) = named("Holds")
        .into_iter()
        .partition(|name| BEYOND_TLC.contains(name));
    alone
        .into_iter()
        .chain([&*together.join(" ")])
        .for_each(|names| check(tools, directory.path(), names, true));
    for (index, name) in named("Fails").into_iter().enumerate() {
        check(
            tools.filter(|_| is_nightly() || index == 0),
            directory.path(),
            name,
            false,
        );
    }
}
mpcal_tests::test_with_tlc!(properties_have_the_verdicts_of_tlc);

fn an_instance_of_the_model_has_the_verdicts_of_tlc(tools: Option<&Tools>) {
    let directory = copy_of_models(&fixtures("extended"));
    let cases = [
        ("SPECIFICATION Spec INVARIANT StaysOn", false),
        ("SPECIFICATION Even INVARIANT StaysOn", true),
        ("INIT EvenInit NEXT Next INVARIANT StaysOn", true),
        (
            "CONSTANT Top = 5 SPECIFICATION Even INVARIANT StaysOn",
            false,
        ),
        ("SPECIFICATION Lazy PROPERTY Finishes", true),
        ("SPECIFICATION Lazy PROPERTY Starts", false),
        ("SPECIFICATION Dizzy PROPERTY Finishes", false),
        ("SPECIFICATION Dizzy PROPERTY Starts", true),
    ];
    for (index, (settings, holds)) in cases.into_iter().enumerate() {
        let tools = tools.filter(|_| is_sampled(index, 4));
        expect(
            tools,
            directory.path(),
            "Tall",
            &format!("CONSTANT Climbers = {{1, 2}}\n{settings}\n"),
            holds,
        );
    }
}
mpcal_tests::test_with_tlc!(an_instance_of_the_model_has_the_verdicts_of_tlc);

fn one_model_refines_the_translation_of_another(tools: Option<&Tools>) {
    let directory = copy_of_models(&fixtures("extended"));
    assert_eq!(mpcal(directory.path(), "tla leap.tla").0, Some(0));
    for reach in [2, 3] {
        let config =
            format!("SPECIFICATION Spec\nCONSTANTS Top = 3 Reach = {reach}\nPROPERTY Leaps\n");
        expect(
            tools.filter(|_| is_nightly() || reach == 3),
            directory.path(),
            "Refines",
            &config,
            reach == 3,
        );
    }
}
mpcal_tests::test_with_tlc!(one_model_refines_the_translation_of_another);

#[test]
fn an_instance_that_would_be_misread_is_translated_or_reported() {
    for (old, new, expected_code, expected) in [
        (
            "rung <- rung",
            "rung <- rung + 1",
            1,
            "`rung` is used before the initial predicate gives it a value",
        ),
        ("rung <- rung", "Top <- Top + 1", 0, " 8 distinct"),
        (
            "rung <- rung",
            "Climbers <- Climbers \\cup {3}",
            0,
            " 19 distinct",
        ),
        ("<<rung, pc,", "<<rung,", 0, " 7 distinct"),
        (
            "Top == 6",
            "Top == 6 defaultInitValue == 0",
            0,
            " 7 distinct",
        ),
        ("Top == 6", "Top(n) == 6", 1, "the constant takes"),
        (
            "Climbers = {1}",
            "Climbers = {1} Ground = 1",
            1,
            "TLC would ignore",
        ),
        ("rung # 1", "rung = 9", 1, "no initial state"),
        ("rung # 1", "<>(rung = 1)", 0, " 13 distinct"),
    ] {
        let directory = copy_of_models(&fixtures("extended"));
        fs::write(
            directory.path().join("Tall.cfg"),
            "CONSTANT Climbers = {1} SPECIFICATION Even",
        )
        .expect("the file can be written");
        ["Tall.tla", "Tall.cfg"]
            .iter()
            .for_each(|file| replace(&directory.path().join(file), old, new));
        let (code, output) = mpcal(directory.path(), "verify Tall.tla");
        assert!(
            code == Some(expected_code) && output.contains(expected),
            "{new}: {output}"
        );
    }
}

/// Each of these inputs would pass if the checker misread it and checked something else.
#[test]
fn a_root_module_that_would_be_misread_is_reported() {
    for (units, expected) in [
        (
            "\\* BEGIN TRANSLATION\n\\* END TRANSLATION\nP == TRUE",
            "error[no-block]",
        ),
        ("VARIABLE y\nP == TRUE", "gives no value to `y`"),
        ("I == INSTANCE translated\nP == I!HasFirst", "P is violated"),
        (
            "I == INSTANCE leap WITH Reach <- 1\nP == I!Spec",
            "there is no substitution for `height`",
        ),
        (
            "Q == LET I == INSTANCE translated WITH x <- x + 5 IN I!Small\nP == []Q",
            "P is violated",
        ),
        (
            "I == INSTANCE bounds WITH y <- 1\nP == TRUE",
            "module `bounds` declares no `y`",
        ),
        ("Given == <>(x = 3)\nP == Given", "P is violated"),
    ] {
        let directory = copy_of_models(&fixtures("extended"));
        let write = |file, text: &str| {
            fs::write(directory.path().join(file), text).expect("the file can be written")
        };
        write(
            "MC.tla",
            &format!("---- MODULE MC ----\nEXTENDS climb\n{units}\n====\n"),
        );
        write("MC.cfg", "CONSTANTS Top = 3 Given = FALSE\nPROPERTY P\n");
        let (code, output) = mpcal(directory.path(), "verify MC.tla");
        assert!(
            code == Some(1) && output.contains(expected),
            "{units}: {output}"
        );
    }
}

fn a_stale_separate_translation_is_not_used(tools: Option<&Tools>) {
    let directory = copy_of_models(&fixtures("extended"));
    assert_eq!(
        mpcal(directory.path(), "tla climb.tla --separate System").0,
        Some(0)
    );
    replace(
        &directory.path().join("MC.tla"),
        "EXTENDS climb",
        "EXTENDS System",
    );
    check(
        tools.filter(|_| is_nightly()),
        directory.path(),
        "HoldsImplied",
        true,
    );
    replace(&directory.path().join("climb.tla"), "x + 1", "x + 2");
    check(tools, directory.path(), "HoldsImplied", false);
}
mpcal_tests::test_with_tlc!(a_stale_separate_translation_is_not_used);
