//! `trace show --shiviz`: exports steps with vector clocks for [ShiViz](https://bestchai.bitbucket.io/shiviz/), which
//! draws them as a space-time diagram.

use mpcal_check::trace::{Recording, Step};

use super::clocks::VectorClocks;

/// The regular expression with which ShiViz parses each event. ShiViz reads it from the first line of the log.
const EXPRESSION: &str = r"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)";

/// Returns the recorded steps as a ShiViz log, in order of time.
pub(super) fn text(recording: &Recording) -> String {
    let all = recording.processes.iter();
    let name = |archetype: &str, id: &str| host(&format!("{archetype}({id})"));
    let mut steps: Vec<(String, &Step)> = all
        .flat_map(|process| {
            let name = name(&process.archetype, &process.id.to_string());
            process.steps.iter().map(move |step| (name.clone(), step))
        })
        .collect();
    steps.sort_by_key(|(_, step)| step.time);
    let mut clocks = VectorClocks::default();
    let mut text = format!("{EXPRESSION}\n\n");
    for (host, step) in steps {
        let clock = serde_json::json!(clocks.advance(&host, step));
        let accesses: String = step
            .accesses()
            .iter()
            .map(|access| format!("; {access}"))
            .collect();
        text += &format!(
            "{host} {clock}\n{}\n",
            event(&format!("{}{accesses}", step.label))
        );
    }
    text
}

/// Returns a process name as a ShiViz host name, which must not contain white space. White space inside a string
/// literal is escaped instead of dropped, so that different processes keep different names.
fn host(process: &str) -> String {
    let mut name = String::new();
    let mut in_string = false;
    let mut is_escaped = false;
    for c in process.chars() {
        // JavaScript's `\s` includes U+FEFF.
        match c.is_whitespace() || c == '\u{feff}' {
            true if in_string => name.extend(c.escape_unicode()),
            true => {}
            false => name.push(c),
        }
        in_string ^= c == '"' && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
    }
    name
}

/// Escapes the characters that JavaScript treats as line terminators, so that an event stays on one line.
fn event(text: &str) -> String {
    let endings = ['\n', '\r', '\u{2028}', '\u{2029}'];
    endings.into_iter().fold(text.to_owned(), |text, c| {
        text.replace(c, &c.escape_default().to_string())
    })
}
