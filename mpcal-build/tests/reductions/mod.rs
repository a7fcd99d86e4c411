//! Tests of `verify --reduce`. The judges are the search without the flag, and published counts.

mod analyses;
mod counts;
mod fair_models;
mod faults;
mod fixtures;
mod generated;
mod liveness;
mod models;
mod report;
mod searches;

use crate::project::Project;

/// Returns a project with the module `M`, whose behaviour is `Spec`. `entries` are the rest of its configuration.
fn project(body: &str, entries: &str) -> Project {
    // Every search loads the modules again, and this one would add half to the time of most.
    let folds = if body.contains("FoldSet") {
        ", FiniteSetsExt"
    } else {
        ""
    };
    let module = format!(
        "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC{folds}\n{body}\n===="
    );
    let configuration = format!("SPECIFICATION Spec {entries}");
    Project::new(&[("M.tla", &module), ("M.cfg", &configuration)])
}
