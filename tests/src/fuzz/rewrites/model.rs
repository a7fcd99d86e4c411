//! The model that holds many cases: each case is a label, and each process has other values in its variables.

use std::fmt::Write;

use mpcal_compiler::{Compilation, Options, Source};

/// The number of processes.
const INPUT_COUNT: usize = 120;

/// The number of processes of a model with the [`LARGE`] variables, on which the interpreter is slow.
const LARGE_INPUT_COUNT: usize = 24;

/// The variables that are large enough for an index. A model has them only if one of its steps does.
pub(super) const LARGE: [&str; 2] = ["jobs", "leases"];

/// The variables, each with its possible values. They include empty collections, absent keys, zeros and ties.
const VARIABLES: [(&str, &[&str]); 19] = [
    ("k", &["-1", "0", "1", "2", "3", "4", "6"]),
    ("j", &["0", "1", "2", "3", "5"]),
    (
        "s",
        &["{}", "{2}", "{1, 2, 3}", "{-1, 0, 2, 5}", "{1, 3, 4, 6}"],
    ),
    ("t", &["{}", "{0}", "{1, 2}", "{2, 3, 4}"]),
    (
        "f",
        &[
            r"[e \in {} |-> 0]",
            "2 :> 3",
            r"[e \in {1, 2, 3} |-> 4 - e]",
            r"[e \in {0, 2, 3, 5} |-> e % 2]",
            r"[e \in -1..6 |-> e % 3]",
        ],
    ),
    (
        "g",
        &[r"[e \in {} |-> 0]", "2 :> 2", r"[e \in -1..6 |-> e \div 2]"],
    ),
    (
        "q",
        &[
            "<<>>",
            "<<2>>",
            "<<1, 2, 3>>",
            "<<2, 0, 2, 1>>",
            "<<3, 1, 1, 4, 0, 2>>",
        ],
    ),
    ("r", &["<<>>", "<<2>>", "<<1, 2>>", "<<2, 1>>"]),
    (
        "bag",
        &[
            r"[e \in {} |-> 1]",
            "2 :> 1",
            r"[e \in {0, 1, 3} |-> e + 1]",
        ],
    ),
    (
        "pairs",
        &[
            "{}",
            "{<<2, 1>>}",
            r"{1, 3} \X {1, 2}",
            "{<<0, 5>>, <<2, 0>>, <<2, 3>>, <<4, 0>>}",
        ],
    ),
    (
        "rows",
        &[
            "{}",
            "[rank : {1, 2}, id : {1, 3}]",
            r"{[rank |-> e % 3, id |-> e \div 2] : e \in 1..6}",
        ],
    ),
    ("option", &["Nil", "1", "2"]),
    ("mixed", &["{}", "{Nil}", "{2}", "{Nil, 1, 2, 3}"]),
    (
        "slots",
        &[
            r"[e \in {} |-> Nil]",
            "2 :> 3",
            r"[e \in 0..3 |-> IF e = 1 THEN Nil ELSE e]",
        ],
    ),
    ("marks", &["2 :> 3", r#"[e \in 0..3 |-> "none"]"#]),
    ("name", &[r#""a""#, r#""b""#, "ToString(1)"]),
    (
        "store",
        &["<<>>", "name :> 1", r#"[e \in {"c", "b", name} |-> 2]"#],
    ),
    (
        "jobs",
        &["{}", "Jobs(5, 7)", "Jobs(70, 3)", "Jobs(139, 139)"],
    ),
    (
        "leases",
        &[
            r"[e \in 0..135 |-> Job(e, 5, 7)]",
            r"[e \in 0..135 |-> Job(e, 139, 139)]",
        ],
    ),
];

/// Compiles a model whose first step chooses one of the labels `case0`, `case1` and so on.
pub(super) fn compile(steps: &[&str]) -> Compilation {
    let is_large = LARGE.iter().any(|name| steps.concat().contains(name));
    let input_count = if is_large {
        LARGE_INPUT_COUNT
    } else {
        INPUT_COUNT
    };

    let mut variables = String::new();
    let declared = VARIABLES
        .iter()
        .filter(|(name, _)| is_large || !LARGE.contains(name));
    for ((name, values), position) in declared.zip(1..) {
        // A quadratic hash keeps the variables' choices apart.
        let hash = format!("((self * (self + 31) * {}) % 1009)", position * 37);
        let arms = values
            .iter()
            .enumerate()
            .map(|(index, value)| format!("c = {index} -> ({value})"));
        let arms = Vec::from_iter(arms).join(" [] ");
        let _ = writeln!(
            variables,
            "    {name} = (LET c == {hash} % {} IN CASE {arms});",
            values.len()
        );
    }

    let mut jumps = String::new();
    let mut labels = String::new();
    for (index, step) in steps.iter().enumerate() {
        let _ = write!(jumps, "{{ goto case{index}; }} or ");
        let _ = writeln!(labels, "    case{index}: {step}; goto Done;");
    }

    let operators = include_str!("operators.txt");
    let text = format!(
        r#"---- MODULE m ----
EXTENDS Integers, Sequences, FiniteSets, TLC, Bags, BagsExt, Bitwise, FiniteSetsExt, Folds, Functions, SequencesExt, TLCExt
CONSTANT Nil
{operators}
(* --mpcal m {{
  archetype A(ref out) variables
{variables}    table = [e \in 0..3 |-> e];
  {{
    start: either {jumps}{{ await FALSE; }};
{labels}  }}
  variables out = ToString(-99);
  process (worker \in 1..{input_count}) == instance A(ref out);
}} *)
===="#
    );

    let options = Options {
        configuration: Some(Source::new("m.cfg", "CONSTANT Nil = Nil")),
        ..Options::default()
    };
    Compilation::new(Source::new("m.tla", text), &|_| None, options)
}
