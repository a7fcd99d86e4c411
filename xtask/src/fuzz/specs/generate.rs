//! Random specifications, as plain TLA+ or as MPCal models, with their configurations.
//!
//! Whether a search fails, and its number of states, do not depend on its order. The view omits only `h`, which no action
//! reads. Constraints do read `h`, and invariants read it in the states that a constraint excludes. A constraint breaks
//! the symmetry only among the initial states.

use fastrand::Rng;

use super::expressions::{Expressions, DEFINITIONS};

/// The variables that actions choose from, each with the templates of its new values.
const UPDATES: [(&str, &[&str]); 6] = [
    ("x", &["(x + 1) % 3", "$I % 3"]),
    ("y", &["(y + 1) % 3", "$I % 3"]),
    ("s", &[r"$S \cap {0, 1}"]),
    ("r", &["[r EXCEPT !.a = $I % 2]"]),
    ("owners", &[r"owners \cup {p}", r"owners \ {p}", "{p}"]),
    ("h", &["0", "1", "2", "x", "$I % 3"]),
];

/// The state constraints.
const BOUNDS: [&str; 7] = [
    "h # 0",
    "h < 2",
    "h # x",
    "x + y < 4",
    r"h = 1 \/ $B",
    "Cardinality(owners) + h < 4",
    r"started \/ p1 \notin owners",
];

/// The number of values of `copy` in a wide specification. It fills several blocks of the frontier, so that
/// threads share a level.
const WIDE: u32 = 150;

/// A module `M` with its configuration.
pub(super) struct Case {
    pub(super) module: String,
    pub(super) configuration: String,
    pub(super) is_mpcal: bool,
    /// The names of the optional parts that the case has.
    pub(super) features: Vec<&'static str>,
}

/// A guard, and the new values of some variables.
struct Action {
    guard: &'static str,
    updates: Vec<(&'static str, &'static str)>,
}

fn pick(random: &mut Rng, choices: &[&'static str]) -> &'static str {
    choices[random.usize(..choices.len())]
}

impl Case {
    pub(super) fn generate(seed: u64) -> Self {
        let random = &mut Rng::with_seed(seed);
        let mut case = Self {
            module: format!(
                "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\nCONSTANTS P, p1\n{DEFINITIONS}\n"
            ),
            configuration: "SPECIFICATION Spec\nCONSTANTS P = {p1, p2, p3} p1 = p1\n".to_owned(),
            is_mpcal: random.u8(..4) == 0,
            features: Vec::new(),
        };

        case.add_behaviour(random);
        case.add_checks(random);
        case.module += "====\n";
        case.fill_holes(random);
        case
    }

    fn add_behaviour(&mut self, random: &mut Rng) {
        let is_wide = random.u8(..40) == 0;
        self.features.extend(is_wide.then_some("a wide frontier"));
        self.features
            .extend(self.is_mpcal.then_some("an MPCal block"));

        let copies = format!(r"copy \in 1..{}", if is_wide { WIDE } else { 1 });
        let initial = [
            pick(random, &["x = 0", r"x \in 0..1"]),
            "y = 0",
            pick(random, &["s = {}", "s = {1}"]),
            "r = [a |-> 0, b |-> {1, 2}]",
            pick(random, &["owners = {}", r"owners \in {{o} : o \in P}"]),
            "started = FALSE",
            &copies,
            pick(random, &["h = 1", r"h \in 0..2", r"h \in 0..1"]),
        ];
        let actions: Vec<_> = (0..random.u8(2..5))
            .map(|_| Action::generate(random))
            .collect();

        self.module += &if self.is_mpcal {
            let variables = initial.join(", ");
            let arms = actions
                .iter()
                .map(Action::as_statement)
                .collect::<Vec<_>>()
                .join("\n    or ");
            format!(
                "(* --mpcal M {{\n  variables {variables};\n  fair process (main = 0) {{ step: while (TRUE) {{\n    \
                 either {arms}\n  }} }}\n}} *)\n\\* BEGIN TRANSLATION\n\\* END TRANSLATION\n"
            )
        } else {
            let names = "x, y, s, r, owners, started, copy, h";
            let init = initial.join(r" /\ ") + pick(random, &["", "", r" /\ (x = 0 \/ $B)"]);
            let next: String = actions.iter().map(Action::as_disjunct).collect();
            let fairness = pick(
                random,
                &[
                    "",
                    "",
                    r" /\ WF_x($B /\ x' = $I % 3)",
                    r" /\ SF_vars($B /\ Next)",
                ],
            );
            format!(
                "VARIABLES {names}\nvars == <<{names}>>\nInit == {init}\nNext ==\n{next}\
                 Spec == Init /\\ [][Next]_vars /\\ WF_vars(Next){fairness}\n"
            )
        };
    }

    fn add_checks(&mut self, random: &mut Rng) {
        // `x >= 0` keeps an invariant from being a constant, which TLC treats as a part of the configuration.
        let invariants = [
            r"x >= 0 /\ $B \in BOOLEAN",
            r"x >= 0 /\ $B \in BOOLEAN",
            r"x + y < 3 \/ $B",
        ];
        self.define("INVARIANT", "Inv", pick(random, &invariants));

        if random.u8(..3) > 0 {
            self.define("CONSTRAINT", "Bound", pick(random, &BOUNDS));
            if random.u8(..3) == 0 {
                self.module += &format!(
                    "Outside == Bound \\/ {}\n",
                    pick(random, &["~started", "x + y < 2", "$B"])
                );
                self.configuration += "INVARIANT Outside\n";
            }
        }
        if random.u8(..3) == 0 {
            let steps = [
                "h' # 2",
                "h' # y",
                "x' >= x",
                r"h' = 1 \/ $B",
                r"x' = x \/ $B'",
            ];
            self.define("ACTION_CONSTRAINT", "Step", pick(random, &steps));
        }

        let has_view = random.bool();
        if has_view {
            let extra = pick(random, &["", "", ", $I"]);
            self.define(
                "VIEW",
                "Visible",
                &format!("<<x, y, s, r, owners, started, copy{extra}>>"),
            );
        }
        let has_symmetry = random.bool();
        if has_symmetry {
            self.define("SYMMETRY", "Swaps", "Permutations(P)");
        }

        // Liveness checking is unsound on a reduced graph.
        let properties = [
            r"[][$B \/ x' > x]_x",
            r"[][$B' \in BOOLEAN]_<<x, y>>",
            r"[]<>(x = 0 \/ $B)",
        ];
        let property_count = if has_view || has_symmetry { 2 } else { 3 };
        if random.u8(..4) == 0 {
            self.define(
                "PROPERTY",
                "Prop",
                pick(random, &properties[..property_count]),
            );
        }
        if random.u8(..5) > 0 {
            self.configuration += "CHECK_DEADLOCK FALSE\n";
        }
    }

    /// Defines `name` in the module, and lists it under `section` in the configuration.
    fn define(&mut self, section: &'static str, name: &str, template: &str) {
        self.module += &format!("{name} == {template}\n");
        self.configuration += &format!("{section} {name}\n");
        self.features.push(section);
    }

    /// Replaces the holes in the module by expressions, usually with one error among them.
    fn fill_holes(&mut self, random: &mut Rng) {
        let seed = random.u64(..);
        let depth = random.u32(1..4);

        // Both passes generate the same subexpressions up to the error, so the first one tells where it can be.
        let mut clean = Expressions::new(seed, None);
        clean.fill(&self.module, depth);
        let planted = (random.u8(..3) > 0).then(|| random.u32(..clean.count));

        self.features.extend(planted.map(|_| "a planted error"));
        self.module = Expressions::new(seed, planted).fill(&self.module, depth);
    }
}

impl Action {
    fn generate(random: &mut Rng) -> Self {
        let mut updates = vec![("started", "TRUE")];
        for (variable, templates) in UPDATES {
            // Leaving `h` unchanged would read it.
            if variable == "h" || random.u8(..5) < 2 {
                updates.push((variable, pick(random, templates)));
            }
        }
        Self {
            guard: pick(random, &["TRUE", "$B", "$B", r"p \notin owners"]),
            updates,
        }
    }

    fn as_disjunct(&self) -> String {
        let mut text = format!("  \\/ \\E p \\in P :\n     /\\ {}\n", self.guard);
        for (variable, value) in &self.updates {
            text += &format!("     /\\ {variable}' = {value}\n");
        }

        let is_unchanged =
            |variable: &&str| self.updates.iter().all(|(updated, _)| updated != variable);
        let unchanged: Vec<_> = UPDATES
            .iter()
            .map(|(variable, _)| *variable)
            .filter(is_unchanged)
            .chain(["copy"])
            .collect();
        text + &format!("     /\\ UNCHANGED <<{}>>\n", unchanged.join(", "))
    }

    fn as_statement(&self) -> String {
        let mut text = format!("{{ with (p \\in P) {{\n      await {};\n", self.guard);
        for (variable, value) in &self.updates {
            text += &format!("      {variable} := {value};\n");
        }
        text + "    } }"
    }
}
