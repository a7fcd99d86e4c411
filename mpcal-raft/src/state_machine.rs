//! The trait that a replicated type implements.

use serde::de::DeserializeOwned;
use serde::Serialize;

/// A deterministic state machine, of which each member of a group holds a copy in memory.
///
/// Every copy starts as [`Default::default`], and applies the same commands in the same order. A snapshot is the
/// serialized state, so serialization must cover every field that affects `apply`.
///
/// # Examples
/// ```
/// #[derive(Default, serde::Serialize, serde::Deserialize)]
/// struct Names(std::collections::BTreeSet<String>);
///
/// impl mpcal_raft::StateMachine for Names {
///     type Command = String;
///     type Output = bool;
///
///     fn apply(&mut self, name: String) -> bool {
///         self.0.insert(name)
///     }
/// }
/// ```
pub trait StateMachine: Default + Serialize + DeserializeOwned + Send + Sync + 'static {
    /// A request to change the state.
    type Command: Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command. Use a `Result` for commands that can be refused.
    type Output: Serialize + DeserializeOwned + Send + 'static;

    /// The version of the serialized state and outputs. Raise it when either changes, because replicas of the same
    /// version treat any difference between them as a [divergence](crate::Error::Diverged).
    const VERSION: u32 = 0;

    /// Applies a committed command.
    ///
    /// The effect must depend only on the state and the command: put times and random numbers in the command, and do
    /// not rely on the order of a `HashMap`. A restarted replica applies the commands since its last snapshot again,
    /// so this method should have no other effects. It runs on a tokio worker, and must not block.
    ///
    /// A panic stops the replica with [`Error::Panicked`](crate::Error::Panicked).
    fn apply(&mut self, command: Self::Command) -> Self::Output;
}
