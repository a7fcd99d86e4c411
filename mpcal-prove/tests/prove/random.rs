//! Random models, none of which may be both proved and refuted by the checker.
//!
//! A model starts in every small state that satisfies its invariant, so a short search tests inductiveness. Most models
//! are selected to hold in the smallest instance. They are therefore either true, or false only for larger constants.

mod grammar;

use mpcal_prove::Verdict;
use mpcal_test_support::{Generator, RandomSource};

use self::grammar::{GRAMMAR, PRELUDE, TYPES};
use crate::campaign::campaign;
use crate::oracle::{Finding, Model, brief_options};

/// The constants with which the checker runs.
const INSTANCES: [&str; 4] = [
    "Node = {n1} Root = n1 Limit = 1",
    "Node = {n1, n2} Root = n1 Limit = 0",
    "Node = {n1, n2} Root = n2 Limit = 3",
    "Node = {n1, n2, n3} Root = n2 Limit = 2",
];

fn instance(body: &str, constants: &str) -> Model {
    let formulas = "INIT Init NEXT Next INVARIANT Inv CONSTRAINT IsEarly";
    Model::new(body, &format!("{formulas} CONSTANTS Nil = Nil {constants}"))
}

/// Returns an expression that uses `name`, unless many attempts find none.
fn using(generator: &mut Generator<'_>, name: &str, ty: &str, depth: usize) -> String {
    let mut attempts = (0..200).map(|_| generator.expression(ty, depth));
    let found = attempts.find(|text| text != name && text.contains(name));
    found.unwrap_or_else(|| generator.expression(ty, depth))
}

/// Returns an action that assigns the variable `name`.
fn assignment(generator: &mut Generator<'_>, name: &str, ty: &str) -> String {
    let one = using(generator, name, ty, 2);
    let other = generator.expression(ty, 1);
    let condition = using(generator, "var", "Bool", 1);
    match generator.numbers.below(8) {
        0 => format!(r"{name}' \in {{{one}, {other}}}"),
        1 => format!("(IF {condition} THEN {name}' = {one} ELSE UNCHANGED {name})"),
        2 => format!(r"(({condition} /\ {name}' = {one}) \/ {name}' = {other})"),
        3 => format!("{name}' = {other}"),
        _ => format!("{name}' = {one}"),
    }
}

fn candidate(numbers: &mut RandomSource) -> String {
    let types = [(); 3].map(|()| TYPES[numbers.below(TYPES.len())]);
    let [first, second, parameter] = types.map(|(ty, _)| ty);

    let generator = &mut Generator::new(&GRAMMAR, numbers);
    generator.bind("var1", first);
    generator.bind("var2", second);
    let invariant = using(generator, "var1", "Bool", 3);

    generator.bind("self", "Node");
    generator.bind("choice", parameter);
    let guard = using(generator, "var", "Bool", 2);
    let second_update = assignment(generator, "var2", second);
    generator.bind("(var2')", second);
    let first_update = assignment(generator, "var1", first);

    let [first, second, parameter] = types.map(|(_, domain)| domain);
    format!(
        r#"CONSTANTS Node, Root, Limit, Nil
ASSUME Root \in Node /\ Limit \in Nat
VARIABLES var1, var2
{PRELUDE}
Inv == {invariant}
Init == var1 \in {first} /\ var2 \in {second} /\ Inv
Next == \E self \in Node, choice \in {parameter} :
  /\ {guard}
  /\ {second_update}
  /\ {first_update}
IsEarly == TLCGet("level") < 3"#
    )
}

/// Returns the units of the model with this seed. One in three has a violation in the smallest instance.
fn generate(seed: u64) -> String {
    let mut numbers = RandomSource::new(seed);
    let is_wanted = |body: &String| match instance(body, INSTANCES[0]).verify() {
        Finding::Nothing => !seed.is_multiple_of(3),
        Finding::Violation { state_count, .. } => seed.is_multiple_of(3) && state_count > 0,
        Finding::Unusable => false,
    };
    (0..500)
        .map(|_| candidate(&mut numbers))
        .find(is_wanted)
        .expect("the grammar yields usable models")
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn no_model_is_both_proved_and_refuted() {
    let mut campaign = campaign(6, 1_000);
    for seed in campaign.seeds() {
        let body = generate(seed);
        let models = INSTANCES.map(|constants| instance(&body, constants));
        let refuted = models.iter().find(|model| model.verify().is_violation());
        let report = models[0].prove(&brief_options()).unwrap();

        match (refuted, report.verdict) {
            (Some(model), Verdict::Proved) => panic!(
                "a false proof with SEED={seed}: {:?}\n{model}",
                model.verify()
            ),
            (Some(_), verdict) => campaign.record(format!("refuted by the checker, {verdict}")),
            (None, Verdict::Proved) if report.obligation_count == 0 => {
                campaign.record("proved without a solver")
            }
            (None, verdict) => campaign.record(verdict.to_string()),
        }
        if report.verdict == Verdict::Unknown {
            println!("unknown with SEED={seed}: {}", report.summary);
        }
    }

    println!("random models {campaign}");
    assert!(campaign.total() > 0, "no case has run");
    assert!(
        campaign.count("proved") >= campaign.total() / 5,
        "too few models are proved"
    );
}
