//! Tests of the book and the README: code samples come from compiled sources, commands print the output shown, links
//! resolve, and indexes are complete.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use mpcal_compiler::diagnostic::Code;
use mpcal_runtime::NodeConfig;
use mpcal_test_support::CommandExt;
use mpcal_tests::document::{CodeBlock, Document};
use mpcal_tests::{Tools, check_blessed, files, fixtures, mpcal_build, root, transcript};

/// Returns the chapters of the book, in the order of its table of contents.
fn chapters() -> Vec<Document> {
    let contents = Document::read(root().join("docs/SUMMARY.md"));
    contents
        .links()
        .into_iter()
        .map(|link| Document::read(root().join("docs").join(link)))
        .collect()
}

/// Returns the documents whose code blocks are tested: the README and the chapters.
fn documents() -> impl Iterator<Item = Document> {
    [Document::read(root().join("README.md"))]
        .into_iter()
        .chain(chapters())
}

#[test]
fn every_chapter_is_in_the_table_of_contents() {
    let listed: BTreeSet<PathBuf> = chapters().into_iter().map(|chapter| chapter.path).collect();
    for path in files(&root().join("docs"), "md") {
        assert!(
            path.ends_with("SUMMARY.md") || listed.contains(&path),
            "docs/SUMMARY.md lacks {}",
            path.display()
        );
    }
}

/// Recursively collects the files with `extension`. Skips build output and files that are deliberately invalid or
/// frozen.
fn collect_files(directory: &Path, extension: &str, paths: &mut Vec<PathBuf>) {
    const EXCLUDED: [&str; 11] = [
        "target",
        "ui",
        "errors",
        "node_modules",
        ".git",
        "8b4ce3d",
        "b166118",
        "13e1d832",
        "c482939a",
        "fe91360a",
        "a6a99fdd",
    ];
    for entry in fs::read_dir(directory)
        .expect("the directory is readable")
        .flatten()
    {
        let path = entry.path();
        if path.is_dir() && !EXCLUDED.iter().any(|name| path.ends_with(name)) {
            collect_files(&path, extension, paths);
        } else if path.extension().is_some_and(|e| e == extension) {
            paths.push(path);
        }
    }
}

/// Collapses whitespace and removes doc comment markers, so that a sample can also match a doctest.
fn normalize_whitespace(text: &str) -> String {
    let words = text
        .split_whitespace()
        .filter(|word| !matches!(*word, "///" | "//!"));
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the normalized text of every source file in the repository that has `extension`.
fn sources(extension: &str) -> Vec<String> {
    let mut paths = Vec::new();
    collect_files(&root(), extension, &mut paths);
    paths
        .iter()
        .map(|path| {
            normalize_whitespace(&String::from_utf8_lossy(
                &fs::read(path).expect("the file is readable"),
            ))
        })
        .collect()
}

/// Returns `true` if `block` is an excerpt of `source`. A line that contains only `…` marks omitted text.
fn is_excerpt_of(block: &CodeBlock<'_>, source: &str) -> bool {
    let is_gap = |line: &str| line.trim_start_matches(['/', '\\', '*', ' ']).trim() == "…";
    let lines: Vec<&str> = block.text.lines().collect();
    let mut parts = lines
        .split(|line| is_gap(line))
        .map(|part| normalize_whitespace(&part.join("\n")));
    parts
        .try_fold(source, |rest, part| {
            rest.split_once(&part).map(|(_, rest)| rest)
        })
        .is_some()
}

#[test]
fn code_samples_come_from_compiled_sources() {
    // Samples may also come from the `mpcal-build init` template and from the code generated for its model.
    let template = root().join("mpcal-build/src/cli/init");
    let compiled = mpcal_build::Config::new()
        .compile_file(template.join("counter.tla"))
        .expect("the template's model compiles")
        .rust;
    let mut rust = sources("rs");
    let written = ["main.rs.txt", "simulated.rs.txt", "dqueue.rs.txt"]
        .map(|file| Document::read(template.join(file)).text);
    rust.extend(
        written
            .iter()
            .chain([&compiled])
            .map(|text| normalize_whitespace(text)),
    );
    let models = sources("tla");
    let configurations = sources("cfg");
    let units = sources("service");
    let manifests = sources("yaml");
    let scripts = sources("sh");
    let mut failures = String::new();
    for document in documents() {
        for block in document.blocks() {
            let found = match block.language {
                // The document's commands use this file.
                _ if block.file.is_some() => true,
                "rust" => rust.iter().any(|source| is_excerpt_of(&block, source)),
                "tla" => models.iter().any(|source| is_excerpt_of(&block, source)),
                "cfg" => configurations
                    .iter()
                    .any(|source| is_excerpt_of(&block, source)),
                "toml" if block.text.contains("[[mailbox]]") => {
                    NodeConfig::<i64>::parse(block.text, "node.toml")
                        .map_err(|e| println!("{e}"))
                        .is_ok()
                }
                "ini" => units.iter().any(|source| is_excerpt_of(&block, source)),
                "sh" => scripts.iter().any(|source| is_excerpt_of(&block, source)),
                "yaml" => manifests.iter().any(|source| is_excerpt_of(&block, source)),
                "toml" => block.text.parse::<toml::Table>().is_ok(),
                // `documented_commands_print_the_output_shown` runs these.
                "console" => true,
                // Generated or checked by the tests in `reference.rs`.
                "help" | "ebnf" => true,
                // The reports in this generated index are copied from the fixtures.
                "text" if document.path.ends_with("diagnostics.md") => true,
                // Any other message must occur in a Rust file, such as a test that expects it.
                "text" => rust.iter().any(|source| is_excerpt_of(&block, source)),
                _ => false,
            };
            if !found {
                failures += &format!(
                    "{}:{}: {}\n",
                    document.path.display(),
                    block.line,
                    block.text
                );
            }
        }
    }
    assert!(
        failures.is_empty(),
        "these code samples occur in no source file, so they are untested:\n{failures}"
    );
}

/// Replaces the tutorial's ports, which another program may be using.
#[cfg(unix)]
fn with_free_ports(mut document: Document) -> Document {
    for port in 7100..=7104 {
        let address = format!("127.0.0.1:{port}");
        if document.text.contains(&address) {
            let free = mpcal_test_support::free_address().to_string();
            document.text = document.text.replace(&address, &free);

            // The name of a replica's directory contains its address.
            let in_path = |address: &str| address.replace(':', "_");
            document.text = document.text.replace(&in_path(&address), &in_path(&free));
        }
    }
    document
}

/// Returns `true` for raftkv's pages, whose commands need `etcdctl` and a cluster. raftkv's own tests run the session in
/// `raftkv-api.md`.
#[cfg(unix)]
fn needs_raftkv(document: &Document) -> bool {
    let name = document.path.file_name().unwrap_or_default();
    name.to_string_lossy().starts_with("raftkv")
}

#[cfg(unix)]
fn documented_commands_print_the_output_shown(tools: Option<&Tools>) {
    let command = mpcal_tests::mpcal_build_path();
    let first = env!("CARGO_BIN_EXE_first");
    let failures: Vec<_> = documents()
        .filter(|document| !needs_raftkv(document))
        .map(with_free_ports)
        .flat_map(|d| transcript::run(&d, command.as_ref(), first.as_ref(), tools.is_some()))
        .collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
#[cfg(unix)]
mpcal_tests::test_with_tlc!(documented_commands_print_the_output_shown);

/// Most `cargo` commands in the docs are not run, so check at least that their packages, tests and benchmarks exist.
#[test]
fn documented_cargo_targets_exist() {
    for document in documents() {
        for call in document
            .commands()
            .into_iter()
            .filter(|call| call.command.starts_with("cargo "))
        {
            let words: Vec<_> = call
                .command
                .split_whitespace()
                .take_while(|word| *word != "--")
                .collect();
            for pair in words.windows(2) {
                let candidates: &[String] = match pair[0] {
                    "-p" | "--package" if pair[1] == "mpcal-tests" => continue,
                    "-p" | "--package" | "--path" => {
                        &[pair[1].to_owned(), format!("examples/{}", pair[1])]
                    }
                    "--test" => &[format!("mpcal-runtime/tests/{}", pair[1])],
                    "--bench" => &[format!("tests/benches/{}.rs", pair[1])],
                    _ => continue,
                };
                let found = candidates
                    .iter()
                    .any(|candidate| root().join(candidate).exists());
                assert!(
                    found,
                    "{}:{}: there is no `{}`",
                    document.path.display(),
                    call.line,
                    pair[1]
                );
            }
        }
    }
}

/// Links in the book must also stay inside `docs`, because the book is read outside the repository too.
#[test]
fn links_resolve() {
    let mut paths = Vec::new();
    collect_files(&root(), "md", &mut paths);
    let mut broken = String::new();
    for document in paths.iter().map(Document::read) {
        let in_book = document
            .path
            .parent()
            .is_some_and(|parent| parent == root().join("docs"));
        for link in document
            .links()
            .into_iter()
            .filter(|link| !link.contains("://"))
        {
            let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = match path {
                "" => document.path.clone(),
                path => document.path.with_file_name(path),
            };
            let has_anchor = || {
                anchor.is_empty()
                    || Document::read(&target)
                        .anchors()
                        .iter()
                        .any(|a| a == anchor)
            };
            if !target.exists() || in_book && path.contains("..") || !has_anchor() {
                broken += &format!("{}: {link}\n", document.path.display());
            }
        }
    }
    assert!(broken.is_empty(), "{broken}");
}

/// `docs/diagnostics.md` is generated from the output of `mpcal-build explain` and each code's fixture report.
#[test]
fn diagnostics_index_is_up_to_date() {
    let mut text =
        "# All diagnostics\n\nThis is what `mpcal-build explain CODE` says, with an example of each report. Warnings \
                    can be made errors:\n`--deny CODE`, or `Config::deny` in a build script.\n"
            .to_owned();
    let explain = |arguments: &[&str]| {
        let output = mpcal_build("explain").args(arguments).run();
        String::from_utf8(output.stdout).expect("the output is UTF-8")
    };
    for code in explain(&[]).lines() {
        text += &format!("\n## {code}\n\n{}", explain(&[code]));
        let report = fixtures("errors").join(format!("{code}.txt"));
        if let Ok(report) = fs::read_to_string(report) {
            let first = report.split("\n\n").next().unwrap_or_default().lines();
            // Strip the fixture's `\* error:` and `\* warning:` annotations.
            let lines = first.map(|line| line.split(" \\* error: ").next().unwrap_or_default());
            let lines = lines.map(|line| {
                line.split(" \\* warning: ")
                    .next()
                    .unwrap_or_default()
                    .trim_end()
            });
            text += &format!("\n```text\n{}\n```\n", lines.collect::<Vec<_>>().join("\n"));
        }
    }
    text += &strict_section();
    check_blessed(&root().join("docs/diagnostics.md"), &text);
}

/// Returns the section of `docs/diagnostics.md` that lists the members of the group `strict`.
fn strict_section() -> String {
    let members = code_list("mpcal-build/src/build_script/deny.rs", "STRICT_CODES");
    format!(
        "\n## strict\n\n`strict` is not a code but a group, which `--deny` and `Config::deny` accept. It has the \
         warnings that most often point to a mistake in the model.\n\n{members}\n"
    )
}

/// Returns a list of links to the codes in the constant `name` of `file`. The constant is private, so this reads its text.
fn code_list(file: &str, name: &str) -> String {
    let source = fs::read_to_string(root().join(file)).expect("the file exists");
    let (_, rest) = source
        .split_once(&format!("const {name}: &[Code] = &["))
        .expect("the file defines the constant");
    let (list, _) = rest.split_once("];").expect("the list ends");

    let is_listed = |code: &&Code| list.contains(&format!("Code::{code:?},"));
    let codes = Code::ALL.iter().filter(is_listed);
    let items: Vec<_> = codes.map(|code| format!("* [`{code}`](#{code})")).collect();
    items.join("\n")
}
