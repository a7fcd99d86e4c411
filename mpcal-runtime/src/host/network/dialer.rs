//! The hook through which an address is reached over a shared connection instead of a socket of its own.

use std::cmp::Ordering;
use std::hash::{Hash, Hasher};
use std::io;
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::Weak;

use super::{Address, Stream};
use crate::host::Boxed;

/// A provider of streams to the channels of other nodes.
pub(crate) trait Dial: Send + Sync {
    fn dial(&self, node: Address, channel: String) -> Boxed<io::Result<Stream>>;
}

/// An address's optional [`Dial`]. All values are equal, because an address names the same channel however it is reached.
#[derive(Clone, Default)]
pub(super) struct Dialer(pub(super) Option<Weak<dyn Dial>>);

impl UnwindSafe for Dialer {}

impl RefUnwindSafe for Dialer {}

impl PartialEq for Dialer {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Dialer {}

impl PartialOrd for Dialer {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Dialer {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

impl Hash for Dialer {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
