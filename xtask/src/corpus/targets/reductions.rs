//! The step `reduced-examples`: searches enlarged configurations of the examples, with and without `verify --reduce`.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::model::{Model, read_lossy};
use super::patch;
use super::ratios::Ratios;
use super::session::{Row, Session, print_list};
use crate::repository::{copy_libraries, root};

/// Each model below `examples`, with the constants that replace those of its configuration.
const MODELS: [(&str, &[(&str, u32)]); 18] = [
    ("bracha/bracha", &[("NumNodes", 6)]),
    ("counter/counter", &[("NumNodes", 3), ("Changes", 3)]),
    ("dqueue/dqueue", &[("NumConsumers", 4)]),
    ("echo/echo", &[("NumCallers", 7)]),
    ("loadbalancer/loadbalancer", &[("NumServers", 4)]),
    ("locksvc/locksvc", &[("NumClients", 6)]),
    ("modular/consensus", &[]),
    ("modular/store", &[("NumReplicas", 5)]),
    ("nested/growset", &[("NumReplicas", 3)]),
    ("nested/nested", &[("NumDesks", 7)]),
    ("pbkv/pbkv", &[("Commands", 5)]),
    ("proxy/proxy", &[("NumBackends", 5)]),
    ("replicatedkv/replicatedkv", &[("Commands", 6)]),
    ("saga/saga", &[("MaxRequests", 3)]),
    ("scheduler/scheduler", &[]),
    ("shcounter/shcounter", &[("NumNodes", 4)]),
    ("shopcart/shopcart", &[("Changes", 4)]),
    ("simplex/simplex", &[("NumSlots", 4)]),
];

/// Copies a model with these constants. Its `PROPERTY` is left out, because liveness limits the reductions.
fn enlarge(session: &Session<'_>, name: &str, constants: &[(&str, u32)]) -> Result<Model> {
    let (directory, module) = name.split_once('/').context("a model has a directory")?;
    let model = Model {
        directory: root().join("examples").join(directory),
        module: Path::new(module).with_extension("tla"),
        configuration: Path::new(module).with_extension("cfg"),
        ..Model::default()
    };
    let copy = session.copy_model(&model, name)?;
    copy_libraries(&copy.directory.join(&copy.module))?;

    let path = copy.directory.join(&copy.configuration);
    let original = read_lossy(&path)?;
    let lines = original.split_inclusive('\n');
    let mut configuration = lines.filter(|line| !line.starts_with("PROPERT")).collect();
    for (constant, value) in constants {
        patch::set_constant(&mut configuration, constant, &value.to_string());
    }

    fs::write(path, configuration)?;
    Ok(copy)
}

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let limit = session.limit(600);
    let mut models = MODELS.to_vec();
    session.select(&mut models, |(name, _)| name)?;

    let mut savings = Ratios::default();
    let mut slowdowns = Ratios::default();
    let mut differences = Vec::new();
    for (name, constants) in models {
        let model = enlarge(session, name, constants)?;
        let search = |flags: &[&str]| {
            let (outcome, report) = session.checkers.verify(&model, flags, limit)?;
            anyhow::Ok((outcome.cpu_seconds.unwrap_or(outcome.seconds), report))
        };

        let (full_seconds, full) = search(&[])?;
        ensure!(
            full.complete,
            "the search of {name} is incomplete: {}",
            full.error.as_deref().unwrap_or("it has reached a limit")
        );
        let (reduced_seconds, reduced) = search(&["--reduce"])?;
        println!(
            "{name}: {} states in {full_seconds:.2} s; reduced, {} in {reduced_seconds:.2} s",
            full.distinct, reduced.distinct
        );

        if !reduced.complete || reduced.error != full.error {
            differences.push(name.to_owned());
        }
        savings.push(name, full.distinct as f64 / reduced.distinct as f64);
        slowdowns.push(name, reduced_seconds / full_seconds);
    }

    print_list("Different verdicts", &differences);
    Ok(Row {
        subject: "the examples with `--reduce`",
        target: "10 × fewer states in the median; at most 1.2 × the time",
        measured: format!(
            "fewer states: {}; time: {}",
            savings.median_and_lowest(),
            slowdowns.median_and_highest()
        ),
        is_correct: differences.is_empty(),
        is_fast: savings.median() >= Some(10.0) && slowdowns.all(|ratio| ratio <= 1.2),
    })
}
