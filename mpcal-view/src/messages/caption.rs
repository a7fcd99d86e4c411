//! The short text on a message's arrow, such as `RequestVote term=2`.

use mpcal_values::Value;

use crate::value::{abbreviate, entries, is_record, is_scalar};

const MAX_LENGTH: usize = 44;

/// The endings of the names of fields that hold a message's kind, in order of preference.
const TAG_FIELDS: [&str; 6] = ["type", "typ", "kind", "tag", "op", "name"];

/// The fields whose values an arrow already shows by its ends.
const END_FIELDS: [&str; 10] = [
    "from", "to", "src", "dst", "source", "dest", "msource", "mdest", "sender", "receiver",
];

/// The fields that number the phases of a protocol, in order of preference.
const EPOCH_FIELDS: [&str; 7] = ["term", "mterm", "view", "epoch", "bal", "ballot", "round"];

pub(super) fn of(message: &Value) -> String {
    if !is_record(message) {
        return abbreviate(&bare(message), MAX_LENGTH);
    }
    // The tagged record may be inside an envelope.
    let inner = entries(message)
        .into_iter()
        .map(|(_, field)| field)
        .filter(|field| is_record(field));
    let tagged = std::iter::once(message)
        .chain(inner)
        .find_map(|record| Some((record, tag(record)?)));
    let (record, tag) = tagged.map_or((message, None), |(record, tag)| (record, Some(tag)));
    let mut rest = fields(record);
    rest.retain(|(name, _)| {
        !END_FIELDS.contains(&name.as_str())
            && tag.as_ref().is_none_or(|(tag_field, _)| tag_field != name)
    });
    // A term, round or ballot tells messages of one kind apart best.
    let epoch = rest
        .iter()
        .filter_map(|(name, _)| EPOCH_FIELDS.iter().position(|known| known == name))
        .min();
    rest.sort_by_key(|(name, value)| {
        (
            epoch.is_none_or(|epoch| EPOCH_FIELDS[epoch] != name),
            !is_scalar(value),
        )
    });
    let mut words: Vec<_> = tag
        .iter()
        .map(|(name, value)| tag_text(name, value))
        .collect();
    for (name, value) in rest {
        let word = format!("{name}={}", bare(value));
        let length: usize = words
            .iter()
            .chain([&word])
            .map(|word| word.chars().count() + 1)
            .sum();
        if words.is_empty() || length <= MAX_LENGTH {
            words.push(word);
        }
    }
    match words.is_empty() {
        true => abbreviate(message, MAX_LENGTH),
        false => abbreviate(&words.join(" "), MAX_LENGTH),
    }
}

fn fields(record: &Value) -> Vec<(String, &Value)> {
    entries(record)
        .into_iter()
        .map(|(name, value)| (bare(&name), value))
        .collect()
}

fn tag(record: &Value) -> Option<(String, &Value)> {
    let all = fields(record);
    let named = |ending| {
        let tags = all
            .iter()
            .filter(|(name, value)| name.to_lowercase().ends_with(ending) && is_scalar(value));
        tags.min_by_key(|(name, _)| name.len())
    };
    TAG_FIELDS.into_iter().find_map(named).cloned()
}

fn tag_text(name: &str, value: &Value) -> String {
    match value {
        Value::Str(_) | Value::Model(_) => bare(value),
        _ => format!("{name}={value}"),
    }
}

/// Formats a value, and a string without its quotes.
fn bare(value: &Value) -> String {
    match value {
        Value::Str(text) if !text.as_str().is_empty() => abbreviate(&text.as_str(), MAX_LENGTH),
        value => abbreviate(value, MAX_LENGTH),
    }
}
