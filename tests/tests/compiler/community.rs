//! Tests of the built-in CommunityModules against `fixtures/community/values.txt`, a table of the values that TLC's
//! Java overrides compute.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use mpcal_test_support::CommandExt;
use mpcal_tests::expressions::NAMES;
use mpcal_tests::tier::sample;
use mpcal_tests::{Tools, fixtures, fuzz, mpcal_build, required_path, root};

const MODULES: &[&str] = &[
    "SequencesExt",
    "FiniteSetsExt",
    "Functions",
    "Folds",
    "BagsExt",
    "Bitwise",
];

/// Returns the table's expressions and the expected value of each, which is `error` if evaluation fails.
fn table() -> (Vec<String>, Vec<String>) {
    let text =
        fs::read_to_string(fixtures("community").join("values.txt")).expect("the fixture exists");
    let rows = text
        .lines()
        .skip(1)
        .map(|line| line.split_once("  ==>  ").expect("each line has a value"));
    rows.map(|(expression, value)| (expression.to_owned(), value.to_owned()))
        .unzip()
}

#[track_caller]
fn expect_table(evaluate: impl FnOnce(&[String]) -> Vec<Result<String, String>>) {
    let (expressions, values) = table();
    let found = evaluate(&expressions);
    assert_eq!(found.len(), values.len());
    let rows = expressions.iter().zip(&values).zip(found);
    let wrong: Vec<_> = rows
        .filter(|((_, value), found)| found.as_deref().unwrap_or("error") != *value)
        .map(|((expression, value), found)| format!("{expression} is {found:?}, not {value}"))
        .collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn built_in_modules() -> std::path::PathBuf {
    root().join("mpcal-compiler/src/front/community")
}

fn expect_table_from_tlc(tools: &Tools, directory: &Path) {
    expect_table(|expressions| tools.evaluate(NAMES, Some((directory, MODULES)), expressions));
}

#[test]
fn the_table_covers_every_operator() {
    let expressions = table().0.join("\n");
    let used: BTreeSet<_> = expressions.split(|c: char| !c.is_alphanumeric()).collect();
    for module in MODULES {
        let text = fs::read_to_string(built_in_modules().join(format!("{module}.tla"))).unwrap();
        let names = text
            .lines()
            .filter_map(|line| Some(line.split_once('(')?.0));
        for name in names.filter(|name| name.chars().all(char::is_alphanumeric)) {
            assert!(
                used.contains(name),
                "values.txt has no line for {module}!{name}"
            );
        }
    }
}

#[test]
fn the_interpreter_computes_the_values_of_the_overrides() {
    expect_table(|expressions| {
        expressions
            .iter()
            .map(|text| fuzz::interpreted(MODULES, text))
            .collect()
    });
}

/// Covers the operators whose Java override differs from their published definition or evaluates fewer operands.
#[test]
fn generated_rust_computes_the_values_of_the_overrides() {
    let (expressions, values) = table();
    let is_covered = |text: &str| {
        ["Fold", "ReduceSet", "Select", "Anti", "IsPrefix", "(-"]
            .iter()
            .any(|p| text.starts_with(p))
    };
    let rows = (2..)
        .zip(expressions.iter().zip(&values))
        .filter(|(_, (text, value))| is_covered(text) && *value != "error");
    let tests: Vec<_> = sample(rows, 16)
        .into_iter()
        .map(|(line, (text, value))| format!("IF ({text}) = {value} THEN 0 ELSE {line}"))
        .collect();
    let wrong_lines =
        fuzz::evaluate_compiled(MODULES, &[format!("{{{}}} \\ {{0}}", tests.join(", "))]);
    assert_eq!(wrong_lines, [Ok("{}".to_owned())]);
}

/// `mpcal-build tlc` passes the built-in definitions to TLC if it finds no other copy of the modules.
#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_computes_the_same_values_from_the_built_in_definitions() {
    expect_table_from_tlc(&Tools::get(), &built_in_modules());
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn the_tlc_command_supplies_the_built_in_modules() {
    let directory = tempfile::tempdir().unwrap();
    // Use a copy of the jar, because TLC also loads a `CommunityModules.jar` from the directory of its own jar.
    fs::copy(
        required_path("TLA2TOOLS_JAR"),
        directory.path().join("tools.jar"),
    )
    .unwrap();
    let model = "---- MODULE M ----\nEXTENDS SequencesExt\n\
        (* --mpcal M { variables last = 0; { a: last := FoldSeq(LAMBDA w, acc : w, 0, <<1, 2>>) } } *)\n\
        \\* BEGIN TRANSLATION\n\\* END TRANSLATION\nInv == last # 2\n====\n";
    fs::write(directory.path().join("M.tla"), model).unwrap();
    fs::write(
        directory.path().join("M.cfg"),
        "SPECIFICATION Spec INVARIANT Inv",
    )
    .unwrap();
    let output = mpcal_build("tlc --tlc-jar tools.jar M.tla").run_in(&directory);
    let text = mpcal_tests::text(&output);
    assert!(
        output.status.code() == Some(1) && text.contains("Inv") && text.contains("last = 2"),
        "{text}"
    );
}

/// `TLA2TOOLS_JAR` must name a version of TLC that can load the overrides. TLC 2.15 cannot.
#[test]
#[ignore = "needs COMMUNITY_MODULES and COMMUNITY_MODULES_JAR: cargo xtask corpus"]
fn the_overrides_compute_the_values_of_the_table() {
    let tools = Tools::get().with_jar(&required_path("COMMUNITY_MODULES_JAR"));
    expect_table_from_tlc(&tools, &required_path("COMMUNITY_MODULES"));
}
