//! Nested deltas of sequences, sets and functions.

use super::alignment::{Alignment, align};
use super::{Delta, DeltaSink, DeltaSource};
use crate::persistent::list::List;
use crate::value::set::Difference;
use crate::{Data, Function, Seq, Set};

pub(crate) fn write_seq<T: Data>(seq: &Seq<T>, earlier: &Seq<T>, sink: &mut impl DeltaSink) {
    if seq.address() == earlier.address() {
        return;
    }
    let Alignment {
        retained,
        inserted,
        edited,
    } = align(earlier.list(), seq.list());

    let retained_count: usize = retained.iter().map(|range| range.len()).sum();
    if !T::HAS_NESTED_DELTAS && edited.len() == retained_count {
        return seq.tell(None, sink);
    }

    let retains_all = retained.len() <= 1 && retained_count == earlier.len();
    let only_appends = inserted.iter().all(|range| range.end == seq.len());
    if retained.len() <= 1 && only_appends {
        if !retains_all || !inserted.is_empty() {
            sink.items(
                retained.first().map_or(0, |range| range.start),
                retained_count,
            );
            seq.list()
                .range(retained_count..seq.len())
                .for_each(|item| sink.item(item));
        }
    } else {
        if !retains_all {
            sink.ranges(&retained);
        }
        // The insertions ascend, so each happens at its final position.
        for range in inserted {
            sink.insertion(range.start);
            seq.list().range(range).for_each(|item| sink.item(item));
        }
    }

    for (old, new) in edited {
        sink.part(new, seq.list().at(new), earlier.list().at(old));
    }
}

pub(crate) fn apply_to_seq<T: Data>(
    seq: &mut Seq<T>,
    delta: Delta<impl DeltaSource>,
) -> Option<()> {
    match delta {
        Delta::Flat(change) => seq.take_in(change),
        Delta::Part(position, deltas) => deltas.apply_to(seq.list_mut().get_mut(position)?),
        Delta::Ranges(ranges) => {
            let mut items = List::new();
            for range in ranges {
                (range.start <= range.end && range.end <= seq.len()).then_some(())?;
                items.append(&seq.list().slice(range));
            }
            *seq = items.into();
            Some(())
        }
        Delta::Insertion(mut position, mut items) => {
            (position <= seq.len()).then_some(())?;
            while !items.is_empty() {
                seq.list_mut().insert(position, items.value()?);
                position += 1;
            }
            Some(())
        }
        Delta::ValueAt(..) | Delta::Element(..) => None,
    }
}

pub(crate) fn write_set<T: Data>(set: &Set<T>, earlier: &Set<T>, sink: &mut impl DeltaSink) {
    if !T::HAS_NESTED_DELTAS || set.is_empty() {
        return set.tell(Some(earlier), sink);
    }

    let mut removed = Vec::new();
    let mut added = Vec::new();
    set.compare_with(earlier, &mut |difference| match difference {
        Difference::Removed(element) if sink.edits_element(element) => {
            removed.push(element.clone())
        }
        Difference::Added(element, _) => added.push(element.clone()),
        Difference::Removed(_) | Difference::Kept(_) => {}
    });

    // A model edits an element by removing it and adding its successor. A wrong pair only makes the delta longer.
    let mut replayed = earlier.clone();
    for (old, new) in removed.iter().zip(added) {
        let position = replayed.search(old).expect("each element is removed once");
        sink.element(position, &new, old);
        replayed.remove_at(position);
        replayed.insert(new);
    }
    set.tell(Some(&replayed), sink);
}

pub(crate) fn apply_to_set<T: Data>(
    set: &mut Set<T>,
    delta: Delta<impl DeltaSource>,
) -> Option<()> {
    let Delta::Element(position, deltas) = delta else {
        return delta.apply_flat(set);
    };

    let mut element = set.get(position)?.clone();
    set.remove_at(position);
    deltas.apply_to(&mut element)?;
    set.insert(element);
    Some(())
}

pub(crate) fn write_function<K: Data, V: Data>(
    function: &Function<K, V>,
    earlier: &Function<K, V>,
    sink: &mut impl DeltaSink,
) {
    if !V::HAS_NESTED_DELTAS || function.is_empty() {
        return function.tell(Some(earlier), sink);
    }

    sink.entries(false);
    function.changed_entries(earlier, |key, value, earlier| match value.zip(earlier) {
        Some((value, earlier)) => sink.value_at(key, value, earlier),
        None => sink.entry(key, value),
    });
}

pub(crate) fn apply_to_function<K: Data, V: Data>(
    function: &mut Function<K, V>,
    delta: Delta<impl DeltaSource>,
) -> Option<()> {
    let Delta::ValueAt(mut key, deltas) = delta else {
        return delta.apply_flat(function);
    };
    deltas.apply_to(function.get_mut(&key.value()?)?)
}
