//! Tests of inputs whose cost must stay in proportion to their size.

mod checkpoints;
mod counterexamples;
mod definitions;
mod invariants;
mod searches;
mod successors;

use crate::project::Project;

const PASSED: &str = "no error was found";

/// Creates a project whose module `m` has this `body`, and this `configuration`.
fn project(body: &str, configuration: &str) -> Project {
    let module =
        format!("---- MODULE m ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\n{body}\n====\n");
    Project::new(&[("m.tla", &module), ("m.cfg", configuration)])
}
