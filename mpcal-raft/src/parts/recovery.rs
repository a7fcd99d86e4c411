//! The persistent state with which the survivor of a lost majority founds a new cluster.
//!
//! Any entry of the survivor's log may have been acknowledged, so the caller applies them all. The result becomes a
//! snapshot, which keeps later members from replaying the old configurations. The cluster and the disk get new
//! identities, so the former members and the survivor refuse each other.

/// The number of terms that the new cluster skips. A former member that has applied nothing yet does not know its
/// cluster's identity, so its terms must be too low to depose a leader or to match a new entry.
pub const SKIPPED_TERMS: i64 = 1_000_000;

/// Defines the type `NewCluster` for the generated module `$model`. The type `$storage` has the durable variables
/// `identity`, `term`, `vote` and `held`, and a method `replace_log(section, snapshot)`.
#[doc(hidden)]
#[macro_export]
macro_rules! define_new_cluster {
    ($model:ident, $storage:ty) => {
        struct NewCluster {
            identity: $model::Identity,
            term: i64,
            configuration: $model::Configuration,
        }

        impl NewCluster {
            /// Describes a cluster whose only member has the new `identity`, and whose log continues after `last_index`.
            fn new(
                storage: &$storage,
                identity: $model::Identity,
                details: ::mpcal_runtime::value::Str,
                retired: ::mpcal_runtime::value::Set<i64>,
                last_index: i64,
            ) -> Self {
                let member = $model::Member {
                    disk: identity.disk,
                    promotes: false,
                    details,
                };
                let configuration = $model::Configuration {
                    index: last_index + 1,
                    cluster: identity.cluster,
                    voters: [identity.server].into(),
                    members: [(identity.server, member)].into_iter().collect(),
                    retired,
                };

                Self {
                    identity,
                    term: storage.term.load() + $crate::parts::recovery::SKIPPED_TERMS,
                    configuration,
                }
            }

            /// Replaces the server's state in one record of the write-ahead log. `machine` has applied the whole log.
            async fn store(
                &self,
                storage: &mut $storage,
                machine: $model::Machine,
            ) -> ::mpcal_runtime::StepResult<()> {
                use ::mpcal_runtime::value::Function;
                use ::mpcal_runtime::{MappingMacro, atomically};

                let snapshot = $model::Snapshot {
                    index: self.configuration.index,
                    machine,
                    from: self.configuration.index,
                    term: self.term,
                    end: 0,
                    configuration: self.configuration.clone(),
                };

                let written = atomically(|section| {
                    storage.replace_log(section, snapshot.clone())?;
                    storage
                        .identity
                        .write(section, &(), self.identity.clone())?;
                    storage.term.write(section, &(), self.term)?;
                    storage.vote.write(section, &(), $model::NOBODY)?;
                    storage.held.write(section, &(), Function::new())
                });
                written.await
            }
        }
    };
}
