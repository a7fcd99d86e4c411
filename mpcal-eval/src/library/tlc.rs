//! The modules `TLC`, `TLCExt` and `Toolbox`, apart from the registers and the random choice.

use std::time::{SystemTime, UNIX_EPOCH};

use super::collections::{field, merge, permutations, record};
use super::{Module, Native, Passing};
use crate::binary::register_model_value;
use crate::difference::Difference;
use crate::machine::{Eval, Machine, Operator};
use crate::spec::Dialect;
use crate::value::{Symbolic, ValueId};

const TLC: Module = Module::overrides("TLC");
const EXTENSION: Module = Module::overrides("TLCExt");

/// The name of the operator that evaluates its first argument once for each value of its second. The compiler generates
/// special code for it.
pub(crate) const CACHE: &str = "TLCCache";

pub(super) const TABLE: &[Native] = &[
    TLC.cheap(":>", &[0, 0], singleton),
    TLC.pure("@@", &[0, 0], combine),
    TLC.impure("Print", &[0, 0], |m, a, _| Ok(print(m, a, a[1]))),
    TLC.impure("PrintT", &[0], |m, a, _| Ok(print(m, a, ValueId::TRUE))),
    TLC.impure("JavaTime", &[], |m, _, _| m.integer(seconds_since_epoch())),
    TLC.pure("Permutations", &[0], all_permutations),
    TLC.pure("SortSeq", &[0, 2], |m, a, o| {
        m.explicit_sequence(a[0])
            .and_then(|items| sort(m, items, &o[0]))
    }),
    TLC.cheap("Any", &[], |m, _, _| {
        Ok(m.store.symbolic(Symbolic::Universe, &[]))
    }),
    TLC.pure("ToString", &[0], to_string),
    TLC.cheap("TLCEval", &[0], |_, a, _| Ok(a[0])),
    Module::definitions("TLCExt").impure("AssertEq", &[0, 0], assert_equal),
    EXTENSION
        .impure("AssertError", &[0, 0], assert_error)
        .passing(Passing::ByName),
    EXTENSION.cheap("TLCModelValue", &[0], model_value),
    EXTENSION.cheap(CACHE, &[0, 0], |_, a, _| Ok(a[0])),
    EXTENSION.pure("TLCFP", &[0], fingerprint),
    EXTENSION
        .impure("TLCDefer", &[0], |_, _, _| Ok(ValueId::TRUE))
        .passing(Passing::ByName),
    // TLC asks the user whether to take a step for which the argument is false. The default answer is yes.
    EXTENSION.cheap("PickSuccessor", &[0], |m, a, _| {
        m.as_boolean(a[0]).map(|_| ValueId::TRUE)
    }),
    EXTENSION.stateful("CounterExample", &[], counterexample),
    EXTENSION.pure("ToTrace", &[0], to_trace),
    EXTENSION.stateful("Trace", &[], trace),
    EXTENSION.impure("TLCEvalDefinition", &[0], |m, _, _| {
        Err(m.fail("`TLCEvalDefinition` is not supported"))
    }),
    Module::definitions("Toolbox").stateful("_TETrace", &[], trace_explorer),
    Module::definitions("Toolbox").stateful("_TEPosition", &[], trace_explorer),
];

fn singleton(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let domain = m.store.sorted_set(&a[..1]);
    Ok(m.store.function(m.store.shape_of(domain), &a[1..]))
}

fn combine(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let one = m.explicit_function(a[0])?;
    let other = m.explicit_function(a[1])?;
    if one == m.store.empty_sequence {
        Ok(other)
    } else if other == m.store.empty_sequence {
        Ok(one)
    } else {
        merge(m, [one, other], |_, first, _| Ok(first))
    }
}

fn to_string(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    if m.store.dialect == Dialect::Tlc {
        return Ok(m.store.string(&m.store.text(a[0])));
    }
    let has_free_order =
        |part: ValueId| part.is_function() && !m.store.is_sequence(part) && m.store.len(part) > 1;
    if m.store
        .any_part(a[0], &mut |part| part.is_set() || has_free_order(part))
    {
        m.notice(Difference::Printing);
    }
    Ok(m.store.string(&m.store.to_value(a[0]).to_string()))
}

/// Prints the values on one line, and returns `result`.
fn print(m: &Machine, values: &[ValueId], result: ValueId) -> ValueId {
    if !m.is_replaying {
        let texts: Vec<_> = values.iter().map(|value| m.store.text(*value)).collect();
        m.run.host.print(&texts.join("  "));
    }
    result
}

/// Returns the Unix time, cut to 31 bits as in TLC.
fn seconds_since_epoch() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |time| time.as_secs() as i64 & i64::from(i32::MAX))
}

fn all_permutations(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let set = m.explicit_set(a[0])?;
    let shape = m.store.shape_of(set);
    permutations(m, set, |m, start| m.finish_function(shape, start))
}

/// Returns the items of an explicit set or sequence as a sorted sequence.
///
/// This is an insertion sort, because the result must match TLC's even if `is_before` is not a strict total order.
fn sort(m: &mut Machine, items: ValueId, is_before: &Operator) -> Eval {
    let start = m.stack.len();
    m.stack.extend_from_slice(m.store.items(items));
    for mut at in start + 1..m.stack.len() {
        while at > start && is_before.test(m, &[m.stack[at], m.stack[at - 1]])? {
            m.stack.swap(at, at - 1);
            at -= 1;
        }
    }
    Ok(m.finish_sequence(start))
}

fn assert_equal(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let is_equal = m.equal(a[0], a[1])?;
    if !is_equal {
        [m.store.string("Assertion failed"), a[0], a[1]]
            .into_iter()
            .for_each(|line| _ = print(m, &[line], line));
    }
    Ok(ValueId::boolean(is_equal))
}

/// Returns `TRUE` if the second argument fails to evaluate. The first is the text of TLC's message, which differs from
/// this evaluator's and is therefore not compared.
fn assert_error(m: &mut Machine, _: &[ValueId], o: &[Operator]) -> Eval {
    let message = o[0].call(m, &[])?;
    m.as_string(message)?;
    Ok(ValueId::boolean(m.catch(|m| o[1].call(m, &[]))?.is_err()))
}

/// Returns the 32-bit FNV-1a hash of the value's text, which is the same on every thread.
fn fingerprint(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let step = |hash: u32, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    m.integer(i64::from(
        m.store.text(a[0]).bytes().fold(0x811c_9dc5, step) as i32,
    ))
}

fn model_value(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let name = m.as_string(a[0])?;
    register_model_value(&mut m.run.model_values.lock(), &name);
    Ok(m.store.model_value(&name))
}

fn counterexample(m: &mut Machine, _: &[ValueId], _: &[Operator]) -> Eval {
    let found = m.run.counterexample.lock().clone();
    Ok(match found.transpose().map_err(|cause| m.fail(cause))? {
        Some(found) => m.store.intern_value(&found),
        None => record(
            m,
            &[("state", m.store.empty_set), ("action", m.store.empty_set)],
        ),
    })
}

/// Returns the states from an initial state to the one that is being read, as a sequence of records.
fn trace(m: &mut Machine, _: &[ValueId], _: &[Operator]) -> Eval {
    let layout = m.state.layout.clone();
    let mut fields = Vec::new();
    for (at, name) in layout.variables[..layout.state_count].iter().enumerate() {
        let value = m.variable(at)?;
        fields.push((&**name, m.force(value)?));
    }

    let earlier = match m.level {
        0 | 1 => Some(Vec::new()),
        level => m
            .run
            .history()
            .and_then(|history| history.states_before(level)),
    };
    let earlier = earlier
        .ok_or_else(|| m.fail("`Trace` has no value here: the path to this state is unknown"))?;

    let mut states: Vec<_> = earlier
        .iter()
        .map(|state| m.store.intern_value(state))
        .collect();
    states.push(record(m, &fields));
    Ok(m.store.sequence(&states))
}

/// Returns the states of a counterexample, which holds them as pairs of a position and a state.
fn to_trace(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let states = field(m, a[0], "state")?;
    m.any(states, |m, pair| {
        m.apply(pair, ValueId::index(2))
            .map(|state| m.stack.push(state))
            .map(|()| false)
    })?;
    Ok(m.finish_sequence(start))
}

fn trace_explorer(m: &mut Machine, _: &[ValueId], _: &[Operator]) -> Eval {
    Err(m.fail("the operators of the module `Toolbox` have a value only in the trace explorer of the TLA+ Toolbox"))
}
