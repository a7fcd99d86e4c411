//! The handshake's verdict on two versions of a message type.
//!
//! The versions *conflict* where a field without a default exists in only one of them, or where
//! their types have no value in common. A variant that exists in only one version is no conflict:
//! only the messages that contain it cannot be translated.

use std::collections::BTreeSet;
use std::fmt;
use std::mem::discriminant;
use std::ptr;

use crate::pairing::{are_paired, common_fields, conflicting_field, is_record};
use crate::shape::{Shape, Type};

/// The maximum number of record variants in a union. Pairing them takes cubic time.
const MAX_VARIANTS: usize = 256;

/// The reason why two versions of a type cannot communicate.
#[derive(Debug)]
#[non_exhaustive]
pub struct Conflict {
    /// The selectors that lead from the whole message to the conflict, such as `[_].entry`.
    pub path: String,
    /// A description of the conflict.
    pub problem: String,
}

impl Conflict {
    fn new(problem: String) -> Self {
        Self {
            path: String::new(),
            problem,
        }
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.path.is_empty() {
            write!(f, "at `{}`, ", self.path)?;
        }
        f.write_str(&self.problem)
    }
}

/// Checks that two versions of a type do not conflict. The verdict does not depend on their order.
///
/// # Errors
/// Returns the first conflict.
pub fn check_compatible<T: Type>(ours: &T, theirs: &T) -> Result<(), Conflict> {
    let mut comparison = Comparison {
        compatible: BTreeSet::new(),
    };
    comparison.types(ours, theirs)
}

struct Comparison<T> {
    /// The addresses of the pairs that have passed. The compiler's types share their parts, so
    /// comparing every occurrence could take exponential time.
    compatible: BTreeSet<[*const T; 2]>,
}

impl<T: Type> Comparison<T> {
    fn types(&mut self, ours: &T, theirs: &T) -> Result<(), Conflict> {
        let addresses = [ours, theirs].map(ptr::from_ref);
        if ours == theirs || self.compatible.contains(&addresses) {
            return Ok(());
        }

        if !self.unions(&ours.alternatives(), &theirs.alternatives())? {
            let problem =
                format!("one node has the type {ours}, the other {theirs}: keep the old type");
            return Err(Conflict::new(problem));
        }
        self.compatible.insert(addresses);
        Ok(())
    }

    /// Compares the alternatives of two types. Returns `false` if no two of them correspond.
    fn unions(&mut self, left: &[&T], right: &[&T]) -> Result<bool, Conflict> {
        // No message contains a value of an empty union.
        if left.is_empty() || right.is_empty() {
            return Ok(true);
        }
        let record_count = count_like(left, &Shape::Record).max(count_like(right, &Shape::Record));
        if record_count > MAX_VARIANTS {
            let problem =
                format!("a type with more than {MAX_VARIANTS} record variants has changed");
            return Err(Conflict::new(problem));
        }

        let mut overlaps = false;
        for &a in left {
            let is_only = count_like(left, &a.shape()) == 1 && count_like(right, &a.shape()) == 1;
            for &b in right {
                overlaps |= if is_record(a) && is_record(b) {
                    are_paired(a, b, left, right) && self.variants(a, b)?
                } else if is_only {
                    self.variants(a, b)?
                } else {
                    // Among several sets, for example, a conflict only shows that these two differ.
                    self.variants(a, b).unwrap_or(false)
                };
            }
        }
        Ok(overlaps)
    }

    /// Compares two types that are not unions. Returns `false` if they are of unrelated kinds.
    fn variants(&mut self, a: &T, b: &T) -> Result<bool, Conflict> {
        match (a.shape(), b.shape()) {
            (Shape::Record, Shape::Record) => {
                if let Some(name) = conflicting_field(a, b) {
                    return Err(Conflict::new(format!(
                        "only one node has the field `{name}`: add `\\* @default: {name} = ...;` \
                         to the model that has it"
                    )));
                }
                for (name, a, b) in common_fields(a, b) {
                    self.parts(&format!(".{name}"), a, b)?;
                }
            }
            (Shape::Seq(a), Shape::Seq(b)) => self.parts("[_]", a, b)?,
            (Shape::Set(a), Shape::Set(b)) => self.parts("{_}", a, b)?,
            (Shape::Function(a_key, a), Shape::Function(b_key, b)) => {
                self.parts("[_]", a_key, b_key)?;
                self.parts("[_]", a, b)?;
            }
            (Shape::Tuple(a), Shape::Tuple(b)) if a.len() == b.len() => {
                for (index, (a, b)) in (1..).zip(a.iter().zip(b)) {
                    self.parts(&format!("[{index}]"), a, b)?;
                }
            }
            _ => return Ok(a == b || a.is_wider_than(b) || b.is_wider_than(a)),
        }
        Ok(true)
    }

    /// Compares the parts that two types have at `selector`.
    fn parts(&mut self, selector: &str, a: &T, b: &T) -> Result<(), Conflict> {
        self.types(a, b).map_err(|mut conflict| {
            conflict.path.insert_str(0, selector);
            conflict
        })
    }
}

/// Counts the `types` whose shape is the same variant as `shape`.
fn count_like<T: Type>(types: &[&T], shape: &Shape<'_, T>) -> usize {
    types
        .iter()
        .filter(|other| discriminant(&other.shape()) == discriminant(shape))
        .count()
}
