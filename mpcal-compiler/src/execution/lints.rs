//! The warnings that need the configured constants, or the states of a search.

mod contracts;
mod replies;
pub(super) mod survey;
pub(super) mod suspects;
pub(super) mod untaken;
pub(super) mod warnings;
