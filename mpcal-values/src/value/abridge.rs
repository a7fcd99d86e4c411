//! Short descriptions of values, for error messages and status pages.
//!
//! [`abridged`] works in two passes. It first converts the value with a [`budget`], so that large collections yield
//! only their first elements and opaque values their `Debug` form. It then prints as much of the result as fits.

pub(crate) mod budget;

use std::cell::Cell;
use std::fmt::Write;

use self::budget::{Excerpt, Kind, Scope};
use super::opaque::debug;
use super::opaque::name::while_set;
use super::print::is_name;
use crate::{Data, Value};

/// The approximate maximum length of a description, in bytes.
const MAX_LENGTH: usize = 400;

/// The number of bytes that are shown of a string or an opaque value even if no room is left.
const MIN_TEXT_LENGTH: usize = 16;

/// The room that is kept for the end of a collection, such as `, … 99 more>>`.
const ENDING_LENGTH: usize = 16;

/// The room that is kept for each later field of a record, so that one large field does not hide the others.
const FIELD_LENGTH: usize = 24;

thread_local! {
    static WANTS_EXCERPTS: Cell<bool> = const { Cell::new(false) };
}

/// Returns `value` in TLA+ notation, with opaque values in their `Debug` form, shortened to about 400 bytes.
///
/// A shortened collection ends in the number of omitted elements, as in `{1, 2, … 98 more}`. The cost does not depend
/// on the size of collections, unless the value has a hand-written [`Data`] type, which is converted in full. An opaque
/// value inside a dynamic [`Value`] has lost its Rust type, so its fields are
/// shown without the names of their types.
#[must_use]
pub fn abridged<T: Data>(value: &T) -> String {
    abridged_to(value, MAX_LENGTH)
}

/// Runs `inspect`, during which [`inspected`] returns excerpts.
pub fn with_excerpts<R>(inspect: impl FnOnce() -> R) -> R {
    while_set(&WANTS_EXCERPTS, inspect)
}

/// Converts a variable for an inspection. Inside [`with_excerpts`], the result is good only for [`abridged`].
#[must_use]
pub fn inspected<T: Data>(variable: &T) -> Value {
    let _scope = (T::HAS_EXCERPTS && WANTS_EXCERPTS.get()).then(|| Scope::enter(MAX_LENGTH));
    variable.to_value()
}

/// Returns the same as [`abridged`], but shortened to about `length` bytes.
#[cold]
pub(crate) fn abridged_to<T: Data>(value: &T, length: usize) -> String {
    let scope = T::HAS_EXCERPTS.then(|| Scope::enter(length));
    describe(value.to_value(), scope, length)
}

fn describe(value: Value, scope: Option<Scope>, length: usize) -> String {
    drop(scope);
    let mut text = String::new();
    write_value(&mut text, &value, length);
    text
}

/// Appends `value` to `out`, and omits what would extend `out` beyond the length `end`.
fn write_value(out: &mut String, value: &Value, end: usize) {
    let room = end.saturating_sub(out.len());
    let text_room = room.max(MIN_TEXT_LENGTH);

    match value {
        Value::Bool(_) | Value::Int(_) => {
            let _ = write!(out, "{value}");
        }
        Value::Str(_) => {
            let literal = debug::truncated(format_args!("{value}"), text_room);
            out.push_str(&literal);
            if literal.ends_with('…') {
                out.push('"');
            }
        }
        Value::Model(name) => out.push_str(&debug::of_name(name, text_room)),
        Value::Set(_) | Value::Seq(_) | Value::Function(_) => {
            write_collection(out, &Excerpt::of(value, room), end);
        }
    }
}

fn write_collection(out: &mut String, excerpt: &Excerpt, end: usize) {
    let notation = Notation::of(excerpt);
    let (open, separator, close) = notation.punctuation();
    out.push_str(open);

    for position in 0..excerpt.len {
        if position > 0 {
            out.push_str(separator);
        }
        let later_count = excerpt.len - position - 1;
        let Some(item) = excerpt.items.get(position).filter(|_| out.len() < end) else {
            let _ = write!(out, "… {} more", later_count + 1);
            break;
        };

        let room = end - out.len();
        let item_room = match (notation, later_count) {
            (_, 0) => room.saturating_sub(close.len()),
            (Notation::Record, _) if excerpt.len * FIELD_LENGTH <= MAX_LENGTH => room
                .saturating_sub(later_count * FIELD_LENGTH)
                .max(room / (later_count + 1)),
            (Notation::Set | Notation::Seq | Notation::Record | Notation::Function, _) => {
                room.saturating_sub(ENDING_LENGTH)
            }
        };
        let item_end = out.len() + item_room;

        match (notation, excerpt.keys.get(position)) {
            (Notation::Record, Some(Value::Str(name))) => {
                let _ = write!(out, "{name} |-> ");
            }
            (Notation::Function, Some(key)) => {
                write_value(out, key, item_end - item_room / 2);
                out.push_str(" :> ");
            }
            (Notation::Set | Notation::Seq | Notation::Record | Notation::Function, _) => {}
        }
        write_value(out, item, item_end);
    }
    out.push_str(close);
}

/// The TLA+ syntax in which a collection is printed.
#[derive(Clone, Copy)]
enum Notation {
    Set,
    Seq,
    Record,
    Function,
}

impl Notation {
    fn of(excerpt: &Excerpt) -> Self {
        let keys = &excerpt.keys;
        let is_index = |(key, index): (&Value, i64)| *key == Value::Int(index);
        // A field's name is never shortened, so a long one is printed as a string.
        let is_field = |key: &Value| matches!(key, Value::Str(name) if name.len() <= 2 * FIELD_LENGTH && is_name(name));

        match excerpt.kind {
            Kind::Set => Self::Set,
            Kind::Seq => Self::Seq,
            Kind::Function if keys.len() == excerpt.len && keys.iter().zip(1..).all(is_index) => {
                Self::Seq
            }
            Kind::Function if !keys.is_empty() && keys.iter().all(is_field) => Self::Record,
            Kind::Function => Self::Function,
        }
    }

    /// Returns the opening bracket, the separator and the closing bracket.
    fn punctuation(self) -> (&'static str, &'static str, &'static str) {
        match self {
            Self::Set => ("{", ", ", "}"),
            Self::Seq => ("<<", ", ", ">>"),
            Self::Record => ("[", ", ", "]"),
            Self::Function => ("(", " @@ ", ")"),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::opaque::{MessagePack, OpaqueSet, Raw};
    use crate::operators::assert_that;
    use crate::persistent::visits::visit_count;
    use crate::{Bytes, Function, Opaque, Seq, Set, Str};

    #[derive(Debug, Serialize, Deserialize)]
    struct Order {
        id: u32,
        items: Vec<String>,
    }

    enum Orders {}
    impl OpaqueSet<Order> for Orders {
        const NAME: &'static str = "Orders";
        type Codec = MessagePack;
    }

    enum Keys {}
    impl OpaqueSet<Bytes> for Keys {
        const NAME: &'static str = "Keys";
        type Codec = Raw;
    }
    type Key = Opaque<Bytes, Keys>;

    fn order() -> Opaque<Order, Orders> {
        let items = vec!["tea".to_owned()];
        Opaque::new(Order { id: 7, items })
    }

    #[test]
    fn a_small_value_is_printed_in_full() {
        let value = (
            Set::from([2_i64, 1]),
            Seq::<i64>::new(),
            Function::from_iter([(1_i64, true), (2, false)]),
            Function::from_iter([(0_i64, Str::from("a\"b"))]),
            Function::from_iter([(Str::from("name"), Some(1_i64)), (Str::from("next"), None)]),
            Function::<i64, i64>::new(),
        );
        let expected = value.to_value().to_string();
        assert_eq!(abridged(&value), expected);
        assert_eq!(abridged(&value.to_value()), expected);
    }

    #[test]
    fn opaque_values_have_their_debug_form() {
        let value = Function::from_iter([(Key::new("hi".into()), Set::from([order()]))]);
        assert_eq!(
            abridged(&value),
            r#"(b"hi" :> {Order { id: 7, items: ["tea"] }})"#
        );
        assert_eq!(
            abridged(&value.to_value()),
            r#"(b"hi" :> {{ id: 7, items: ["tea"] }})"#
        );
        assert_eq!(abridged(&Key::sample("k1")), "k1");
    }

    #[test]
    fn errors_show_opaque_values_in_their_debug_form() {
        let missing = Function::<Key, i64>::new()
            .at(&Key::new("hi".into()))
            .unwrap_err();
        assert_eq!(missing.0, r#"b"hi" is not in the domain of the function"#);

        let failed = assert_that(false, &order()).unwrap_err();
        assert_eq!(failed.0, r#"Assert: Order { id: 7, items: ["tea"] }"#);

        let mistyped = i64::from_value(&Key::new("hi".into()).to_value()).unwrap_err();
        assert_eq!(
            mistyped.0,
            r#"expected an integer, found a model value: b"hi""#
        );
    }

    #[test]
    fn a_large_collection_is_shortened_without_being_visited() {
        let row: Seq<i64> = (0..50_000).collect();
        let table: Function<i64, Seq<i64>> = (0..50_000).map(|key| (key, row.clone())).collect();

        let before = visit_count();
        let text = abridged(&table);
        assert!(visit_count() - before < 10_000);

        assert!(text.starts_with("(0 :> <<0, 1, 2, "), "{text}");
        assert!(text.ends_with(" more)") && text.len() < 480, "{text}");

        let text = abridged(&row);
        let shown_count = text.matches(", ").count();
        assert!(text.ends_with(&format!(", … {} more>>", 50_000 - shown_count)));
        assert_eq!(abridged(&row.to_value()), text);
    }

    #[test]
    fn a_large_field_does_not_hide_the_others() {
        let log: Seq<i64> = (0..1_000).collect();
        let record = Value::record([("log", log.to_value()), ("term", Value::Int(3))]);
        assert!(abridged(&record).ends_with(" more>>, term |-> 3]"));
    }

    #[test]
    fn long_texts_and_deep_values_are_shortened() {
        let long = "é".repeat(10_000);
        let key = Key::new(long.clone().into());
        let deep = (0..60).fold(Value::Int(0), |inner, _| {
            Value::Seq(Seq::from([inner, Value::Str(long.as_str().into())]))
        });

        let texts = [
            abridged(&Str::from(long)),
            abridged(&key),
            abridged(&key.to_value()),
            abridged(&deep),
        ];
        for text in texts {
            assert!(text.contains('…') && text.len() < 520, "{text}");
        }
    }

    #[test]
    fn a_hand_written_conversion_sees_whole_collections() {
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        struct Members(Set<i64>);

        impl Data for Members {
            fn to_value(&self) -> Value {
                let members = self.0.to_value();
                assert_eq!(Set::from_value(&members).as_ref(), Ok(&self.0));
                members
            }

            fn from_value(value: &Value) -> crate::Eval<Self> {
                Set::from_value(value).map(Self)
            }
        }

        let members = Members((0..1_000).collect());
        let nested = Seq::from([(Some(members.clone()), true)]);
        assert!(abridged(&members).ends_with(" more}"));
        assert!(abridged(&nested).starts_with("<<<<{0, 1, "));
        assert_eq!(with_excerpts(|| inspected(&nested)), nested.to_value());
    }

    #[test]
    fn later_conversions_are_complete() {
        let row: Seq<i64> = (0..1_000).collect();
        let _ = abridged(&row);
        assert_eq!(Seq::from_value(&row.to_value()), Ok(row));
    }
}
