//! Random steps over stored collections, from the productions in `grammar.txt`.
//!
//! The grammar has a section for each sort of expression, with one production on each line. The first production ends
//! a recursion.
//!
//! | in a production | meaning |
//! | --- | --- |
//! | `$Set` | an expression of that sort |
//! | `$Set1` | the same expression at each use in the production |
//! | `#x`, `#y`, `#z` | fresh names |
//! | `$Key:x` | an expression in which `#it` stands for `#x` |
//! | `a;b` in backticks | one of the alternatives |
//! | `?` | the case [may stop](Case::may_stop) a node |
//! | `'` | the case [may skip](Case::may_skip) a failure |

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::generate::RandomSource;

/// Each production, after its sort.
static PRODUCTIONS: LazyLock<Vec<(&str, &str)>> = LazyLock::new(|| {
    let sections = include_str!("grammar.txt").split("\n\n");
    let productions = sections.flat_map(|section| {
        let (header, lines) = section.split_once('\n').expect("a section has a header");
        lines
            .lines()
            .map(move |line| (header.trim_matches(['[', ']']), line))
    });
    productions.collect()
});

/// The sorts that describe a bound name, and so cannot stand alone.
const BODIES: [&str; 5] = ["Key", "Atom", "Test", "PairTest", "RowTest"];

/// The variable that can store each sort. An assignment lets generated code update it in place.
const TARGETS: [(&str, &str); 9] = [
    ("Set", "s"),
    ("Seq", "q"),
    ("Part", "s"),
    ("Map", "f"),
    ("Bag", "bag"),
    ("Rows", "rows"),
    ("Mixed", "mixed"),
    ("Slots", "slots"),
    ("Store", "store"),
];

/// The statements of one step, which assigns its result to `out`.
#[derive(Clone, Debug)]
pub struct Case {
    /// The statements.
    pub text: String,
    /// The edition in which they are compiled.
    pub edition: u64,
    /// `true` if `docs/differences.md` lets generated code fail where the interpreter does not: in an update outside a
    /// domain, or in an unused argument of a recursive or community operator.
    pub may_stop: bool,
    /// `true` if that page lets generated code succeed where the interpreter fails, because a lookup tests a filter on
    /// only one element.
    pub may_skip: bool,
}

/// Returns the productions with which a case can start.
fn roots() -> impl Iterator<Item = (&'static str, &'static str)> {
    PRODUCTIONS
        .iter()
        .copied()
        .filter(|(sort, _)| !BODIES.contains(sort))
}

impl Case {
    /// Returns the number of consecutive seeds that start with different productions.
    #[must_use]
    pub fn round_length() -> u64 {
        roots().count() as u64
    }

    /// Generates the case for `seed`.
    ///
    /// Consecutive seeds start with each production in turn. These rounds alternate between the editions. The first two
    /// of every six have the simplest operands, so that their differences need no shrinking.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let round = seed / Self::round_length();
        let root = roots().nth((seed % Self::round_length()) as usize);
        let (sort, production) = root.expect("a round has one seed for each root");

        let mut generator = Generator {
            numbers: RandomSource::new(seed),
            name_count: 0,
        };
        let expression = generator.expand(production, round / 2 % 3);

        let target = TARGETS.iter().find(|(stored, _)| *stored == sort);
        let text = match target.filter(|_| generator.numbers.below(3) > 0) {
            Some((_, variable)) => {
                format!("{variable} := {expression}; out := ToString({variable})")
            }
            None if sort == "Step" => expression,
            None => format!("out := ToString({{({expression})}})"),
        };
        Self {
            text: text.replace(['?', '\''], ""),
            may_stop: text.contains('?'),
            may_skip: text.contains('\''),
            edition: 1 + round % 2,
        }
    }
}

struct Generator {
    numbers: RandomSource,
    name_count: usize,
}

impl Generator {
    fn expression(&mut self, sort: &str, depth: u64) -> String {
        let of_sort = PRODUCTIONS.iter().filter(|(name, _)| *name == sort);
        let productions: Vec<_> = of_sort.map(|(_, production)| *production).collect();

        // These sorts have no variable, and recur only through other sorts.
        let is_compound = sort == "Part" || BODIES.contains(&sort);
        let production = if is_compound || (depth > 0 && self.numbers.below(3) > 0) {
            self.numbers.one_of(&productions)
        } else {
            productions[0]
        };

        let text = self.expand(production, depth.saturating_sub(1));
        if text.chars().all(char::is_alphanumeric) {
            text
        } else {
            format!("({text})")
        }
    }

    fn expand(&mut self, production: &str, depth: u64) -> String {
        let mut chosen = String::new();
        for (index, part) in production.split('`').enumerate() {
            let alternatives: Vec<_> = part.split(';').collect();
            chosen += if index % 2 == 1 {
                self.numbers.one_of(&alternatives)
            } else {
                part
            };
        }

        let mut parts = chosen.split('$');
        let mut text = parts.next().unwrap_or_default().to_owned();
        let mut shared = HashMap::new();
        for part in parts {
            let end = part.find(|c: char| !c.is_alphanumeric() && c != ':');
            let (hole, rest) = part.split_at(end.unwrap_or(part.len()));
            let (name, subject) = hole.split_once(':').unwrap_or((hole, "it"));

            let operand = match name.strip_suffix('1') {
                Some(sort) => shared
                    .entry(sort)
                    .or_insert_with(|| self.expression(sort, depth))
                    .clone(),
                None => self.expression(name, depth),
            };
            text += &operand.replace("#it", &format!("#{subject}"));
            text += rest;
        }

        self.name_count += 1;
        for name in ["x", "y", "z"] {
            text = text.replace(&format!("#{name}"), &format!("{name}{}", self.name_count));
        }
        text
    }
}
