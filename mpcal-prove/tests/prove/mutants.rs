//! Mutants of proved specifications. None that the checker refutes may be proved, and most must get a counterexample.
//!
//! The specifications are those with a configuration in `mutants`, and below the directories in `PROOF_CORPUS`, which
//! has the syntax of `PATH`. Mutants share the cache of the original's proof, so they test the cache too.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::path::Path;
use std::{env, fs};

use fastrand::Rng;
use mpcal_prove::{Options, Verdict};

use crate::campaign::{campaign, first_seed};
use crate::harness::root;
use crate::oracle::{Finding, Model, brief_options};

/// Texts with their replacements.
const REPLACEMENTS: &[(&str, &str)] = &[
    (" = ", " # "),
    (" # ", " = "),
    (" /= ", " = "),
    (" < ", " <= "),
    (" <= ", " < "),
    (" > ", " >= "),
    (" >= ", " > "),
    (" > ", " < "),
    (" + ", " - "),
    (" - ", " + "),
    (" * ", " + "),
    (" 1", " 2"),
    (" 1", " 0"),
    (" 0", " 1"),
    ("TRUE", "FALSE"),
    ("FALSE", "TRUE"),
    ("~", " "),
    (r"\A ", r"\E "),
    (r"\E ", r"\A "),
    (r" \notin ", r" \in "),
    (r" \in ", r" \notin "),
    (r"\cup", r"\cap"),
    (r"\cap", r"\cup"),
    (r" \ ", r" \cup "),
    (r"\subseteq", "#"),
    (" => ", r" \/ "),
    ("Tail(", "("),
    ("[i]", "[j]"),
    ("[j]", "[i]"),
];

/// A change to the text of a module.
struct Edit {
    module: String,
    range: Range<usize>,
    replacement: &'static str,
}

/// Returns the edits of the lines before the module's first theorem.
fn edits(module: &str, text: &str) -> Vec<Edit> {
    let mut edits = Vec::new();
    let mut offset = 0;
    for line in text
        .split_inclusive('\n')
        .take_while(|line| !line.starts_with("THEOREM"))
    {
        let comment = [r"\*", "(*"]
            .iter()
            .filter_map(|mark| line.find(mark))
            .min();
        let code = line[..comment.unwrap_or(line.len())].trim_end();
        let mut add = |start: usize, end: usize, replacement| {
            edits.push(Edit {
                module: module.into(),
                range: offset + start..offset + end,
                replacement,
            });
        };

        for (old, new) in REPLACEMENTS {
            // A step without one of its assignments is malformed, rather than wrong.
            for (start, _) in code
                .match_indices(old)
                .filter(|(start, _)| !code[..*start].trim_end().ends_with('\''))
            {
                add(start, start + old.len(), *new);
            }
        }

        let is_guard = !code.contains('\'') && !code.contains("UNCHANGED");
        if let Some(start) = code.find(r"/\ ").filter(|_| is_guard) {
            add(start, code.len(), r"/\ TRUE");
        }
        offset += line.len();
    }
    edits
}

/// A proved specification, with the edits that have not been tried.
struct Subject {
    model: Model,
    edits: Vec<Edit>,
}

impl Subject {
    /// Returns `None` unless the checker accepts `model` and the prover proves it.
    fn new(model: Model, options: &Options, rng: &mut Rng) -> Option<Self> {
        println!("proving the original {}", model.root);
        let is_proved = || {
            model
                .prove(options)
                .is_ok_and(|report| report.verdict == Verdict::Proved)
        };
        if model.verify() != Finding::Nothing || !is_proved() {
            println!(
                "skipped {}, which is not both checked and quickly proved",
                model.root
            );
            return None;
        }

        let compilation = model.compile();
        let is_used = |name: &str| {
            compilation
                .sources()
                .files()
                .any(|file| *file.path == format!("{name}.tla"))
        };
        let used = model.modules.iter().filter(|(name, _)| is_used(name));
        let mut edits: Vec<_> = used.flat_map(|(name, text)| edits(name, text)).collect();
        rng.shuffle(&mut edits);
        Some(Self { model, edits })
    }

    /// Returns the next mutant that the checker refutes after at least one step, with its description.
    fn next_mutant(&mut self) -> Option<(Model, String)> {
        loop {
            let Edit {
                module,
                range,
                replacement,
            } = self.edits.pop()?;
            let mut mutant = self.model.clone();
            let text = mutant.modules.get_mut(&module).unwrap();
            let line = text[..range.end].lines().count();
            let change = format!(
                "{module}.tla:{line}: `{}` to `{replacement}`",
                &text[range.clone()]
            );
            text.replace_range(range, replacement);

            if let Finding::Violation {
                state_count: 2..,
                message,
            } = mutant.verify()
            {
                return Some((mutant, format!("{change} ({message})")));
            }
        }
    }
}

/// Returns a model for each configuration below `directory` that has a module of the same name.
fn models(directory: &Path) -> Vec<Model> {
    let entries =
        fs::read_dir(directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    let texts = |extension: &str| -> BTreeMap<String, String> {
        let files = paths
            .iter()
            .filter(|path| path.extension().is_some_and(|found| found == extension));
        files
            .filter_map(|path| {
                Some((
                    path.file_stem()?.to_str()?.into(),
                    fs::read_to_string(path).ok()?,
                ))
            })
            .collect()
    };

    let modules = texts("tla");
    let configurations = texts("cfg")
        .into_iter()
        .filter(|(root, _)| modules.contains_key(root));
    let nested = paths
        .iter()
        .filter(|path| path.is_dir())
        .flat_map(|path| models(path));
    configurations
        .map(|(root, configuration)| Model {
            root,
            modules: modules.clone(),
            configuration,
        })
        .chain(nested)
        .collect()
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn refuted_mutants_get_counterexamples() {
    let mut campaign = campaign(6, 300);
    let mut rng = Rng::with_seed(first_seed());
    let cache = tempfile::tempdir().unwrap();
    let mut options = brief_options();
    options.cache = Some(cache.path().into());

    let mut directories = vec![root().join("mpcal-prove/tests/prove/mutants")];
    directories.extend(
        env::var_os("PROOF_CORPUS")
            .iter()
            .flat_map(env::split_paths),
    );
    let mut originals = directories.iter().flat_map(|directory| models(directory));

    let mut subjects = VecDeque::new();
    let mutants = std::iter::from_fn(|| {
        loop {
            let fresh = originals.find_map(|model| Subject::new(model, &options, &mut rng));
            let Some(mut subject) = fresh.or_else(|| subjects.pop_front()) else {
                println!("the specifications have no further mutant: add some with PROOF_CORPUS");
                return None;
            };
            if let Some(mutant) = subject.next_mutant() {
                subjects.push_back(subject);
                return Some(mutant);
            }
        }
    });

    // All mutants derive from the first seed. The other seeds only count them.
    for (_, (mutant, change)) in campaign.seeds().zip(mutants) {
        let report = mutant
            .prove(&options)
            .unwrap_or_else(|error| panic!("{change}: {error}"));
        assert_ne!(report.verdict, Verdict::Proved, "a false proof of {change}");
        if report.counterexample.is_some() {
            campaign.record("replayed");
        } else {
            println!("no counterexample for {change}\n{report}");
            campaign.record("unknown");
        }
    }

    println!("mutants {campaign}");
    assert!(campaign.total() > 0, "no case has run");
    assert!(
        campaign.count("replayed") * 100 >= campaign.total() * 95,
        "too few mutants get a counterexample"
    );
}
