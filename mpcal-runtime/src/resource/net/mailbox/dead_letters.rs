//! Dead letters: durable messages that an operator takes out of an inbox because they make a step fail.
//!
//! The operator names a message by an id that stays the same across restarts. Steps do not receive such a message. A
//! task saves it to a file and then consumes it, so a crash in between only saves it again.

use std::future::poll_fn;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use xxhash_rust::xxh3::xxh3_64;

use super::{wire, Mailboxes, Message};
use crate::base::error::{Abort, Error, StepResult};
use crate::host::{self, Access};
use crate::resource::local::queue::Queue;
use crate::txn::section::Section;
use crate::value::{Data, Value};

/// The label of the section that consumes a dead letter.
const LABEL: &str = "set aside";

/// A function that receives a dead letter from one inbox, and returns it with its id.
type Receiver =
    Box<dyn Fn(&DeadLetters, &mut Section) -> StepResult<(String, Value)> + Send + Sync>;

/// The messages to set aside from the inboxes of one link.
pub(super) struct DeadLetters {
    link: String,
    ids: Vec<String>,
    directory: PathBuf,
}

/// Returns the messages that `section` has received from the inbox `link[index]`, each with its id.
fn received<M: Message>(
    section: &mut Section,
    inbox: &Arc<Queue<M>>,
    link: &str,
    index: &impl Data,
) -> Vec<(String, M)> {
    let messages = section
        .staged(inbox)
        .map(|staged| inbox.received(staged))
        .unwrap_or_default();
    let identify = |(origin, message)| {
        let key = wire::encode(&(link, index.to_value(), origin, &message));
        (format!("{:016x}", xxh3_64(&key)), message)
    };
    messages.into_iter().map(identify).collect()
}

impl DeadLetters {
    /// Returns a dead letter that `section` has received from the inbox at `index`, with its id.
    pub(super) fn find<M: Message>(
        &self,
        section: &mut Section,
        inbox: &Arc<Queue<M>>,
        index: &impl Data,
    ) -> Option<(String, M)> {
        received(section, inbox, &self.link, index)
            .into_iter()
            .find(|(id, _)| self.ids.contains(id))
    }

    /// Sets each dead letter aside once it is the oldest message of its sender.
    fn watch(self: Arc<Self>, index: Value, receive: Receiver) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut section = Section::new(index.clone());
            let alarm = Arc::default();

            section.begin(LABEL);
            loop {
                match self.remove_one(&mut section, &receive, &index).await {
                    Ok(()) => section.begin(LABEL),
                    Err(Abort::Conflict) => section.retry_path(),
                    Err(Abort::Retry) => {
                        if !section.next_path() {
                            section.watch_set().sleep(&alarm).await;
                            section.begin(LABEL);
                        }
                    }
                    Err(Abort::Fatal(error)) => {
                        tracing::error!(
                            "cannot set a message aside, so it stays in its inbox: {error}"
                        );
                        return;
                    }
                }
            }
        })
    }

    async fn remove_one(
        &self,
        section: &mut Section,
        receive: &Receiver,
        index: &Value,
    ) -> StepResult<()> {
        let (id, message) = receive(self, section)?;

        let text = format!("{}[{index}] := {message}\n", self.link);
        let directory = self.directory.display().to_string();
        let saved = self.save(&id, &text, &wire::encode(&message));
        saved.map_err(|error| Error::Resource(format!("cannot write to {directory}: {error}")))?;

        poll_fn(|cx| section.poll_pre_commit(cx)).await?;
        section.commit(LABEL)?;
        section.deferred_notify().notify();
        tracing::warn!("set the message {id} aside in {directory}");
        Ok(())
    }

    fn save(&self, id: &str, text: &str, encoded: &[u8]) -> io::Result<()> {
        let disk = host::disk();
        disk.create_directory(&self.directory)?;

        for (extension, bytes) in [("txt", text.as_bytes()), ("bin", encoded)] {
            let mut file = disk.open(
                &self.directory.join(format!("{id}.{extension}")),
                Access::Create,
            )?;
            file.write_all(bytes)?;
            file.sync()?;
        }

        disk.sync_directory(&self.directory)?;
        disk.sync_ancestors(&self.directory)
    }
}

impl<K: Data, M: Data> Mailboxes<K, M> {
    /// Moves the messages with the given `ids` from the inboxes of the durable link `link` to files in `directory`.
    pub(crate) fn set_aside(&self, link: String, ids: Vec<String>, directory: PathBuf) {
        let letters = self.inner.dead_letters.get_or_init(|| {
            Arc::new(DeadLetters {
                link,
                ids,
                directory,
            })
        });
        for (index, inbox) in &self.inner.inboxes {
            let inbox = inbox.clone();
            let own_index = index.clone();
            let receive: Receiver = Box::new(move |letters, section| {
                inbox.receive_from_any(section)?;
                let (id, message) = letters
                    .find(section, &inbox, &own_index)
                    .ok_or(Abort::Retry)?;
                Ok((id, message.to_value()))
            });

            let watch = letters.clone().watch(index.to_value(), receive);
            self.inner.tasks.lock().spawn(host::task(watch));
        }
    }

    /// Returns the id and a description of each message that `section` has received from the durable link `link`.
    pub(crate) fn describe_received(
        &self,
        section: &mut Section,
        link: &str,
    ) -> Vec<(String, String)> {
        let mut described = Vec::new();
        for (index, inbox) in &self.inner.inboxes {
            for (id, message) in received(section, inbox, link, index) {
                described.push((
                    id,
                    format!("{} from `{link}[{}]`", message.to_value(), index.to_value()),
                ));
            }
        }
        described
    }
}
