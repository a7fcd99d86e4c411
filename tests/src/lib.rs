//! Support code for the cross-crate tests: fixtures, random input generators, test systems and a wrapper for the TLA+
//! tools.

pub mod answers;
pub mod checkers;
pub mod courier;
pub mod document;
pub mod expressions;
pub mod fixture;
pub mod fuzz;
pub mod generate;
pub mod ledger;
pub mod page;
pub mod pair;
pub mod plain;
pub mod programs;
pub mod recorded;
pub mod replica;
pub mod scratch;
pub mod states;
pub mod tier;
pub mod transcript;
pub mod twice;
pub mod world;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

pub use mpcal_test_support::text;
use mpcal_test_support::{CommandExt, command, executable, java};

use answers::TlcCacheEntry;
use states::States;

/// Returns the root directory of the repository.
#[must_use]
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Returns the path of this package's build of `mpcal-build`, which `cargo test -p mpcal-tests` keeps current.
#[must_use]
pub fn mpcal_build_path() -> PathBuf {
    executable("mpcal")
}

/// Returns a command that runs `mpcal-build` with the whitespace-separated `arguments`.
#[must_use]
pub fn mpcal_build(arguments: &str) -> Command {
    command(mpcal_build_path(), arguments)
}

/// Returns the directory of an example as release 0.1.1 had it. Its model defines its own mapping macros.
#[must_use]
pub fn released_example(name: &str) -> PathBuf {
    root().join("tests/compat/b166118/models").join(name)
}

/// Returns the path of `name` in `tests/fixtures`.
#[must_use]
pub fn fixtures(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("fixtures")
        .join(name)
}

/// Returns the paths of the examples' models, sorted by example.
///
/// # Panics
/// If there are no models.
#[must_use]
pub fn examples() -> Vec<PathBuf> {
    let models: Vec<PathBuf> = example_directories()
        .iter()
        .flat_map(|directory| models(directory))
        .collect();
    assert!(!models.is_empty(), "there are no examples");
    models
}

/// Returns the directories of the examples and of raftkv, sorted by name.
///
/// # Panics
/// If `examples` cannot be read.
#[must_use]
pub fn example_directories() -> Vec<PathBuf> {
    let entries =
        fs::read_dir(root().join("examples")).expect("the `examples` directory is readable");
    let mut directories: Vec<_> = entries
        .flatten()
        .map(|entry| entry.path())
        .chain([root().join("raftkv")])
        .collect();
    directories.sort_by(|a, b| a.file_name().cmp(&b.file_name()));
    directories
}

/// Returns the directory of an example or of raftkv.
///
/// # Panics
/// If no example has that name.
#[must_use]
pub fn example_directory(name: &str) -> PathBuf {
    example_directories()
        .into_iter()
        .find(|directory| directory.ends_with(name))
        .expect("the example exists")
}

/// Returns the example models that can run indefinitely.
///
/// This excludes the example with a seam: the messages that cross the seam are bounded for model checking. So are the
/// requests of the scheduler and of the workflow engine.
pub fn endless_examples() -> impl Iterator<Item = PathBuf> {
    examples()
        .into_iter()
        .filter(|path| !path.with_file_name("agreement.tla").is_file())
        .filter(|path| !matches!(name(path), "saga" | "scheduler"))
}

/// Returns the file name of `path` without its extension.
///
/// # Panics
/// If `path` has no file name, or the name is not UTF-8.
#[must_use]
pub fn name(path: &Path) -> &str {
    path.file_stem()
        .and_then(|name| name.to_str())
        .expect("a file has a name")
}

/// Returns the modules in `directory` that contain an `--mpcal` block, sorted. The other modules are libraries.
///
/// # Panics
/// If the directory cannot be read.
#[must_use]
#[track_caller]
pub fn models(directory: &Path) -> Vec<PathBuf> {
    let has_block =
        |path: &PathBuf| fs::read_to_string(path).is_ok_and(|text| text.contains("--mpcal"));
    files(directory, "tla")
        .into_iter()
        .filter(has_block)
        .collect()
}

/// Copies the `.tla` and `.cfg` files in `directory` to a temporary directory, where a test can edit and translate
/// them. A library that they import from mpcal-raft becomes a module beside them.
///
/// # Panics
/// If a file cannot be copied.
#[must_use]
pub fn copy_of_models(directory: &Path) -> tempfile::TempDir {
    let copy = tempfile::tempdir().expect("a directory can be made");
    for path in files(directory, "tla")
        .into_iter()
        .chain(files(directory, "cfg"))
    {
        let name = path.file_name().expect("a file has a name");
        fs::copy(&path, copy.path().join(name)).expect("the file can be copied");
    }

    for library in files(&root().join("mpcal-raft"), "tla") {
        let module = name(&library);
        let qualified = format!("mpcal_raft::{module}");
        for model in models(copy.path()) {
            let text = fs::read_to_string(&model).expect("the model can be read");
            if text.contains(&qualified) {
                fs::write(&model, text.replace(&qualified, module))
                    .expect("the model can be written");
                fs::copy(&library, model.with_file_name(format!("{module}.tla")))
                    .expect("the library can be copied");
            }
        }
    }
    copy
}

/// Returns the files in `directory` that have `extension`, sorted.
///
/// # Panics
/// If the directory cannot be read. Otherwise a test that loops over the files would pass vacuously.
#[must_use]
#[track_caller]
pub fn files(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let entries =
        fs::read_dir(directory).unwrap_or_else(|e| panic!("{}: {e}", directory.display()));
    let mut files: Vec<PathBuf> = entries
        .flatten()
        .map(|e| e.path())
        .filter(|p| p.extension().is_some_and(|e| e == extension))
        .collect();
    files.sort();
    files
}

/// Asserts that `text` equals the snapshot file at `path`. If `BLESS` is set, overwrites the snapshot instead.
#[track_caller]
pub fn check_blessed(path: &Path, text: &str) {
    if std::env::var_os("BLESS").is_some() {
        fs::write(path, text).expect("the blessed file can be written");
        return;
    }
    let blessed = fs::read_to_string(path)
        .unwrap_or_default()
        .replace("\r\n", "\n");
    assert!(
        blessed == text,
        "{} is out of date; run `cargo xtask bless` if this new text is correct:\n{text}",
        path.display()
    );
}

/// Returns the file or directory that an environment variable names.
///
/// # Panics
/// If the variable is not set or the path does not exist: a test that cannot run must not pass.
#[track_caller]
#[must_use]
pub fn required_path(variable: &str) -> PathBuf {
    let Some(path) = std::env::var_os(variable).map(PathBuf::from) else {
        panic!("this test needs {variable}, which is not set: see contributing/corpus.md");
    };
    assert!(
        path.exists(),
        "{variable} names {}, which does not exist",
        path.display()
    );
    path
}

/// Returns the number of seconds that TLC may take for one model of an outside checkout: `PUBLIC_SECONDS`, or 60.
///
/// # Panics
/// If the variable is not a number.
#[must_use]
pub fn corpus_seconds() -> u32 {
    std::env::var("PUBLIC_SECONDS").map_or(60, |seconds| {
        seconds.parse().expect("PUBLIC_SECONDS is a number")
    })
}

/// Turns a `fn(Option<&Tools>)` into a test that also checks something without TLC.
///
/// With TLC there is one test, `NAME::with_tlc`. Without TLC that one is ignored, and `NAME::without_tlc` runs the rest.
#[macro_export]
macro_rules! test_with_tlc {
    ($name:ident) => {
        mod $name {
            #[test]
            #[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
            fn with_tlc() {
                super::$name(Some(&$crate::Tools::get()));
            }

            #[test]
            #[cfg(not(tlc))]
            fn without_tlc() {
                super::$name(None);
            }
        }
    };
}

/// The TLA+ tools in the jar that `TLA2TOOLS_JAR` names.
#[derive(Clone, Debug)]
pub struct Tools {
    jar: PathBuf,
    /// JVM options that load the tools' classes from a class data sharing archive, which halves the startup time.
    classes: Vec<String>,
}

impl Tools {
    /// Returns the tools that `TLA2TOOLS_JAR` names.
    ///
    /// Mark a test that calls this with `#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]`.
    ///
    /// # Panics
    /// If the variable does not name a file.
    #[track_caller]
    #[must_use]
    pub fn get() -> Self {
        let jar = required_path("TLA2TOOLS_JAR");
        // Disable the JVM's logging, or it would warn about a stale archive on every run.
        let options = |archive: PathBuf| {
            vec![
                "-Xlog:disable".to_owned(),
                format!("-XX:SharedArchiveFile={}", archive.display()),
            ]
        };
        let classes = class_archive(&jar).map(options).unwrap_or_default();
        Self { jar, classes }
    }

    /// Returns the same tools with a further jar on the class path.
    ///
    /// # Panics
    /// If a path contains the separator of class paths.
    #[must_use]
    pub fn with_jar(self, jar: &Path) -> Self {
        let class_path =
            std::env::join_paths([self.jar.as_path(), jar]).expect("the paths form a class path");
        Self {
            jar: class_path.into(),
            ..self
        }
    }

    fn java(&self, directory: &Path, arguments: &[&str]) -> String {
        self.java_within(Duration::MAX, directory, arguments)
    }

    /// Runs Java, kills it if it takes longer than `limit`, and returns its output.
    fn java_within(&self, limit: Duration, directory: &Path, arguments: &[&str]) -> String {
        self.run_java(limit, directory, arguments).1
    }

    /// Runs TLC with one worker for at most a minute, and returns its exit code and output.
    #[must_use]
    pub fn tlc(&self, directory: &Path, arguments: &[&str]) -> (Option<i32>, String) {
        self.run_java(
            Duration::from_secs(60),
            directory,
            &[&["tlc2.TLC"], arguments].concat(),
        )
    }

    /// Runs Java and returns its exit code and output. The code is `None` if Java was killed at `limit`.
    fn run_java(
        &self,
        limit: Duration,
        directory: &Path,
        arguments: &[&str],
    ) -> (Option<i32>, String) {
        let temporary = tempfile::tempdir().expect("a directory can be made");
        if let Some(at) = arguments.iter().position(|argument| *argument == "-config") {
            remove_check_deadlock(&directory.join(arguments[at + 1]));
        }
        // By default TLC names its state directory after the second in which it starts, so concurrent runs would
        // collide.
        let states = temporary.path().join("states").display().to_string();
        let states = arguments
            .contains(&"tlc2.TLC")
            .then_some(["-metadir", &states]);
        // These runs take seconds, too short to benefit from the optimizing JIT compiler.
        let speed = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];
        let logs = ["stdout", "stderr"].map(|name| temporary.path().join(name));
        let [stdout, stderr] = logs
            .each_ref()
            .map(|log| fs::File::create(log).expect("a file can be written"));
        let mut java = java(&self.jar, temporary.path())
            .args(library().map(|path| format!("-DTLA-Library={path}")))
            .args(&self.classes)
            .args(speed)
            .args(arguments)
            .args(states.iter().flatten())
            .current_dir(directory)
            .stdout(stdout)
            .stderr(stderr)
            .start();
        let status = java.wait_within(limit).unwrap_or_else(|| java.stop());
        let read = |log: PathBuf| {
            String::from_utf8_lossy(&fs::read(log).expect("the file was written")).into_owned()
        };
        (status.code(), logs.map(read).concat())
    }

    /// Translates PlusCal to TLA+ in place with `pcal.trans`.
    ///
    /// # Panics
    /// If `pcal.trans` rejects the file.
    #[track_caller]
    pub fn translate(&self, directory: &Path, file: &str) {
        self.try_translate(directory, file)
            .unwrap_or_else(|output| panic!("{file}: {output}"));
    }

    /// Translates PlusCal to TLA+ in place with `pcal.trans`.
    ///
    /// # Errors
    /// Returns the output of `pcal.trans` if it rejects the file.
    pub fn try_translate(&self, directory: &Path, file: &str) -> Result<(), String> {
        let output = self.java(directory, &["pcal.trans", "-nocfg", file]);
        if output.contains("Translation completed") {
            Ok(())
        } else {
            Err(output)
        }
    }

    /// Runs TLC for at most `seconds` and returns its output and the states it dumped.
    ///
    /// The set of states is empty if TLC ran out of time.
    #[must_use]
    pub fn states(
        &self,
        directory: &Path,
        file: &str,
        config: &str,
        seconds: u32,
    ) -> (String, States) {
        let stop = format!("-Dtlc2.TLC.stopAfter={seconds}");
        let arguments = [
            "tlc2.TLC",
            "-deadlock",
            "-workers",
            "1",
            "-dump",
            "states.dump",
            "-config",
            config,
            file,
        ];
        let start = std::time::Instant::now();
        // TLC ignores `stopAfter` while it computes initial states or evaluates one expression.
        let limit = Duration::from_secs(u64::from(seconds) + 1);
        let mut output = self.java_within(
            limit,
            directory,
            &[&[stop.as_str()], &arguments[..]].concat(),
        );
        // If the time limit stops TLC at the last state in its queue, its output looks like that of a finished run.
        if start.elapsed().as_secs() >= seconds.into() {
            output = output.replace("No error has been found", "The time is up");
        }
        let dump = directory.join("states.dump");
        let dumped = if twice::outcome(&output) == "unfinished" {
            None
        } else {
            fs::read_to_string(&dump).ok()
        };
        let states = States::parse(&dumped.unwrap_or_default());
        let _ = fs::remove_file(dump);
        (output, states)
    }

    /// Parses a module with SANY.
    ///
    /// # Panics
    /// If SANY rejects the module.
    #[track_caller]
    pub fn parse(&self, directory: &Path, file: &str) {
        self.try_parse(directory, file)
            .unwrap_or_else(|output| panic!("{file}: {output}"));
    }

    /// Parses a module with SANY.
    ///
    /// # Errors
    /// Returns SANY's output if it rejects the module.
    pub fn try_parse(&self, directory: &Path, file: &str) -> Result<(), String> {
        let output = self.java(directory, &["tla2sany.SANY", file]);
        if output.contains("rror") || !output.contains("Semantic processing") {
            return Err(output);
        }
        Ok(())
    }

    /// Runs SANY's parser on every module in `directory`. Returns each path, with `true` if the module parses.
    ///
    /// # Panics
    /// If the results are empty or incomplete, so that a test cannot pass vacuously.
    #[track_caller]
    #[must_use]
    pub fn verdicts(&self, directory: &Path) -> Vec<(PathBuf, bool)> {
        let program = root()
            .join("tests/java/Verdicts.java")
            .canonicalize()
            .expect("the Java program exists");
        let output = self.java(
            directory,
            &[
                &program.display().to_string(),
                &directory.display().to_string(),
            ],
        );
        let lines = output
            .lines()
            .filter_map(|l| l.split_once(' ').filter(|(v, _)| matches!(*v, "ok" | "no")));
        let verdicts: Vec<_> = lines
            .map(|(verdict, path)| (PathBuf::from(path), verdict == "ok"))
            .collect();
        let complete = output
            .lines()
            .any(|l| l == format!("all {}", verdicts.len()));
        assert!(
            complete && !verdicts.is_empty(),
            "no verdicts on {}: {output}",
            directory.display()
        );
        verdicts
    }

    /// Parses each configuration in `directory` with TLC. Returns each file name with the result that
    /// `java/Configurations.java` prints for it.
    ///
    /// # Panics
    /// If the Java program does not finish.
    #[track_caller]
    #[must_use]
    pub fn configurations(&self, directory: &Path) -> Vec<(String, String)> {
        let program = root()
            .join("tests/java/Configurations.java")
            .canonicalize()
            .expect("the Java program exists");
        let output = self.java(directory, &[&program.display().to_string(), "."]);
        let lines = output.lines().filter_map(|line| {
            line.split_once(' ')
                .filter(|(name, _)| name.ends_with(".cfg"))
        });
        let readings: Vec<_> = lines
            .map(|(name, reading)| (name.to_owned(), reading.to_owned()))
            .collect();
        assert!(
            output
                .lines()
                .any(|line| line == format!("all {}", readings.len())),
            "{output}"
        );
        readings
    }

    /// Translates every algorithm in `directory` to TLA+ in place and parses the result.
    ///
    /// Returns each module's name with an error message, which is empty if the tools accept the module.
    ///
    /// # Panics
    /// If the Java program prints no results.
    #[must_use]
    pub fn accepted(&self, directory: &Path) -> Vec<(String, String)> {
        let program = root()
            .join("tests/java/Accepted.java")
            .canonicalize()
            .expect("the Java program exists");
        let output = self.java(directory, &[&program.display().to_string(), "."]);
        let verdict = |line: &str| {
            let (verdict, rest) = line.split_once(' ')?;
            let (file, why) = rest.split_once(' ').unwrap_or((rest, ""));
            let why = if verdict == "no" { why } else { "" };
            matches!(verdict, "ok" | "no")
                .then(|| (file.trim_end_matches(".tla").to_owned(), why.to_owned()))
        };
        let verdicts: Vec<_> = output.lines().filter_map(verdict).collect();
        assert!(!verdicts.is_empty(), "{output}");
        verdicts
    }

    /// Evaluates each expression with TLC. Returns its value, or `Err` with TLC's error message.
    ///
    /// The expressions may use `definitions`, and the `modules` given as a directory and a list of names.
    ///
    /// # Panics
    /// If the expressions do not form a valid module, or the jar is not TLC 2.15.
    #[must_use]
    pub fn evaluate(
        &self,
        definitions: &str,
        modules: Option<(&Path, &[&str])>,
        expressions: &[String],
    ) -> Vec<Result<String, String>> {
        let extended: String = modules
            .iter()
            .flat_map(|(_, names)| *names)
            .map(|n| format!(", {n}"))
            .collect();
        let mut text = format!(
            "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, Bags, TLC{extended}\n{definitions}VARIABLE \
             clock\nInit == clock = 0\nNext == UNCHANGED clock\n"
        );
        for (n, e) in expressions.iter().enumerate() {
            text += &format!("E_{n} == {e}\n");
        }
        let directory = tempfile::tempdir().expect("a directory can be made");
        let write = |name: &str, text: &str| {
            fs::write(directory.path().join(name), text).expect("a file can be written")
        };
        for path in modules.iter().flat_map(|(from, _)| files(from, "tla")) {
            let name = path.file_name().expect("a file has a name");
            fs::copy(&path, directory.path().join(name)).expect("a copy can be made");
        }
        write("M.tla", &(text + "====\n"));
        write("M.cfg", "INIT Init\nNEXT Next\n");
        let program = root()
            .join("tests/java/Evaluate.java")
            .canonicalize()
            .expect("the Java program exists");
        let at = directory.path().display().to_string();
        let output = self.java(
            directory.path(),
            &[&program.display().to_string(), &at, "M"],
        );
        expect_tlc_2_15(&output);
        let mut results: Vec<_> = expressions.iter().map(|_| Err(String::new())).collect();
        let mut count = 0;
        for line in output.lines().filter_map(|l| l.strip_prefix("E_")) {
            let (number, rest) = line
                .split_once(' ')
                .expect("a result follows the expression's index");
            let at: usize = number.parse().expect("the expression's index is a number");
            count += 1;
            results[at] = match rest.split_once(' ') {
                Some(("=", value)) => Ok(value.to_owned()),
                _ => Err(rest.trim_start_matches("! ").to_owned()),
            };
        }
        assert!(count == expressions.len(), "{output}");
        results
    }

    /// Translates every algorithm in `directory` in place and explores it with TLC, using the configuration `all.cfg`.
    ///
    /// Returns a summary of the states for each module name, or an error message. The message is `limit` if there are
    /// too many states, and starts with `pcal.trans: ` if the translation fails.
    ///
    /// # Panics
    /// If the jar is not TLC 2.15.
    #[must_use]
    pub fn sizes(&self, directory: &Path) -> BTreeMap<String, Result<StateSummary, String>> {
        let program = root()
            .join("tests/java/Evaluate.java")
            .canonicalize()
            .expect("the Java program exists");
        let output = self.java(
            directory,
            &[
                &program.display().to_string(),
                &directory.display().to_string(),
            ],
        );
        expect_tlc_2_15(&output);
        let size = |line: &str| {
            let (name, rest) = line.split_once(' ')?;
            if let Some(why) = rest.strip_prefix("! ") {
                return Some((name.to_owned(), Err(why.to_owned())));
            }
            let (states, sum) = rest.strip_prefix("= ")?.split_once(' ')?;
            Some((
                name.to_owned(),
                Ok(StateSummary {
                    states: states.parse().ok()?,
                    sum: sum.to_owned(),
                }),
            ))
        };
        output.lines().filter_map(size).collect()
    }

    /// Runs TLC with `workers` threads for at most `seconds` and returns its output. Finished runs are cached on disk.
    #[must_use]
    pub fn explore(
        &self,
        directory: &Path,
        file: &str,
        config: &str,
        workers: usize,
        seconds: u32,
    ) -> String {
        let workers = workers.to_string();
        let options = ["tlc2.TLC", "-deadlock", "-workers", &workers, "-config"];
        let cache = TlcCacheEntry::for_run(&self.jar, directory, file, config, &options);
        if let Some(cached) = cache.load() {
            return cached;
        }
        let start = Instant::now();
        let stop = format!("-Dtlc2.TLC.stopAfter={seconds}");
        let output = self.java(
            directory,
            &[&[stop.as_str()], &options[..], &[config, file]].concat(),
        );
        if output.contains("Finished in") && start.elapsed().as_secs() < seconds.into() {
            cache.store(&output);
        }
        output
    }

    /// Runs TLC with two workers for at most an hour and returns its output.
    #[must_use]
    pub fn check(&self, directory: &Path, file: &str, config: &str) -> String {
        self.explore(directory, file, config, 2, 3_600)
    }
}

/// Panics if Java's output says that `java/Evaluate.java` does not compile against the jar.
#[track_caller]
fn expect_tlc_2_15(output: &str) {
    assert!(
        !output.contains("compilation failed"),
        "this needs TLC 2.15 in TLA2TOOLS_JAR:\n{output}"
    );
}

/// Removes `CHECK_DEADLOCK` from a configuration in place, so `config` must be a copy.
///
/// TLC 2.15 does not support the keyword. The `-deadlock` flag turns the check off instead.
fn remove_check_deadlock(config: &Path) {
    let text = fs::read_to_string(config).unwrap_or_default();
    if text.contains("CHECK_DEADLOCK") {
        let lines = text
            .split_inclusive('\n')
            .filter(|line| !line.starts_with("CHECK_DEADLOCK"));
        fs::write(config, lines.collect::<String>()).expect("a copy can be changed");
    }
}

/// Returns a class data sharing archive of the classes that TLC loads, or `None` if the JVM cannot create one.
///
/// The first test that needs the archive creates it.
fn class_archive(jar: &Path) -> Option<PathBuf> {
    let archive = root().join("target/tests/tlc.jsa");
    if !archive.exists() {
        let directory = tempfile::tempdir_in(
            archive
                .parent()
                .filter(|parent| fs::create_dir_all(parent).is_ok())?,
        )
        .ok()?;
        fs::write(
            directory.path().join("M.tla"),
            "---- MODULE M ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\n====\n",
        )
        .ok()?;
        fs::write(directory.path().join("M.cfg"), "").ok()?;
        let made = directory.path().join("made");
        let option = format!("-XX:ArchiveClassesAtExit={}", made.display());
        java(jar, directory.path())
            .args(["-XX:+UseParallelGC", &option, "tlc2.TLC", "M"])
            .current_dir(directory.path())
            .output()
            .ok()?;
        // A concurrent test may have created an equivalent archive. Replacing it is harmless.
        fs::rename(made, &archive).ok()?;
    }
    Some(archive)
}

/// A summary of a model's reachable states, for comparing two state spaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateSummary {
    /// The number of distinct states.
    pub states: usize,
    /// A checksum of the states. Equal sets of states have equal checksums.
    pub sum: String,
}

/// Returns `TLA_LIBRARY`: the directories in which TLC looks for modules, besides the model's own directory.
fn library() -> Option<String> {
    std::env::var("TLA_LIBRARY").ok()
}

/// Parses the number of generated states, the number of distinct states and the search depth from TLC's output.
#[must_use]
pub fn sizes(output: &str) -> Option<(u64, u64, u64)> {
    let line = output
        .lines()
        .rev()
        .find(|l| l.contains("distinct states found") && l.contains("left on queue"))?;
    let generated = line
        .split(" states generated")
        .next()?
        .rsplit(' ')
        .next()?
        .replace(',', "")
        .parse()
        .ok()?;
    let depth = output
        .split("The depth of the complete state graph search is ")
        .nth(1)?
        .split('.')
        .next()?;
    Some((
        generated,
        distinct_states(output)?,
        depth.trim().parse().ok()?,
    ))
}

/// Returns `true` if the search depth `by_verify` is consistent with the depth that TLC reports.
///
/// With several workers, TLC may first reach a state by a path that is not the shortest, so its depth may be greater by
/// one.
#[must_use]
pub fn depth_matches_tlc(by_verify: u64, by_tlc: u64) -> bool {
    (by_verify..=by_verify + 1).contains(&by_tlc)
}

/// Parses the number of distinct states from TLC's output.
#[must_use]
pub fn distinct_states(output: &str) -> Option<u64> {
    let line = output
        .lines()
        .rev()
        .find(|l| l.contains("distinct states found") && l.contains("left on queue"))?;
    let before = line.split(" distinct states found").next()?;
    before.rsplit(", ").next()?.replace(',', "").parse().ok()
}
