//! Lists the single mutations of a model's text: swapped operators and names, off-by-one errors, dropped or negated
//! conjuncts, and weakened fairness.
//!
//! Only definitions that the configuration reaches are mutated. Comments, proofs and assumptions are left alone.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};

use super::tokens::{Token, tokens};

/// The replacements of single tokens.
const SWAPS: [(&str, &[&str]); 29] = [
    ("=", &["#"]),
    ("#", &["="]),
    ("/=", &["="]),
    ("<", &["<=", ">"]),
    (">", &[">=", "<"]),
    ("<=", &["<", "="]),
    ("=<", &["<", "="]),
    ("\\leq", &["<", "="]),
    (">=", &[">", "="]),
    ("\\geq", &[">", "="]),
    ("+", &["-"]),
    ("-", &["+"]),
    ("*", &["+"]),
    ("\\notin", &["\\in"]),
    ("\\cup", &["\\cap", "\\"]),
    ("\\union", &["\\cap", "\\"]),
    ("\\cap", &["\\cup"]),
    ("\\intersect", &["\\cup"]),
    ("\\", &["\\cup", "\\cap"]),
    ("\\subseteq", &["="]),
    ("\\A", &["\\E"]),
    ("\\E", &["\\A"]),
    ("=>", &["<=>"]),
    ("<=>", &["=>"]),
    ("TRUE", &["FALSE"]),
    ("FALSE", &["TRUE"]),
    ("~", &[" "]),
    ("<>", &["[]"]),
    ("SF_", &["WF_"]),
];

/// The keywords that start a unit of a module other than a definition.
const UNITS: [&str; 17] = [
    "EXTENDS",
    "CONSTANT",
    "CONSTANTS",
    "VARIABLE",
    "VARIABLES",
    "ASSUME",
    "ASSUMPTION",
    "AXIOM",
    "THEOREM",
    "LEMMA",
    "COROLLARY",
    "PROPOSITION",
    "PROOF",
    "BY",
    "USE",
    "HIDE",
    "RECURSIVE",
];

/// A kind of mutation. Kinds are drawn with equal probability, so that the frequent ones do not crowd out the others.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Operator,
    Number,
    Name,
    Literal,
    Junct,
    Temporal,
}

/// The replacement of a range of one module's text.
pub(super) struct Mutation {
    pub(super) module: PathBuf,
    range: Range<usize>,
    replacement: String,
}

impl Mutation {
    /// Returns the mutated text of the module.
    pub(super) fn apply(&self, text: &str) -> String {
        [
            &text[..self.range.start],
            &self.replacement,
            &text[self.range.end..],
        ]
        .concat()
    }

    /// Describes the mutation, given the original text of the module.
    pub(super) fn describe(&self, text: &str) -> String {
        let line = text[..self.range.start].matches('\n').count() + 1;
        let module = self.module.file_name().unwrap_or_default().display();
        let old = &text[self.range.clone()];
        format!("{module}:{line}: `{old}` -> `{}`", self.replacement)
    }
}

/// A top-level definition.
struct Definition<'a> {
    module: &'a Path,
    name: &'a str,
    body: Vec<Token<'a>>,
}

/// Returns the possible mutations of the modules, by kind.
pub(super) fn mutations(
    modules: &BTreeMap<PathBuf, String>,
    configuration: &str,
) -> BTreeMap<Kind, Vec<Mutation>> {
    let mut definitions = Vec::new();
    let mut variables = BTreeMap::<&Path, Vec<&str>>::new();
    for (module, text) in modules {
        let tokens = tokens(text);
        for unit in units(&tokens) {
            let words = unit
                .iter()
                .filter(|token| token.is_word())
                .map(|token| token.text);
            if unit[0].text.starts_with("VARIABLE") {
                variables.entry(module).or_default().extend(words.skip(1));
            } else if unit[0].is_word() && !UNITS.contains(&unit[0].text) {
                let name = words
                    .into_iter()
                    .find(|word| *word != "LOCAL")
                    .unwrap_or_default();
                let body = unit
                    .iter()
                    .skip_while(|token| token.text != "==")
                    .skip(1)
                    .copied()
                    .collect();
                definitions.push(Definition { module, name, body });
            }
        }
    }
    let mut reached: BTreeSet<_> = tokens(configuration)
        .iter()
        .map(|token| token.text)
        .collect();
    let mut mutations = BTreeMap::<_, Vec<_>>::new();
    while let Some(index) = definitions
        .iter()
        .position(|definition| reached.contains(definition.name))
    {
        let Definition { module, body, .. } = definitions.remove(index);
        reached.extend(body.iter().map(|token| token.text));
        let variables = variables.get(module).map_or(&[][..], Vec::as_slice);
        for index in 0..body.len() {
            for (kind, range, replacement) in edits(&modules[module], &body, index, variables) {
                mutations.entry(kind).or_default().push(Mutation {
                    module: module.to_owned(),
                    range,
                    replacement,
                });
            }
        }
    }
    mutations
}

/// Splits the first module of a file into its declarations, definitions and theorems.
///
/// A definition is recognized by its layout: it starts a line, and is not indented more than the unit before it.
fn units<'a, 'b>(tokens: &'a [Token<'b>]) -> Vec<&'a [Token<'b>]> {
    let start = tokens
        .iter()
        .position(|token| token.text == "MODULE")
        .unwrap_or(tokens.len());
    let tokens = tokens[start..]
        .split(|token| token.text.starts_with("===="))
        .next()
        .unwrap_or_default();
    let line = |token: &Token<'_>| token.start - token.column;
    let mut starts = Vec::new();
    let mut margin = usize::MAX;
    for (index, token) in tokens.iter().enumerate().skip(1) {
        let mut rest_of_line = tokens[index..]
            .iter()
            .take_while(|next| line(next) == line(token));
        let is_definition = token.is_word()
            && !matches!(token.text, "LET" | "IN")
            && token.column <= margin
            && rest_of_line.any(|next| next.text == "==");
        let is_other = UNITS.contains(&token.text) || token.text.starts_with("----");
        if line(&tokens[index - 1]) != line(token) && (is_definition || is_other) {
            starts.push(index);
            margin = if is_other {
                token.column + 2
            } else {
                token.column + 1
            };
        }
    }
    starts.push(tokens.len());
    starts
        .windows(2)
        .map(|pair| &tokens[pair[0]..pair[1]])
        .collect()
}

/// Returns the mutations that start at the token `index` of a definition's body.
fn edits(
    text: &str,
    body: &[Token<'_>],
    index: usize,
    variables: &[&str],
) -> Vec<(Kind, Range<usize>, String)> {
    let token = body[index];
    let mut edits = Vec::new();
    let before = index.checked_sub(1).map_or("", |index| body[index].text);
    let after = body.get(index + 1);
    let mut replace =
        |kind, new: &str| edits.push((kind, token.start..token.end(), new.to_owned()));
    // A changed assignment only leaves a variable unspecified.
    let is_assignment = token.text == "=" && matches!(before, "'" | "]");
    for new in SWAPS
        .iter()
        .filter(|(old, _)| *old == token.text && !is_assignment)
        .flat_map(|(_, new)| *new)
    {
        replace(
            if matches!(token.text, "<>" | "SF_") {
                Kind::Temporal
            } else {
                Kind::Operator
            },
            new,
        );
    }
    if let Ok(number) = token.text.parse::<u32>() {
        for new in [number.checked_add(1), number.checked_sub(1)]
            .into_iter()
            .flatten()
        {
            replace(Kind::Number, &new.to_string());
        }
    }
    let is_string = |token: &Token<'_>| token.text.starts_with('"');
    let others = |is_alike: &dyn Fn(&Token<'_>) -> bool| -> BTreeSet<&str> {
        body.iter()
            .filter(|other| is_alike(other) && other.text != token.text)
            .map(|other| other.text)
            .collect()
    };
    let is_bound = |name: &Token<'_>| {
        name.is_word()
            && body
                .windows(2)
                .any(|pair| pair[0].text == name.text && pair[1].text == "\\in")
            && !variables.contains(&name.text)
    };
    let is_use = before != "."
        && after.is_none_or(|next| !matches!(next.text, "'" | "|->" | "\\in" | "," | "=="));
    if is_string(&token) {
        others(&is_string)
            .iter()
            .for_each(|new| replace(Kind::Literal, new));
    } else if is_use && variables.contains(&token.text) {
        others(&|other| variables.contains(&other.text))
            .iter()
            .take(1)
            .for_each(|new| replace(Kind::Name, new));
    } else if is_use && is_bound(&token) {
        others(&is_bound)
            .iter()
            .for_each(|new| replace(Kind::Name, new));
    }
    if matches!(token.text, "WF_" | "SF_") {
        let open = body[index..]
            .iter()
            .position(|token| token.text == "(")
            .map(|offset| index + offset);
        if let Some(close) =
            open.and_then(|open| (open..body.len()).find(|close| is_balanced(&body[open..=*close])))
        {
            edits.push((
                Kind::Temporal,
                token.start..body[close].end(),
                "TRUE".to_owned(),
            ));
        }
    }
    if let Some(range) = junct(text, body, index) {
        let old = &text[range.clone()];
        let neutral = if token.text == "/\\" { "TRUE" } else { "FALSE" };
        if token.text == "\\/" || !(old.contains('\'') || old.contains("UNCHANGED")) {
            edits
                .extend((old != neutral).then(|| (Kind::Junct, range.clone(), neutral.to_owned())));
            edits.extend((token.text == "/\\").then(|| (Kind::Junct, range, format!("~({old})"))));
        }
    }
    edits
}

/// Returns the range of the conjunct or disjunct after the token `index`, if it is the rest of the line.
fn junct(text: &str, body: &[Token<'_>], index: usize) -> Option<Range<usize>> {
    let bullet = Some(body[index]).filter(|token| matches!(token.text, "/\\" | "\\/"))?;
    let length = body[index + 1..]
        .iter()
        .take_while(|token| !text[bullet.start..token.start].contains('\n'))
        .count();
    let item = &body[index + 1..=index + length];
    let next = body.get(index + length + 1);
    let is_whole = is_balanced(item)
        && next.is_none_or(|next| next.column <= bullet.column)
        && item
            .iter()
            .all(|token| !matches!(token.text, "/\\" | "\\/" | "THEN" | "ELSE" | "IN"));
    is_whole.then_some(item.first()?.start..item.last()?.end())
}

fn is_balanced(tokens: &[Token<'_>]) -> bool {
    let depth = tokens
        .iter()
        .try_fold(0_usize, |depth, token| match token.text {
            "(" | "[" | "{" | "<<" => Some(depth + 1),
            ")" | "]" | "]_" | "}" | ">>" | ">>_" => depth.checked_sub(1),
            _ => Some(depth),
        });
    depth == Some(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mutates_only_the_definitions_that_the_configuration_reaches() {
        let text = "---- MODULE M ----\nVARIABLE x\nUnused == 7\nNext == /\\ x # y \\* 1 < 2\n        /\\ x' = y\n\
                    Spec == WF_x(Next)\nTHEOREM Spec => 3\n====\nNext == 4";
        let mutations = mutations(
            &[("M.tla".into(), text.to_owned())].into(),
            "SPECIFICATION Spec",
        );
        let found: Vec<_> = mutations
            .values()
            .flatten()
            .map(|mutation| mutation.describe(text))
            .collect();
        let expected = [
            "M.tla:4: `#` -> `=`",
            "M.tla:4: `x # y` -> `TRUE`",
            "M.tla:4: `x # y` -> `~(x # y)`",
            "M.tla:6: `WF_x(Next)` -> `TRUE`",
        ];
        assert_eq!(found, expected);
    }
}
