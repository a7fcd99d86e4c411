//! A differential test of each encoded operator against the evaluator.
//!
//! The files in `operators` have one expression on each line, over the names in [`OPERANDS`]. A *case* gives each name
//! a value, and the evaluator computes its result. One proof then covers many cases:
//!
//! * If the case has a value, a step asserts that the expression equals it.
//! * If its evaluation fails, an invariant evaluates the expression, and a step asserts `FALSE`. That step is safe only
//!   if the prover derives that the invariant's evaluation fails.

use std::ops::ControlFlow;
use std::sync::Arc;

use fastrand::Rng;
use mpcal_compiler::render;
use mpcal_eval::{Evaluator, Program};
use mpcal_prove::Verdict;
use mpcal_values::Value;

use crate::campaign::is_nightly;
use crate::oracle::{Model, brief_options};

/// A name with its values.
type Operand = (&'static str, &'static [&'static str]);

const OPERANDS: &[Operand] = &[
    ("p", &["FALSE", "TRUE"]),
    ("q", &["FALSE", "TRUE"]),
    ("i", &["-3", "0", "1", "2", "7"]),
    ("j", &["-2", "0", "1", "2", "3"]),
    ("w", &[r#""a""#, r#""b""#, r#""c""#]),
    ("S", &["{}", "{1}", "{1, 2}", "{-3, 0}"]),
    ("T", &["{}", "{2}", "{1, 2}"]),
    ("Sets", &["{}", "{{}}", "{{1}, {1, 2}}"]),
    ("Pairs", &["{}", "{<<1, 2>>}", "{<<1, 0>>, <<2, 1>>}"]),
    ("s", &["<<>>", "<<1>>", "<<2, 0>>", "<<1, 2, 1>>"]),
    ("t", &["<<>>", "<<1>>", "<<1, 2>>"]),
    (
        "f",
        &[
            "<<>>",
            "(1 :> 1)",
            "(0 :> 2 @@ 2 :> 2)",
            "(1 :> 2 @@ 2 :> 0)",
        ],
    ),
    (
        "g",
        &["(0 :> <<>> @@ 2 :> <<1>>)", "(0 :> <<2, 1>> @@ 2 :> <<>>)"],
    ),
    ("r", &["[a |-> 1]", "[a |-> 2, b |-> 1]", "[b |-> 0]"]),
    ("big", &["Large(1)", "Large(2)"]),
    ("huge", &["Large(3)", "Large(4)"]),
    ("o", &["Nil", "1", "2"]),
    ("u", &["Nil", "1", "TRUE", "{1}", "<<1>>"]),
];

const PRELUDE: &str = r"CONSTANT Nil
Twice(Op(_), x) == Op(Op(x))
Either(c, x, y) == IF c THEN x ELSE y
Large(x) == LET row == <<0, 0, 0, 0, 0, 0, 0>> IN [a |-> x, rows |-> <<row, row, row, row, row, row>>]
RECURSIVE Times(_, _)
Times(n, x) == IF n = 0 THEN 0 ELSE x + Times(n - 1, x)";

const CONFIGURATION: &str = "CONSTANT Nil = Nil INIT Init NEXT Next";

/// The way in which the prover sees an operand. Each reaches other parts of the encoding.
#[derive(Clone, Copy)]
enum Form {
    /// A state variable, whose value only the solver knows.
    Variable,
    /// One of two literals, between which only the solver can decide.
    Conditional,
    Literal,
}

/// An expression with values for its operands.
#[derive(Clone)]
struct Case {
    expression: &'static str,
    operands: Vec<(Operand, &'static str)>,
}

impl Case {
    fn all(expression: &'static str) -> Vec<Self> {
        let words: Vec<_> = expression.split(|c: char| !c.is_alphanumeric()).collect();
        let mut cases = vec![Self {
            expression,
            operands: Vec::new(),
        }];
        for operand in OPERANDS.iter().filter(|(name, _)| words.contains(name)) {
            for case in std::mem::take(&mut cases) {
                cases.extend(operand.1.iter().map(|value| Self {
                    expression,
                    operands: [&case.operands[..], &[(*operand, *value)]].concat(),
                }));
            }
        }
        cases
    }

    /// Returns the guard under which the operands have their values, and the expression.
    fn text(&self, mut form: impl FnMut() -> Form) -> (String, String) {
        let mut guard = "flag".to_owned();
        let mut definitions = String::new();
        for ((name, values), value) in &self.operands {
            let body = match form() {
                Form::Variable => {
                    // Tuples can be compared even if their items have different kinds.
                    guard += &format!(r" /\ <<{name}_>> = <<{value}>>");
                    format!("{name}_")
                }
                Form::Conditional => {
                    let other = values.iter().rfind(|other| *other != value).unwrap();
                    format!("IF flag THEN {value} ELSE {other}")
                }
                Form::Literal => value.to_string(),
            };
            definitions += &format!("{name} == {body} ");
        }
        (guard, format!("(LET {definitions}IN {})", self.expression))
    }
}

/// Returns the evaluator's result for each case, which is `None` after an error.
fn evaluate(prelude: &str, cases: &[Case]) -> Vec<Option<Value>> {
    let mut body = format!(
        "{prelude}\nVARIABLE out\nInit == out \\in 1..{}\nNext ==",
        cases.len()
    );
    for (number, case) in (1..).zip(cases) {
        let (_, expression) = case.text(|| Form::Literal);
        body += &format!("\n  \\/ out = {number} /\\ out' = <<{expression}>>");
    }
    let compilation = Model::new(&body, CONFIGURATION).compile();
    let Some(spec) = compilation.spec() else {
        panic!(
            "{}",
            render(compilation.sources(), &compilation.diagnostics(), false)
        );
    };

    let program = Arc::new(Program::new(spec, mpcal_eval::Options::default()).unwrap());
    let mut evaluator = Evaluator::new(program.clone());
    let mut results = Vec::new();
    let mut visit = |state: &[u32]| {
        evaluator.load(state);
        results.push(evaluator.compute_successors().ok().map(|()| {
            let [_, value] = evaluator.changes(0)[0];
            evaluator.load(&[value]);
            evaluator.variables().remove(0).1
        }));
        ControlFlow::Continue(())
    };
    Evaluator::new(program).each_initial(&mut visit).unwrap();

    assert_eq!(results.len(), cases.len());
    results
}

/// The steps and the invariant that state the results of some cases.
#[derive(Default)]
struct Claims {
    steps: Vec<String>,
    failures: Vec<String>,
}

impl Claims {
    /// Adds the cases of one expression. CI takes one that has a value and one that fails.
    fn add_expression(&mut self, results: &mut [(&Case, Option<Value>)], rng: &mut Rng) {
        if !is_nightly() {
            rng.shuffle(results);
            let first = |fails| results.iter().find(|(_, result)| result.is_none() == fails);
            for (case, result) in [false, true].into_iter().filter_map(first) {
                self.add(case.text(|| Form::Variable), result.as_ref());
            }
            return;
        }

        let forms = [
            Form::Variable,
            Form::Conditional,
            Form::Conditional,
            Form::Literal,
        ];
        for (case, result) in results {
            self.add(case.text(|| Form::Variable), result.as_ref());
            self.add(case.text(|| rng.choice(forms).unwrap()), result.as_ref());
        }
    }

    fn add(&mut self, (guard, expression): (String, String), result: Option<&Value>) {
        if let Some(tuple) = result {
            return self
                .steps
                .push(format!(r"{guard} /\ Assert(<<{expression}>> = {tuple}, 0)"));
        }

        let is_armed = format!("armed = {}", self.failures.len() + 1);
        self.failures
            .push(format!("{is_armed} => <<{expression}>> # <<>>"));
        self.steps.push(format!(
            r"{is_armed} /\ {guard} /\ Assert(FALSE, 0) (* {expression} *)"
        ));
    }

    fn model(&self, prelude: &str) -> Model {
        let steps = self.steps.join("\n     \\/ ");
        let failures: String = self
            .failures
            .iter()
            .map(|conjunct| format!("\n  /\\ {conjunct}"))
            .collect();

        let mut variables = "flag, armed".to_owned();
        let mut init = r"flag \in BOOLEAN /\ armed = 0".to_owned();
        for (name, values) in OPERANDS
            .iter()
            .filter(|(name, _)| steps.contains(&format!("<<{name}_>>")))
        {
            variables += &format!(", {name}_");
            init += &format!(r" /\ {name}_ \in {{{}}}", values.join(", "));
        }

        let body = format!(
            r"{prelude}
VARIABLES {variables}
Init == {init}
Next ==
  /\ \/ {steps}
  /\ UNCHANGED <<{variables}>>
Failures ==
  /\ TRUE{failures}"
        );
        Model::new(&body, &format!("{CONFIGURATION} INVARIANT Failures"))
    }
}

/// Proves that the expressions in `table` have the evaluator's results. Lines with `INSTANCE` import modules.
fn compare(table: &'static str) {
    let lines = table.lines().filter(|line| !line.is_empty());
    let (imports, expressions): (Vec<_>, Vec<_>) =
        lines.partition(|line| line.starts_with("INSTANCE"));
    let prelude = format!("{}\n{PRELUDE}", imports.join("\n"));

    let cases: Vec<_> = expressions.into_iter().flat_map(Case::all).collect();
    let mut results: Vec<_> = cases.iter().zip(evaluate(&prelude, &cases)).collect();
    let mut rng = Rng::with_seed(1);

    let mut groups: Vec<_> = results
        .chunk_by_mut(|one, other| one.0.expression == other.0.expression)
        .collect();
    let mut reports = Vec::new();

    // Each failing case adds a hypothesis to every query, so a large proof would be slow.
    for batch in groups.chunks_mut(if is_nightly() { 2 } else { 20 }) {
        let mut claims = Claims::default();
        for group in batch {
            claims.add_expression(group, &mut rng);
        }

        let report = claims.model(&prelude).prove(&brief_options()).unwrap();
        if report.verdict != Verdict::Proved {
            reports.push(report.to_string());
        }
    }

    println!(
        "{} expressions, which have {} cases",
        groups.len(),
        cases.len()
    );
    assert!(reports.is_empty(), "{}", reports.join("\n"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn logic_agrees_with_the_evaluator() {
    compare(include_str!("operators/logic.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn integers_agree_with_the_evaluator() {
    compare(include_str!("operators/integers.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn sets_agree_with_the_evaluator() {
    compare(include_str!("operators/sets.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn sets_of_collections_agree_with_the_evaluator() {
    compare(include_str!("operators/spaces.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn functions_agree_with_the_evaluator() {
    compare(include_str!("operators/functions.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn sequences_agree_with_the_evaluator() {
    compare(include_str!("operators/sequences.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn community_modules_agree_with_the_evaluator() {
    compare(include_str!("operators/community.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn bags_agree_with_the_evaluator() {
    compare(include_str!("operators/bags.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn folds_agree_with_the_evaluator() {
    compare(include_str!("operators/folds.txt"));
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn wrong_claims_are_refuted() {
    let case = Case::all(r"Len(s) \in S").pop().unwrap();
    let wrong = Value::Seq([Value::Bool(true)].into_iter().collect());

    for result in [Some(&wrong), None] {
        let mut claims = Claims::default();
        claims.add(case.text(|| Form::Variable), result);
        let report = claims.model(PRELUDE).prove(&brief_options()).unwrap();
        assert!(report.counterexample.is_some(), "{report}");
    }
}
