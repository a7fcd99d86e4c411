//! `TLCGet` and `TLCSet`: the registers of a specification, and the facts about the running check.

use std::sync::atomic::Ordering;

use mpcal_values::Value;

use super::collections::record;
use super::tlc::seconds_since_epoch;
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::value::{Kind, ValueId};

pub(super) const TABLE: &[Native] = &[
    Module("TLC").stateful("TLCGet", &[0], get),
    Module("TLC").stateful("TLCSet", &[0, 0], set),
    Module("TLCExt").stateful("TLCGetOrDefault", &[0, 0], |m, a, _| Ok(read(m, a[0])?.unwrap_or(a[1]))),
];

/// The prefix of the strings that name a register.
const NAMED: &str = "s:";

/// Returns the key of the register that `value` names.
fn key(m: &mut Machine, value: ValueId) -> Eval<Value> {
    let is_named = value.kind() == Kind::String && m.store.name(value).starts_with(NAMED);
    if is_named || m.store.as_integer(value).is_some_and(|number| number >= 0) {
        return Ok(m.store.to_value(value));
    }
    Err(m.mismatch("a register: a natural number, or a string that starts with \"s:\"", value))
}

fn read(m: &mut Machine, register: ValueId) -> Eval<Option<ValueId>> {
    let key = key(m, register)?;
    Ok(m.run.registers.lock().get(&key).map(|value| m.store.intern_value(value)))
}

fn get(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if a[0].kind() == Kind::String && !m.store.name(a[0]).starts_with(NAMED) {
        let name = m.store.name(a[0]).clone();
        return fact(m, &name);
    }
    read(m, a[0])?.ok_or_else(|| {
        let register = m.excerpt(a[0]);
        m.fail(format!("the register {register} has no value: give it one with `TLCSet` first"))
    })
}

fn set(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    match (a[0].kind() == Kind::String).then(|| &**m.store.name(a[0])) {
        Some("exit") => _ = m.run.is_exiting.fetch_or(a[1] == ValueId::TRUE && !m.is_replaying, Ordering::Relaxed),
        // TLC waits for a key press, which a check without a terminal cannot do.
        Some("pause") => {}
        _ => {
            let key = key(m, a[0])?;
            m.run.registers.lock().insert(key, m.store.to_value(a[1]));
        }
    }
    Ok(ValueId::TRUE)
}

/// Evaluates `TLCGet(name)` for a name that is not a register.
fn fact(m: &mut Machine, name: &str) -> Eval {
    if name == "level" {
        return Ok(ValueId::index(m.level as usize));
    }
    let (statistics, is_simulation) = (*m.run.statistics.lock(), m.run.options.is_simulation);
    let count = |m: &mut Machine, count: u64| m.integer(i64::try_from(count).unwrap_or(i64::MAX));
    let facts = |m: &mut Machine, names: &[&'static str]| {
        let fields = names.iter().map(|name| Ok((*name, fact(m, name)?))).collect::<Eval<Vec<_>>>()?;
        Ok(record(m, &fields))
    };
    match name {
        "generated" => count(m, statistics.generated),
        "distinct" => count(m, statistics.distinct),
        "queue" => count(m, statistics.queue),
        "diameter" => count(m, statistics.diameter),
        "initial" => count(m, statistics.initial),
        "traces" => count(m, statistics.walks),
        "duration" => count(m, m.run.start.elapsed().as_secs()),
        "worker" => count(m, 0),
        "mode" => Ok(m.store.string(if is_simulation { "simulate" } else { "bfs" })),
        "stats" if is_simulation => facts(m, &["traces", "duration", "generated", "worker"]),
        "stats" => facts(m, &["queue", "distinct", "initial", "generated", "diameter", "duration", "worker"]),
        "config" => {
            let (mode, seed) = (fact(m, "mode")?, m.store.string(&m.run.options.seed.to_string()));
            Ok(record(m, &[("mode", mode), ("worker", ValueId::index(1)), ("seed", seed)]))
        }
        "revision" => {
            let (now, version) = (m.integer(seconds_since_epoch())?, m.store.string(env!("CARGO_PKG_VERSION")));
            Ok(record(m, &[("timestamp", now), ("tag", version), ("count", ValueId::index(0))]))
        }
        "all" | "all:named" => {
            let registers = m.run.registers.lock().clone();
            let wanted = registers.iter().filter(|(key, _)| matches!(key, Value::Int(_)) == (name == "all"));
            let entries = wanted.map(|(key, value)| {
                let value = m.store.intern_value(value);
                (m.store.intern_value(key), m.store.sequence(&[value]))
            });
            let entries = entries.collect();
            Ok(m.store.function_of_entries(entries))
        }
        _ => Err(m.fail(format!("`TLCGet(\"{name}\")` is not supported"))),
    }
}
