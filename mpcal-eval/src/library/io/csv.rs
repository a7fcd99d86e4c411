//! `CSVRead` and `CSVRecords`. As in TLC, each line is a row, and a cell keeps its quotes and spaces.

use super::{read_lines, strings};
use crate::library::collections::record;
use crate::machine::{Eval, Machine, Operator};
use crate::value::ValueId;

/// Returns the text of a CSV file. A missing file has no rows.
fn table(m: &mut Machine, path: ValueId) -> Eval<String> {
    let name = m.as_string(path)?;
    if m.run.host.is_missing(&name) {
        return Ok(String::new());
    }
    read_lines(m, path)
}

pub(super) fn count_rows(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let row_count = table(m, a[0])?.lines().count();
    m.integer(row_count as i64)
}

pub(super) fn read_rows(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let columns = strings(m, a[0])?;
    let pattern = m.as_string(a[1])?;
    let path = m.as_string(a[2])?;
    let delimiter = literal(&pattern)
        .ok_or_else(|| m.mismatch("a delimiter that is not a regular expression", a[1]))?;

    let start = m.stack.len();
    for (number, line) in (1..).zip(table(m, a[2])?.lines()) {
        m.tick()?;
        let cells = split(line, &delimiter, columns.len())
            .map_err(|cause| m.fail(format!("cannot read the CSV at {path}:{number}: {cause}")))?;

        let fields: Vec<_> = columns
            .iter()
            .zip(cells)
            .map(|(name, cell)| (&**name, m.store.string(cell)))
            .collect();
        let row = record(m, &fields);
        m.stack.push(row);
    }
    Ok(m.finish_sequence(start))
}

/// Returns the text that separates cells. TLC takes `pattern` as a regular expression, so this resolves escapes such as
/// `\|`, and returns `None` for other operators. A single character stands for itself.
fn literal(pattern: &str) -> Option<String> {
    if pattern.len() == 1 {
        return Some(pattern.to_owned());
    }

    let mut text = String::new();
    let mut characters = pattern.chars();
    while let Some(character) = characters.next() {
        text.push(match character {
            '\\' => match characters.next()? {
                't' => '\t',
                escaped => Some(escaped).filter(char::is_ascii_punctuation)?,
            },
            '.' | '|' | '*' | '+' | '?' | '^' | '$' | '(' | '[' | '{' => return None,
            plain => plain,
        });
    }
    (!text.is_empty()).then_some(text)
}

/// Returns the first `count` cells of `line`, or the reason why they cannot be read.
fn split<'l>(line: &'l str, delimiter: &str, count: usize) -> Result<Vec<&'l str>, String> {
    let cells: Vec<_> = line.split(delimiter).take(count).collect();

    // Splitting inside quotes would silently move text into another column or row.
    let is_unclosed = |cell: &&&str| {
        cell.trim_start()
            .strip_prefix('"')
            .is_some_and(|rest| !rest.replace("\"\"", "").contains('"'))
    };
    if let Some(cell) = cells.iter().find(is_unclosed) {
        return Err(format!(
            "the quote in `{cell}` is not closed; a cell cannot contain {delimiter:?} or a line break"
        ));
    }

    if cells.len() == count {
        Ok(cells)
    } else if line.trim().is_empty() {
        Err("the line is blank; remove it".to_owned())
    } else {
        Err(format!(
            "the row {line:?} has fewer than {count} cells that {delimiter:?} separates"
        ))
    }
}
