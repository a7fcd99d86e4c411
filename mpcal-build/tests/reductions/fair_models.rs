//! Random models of two or three processes, with cycles, fairness and a liveness property.

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

use super::models::new_value;
use crate::project::Project;

const BRANCH_COUNT: usize = 4;

/// The number of properties that are drawn for one model.
const PROPERTY_COUNT: usize = 4;

/// The name of a variable, and the set of its initial values.
type Variable = (&'static str, String);

/// A step of the process `self`, which first picks a `peer` and a `value`.
struct Branch {
    label: usize,
    guard: String,
    /// The assignments in PlusCal's syntax. They may use an `id` that is pending, or one that is `ISSUED` now.
    assignments: Vec<String>,
    target: usize,
}

impl Branch {
    fn random(generator: &mut Generator<'_>, index: usize, label_count: usize) -> Self {
        let label = index % label_count;
        let is_first = index < label_count;
        let target = match generator.numbers.chance(if is_first { 85 } else { 40 }) {
            true => (label + 1) % label_count,
            false => label,
        };

        let mut assignments = Vec::new();
        for (template, percent) in [("$update", 85), ("$hidden", 35)] {
            if generator.numbers.chance(percent) {
                assignments.push(generator.fill(template, 2));
            }
        }
        Self {
            label,
            guard: generator.fill("$guard", 2),
            assignments,
            target,
        }
    }

    fn uses(&self, text: &str) -> bool {
        self.assignments.iter().any(|one| one.contains(text))
    }

    fn bounds(&self) -> &'static str {
        match self.uses("{id}") {
            true => r"peer \in P \ {self}, value \in V, id \in pending",
            false => r"peer \in P \ {self}, value \in V",
        }
    }

    fn action(&self, variables: &[Variable]) -> String {
        let mut guards = format!(r#"pc[self] = "l{}" /\ ({})"#, self.label, self.guard);
        let mut assignments = self.assignments.clone();
        assignments.push(format!("pc[self] := \"l{}\"", self.target));
        if self.uses("ISSUED") {
            guards += r" /\ requests > 0";
            assignments.push("requests := requests - 1".to_owned());
        }

        let updates = updates(&assignments, variables).replace("ISSUED", "requests");
        format!(r"\E {} : {guards} /\ {updates}", self.bounds())
    }

    fn statements(&self) -> String {
        let request = if self.uses("ISSUED") {
            ", ISSUED = requests"
        } else {
            ""
        };
        let assignments: String = self
            .assignments
            .iter()
            .map(|one| format!("{one}; "))
            .collect();
        let text = format!(
            "{{ with ({}{request}) {{ await {}; {assignments}}}; goto l{}; }}",
            self.bounds(),
            self.guard,
            self.target
        );
        text.replace("saved[self]", "saved")
    }
}

/// Returns the conjunction that makes `assignments`, and keeps the other variables.
fn updates(assignments: &[String], variables: &[Variable]) -> String {
    let mut unchanged: Vec<_> = variables.iter().map(|(name, _)| *name).collect();
    let mut text = String::new();
    for assignment in assignments {
        let (name, value) = new_value(assignment);
        unchanged.retain(|variable| *variable != name);
        text += &format!(r"{name}' = {value} /\ ");
    }
    text + &format!("UNCHANGED <<{}>>", unchanged.join(", "))
}

fn specification(
    generator: &mut Generator<'_>,
    mut variables: Vec<Variable>,
    branches: &[Branch],
) -> String {
    let budgets = generator.numbers.one_of(&["{0}", "{0}", "{0, 1}"]);
    variables.extend([
        ("crashes", budgets.to_owned()),
        ("saved", r"{[self \in P |-> cell]}".to_owned()),
        ("pc", r#"{[self \in P |-> "l0"]}"#.to_owned()),
    ]);
    let list = Vec::from_iter(variables.iter().map(|(name, _)| *name)).join(", ");

    let mut text = format!("VARIABLES {list}\nvars == <<{list}>>\nInit ==\n");
    for (name, values) in &variables {
        text += &format!("  /\\ {name} \\in {values}\n");
    }
    for (index, branch) in branches.iter().enumerate() {
        text += &format!("Step{index}(self) == {}\n", branch.action(&variables));
    }

    let crash = [
        "crashes := crashes - 1".to_owned(),
        generator.fill("$crash", 1),
    ];
    let conditions = (0..=generator.numbers.below(3)).map(|_| generator.fill("($condition)", 3));
    let fairness = Vec::from_iter(conditions).join(r" /\ ");
    text + &format!(
        r"Node(self) == Step0(self) \/ Step1(self) \/ Step2(self) \/ Step3(self)
Next == (\E self \in P : Node(self)) \/ (crashes # 0 /\ {})
Fair == {fairness}
Spec == Init /\ [][Next]_vars /\ Fair",
        updates(&crash, &variables)
    )
}

fn algorithm(numbers: &mut RandomSource, variables: &[Variable], branches: &[Branch]) -> String {
    let (references, declarations): (Vec<_>, Vec<_>) = variables
        .iter()
        .map(|(name, values)| (format!("ref {name}"), format!("{name} \\in {values}")))
        .unzip();
    let references = references.join(", ");

    let mut sections = String::new();
    for label in 0..BRANCH_COUNT {
        let arms = branches.iter().filter(|branch| branch.label == label);
        let arms: Vec<_> = arms.map(Branch::statements).collect();
        if !arms.is_empty() {
            let modifier = numbers.one_of(&["", "", "", "", "+", "-"]);
            let arms = arms.join(" or ");
            sections +=
                &format!("l{label}:{modifier} either {arms} or {{ await FALSE; goto l0; }};\n");
        }
    }

    format!(
        r"(* --mpcal M {{
import Requests;
archetype Node({references}) variables saved \in V; {{
{sections}}}
variables {};
{} process (node \in P) == instance Node({references}) mapping requests via Requests({{requests}});
}} *)",
        declarations.join(", "),
        numbers.one_of(&["fair", "fair", "fair+"])
    )
}

/// Returns a grammar for the common variables and one more, and those with templates for their initial values.
fn random_grammar(numbers: &mut RandomSource) -> (Grammar, Vec<Variable>) {
    let blocks: Vec<_> = include_str!("fair_grammar.txt")
        .split(r"\* VARIABLE ")
        .collect();
    let block = blocks[1 + numbers.below(blocks.len() - 1)];
    let (declaration, sections) = block.split_once('\n').unwrap();

    let variables = [
        ("done", "{FALSE}"),
        ("cell", r#"`V;V;{"b"}`"#),
        ("seen", "{{}}"),
        ("requests", "{2}"),
        declaration.split_once(r" \in ").unwrap(),
    ];
    let grammar = Grammar::new(&[blocks[0], sections].concat(), Shape::default());
    (
        grammar,
        variables
            .map(|(name, values)| (name, values.to_owned()))
            .into(),
    )
}

pub(super) struct FairModel {
    pub(super) is_mpcal: bool,
    pub(super) flags: String,
    /// Alternatives for the property `Live`.
    pub(super) properties: Vec<String>,
    body: String,
}

impl FairModel {
    pub(super) fn random(seed: u64) -> Self {
        let mut numbers = RandomSource::new(seed);
        let is_mpcal = (seed / 2).is_multiple_of(4);
        let (process_count, label_count) = [(2, 2), (2, 3), (3, 2)][numbers.below(3)];
        let deadlock = numbers.one_of(&["--allow-deadlock", "--allow-deadlock", ""]);
        let route = match is_mpcal {
            true => numbers.one_of(&["", "", "--as-tla", "--crashes 1"]),
            false => "",
        };

        let (grammar, mut variables) = random_grammar(&mut numbers);
        let mut generator = Generator::new(&grammar, &mut numbers);
        for (_, values) in &mut variables {
            *values = generator.fill(values, 0);
        }
        let branches =
            (0..BRANCH_COUNT).map(|index| Branch::random(&mut generator, index, label_count));
        let branches = Vec::from_iter(branches);

        let behaviour = match is_mpcal {
            true => algorithm(generator.numbers, &variables, &branches),
            false => specification(&mut generator, variables, &branches),
        };
        let property = |_| match !is_mpcal && generator.numbers.chance(12) {
            true => generator.fill("$motion", 1),
            false => generator.fill("$property", 4),
        };
        Self {
            is_mpcal,
            flags: format!("{deadlock} {route}"),
            properties: (0..PROPERTY_COUNT).map(property).collect(),
            body: format!("P == 1..{process_count}\nV == {{\"a\", \"b\"}}\n{behaviour}"),
        }
    }

    pub(super) fn project(&self, property: &str) -> Project {
        super::project(
            &format!("{}\nLive == {property}", self.body),
            "PROPERTY Live",
        )
    }
}
