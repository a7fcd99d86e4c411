//! Tests of the reach of overrides. The expected values are those of TLC 2.15.

use super::module;
use crate::project::Project;

/// The value of every definition as it is written.
const WRITTEN: &str = "1001";
/// The value of every replacement.
const REPLACED: &str = "7007";

const MODULES: [(&str, &str); 7] = [
    ("Sizes", "Size == 1001  Inner == Size"),
    ("Frames", "EXTENDS Sizes  Length == Size"),
    ("Prices", "CONSTANT Base  Fee == 1001  Price == Fee"),
    ("Hidden", "LOCAL Limit == 1001  Batch == Limit"),
    ("Private", "LOCAL INSTANCE Sizes  Copy == Size"),
    (
        "Lengths",
        "LOCAL INSTANCE Sequences  Apply(F(_)) == F(<<1001>>)\nFirst == Head(<<1001>>)  Passed == Apply(Head)",
    ),
    (
        "Lifted",
        "Twice(F(_)) == F(F(0))\nCapped == LET Limit == 1001  G(n) == Limit IN Twice(LAMBDA m : G(m))",
    ),
];

/// The start of a module, an expression, an entry, and the value for TLC. Matching by name would give the other.
const DIFFERENCES: [(&str, &str, &str, &str); 10] = [
    (
        "EXTENDS Hidden CONSTANT Limit",
        "Batch",
        "Limit = 7007",
        WRITTEN,
    ),
    (
        "EXTENDS Lifted CONSTANT Limit",
        "Capped",
        "Limit = 7007",
        WRITTEN,
    ),
    (
        "EXTENDS Sizes I == INSTANCE Sizes",
        "I!Size",
        "Size <- New",
        WRITTEN,
    ),
    ("EXTENDS Sizes, Private", "Copy", "Size <- New", WRITTEN),
    ("LOCAL INSTANCE Sizes", "Inner", "Size = 7007", WRITTEN),
    (
        "INSTANCE Prices WITH Base <- 1",
        "Price",
        "Fee <- New",
        WRITTEN,
    ),
    (
        "INSTANCE Sizes I == INSTANCE Frames",
        "I!Length",
        "Size <- New",
        REPLACED,
    ),
    (
        "INSTANCE Sizes I == INSTANCE Frames",
        "I!Length",
        "Size = 7007",
        REPLACED,
    ),
    (
        "EXTENDS Sequences, Lengths",
        "First",
        "Head <- NewOf",
        WRITTEN,
    ),
    (
        "EXTENDS Sequences, Lengths",
        "Passed",
        "Head <- NewOf",
        WRITTEN,
    ),
];

/// Returns a model whose counterexample shows the value of `expression`.
fn project(start: &str, expression: &str, entry: &str) -> Project {
    let model = format!(
        "{start}\nNew == 7007\nNewOf(s) == 7007
(* --mpcal M {{
  archetype A(ref out) {{ a: out := {expression}; }}
  variables x = 0;
  process (p = 1) == instance A(ref x);
}} *)
Inv == x = 0"
    );
    let configuration = format!("SPECIFICATION Spec INVARIANT Inv CONSTANT {entry}");
    let project = Project::new(&[("M.tla", &module("M", &model)), ("M.cfg", &configuration)]);
    for (name, text) in MODULES {
        std::fs::write(project.path(&format!("{name}.tla")), module(name, text)).unwrap();
    }
    project
}

#[track_caller]
fn assert_checked(project: &Project, value: &str) {
    for command in ["verify M.tla", "verify --as-tla M.tla"] {
        let output = project.expect(command, 1, &format!("x = {value}"));
        assert!(!output.contains("override-reach"), "{output}");
        assert!(!output.contains("note:"), "{output}");
    }
}

/// Returns `true` if the generated Rust has the replacement.
fn compiles_replacement(project: &Project) -> bool {
    project.expect("rust --deny strict --output M.rs M.tla", 0, "");
    let code = std::fs::read_to_string(project.path("M.rs")).unwrap();

    // The configured value of a constant is in the code whether or not a step uses it.
    let mut lines = code
        .lines()
        .filter(|line| !line.contains("limit: ") && !line.contains("//"));
    lines.any(|line| line.contains(REPLACED))
}

#[test]
fn generated_code_has_what_is_checked() {
    for (start, expression, entry, value) in DIFFERENCES {
        let project = project(start, expression, entry);

        assert_checked(&project, value);
        assert_eq!(
            compiles_replacement(&project),
            value == REPLACED,
            "{expression}"
        );
    }
}

#[test]
fn an_entry_reaches_the_uses_inside_a_module() {
    for (start, expression, entry, value) in [
        (
            "EXTENDS Sizes I == INSTANCE Sizes",
            "I!Inner",
            "Size <- New",
            REPLACED,
        ),
        (
            "INSTANCE Prices WITH Base <- 1",
            "Price",
            "Fee <- [Prices]New",
            REPLACED,
        ),
        (
            "EXTENDS Sequences, Lengths",
            "First",
            "Head <- [Lengths]NewOf",
            REPLACED,
        ),
        (
            "EXTENDS Sequences",
            "Head(<<1001>>)",
            "Head = [Sequences]7007",
            WRITTEN,
        ),
    ] {
        assert_checked(&project(start, expression, entry), value);
    }
}

#[test]
fn a_value_replaces_a_definition_that_reads_a_variable() {
    let model = "(* --mpcal M { variables x = 0, y = 1001; define { Y == y } { a: x := Y } } *)\nInv == x = 0";
    let project = Project::new(&[
        ("M.tla", &module("M", model)),
        ("M.cfg", "INVARIANT Inv CONSTANT Y = 7007"),
    ]);

    assert_checked(&project, REPLACED);
}

#[test]
fn an_imported_library_is_no_module_of_the_specification() {
    let library = "Size == 1001\n(* --mpcal L { macro fill(to) { to := Size; } } *)";
    let model =
        "(* --mpcal M { import fill from L; variables x = 0; { a: fill(x) } } *)\nInv == x = 0";
    let project = Project::new(&[
        ("L.tla", &module("L", library)),
        ("M.tla", &module("M", model)),
        ("M.cfg", "INVARIANT Inv CONSTANT Size = [L]7007"),
    ]);

    assert_checked(&project, WRITTEN);
    project.expect("verify M.tla", 1, "uses no module `L`");
}

#[test]
fn a_wrapper_cannot_override_a_local_definition_of_the_model() {
    let project = project("LOCAL Limit == 1001", "Limit", "Limit = 7007");
    std::fs::write(project.path("MC.tla"), module("MC", "EXTENDS M")).unwrap();

    project.expect("verify --config M.cfg MC.tla", 1, "x = 1001");
}

#[test]
fn an_entry_for_one_instance_reaches_generated_code() {
    let start = "I == INSTANCE Sizes J == INSTANCE Sizes P == INSTANCE Prices WITH Base <- 1";
    for (expression, entry, value) in [
        ("I!Size", "I!Size <- New", REPLACED),
        ("I!Size", "I!Size = 7007", REPLACED),
        ("P!Fee", "P!Fee <- New", REPLACED),
        ("J!Size", "I!Size <- New", WRITTEN),
        ("I!Inner", "I!Size <- New", WRITTEN),
        ("P!Price", "P!Fee <- New", WRITTEN),
    ] {
        let project = project(start, expression, entry);

        project.expect("verify M.tla", 1, &format!("x = {value}"));
        let is_replaced = compiles_replacement(&project);
        assert_eq!(is_replaced, value == REPLACED, "{expression}, {entry}");
    }
}

#[test]
fn an_entry_that_a_node_would_ignore_is_an_error() {
    let start =
        "EXTENDS Naturals I(base) == INSTANCE Prices WITH Base <- base Zero(a) == 0 Old == 1001";
    for (expression, entry) in [("I(1)!Fee", "I!Fee <- Zero"), ("Old", "Old <- Missing")] {
        project(start, expression, entry).expect("rust M.tla", 1, "error[override-reach]");
        project(start, expression, entry).expect("verify M.tla", 1, "error");
        project(start, "0", entry).expect("rust M.tla", 0, "");
    }
}
