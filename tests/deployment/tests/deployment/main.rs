//! Tests of the path from a model to a running cluster.

mod constants;
mod diff;
mod frames;
mod language;
mod network;
mod upgrades;
mod warnings;
