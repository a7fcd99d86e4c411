//! The parser for values as TLC prints them in a counterexample.

use mpcal_values::Value;

/// The maximum nesting depth of a value.
const MAX_DEPTH: usize = 200;
/// The maximum number of elements of an interval `a..b`.
const MAX_INTERVAL: i64 = 100_000;

/// Parses a value. Text in any other form, such as an unevaluated set, becomes a model value of that name.
pub(super) fn parse(text: &str) -> Value {
    let mut parser = Parser { rest: text };
    let value = parser.value(0).filter(|_| parser.rest.trim().is_empty());
    value.unwrap_or_else(|| Value::Model(text.into()))
}

struct Parser<'t> {
    rest: &'t str,
}

impl<'t> Parser<'t> {
    fn eat(&mut self, token: &str) -> Option<()> {
        self.rest = self.rest.trim_start().strip_prefix(token)?;
        Some(())
    }

    fn word(&mut self) -> Option<&'t str> {
        let text = self.rest.trim_start();
        let is_end = |(at, c): &(usize, char)| {
            !(c.is_alphanumeric() || *c == '_' || (*at == 0 && *c == '-'))
        };
        let (word, rest) = text.split_at(
            text.char_indices()
                .find(is_end)
                .map_or(text.len(), |(at, _)| at),
        );
        self.rest = rest;
        Some(word).filter(|word| !word.is_empty())
    }

    /// Parses the items of a list up to and including `close`.
    fn list<T>(
        &mut self,
        separator: &str,
        close: &str,
        item: impl Fn(&mut Self) -> Option<T>,
    ) -> Option<Vec<T>> {
        let mut items = Vec::new();
        while self.eat(close).is_none() {
            if !items.is_empty() {
                self.eat(separator)?;
            }
            items.push(item(self)?);
        }
        Some(items)
    }

    fn value(&mut self, depth: usize) -> Option<Value> {
        let inner = |parser: &mut Self| parser.value(depth + 1).filter(|_| depth < MAX_DEPTH);
        if depth > MAX_DEPTH {
            None
        } else if self.eat("<<").is_some() {
            Some(Value::Seq(
                self.list(",", ">>", inner)?.into_iter().collect(),
            ))
        } else if self.eat("{").is_some() {
            Some(Value::Set(
                self.list(",", "}", inner)?.into_iter().collect(),
            ))
        } else if self.eat("[").is_some() {
            let field = |parser: &mut Self| {
                Some((
                    Value::Str(parser.word()?.into()),
                    parser.eat("|->").and_then(|()| inner(parser))?,
                ))
            };
            Some(Value::function(
                self.list(",", "]", field)?.into_iter().collect(),
            ))
        } else if self.eat("(").is_some() {
            let entry = |parser: &mut Self| {
                Some((
                    inner(parser)?,
                    parser.eat(":>").and_then(|()| inner(parser))?,
                ))
            };
            Some(Value::function(
                self.list("@@", ")", entry)?.into_iter().collect(),
            ))
        } else if self.eat("\"").is_some() {
            self.string()
        } else {
            self.atom()
        }
    }

    fn atom(&mut self) -> Option<Value> {
        let word = self.word()?;
        Some(match (word, word.parse::<i64>()) {
            (_, Ok(low)) if self.eat("..").is_some() => {
                let high = self
                    .word()?
                    .parse::<i64>()
                    .ok()
                    .filter(|high| high.saturating_sub(low) < MAX_INTERVAL)?;
                Value::Set((low..=high).map(Value::Int).collect())
            }
            (_, Ok(number)) => Value::Int(number),
            ("TRUE" | "FALSE", _) => Value::Bool(word == "TRUE"),
            (name, Err(_)) => Value::Model(name.into()),
        })
    }

    /// Parses a string after its opening quote.
    fn string(&mut self) -> Option<Value> {
        let mut characters = self.rest.chars();
        let mut text = String::new();
        loop {
            text.push(match characters.next()? {
                '"' => break,
                '\\' => match characters.next()? {
                    'n' => '\n',
                    't' => '\t',
                    'r' => '\r',
                    'f' => '\u{c}',
                    other => other,
                },
                other => other,
            });
        }
        self.rest = characters.as_str();
        Some(Value::Str(text.as_str().into()))
    }
}
