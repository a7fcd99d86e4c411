//! The differential test of `--reduce` on the repository's models, and on those of tlaplus/Examples.
//!
//! `REDUCTION_STATES` limits each search, and `REDUCTION_SECONDS` the whole test.

use std::path::{Path, PathBuf};
use std::{env, fs};

use mpcal_test_support::{
    Campaign, CommandExt, OutputExt, env_number, mpcal_build, without_properties,
};
use serde_json::Value;

use super::report::{Checked, Report};
use crate::project::Project;

/// The directories with small models, of which CI takes a sample.
const SMALL: [&str; 6] = [
    "tests/fixtures/book",
    "tests/fixtures/checked",
    "tests/fixtures/environment",
    "tests/fixtures/models",
    "tests/fixtures/plain",
    "tests/fixtures/specs",
];

/// The directories of the nightly test.
const ALL: [&str; 7] = [
    "tests/fixtures",
    "tests/deployment/models",
    "docs",
    "examples",
    "mpcal-build/src/cli/init",
    "mpcal-raft",
    "raftkv",
];
const SAMPLE_SIZE: usize = 16;

struct Case {
    module: PathBuf,
    configuration: Option<PathBuf>,
}

impl Case {
    fn search(&self, flags: &str) -> Report {
        let state_count = env_number("REDUCTION_STATES").unwrap_or(20_000);
        let seconds = state_count.div_ceil(4_000);
        let mut command = mpcal_build(&format!(
            "verify --threads 1 --message-format json --max-states {state_count} --max-time {seconds} {flags}"
        ));
        command.arg(&self.module);
        if let Some(configuration) = &self.configuration {
            command.arg("--config").arg(configuration);
        }
        if let Some(library) = env::var_os("TLA_LIBRARY") {
            for directory in env::split_paths(&library) {
                command.arg("--include").arg(directory);
            }
        }

        // Some specifications write files.
        let scratch = Project::new(&[]);
        Report::parse(command.run_in(scratch.path("")).code_and_text())
    }

    /// Compares the searches, and returns the outcome for the tally.
    fn compare(&self) -> Checked<&'static str> {
        let reduced = self.search("--reduce");
        if reduced.is_cut_short() {
            return Ok("too large");
        }
        if reduced.code == Some(0) && reduced.kinds().is_empty() {
            return Ok("no reduction applies");
        }
        let full = self.search("");
        if full.is_cut_short() {
            return Ok("too large without the flag");
        }

        // The report does not tell a behaviour that stutters from the violation of an action property.
        let may_be_lasso = full
            .error()
            .is_some_and(|error| error.starts_with("property "));
        reduced.check_verdict(&full, !may_be_lasso)?;
        Ok(match full.error() {
            _ if full.json.is_null() => "refused",
            _ if reduced.kinds().is_empty() => "no reduction applies",
            Some(_) => "reduced and violated",
            None => "reduced and passed",
        })
    }

    /// Returns this case without its properties, if it has any, because liveness limits the reductions.
    fn without_properties(&self, scratch: &Project) -> Option<Self> {
        let text = fs::read_to_string(self.configuration.as_ref()?).ok()?;
        let rest = without_properties(&text);

        let path = scratch.path("safety.cfg");
        fs::write(&path, &rest).unwrap();
        (rest != text).then(|| Self {
            module: self.module.clone(),
            configuration: Some(path),
        })
    }
}

fn files_below(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            files.push(path);
        } else if path.is_dir() && !path.ends_with("target") {
            files.extend(files_below(&path));
        }
    }
    files.sort();
    files
}

/// Returns the case of a configuration, or that of an algorithm without one.
fn case_of(path: PathBuf) -> Option<Case> {
    if path.extension()? == "tla" && !path.with_extension("cfg").exists() {
        let text = fs::read_to_string(&path).ok()?;
        let has_algorithm = ["--mpcal", "--algorithm", "--fair"]
            .iter()
            .any(|header| text.contains(header));
        return (has_algorithm && !text.contains(r"\* error:")).then_some(Case {
            module: path,
            configuration: None,
        });
    }

    // `NAME-VARIANT.cfg` belongs to `NAME.tla`, and any other one to the module that is named after the directory.
    let name = path.file_name()?.to_str()?.strip_suffix(".cfg")?;
    let names = [
        name,
        name.split('-').next()?,
        path.parent()?.file_name()?.to_str()?,
    ];
    let modules = names.map(|name| path.with_file_name(format!("{name}.tla")));
    let module = modules.into_iter().find(|module| module.exists())?;
    Some(Case {
        module,
        configuration: Some(path),
    })
}

fn compare_all(cases: &[Case], default_seconds: u64) {
    let seconds = env_number("REDUCTION_SECONDS").unwrap_or(default_seconds);
    let mut campaign = Campaign::new(0, cases.len() as u64, seconds);
    let scratch = Project::new(&[]);

    for (index, case) in campaign.seeds().zip(cases) {
        let name = case
            .configuration
            .as_ref()
            .unwrap_or(&case.module)
            .display();
        let safety = case.without_properties(&scratch);
        for (case, variant) in [(Some(case), ""), (safety.as_ref(), " without properties")] {
            let Some(case) = case else { continue };
            let outcome = case
                .compare()
                .inspect_err(|error| println!("{error}"))
                .unwrap_or("disagreed");
            println!("[{}/{}] {name}{variant}: {outcome}", index + 1, cases.len());
            campaign.record(outcome);
        }
    }

    println!("{campaign}");
    assert_eq!(campaign.count("disagreed"), 0);
    assert_ne!(campaign.count("reduced and passed"), 0);
}

fn cases_in(directories: &[&str]) -> Vec<Case> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let files = directories
        .iter()
        .flat_map(|directory| files_below(&root.join(directory)));
    files.filter_map(case_of).collect()
}

#[test]
fn a_sample_of_the_fixtures_keeps_its_verdicts() {
    let cases = cases_in(&SMALL);
    let step = cases.len() / SAMPLE_SIZE;
    compare_all(&Vec::from_iter(cases.into_iter().step_by(step)), u64::MAX);
}

#[test]
#[ignore = "slow: cargo xtask nightly"]
fn every_model_of_the_repository_keeps_its_verdict() {
    compare_all(&cases_in(&ALL), u64::MAX);
}

#[test]
#[ignore = "needs EXAMPLES_CHECKOUT and TLA_LIBRARY: cargo xtask corpus"]
fn reductions_keep_the_verdicts_of_the_corpus() {
    let checkout =
        fs::canonicalize(env::var_os("EXAMPLES_CHECKOUT").expect("EXAMPLES_CHECKOUT is set"))
            .unwrap();
    let path_of = |entry: &Value| checkout.join(entry["path"].as_str().unwrap());

    let mut cases = Vec::new();
    let files = files_below(&checkout.join("specifications"));
    for path in files.iter().filter(|path| path.ends_with("manifest.json")) {
        let manifest: Value = serde_json::from_slice(&fs::read(path).unwrap()).unwrap();
        for module in manifest["modules"].as_array().unwrap() {
            let models = module["models"].as_array().unwrap().iter();
            for model in models.filter(|model| model["mode"] == "exhaustive search") {
                let case = Case {
                    module: path_of(module),
                    configuration: Some(path_of(model)),
                };
                cases.push((model["runtime"].to_string(), case));
            }
        }
    }

    // The time limit should cut off the models that are too large anyway.
    cases.sort_by(|(one, _), (other, _)| one.cmp(other));
    compare_all(
        &Vec::from_iter(cases.into_iter().map(|(_, case)| case)),
        100,
    );
}

#[test]
fn the_reports_are_those_of_the_manual() {
    let raft = r#"
reduced by:
    the symmetry of {1, 2, 3, 4, 5}, as in `network`
    the symmetry of {"a", "b"}, as in `network`
    ignoring `crash`, which no later step and no property reads
    never setting `faultsEnded`, which matters only for liveness and deadlock
"#;
    let shcounter = "
not reduced:
    the values {1, 2, 3} are not all permuted, because this expression uses them as numbers
        shcounter.tla:95:26: promised < message.from
";

    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    for (directory, name, report) in [
        ("mpcal-build/src/cli/init", "raft", raft),
        ("examples/shcounter", "shcounter", shcounter),
    ] {
        let [model, configuration] = ["tla", "cfg"].map(|extension| format!("{name}.{extension}"));
        let read = |file: &str| fs::read_to_string(root.join(directory).join(file)).unwrap();
        let constants = read(&configuration).replace("NumServers = 3", "NumServers = 5");

        let project = Project::new(&[(&model, &read(&model)), (&configuration, &constants)]);
        project.expect(
            &format!("verify --reduce --max-states 1 {model}"),
            0,
            report,
        );
    }
}
