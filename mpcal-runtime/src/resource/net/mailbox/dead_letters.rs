//! Dead letters: durable messages that an operator takes out of an inbox because they make a step fail.
//!
//! The operator names a message by an id that stays the same across restarts. Steps do not receive such a message. A
//! task saves it to a file and then consumes it, so a crash in between only saves it again.

use std::any::Any;
use std::future::poll_fn;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use xxhash_rust::xxh3::xxh3_64;

use super::erased::AnyMailboxes;
use super::index::{AnyIndex, Index};
use super::types::{MailboxTypes, ToValue};
use super::wire;
use crate::base::error::{Abort, Error, StepResult};
use crate::host::{self, Access};
use crate::resource::local::queue::AnyQueue;
use crate::txn::section::Section;
use crate::value::Value;

/// The label of the section that consumes a dead letter.
const LABEL: &str = "set aside";

/// The messages to set aside from the inboxes of one link.
pub(super) struct DeadLetters {
    link: String,
    ids: Vec<String>,
    directory: PathBuf,
    types: MailboxTypes,
    to_value: ToValue,
}

/// Returns the slots of the messages that `section` has received from the inbox `link[index]`, each with its id.
fn received(
    section: &mut Section,
    inbox: &Arc<AnyQueue>,
    link: &str,
    index: &dyn Index,
    types: &MailboxTypes,
) -> Vec<(String, Box<dyn Any + Send>)> {
    let messages = section
        .staged(inbox)
        .map(|staged| inbox.received(staged))
        .unwrap_or_default();
    let identify = |(origin, slot): (_, Box<dyn Any + Send>)| {
        let mut key = wire::encode(&(link, index.as_value(), origin));
        key.extend((types.encode)(&*slot));
        (format!("{:016x}", xxh3_64(&key)), slot)
    };
    messages.into_iter().map(identify).collect()
}

impl DeadLetters {
    /// Returns a dead letter that `section` has received from the inbox at `index`, with its id.
    pub(super) fn find(
        &self,
        section: &mut Section,
        inbox: &Arc<AnyQueue>,
        index: &dyn Index,
    ) -> Option<(String, Value)> {
        let messages = received(section, inbox, &self.link, index, &self.types);
        let (id, slot) = messages.into_iter().find(|(id, _)| self.ids.contains(id))?;
        Some((id, (self.to_value.0)(&*slot)))
    }

    /// Sets each dead letter aside once it is the oldest message of its sender.
    async fn watch(self: Arc<Self>, index: AnyIndex, inbox: Arc<AnyQueue>) {
        let mut section = Section::new(index.as_value());
        let alarm = Arc::default();

        section.begin(LABEL);
        loop {
            match self.remove_one(&mut section, &inbox, &*index).await {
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
    }

    async fn remove_one(
        &self,
        section: &mut Section,
        inbox: &Arc<AnyQueue>,
        index: &dyn Index,
    ) -> StepResult<()> {
        inbox.receive_from_any(section, &mut *inbox.empty_slot())?;
        let (id, message) = self.find(section, inbox, index).ok_or(Abort::Retry)?;

        let index = index.as_value();
        let text = format!("{}[{index}] := {message}\n", self.link);
        let directory = self.directory.display().to_string();
        let saved = self.save(&id, &text, &wire::encode(&message));
        saved.map_err(|error| Error::Resource(format!("cannot write to {directory}: {error}")))?;

        poll_fn(|cx| section.poll_pre_commit(cx)).await?;
        section.commit(LABEL)?;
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

impl AnyMailboxes {
    /// Moves the messages with the given `ids` from the inboxes of the durable link `link` to files in `directory`.
    pub(crate) fn set_aside(
        &self,
        link: String,
        ids: Vec<String>,
        directory: PathBuf,
        to_value: ToValue,
    ) {
        let letters = self.dead_letters.get_or_init(|| {
            Arc::new(DeadLetters {
                link,
                ids,
                directory,
                types: self.types,
                to_value,
            })
        });
        for (index, inbox) in &self.inboxes {
            let watch = letters.clone().watch(index.clone(), inbox.clone());
            self.tasks.lock().spawn(host::boxed_task(watch));
        }
    }

    /// Returns the id and a description of each message that `section` has received from the durable link `link`.
    pub(crate) fn describe_received(
        &self,
        section: &mut Section,
        link: &str,
        to_value: ToValue,
    ) -> Vec<(String, String)> {
        let mut described = Vec::new();
        for (index, inbox) in &self.inboxes {
            for (id, slot) in received(section, inbox, link, &**index, &self.types) {
                let message = (to_value.0)(&*slot);
                described.push((id, format!("{message} from `{link}[{}]`", index.as_value())));
            }
        }
        described
    }
}
