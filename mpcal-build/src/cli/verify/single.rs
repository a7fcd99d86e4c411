//! The stand-in for the flags of a distributed search, in a build without the feature `distributed`.

use std::path::Path;

use crate::cli::{Exit, MessageFormat};

/// No flags: the search has one process.
#[derive(clap::Args)]
pub(super) struct ClusterFlags {}

impl ClusterFlags {
    pub(super) fn local_count(&self) -> u16 {
        1
    }

    pub(super) fn is_secondary(&self) -> bool {
        false
    }

    pub(super) fn prepare(&self, _: Option<&Path>, _: MessageFormat) -> Result<(), Exit> {
        Ok(())
    }
}
