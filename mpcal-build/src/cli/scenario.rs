//! The flags `--crashes`, `--lost-disks` and `--cluster`, which `verify`, `walk` and `explore` share.

use std::path::Path;

use tempfile::NamedTempFile;

use super::crashes::CrashFlag;
use super::{Exit, MessageFormat};
use crate::Config;

/// The conditions under which a model's nodes run.
#[derive(clap::Args)]
pub(super) struct ScenarioFlags {
    #[command(flatten)]
    crashes: CrashFlag,
    /// Check the model as this cluster file deploys it: with its constants, its nodes and its link capacities.
    ///
    /// With `--crashes`, the processes of each of its nodes crash together.
    #[cfg(feature = "cluster")]
    #[arg(long = "cluster", value_name = "FILE")]
    cluster_file: Option<std::path::PathBuf>,
}

impl ScenarioFlags {
    /// Returns the `config` of `model` with these flags applied. It may name a temporary TLC configuration, which the
    /// caller must keep.
    #[cfg_attr(
        not(feature = "cluster"),
        allow(unused_mut, unused_variables, reason = "only `--cluster` needs them")
    )]
    pub(super) fn apply(
        &self,
        model: &Path,
        config: &Config,
        format: MessageFormat,
    ) -> Result<(Config, Option<NamedTempFile>), Exit> {
        let mut config = self.crashes.apply(config);

        #[cfg(feature = "cluster")]
        if let Some(path) = &self.cluster_file {
            let purpose = super::placement::Purpose::Search;
            let configuration = super::placement::apply(path, model, purpose, &mut config, format)?;
            return Ok((config, configuration));
        }
        Ok((config, None))
    }
}
