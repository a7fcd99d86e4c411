//! Mutant schemata: Rust source that contains many mutants, of which an environment variable activates one.
//!
//! A function gets a copy of its body for each of its mutants. Functions are found by rustfmt's layout, because syn
//! reports positions only with a feature of proc-macro2 that would apply to the whole workspace.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use super::list::Mutant;

/// The environment variable that holds the name of the active mutant.
pub(super) const VARIABLE: &str = "MPCAL_MUTANT";

/// Returns `source` with a switch for each of `mutants` that has an [`enclosing_body`].
///
/// The active mutant creates the file `marker` when its function first runs.
pub(super) fn insert(source: &str, mutants: &[&Mutant], marker: &Path) -> String {
    let mut branches: BTreeMap<_, String> = BTreeMap::new();
    for mutant in mutants {
        let Some(body) = enclosing_body(source, mutant) else {
            continue;
        };

        let mutated = mutant.apply(source);
        let mutated_end = mutated.len() - (source.len() - body.end);
        let branch = format!(
            "if {} {} else ",
            condition(&mutant.name, marker),
            &mutated[body.start..mutated_end]
        );
        *branches.entry((body.start, body.end)).or_default() += &branch;
    }

    // Editing from the end keeps the earlier positions valid.
    let mut switched = source.to_owned();
    for ((start, end), branches) in branches.into_iter().rev() {
        let original = &source[start..end];
        switched.replace_range(start..end, &format!("{{ {branches}{original} }}"));
    }
    switched
}

/// Returns an expression that is `true` if the mutant `name` is active.
fn condition(name: &str, marker: &Path) -> String {
    format!(
        "{{ static IS_ACTIVE: ::std::sync::LazyLock<bool> = ::std::sync::LazyLock::new(|| \
         ::std::env::var({VARIABLE:?}).is_ok_and(|name| name == {name:?}) \
         && ::std::fs::File::create({marker:?}).is_ok()); *IS_ACTIVE }}"
    )
}

/// Returns the body, with its braces, of the outermost function that contains all that `mutant` changes.
pub(super) fn enclosing_body(source: &str, mutant: &Mutant) -> Option<Range<usize>> {
    let mutated = mutant.apply(source);
    let mut bodies = source
        .match_indices("fn ")
        .filter_map(|(keyword, _)| body(source, keyword));

    // A mutant's text may include the signature or the closing brace, as long as it leaves them unchanged.
    bodies.find(|body| {
        let rest = mutated.strip_prefix(&source[..=body.start]);
        rest.is_some_and(|rest| rest.ends_with(&source[body.end - 1..]))
    })
}

/// Returns the body of the function whose `fn` is at `keyword`. A `const fn` cannot read a switch, and gives `None`.
fn body(source: &str, keyword: usize) -> Option<Range<usize>> {
    let before = source[..keyword].rsplit('\n').next()?;
    let is_qualifier =
        |word: &str| word.starts_with("pub") || word.ends_with(')') || word == "async";
    if !before.split_whitespace().all(is_qualifier) {
        return None;
    }

    // If a declaration or an empty body ends first, the brace belongs to a later item.
    let start = keyword + source[keyword..].find("{\n")?;
    let mut signature = source[keyword..start].lines();
    if signature.any(|line| line.ends_with([';', '}'])) {
        return None;
    }

    let indentation = before.strip_suffix(before.trim_start())?;
    let closing = format!("\n{indentation}}}");
    Some(start..start + source[start..].find(&closing)? + closing.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "\
const LIMIT: u8 = 1;
const fn least() -> u8 {
    2
}
trait Count {
    fn declared();
    fn empty() {}
    /// The fn that counts.
    async fn count(step: u8) -> u8 {
        3 + 4
    }
}
";

    fn mutant(text: &str, becomes: &str) -> Mutant {
        let entry = format!(
            "name = {becomes:?}\nfile = 'a.rs'\ntext = {text:?}\nbecomes = {becomes:?}\nfound-by = '-p a --lib b'"
        );
        toml::from_str(&entry).unwrap()
    }

    #[test]
    fn only_a_change_inside_a_body_is_switched() {
        let body = |text, becomes| {
            enclosing_body(SOURCE, &mutant(text, becomes)).map(|body| &SOURCE[body])
        };

        let count = Some("{\n        3 + 4\n    }");
        assert_eq!(body("3 + ", ""), count);
        assert_eq!(body("u8 {\n        3", "u8 {\n        5"), count);
        assert_eq!(body("4\n    }\n", "5\n    }\n"), count);

        assert_eq!(body("1", "0"), None);
        assert_eq!(body("2", "0"), None);
        assert_eq!(body("step: u8", "step: i8"), None);
    }

    #[test]
    fn each_branch_has_one_mutant_and_the_last_has_none() {
        let marker = Path::new("reached");
        let switched = insert(SOURCE, &[&mutant("3", "30"), &mutant("+", "*")], marker);

        let block = |expression| format!("{{\n        {expression}\n    }}");
        let expected = format!(
            "{{ if {} {} else if {} {} else {} }}",
            condition("30", marker),
            block("30 + 4"),
            condition("*", marker),
            block("3 * 4"),
            block("3 + 4"),
        );
        assert_eq!(switched, SOURCE.replace(&block("3 + 4"), &expected));
    }
}
