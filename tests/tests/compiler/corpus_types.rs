//! A corpus test of the types that PGo's systems and published algorithms get, each with its configuration.
//!
//! No model may convert a stored collection, and nine in ten must have no `Value`.

use std::fs;
use std::path::{Path, PathBuf};

use mpcal_compiler::{Compilation, Options, Source};
use mpcal_tests::required_path;

use crate::public::{configurations, modules};

fn read(path: &Path) -> Option<String> {
    Some(String::from_utf8_lossy(&fs::read(path).ok()?).into_owned())
}

fn directories(variable: &str) -> Vec<PathBuf> {
    let list = std::env::var_os(variable).unwrap_or_else(|| panic!("this test needs {variable}"));
    std::env::split_paths(&list).collect()
}

/// Returns the modules that have an algorithm. PGo's variants with planted bugs and the Toolbox's copies are left out.
fn models() -> Vec<PathBuf> {
    let systems = required_path("PGO_CHECKOUT").join("systems");
    let mut found = Vec::new();
    modules(&systems, &mut found);
    found.retain(|path| path.iter().all(|folder| folder != "badspecs"));
    for directory in directories("PUBLIC_PLUSCAL") {
        modules(&directory, &mut found);
    }

    let has_algorithm = |text: String| {
        ["--mpcal", "--algorithm", "--fair"]
            .iter()
            .any(|start| text.contains(start))
    };
    found.retain(|path| {
        !path.to_string_lossy().contains(".toolbox") && read(path).is_some_and(has_algorithm)
    });
    found
}

/// Returns the Rust for `model` with the first configuration that compiles, or else without any.
fn compile(model: &Path) -> Option<String> {
    let directory = model.parent()?;
    let search_path = [vec![directory.to_owned()], directories("TLA_LIBRARY")].concat();
    let load = |name: &str| {
        let file = format!("{name}.tla");
        let path = search_path
            .iter()
            .map(|directory| directory.join(&file))
            .find(|path| path.is_file())?;
        Some((file, read(&path)?))
    };
    let attempt = |root: &str, configuration: Option<Source>| {
        let (file, text) = load(root)?;
        let options = Options {
            configuration,
            may_extend: true,
            ..Options::default()
        };
        Compilation::new(Source::new(file, text), &load, options)
            .rust()
            .map(str::to_owned)
    };

    let name = model.file_stem()?.to_str()?;
    let mut candidates = configurations(model);
    candidates.sort_by_key(|(root, _)| (root != name, !root.contains("MC")));
    candidates
        .iter()
        .find_map(|(root, file)| {
            attempt(
                root,
                Some(Source::new(file.clone(), read(&directory.join(file))?)),
            )
        })
        .or_else(|| attempt(name, None))
}

/// Returns the code of the steps and operators, without comments and spaces.
fn step_code(rust: &str) -> String {
    let steps = rust.split("pub mod in_memory").next().unwrap_or_default();
    // An `ASSUME` is evaluated once, when a node starts.
    let items = steps
        .split("\n        }\n")
        .filter(|item| !item.contains("rt::assume("));
    let lines = items.flat_map(str::lines).map(str::trim);
    lines
        .filter(|line| !line.starts_with("//"))
        .collect::<String>()
        .replace(' ', "")
}

/// Returns the conversions of collections in `code`, except for those of constants and of those built in place.
fn conversions(code: &str) -> Vec<String> {
    let is_collection = |text: &str| {
        ["rt::Set<", "rt::Seq<", "rt::Function<"]
            .iter()
            .any(|name| text.starts_with(name))
    };
    let is_fixed = |operand: &str| {
        let starts = [
            "self.",
            "constants.",
            "rt::Set::",
            "rt::Seq::",
            "rt::range(",
            "rt::function_set(",
            "rt::common_keys(",
        ];
        starts.iter().any(|start| operand.starts_with(start)) && !operand.starts_with("self.state.")
    };
    let retyped = code.split("rt::convert::<").skip(1).filter(|call| {
        is_collection(call)
            && call
                .split_once(">(")
                .is_some_and(|(_, operand)| !is_fixed(operand.trim_start_matches('&')))
    });

    let is_collection_variable = |name: &str| {
        code.split(&format!("pub{name}:"))
            .skip(1)
            .any(is_collection)
    };
    let erased = code
        .split("to_value(&self.state.")
        .skip(1)
        .filter(|call| call.split(')').next().is_some_and(is_collection_variable));
    retyped
        .chain(erased)
        .map(|call| call.chars().take(140).collect())
        .collect()
}

#[test]
#[ignore = "needs PGO_CHECKOUT, PUBLIC_PLUSCAL and TLA_LIBRARY: cargo xtask corpus"]
fn published_models_are_typed_and_convert_no_stored_collection() {
    let mut compiled_count = 0;
    let mut dynamic = Vec::new();
    let mut converted = Vec::new();
    for model in models() {
        let Some(rust) = compile(&model) else {
            continue;
        };

        compiled_count += 1;
        let calls = conversions(&step_code(&rust)).into_iter();
        converted.extend(calls.map(|call| format!("{}: {call}", model.display())));
        if rust.contains("rt::Value") || rust.contains("to_value(") {
            dynamic.push(model);
        }
    }

    println!("{compiled_count} models compile, and these have a `Value`: {dynamic:#?}");
    assert!(compiled_count > 0 && 10 * dynamic.len() <= compiled_count);
    assert!(converted.is_empty(), "{converted:#?}");
}
