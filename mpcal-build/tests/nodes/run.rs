//! A model's node program, and a run of it with one operating-system process for each node.
//!
//! The programs are the files in `programs`. rustc links them to the runtime that cargo has built for this test.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};
use std::{env, thread};

use mpcal_test_support::{CommandExt, OutputExt, Process, free_port, mpcal_build};
use tempfile::TempDir;

/// The time within which a node must print what a test waits for.
const LIMIT: Duration = Duration::from_secs(30);

/// A directory with models, the program that binds them, and its running nodes.
pub(crate) struct Run {
    /// The nodes are killed before their directory is deleted.
    nodes: Vec<(String, Process)>,
    directory: TempDir,
}

impl Run {
    pub(crate) fn new() -> Self {
        let run = Self {
            nodes: Vec::new(),
            directory: tempfile::tempdir().expect("a directory can be made"),
        };
        fs::create_dir(run.path("steps")).expect("a directory can be made");
        run
    }

    fn path(&self, file: &str) -> PathBuf {
        self.directory.path().join(file)
    }

    pub(crate) fn write(&self, file: &str, text: &str) {
        fs::write(self.path(file), text).expect("a file can be written");
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).expect("a file can be read")
    }

    /// Compiles the model `name` to Rust, with a configuration that has the given `entries`.
    pub(crate) fn add_model(&self, name: &str, text: &str, entries: &str) {
        self.write(&format!("{name}.tla"), text);
        self.write_configuration(name, entries);
        self.compile(name);
    }

    /// Runs `mpcal-build`, and returns its exit code and its whole output.
    pub(crate) fn mpcal(&self, arguments: &str) -> (Option<i32>, String) {
        mpcal_build(arguments)
            .run_in(&self.directory)
            .code_and_text()
    }

    /// Compiles the model `name`, which is in the directory already, to Rust.
    pub(crate) fn compile(&self, name: &str) {
        let compiled = mpcal_build::Config::new()
            .deployment(true)
            .compile_file(self.path(&format!("{name}.tla")))
            .unwrap_or_else(|error| panic!("{error}"));
        self.write(&format!("{name}.rs"), &compiled.rust);
    }

    pub(crate) fn write_configuration(&self, name: &str, entries: &str) {
        let common = "SPECIFICATION Spec\nCONSTANT defaultInitValue = defaultInitValue";
        self.write(&format!("{name}.cfg"), &format!("{common}\n{entries}\n"));
    }

    /// Builds the file `name` of `programs`.
    pub(crate) fn build(&self, name: &str) {
        let programs = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/nodes/programs");
        let runtime = runtime_library();

        Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()))
            .arg(programs.join(format!("{name}.rs")))
            .args(["--edition=2021", "--deny=warnings", "-o", "node"])
            .arg(format!("--extern=mpcal_runtime={}", runtime.display()))
            .arg(mpcal_test_support::dependencies_argument())
            .env("OUT_DIR", self.directory.path())
            .run_in(&self.directory)
            .assert_success();
    }

    /// Writes a cluster file with the given `tables`, and with a node for each name and list of process ids.
    pub(crate) fn write_cluster(&self, file: &str, tables: &str, nodes: &[(&str, &str)]) {
        let mut text = format!("drain = \"200ms\"\n{tables}\n");
        for (name, ids) in nodes {
            let address = format!("127.0.0.1:{}", free_port());
            text += &format!(
                "[[node]]\nname = \"{name}\"\naddress = \"{address}\"\nprocesses = [{ids}]\n"
            );
        }
        self.write(file, &text);
    }

    fn command(&self, node: &str) -> Command {
        let mut command = Command::new(self.path("node"));
        command
            .args(["--cluster", "cluster.toml", "--node", node])
            .env("MPCAL_STEP_LOG", "steps")
            .current_dir(&self.directory)
            .stdin(Stdio::null());
        command
    }

    /// Runs `node` until it exits.
    pub(crate) fn output(&self, node: &str) -> Output {
        self.command(node).run()
    }

    /// Starts `node`, and waits until it is ready.
    pub(crate) fn start(&mut self, node: &str) {
        self.spawn(node);
        self.expect(node, "ready");
    }

    fn spawn(&mut self, node: &str) {
        let log = File::create(self.path(&format!("{node}.log"))).expect("a file can be made");
        let errors = log.try_clone().expect("a file can be shared");
        let process = self.command(node).stdout(log).stderr(errors).start();
        self.nodes.push((node.to_owned(), process));
    }

    /// Returns all that `node` has printed.
    pub(crate) fn log(&self, node: &str) -> String {
        self.read(&format!("{node}.log"))
    }

    fn logs(&self) -> String {
        let log = |(node, _): &(String, _)| format!("--- {node}\n{}", self.log(node));
        self.nodes.iter().map(log).collect()
    }

    /// Waits until `node` has printed `text`.
    pub(crate) fn expect(&self, node: &str, text: &str) {
        let start = Instant::now();
        while !self.log(node).contains(text) {
            let logs = self.logs();
            let may_print = start.elapsed() < LIMIT && !logs.contains("\nerror:");
            assert!(
                may_print || self.log(node).contains(text),
                "`{node}` does not print {text:?}\n{logs}"
            );
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Sends the signal `name` to `node`.
    pub(crate) fn signal(&self, node: &str, name: &str) {
        let mut nodes = self.nodes.iter();
        let (_, process) = nodes
            .find(|(it, _)| it == node)
            .expect("the node was started");
        process.signal(name);
    }

    /// Waits until all processes of `node` have terminated.
    pub(crate) fn join(&mut self, node: &str) {
        let mut nodes = self.nodes.iter_mut();
        let (_, process) = nodes
            .find(|(it, _)| it == node)
            .expect("the node was started");
        let has_exited = process.wait_within(LIMIT).is_some();
        assert!(has_exited, "`{node}` does not exit\n{}", self.logs());
    }

    /// Stops the nodes that still run, and asserts that none has failed.
    pub(crate) fn stop(&mut self) {
        for (_, process) in &mut self.nodes {
            if process.wait_within(Duration::ZERO).is_none() {
                process.signal("TERM");
            }
        }

        let exits = self
            .nodes
            .iter_mut()
            .map(|(_, process)| process.wait_within(LIMIT));
        let exits: Vec<_> = exits.collect();
        let has_succeeded = exits.iter().all(|exit| exit.is_some_and(|it| it.success()));
        assert!(has_succeeded, "{exits:?}\n{}", self.logs());
    }

    /// Asserts that the recorded steps are a behaviour of the model that the `arguments` of `trace check` name.
    pub(crate) fn assert_valid_trace(&self, arguments: &str) {
        let output = mpcal_build(&format!("trace check {arguments} steps")).run_in(&self.directory);
        println!("{}", output.assert_exit(0, "the trace is valid"));
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        if thread::panicking() {
            self.directory.disable_cleanup(true);
            println!("the run is kept in {}", self.directory.path().display());
        }
    }
}

/// Returns the newest build of the runtime with the feature `deploy`, which is no older than the one in this test.
fn runtime_library() -> PathBuf {
    let has_deploy = |library: &PathBuf| {
        let name = library.file_name().unwrap().to_str().unwrap();
        let dep_info = library
            .with_file_name(&name["lib".len()..])
            .with_extension("d");
        fs::read_to_string(dep_info).is_ok_and(|sources| sources.contains("deploy/program.rs"))
    };

    let builds = mpcal_test_support::library_builds("mpcal-runtime");
    let newest = builds.into_iter().find(has_deploy);
    newest.expect("mpcal-build depends on the runtime")
}
