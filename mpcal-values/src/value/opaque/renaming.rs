//! A hook that moves opaque values to another set while they are decoded as dynamic values. This is not public API.
//!
//! A dynamic value names its set, so it differs from an equal element of the same set under a new name.

use std::cell::RefCell;
use std::fmt::Debug;

use super::revision::Revision;
use super::{Format, Opaque, OpaqueSet};

/// An opaque set of the running program.
#[derive(Clone, Copy, Debug)]
pub struct SetDescription {
    /// The name of the model's constant.
    pub name: &'static str,
    /// Returns `true` if encoded contents have the set's Rust type.
    pub accepts: fn(Format, &[u8]) -> bool,
    /// Returns the revision of encoded contents. Those of another type keep their encoding.
    pub revise: fn(Format, &[u8]) -> Revision,
}

impl<T: Debug, S: OpaqueSet<T>> Opaque<T, S> {
    /// The description of the set.
    #[doc(hidden)]
    pub const SET: SetDescription = SetDescription {
        name: S::NAME,
        accepts: |format, contents| Self::check(format, contents).is_ok(),
        revise: |format, contents| match Self::check(format, contents) {
            Ok(Some(value)) => Self::revise(&value, contents),
            Ok(None) | Err(_) => Ok(None),
        },
    };
}

/// A function from the set, format and contents of a value to its new set, or to `None` if the value keeps its set.
pub type Renamer = Box<dyn Fn(&str, Format, &[u8]) -> Option<&'static str>>;

thread_local! {
    static RENAMER: RefCell<Option<Renamer>> = const { RefCell::new(None) };
}

/// Runs `decode`, during which `renamer` decides the set of each opaque value that becomes a model value.
pub fn with_renamer<R>(renamer: Renamer, decode: impl FnOnce() -> R) -> R {
    struct Restore(Option<Renamer>);
    impl Drop for Restore {
        fn drop(&mut self) {
            RENAMER.set(self.0.take());
        }
    }

    let _restore = Restore(RENAMER.replace(Some(renamer)));
    decode()
}

/// Returns `true` inside [`with_renamer`].
#[must_use]
pub fn is_active() -> bool {
    RENAMER.with_borrow(Option::is_some)
}

pub(super) fn current_set<'s>(set: &'s str, format: Format, contents: &[u8]) -> &'s str {
    RENAMER
        .with_borrow(|renamer| renamer.as_ref()?(set, format, contents))
        .unwrap_or(set)
}
