//! Random steps over stored collections, from the productions in `grammar.txt`.
//!
//! The file has the notation of a [`Grammar`], with two more marks. With `?`, the case [may stop](Case::may_stop) a
//! node. With `'` before an operand that has a filter, it [may skip](Case::may_skip) a failure.

use std::sync::LazyLock;

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

use super::model::LARGE;

static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    let shape = Shape {
        early_leaf: 33,
        adds_parentheses: true,
        ..Shape::default()
    };
    Grammar::new(include_str!("grammar.txt"), shape)
});

/// The sorts that describe a bound name, and so cannot stand alone.
const BODIES: [&str; 8] = [
    "Key", "Atom", "Test", "PairTest", "RowTest", "JobKey", "JobAtom", "JobTest",
];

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

/// The variables that a case can receive as a lazy argument.
const ARGUMENTS: [&str; 9] = ["k", "j", "s", "t", "f", "g", "q", "pairs", "rows"];

/// The statements of one step, which assigns its result to `out`.
#[derive(Clone, Debug)]
pub struct Case {
    /// The statements.
    pub text: String,
    /// `true` if `docs/differences.md` lets generated code fail where TLC does not: in an update outside a domain, or in
    /// an unused argument of a recursive or community operator.
    pub may_stop: bool,
    /// `true` if that page lets generated code succeed where the interpreter fails, because a lookup tests a filter on
    /// only one element.
    pub may_skip: bool,
}

/// Returns the productions with which a case can start.
fn roots() -> impl Iterator<Item = (&'static str, &'static str)> {
    GRAMMAR
        .templates()
        .filter(|(sort, _)| !BODIES.contains(sort))
}

/// Returns `true` if `text` starts with an operand in parentheses that contains a filter.
fn starts_with_filter(text: &str) -> bool {
    let mut depth = 0;
    let end = text.find(|c| {
        depth += i32::from(c == '(') - i32::from(c == ')');
        depth == 0
    });
    let operand = &text[..end.unwrap_or(text.len())];

    // A filter binds a name or a pair of names.
    let is_filter = |set: &str| {
        let pattern_words = if set.starts_with("<<") { 2 } else { 1 };
        set.split(' ').nth(pattern_words) == Some("\\in")
    };
    operand.contains("Above(") || operand.split('{').skip(1).any(is_filter)
}

/// Moves `expression` into an operator, which receives one of its variables as an argument that can fail.
fn with_lazy_argument(expression: &str, numbers: &mut RandomSource) -> String {
    let is_separator = |c: char| !c.is_alphanumeric();
    let mut variables = ARGUMENTS.to_vec();
    variables.retain(|name| expression.split(is_separator).any(|word| word == *name));
    if variables.is_empty() {
        return expression.to_owned();
    }
    let variable = variables[numbers.below(variables.len())];

    let body: String = expression
        .split_inclusive(is_separator)
        .map(|piece| match piece.strip_prefix(variable) {
            Some(rest) if rest.chars().all(is_separator) => format!("lazy{rest}"),
            _ => piece.to_owned(),
        })
        .collect();
    format!("LET Call(lazy) == {body} IN Call(IF r[1] > 0 THEN {variable} ELSE {variable})")
}

impl Case {
    /// Returns the number of consecutive seeds that start with different productions.
    #[must_use]
    pub fn round_length() -> u64 {
        roots().count() as u64
    }

    /// Returns `true` if the case uses a collection that is large enough for an index.
    #[must_use]
    pub fn is_large(&self) -> bool {
        LARGE.iter().any(|name| self.text.contains(name))
    }

    /// Generates the case for `seed`.
    ///
    /// Consecutive seeds start with each production in turn. The first two of every six such rounds
    /// have the simplest operands, so that their differences need no shrinking. Every second six pass a
    /// variable as a lazy argument.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let round = seed / Self::round_length();
        let root = roots().nth((seed % Self::round_length()) as usize);
        let (sort, production) = root.expect("a round has one seed for each root");

        let mut numbers = RandomSource::new(seed);
        let depth = (round / 2 % 3) as usize;
        let mut expression = Generator::new(&GRAMMAR, &mut numbers).fill(production, depth);
        if round / 6 % 2 == 1 && sort != "Step" {
            expression = with_lazy_argument(&expression, &mut numbers);
        }

        let target = TARGETS.iter().find(|(stored, _)| *stored == sort);
        let text = match target.filter(|_| numbers.below(3) > 0) {
            Some((_, variable)) => {
                format!("{variable} := {expression}; out := ToString({variable})")
            }
            None if sort == "Step" => expression,
            None => format!("out := ToString({{({expression})}})"),
        };
        Self {
            text: text.replace(['?', '\''], ""),
            may_stop: text.contains('?'),
            may_skip: text.split('\'').skip(1).any(starts_with_filter),
        }
    }
}
