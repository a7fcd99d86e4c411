//! The durable resources of the stored logs that use the network: mailboxes and replicated variables.

use std::collections::BTreeMap;
use std::time::Duration;

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{Durable, MailboxConfig, Mailboxes, ReplicatedConfig, ReplicatedSet};
use mpcal_runtime::value::{Data, Seq, Str};
use mpcal_runtime::wal::Wal;
use mpcal_runtime::{Abort, MappingMacro, Section, StepResult};
use tokio::net::TcpListener;

use crate::store::Result;

pub type Letter = (i64, Str);
pub type Post = Mailboxes<i64, Letter>;

/// Returns the message with the number `n`.
pub fn letter(n: i64) -> Letter {
    (n, Str::from(format!("letter {n}")))
}

/// Opens the mailboxes 0 and 2 over the log `node`, and mailbox 1 over the log `peer`.
pub async fn mailboxes(node: &Wal, peer: &Wal) -> Result<[Post; 2]> {
    let (near, far) = (TcpListener::bind("127.0.0.1:0").await?, TcpListener::bind("127.0.0.1:0").await?);
    let addresses = BTreeMap::from([(0, near.local_addr()?), (1, far.local_addr()?), (2, near.local_addr()?)]);
    let config = MailboxConfig::default();
    Ok([
        Post::durable(Some(near), [0, 2], &addresses, &config, node, "post")?,
        Post::durable(Some(far), [1], &addresses, &config, peer, "post")?,
    ])
}

/// Sends a message.
pub async fn send(post: &Post, to: i64, letter: Letter) -> Result<()> {
    retry(|section| post.clone().write(section, &to, letter.clone())).await
}

/// Waits for the next message of a mailbox.
pub async fn receive(post: &Post, at: i64) -> Result<Letter> {
    retry(|section| post.clone().read(section, &at)).await
}

/// Applies the changes numbered `rounds` to two replicated variables and a durable one, and returns them as text.
pub async fn agree(wal: &Wal, rounds: impl Iterator<Item = i64>) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let addresses = BTreeMap::from([(0, listener.local_addr()?)]);
    let set =
        ReplicatedSet::<i64>::durable(0, listener, &addresses, &ReplicatedConfig::default(), wal, "agreed").await?;
    let (mut sum, mut terms) = (set.variable("sum", 0), set.variable("terms", Seq::<i64>::new()));
    let mut copy = Durable::new(wal, "copy of sum", 0)?;
    for n in rounds {
        retry(|section| {
            let (total, mut all) = (sum.read(section, &())? + n, terms.read(section, &())?);
            all.push(n);
            sum.write(section, &(), total)?;
            terms.write(section, &(), all)?;
            copy.write(section, &(), total)
        })
        .await?;
    }
    let (sum, terms) = retry(|section| Ok((sum.read(section, &())?, terms.read(section, &())?))).await?;
    Ok(format!("sum = {sum}\nterms = {}\ncopy of sum = {}\n", terms.to_value(), copy.load()))
}

/// Runs a critical section until it commits, for at least 20 seconds.
async fn retry<T>(mut section: impl FnMut(&mut Section) -> StepResult<T>) -> Result<T> {
    for _ in 0..10_000 {
        match commit(&mut section).await {
            Ok(value) => return Ok(value),
            Err(Abort::Retry | Abort::Conflict) => tokio::time::sleep(Duration::from_millis(2)).await,
            Err(Abort::Fatal(error)) => return Err(error.into()),
        }
    }
    Err("the critical section stays blocked".into())
}
