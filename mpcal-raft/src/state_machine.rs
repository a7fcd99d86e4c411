//! The trait that a replicated type implements.

use serde::Serialize;
use serde::de::DeserializeOwned;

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
    /// not rely on the order of a `HashMap`. A replica applies commands again after a restart, and to a second copy of
    /// the state for a [snapshot](Self::snapshot_copy), so this method should have no other effects.
    ///
    /// A slow command delays the later calls of its group, but no heartbeat and no other group.
    ///
    /// A panic stops the replica with [`Error::Panicked`](crate::Error::Panicked).
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Returns a copy of the state, from which a snapshot or a digest is made while further commands are applied.
    ///
    /// With the default of `None`, the replica rebuilds a large state in the background, from its previous snapshot
    /// and its log. That takes as much memory as the state, and applies each command a second time. Return
    /// `Some(self.clone())` if cloning is quick, as for persistent collections: commands wait for this method. With a
    /// deep copy, the state can be in memory three times or more.
    fn snapshot_copy(&self) -> Option<Self> {
        None
    }
}

/// The state of a [`Replica`](crate::Replica): a [`StateMachine`], or [`OnDisk`](crate::OnDisk). This trait is sealed.
pub trait Replicated: Sealed + Send + Sync + 'static {
    /// A request to change the state.
    type Command: Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command.
    type Output: Serialize + DeserializeOwned + Send + 'static;

    #[doc(hidden)]
    fn required_version(command: &Self::Command) -> u32;
}

#[allow(unnameable_types, reason = "it seals `Replicated`")]
pub trait Sealed {}

impl<S: StateMachine> Sealed for S {}

impl<S: StateMachine> Replicated for S {
    type Command = <S as StateMachine>::Command;
    type Output = <S as StateMachine>::Output;

    fn required_version(command: &<S as StateMachine>::Command) -> u32 {
        S::command_version(command)
    }
}
