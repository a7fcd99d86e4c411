//! Random specifications, as plain TLA+ or as MPCal models, with their configurations.
//!
//! Whether a search fails, and its number of states, do not depend on its order. The view omits only `h`, which no action
//! reads. Constraints do read `h`, and invariants read it in the states that a constraint excludes. A constraint breaks
//! the symmetry only among the initial states.

use mpcal_test_support::{Generator, RandomSource};

use super::grammar::{DEFINITIONS, GRAMMAR};

/// The variables that actions choose from, each with the templates of its new values.
const UPDATES: [(&str, &[&str]); 6] = [
    ("x", &["(x + 1) % 3", "$Int % 3"]),
    ("y", &["(y + 1) % 3", "$Int % 3"]),
    ("s", &[r"$Set \cap {0, 1}"]),
    ("r", &["[r EXCEPT !.a = $Int % 2]"]),
    ("owners", &[r"owners \cup {p}", r"owners \ {p}", "{p}"]),
    ("h", &["0", "1", "2", "x", "$Int % 3"]),
];

/// The state constraints.
const BOUNDS: [&str; 7] = [
    "h # 0",
    "h < 2",
    "h # x",
    "x + y < 4",
    r"h = 1 \/ $Bool",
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

impl Case {
    pub(super) fn generate(seed: u64) -> Self {
        let random = &mut RandomSource::new(seed);
        let mut case = Self {
            module: format!(
                "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\nCONSTANTS P, p1\n{DEFINITIONS}\n"
            ),
            configuration: "SPECIFICATION Spec\nCONSTANTS P = {p1, p2, p3} p1 = p1\n".to_owned(),
            is_mpcal: random.below(4) == 0,
            features: Vec::new(),
        };

        case.add_behaviour(random);
        case.add_checks(random);
        case.module += "====\n";
        case.fill_holes(random);
        case
    }

    fn add_behaviour(&mut self, random: &mut RandomSource) {
        let is_wide = random.below(40) == 0;
        self.features.extend(is_wide.then_some("a wide frontier"));
        self.features
            .extend(self.is_mpcal.then_some("an MPCal block"));

        let copies = format!(r"copy \in 1..{}", if is_wide { WIDE } else { 1 });
        let initial = [
            random.one_of(&["x = 0", r"x \in 0..1"]),
            "y = 0",
            random.one_of(&["s = {}", "s = {1}"]),
            "r = [a |-> 0, b |-> {1, 2}]",
            random.one_of(&["owners = {}", r"owners \in {{o} : o \in P}"]),
            "started = FALSE",
            &copies,
            random.one_of(&["h = 1", r"h \in 0..2", r"h \in 0..1"]),
        ];
        let actions: Vec<_> = (0..2 + random.below(3))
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
            let init = initial.join(r" /\ ") + random.one_of(&["", "", r" /\ (x = 0 \/ $Bool)"]);
            let next: String = actions.iter().map(Action::as_disjunct).collect();
            let fairness = random.one_of(&[
                "",
                "",
                r" /\ WF_x($Bool /\ x' = $Int % 3)",
                r" /\ SF_vars($Bool /\ Next)",
            ]);
            format!(
                "VARIABLES {names}\nvars == <<{names}>>\nInit == {init}\nNext ==\n{next}\
                 Spec == Init /\\ [][Next]_vars /\\ WF_vars(Next){fairness}\n"
            )
        };
    }

    fn add_checks(&mut self, random: &mut RandomSource) {
        // `x >= 0` keeps an invariant from being a constant, which TLC treats as a part of the configuration.
        let invariants = [
            r"x >= 0 /\ $Bool \in BOOLEAN",
            r"x >= 0 /\ $Bool \in BOOLEAN",
            r"x + y < 3 \/ $Bool",
        ];
        self.define("INVARIANT", "Inv", random.one_of(&invariants));

        if random.below(3) > 0 {
            self.define("CONSTRAINT", "Bound", random.one_of(&BOUNDS));
            if random.below(3) == 0 {
                self.module += &format!(
                    "Outside == Bound \\/ {}\n",
                    random.one_of(&["~started", "x + y < 2", "$Bool"])
                );
                self.configuration += "INVARIANT Outside\n";
            }
        }
        if random.below(3) == 0 {
            let steps = [
                "h' # 2",
                "h' # y",
                "x' >= x",
                r"h' = 1 \/ $Bool",
                r"x' = x \/ $Bool'",
            ];
            self.define("ACTION_CONSTRAINT", "Step", random.one_of(&steps));
        }

        let has_view = random.chance(50);
        if has_view {
            let extra = random.one_of(&["", "", ", $Int"]);
            self.define(
                "VIEW",
                "Visible",
                &format!("<<x, y, s, r, owners, started, copy{extra}>>"),
            );
        }
        let has_symmetry = random.chance(50);
        if has_symmetry {
            self.define("SYMMETRY", "Swaps", "Permutations(P)");
        }

        // Liveness checking is unsound on a reduced graph.
        let properties = [
            r"[][$Bool \/ x' > x]_x",
            r"[][$Bool' \in BOOLEAN]_<<x, y>>",
            r"[]<>(x = 0 \/ $Bool)",
        ];
        let property_count = if has_view || has_symmetry { 2 } else { 3 };
        if random.below(4) == 0 {
            self.define(
                "PROPERTY",
                "Prop",
                random.one_of(&properties[..property_count]),
            );
        }
        if random.below(5) > 0 {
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
    fn fill_holes(&mut self, random: &mut RandomSource) {
        let depth = 1 + random.below(3);
        let has_error = random.below(3) > 0;
        let mut generator = Generator::new(&GRAMMAR, random);

        self.module = if has_error {
            self.features.push("a planted error");
            generator.fill_with_error(&self.module, depth)
        } else {
            generator.fill(&self.module, depth)
        };
    }
}

impl Action {
    fn generate(random: &mut RandomSource) -> Self {
        let mut updates = vec![("started", "TRUE")];
        for (variable, templates) in UPDATES {
            // Leaving `h` unchanged would read it.
            if variable == "h" || random.below(5) < 2 {
                updates.push((variable, random.one_of(templates)));
            }
        }
        Self {
            guard: random.one_of(&["TRUE", "$Bool", "$Bool", r"p \notin owners"]),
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
