//! A serializer adapter that gives equal hash tables one encoding, by sorting their encoded elements in the output.
//!
//! Serde's data model does not say whether a collection's order matters, so the name of its Rust type decides. Every other
//! collection keeps its order, and with it the encoding that stored values have.

use std::any::type_name;
use std::cell::{Cell, RefCell};
use std::io::{self, Write};

use serde::ser::{self, Serialize, Serializer};

/// The bytes that the wrapped serializer writes. That must not buffer them.
pub(super) struct Output {
    bytes: RefCell<Vec<u8>>,
    is_message_pack: bool,
    has_unknown_order: Cell<bool>,
}

impl Output {
    pub(super) fn new(bytes: Vec<u8>, is_message_pack: bool) -> Self {
        Self {
            bytes: RefCell::new(bytes),
            is_message_pack,
            has_unknown_order: Cell::new(false),
        }
    }

    /// Returns `value` in a form that sorts its hash tables, for a serializer that writes to this output.
    pub(super) fn sorted<'a, T: ?Sized>(&'a self, value: &'a T) -> Sorted<'a, T> {
        Sorted {
            value,
            output: self,
        }
    }

    /// Returns `true` if a collection of an unknown type was written, whose order may thus be random.
    pub(super) fn has_unknown_order(&self) -> bool {
        self.has_unknown_order.get()
    }

    pub(super) fn into_bytes(self) -> Vec<u8> {
        self.bytes.into_inner()
    }

    fn len(&self) -> usize {
        self.bytes.borrow().len()
    }

    /// Sorts adjacent `elements`, and empties that list.
    fn sort(&self, elements: &mut Vec<Element>) {
        let mut bytes = self.bytes.borrow_mut();
        let key = |element: &Element| {
            let key = &bytes[element.start..element.key_end];
            let key = if self.is_message_pack {
                without_string_header(key)
            } else {
                key
            };
            (key, &bytes[element.start..element.end])
        };

        if !elements.is_sorted_by_key(key) {
            let start = elements[0].start;
            elements.sort_unstable_by_key(key);
            let sorted: Vec<&[u8]> = elements.iter().map(|element| key(element).1).collect();
            let sorted = sorted.concat();
            bytes[start..start + sorted.len()].copy_from_slice(&sorted);
        }
        elements.clear();
    }

    /// Replaces the MessagePack header of an empty collection at `position` with that for `count` elements.
    fn set_length(&self, position: usize, count: u32) {
        let mut bytes = self.bytes.borrow_mut();
        let is_map = bytes[position] == 0x80;
        let marker = if is_map { 0xde } else { 0xdc };
        let [a, b, c, d] = count.to_be_bytes();
        match count {
            0..16 => bytes[position] |= d,
            16..65536 => drop(bytes.splice(position..=position, [marker, c, d])),
            65536.. => drop(bytes.splice(position..=position, [marker + 1, a, b, c, d])),
        }
    }
}

impl Write for &Output {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_all(bytes).map(|()| bytes.len())
    }

    #[inline]
    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.bytes.borrow_mut().extend_from_slice(bytes);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the text of a MessagePack string, so that strings sort as in a `BTreeMap`. Returns any other value whole.
fn without_string_header(encoded: &[u8]) -> &[u8] {
    match encoded {
        [0xa0..=0xbf, text @ ..]
        | [0xd9, _, text @ ..]
        | [0xda, _, _, text @ ..]
        | [0xdb, _, _, _, _, text @ ..] => text,
        _ => encoded,
    }
}

/// The positions of an encoded element or map entry. An element is its own key.
struct Element {
    start: usize,
    key_end: usize,
    end: usize,
}

/// The meaning of the order in which a type serializes its elements.
#[derive(Clone, Copy, PartialEq)]
enum Order {
    /// Equal collections have the same order.
    Fixed,
    /// The order has no meaning.
    Arbitrary,
    Unknown,
}

impl Order {
    /// Returns the order of the collection or iterator with the type `name`.
    #[inline]
    fn of(name: &str) -> Self {
        if name.starts_with("&alloc::vec::") || name.starts_with("&[") {
            return Self::Fixed;
        }
        Self::of_any(name)
    }

    fn of_any(name: &str) -> Self {
        const WRAPPERS: [&str; 6] = [
            "alloc::boxed::",
            "alloc::rc::",
            "alloc::sync::",
            "core::iter::adapters::cloned::",
            "core::iter::adapters::copied::",
            "core::iter::adapters::map::",
        ];
        const HASHED_MODULES: [&str; 3] = ["std::collections::hash::", "hashbrown::", "dashmap::"];
        const HASHED_TYPES: [&str; 3] = ["HashMap", "HashSet", "::BinaryHeap"];

        let name = name.trim_start_matches('&');
        let (path, arguments) = name.split_once('<').unwrap_or((name, ""));
        let is_in = |modules: &[&str]| modules.iter().any(|module| path.starts_with(module));
        let is_hashed = HASHED_TYPES.iter().any(|suffix| path.ends_with(suffix));

        if is_in(&WRAPPERS) {
            Self::of_any(arguments)
        } else if is_in(&HASHED_MODULES) || (is_hashed && !path.contains("::Linked")) {
            Self::Arbitrary
        } else if is_in(&["serde_json::"]) {
            // An object keeps its insertion order under a feature of serde_json, but equality ignores that.
            Self::Arbitrary
        } else if is_in(&["alloc::", "core::slice::", "["]) {
            Self::Fixed
        } else {
            Self::Unknown
        }
    }
}

/// A value that is serialized through a [`Sorter`].
pub(super) struct Sorted<'a, T: ?Sized> {
    value: &'a T,
    output: &'a Output,
}

impl<T: Serialize + ?Sized> Serialize for Sorted<'_, T> {
    #[inline]
    fn serialize<S: Serializer>(&self, inner: S) -> Result<S::Ok, S::Error> {
        self.value.serialize(Sorter {
            inner,
            output: self.output,
            type_name: type_name::<T>(),
        })
    }
}

/// A serializer, or its state inside a tuple or a struct.
struct Sorter<'o, S> {
    inner: S,
    output: &'o Output,
    /// The type of the value that is being serialized.
    type_name: &'static str,
}

impl<'o, S> Sorter<'o, S> {
    /// Starts a sequence or a map by calling `open`.
    #[inline]
    fn collection<C, E>(
        self,
        length: Option<usize>,
        open: impl FnOnce(S, Option<usize>) -> Result<C, E>,
    ) -> Result<Collection<'o, C>, E> {
        let output = self.output;
        let order = match length {
            Some(0 | 1) => Order::Fixed,
            Some(_) | None => Order::of(self.type_name),
        };
        if order == Order::Unknown {
            output.has_unknown_order.set(true);
        }

        // Without a length, MessagePack's serializer would buffer the elements.
        let header = (length.is_none() && output.is_message_pack).then(|| output.len());
        Ok(Collection {
            inner: open(self.inner, length.or(header.map(|_| 0)))?,
            output,
            order,
            may_be_flattened: length.is_none(),
            header,
            count: 0,
            unsorted: Vec::new(),
        })
    }
}

fn exact_length(iterator: &impl Iterator) -> Option<usize> {
    let (low, high) = iterator.size_hint();
    high.filter(|high| *high == low)
}

macro_rules! forward_scalars {
    ($($method:ident($($name:ident: $type:ty),*))+) => {$(
        #[inline]
        fn $method(self, $($name: $type),*) -> Result<S::Ok, S::Error> {
            self.inner.$method($($name),*)
        }
    )+};
}

macro_rules! forward_wrappers {
    ($($method:ident($($name:ident: $type:ty),*))+) => {$(
        #[inline]
        fn $method<T: Serialize + ?Sized>(self, $($name: $type,)* value: &T) -> Result<S::Ok, S::Error> {
            self.inner.$method($($name,)* &self.output.sorted(value))
        }
    )+};
}

macro_rules! forward_compounds {
    ($($method:ident($($name:ident: $type:ty),*) -> $state:ident)+) => {$(
        type $state = Sorter<'o, S::$state>;

        #[inline]
        fn $method(self, $($name: $type),*) -> Result<Self::$state, S::Error> {
            Ok(Sorter { inner: self.inner.$method($($name),*)?, output: self.output, type_name: self.type_name })
        }
    )+};
}

impl<'o, S: Serializer> Serializer for Sorter<'o, S> {
    type Ok = S::Ok;
    type Error = S::Error;
    type SerializeSeq = Collection<'o, S::SerializeSeq>;
    type SerializeMap = Collection<'o, S::SerializeMap>;

    forward_scalars! {
        serialize_none() serialize_unit() serialize_bool(value: bool) serialize_char(value: char)
        serialize_i8(value: i8) serialize_i16(value: i16) serialize_i32(value: i32) serialize_i64(value: i64)
        serialize_u8(value: u8) serialize_u16(value: u16) serialize_u32(value: u32) serialize_u64(value: u64)
        serialize_i128(value: i128) serialize_u128(value: u128) serialize_f32(value: f32) serialize_f64(value: f64)
        serialize_str(text: &str) serialize_bytes(bytes: &[u8])
        serialize_unit_struct(name: &'static str)
        serialize_unit_variant(name: &'static str, index: u32, variant: &'static str)
    }

    forward_wrappers! {
        serialize_some()
        serialize_newtype_struct(name: &'static str)
        serialize_newtype_variant(name: &'static str, index: u32, variant: &'static str)
    }

    forward_compounds! {
        serialize_tuple(length: usize) -> SerializeTuple
        serialize_tuple_struct(name: &'static str, length: usize) -> SerializeTupleStruct
        serialize_tuple_variant(name: &'static str, index: u32, variant: &'static str, length: usize) -> SerializeTupleVariant
        serialize_struct(name: &'static str, length: usize) -> SerializeStruct
        serialize_struct_variant(name: &'static str, index: u32, variant: &'static str, length: usize) -> SerializeStructVariant
    }

    #[inline]
    fn serialize_seq(self, length: Option<usize>) -> Result<Self::SerializeSeq, S::Error> {
        self.collection(length, S::serialize_seq)
    }

    #[inline]
    fn serialize_map(self, length: Option<usize>) -> Result<Self::SerializeMap, S::Error> {
        self.collection(length, S::serialize_map)
    }

    #[inline]
    fn collect_seq<I>(mut self, elements: I) -> Result<S::Ok, S::Error>
    where
        I: IntoIterator,
        I::Item: Serialize,
    {
        self.type_name = type_name::<I>();
        let elements = elements.into_iter();
        let mut sequence = self.serialize_seq(exact_length(&elements))?;
        for element in elements {
            ser::SerializeSeq::serialize_element(&mut sequence, &element)?;
        }
        ser::SerializeSeq::end(sequence)
    }

    fn collect_map<K, V, I>(mut self, entries: I) -> Result<S::Ok, S::Error>
    where
        K: Serialize,
        V: Serialize,
        I: IntoIterator<Item = (K, V)>,
    {
        self.type_name = type_name::<I>();
        let entries = entries.into_iter();
        let mut map = self.serialize_map(exact_length(&entries))?;
        map.may_be_flattened = false;
        for (key, value) in entries {
            ser::SerializeMap::serialize_entry(&mut map, &key, &value)?;
        }
        ser::SerializeMap::end(map)
    }

    fn is_human_readable(&self) -> bool {
        self.inner.is_human_readable()
    }
}

macro_rules! forward_parts {
    ($kind:ident, $method:ident($($name:ident)?)) => {
        impl<S: ser::$kind> ser::$kind for Sorter<'_, S> {
            type Ok = S::Ok;
            type Error = S::Error;

            #[inline]
            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> Result<(), S::Error> {
                self.inner.$method($($name,)? &self.output.sorted(value))
            }

            #[inline]
            fn end(self) -> Result<S::Ok, S::Error> {
                self.inner.end()
            }
        }
    };
}

forward_parts!(SerializeTuple, serialize_element());
forward_parts!(SerializeTupleStruct, serialize_field());
forward_parts!(SerializeTupleVariant, serialize_field());
forward_parts!(SerializeStruct, serialize_field(name));
forward_parts!(SerializeStructVariant, serialize_field(name));

/// The state of a serializer inside a sequence or a map.
struct Collection<'o, C> {
    inner: C,
    output: &'o Output,
    order: Order,
    /// `true` if the map may be a struct with `flatten` or `tag`, which hides the type of a map inside it.
    may_be_flattened: bool,
    /// The position of a header that lacks the number of elements.
    header: Option<usize>,
    count: u32,
    /// The latest elements, if their order has no meaning.
    unsorted: Vec<Element>,
}

impl<C> Collection<'_, C> {
    /// Writes an element or a key by calling `write`, and remembers its position if it is to be sorted.
    #[inline]
    fn begin_element<E>(
        &mut self,
        is_sorted: bool,
        write: impl FnOnce(&mut C, &Output) -> Result<(), E>,
    ) -> Result<(), E> {
        self.count += 1;
        if !is_sorted {
            self.sort();
            return write(&mut self.inner, self.output);
        }

        let start = self.output.len();
        write(&mut self.inner, self.output)?;
        let end = self.output.len();
        self.unsorted.push(Element {
            start,
            key_end: end,
            end,
        });
        Ok(())
    }

    #[inline]
    fn sort(&mut self) {
        if !self.unsorted.is_empty() {
            self.output.sort(&mut self.unsorted);
        }
    }

    #[inline]
    fn finish(mut self) -> C {
        self.sort();
        if let Some(header) = self.header {
            self.output.set_length(header, self.count);
        }
        self.inner
    }
}

impl<C: ser::SerializeSeq> ser::SerializeSeq for Collection<'_, C> {
    type Ok = C::Ok;
    type Error = C::Error;

    #[inline]
    fn serialize_element<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), C::Error> {
        self.begin_element(self.order == Order::Arbitrary, |inner, output| {
            inner.serialize_element(&output.sorted(value))
        })
    }

    #[inline]
    fn end(self) -> Result<C::Ok, C::Error> {
        self.finish().end()
    }
}

impl<C: ser::SerializeMap> ser::SerializeMap for Collection<'_, C> {
    type Ok = C::Ok;
    type Error = C::Error;

    fn serialize_key<K: Serialize + ?Sized>(&mut self, key: &K) -> Result<(), C::Error> {
        // Serde passes the name of a field or a tag as a `str`, and the key of a flattened map as a reference.
        self.may_be_flattened |= type_name::<K>() == "str";
        let is_sorted = match self.order {
            Order::Fixed => false,
            Order::Arbitrary => true,
            Order::Unknown => self.may_be_flattened && type_name::<K>().starts_with('&'),
        };
        self.begin_element(is_sorted, |inner, output| {
            inner.serialize_key(&output.sorted(key))
        })
    }

    fn serialize_value<V: Serialize + ?Sized>(&mut self, value: &V) -> Result<(), C::Error> {
        self.inner.serialize_value(&self.output.sorted(value))?;
        if let Some(entry) = self.unsorted.last_mut() {
            entry.end = self.output.len();
        }
        Ok(())
    }

    fn end(self) -> Result<C::Ok, C::Error> {
        self.finish().end()
    }
}
