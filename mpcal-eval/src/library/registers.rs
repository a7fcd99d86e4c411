//! `TLCGet` and `TLCSet`: the registers of a specification, and the facts about the running check.

use std::sync::atomic::Ordering;

use mpcal_values::Value;

use super::collections::record;
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::value::{Kind, ValueId};

pub(super) const TABLE: &[Native] = &[
    Module::overrides("TLC").stateful("TLCGet", &[0], get),
    Module::overrides("TLC").stateful("TLCSet", &[0, 0], set),
    Module::overrides("TLCExt").stateful("TLCGetOrDefault", &[0, 0], |m, a, _| {
        Ok(read(m, a[0])?.unwrap_or(a[1]))
    }),
    Module::definitions("TLCExt").stateful("TLCGetAndSet", &[0, 2, 0, 0], get_and_set),
];

/// The Unix time of the TLC version that the library follows: 1 April 2026.
const TLC_TIMESTAMP: i64 = 1_775_001_600;

/// The prefix of the strings that name a register.
const NAMED: &str = "s:";

/// Returns the key of the register that `value` names.
fn key(m: &mut Machine, value: ValueId) -> Eval<Value> {
    let is_named = value.kind() == Kind::String && m.store.name(value).starts_with(NAMED);
    if is_named || m.store.as_integer(value).is_some_and(|number| number >= 0) {
        return Ok(m.store.to_value(value));
    }
    Err(m.mismatch(
        "a register: a natural number, or a string that starts with \"s:\"",
        value,
    ))
}

fn read(m: &mut Machine, register: ValueId) -> Eval<Option<ValueId>> {
    let key = key(m, register)?;
    Ok(m.run
        .registers
        .lock()
        .get(&key)
        .map(|value| m.store.intern_value(value)))
}

fn get(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if a[0].kind() == Kind::String && !m.store.name(a[0]).starts_with(NAMED) {
        let name = m.store.name(a[0]).clone();
        return fact(m, &name);
    }
    read(m, a[0])?.ok_or_else(|| {
        let register = m.excerpt(a[0]);
        m.fail(format!(
            "the register {register} has no value: give it one with `TLCSet` first"
        ))
    })
}

fn set(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    match (a[0].kind() == Kind::String).then(|| &**m.store.name(a[0])) {
        Some("exit") => {
            _ = m
                .run
                .is_exiting
                .fetch_or(a[1] == ValueId::TRUE && !m.is_replaying, Ordering::Relaxed)
        }
        // TLC waits for a key press, which a check without a terminal cannot do.
        Some("pause") => {}
        _ => {
            let key = key(m, a[0])?;
            m.run.registers.lock().insert(key, m.store.to_value(a[1]));
        }
    }
    Ok(ValueId::TRUE)
}

fn get_and_set(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let old = read(m, a[0])?.unwrap_or(a[2]);
    let new = o[0].call(m, &[old, a[1]])?;
    set(m, &[a[0], new], &[]).map(|_| old)
}

/// Evaluates `TLCGet("config")`. The host's settings take precedence over the defaults.
fn configuration(m: &mut Machine) -> ValueId {
    let options = &m.run.options;
    let string = |text: &str| Value::Str(text.into());
    let mut defaults = vec![
        (
            "mode",
            string(if options.is_simulation {
                "simulate"
            } else {
                "bfs"
            }),
        ),
        ("deadlock", Value::Bool(true)),
        // A specification that could observe other threads is checked on one.
        ("worker", Value::Int(1)),
        ("seed", string(&options.seed.to_string())),
        ("fingerprint", string("")),
        ("install", string("")),
    ];
    if options.is_simulation {
        defaults.extend([("depth", Value::Int(-1)), ("traces", Value::Int(-1))]);
    }
    let settings = m.run.host.settings().into_iter().chain(defaults);
    let fields: Vec<_> = settings
        .map(|(name, value)| (name, m.store.intern_value(&value)))
        .collect();
    record(m, &fields)
}

/// Evaluates `TLCGet("action")`. If the search does not record actions, the result is TLC's placeholder.
fn action(m: &mut Machine) -> ValueId {
    if let Some(action) = m.run.history().and_then(|history| history.action(m.level)) {
        return m.store.intern_value(&action);
    }

    let mut location = ["beginLine", "beginColumn", "endLine", "endColumn"]
        .map(|name| (name, ValueId::index(0)))
        .to_vec();
    location.push(("module", m.store.string("--TLA+ BUILTINS--")));
    let location = record(m, &location);
    record(
        m,
        &[
            ("name", m.store.string("UnnamedAction")),
            ("location", location),
        ],
    )
}

/// Evaluates `TLCGet(name)` for a name that is not a register.
fn fact(m: &mut Machine, name: &str) -> Eval {
    if name == "level" {
        return Ok(ValueId::index(m.level as usize));
    }
    let (statistics, is_simulation) = (*m.run.statistics.lock(), m.run.options.is_simulation);
    let count = |m: &mut Machine, count: u64| m.integer(i64::try_from(count).unwrap_or(i64::MAX));
    let duration = m.run.start.elapsed().as_secs();
    let number = |name: &str| match name {
        "generated" => Some(statistics.generated),
        "distinct" => Some(statistics.distinct),
        "queue" => Some(statistics.queue),
        "diameter" | "traces" if is_simulation => Some(statistics.walks),
        "diameter" => Some(statistics.diameter),
        "initial" => Some(statistics.initial),
        "duration" => Some(duration),
        "worker" => Some(0),
        _ => None,
    };
    match name {
        "stats" => {
            let names: &[_] = match is_simulation {
                true => &["traces", "duration", "generated", "worker"],
                false => &[
                    "queue",
                    "distinct",
                    "initial",
                    "generated",
                    "diameter",
                    "duration",
                    "worker",
                ],
            };
            let fields = names
                .iter()
                .map(|name| Ok((*name, count(m, number(name).unwrap_or_default())?)));
            let fields = fields.collect::<Eval<Vec<_>>>()?;
            Ok(record(m, &fields))
        }
        "action" => Ok(action(m)),
        "config" => Ok(configuration(m)),
        "revision" => {
            // Specifications compare the timestamp with the date of the TLC feature that they need.
            let [timestamp, zero] = [m.integer(TLC_TIMESTAMP)?, ValueId::index(0)];
            let [date, tag, calver] = [
                "2026-04-01T00:00:00.0Z",
                env!("CARGO_PKG_VERSION"),
                "2026.04.01.000000",
            ]
            .map(|text| m.store.string(text));
            Ok(record(
                m,
                &[
                    ("count", zero),
                    ("timestamp", timestamp),
                    ("date", date),
                    ("tag", tag),
                    ("calver", calver),
                ],
            ))
        }
        "all" | "all:named" => {
            let registers = m.run.registers.lock().clone();
            let wanted = registers
                .iter()
                .filter(|(key, _)| matches!(key, Value::Int(_)) == (name == "all"));
            let entries = wanted.map(|(key, value)| {
                let value = m.store.intern_value(value);
                (m.store.intern_value(key), m.store.sequence(&[value]))
            });
            let entries = entries.collect();
            Ok(m.store.function_of_entries(entries))
        }
        // TLC evaluates `\cdot` only if this property is set, and this evaluator always does.
        "-Dtlc2.tool.impl.Tool.cdot" => Ok(m.store.string("true")),
        // A Java system property that is not set has its own name as its value.
        _ if name.starts_with("-D") => Ok(m.store.string(
            m.run
                .options
                .properties
                .get(&name[2..])
                .map_or(name, String::as_str),
        )),
        _ => match number(name) {
            Some(number) => count(m, number),
            None => Err(m.fail(format!("`TLCGet(\"{name}\")` is not supported"))),
        },
    }
}
