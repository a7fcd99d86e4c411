//! The copies of a process's variables on which a follower runs its queries.
//!
//! A query's closure cannot travel, so the leader sends the snapshot. Each connection has a *mirror* of each process that it has
//! read. The leader keeps the values that it has sent last, its *base*, and sends only the change from those, in the form of
//! the log's deltas. Replicas with different versions exchange whole values.

use std::any::Any;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use parking_lot::Mutex;

use super::wire::Encoding;
use crate::deploy::error::{Error, Result};
use crate::deploy::query::{Snapshot, VariableReader, VariableSet, VariableSource};
use crate::deploy::wiring::Variable;
use crate::txn::snapshot::SharedSnapshot;
use crate::value::Data;
use crate::wal::replicated::{apply_delta, encode_delta};

type AnyValue = Box<dyn Any + Send + Sync>;

// The tags of the parts of an update. Each is followed by the length of its bytes, and by those.
const WHOLE: u8 = 0;
const DELTA: u8 = 1;

/// The typed functions with which the leader sends a variable.
#[derive(Clone, Copy)]
pub(in crate::deploy) struct VariableCodec {
    /// Clones the value of a [`Variable`].
    load: fn(&dyn Any) -> AnyValue,
    /// Appends a value, or its change from a base, and returns the tag.
    write: fn(&mut Vec<u8>, &dyn Any, Option<&AnyValue>, Encoding) -> u8,
}

impl VariableCodec {
    pub(in crate::deploy) fn of<T: Data>() -> Self {
        const TYPED: &str = "a codec has the type of its variable";
        Self {
            load: |variable| {
                Box::new(
                    variable
                        .downcast_ref::<Variable<T>>()
                        .expect(TYPED)
                        .last_committed(),
                )
            },
            write: |out, value, base, encoding| {
                let value: &T = value.downcast_ref().expect(TYPED);
                match base {
                    Some(base) => {
                        out.extend(encode_delta(value, base.downcast_ref().expect(TYPED)))
                    }
                    None => encoding.write(out, value),
                }
                if base.is_some() { DELTA } else { WHOLE }
            },
        }
    }
}

/// The values of all variables of a process at one moment, by name.
pub(super) struct Values(BTreeMap<&'static str, (VariableCodec, AnyValue)>);

impl Values {
    pub(super) fn read(set: &VariableSet) -> Result<Self> {
        let values = set
            .variables
            .iter()
            .map(|it| (it.name, (it.codec, (it.codec.load)(&*it.handle))));
        Ok(Self(values.collect()))
    }

    /// Fails unless the process has all the variables `names`.
    pub(super) fn check(&self, names: &[String]) -> Result<(), String> {
        match names
            .iter()
            .find(|name| !self.0.contains_key(name.as_str()))
        {
            Some(name) => Err(format!(
                "the leader runs a version without the variable `{name}`: finish the upgrade"
            )),
            None => Ok(()),
        }
    }
}

/// The base of each of a follower's mirrors, by process.
#[derive(Default)]
pub(super) struct Bases(Mutex<BTreeMap<String, Values>>);

impl Bases {
    /// Passes `send` a function that writes the update of the mirror of `process` to the variables `names` of `values`.
    ///
    /// `send` must queue that update, so that the follower gets the updates in the order in which they build on each other.
    pub(super) fn advance(
        &self,
        process: &str,
        names: &[String],
        values: Values,
        encoding: Encoding,
        send: impl FnOnce(&dyn Fn(&mut Vec<u8>)),
    ) {
        let mut bases = self.0.lock();
        let base = bases.get(process);
        send(&|out| {
            for name in names {
                let (codec, value) = &values.0[name.as_str()];
                let start = out.len();
                out.extend([0; 9]);
                out[start] = (codec.write)(
                    out,
                    &**value,
                    base.map(|base| &base.0[name.as_str()].1),
                    encoding,
                );

                let length = (out.len() - start - 9) as u64;
                out[start + 1..start + 9].copy_from_slice(&length.to_le_bytes());
            }
        });

        if encoding == Encoding::Typed {
            bases.insert(process.to_owned(), values);
        }
    }
}

struct Mirror {
    values: Vec<AnyValue>,
    /// Applies an update, and returns the generated snapshot.
    read: fn(&mut Update) -> Result<SharedSnapshot>,
}

/// The mirrors of one connection, by process.
#[derive(Default)]
pub(super) struct Mirrors(Mutex<BTreeMap<String, Mirror>>);

impl Mirrors {
    /// Prepares for the updates of `process`, whose snapshots have the type `S`.
    pub(super) fn expect<S: Snapshot>(&self, process: &str) {
        let mut mirrors = self.0.lock();
        if !mirrors.contains_key(process) {
            let mirror = Mirror {
                values: Vec::new(),
                read: |update| {
                    Ok(Arc::new(S::read(VariableReader(VariableSource::Leader(
                        update,
                    )))?))
                },
            };
            mirrors.insert(process.to_owned(), mirror);
        }
    }

    /// Applies the update `parts` to the mirror of `process`. The outer error means that later updates would not fit.
    pub(super) fn update(
        &self,
        process: &str,
        parts: Bytes,
        encoding: Encoding,
    ) -> io::Result<Result<SharedSnapshot>> {
        // The lock is not held while the update is decoded, which may take long.
        let taken = self
            .0
            .lock()
            .get_mut(process)
            .map(|it| (std::mem::take(&mut it.values), it.read));
        let (values, read) =
            taken.ok_or_else(|| io::Error::other("the leader has sent an unrequested snapshot"))?;
        let mut update = Update {
            parts,
            encoding,
            earlier: values.into_iter(),
            values: Vec::new(),
        };

        match read(&mut update) {
            Err(error) if encoding == Encoding::Typed => Err(io::Error::other(error)),
            snapshot => {
                self.0
                    .lock()
                    .entry(process.to_owned())
                    .and_modify(|mirror| mirror.values = update.values);
                Ok(snapshot)
            }
        }
    }
}

/// A cursor over the leader's update of a mirror.
pub(in crate::deploy) struct Update {
    parts: Bytes,
    encoding: Encoding,
    earlier: std::vec::IntoIter<AnyValue>,
    values: Vec<AnyValue>,
}

impl Update {
    fn next_part(&mut self) -> Option<(u8, Bytes)> {
        let tag = self.parts.try_get_u8().ok()?;
        let length = usize::try_from(self.parts.try_get_u64_le().ok()?).ok()?;
        (length <= self.parts.len()).then(|| (tag, self.parts.split_to(length)))
    }

    /// Updates the next variable, and returns its value.
    pub(in crate::deploy) fn read_next<T: Data>(&mut self) -> Result<T> {
        let malformed = || Error::new("the leader has sent a malformed snapshot");
        let (tag, bytes) = self.next_part().ok_or_else(malformed)?;
        let earlier = self
            .earlier
            .next()
            .and_then(|value| value.downcast::<T>().ok());

        let value = match (tag, earlier) {
            (WHOLE, _) => Box::new(self.encoding.read(&bytes).map_err(Error::new)?),
            (DELTA, Some(mut value)) => apply_delta(&mut *value, &bytes)
                .map(|()| value)
                .ok_or_else(malformed)?,
            _ => return Err(malformed()),
        };
        let copy = T::clone(&value);
        self.values.push(value);
        Ok(copy)
    }
}
