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

    /// The version of the serialized commands, state and outputs. Raise it when any of them changes.
    ///
    /// Until all members have this version, a replica writes no snapshot, and refuses the commands that
    /// [need it](Self::command_version). Replicas of the same version treat any difference between them as a
    /// [divergence](crate::Error::Diverged).
    const VERSION: u32 = 0;

    /// Whether replicas also compare the order of the elements in sequences and maps. Set it only if the state and the
    /// outputs hold no `HashMap` or `HashSet`, and raise [`VERSION`](Self::VERSION) when you change it.
    const ORDERED_DIGESTS: bool = false;

    /// Returns the oldest [`VERSION`](Self::VERSION) that reads `command`, and applies it as this version does.
    ///
    /// A command is refused while some member is older. Override this method so that upgraded members accept unchanged
    /// commands during a rolling upgrade.
    fn command_version(_command: &Self::Command) -> u32 {
        Self::VERSION
    }

    /// Applies a committed command.
    ///
    /// The effect must depend only on the state and the command: put times and random numbers in the command, and do
    /// not rely on the order of a `HashMap`. A restarted replica applies the commands since its last snapshot again,
    /// so this method should have no other effects. It runs on a tokio worker, and must not block.
    ///
    /// A panic stops the replica with [`Error::Panicked`](crate::Error::Panicked).
    fn apply(&mut self, command: Self::Command) -> Self::Output;
}
