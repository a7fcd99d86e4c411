//! The resource of `Batch` and `LossyBatch`, which sends a sequence of messages to one receiver.

use std::marker::PhantomData;

use crate::base::error::{Error, StepResult};
use crate::resource::Mailboxes;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::section::Section;
use crate::value::{Data, Seq};

/// A write-only resource that sends each message of a sequence over the link `L`, in order and with its guarantees.
///
/// A batch waits, or is lost on a lossy link, only if the queue to its receiver is already full. It may itself exceed
/// the link's capacity.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::{MailboxConfig, Mailboxes};
/// use mpcal_runtime::standard::ReliableMailboxes;
/// use mpcal_runtime::value::Seq;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mailboxes = Mailboxes::local([1], &MailboxConfig::default());
/// let mut link = ReliableMailboxes::<i64, i64>::new(mailboxes).unwrap();
/// let mut batch = link.batch();
///
/// commit(|section| batch.write(section, &1, Seq::from([7, 8]))).await.unwrap();
/// assert_eq!(commit(|section| link.read(section, &1)).await.unwrap(), 7);
/// # }
/// ```
#[derive(Clone)]
pub struct BatchSender<L: MappingMacro> {
    mailboxes: Mailboxes<L::Index, L::Write>,
    link: PhantomData<fn() -> L>,
}

impl<L: MappingMacro> BatchSender<L> {
    pub(crate) fn new(mailboxes: Mailboxes<L::Index, L::Write>) -> Self {
        Self {
            mailboxes,
            link: PhantomData,
        }
    }
}

impl<K: Data, M: Data, L: MappingMacro<Index = K, Write = M>> MappingMacro for BatchSender<L> {
    type Index = K;
    type Read = Seq<M>;
    type Write = Seq<M>;

    fn read(&mut self, _: &mut Section, _: &K) -> StepResult<Seq<M>> {
        let message = "cannot read from a batch: receive its messages from the link";
        Err(Error::Resource(message.to_owned()).into())
    }

    fn write(&mut self, section: &mut Section, index: &K, messages: Seq<M>) -> StepResult<()> {
        self.mailboxes
            .write_batch(section, index, messages.iter().cloned())
    }

    fn class(&self) -> Durability {
        self.mailboxes.class()
    }
}
