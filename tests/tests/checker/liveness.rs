//! Tests of liveness checking against TLC, on generated code and on random transition systems.

use std::fs;
use std::path::Path;

use mpcal_check::liveness::{Formula, Lasso, Property, violated};
use mpcal_check::{
    Action, Component, ComponentValue, Failure, Fairness, Graph, Report, StateStatus, StateVector,
    System, Verdict, Worker,
};
use mpcal_runtime::value::{EvalError, Value};
use mpcal_test_support::{CommandExt, RandomSource};
use mpcal_tests::tier::{is_nightly, is_sampled, scale};
use mpcal_tests::{Tools, fixtures, mpcal_build};

include!(concat!(env!("OUT_DIR"), "/liveness.rs"));

/// Returns `true` if TLC finds a violation of `property` in `module`.
fn is_violated(tools: &Tools, directory: &Path, module: &str, property: &str) -> bool {
    let config = format!("SPECIFICATION Spec\nPROPERTY {property}\n");
    fs::write(directory.join("p.cfg"), config).expect("a file can be written");
    let output = tools.check(directory, &format!("{module}.tla"), "p.cfg");
    let holds = output.contains("No error has been found");
    if output.contains("Temporal formula is a tautology") {
        return false;
    }
    assert_ne!(holds, output.contains(" violated"), "{property}: {output}");
    !holds
}

/// A transition system that is given as an explicit list of transitions.
struct ExplicitSystem {
    initial: Vec<u32>,
    /// The source state, the target state, and the indices of the fairness conditions that the transition belongs to.
    steps: Vec<(u32, u32, Vec<u16>)>,
    /// One entry for each fairness condition: `true` if it is strong, `false` if it is weak.
    fairness: Vec<bool>,
    /// The states in which each predicate holds.
    predicates: Vec<Vec<u32>>,
}

impl System for ExplicitSystem {
    type Worker = Self;

    fn width(&self) -> usize {
        1
    }

    fn fairness(&self) -> Vec<Fairness> {
        self.fairness
            .iter()
            .map(|is_strong| Fairness {
                name: String::new(),
                is_strong: *is_strong,
            })
            .collect()
    }

    fn worker(&self) -> Result<Self, EvalError> {
        let initial = self.initial.clone();
        let steps = self.steps.clone();
        Ok(Self {
            initial,
            steps,
            fairness: self.fairness.clone(),
            predicates: self.predicates.clone(),
        })
    }

    fn initial(&self) -> Result<Vec<u32>, EvalError> {
        Ok(self.initial.clone())
    }
}

impl Worker for ExplicitSystem {
    fn steps(
        &mut self,
        state: &StateVector,
        visit: &mut impl FnMut(Action, &StateVector),
    ) -> Result<StateStatus, Failure> {
        for (way, (from, to, _)) in (0..).zip(&self.steps) {
            if *from == state[0] {
                visit(Action { process: 0, way }, &[*to]);
            }
        }
        Ok(StateStatus::MayEnd)
    }

    fn holds(&mut self, state: &StateVector, predicate: usize) -> Result<bool, Failure> {
        Ok(self.predicates[predicate].contains(&state[0]))
    }

    fn fair(&self, _: &StateVector, action: Action, to: &mut Vec<u16>) {
        to.extend(&self.steps[action.way as usize].2);
    }

    fn describe(&self, _: &StateVector, _: Action) -> (String, String) {
        Default::default()
    }

    fn components(&self, state: &StateVector) -> Vec<Component> {
        vec![Component {
            name: "s".to_owned(),
            value: ComponentValue::Value(Value::Int(state[0].into())),
        }]
    }

    fn taken(&self) -> Vec<(String, String, u64)> {
        Vec::new()
    }
}

impl ExplicitSystem {
    /// Generates a random system, deterministically from `seed`.
    fn random(seed: u64) -> Self {
        let mut numbers = RandomSource::new(seed);
        let states = 3 + numbers.below(6);
        let fairness: Vec<bool> = (0..1 + numbers.below(3))
            .map(|_| numbers.below(2) == 1)
            .collect();
        let mut pairs: Vec<(u32, u32)> = (0..states + numbers.below(2 * states))
            .map(|_| (numbers.below(states) as u32, numbers.below(states) as u32))
            .collect();
        pairs.sort_unstable();
        pairs.dedup();
        let fair = |numbers: &mut RandomSource| {
            (0..fairness.len() as u16)
                .filter(|_| numbers.below(3) == 0)
                .collect()
        };
        let steps = pairs
            .into_iter()
            .map(|(from, to)| (from, to, fair(&mut numbers)))
            .collect();
        let some = |numbers: &mut RandomSource| {
            (0..states as u32)
                .filter(|_| numbers.below(5) < 2)
                .collect()
        };
        let predicates = (0..2).map(|_| some(&mut numbers)).collect();
        Self {
            initial: vec![0],
            steps,
            fairness,
            predicates,
        }
    }

    /// Returns this system as a TLA+ module in which `F` is defined as `formula`.
    fn module(&self, formula: &str) -> String {
        let set = |steps: &mut dyn Iterator<Item = &(u32, u32, Vec<u16>)>| {
            let pairs: Vec<_> = steps
                .map(|(from, to, _)| format!("<<{from}, {to}>>"))
                .collect();
            format!("{{{}}}", pairs.join(", "))
        };
        let mut text = "---- MODULE M ----\nEXTENDS Integers\nVARIABLE s\n".to_owned();
        text += "Take(steps) == \\E e \\in steps : s = e[1] /\\ s' = e[2]\n";
        text += &format!("All == {}\n", set(&mut self.steps.iter()));
        text += "Spec == s = 0 /\\ [][Take(All)]_s";
        for (n, is_strong) in (0u16..).zip(&self.fairness) {
            let fair = set(&mut self.steps.iter().filter(|(.., fair)| fair.contains(&n)));
            text += &format!(
                " /\\ {}_s(Take({fair}))",
                if *is_strong { "SF" } else { "WF" }
            );
        }
        for (name, states) in ["P", "Q"].iter().zip(&self.predicates) {
            let states: Vec<_> = states.iter().map(u32::to_string).collect();
            text += &format!("\n{name} == s \\in {{{}}}", states.join(", "));
        }
        text + &format!("\nF == {formula}\n====\n")
    }

    /// Asserts that `lasso` is a fair behaviour of this system.
    fn expect_lasso(&self, lasso: &Lasso) {
        let mut states = vec![lasso.first[0]];
        let mut taken: Vec<&[u16]> = Vec::new();
        for (action, row) in &lasso.steps {
            let (from, to, fair) = &self.steps[action.way as usize];
            assert_eq!(
                (*from, *to),
                (states[states.len() - 1], row[0]),
                "{lasso:?}"
            );
            states.push(row[0]);
            taken.push(fair);
        }
        assert!(self.initial.contains(&states[0]));
        let begin = lasso.back_to.unwrap_or(states.len() - 1);
        assert_eq!(states[begin], states[states.len() - 1], "{lasso:?}");
        let cycle = &states[begin..];
        for (n, is_strong) in (0u16..).zip(&self.fairness) {
            let is_enabled = |state: &u32| {
                self.steps
                    .iter()
                    .any(|(f, t, fair)| f == state && t != state && fair.contains(&n))
            };
            let is_taken = taken[begin.min(taken.len())..]
                .iter()
                .any(|fair| fair.contains(&n));
            let is_exempt = if *is_strong {
                !cycle.iter().any(is_enabled)
            } else {
                !cycle.iter().all(is_enabled)
            };
            assert!(
                is_taken || is_exempt,
                "fairness condition {n} is violated: {lasso:?} {:?}",
                self.steps
            );
        }
    }

    /// Returns `true` if `formula` holds for the suffix of `lasso` that starts at state `at`. Evaluates the formula
    /// directly by its semantics.
    fn satisfies(&self, lasso: &Lasso, formula: &Formula, at: usize) -> bool {
        match formula {
            Formula::Holds(p) => self.predicates[*p].contains(
                &at.checked_sub(1)
                    .map_or(lasso.first[0], |n| lasso.steps[n].1[0]),
            ),
            Formula::Not(inner) => !self.satisfies(lasso, inner, at),
            Formula::All(parts) => parts.iter().all(|part| self.satisfies(lasso, part, at)),
            Formula::Always(inner) => (at.min(lasso.back_to.unwrap_or(at))..=lasso.steps.len())
                .all(|later| self.satisfies(lasso, inner, later)),
        }
    }
}

/// Generates a random temporal formula and its TLA+ text.
fn random_formula(numbers: &mut RandomSource, depth: usize) -> (Formula, String) {
    if depth == 0 {
        let p = numbers.below(2);
        return (Formula::Holds(p), ["P", "Q"][p].to_owned());
    }
    let shallower = numbers.below(depth.min(2));
    let [(f, a), (g, b)] = [depth - 1, shallower].map(|depth| random_formula(numbers, depth));
    match numbers.below(6) {
        0 => (!f, format!("~({a})")),
        1 => (f.always(), format!("[]({a})")),
        2 => (f.eventually(), format!("<>({a})")),
        3 => (f.or(g), format!("({a}) \\/ ({b})")),
        4 => (Formula::All(vec![f, g]), format!("({a}) /\\ ({b})")),
        _ => (g.leads_to(f), format!("({b}) ~> ({a})")),
    }
}

/// Returns the four common liveness patterns and four random formulas, each with its TLA+ text.
fn formulas(seed: u64) -> Vec<(Formula, String)> {
    let mut numbers = RandomSource::new(!seed);
    let p = || Formula::Holds(0);
    let usual = [
        (p().eventually(), "<>P"),
        (p().eventually().always(), "[]<>P"),
        (p().always().eventually(), "<>[]P"),
        (p().leads_to(Formula::Holds(1)), "P ~> Q"),
    ];
    usual
        .into_iter()
        .flat_map(|(formula, text)| [(formula, text.to_owned()), random_formula(&mut numbers, 3)])
        .collect()
}

/// Checks hundreds of random systems. Each counterexample must be a fair behaviour that violates its formula, and no
/// counterexample found for a system may refute a formula that the checker reports as true.
///
/// The verdicts for the first `LIVENESS_SYSTEMS` systems are also compared with TLC's.
fn random_systems_have_the_verdicts_of_tlc(tools: Option<&Tools>) {
    let requested: Option<u64> = std::env::var("LIVENESS_SYSTEMS")
        .ok()
        .and_then(|n| n.parse().ok());
    let count = requested.unwrap_or(scale(1, 4));
    let systems = count.max(scale(300, 1000)) as usize;
    let mut violations = 0;
    let mut stuttering = 0;
    let mut compared = 0;
    for seed in 1..=systems as u64 {
        let system = ExplicitSystem::random(seed);
        let formulas = formulas(seed);
        let graph = Graph::of(&system).expect("the system can be explored");
        let refute = |formula| {
            violated(
                &system,
                &graph,
                &[Property {
                    name: "F".into(),
                    formula,
                }],
            )
            .expect("the predicates can be evaluated")
        };
        let behaviours: Vec<_> = formulas
            .iter()
            .flat_map(|(f, _)| [f.clone(), !f.clone()])
            .filter_map(refute)
            .collect();
        behaviours
            .iter()
            .for_each(|lasso| system.expect_lasso(lasso));
        for (index, (formula, text)) in formulas.into_iter().enumerate() {
            let lasso = refute(formula.clone());
            let module = system.module(&text);
            match &lasso {
                Some(lasso) => {
                    assert!(!system.satisfies(lasso, &formula, 0), "{lasso:?}\n{module}")
                }
                None => assert!(
                    behaviours
                        .iter()
                        .all(|lasso| system.satisfies(lasso, &formula, 0)),
                    "{module}"
                ),
            }
            violations += usize::from(lasso.is_some());
            stuttering += usize::from(lasso.as_ref().is_some_and(|lasso| lasso.back_to.is_none()));
            if let Some(tools) =
                tools.filter(|_| seed <= count && (requested.is_some() || is_sampled(index, 3)))
            {
                let directory = tempfile::tempdir().expect("a directory can be made");
                fs::write(directory.path().join("M.tla"), &module).expect("a file can be written");
                assert_eq!(
                    lasso.is_some(),
                    is_violated(tools, directory.path(), "M", "F"),
                    "{seed}: {lasso:?}\n{module}"
                );
                compared += 1;
            }
        }
    }
    println!(
        "{violations} of {} properties are violated, {stuttering} by stuttering; TLC agrees on {compared} of the verdicts",
        8 * systems
    );
    assert!(
        (systems..7 * systems).contains(&violations)
            && (systems / 10..violations).contains(&stuttering),
        "{violations}, {stuttering}"
    );
}
mpcal_tests::test_with_tlc!(random_systems_have_the_verdicts_of_tlc);

/// Checks the named property on the generated code of `fixtures/liveness/turns.tla`.
fn turns(name: &str) -> Report {
    use turns::VariablesSnapshot as V;
    let inside = |n: i64| move |v: &V| *v.inside.at(&n).expect("the process exists");
    let outside = |n: i64| move |v: &V| !inside(n)(v);
    let checker = mpcal_check::checker::<turns::Variables>(turns::Constants {}).allow_deadlock();
    let checker = match name {
        "MeekEnters" => checker.always_eventually(name, inside(1)),
        "StubbornEnters" => checker.always_eventually(name, inside(3)),
        "StubbornLeaves" => checker.leads_to(name, inside(3), outside(3)),
        "MeekLeaves" => checker.leads_to(name, inside(1), outside(1)),
        "Works" => checker.eventually(name, |v| v.count == 1),
        "Ends" => checker.eventually(name, |v| v.ended),
        "Idles" => checker.eventually(name, |v| v.idle),
        "Rests" => checker.leads_to(name, |v| v.count == 1, |v| v.count == 0),
        "Calm" => checker.eventually_always(name, |v| v.count == 0),
        _ => panic!("{name} is not a property"),
    };
    checker.run().expect("the model has initial states")
}

/// Returns `true` if `mpcal-build verify` reports that `property` holds for `fixtures/liveness/turns.tla`.
fn verify(property: &str) -> bool {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let config = directory.path().join("one.cfg");
    fs::write(
        &config,
        format!("SPECIFICATION Spec\nPROPERTY {property}\n"),
    )
    .expect("a file can be written");
    let output = mpcal_build("verify --allow-deadlock --config")
        .arg(&config)
        .arg(fixtures("liveness/turns.tla"))
        .run();
    let printed = mpcal_tests::text(&output);
    let is_violation = printed.contains(&format!("property {property} is violated"));
    assert_eq!(
        output.status.code(),
        Some(i32::from(is_violation)),
        "{printed}"
    );
    !is_violation
}

/// Covers the fairness modifiers `+` and `-` on labels, procedures, and unfair processes.
fn fairness_annotations_are_respected(tools: Option<&Tools>) {
    let directory = tempfile::tempdir().expect("a directory can be made");
    if let Some(tools) = tools {
        let text = fs::read_to_string(fixtures("liveness/turns.tla")).expect("the fixture exists");
        let text = mpcal_build::Config::new()
            .translate_text("turns", &text, None)
            .unwrap_or_else(|e| panic!("{e}"));
        fs::write(directory.path().join("turns.tla"), text).expect("a file can be written");
        tools.translate(directory.path(), "turns.tla");
    }
    let expected = [
        ("MeekEnters", false),
        ("StubbornEnters", true),
        ("StubbornLeaves", true),
        ("MeekLeaves", true),
        ("Works", true),
        ("Ends", false),
        ("Idles", false),
        ("Rests", false),
        ("Calm", false),
    ];
    for (index, (name, holds)) in expected.into_iter().enumerate() {
        let report = turns(name);
        println!("{report}");
        assert_eq!(
            matches!(report.verdict, Verdict::Holds),
            holds,
            "{name}: {report}"
        );
        assert_eq!(verify(name), holds, "{name}, with the interpreter");
        if let Some(tools) = tools.filter(|_| is_nightly() || index < 2) {
            assert_eq!(
                is_violated(tools, directory.path(), "turns", name),
                !holds,
                "{name}: {report}"
            );
        }
    }
    let report = turns("MeekEnters").to_string();
    assert!(report.contains("which loops back to state "), "{report}");
}
mpcal_tests::test_with_tlc!(fairness_annotations_are_respected);
