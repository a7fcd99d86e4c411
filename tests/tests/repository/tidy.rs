//! Repository lints: each dependency is confined to its wrapper module, modules have no import cycles, files are
//! documented, and crates are ready to publish.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use mpcal_tests::document::Document;
use mpcal_tests::{files, root};

/// Recursively lists the Rust files in `directory`.
fn rust_files(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(rust_files(&path));
        } else if path.extension().is_some_and(|e| e == "rs") {
            found.push(path);
        }
    }
    found
}

/// Returns `path` relative to the repository root, with `/` as the separator.
fn name(path: &Path) -> String {
    path.strip_prefix(root())
        .unwrap_or(path)
        .display()
        .to_string()
        .replace('\\', "/")
}

#[test]
fn dependencies_are_confined_to_wrapper_modules() {
    let wrappers: &[(&str, &[&str])] = &[
        ("nom::", &["mpcal-compiler/src/syntax/"]),
        ("tinyjson::", &["mpcal-cargo/src/metadata.rs"]),
        ("annotate_snippets", &["mpcal-compiler/src/base/render.rs"]),
        (
            "quote::",
            &[
                "mpcal-compiler/src/back/rust.rs",
                "mpcal-compiler/src/back/rust/",
            ],
        ),
        ("prettyplease::", &["mpcal-compiler/src/back/rust.rs"]),
        (
            "unicode_ident::",
            &["mpcal-compiler/src/back/rust/names.rs"],
        ),
        (
            "clap::",
            &["mpcal-build/src/cli.rs", "mpcal-build/src/cli/"],
        ),
        ("postcard::", &["mpcal-runtime/src/base/encoding.rs"]),
        (
            "postcard::",
            &[
                "mpcal-values/src/steps.rs",
                "mpcal-values/src/value/nesting.rs",
                "mpcal-values/src/value/schema/probe.rs",
                "mpcal-values/src/value/opaque/codec.rs",
            ],
        ),
        ("rmp_serde::", &["mpcal-values/src/value/opaque/codec.rs"]),
        (
            "xxhash_rust::",
            &[
                "mpcal-values/src/steps/tail.rs",
                "mpcal-values/src/value/opaque/",
            ],
        ),
        (
            "lz4_flex::",
            &[
                "mpcal-runtime/src/step_log/file.rs",
                "mpcal-runtime/src/wal/batch.rs",
            ],
        ),
        ("mio::", &["mpcal-runtime/src/host/os/step_pool/reactor.rs"]),
        ("vm_memory::", &["mpcal-runtime/src/step_log/file.rs"]),
        ("lz4_flex::", &["mpcal-check/src/trace/recording.rs"]),
        ("triomphe::", &["mpcal-values/src/persistent/"]),
        ("smol_str::", &["mpcal-values/src/value/text.rs"]),
        ("simdutf8::", &["mpcal-values/src/value/text.rs"]),
        ("crc32fast::", &["mpcal-runtime/src/wal/record.rs"]),
        (
            "imbl::",
            &[
                "mpcal-check/src/trace/search/",
                "mpcal-check/src/engine/interpreted/",
            ],
        ),
        ("getrandom::", &["mpcal-runtime/src/host/os.rs"]),
        ("rlimit::", &["mpcal-runtime/src/host/os/open_files.rs"]),
        (
            "metrics::",
            &[
                "mpcal-runtime/src/measure.rs",
                "mpcal-runtime/src/deploy/program/prometheus.rs",
            ],
        ),
        (
            "hmac::",
            &[
                "mpcal-runtime/src/resource/net/secret.rs",
                "mpcal-runtime/src/resource/net/secret/",
            ],
        ),
        (
            "httparse::",
            &["mpcal-runtime/src/deploy/program/http/request.rs"],
        ),
        (
            "lexopt::",
            &["mpcal-runtime/src/deploy/program/arguments.rs"],
        ),
        (
            "toml_writer::",
            &["mpcal-runtime/src/deploy/cluster/file.rs"],
        ),
        ("hkdf::", &["mpcal-runtime/src/resource/net/secret.rs"]),
        (
            "ed25519_dalek::",
            &["mpcal-runtime/src/resource/net/signed.rs"],
        ),
        (
            "webpki::",
            &["mpcal-runtime/src/resource/net/mailbox/tls.rs"],
        ),
        (
            "rustls::",
            &[
                "mpcal-runtime/src/resource/net/mailbox/tls.rs",
                "mpcal-runtime/src/resource/net/mailbox/tls/",
            ],
        ),
        ("tracing_subscriber::", &["mpcal-runtime/src/logging.rs"]),
        (
            "foca::",
            &["mpcal-runtime/src/resource/net/failure_detector/swim.rs"],
        ),
        (
            "toml::",
            &[
                "mpcal-runtime/src/exec/node/config.rs",
                "mpcal-runtime/src/deploy/cluster/file.rs",
            ],
        ),
        ("serde_json::", &["mpcal-runtime/src/deploy/"]),
        (
            "prefetch_index::",
            &["mpcal-check/src/collections/table.rs"],
        ),
        ("boxcar::", &["mpcal-check/src/collections.rs"]),
        ("timely::", &["mpcal-check/src/distributed/exchange.rs"]),
        ("rayon_core::", &["mpcal-check/src/search/pool.rs"]),
        ("xxhash_rust::", &["mpcal-check/src/model/fingerprint.rs"]),
        ("boxcar::", &["mpcal-eval/src/value/names.rs"]),
        ("postcard::", &["mpcal-eval/src/program.rs"]),
        ("serde_json::", &["mpcal-eval/src/library/json.rs"]),
        ("xxhash_rust::", &["mpcal-sim/src/simulation/trace.rs"]),
        ("hyper", &["mpcal-build/src/cli/explore/server.rs"]),
        ("tokio::", &["mpcal-build/src/cli/explore/server.rs"]),
        ("crc32fast::", &["mpcal-raft/src/snapshots.rs"]),
        ("rmp_serde::", &["mpcal-raft/src/codec.rs"]),
        (
            "mpcal_sim::",
            &["mpcal-raft/src/simulation.rs", "mpcal-raft/src/simulation/"],
        ),
        ("sha2::", &["mpcal-view/src/html.rs"]),
        ("sha2::", &["mpcal-prove/src/smt/term.rs"]),
    ];
    for allowed in wrappers.iter().flat_map(|(_, allowed)| *allowed) {
        assert!(
            root().join(allowed).exists(),
            "the wrapper module {allowed} does not exist"
        );
    }
    let crates = [
        "build", "check", "compiler", "eval", "prove", "raft", "runtime", "sim", "values", "view",
    ];
    for krate in crates.map(|name| format!("mpcal-{name}/src")) {
        for path in rust_files(&root().join(&krate)) {
            let name = name(&path);
            let text = fs::read_to_string(&path).unwrap();
            for (dependency, allowed) in wrappers.iter().filter(|(_, a)| a[0].starts_with(&krate)) {
                let is_allowed = allowed.iter().any(|a| name.starts_with(a));
                assert!(
                    is_allowed || !text.contains(dependency),
                    "{name} uses {dependency}, which only {allowed:?} may use"
                );
            }
        }
    }
}

/// Returns the code of a Rust file without its line comments and without its `tests` module, which must come last.
fn production_code(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap();
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    lines
        .map(|line| line.split("//").next().unwrap_or_default())
        .collect::<Vec<_>>()
        .join("\n")
}

/// Returns the identifier at the start of `text`, after any white space.
fn leading_name(text: &str) -> &str {
    text.trim_start()
        .split(|c: char| !c.is_alphanumeric() && c != '_')
        .next()
        .unwrap_or_default()
}

/// Returns the first segment of each path in the `use` tree or the path at the start of `text`.
fn first_segments(text: &str) -> Vec<&str> {
    let Some(group) = text.strip_prefix('{') else {
        return vec![leading_name(text)];
    };
    let mut segments = vec![leading_name(group)];
    let mut depth = 0;
    for (at, c) in group.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth == 0 => break,
            '}' => depth -= 1,
            ',' if depth == 0 => segments.push(leading_name(&group[at + 1..])),
            _ => {}
        }
    }
    segments
}

/// Returns the modules directly below `parent` in the library in `source`, each with the other such modules that it
/// uses. `parent` is a top-level module, or `None` for the crate root.
fn module_graph(source: &Path, parent: Option<&str>) -> BTreeMap<String, BTreeSet<String>> {
    let library = production_code(&source.join("lib.rs"));
    let parent_code = production_code(&source.join(format!("{}.rs", parent.unwrap_or("lib"))));
    let directory = source.join(parent.unwrap_or_default());
    let prefix = parent.map_or_else(String::new, |parent| format!("{parent}::"));

    let declared = parent_code
        .lines()
        .filter_map(|line| line.split_once("mod ")?.1.strip_suffix(';'));
    let modules: BTreeSet<&str> = declared.collect();
    // A name at the crate root belongs to the module that declares it or from which lib.rs re-exports it.
    let mut owners: BTreeMap<&str, &str> =
        modules.iter().map(|module| (*module, *module)).collect();
    for statement in library
        .split("\npub use ")
        .skip(1)
        .filter_map(|rest| rest.split(';').next())
    {
        let path = statement
            .trim_start_matches("crate::")
            .trim_start_matches("self::");
        let Some(path) = path.strip_prefix(&prefix) else {
            continue;
        };
        let Some(module) = modules.get(leading_name(path)) else {
            continue;
        };
        for name in path.split(',').filter_map(|item| {
            item.trim_end_matches(['}', '\n'])
                .rsplit([':', '{', ' '])
                .next()
        }) {
            owners.entry(name).or_insert(module);
        }
    }
    let mut graph: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for module in modules.iter().copied() {
        let top_file = directory.join(format!("{module}.rs"));
        let mut files = rust_files(&directory.join(module));
        files.retain(|path| {
            !path.to_string_lossy().ends_with("tests.rs") && !path.ends_with("output_commit.rs")
        });
        files.extend(top_file.is_file().then(|| top_file.clone()));
        let used = graph.entry(module.to_owned()).or_default();
        for path in files {
            let code = production_code(&path).replace(&format!("crate::{prefix}"), "crate::");
            // `super` is the parent only in the module's own file.
            let roots: &[&str] = if path == top_file {
                &["crate::", "super::"]
            } else {
                &["crate::"]
            };
            let names = roots
                .iter()
                .flat_map(|root| code.split(*root).skip(1))
                .flat_map(first_segments);
            let targets = names
                .filter(|name| !name.is_empty())
                .filter_map(|name| owners.get(name).copied());
            used.extend(
                targets
                    .filter(|target| *target != module)
                    .map(str::to_owned),
            );
        }
    }
    graph
}

/// Returns the part of `graph` that lies on or between cycles, which is empty if the graph is acyclic.
fn cyclic_part(
    mut graph: BTreeMap<String, BTreeSet<String>>,
) -> BTreeMap<String, BTreeSet<String>> {
    loop {
        let before = graph.clone();
        graph.retain(|module, used| {
            used.retain(|target| before.contains_key(target));
            !used.is_empty() && before.values().any(|others| others.contains(module))
        });
        if graph == before {
            return graph;
        }
    }
}

#[test]
fn top_level_modules_have_no_import_cycles() {
    let mut import_count = 0;
    for entry in fs::read_dir(root()).unwrap().flatten() {
        let krate = entry.file_name().to_string_lossy().into_owned();
        if krate.starts_with("mpcal-") || krate == "raftkv" {
            let graph = module_graph(&entry.path().join("src"), None);
            import_count += graph.values().map(BTreeSet::len).sum::<usize>();
            let cyclic = cyclic_part(graph);
            assert!(
                cyclic.is_empty(),
                "the modules of {krate} import each other in a cycle: {cyclic:#?}"
            );
        }
    }
    assert!(
        import_count > 50,
        "the scan found only {import_count} imports between modules"
    );
}

#[test]
fn the_engines_of_the_checker_have_no_import_cycles() {
    let graph = module_graph(&root().join("mpcal-check/src"), Some("engine"));
    assert!(graph["interpreted"].contains("specification"), "{graph:#?}");

    let cyclic = cyclic_part(graph);
    assert!(
        cyclic.is_empty(),
        "the engines import each other in a cycle: {cyclic:#?}"
    );
}

#[test]
fn a_cycle_through_a_re_export_is_found() {
    let directory = tempfile::tempdir().unwrap();
    for (file, code) in [
        (
            "lib.rs",
            "mod a;\nmod b;\nmod c;\npub use crate::a::{First, Other as Second};\n",
        ),
        ("a.rs", "use super::b::Item;\n// crate::c\n"),
        (
            "b.rs",
            "use crate::{nothing::{c, d}, Second};\nmod tests {\n    use crate::c;\n}\n",
        ),
        ("c.rs", "use crate::a;\n"),
    ] {
        fs::write(directory.path().join(file), code).unwrap();
    }
    assert_eq!(
        cyclic_part(module_graph(directory.path(), None))
            .keys()
            .collect::<Vec<_>>(),
        ["a", "b"]
    );
}

#[test]
fn files_have_a_module_comment() {
    for krate in [
        "mpcal-build",
        "mpcal-cargo",
        "mpcal-check",
        "mpcal-compiler",
        "mpcal-eval",
        "mpcal-exec",
        "mpcal-lsp",
        "mpcal-macros",
        "mpcal-prove",
        "mpcal-raft",
        "mpcal-runtime",
        "mpcal-schema",
        "mpcal-sim",
        "mpcal-tools",
        "mpcal-values",
        "mpcal-view",
        "examples",
        "raftkv",
        "xtask",
        "tests/deployment/tests",
        "tests/src",
        "tests/tests",
    ] {
        for path in rust_files(&root().join(krate)) {
            let name = name(&path);
            let text = fs::read_to_string(&path).unwrap();
            assert!(
                text.starts_with("//!"),
                "{name} does not start with a `//!` comment"
            );
        }
    }
}

/// `cargo xtask mutants` is slow and rarely run, so a stale entry would otherwise go unnoticed for months.
#[test]
fn every_mutant_matches_its_file_once() {
    let list: toml::Table = fs::read_to_string(root().join("xtask/mutants.toml"))
        .unwrap()
        .parse()
        .unwrap();
    for mutant in list["mutant"].as_array().unwrap() {
        let field = |name: &str| mutant[name].as_str().unwrap();
        let text = fs::read_to_string(root().join(field("file"))).unwrap();
        let count = text.matches(field("text")).count();
        assert_eq!(
            count,
            1,
            "{}: the mutant's text occurs {count} times in {}, expected once",
            field("name"),
            field("file")
        );
    }
}

/// Returns the directories of the crates that are published.
fn published_crates() -> Vec<PathBuf> {
    let entries = fs::read_dir(root()).unwrap().flatten();
    let crates: Vec<_> = entries
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("mpcal-"))
        .map(|entry| entry.path())
        .collect();
    assert!(!crates.is_empty(), "the scan found no crate");
    crates
}

/// A package's archive holds only the files in its own directory.
#[test]
fn each_published_crate_has_the_licence() {
    let licence = fs::read_to_string(root().join("LICENSE")).unwrap();
    for path in published_crates() {
        let copy = fs::read_to_string(path.join("LICENSE")).unwrap_or_default();
        assert!(copy == licence, "copy LICENSE to {}", name(&path));
    }
}

/// By default, docs.rs leaves out the items behind optional features.
#[test]
fn docs_rs_documents_every_feature() {
    for path in published_crates() {
        let manifest = fs::read_to_string(path.join("Cargo.toml")).unwrap();
        let setting = "[package.metadata.docs.rs]\nall-features = true";
        assert!(
            manifest.contains(setting),
            "the manifest of {} lacks:\n{setting}",
            name(&path)
        );
    }
}

/// A registry resolves relative links against the manifest's `repository`, which is not set. A
/// README therefore names other pages by their path from the repository's root.
#[test]
fn published_readmes_work_on_a_registry() {
    for path in published_crates() {
        let readme = Document::read(path.join("README.md"));
        let name = name(&readme.path);

        for link in readme.links() {
            let is_portable = link.starts_with('#') || link.starts_with("https://");
            assert!(is_portable, "{name} has the relative link {link}");
        }

        for page in readme.text.split('`').filter(|span| span.ends_with(".md")) {
            assert!(
                root().join(page).is_file(),
                "{name} names {page}, which does not exist"
            );
        }
    }
}

/// A crate's registry page must explain its purpose and each of its features.
#[test]
fn each_crate_can_be_published() {
    for path in published_crates() {
        let name = name(&path).replace("../", "");
        let manifest: toml::Table = fs::read_to_string(path.join("Cargo.toml"))
            .unwrap()
            .parse()
            .unwrap();
        let package = manifest["package"].as_table().unwrap();
        for field in [
            "description",
            "license",
            "rust-version",
            "keywords",
            "categories",
        ] {
            assert!(package.contains_key(field), "{name} has no {field}");
        }
        let readme = fs::read_to_string(path.join("README.md")).unwrap();
        for feature in manifest
            .get("features")
            .and_then(toml::Value::as_table)
            .into_iter()
            .flat_map(toml::Table::keys)
        {
            assert!(
                feature == "default" || readme.contains(&format!("`{feature}`")),
                "{name}: the README does not document the feature `{feature}`"
            );
        }
    }
}

/// `test-util` lets a program pause tokio's clock, and adds a check to every read of the clock.
#[test]
fn raftkv_is_built_for_production_without_tokios_test_features() {
    let mut cargo = std::process::Command::new(env!("CARGO"));
    cargo.args("tree --offline --locked --package raftkv --edges normal --prefix none".split(' '));
    let output = cargo
        .args(["--format", "{p} {f}"])
        .current_dir(root())
        .output()
        .unwrap();
    let tree = mpcal_tests::text(&output);
    let tokio = tree
        .lines()
        .find(|line| line.starts_with("tokio v"))
        .unwrap_or_else(|| panic!("{tree}"));
    assert!(
        tokio.contains("rt-multi-thread") && !tokio.contains("test-util"),
        "{tokio}"
    );
}

/// Users judge the project by its generated code, so that code must stay short.
#[test]
fn generated_lock_service_is_short() {
    let text = fs::read_to_string(root().join("tests/snapshots/locksvc.rs")).unwrap();
    let count_between = |start: &str, end: &str| {
        let part = &text[text.find(start).unwrap()..text.find(end).unwrap()];
        part.lines().count()
    };

    let environment = count_between("pub mod in_memory", "pub use in_memory");
    let interface = count_between("pub fn deployment()", "/// `Server == 0`");
    let wiring = interface + count_between("struct InitialValues", "pub use model::*");
    let counts = [
        text.lines().count() - environment - wiring,
        environment,
        wiring,
    ];
    assert!(
        counts[0] <= 375 && counts[1] <= 160 && counts[2] <= 215,
        "the model, its environment and its deployment have {counts:?} lines"
    );
}

/// A snapshot that is blessed on one machine must match on any other.
#[test]
fn snapshots_contain_no_absolute_paths() {
    let blessed = [
        ("tests/macros/tests/ui", "stderr"),
        ("tests/fixtures/errors", "txt"),
        ("tests/snapshots", "rs"),
    ];
    for path in blessed
        .iter()
        .flat_map(|(folder, extension)| files(&root().join(folder), extension))
    {
        let text = fs::read_to_string(&path).unwrap();
        let is_absolute_path = |word: &&str| {
            word.starts_with('/') && word.matches('/').count() > 2 && !word.starts_with("//")
        };
        let absolute_path = text
            .split_whitespace()
            .filter(is_absolute_path)
            .find(|word| !word.starts_with("/no/such/"));
        assert!(
            absolute_path.is_none(),
            "{} contains the absolute path {}",
            name(&path),
            absolute_path.unwrap_or_default()
        );
    }
}
