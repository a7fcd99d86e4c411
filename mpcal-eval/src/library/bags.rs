//! The modules `Bags` and `BagsExt`. A bag is a function from its elements to their numbers of copies.

use super::collections::{add, entry, filter_map, merge, tabulate};
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::value::ValueId;

const BAGS: Module = Module::overrides("Bags");
const EXTENSION: Module = Module::definitions("BagsExt");

pub(super) const TABLE: &[Native] = &[
    BAGS.cheap("EmptyBag", &[], |m, _, _| Ok(m.store.empty_sequence)),
    BAGS.cheap("IsABag", &[0], |m, a, _| {
        Ok(ValueId::boolean(is_bag(m, a[0])))
    }),
    BAGS.cheap("BagToSet", &[0], |m, a, _| m.domain(a[0])),
    BAGS.cheap("SetToBag", &[0], |m, a, _| {
        tabulate(m, a[0], |_, _| Ok(ValueId::index(1)))
    }),
    BAGS.cheap("BagIn", &[0, 0], |m, a, _| {
        Ok(ValueId::boolean(copies(m, a[1], a[0])? > 0))
    }),
    BAGS.cheap("CopiesIn", &[0, 0], |m, a, _| {
        copies(m, a[1], a[0]).and_then(|count| m.integer(count))
    }),
    BAGS.cheap("BagCardinality", &[0], cardinality),
    BAGS.pure("(+)", &[0, 0], sum),
    BAGS.pure("(-)", &[0, 0], difference),
    BAGS.cheap("\\sqsubseteq", &[0, 0], is_sub_bag),
    BAGS.pure("BagUnion", &[0], union),
    BAGS.pure("SubBag", &[0], sub_bags),
    BAGS.pure("BagOfAll", &[1, 0], image),
    EXTENSION.pure("BagAdd", &[0, 0], insert),
    EXTENSION.pure("BagRemove", &[0, 0], |m, a, _| remove(m, a, false)),
    EXTENSION.pure("BagRemoveAll", &[0, 0], |m, a, _| remove(m, a, true)),
    EXTENSION.pure("MapThenFoldBag", &[2, 0, 1, 1, 0], map_then_fold),
    Module::overrides("BagsExt").pure("FoldBag", &[2, 0, 0], fold),
];

fn is_bag(m: &Machine, value: ValueId) -> bool {
    value.is_function()
        && m.store
            .items(value)
            .iter()
            .all(|count| m.store.as_integer(*count).is_some_and(|n| n > 0))
}

fn as_bag(m: &mut Machine, value: ValueId) -> Eval {
    if is_bag(m, value) {
        Ok(value)
    } else {
        Err(m.mismatch("a bag", value))
    }
}

#[inline]
fn copies(m: &mut Machine, bag: ValueId, element: ValueId) -> Eval<i64> {
    let bag = m.explicit_function(bag)?;
    m.store
        .lookup(bag, element)
        .map_or(Ok(0), |count| m.as_integer(count))
}

fn cardinality(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let bag = as_bag(m, a[0])?;
    (0..m.store.len(bag)).try_fold(ValueId::index(0), |sum, at| {
        add(m, sum, m.store.item(bag, at))
    })
}

fn sum(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let bags = [as_bag(m, a[0])?, as_bag(m, a[1])?];
    merge(m, bags, add)
}

fn difference(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let bag = m.explicit_function(a[0])?;
    let other = m.explicit_function(a[1])?;
    filter_map(m, bag, |m, element, count| {
        let left = m
            .as_integer(count)?
            .saturating_sub(copies(m, other, element)?);
        (left > 0).then(|| m.integer(left)).transpose()
    })
}

fn is_sub_bag(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let bag = m.explicit_function(a[0])?;
    let other = m.explicit_function(a[1])?;
    for at in 0..m.store.len(bag) {
        let (element, count) = entry(m, bag, at);
        if m.as_integer(count)? > copies(m, other, element)? {
            return Ok(ValueId::FALSE);
        }
    }
    Ok(ValueId::TRUE)
}

fn union(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let bags = m.explicit_set(a[0])?;
    (0..m.store.len(bags)).try_fold(m.store.empty_sequence, |sum, at| {
        let bag = m.explicit_function(m.store.item(bags, at))?;
        merge(m, [sum, bag], add)
    })
}

fn sub_bags(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let bag = m.explicit_function(a[0])?;
    let limits =
        (0..m.store.len(bag)).map(|at| Ok(m.as_integer(m.store.item(bag, at))?.max(0) as u64 + 1));
    let limits = limits.collect::<Eval<Vec<_>>>()?;
    let total = limits.iter().copied().fold(1, u64::saturating_mul);
    m.check_size(total)?;
    for mut digits in 0..total {
        let mut limits = limits.iter();
        let sub_bag = filter_map(m, bag, |_, _, _| {
            let limit = limits.next().expect("each element has a limit");
            let count = digits % limit;
            digits /= limit;
            Ok((count > 0).then(|| ValueId::index(count as usize)))
        })?;
        m.stack.push(sub_bag);
    }
    Ok(m.finish_set(start))
}

fn image(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let bag = m.explicit_function(a[0])?;
    let entries = (0..m.store.len(bag)).map(|at| {
        let (element, count) = entry(m, bag, at);
        Ok((o[0].call(m, &[element])?, count))
    });
    let entries = entries.collect::<Eval<_>>()?;
    bag_of_entries(m, entries)
}

/// Returns the bag with these elements and numbers of copies. The numbers of an element that is listed twice are added.
pub(super) fn bag_of_entries(m: &mut Machine, mut entries: Vec<(ValueId, ValueId)>) -> Eval {
    entries.sort_unstable_by_key(|(element, _)| element.0);
    // The first entry of an element takes precedence, so it receives the sum.
    for at in (1..entries.len()).rev() {
        if entries[at - 1].0 == entries[at].0 {
            entries[at - 1].1 = add(m, entries[at - 1].1, entries[at].1)?;
        }
    }
    Ok(m.store.function_of_entries(entries))
}

fn insert(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let bag = m.explicit_function(a[0])?;
    let domain = m.store.sorted_set(&a[1..]);
    let single = m
        .store
        .function(m.store.shape_of(domain), &[ValueId::index(1)]);
    merge(m, [bag, single], add)
}

fn remove(m: &mut Machine, a: &[ValueId], all_copies: bool) -> Eval {
    let bag = m.explicit_function(a[0])?;
    filter_map(m, bag, |m, element, count| match element == a[1] {
        false => Ok(Some(count)),
        true if all_copies || count == ValueId::index(1) => Ok(None),
        true => add(m, count, ValueId::small(-1).expect("-1 is small")).map(Some),
    })
}

fn fold(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let mut result = a[0];
    let bag = as_bag(m, a[1])?;
    for at in 0..m.store.len(bag) {
        let (element, count) = entry(m, bag, at);
        for _ in 0..m.as_integer(count)? {
            result = o[0].call(m, &[result, element])?;
        }
    }
    Ok(result)
}

/// Folds the copies of each element into the base separately, and then combines these results. As in the published
/// definition, the operator that picks the next element is ignored.
fn map_then_fold(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let mut result = a[0];
    let bag = as_bag(m, a[1])?;
    for at in (0..m.store.len(bag)).rev() {
        let (element, count) = entry(m, bag, at);
        let image = o[1].call(m, &[element])?;
        let part =
            (0..m.as_integer(count)?).try_fold(a[0], |part, _| o[0].call(m, &[part, image]))?;
        result = o[0].call(m, &[part, result])?;
    }
    Ok(result)
}
