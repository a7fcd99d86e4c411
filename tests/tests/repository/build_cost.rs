//! Bounds on the work of building the tutorial's crate. They count crates and instructions, because times vary.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use mpcal_tests::document::Document;
use mpcal_tests::scratch::Scratch;
use mpcal_tests::{root, text};

/// The number of crates that the tutorial's crate depends on.
const MAX_CRATES: usize = 97;

/// The number of LLVM instructions in the tutorial's crate without optimization, plus a tenth. The workspace's runtime has
/// the feature `replicas`, so the count includes the relays that the tutorial's last step adds.
const MAX_INSTRUCTIONS: usize = 147_000;

/// Returns the first version of the file `name` that the tutorial creates.
fn tutorial_file(name: &str) -> String {
    let tutorial = Document::read(root().join("docs/first-steps.md"));
    let blocks = tutorial.blocks();
    let block = blocks.iter().find(|block| block.file == Some(name));
    block
        .expect("the tutorial creates the file")
        .text
        .to_owned()
}

/// Returns the distinct lines of `cargo tree` for the tutorial's crate, with further `dependencies`.
fn tree(dependencies: &str, arguments: &str) -> BTreeSet<String> {
    let checkout = root().display().to_string().replace('\\', "/");
    let manifest = tutorial_file("Cargo.toml")
        .replace("../mpcal/", &format!("{checkout}/"))
        .replace("[dependencies]", &format!("[dependencies]\n{dependencies}"));

    let directory = tempfile::tempdir().unwrap();
    let package = directory.path();
    fs::write(package.join("Cargo.toml"), manifest + "\n[workspace]\n").unwrap();
    fs::copy(root().join("Cargo.lock"), package.join("Cargo.lock")).unwrap();
    fs::create_dir(package.join("src")).unwrap();
    fs::write(package.join("src/main.rs"), "").unwrap();

    let output = Command::new(env!("CARGO"))
        .args(["tree", "--offline", "--prefix=none"])
        .args(arguments.split(' '))
        .current_dir(package)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text(&output));

    let lines = String::from_utf8(output.stdout).unwrap();
    let crates = lines.lines().filter(|line| !line.starts_with("orders "));
    crates.map(|line| line.replace(" (*)", "")).collect()
}

#[test]
fn a_node_needs_few_crates() {
    let crates = tree("", "--edges=normal,build");
    assert!(crates.len() <= MAX_CRATES, "{}: {crates:#?}", crates.len());
}

/// Otherwise `cargo build` and `cargo check` each compile the compiler; see its `Cargo.toml`.
#[test]
fn the_compiler_shares_no_build_with_the_program() {
    let popular = "clap = \"4\"\nfnv = \"1\"\nunicode-width = \"0.2\"";
    let of_program = tree(popular, "--edges=normal,no-proc-macro --format={p}:{f}");
    let of_compiler = tree(
        popular,
        "--edges=normal,build --format={p}:{f} --package=mpcal-compiler",
    );
    assert!(of_program.len() > 10 && of_compiler.len() > 10);

    let shared: Vec<_> = of_program.intersection(&of_compiler).collect();
    assert!(shared.is_empty(), "{shared:#?}");
}

/// If this fails, a generic function of the runtime has grown. Move its body to a function without type parameters.
#[test]
fn a_program_compiles_little_of_the_runtime() {
    let directory = tempfile::tempdir().unwrap();
    for name in ["orders.tla", "orders.cfg"] {
        fs::write(directory.path().join(name), tutorial_file(name)).unwrap();
    }
    let compiled = mpcal_build::Config::new().compile_file(directory.path().join("orders.tla"));

    let include = "mpcal_runtime::include_model!(\"orders\");";
    let main = tutorial_file("src/main.rs");
    assert!(main.contains(include));
    let scratch = Scratch::new(env!("CARGO_TARGET_TMPDIR"), "build-cost");
    scratch.write(
        "src/main.rs",
        &main.replace(include, &compiled.unwrap().rust),
    );

    let ir = scratch.llvm_ir();
    let is_instruction = |line: &&str| line.starts_with("  ") && !line.starts_with("   ");
    let count = ir.lines().filter(is_instruction).count();
    assert!(
        (10_000..=MAX_INSTRUCTIONS).contains(&count),
        "{count} instructions"
    );
}
