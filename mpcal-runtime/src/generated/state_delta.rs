//! Nested deltas of a generated archetype's state, with the fields in the order of its
//! [schema](fn@super::state_schema): the label, the variables and the stack.

use std::mem::discriminant;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::value::changes::Change;
use crate::value::delta::{Delta, DeltaSink, DeltaSource};

/// Expands to the methods of `Archetype` for deltas, given the variables of the archetype and of each stack frame.
#[doc(hidden)]
#[macro_export]
macro_rules! __state_deltas {
    (($($variable:ident),*) $({ $($frame:ident { $($local:ident),* }),* })?) => {
        fn write_state_delta(state: &State, earlier: &State, sink: &mut impl $crate::value::delta::DeltaSink) {
            let stack_index = $crate::__state_deltas!(@write sink, state, earlier, label $($variable)*);
            $(sink.within(stack_index, |sink| {
                $crate::generated::state_delta::write_stack(&state.stack, &earlier.stack, sink, |frame, earlier, sink| {
                    let mut variant = 0;
                    $(
                        if let (Frame::$frame(frame), Frame::$frame(earlier)) = (frame, earlier) {
                            sink.within(variant, |sink| {
                                $crate::__state_deltas!(@write sink, frame, earlier, return_to $($local)*);
                            });
                        }
                        variant += 1;
                    )*
                });
            });)?
        }

        fn apply_deferred_edits(_state: &mut State) {
            $($crate::generated::Data::apply_deferred_edits(&mut _state.$variable);)*
        }

        fn apply_state_delta(
            state: &mut State,
            index: usize,
            deltas: impl $crate::value::delta::DeltaSource,
        ) -> ::std::option::Option<()> {
            $crate::__state_deltas!(@apply deltas, index, state, label $($variable)*);
            $(return $crate::generated::state_delta::apply_to_stack(&mut state.stack, deltas, |frame, index, deltas| {
                match frame {
                    $(Frame::$frame(frame) => $crate::__state_deltas!(@apply deltas, index, frame, return_to $($local)*),)*
                }
                ::std::option::Option::None
            });)?
            ::std::option::Option::None
        }
    };
    // Writes the changed fields, and evaluates to the number of fields.
    (@write $sink:ident, $value:ident, $earlier:ident, $label:ident $($field:ident)*) => {{
        if $value.$label != $earlier.$label {
            $sink.within(0, |sink| sink.whole(&$value.$label));
        }
        let mut index = 1;
        $(
            $sink.part(index, &$value.$field, &$earlier.$field);
            index += 1;
        )*
        index
    }};
    // Returns from the enclosing function if `$index` is that of a listed field.
    (@apply $deltas:ident, $index:ident, $value:ident, $label:ident $($field:ident)*) => {{
        if $index == 0 {
            return $crate::generated::state_delta::replace(&mut $value.$label, $deltas);
        }
        let mut next = 1;
        $(
            if $index == next {
                return $deltas.apply_to(&mut $value.$field);
            }
            next += 1;
        )*
    }};
}

/// Writes the change of a stack. `write_frame` receives the new and the earlier frame of one procedure.
pub fn write_stack<F: Serialize, S: DeltaSink>(
    stack: &[F],
    earlier: &[F],
    sink: &mut S,
    write_frame: fn(&F, &F, &mut S),
) {
    let frames = stack.iter().zip(earlier);
    let kept = frames
        .take_while(|(new, old)| discriminant(*new) == discriminant(*old))
        .count();

    for depth in 0..kept {
        sink.within(depth, |sink| {
            write_frame(&stack[depth], &earlier[depth], sink)
        });
    }
    if kept < stack.len().max(earlier.len()) {
        sink.items(0, kept);
        stack[kept..].iter().for_each(|frame| sink.item(frame));
    }
}

/// Applies what [`write_stack`] has written. `apply_to_field` receives a frame, and the index and deltas of a field.
pub fn apply_to_stack<F: DeserializeOwned, S: DeltaSource>(
    stack: &mut Vec<F>,
    deltas: S,
    apply_to_field: fn(&mut F, usize, S) -> Option<()>,
) -> Option<()> {
    deltas.for_each(&mut |delta| {
        if let Delta::Part(depth, variant) = delta {
            let frame = stack.get_mut(depth)?;
            return for_each_part(variant, |_, fields| {
                for_each_part(fields, |index, deltas| apply_to_field(frame, index, deltas))
            });
        }

        let Delta::Flat(Change::Items {
            dropped: 0,
            kept,
            mut added,
        }) = delta
        else {
            return None;
        };
        (kept <= stack.len()).then_some(())?;
        stack.truncate(kept);
        while !added.is_empty() {
            stack.push(added.value()?);
        }
        Some(())
    })
}

fn for_each_part<S: DeltaSource>(
    deltas: S,
    mut apply: impl FnMut(usize, S) -> Option<()>,
) -> Option<()> {
    deltas.for_each(&mut |delta| {
        let Delta::Part(index, deltas) = delta else {
            return None;
        };
        apply(index, deltas)
    })
}

/// Applies the delta of a label, which is its new value.
pub fn replace<T: DeserializeOwned>(label: &mut T, deltas: impl DeltaSource) -> Option<()> {
    let Change::Whole(mut whole) = deltas.change()? else {
        return None;
    };
    *label = whole.value()?;
    Some(())
}
