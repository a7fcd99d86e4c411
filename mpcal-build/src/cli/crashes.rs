//! The flag `--crashes`, which the commands that check or translate a model share.

use crate::Config;

/// The number of node crashes.
#[derive(clap::Args)]
pub(super) struct CrashFlag {
    /// Let nodes crash and restart up to N times in all, between any two steps and after `Done`.
    ///
    /// A crash loses everything that is not durable, for all processes of the node. The model needs no crash branch.
    /// Defaults to the comment `\* @crashes: N;` in the configuration or the model, and otherwise to 0.
    #[arg(long, value_name = "N")]
    crashes: Option<u8>,
}

impl CrashFlag {
    /// Returns `config` with this flag applied.
    pub(super) fn apply(&self, config: &Config) -> Config {
        let mut config = config.clone();
        config.scenario.crashes = self.crashes;
        config
    }
}
