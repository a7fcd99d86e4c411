//! Tests of build scripts whose models import from path, Git and registry dependencies.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::{Crate, model, module, scratch, stderr};

/// Writes the crate `the-lib`, whose macro `Set` assigns `value`.
fn write_library(directory: &Path, value: u32) {
    fs::create_dir_all(directory.join("src")).unwrap();
    let block = "EXTENDS Base\n(* --mpcal L { macro Set(x) { x := Value; } } *)";
    for (file, text) in [
        (
            "Cargo.toml",
            "[package]\nname = \"the-lib\"\nversion = \"1.0.0\"\nedition = \"2021\"\n",
        ),
        ("src/lib.rs", ""),
        (".cargo-checksum.json", r#"{"files":{}}"#),
        ("L.tla", &module("L", block)),
        ("Base.tla", &module("Base", &format!("Value == {value}"))),
    ] {
        if fs::read_to_string(directory.join(file)).ok().as_deref() != Some(text) {
            fs::write(directory.join(file), text).unwrap();
        }
    }
}

fn run(program: &str, arguments: &str, directory: &Path) -> String {
    let output = Command::new(program)
        .args(arguments.split(' '))
        .current_dir(directory)
        .env("CARGO_HOME", directory.join("home"))
        .env("CARGO_TARGET_DIR", directory.join("target"))
        .env_remove("CARGO_NET_OFFLINE")
        .output()
        .unwrap();
    assert!(output.status.success(), "{arguments}: {}", stderr(&output));
    String::from_utf8(output.stdout).unwrap()
}

/// Creates a crate whose model imports from `renamed`. Also returns a function that sets the keys of that dependency.
fn importer(name: &str) -> (Crate, impl Fn(&str) + use<>) {
    let krate = Crate::with_script(name);
    let text =
        model("", "a: Set(x);").replace("archetype", "import Set from renamed::L; archetype");
    krate.write("M.tla", text);

    let path = krate.0.join("Cargo.toml");
    let manifest = fs::read_to_string(&path).unwrap();
    let depend = move |keys: &str| {
        let table = format!("[dependencies]\nrenamed = {{ package = \"the-lib\", {keys} }}\n");
        fs::write(&path, format!("{manifest}{table}")).unwrap();
    };
    (krate, depend)
}

#[test]
fn a_build_script_imports_from_paths_and_registries() {
    let (krate, depend) = importer("importer");
    krate.assert_fails("`renamed` is not a dependency");

    depend("path = \"beside\"");
    for value in [7001, 7002] {
        write_library(&krate.0.join("beside"), value);
        assert!(krate.generated().contains(&value.to_string()));
    }
    krate.assert_fresh();

    write_library(&krate.0.join("vendor/the-lib"), 7003);
    fs::create_dir(krate.0.join(".cargo")).unwrap();
    krate.write(
        ".cargo/config.toml",
        "source.crates-io.replace-with = \"local\"\nsource.local.directory = \"vendor\"\n",
    );
    depend("version = \"1\"");
    assert!(krate.generated().contains("7003"));
    krate.assert_fresh();

    let announcing = krate.0.join("vendor/announcing");
    write_library(&announcing, 0);
    write_library(&announcing.join("models"), 7005);
    let script = r#"fn main() { println!("cargo::metadata=models={}/models", env!("CARGO_MANIFEST_DIR")); }"#;
    fs::write(announcing.join("build.rs"), script).unwrap();
    fs::write(
        announcing.join("Cargo.toml"),
        "[package]\nname = \"the-lib\"\nversion = \"2.0.0\"\nlinks = \"the-lib\"\n",
    )
    .unwrap();
    depend("version = \"2\"");
    assert!(krate.generated().contains("7005"));
}

#[test]
fn a_vendored_crate_imports_from_its_own_dependency() {
    let workspace = scratch("vendored-importer");
    write_library(&workspace.join("vendor/the-lib"), 7006);

    let package = |name: &str, dependency: &str| {
        format!("[package]\nname = \"{name}\"\nversion = \"1.0.0\"\n[dependencies]\n{dependency}\n")
    };
    let renamed = "renamed = { package = \"the-lib\", version = \"1\" }";
    let source = "source.crates-io.replace-with = \"local\"\nsource.local.directory = \"vendor\"\n";
    let importing =
        model("", "a: Set(x);").replace("archetype", "import Set from renamed::L; archetype");
    for (file, text) in [
        ("Cargo.toml", "[workspace]\nmembers = [\"app\"]\n"),
        (".cargo/config.toml", source),
        ("app/Cargo.toml", &package("app", "gate = \"1\"")),
        ("app/src/lib.rs", ""),
        ("vendor/gate/Cargo.toml", &package("gate", renamed)),
        ("vendor/gate/src/lib.rs", ""),
        ("vendor/gate/.cargo-checksum.json", r#"{"files":{}}"#),
        ("vendor/gate/M.tla", &importing),
    ] {
        let path = workspace.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    run(env!("CARGO"), "generate-lockfile --offline", &workspace);

    let compiled = mpcal_build::Config::new().compile_file(workspace.join("vendor/gate/M.tla"));
    assert!(compiled.unwrap().rust.contains("7006"));
}

#[test]
#[ignore = "needs git: cargo xtask test --all"]
fn a_build_script_imports_from_git() {
    let (krate, depend) = importer("git_importer");
    let repository = scratch("importer-repository");
    write_library(&repository.join("nested"), 7004);
    for arguments in [
        "init",
        "add .",
        "-c user.name=a -c user.email=a@example.org commit --no-gpg-sign -m a",
    ] {
        run("git", arguments, &repository);
    }

    // Cargo's resolved graph has an optional dependency only with `--all-features`.
    for is_optional in [false, true] {
        depend(&format!(
            "git = 'file://{}', optional = {is_optional}",
            repository.display()
        ));
        run(env!("CARGO"), "fetch", &krate.0);
        assert!(run(env!("CARGO"), "run --offline --all-features", &krate.0).contains("7004"));
    }
}
