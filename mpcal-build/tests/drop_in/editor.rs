//! Tests of the checker in the place of Java, as the TLA+ extension for VS Code starts it.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

use crate::project::Project;

/// Returns a project in which `home` is a Java installation whose launcher is the checker.
fn project() -> Project {
    let project = super::project("SPECIFICATION Spec");
    fs::create_dir_all(project.path("home/bin")).unwrap();
    symlink(
        env!("CARGO_BIN_EXE_mpcal-build"),
        project.path("home/bin/java"),
    )
    .unwrap();
    project
}

#[test]
fn an_executable_called_java_takes_over_only_tlc() {
    let project = project();
    let run = |arguments: &str| {
        let mut java = Command::new(project.path("home/bin/java"));
        java.env("JAVA_HOME", project.path("home"))
            .env("PATH", project.path(""))
            .current_dir(project.path(""));
        let output = java.args(arguments.split(' ')).output().unwrap();
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap()
    };
    assert!(run("-version").contains("version \"11\""));
    assert!(run("pcal.trans T").contains("needs Java"));

    symlink("/bin/echo", project.path("java")).unwrap();
    assert!(
        run("-cp tools.jar tlc2.TLC T.tla -tool -fp 7 -dumptrace tlc t.tlc -coverage 1")
            .contains("STARTMSG 2193")
    );
    for other in ["pcal.trans T", "tlc2.TLC -debugger T"] {
        assert_eq!(run(other).trim_end(), other);
    }
}

#[test]
#[ignore = "needs VSCODE_TLAPLUS_CHECKOUT and npm: cargo xtask corpus"]
fn the_vscode_extension_runs_and_understands_the_checker() {
    let checkout = std::env::var_os("VSCODE_TLAPLUS_CHECKOUT").expect("VSCODE_TLAPLUS_CHECKOUT");
    let project = project();
    fs::write(project.path("editor.cjs"), include_str!("editor.cjs")).unwrap();

    for command in [
        Command::new("npm").args([
            "install",
            "--prefix",
            ".",
            "--no-audit",
            "typescript@5",
            "moment@2",
        ]),
        Command::new("node").arg("editor.cjs").arg(checkout),
    ] {
        let output = command.current_dir(project.path("")).output().unwrap();
        assert!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
    }
}
