//! A reader of the pages that `--html` writes, which applies the run document's changes as the browser does.

use std::fs;
use std::path::Path;

use serde_json::Value;

/// A run document.
pub struct Page(pub Value);

/// Returns the elements of an array, which a document may leave out if it is empty.
#[must_use]
pub fn list(array: &Value) -> &[Value] {
    array.as_array().map_or(&[], Vec::as_slice)
}

fn index(number: &Value) -> usize {
    number
        .as_u64()
        .unwrap_or_else(|| panic!("{number} is not an index")) as usize
}

impl Page {
    /// Reads the page at `path`.
    ///
    /// # Panics
    /// If there is no such page.
    #[must_use]
    pub fn read(path: &Path) -> Self {
        Self::parse(
            &fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display())),
        )
    }

    /// Extracts the document from the text of a page.
    ///
    /// # Panics
    /// If the page has no valid document.
    #[must_use]
    pub fn parse(html: &str) -> Self {
        let (_, rest) = html
            .split_once("<script type=\"application/json\" id=\"run\">")
            .expect("there is a document");
        Self(
            serde_json::from_str(rest.split("</script>").next().unwrap_or_default())
                .expect("the document is JSON"),
        )
    }

    fn name(&self, table: &str, id: &Value) -> &str {
        id.as_u64()
            .and_then(|id| self.0[table][id as usize]["name"].as_str())
            .unwrap_or("?")
    }

    /// Describes each step after the initial state as `PROCESS LABEL`, followed by its kind if it has one.
    #[must_use]
    pub fn steps(&self) -> Vec<String> {
        let step = |step: &Value| {
            let kind = step["kind"]
                .as_str()
                .map(|kind| format!(" ({kind})"))
                .unwrap_or_default();
            format!(
                "{} {}{kind}",
                self.name("lanes", &step["lane"]),
                self.name("labels", &step["label"])
            )
        };
        list(&self.0["steps"]).iter().skip(1).map(step).collect()
    }

    /// Describes each message as `FROM -> TO: LABEL`. The arrow is `-x` for a lost message, and `..` for one in transit.
    #[must_use]
    pub fn messages(&self) -> Vec<String> {
        let message = |sent: &Value| {
            let arrow = [("received", "->"), ("lost", "-x")]
                .into_iter()
                .find(|(field, _)| sent[field].is_u64());
            let from = self.name("lanes", &sent["from"]);
            let to = self.name("lanes", &sent["to"]);
            format!(
                "{from} {} {to}: {}",
                arrow.map_or("..", |(_, arrow)| arrow),
                sent["label"].as_str().unwrap_or("?")
            )
        };
        list(&self.0["messages"]).iter().map(message).collect()
    }

    /// Returns the source text of a span, with each run of white space as one space.
    ///
    /// # Panics
    /// If `span` is not the id of a span within its file.
    #[must_use]
    pub fn text(&self, span: &Value) -> String {
        let numbers: Vec<_> = list(&self.0["spans"][index(span)])
            .iter()
            .map(index)
            .collect();
        let text = self.0["sources"][numbers[0]]["text"]
            .as_str()
            .expect("the source has a text");
        let lines: Vec<Vec<char>> = text
            .split('\n')
            .map(|line| line.chars().chain(['\n']).collect())
            .collect();
        let offset = |line: usize, column: usize| {
            lines[..line - 1].iter().map(Vec::len).sum::<usize>() + column - 1
        };
        let excerpt: String = lines.concat()
            [offset(numbers[1], numbers[2])..offset(numbers[3], numbers[4])]
            .iter()
            .collect();
        excerpt.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Returns the value of the variable `name` in each state.
    ///
    /// # Panics
    /// If there is no such variable, or a change does not fit its value.
    #[must_use]
    pub fn values(&self, name: &str) -> Vec<Value> {
        let id = list(&self.0["variables"])
            .iter()
            .position(|variable| variable["name"] == name)
            .expect("the variable exists");
        let mut value = self.0["variables"][id]["initial"].clone();
        let step = |step: &Value| {
            for change in list(&step["changes"])
                .iter()
                .filter(|change| change[0] == id)
            {
                let part = list(&change[1]).iter().fold(&mut value, |part, at| {
                    match part.get("map").is_some() {
                        true => &mut items(part)[index(at)][1],
                        false => &mut items(part)[index(at)],
                    }
                });
                match list(change) {
                    [_, _, new] => *part = new.clone(),
                    _ => {
                        let range = index(&change[2])..index(&change[2]) + index(&change[3]);
                        items(part).splice(range, list(&change[4]).iter().cloned());
                    }
                }
            }
            value.clone()
        };
        list(&self.0["steps"]).iter().map(step).collect()
    }
}

/// Returns the items of a sequence, set or function.
fn items(value: &mut Value) -> &mut Vec<Value> {
    match value {
        Value::Array(items) => items,
        Value::Object(tagged) => items(tagged.values_mut().next().expect("an object has a tag")),
        scalar => panic!("{scalar} has no items"),
    }
}
