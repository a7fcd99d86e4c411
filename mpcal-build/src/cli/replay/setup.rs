//! The statements with which a regression test compiles its model as `verify` did.

use std::path::{Path, PathBuf};

use mpcal_compiler::Compilation;

use super::literal;
use crate::Config;

/// Returns the statements that bind `model`. `file` is the module that was checked.
pub(super) fn statements(file: &Path, config: &Config, model: &Compilation) -> Vec<String> {
    let package = package_of(file);
    let path = |path: &Path| {
        let absolute = path.canonicalize().unwrap_or_default();
        let inside = package
            .as_ref()
            .and_then(|root| absolute.strip_prefix(root).ok());
        let inside = inside.map(|inside| {
            if inside.as_os_str().is_empty() {
                Path::new(".")
            } else {
                inside
            }
        });
        format!("{:?}", inside.unwrap_or(path).to_string_lossy())
    };

    let mut lines = Vec::new();
    if Path::new(&model.sources().model().path) != file {
        lines.push("config.may_extend(true);".to_owned());
    }
    for directory in &config.include {
        lines.push(format!("config.include({});", path(directory)));
    }

    let scenario = &config.scenario;
    if let Some(configuration) = model.configuration().filter(|_| scenario.nodes.is_some()) {
        // No file has the configuration with the cluster's constants.
        lines.extend([
            r#"let configuration = concat!(env!("CARGO_TARGET_TMPDIR"), "/", env!("CARGO_CRATE_NAME"), ".cfg");"#.to_owned(),
            format!("std::fs::write(configuration, {}).unwrap();", literal(&configuration.to_string())),
            "config.configuration(configuration);".to_owned(),
        ]);
    } else if let Some(configuration) = &config.configuration {
        lines.push(format!("config.configuration({});", path(configuration)));
    }

    let binding = if lines.is_empty() { "let" } else { "let mut" };
    lines.insert(0, format!("{binding} config = mpcal_build::Config::new();"));

    lines.push(String::new());
    lines.push("let mut scenario = mpcal_build::Scenario::default();".to_owned());
    lines.push(format!(
        "scenario.crashes = Some({});",
        model.crash_count().unwrap_or(0)
    ));
    if scenario.lost_disks > 0 {
        lines.push(format!("scenario.lost_disks = {};", scenario.lost_disks));
    }
    if let Some(nodes) = &scenario.nodes {
        let node = |ids: &Vec<String>| format!("{ids:?}.map(String::from).to_vec()");
        let nodes: Vec<_> = nodes.iter().map(node).collect();
        lines.push(format!(
            "scenario.nodes = Some(vec![{}]);",
            nodes.join(", ")
        ));
    }
    for (link, capacity) in &scenario.capacities {
        lines.push(format!(
            "scenario.capacities.insert({link:?}.into(), {capacity});"
        ));
    }
    if scenario.has_endless_faults {
        lines.push("scenario.has_endless_faults = true;".to_owned());
    }

    lines.push(format!(
        "let model = config.compilation({}.as_ref()).unwrap().with_scenario(scenario);",
        path(file)
    ));
    lines
}

/// Returns the root of the package that contains `file`, in which cargo runs the test.
fn package_of(file: &Path) -> Option<PathBuf> {
    let file = file.canonicalize().ok()?;
    let root = file
        .ancestors()
        .find(|directory| directory.join("Cargo.toml").is_file());
    root.map(Path::to_owned)
}
