//! Random models of three processes. Those of odd seeds have one expression that breaks their symmetry.
//!
//! Each step appends a digit to the number `trail`, with the results of up to two tests of the state. So the reachable
//! trails are the model's observable traces, and a wrong merge of two states loses some of them.

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

use crate::project::Project;

/// The definitions that a model gets if it mentions their name.
const DEFINITIONS: [(&str, &str); 4] = [
    (
        "Majorities",
        r"Majorities == {set \in SUBSET P : Cardinality(set) > 1}",
    ),
    ("Ring", "Ring == A :> B @@ B :> C @@ C :> A"),
    (
        "Sum",
        r"RECURSIVE Sum(_, _)
Sum(f, S) == IF S = {} THEN 0 ELSE LET e == CHOOSE e \in S : TRUE IN f[e] + Sum(f, S \ {e})",
    ),
    (
        "Listed",
        r"RECURSIVE Listed(_)
Listed(S) == IF S = {} THEN <<>> ELSE LET e == CHOOSE e \in S : TRUE IN <<e>> \o Listed(S \ {e})",
    ),
];

const NUMBERS: &str = "A = 1 B = 2 C = 3";
const IDS: [&str; 4] = [
    NUMBERS,
    NUMBERS,
    "A = A B = B C = C",
    r#"A = "a" B = "b" C = "c""#,
];
const STEP_COUNT: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    /// Plain TLA+ without `pc`.
    Actions,
    /// Plain TLA+ with `pc`.
    Labels,
    Mpcal,
}

/// A step of the process `self`, which first picks a `peer`.
struct Step {
    peers: &'static str,
    guard: String,
    /// The assignments in PlusCal's syntax, each to another variable.
    assignments: Vec<String>,
    /// The index of the next label.
    target: usize,
}

impl Step {
    fn random(generator: &mut Generator<'_>, form: Form, index: usize, flaw: Option<&str>) -> Self {
        let numbers = &mut *generator.numbers;
        let peers = numbers.one_of(&[r"P \ {self}", "P"]);
        let mut guard = numbers.one_of(&["TRUE", "TRUE", "TRUE", r"$Bool \/ $Bool"]);

        // The first step shows nothing, so that its successors differ only in what a reduction may ignore.
        let first_test = if index == 0 {
            "FALSE"
        } else {
            "`$_test;$_test;$Bool`"
        };
        let mut second_test = match numbers.below(12) {
            0..4 if form != Form::Actions => "$recall",
            4 if form != Form::Mpcal => "`saved[peer] = self;$recall;FALSE`",
            5 => "$audit",
            _ => "FALSE",
        };
        match flaw {
            Some(flaw) if numbers.chance(25) => guard = flaw,
            Some(flaw) => second_test = flaw,
            None => {}
        }

        let mut assignments = format!("trail := Extend(trail, {first_test}, {second_test})");
        for (assignment, percent) in [
            ("$update", 100 - 30 * index),
            ("$save", 30),
            ("$record", 15),
        ] {
            if numbers.chance(percent) {
                assignments += &format!(" || {assignment}");
            }
        }
        let target = if index > 0 && numbers.chance(25) {
            numbers.below(STEP_COUNT)
        } else {
            (index + 1) % STEP_COUNT
        };

        Self {
            peers,
            guard: generator.fill(guard, 2),
            assignments: generator
                .fill(&assignments, 2)
                .split(" || ")
                .map(str::to_owned)
                .collect(),
            target,
        }
    }

    fn action(&self, form: Form, index: usize, variables: &[&str]) -> String {
        let mut conjuncts = vec!["trail < Limit".to_owned(), self.guard.clone()];
        let mut assignments = self.assignments.clone();
        if form == Form::Labels {
            conjuncts.insert(0, format!("pc[self] = \"l{index}\""));
            assignments.push(format!("pc[self] := \"l{}\"", self.target));
        }

        let mut unchanged = variables.to_vec();
        for assignment in &assignments {
            let (name, value) = new_value(assignment);
            unchanged.retain(|variable| *variable != name);
            conjuncts.push(format!("{name}' = {value}"));
        }
        conjuncts.push(format!("UNCHANGED <<{}>>", unchanged.join(", ")));

        format!(
            "Step{index}(self) == \\E peer \\in {} :\n  /\\ {}\n",
            self.peers,
            conjuncts.join("\n  /\\ ")
        )
    }

    fn critical_section(&self, index: usize) -> String {
        let Self {
            peers,
            guard,
            target,
            ..
        } = self;
        let mut assignments = String::new();
        for assignment in &self.assignments {
            let assignment = assignment.replace("saved[self]", "saved");
            let (name, value) = new_value(&assignment);
            assignments += &format!("  {name} := {value};\n");
        }

        format!(
            "l{index}: await trail < Limit; with (peer \\in {peers}) {{\n  await {guard};\n{assignments}}}; goto l{target};\n"
        )
    }
}

fn random_steps(generator: &mut Generator<'_>, form: Form, is_flawed: bool) -> Vec<Step> {
    // A flaw about `self` would rarely cost a trace, because another process could take the step. So it is about the
    // process that has moved first, of which a wrong symmetry keeps only one.
    let flaw = generator.fill("$flaw", 1).replace("self", "starter");
    let flawed_index = is_flawed.then(|| 1 + generator.numbers.below(STEP_COUNT - 1));

    let step = |index| {
        let mut step = Step::random(
            generator,
            form,
            index,
            (flawed_index == Some(index)).then_some(&flaw),
        );
        if is_flawed {
            step.guard = format!(r"(trail = 1 => self = starter) /\ ({})", step.guard);
        }
        step
    };
    (0..STEP_COUNT).map(step).collect()
}

/// Returns the variable that `assignment` changes, and its whole new value.
pub(super) fn new_value(assignment: &str) -> (&str, String) {
    let (place, value) = assignment.split_once(" := ").unwrap();
    match place.split_at(place.find('[').unwrap_or(place.len())) {
        (name, "") => (name, format!("({value})")),
        (name, path) => (name, format!("[{name} EXCEPT !{path} = {value}]")),
    }
}

/// The name of a variable, and the set of its initial values.
type Variable = (&'static str, String);

fn specification(form: Form, variables: &[Variable], steps: &[Step]) -> String {
    let names: Vec<_> = variables.iter().map(|(name, _)| *name).collect();
    let list = names.join(", ");

    let mut text = format!("VARIABLES {list}\nInit ==\n");
    for (name, values) in variables {
        text += &format!("  /\\ {name} \\in {values}\n");
    }
    for (index, step) in steps.iter().enumerate() {
        text += &step.action(form, index, &names);
    }
    text + &format!(
        r"Next == (trail >= Limit /\ UNCHANGED <<{list}>>) \/ \E self \in P : Step0(self) \/ Step1(self) \/ Step2(self)
Spec == Init /\ [][Next]_<<{list}>>"
    )
}

fn algorithm(variables: &[Variable], steps: &[Step]) -> String {
    let globals = variables.iter().filter(|(name, _)| *name != "saved");
    let (references, declarations): (Vec<_>, Vec<_>) = globals
        .map(|(name, values)| (format!("ref {name}"), format!("{name} \\in {values}")))
        .unzip();
    let references = references.join(", ");
    let sections: String = steps
        .iter()
        .enumerate()
        .map(|(index, step)| step.critical_section(index))
        .collect();

    format!(
        r"(* --mpcal M {{
archetype Node({references}) variables saved = self; {{
{sections}}}
variables {};
process (node \in P) == instance Node({references});
}} *)",
        declarations.join(", ")
    )
}

/// Returns a grammar for a few variables, and those with templates for their initial values. A step is more likely to
/// read what another has written if there are few.
fn random_grammar(numbers: &mut RandomSource) -> (Grammar, Vec<Variable>) {
    let mut blocks: Vec<_> = include_str!("grammar.txt").split(r"\* VARIABLE ").collect();
    let mut text = blocks.remove(0).to_owned();

    // Every model has the last two: a local variable, and history.
    let mut chosen = blocks.split_off(blocks.len() - 2);
    for _ in 0..=numbers.below(2) {
        chosen.insert(0, blocks.remove(numbers.below(blocks.len())));
    }

    let mut variables = vec![("trail", "{1}".to_owned()), ("issued", "{1}".to_owned())];
    for block in chosen {
        let (declaration, sections) = block.split_once('\n').unwrap();
        let (name, values) = declaration.split_once(r" \in ").unwrap();
        variables.push((name, values.to_owned()));
        text += sections;
    }

    let shape = Shape {
        early_leaf: 50,
        name_for_leaf: 70,
        name_for_operator: 50,
        ..Shape::default()
    };
    (Grammar::new(&text, shape), variables)
}

/// Returns the entry of the configuration for `Extra`, and a template for its definition.
fn random_check(numbers: &mut RandomSource, form: Form) -> (&'static str, &'static str) {
    match numbers.below(14) {
        0 => (
            "CONSTRAINT",
            r"trail < 16 \/ \E self, peer \in P : self # peer /\ `$Bool;$Bool;$audit;$recall`",
        ),
        1 => (
            "ACTION_CONSTRAINT",
            r"trail < 4 \/ \E self, peer \in P : ($Bool1)' # ($Bool1) \/ `$Bool;$audit`",
        ),
        2 => (
            "PROPERTY",
            r"[][trail < 17 \/ \A self, peer \in P : $Bool => `($Bool)';($recall)';UNCHANGED log`]_trail",
        ),
        3 => (
            "INVARIANT",
            r"trail < 69 \/ \A self, peer \in P : $Bool \/ `$Bool;$audit`",
        ),
        4 if form != Form::Actions => (
            "INVARIANT",
            r#"trail < 65 \/ \A self, peer \in P : pc[`self;peer`] = "l`1;2`" => $recall"#,
        ),
        5 if form != Form::Mpcal => (
            "INVARIANT",
            r"trail \notin 17..63 \/ \E self \in P : ENABLED Step`0;1`(self)",
        ),
        _ => ("INVARIANT", "trail > 0"),
    }
}

pub(super) struct Model {
    pub(super) form: Form,
    pub(super) flags: &'static str,
    /// The largest number of steps in a behaviour without crashes.
    pub(super) depth: u32,
    /// The trail that violates the invariant.
    pub(super) forbidden: u64,
    body: String,
    entries: String,
}

impl Model {
    pub(super) fn random(seed: u64) -> Self {
        let mut numbers = RandomSource::new(seed);
        let (form, depth) = match seed / 2 % 10 {
            0 => (Form::Mpcal, 4),
            1 | 3 | 5 | 7 => (Form::Labels, 4),
            _ => (Form::Actions, 3),
        };
        let flags = numbers.one_of(match form {
            Form::Actions | Form::Labels => &["", "--allow-deadlock"],
            Form::Mpcal => &[
                "",
                "--allow-deadlock",
                "--allow-deadlock",
                "--allow-deadlock --as-tla",
                "--allow-deadlock --crashes 1",
            ],
        });
        let ids = numbers.one_of(&IDS);
        let is_flawed = seed % 2 == 1;
        let (keyword, check) = random_check(&mut numbers, form);

        let (grammar, mut variables) = random_grammar(&mut numbers);
        let mut generator = Generator::new(&grammar, &mut numbers);
        for (_, values) in &mut variables {
            *values = generator.fill(values, 0);
        }
        if form == Form::Labels {
            variables.push(("pc", r#"{[i \in P |-> "l0"]}"#.to_owned()));
        }
        if is_flawed {
            variables.push(("starter", "P".to_owned()));
        }
        let steps = random_steps(&mut generator, form, is_flawed);

        let behaviour = match form {
            Form::Actions | Form::Labels => specification(form, &variables, &steps),
            Form::Mpcal => algorithm(&variables, &steps),
        };
        let text = format!(
            "{behaviour}\nAllowed == trail # Forbidden\nExtra == {}",
            generator.fill(check, 1)
        );
        Self {
            form,
            flags,
            depth,
            forbidden: 0,
            body: preamble(ids, &text) + &text,
            entries: format!("INVARIANT Allowed {keyword} Extra CONSTANTS {ids}"),
        }
    }

    pub(super) fn project(&self) -> Project {
        let limit = 4_u64.pow(self.depth);
        super::project(
            &self.body,
            &format!(
                "{} Limit = {limit} Forbidden = {}",
                self.entries, self.forbidden
            ),
        )
    }
}

/// Returns the declarations and definitions that `text` needs.
fn preamble(ids: &str, text: &str) -> String {
    let rank = if ids == NUMBERS {
        "id"
    } else {
        "CASE id = A -> 1 [] id = B -> 2 [] OTHER -> 3"
    };
    let mut preamble = format!(
        "CONSTANTS A, B, C, Limit, Forbidden
P == {{A, B, C}}
Rank(id) == {rank}
Extend(digits, low, high) == 4 * digits + (IF low THEN 1 ELSE 0) + (IF high THEN 2 ELSE 0)\n"
    );
    for (_, definition) in DEFINITIONS.iter().filter(|(name, _)| text.contains(name)) {
        preamble += &format!("{definition}\n");
    }
    preamble
}
