//! A parser for TLC's state dumps. It normalizes values, so that two state spaces can be compared state by state.

use std::collections::{BTreeMap, BTreeSet};

/// A set of states. Each state maps variable names to values in canonical notation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct States(pub BTreeSet<BTreeMap<String, String>>);

impl States {
    /// Parses the output of `tlc2.TLC -dump`.
    #[must_use]
    pub fn parse(dump: &str) -> Self {
        let mut states = BTreeSet::new();
        let mut state = String::new();
        for line in dump.lines().chain(["State 0:"]) {
            if line.starts_with("State ") && line.trim_end().ends_with(':') {
                if !state.trim().is_empty() {
                    states.insert(variables(&state));
                }
                state.clear();
            } else {
                state.push_str(line);
                state.push('\n');
            }
        }
        Self(states)
    }

    /// Returns the names of the variables in the first state.
    #[must_use]
    pub fn names(&self) -> BTreeSet<String> {
        self.0
            .iter()
            .next()
            .map(|s| s.keys().cloned().collect())
            .unwrap_or_default()
    }

    /// Projects every state onto the variables in `names`.
    #[must_use]
    pub fn only(&self, names: &BTreeSet<String>) -> Self {
        let project = |s: &BTreeMap<String, String>| {
            s.iter()
                .filter(|(name, _)| names.contains(*name))
                .map(|(n, v)| (n.clone(), v.clone()))
                .collect()
        };
        Self(self.0.iter().map(project).collect())
    }

    /// Returns `None` if the sets are equal. Otherwise describes their sizes and, for each set, a state that the other
    /// lacks.
    #[must_use]
    pub fn difference(&self, other: &Self) -> Option<String> {
        if self == other {
            return None;
        }
        let only = |a: &Self, b: &Self| a.0.difference(&b.0).next().map(|s| format!("{s:?}"));
        Some(format!(
            "{} states versus {}\nonly in the first: {}\nonly in the second: {}",
            self.0.len(),
            other.0.len(),
            only(self, other).unwrap_or_else(|| "none".to_owned()),
            only(other, self).unwrap_or_else(|| "none".to_owned()),
        ))
    }
}

/// Parses one state, which has a conjunct `/\ x = value` for each variable. A value may span several lines.
fn variables(state: &str) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    let text = format!("\n{}", state.trim_end());
    // A state of one variable has no bullet.
    let parts: Vec<&str> = if text.contains("\n/\\ ") {
        text.split("\n/\\ ").skip(1).collect()
    } else {
        vec![text.trim_start()]
    };
    for part in parts {
        if let Some((name, value)) = part.split_once(" = ") {
            values.insert(name.trim().to_owned(), canonical(value));
        }
    }
    values
}

/// Rewrites a TLA+ value in a canonical notation.
///
/// Whitespace is removed, and the elements of sets, records and functions are sorted by their text. The result is
/// therefore independent of the order in which TLC interned strings.
#[must_use]
pub fn canonical(value: &str) -> String {
    let mut reader = ValueParser { rest: value.trim() };
    let read = reader.value();
    // If the value cannot be parsed, only normalize its whitespace.
    match read {
        Some(text) if reader.rest.trim().is_empty() => text,
        _ => value.split_whitespace().collect::<Vec<_>>().join(" "),
    }
}

struct ValueParser<'t> {
    rest: &'t str,
}

impl<'t> ValueParser<'t> {
    fn eat(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start();
        match self.rest.strip_prefix(token) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    fn value(&mut self) -> Option<String> {
        if self.eat("<<") {
            return Some(format!("<<{}>>", self.list(">>", Self::value)?.join(",")));
        }
        if self.eat("{") {
            let mut items = self.list("}", Self::value)?;
            items.sort();
            return Some(format!("{{{}}}", items.join(",")));
        }
        if self.eat("[") {
            let mut items = self.list("]", |r| r.pair("|->"))?;
            items.sort();
            return Some(format!("[{}]", items.join(",")));
        }
        if self.eat("(") {
            let mut items = vec![self.pair(":>")?];
            while self.eat("@@") {
                items.push(self.pair(":>")?);
            }
            items.sort();
            return self.eat(")").then(|| format!("({})", items.join("@@")));
        }
        self.atom()
    }

    fn pair(&mut self, arrow: &str) -> Option<String> {
        let key = self.value()?;
        self.eat(arrow).then_some(())?;
        Some(format!("{key}{arrow}{}", self.value()?))
    }

    fn list(
        &mut self,
        close: &str,
        item: impl Fn(&mut Self) -> Option<String>,
    ) -> Option<Vec<String>> {
        let mut items = Vec::new();
        if self.eat(close) {
            return Some(items);
        }
        loop {
            items.push(item(self)?);
            if self.eat(close) {
                return Some(items);
            }
            self.eat(",").then_some(())?;
        }
    }

    /// Parses a number, an interval, a string or a name.
    fn atom(&mut self) -> Option<String> {
        self.rest = self.rest.trim_start();
        let end = if let Some(inside) = self.rest.strip_prefix('"') {
            let mut escaped = false;
            let quote = inside.find(|c| {
                let closes = c == '"' && !escaped;
                escaped = c == '\\' && !escaped;
                closes
            })?;
            quote + 2
        } else {
            self.rest
                .find(|c: char| !(c.is_alphanumeric() || "_-.!".contains(c)))
                .unwrap_or(self.rest.len())
        };
        let (atom, rest) = self.rest.split_at(end);
        self.rest = rest;
        if let Some((from, to)) = atom.split_once("..") {
            let mut items: Vec<_> = (from.parse::<i64>().ok()?..=to.parse().ok()?)
                .map(|n| n.to_string())
                .collect();
            items.sort();
            return Some(format!("{{{}}}", items.join(",")));
        }
        (!atom.is_empty()).then(|| atom.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_canonicalized() {
        for (value, expected) in [
            ("<<1, {\"b\", \"a\"}>>", "<<1,{\"a\",\"b\"}>>"),
            ("[ pc |-> \"two\",\n   a |-> -1 ]", "[a|->-1,pc|->\"two\"]"),
            ("<<9..10, 1..0>>", "<<{10,9},{}>>"),
            ("(b :> 1 @@ a :> {})", "(a:>{}@@b:>1)"),
            ("\"a \\\" b\"", "\"a \\\" b\""),
        ] {
            assert_eq!(canonical(value), expected);
        }
    }

    #[test]
    fn difference_shows_a_state_from_each_side() {
        let dump = |x: u32| {
            format!(
                "State 1:\n/\\ x = {x}\n/\\ y = <<1,\n  2>>\n\nState 2:\n/\\ x = 5\n/\\ y = {{}}\n"
            )
        };
        let one = States::parse(&dump(1));
        let two = States::parse(&dump(2));
        assert_eq!(one.0.len(), 2);
        assert_eq!(one.difference(&one), None);
        assert!(
            one.difference(&two)
                .is_some_and(|d| d.contains("\"x\": \"1\"") && d.contains("\"x\": \"2\""))
        );
        let names = BTreeSet::from(["y".to_owned()]);
        assert_eq!(one.only(&names), two.only(&names));
    }
}
