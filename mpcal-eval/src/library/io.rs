//! The modules `IOUtils` and `CSV`. Files, commands and the environment are reached only through the
//! [`Host`](crate::Host).

mod csv;
mod text;

use super::collections::{elements, entry, field, record, unquoted};
use super::{Module, Native, json};
use crate::binary;
use crate::machine::{Eval, Machine, Operator};
use crate::value::ValueId;

const IO: Module = Module::overrides("IOUtils");
const CSV: Module = Module::overrides("CSV");

pub(super) const TABLE: &[Native] = &[
    IO.pure("IOEnv", &[], environment),
    IO.cheap("atoi", &[0], parse_integer),
    Module::definitions("IOUtils").pure("zeroPadN", &[0, 0], pad_with_zeros),
    IO.impure("IOExec", &[0], |m, a, _| {
        execute(m, m.store.empty_sequence, a[0], None)
    }),
    IO.impure("IOEnvExec", &[0, 0], |m, a, _| execute(m, a[0], a[1], None)),
    IO.impure("IOExecTemplate", &[0, 0], |m, a, _| {
        execute(m, m.store.empty_sequence, a[0], Some(a[1]))
    }),
    IO.impure("IOEnvExecTemplate", &[0, 0, 0], |m, a, _| {
        execute(m, a[0], a[1], Some(a[2]))
    }),
    IO.impure("Serialize", &[0, 0, 0], serialize),
    IO.impure("Deserialize", &[0, 0], deserialize),
    IO.impure("IOSerialize", &[0, 0, 0], binary::serialize),
    IO.impure("IODeserialize", &[0, 0], binary::deserialize),
    CSV.impure("CSVWrite", &[0, 0, 0], write_row),
    CSV.impure("CSVWriteRecord", &[0, 0, 0, 0], write_record),
    CSV.impure("CSVRead", &[0, 0, 0], csv::read_rows),
    CSV.impure("CSVRecords", &[0], csv::count_rows),
];

/// Returns the text that `decode` finds in the file at `path`.
fn read_text(
    m: &mut Machine,
    path: ValueId,
    decode: fn(Vec<u8>) -> Result<String, String>,
) -> Eval<String> {
    let path = m.as_string(path)?;
    let bytes = m
        .run
        .host
        .read_file(&path)
        .map_err(|message| m.fail(message))?;
    decode(bytes).map_err(|cause| m.fail(format!("cannot read {path}: {cause}")))
}

/// Returns the [normalized text](text::decode_lines) of the CSV or JSON file at `path`.
pub(super) fn read_lines(m: &mut Machine, path: ValueId) -> Eval<String> {
    read_text(m, path, text::decode_lines)
}

/// Writes `text` to the file at `path` unless the step is replayed, and returns `TRUE`.
pub(super) fn write(m: &mut Machine, path: ValueId, text: &str, append: bool) -> Eval {
    let path = m.as_string(path)?;
    if !m.is_replaying {
        m.run
            .host
            .write_file(&path, text.as_bytes(), append)
            .map_err(|message| m.fail(message))?;
    }
    Ok(ValueId::TRUE)
}

fn environment(m: &mut Machine, _: &[ValueId], _: &[Operator]) -> Eval {
    let variables = m.run.host.environment();
    let fields: Vec<_> = variables
        .iter()
        .map(|(name, value)| (&**name, m.store.string(value)))
        .collect();
    Ok(record(m, &fields))
}

fn parse_integer(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let number = m
        .as_string(a[0])?
        .parse()
        .map_err(|_| m.mismatch("the text of an integer", a[0]))?;
    m.integer(number)
}

fn pad_with_zeros(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let text = m.store.text(a[0]);
    let count = m.as_integer(a[1])?.saturating_sub(text.len() as i64).max(0);
    m.check_size(count as u64)?;
    Ok(m.store.string(&("0".repeat(count as usize) + &text)))
}

fn strings(m: &mut Machine, sequence: ValueId) -> Eval<Vec<String>> {
    elements(m, sequence)?
        .into_iter()
        .map(|item| Ok(m.as_string(item)?.to_string()))
        .collect()
}

/// Fills in the placeholders `%s`, `%1$s`, `%n` and `%%` of a template for Java's `String.format`.
fn fill(m: &mut Machine, template: &str, arguments: &[String]) -> Eval<String> {
    let mut text = String::new();
    let mut rest = template;
    let mut unnumbered = arguments.iter();
    while let Some((before, placeholder)) = rest.split_once('%') {
        let (digits, after) =
            placeholder.split_at(placeholder.bytes().take_while(u8::is_ascii_digit).count());
        let (value, len) = match (digits.parse::<usize>().ok(), after.as_bytes()) {
            (None, [b'%', ..]) => (Some("%"), 1),
            (None, [b'n', ..]) => (Some("\n"), 1),
            (None, [b's', ..]) => (unnumbered.next().map(String::as_str), 1),
            (Some(number), [b'$', b's', ..]) => {
                (arguments.get(number.wrapping_sub(1)).map(String::as_str), 2)
            }
            _ => {
                return Err(m.fail(format!(
                    "the template {template:?} has a placeholder other than %s and %1$s"
                )));
            }
        };
        let value = value
            .ok_or_else(|| m.fail(format!("the template {template:?} has too few arguments")))?;
        text.extend([before, value]);
        rest = &after[len..];
    }
    Ok(text + rest)
}

/// Returns the record that describes the outcome of a command or a file operation.
fn outcome(m: &mut Machine, code: i32, stdout: &str, stderr: &str) -> ValueId {
    let code = m.store.integer(code.into());
    let stdout = m.store.string(stdout);
    let stderr = m.store.string(stderr);
    record(
        m,
        &[("exitValue", code), ("stdout", stdout), ("stderr", stderr)],
    )
}

/// Runs a command. A replayed step runs it again, because the step may depend on its output.
fn execute(
    m: &mut Machine,
    environment: ValueId,
    command: ValueId,
    arguments: Option<ValueId>,
) -> Eval {
    let environment = m.explicit_function(environment)?;
    let mut words = strings(m, command)?;
    let variables = (0..m.store.len(environment)).map(|at| {
        let (name, value) = entry(m, environment, at);
        Ok((m.as_string(name)?.to_string(), unquoted(m, value)))
    });
    let variables = variables.collect::<Eval<Vec<_>>>()?;
    if let Some(arguments) = arguments {
        let arguments = strings(m, arguments)?;
        words = words
            .iter()
            .map(|word| fill(m, word, &arguments))
            .collect::<Eval<_>>()?;
    }
    if words.is_empty() {
        return Err(m.mismatch("a program and its arguments", command));
    }

    let invocation = (words, variables);
    let recorded = m
        .run
        .commands
        .lock()
        .get(&invocation)
        .filter(|_| m.is_replaying)
        .cloned();
    let (code, stdout, stderr) = match recorded {
        Some(result) => result,
        None => m
            .run
            .host
            .run(&invocation.0, &invocation.1)
            .map_err(|message| m.fail(message))?,
    };

    let result = outcome(m, code, &stdout, &stderr);
    m.run
        .commands
        .lock()
        .insert(invocation, (code, stdout, stderr));
    Ok(result)
}

fn check_charset(m: &mut Machine, options: ValueId) -> Eval<()> {
    let charset = field(m, options, "charset")?;
    match &*m.as_string(charset)?.to_uppercase() {
        "UTF-8" | "UTF8" => Ok(()),
        _ => Err(m.mismatch("the charset \"UTF-8\"", charset)),
    }
}

/// Writes `text` as the `charset` and the `openOptions` in the record `options` demand.
fn write_with_options(m: &mut Machine, path: ValueId, text: &str, options: ValueId) -> Eval {
    check_charset(m, options)?;
    let flags = field(m, options, "openOptions").and_then(|flags| strings(m, flags))?;
    let has = |wanted: &str| flags.iter().any(|flag| flag == wanted);
    let must_exist = !flags.is_empty() && !has("CREATE") && !has("CREATE_NEW");
    if (must_exist || has("CREATE_NEW")) && !m.is_replaying {
        let name = m.as_string(path)?;
        match m.run.host.read_file(&name) {
            Ok(_) if !must_exist => {
                return Err(m.fail(format!("cannot create {name}: the file exists")));
            }
            Err(message) if must_exist => return Err(m.fail(message)),
            _ => {}
        }
    }
    write(m, path, text, has("APPEND"))
}

fn serialize(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let format = field(m, a[2], "format")?;
    match &*m.as_string(format)? {
        "NDJSON" => json::lines(m, a[0]).and_then(|text| write_with_options(m, a[1], &text, a[2])),
        "TXT" => Ok(
            match m.catch(|m| {
                m.as_string(a[0])
                    .and_then(|text| write_with_options(m, a[1], &text, a[2]))
            })? {
                Ok(_) => outcome(m, 0, "Finish writing to the file with success!", ""),
                Err(error) => outcome(m, 1, "", &error.message),
            },
        ),
        _ => Err(m.mismatch("the format \"TXT\" or \"NDJSON\"", format)),
    }
}

fn deserialize(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let format = field(m, a[1], "format")?;
    if &*m.as_string(format)? != "TXT" {
        return Err(m.mismatch("the format \"TXT\"", format));
    }
    Ok(
        match m.catch(|m| check_charset(m, a[1]).and_then(|()| read_text(m, a[0], text::decode)))? {
            Ok(text) => outcome(m, 0, &text, ""),
            Err(error) => outcome(m, 1, "", &error.message),
        },
    )
}

fn texts(m: &Machine, function: ValueId) -> Vec<String> {
    m.store
        .items(function)
        .iter()
        .map(|value| m.store.text(*value))
        .collect()
}

fn write_row(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let template = m.as_string(a[0])?;
    let values = m.explicit_sequence(a[1])?;
    let row = fill(m, &template, &texts(m, values))?;
    write(m, a[2], &(row + "\n"), true)
}

fn write_record(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if !m.store.is_record(a[0]) && a[0] != m.store.empty_sequence {
        return Err(m.mismatch("a record", a[0]));
    }
    let delimiter = m.as_string(a[1])?;
    let mut text = String::new();
    if m.as_boolean(a[2])? {
        let names: Vec<_> = (0..m.store.len(a[0]))
            .map(|at| unquoted(m, entry(m, a[0], at).0))
            .collect();
        text = names.join(&delimiter) + "\n";
    }
    write(
        m,
        a[3],
        &(text + &texts(m, a[0]).join(&delimiter) + "\n"),
        true,
    )
}
