//! The macro that gives structs, tuples and enums their nested deltas.

/// Expands to the items of `Data` for nested deltas. Fields and variants must be in the order of the type's schema.
///
/// * `fields { from, kind }` is for a struct or a tuple.
/// * `wrappers 1 { Some }` is for consecutive variants that wrap one value each, given the index of the first.
/// * `records { Ask { from }, Tell { to } }` is for variants with fields.
///
/// The expansion has no `allow`, which would be an error in a crate that forbids the lint. rustc does not lint the
/// macros of another crate, so only the uses in this one need an `allow`.
#[doc(hidden)]
#[macro_export]
macro_rules! __deltas {
    (fields { $($field:tt),* }) => {
        const HAS_NESTED_DELTAS: bool = true;

        fn write_delta(&self, earlier: &Self, sink: &mut impl $crate::delta::DeltaSink) {
            let mut index = 0;
            $(
                sink.part(index, &self.$field, &earlier.$field);
                index += 1;
            )*
        }

        fn apply_delta(&mut self, delta: $crate::delta::Delta<impl $crate::delta::DeltaSource>) -> Option<()> {
            let $crate::delta::Delta::Part(index, deltas) = delta else {
                return delta.apply_flat(self);
            };
            $crate::__deltas!(@apply deltas at index to $(&mut self.$field),*)
        }

        fn apply_deferred_edits(&mut self) {
            $($crate::Data::apply_deferred_edits(&mut self.$field);)*
        }
    };
    (wrappers $first:literal { $($variant:ident),* }) => {
        const HAS_NESTED_DELTAS: bool = true;

        fn write_delta(&self, earlier: &Self, sink: &mut impl $crate::delta::DeltaSink) {
            let mut index = $first;
            $(
                if let (Self::$variant(value), Self::$variant(earlier)) = (self, earlier) {
                    return sink.part(index, value, earlier);
                }
                index += 1;
            )*
            if self != earlier {
                sink.whole(self);
            }
        }

        fn apply_delta(&mut self, delta: $crate::delta::Delta<impl $crate::delta::DeltaSource>) -> Option<()> {
            match (self, delta) {
                $((Self::$variant(value), $crate::delta::Delta::Part(_, deltas)) => deltas.apply_to(value),)*
                (value, delta) => delta.apply_flat(value),
            }
        }

        fn apply_deferred_edits(&mut self) {
            $(if let Self::$variant(value) = self {
                $crate::Data::apply_deferred_edits(value);
            })*
        }
    };
    (records { $($variant:ident { $($field:ident),* }),* }) => {
        const HAS_NESTED_DELTAS: bool = true;

        fn write_delta(&self, earlier: &Self, sink: &mut impl $crate::delta::DeltaSink) {
            let mut variant = 0;
            $(
                if let (Self::$variant { $($field),* }, Self::$variant { .. }) = (self, earlier) {
                    return sink.within(variant, |sink| {
                        let mut index = 0;
                        $(
                            if let Self::$variant { $field: earlier, .. } = earlier {
                                sink.part(index, $field, earlier);
                            }
                            index += 1;
                        )*
                    });
                }
                variant += 1;
            )*
            sink.whole(self);
        }

        fn apply_delta(&mut self, delta: $crate::delta::Delta<impl $crate::delta::DeltaSource>) -> Option<()> {
            let $crate::delta::Delta::Part(_, fields) = delta else {
                return delta.apply_flat(self);
            };
            fields.for_each(&mut |field| {
                let $crate::delta::Delta::Part(index, deltas) = field else {
                    return None;
                };
                match self {
                    $(Self::$variant { $($field),* } => $crate::__deltas!(@apply deltas at index to $($field),*),)*
                }
            })
        }
    };
    (@apply $deltas:ident at $index:ident to $($place:expr),*) => {{
        let mut next = 0;
        $(
            if $index == next {
                return $deltas.apply_to($place);
            }
            next += 1;
        )*
        None
    }};
}
