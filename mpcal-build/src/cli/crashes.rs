//! The flags `--crashes` and `--lost-disks`, which the commands that check or translate a model share.

use crate::Config;

/// The number of node crashes, and of those that lose a disk.
#[derive(clap::Args)]
pub(super) struct CrashFlag {
    /// Let nodes crash and restart up to N times in all, between any two steps and after `Done`.
    ///
    /// A crash loses everything that is not durable, for all processes of the node. The model needs no crash branch.
    /// Defaults to the comment `\* @crashes: N;` in the configuration or the model. Without one, a model that has durable
    /// state or restarts gets 1, unless its crash branches model every effect of a crash. Any other model gets 0.
    #[arg(long, value_name = "N")]
    crashes: Option<u8>,
    /// Let up to N of the crashes also lose the node's disk, so that the node restarts with its initial values.
    ///
    /// This checks whether a cluster file may say `lost_data = "continue"`. It raises the number of crashes to N.
    #[arg(long, value_name = "N")]
    lost_disks: Option<u8>,
}

impl CrashFlag {
    /// Returns `config` with these flags applied.
    pub(super) fn apply(&self, config: &Config) -> Config {
        let lost_disks = self.lost_disks.unwrap_or(0);

        let mut config = config.clone();
        config.scenario.crashes = self.crashes.map(|count| count.max(lost_disks));
        config.scenario.lost_disks = lost_disks;
        config
    }
}
