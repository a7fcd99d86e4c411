//! Extracts the model and the flags from the Java source of one of TLC's JUnit tests.
//!
//! Such a test calls `super("Module", "directory", new String[] { flags }, status)`, of which all arguments but the
//! first are optional.

use std::collections::BTreeMap;

use super::tokens::string_length;

/// The model that a JUnit test checks.
#[derive(Debug, Default, PartialEq)]
pub(super) struct JunitTest {
    pub(super) module: String,
    /// The directory, relative to `test-model`.
    pub(super) directory: String,
    pub(super) flags: Vec<String>,
    /// The flags of `pcal.trans`, if the test translates the module first.
    pub(super) translation: Option<Vec<String>>,
}

/// Returns the model of the test class `class`, or `None` if its constructor names no model.
pub(super) fn parse(class: &str, source: &str) -> Option<JunitTest> {
    let tokens = java_tokens(source);
    let after = |pattern: &[&str]| {
        Some(
            &tokens[tokens
                .windows(pattern.len())
                .position(|found| found == pattern)?
                + pattern.len()..],
        )
    };
    let parent = *after(&["class", class, "extends"])?.first()?;
    let mut constants = BTreeMap::from([("separator", "/".to_owned())]);
    for (index, _) in tokens
        .windows(3)
        .enumerate()
        .filter(|(_, found)| matches!(found, ["String", _, "="]))
    {
        let value = tokens[index + 3..].split(|token| *token == ";").next()?;
        constants.extend(string(value, &constants).map(|value| (tokens[index + 1], value)));
    }
    let mut names = Vec::new();
    let mut flags = Vec::new();
    for argument in after(&["super", "("]).map(list).unwrap_or_default() {
        match argument {
            ["new", "String", "[", "]", "{", items @ ..] => {
                flags = list(items)
                    .iter()
                    .filter_map(|item| string(item, &constants))
                    .collect();
            }
            _ => names.push(string(argument, &constants)),
        }
    }
    let mut names = names.into_iter();
    let (module, directory) = match parent {
        "SuiteTestCase" | "SuiteETestCase" => (class.to_lowercase(), "suite".to_owned()),
        _ => (names.next()??, names.next().flatten().unwrap_or_default()),
    };
    let translation = (parent == "PCalModelCheckerTestCase").then(|| std::mem::take(&mut flags));
    if after(&["checkDeadLock", "(", ")", "{", "return", "true"]).is_none() {
        flags.push("-deadlock".to_owned());
    }
    Some(JunitTest {
        module,
        directory,
        flags,
        translation,
    })
}

/// Splits the tokens after an opening bracket at the commas, up to the matching closing bracket.
fn list<'a, 'b>(tokens: &'a [&'b str]) -> Vec<&'a [&'b str]> {
    let mut items = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    for (index, token) in tokens.iter().enumerate() {
        match *token {
            "(" | "{" => depth += 1,
            ")" | "}" if depth > 0 => depth -= 1,
            "," | ")" | "}" if depth == 0 => {
                items.extend((start < index).then(|| &tokens[start..index]));
                start = index + 1;
                if *token != "," {
                    break;
                }
            }
            _ => {}
        }
    }
    items
}

/// Evaluates a concatenation of string literals and known constants.
fn string(tokens: &[&str], constants: &BTreeMap<&str, String>) -> Option<String> {
    let part = |part: &[&str]| match part {
        [literal] if literal.starts_with('"') => serde_json::from_str::<String>(literal).ok(),
        [name] | [_, ".", name] => constants.get(name).cloned(),
        _ => None,
    };
    tokens.split(|token| *token == "+").map(part).collect()
}

/// Splits Java source into words, string literals and single characters, without comments.
fn java_tokens(source: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = source.trim_start();
    while let Some(first) = rest.chars().next() {
        let through = |end: &str| {
            rest.find(end)
                .map_or(rest.len(), |offset| offset + end.len())
        };
        let (length, is_token) = match first {
            '/' if rest.starts_with("//") => (through("\n"), false),
            '/' if rest.starts_with("/*") => (through("*/"), false),
            '"' => (string_length(rest), true),
            _ => (
                rest.find(|next: char| !next.is_alphanumeric() && next != '_')
                    .unwrap_or(rest.len())
                    .max(first.len_utf8()),
                true,
            ),
        };
        tokens.extend(is_token.then(|| &rest[..length]));
        rest = rest[length..].trim_start();
    }
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_the_arguments_of_the_constructor() {
        let source = r#"class T extends ModelCheckerTestCase { static final String NAME = "M"; // super("Old")
            T() { super(NAME, "a" + File.separator + "b", new String[] { "-config", NAME + "2.cfg" }, Status.OK); } }"#;
        let flags = ["-config", "M2.cfg", "-deadlock"]
            .map(str::to_owned)
            .to_vec();
        let expected = JunitTest {
            module: "M".into(),
            directory: "a/b".into(),
            flags,
            translation: None,
        };
        assert_eq!(parse("T", source), Some(expected));
    }

    #[test]
    fn ignores_a_test_whose_first_argument_is_not_a_string() {
        assert_eq!(
            parse(
                "T",
                r#"class T extends Replay { T() { super(Other.class, "directory"); } }"#
            ),
            None
        );
    }
}
