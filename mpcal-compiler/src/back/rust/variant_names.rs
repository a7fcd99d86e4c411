//! The names of the variants of generated enums.
//!
//! A variant is named after its string in Pascal case, and names that collide are numbered in order. Such a name is
//! *unstable*: `Empty` stands for `"+"` in `{"+", "-"}`, and for `"*"` once the model adds that string. Programs and the
//! serde form use these names, so they remain the variants. They are deprecated in favour of *stable names*, which are
//! associated constants. The other way round would break `use Enum::Empty`, and turn that pattern into a binding.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;

use proc_macro2::TokenStream;
use quote::quote;

use super::name_allocator::NameSet;
use super::names::{ident, pascal};
use crate::ir::types::{KindEnum, Record, Tag, TagEnum};

/// The names of the variants of one enum, in the order of their declaration.
pub(super) struct VariantNames {
    pub(super) names: Vec<String>,
    /// `true` for each name that depends on the enum's other strings.
    is_unstable: Vec<bool>,
}

impl VariantNames {
    pub(super) fn of_tags(tags: &TagEnum) -> Self {
        let sources: Vec<_> = tags.tags.iter().map(|(tag, name)| (&**name, tag)).collect();
        let reserved: &[&str] = if tags.payload.is_some() {
            &["Some"]
        } else {
            &[]
        };
        Self::allocate(&sources, reserved)
    }

    pub(super) fn of_record(record: &Record) -> Self {
        // Variants with the same tag differ in their fields, and stand for no other string if their numbers change.
        let shapes = record.shapes.iter();
        let sources: Vec<_> = shapes
            .map(|shape| (&*shape.name, (&shape.name, &shape.tag)))
            .collect();
        Self::allocate(&sources, &[])
    }

    pub(super) fn of_kinds(kinds: &KindEnum) -> Self {
        let sources: Vec<_> = kinds.kinds.iter().map(|(_, name)| (&**name, ())).collect();
        Self::allocate(&sources, &[])
    }

    /// Chooses a distinct name for each of `sources`: the text to convert, and a key for the string that it stands for.
    fn allocate<K: Eq + Hash>(sources: &[(&str, K)], reserved: &[&str]) -> Self {
        let mut taken = NameSet::of(&[reserved]);
        let preferred: Vec<_> = sources.iter().map(|(text, _)| preferred(text)).collect();
        let names: Vec<_> = preferred.iter().map(|name| taken.take(name, "")).collect();

        // A numbered name can also be the preferred one of a later string, as with "A", "a" and "a2".
        let mut claimants: HashMap<&str, HashSet<&K>> = HashMap::new();
        for (at, (_, key)) in sources.iter().enumerate() {
            claimants.entry(&preferred[at]).or_default().insert(key);
            claimants.entry(&names[at]).or_default().insert(key);
        }

        let is_unstable = sources.iter().zip(&preferred).map(|((text, _), name)| {
            let is_contested = claimants[name.as_str()].len() > 1;
            is_contested || (!text.is_empty() && has_no_word(text))
        });
        Self {
            is_unstable: is_unstable.collect(),
            names,
        }
    }

    pub(super) fn has_unstable(&self) -> bool {
        self.is_unstable.contains(&true)
    }

    /// Generates the attribute that deprecates the variant `at` of a tag enum, if its name is unstable.
    pub(super) fn tag_deprecation(&self, at: usize, tag: &Tag) -> Option<TokenStream> {
        self.deprecation(at, || format!("use `{}`", stable_name(tag)))
    }

    /// Generates the attribute that deprecates the variant `at` of a record enum, if its name is unstable.
    ///
    /// Rust has no alias for a variant with fields, so only the model can give it a stable name.
    pub(super) fn record_deprecation(&self, at: usize) -> Option<TokenStream> {
        self.deprecation(at, || {
            "name the variant in the model, by writing its tag as a definition such as `Plus == \"+\"`".to_owned()
        })
    }

    fn deprecation(&self, at: usize, remedy: impl FnOnce() -> String) -> Option<TokenStream> {
        self.is_unstable[at].then(|| {
            let note = format!(
                "this name can come to mean another string when the model changes: {}",
                remedy()
            );
            quote!(#[deprecated(note = #note)])
        })
    }

    /// Generates the clause of `rt::tags!` and `rt::optional!` that defines the stable name of the variant `at`, if
    /// its own name is unstable.
    pub(super) fn alias(&self, at: usize, tag: &Tag) -> Option<TokenStream> {
        self.is_unstable[at].then(|| {
            let name = ident(&stable_name(tag));
            quote!(as #name)
        })
    }
}

fn has_no_word(text: &str) -> bool {
    !text.contains(char::is_alphanumeric)
}

/// Returns the name of the variant for `text`, unless another variant has it.
fn preferred(text: &str) -> String {
    if has_no_word(text) {
        "Empty".to_owned()
    } else {
        pascal(text)
    }
}

/// Returns a name that only `tag` has: `Sym_Less_Equals` for `"<="`, `Str_a_Minus_B` for `"a-B"`, and `Model_nil` for
/// the model value `nil`.
///
/// Programs use these names, so the encoding must never change. It is injective, because underscores only delimit the
/// names of characters. No variant can have such a name, because Pascal case drops underscores.
fn stable_name(tag: &Tag) -> String {
    let text = tag.text();
    let is_symbol = !text.is_empty() && !text.contains(|c: char| c.is_ascii_alphanumeric());
    let prefix = match tag {
        Tag::Str(_) if is_symbol => {
            let names: Vec<_> = text.chars().map(character_name).collect();
            return format!("Sym_{}", names.join("_"));
        }
        Tag::Str(_) => "Str_",
        Tag::Model(_) => "Model_",
    };

    let mut name = prefix.to_owned();
    for c in text.chars() {
        if c.is_ascii_alphanumeric() {
            name.push(c);
        } else {
            name.push_str(&format!("_{}_", character_name(c)));
        }
    }
    name
}

/// Returns the name of an ASCII symbol, or the code point of any other character.
fn character_name(c: char) -> String {
    let name = match c {
        ' ' => "Space",
        '!' => "Bang",
        '"' => "Quote",
        '#' => "Hash",
        '$' => "Dollar",
        '%' => "Percent",
        '&' => "Ampersand",
        '\'' => "Apostrophe",
        '(' => "LeftParen",
        ')' => "RightParen",
        '*' => "Star",
        '+' => "Plus",
        ',' => "Comma",
        '-' => "Minus",
        '.' => "Dot",
        '/' => "Slash",
        ':' => "Colon",
        ';' => "Semicolon",
        '<' => "Less",
        '=' => "Equals",
        '>' => "Greater",
        '?' => "Question",
        '@' => "At",
        '[' => "LeftBracket",
        '\\' => "Backslash",
        ']' => "RightBracket",
        '^' => "Caret",
        '_' => "Underscore",
        '`' => "Backtick",
        '{' => "LeftBrace",
        '|' => "Bar",
        '}' => "RightBrace",
        '~' => "Tilde",
        _ => return format!("U{:04X}", u32::from(c)),
    };
    name.to_owned()
}
