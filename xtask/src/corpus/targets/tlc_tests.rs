//! The step `tlc-tests`: checks the models of TLC's own test suite, with TLC on the same command line as the judge.
//!
//! The models are those that the JUnit tests name, and every other configuration in `test-model` that has a module of
//! the same name. Tests of the debugger and of distributed TLC thus contribute their models as ordinary ones.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::checkers::Jvm;
use super::junit::{self, JunitTest};
use super::model::{Model, read_lossy};
use super::outcome::Verdict;
use super::session::{Row, Session, files_below, print_list};
use crate::corpus::inputs::TLAPLUS;

const PROJECT: &str = "tlatools/org.lamport.tlatools";

/// The flags that can change a verdict, with their number of arguments. The other flags of a test are dropped.
const KEPT_FLAGS: [(&str, usize); 6] = [
    ("-deadlock", 0),
    ("-continue", 0),
    ("-lncheck", 1),
    ("-maxSetSize", 1),
    ("-inv", 1),
    ("-invlevel", 1),
];

const RANDOM_VERDICT: &str = "the verdict depends on the first two random numbers, also in TLC";
const TAUTOLOGY: &str = "the property is a tautology, which TLC reports as an error";

/// The cases in which the checker deliberately differs from TLC: the name, the checker's verdict, and the reason. Any
/// other verdict on such a case is still wrong.
const DIFFERENCES: &[(&str, Verdict, &str)] = &[
    (
        "EmptyOrderOfSolutions.tla -deadlock",
        Verdict::Success,
        TAUTOLOGY,
    ),
    (
        "Github819.tla -config Github819.tla -deadlock",
        Verdict::Success,
        TAUTOLOGY,
    ),
    (
        "RandomElementXandY.tla -deadlock",
        Verdict::Success,
        RANDOM_VERDICT,
    ),
    (
        "RandomElementXandY.tla -deadlock",
        Verdict::Safety,
        RANDOM_VERDICT,
    ),
    (
        "examples/ewd687a/MCEWD687a.tla -lncheck final -deadlock",
        Verdict::Liveness,
        "TLC's test expects this violation; with a recent copy of Graphs, TLC fails to enumerate Seq(S) instead",
    ),
    (
        "Github742.tla -deadlock",
        Verdict::Success,
        "the formula exceeds TLC's limit on disjunctive normal forms",
    ),
    (
        "Github696.tla -deadlock",
        Verdict::Success,
        "an EXCEPT outside the domain changes nothing; TLC fails when its search compares model values of two types",
    ),
    (
        "JsonTests.tla -config JsonTests.tla -deadlock",
        Verdict::Assumption,
        "TLC's ToJsonObject gives different results for a tuple and an equal function; the checker treats both as tuples",
    ),
    (
        "EWD998/EWD998Chan.tla -deadlock",
        Verdict::Success,
        "TLCSet(\"exit\", TRUE) ends the search; the checker has then found more states, because it checks them later",
    ),
    (
        "suite/test57.tla -deadlock",
        Verdict::Success,
        "I!C holds, as the module's comment says; TLC substitutes before ENABLED if the action is an operator's argument",
    ),
    (
        "VoteProof/MC.tla",
        Verdict::Deadlock,
        "the model has both a deadlock and a liveness violation, and a timer decides which TLC finds first",
    ),
    (
        "cdot/CdotWithContextD.tla -deadlock",
        Verdict::Liveness,
        "the composed action is enabled; TLC applies the UNCHANGED before it to the intermediate state too",
    ),
];

struct Case {
    model: Model,
    /// The flags of `pcal.trans`, if the module must be translated first.
    translation: Option<Vec<String>>,
    is_simulation: bool,
}

/// The result of comparing the checkers on one model.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    Agrees,
    BothRefuse,
    Excluded,
    /// The verdicts are equal, and the numbers of states differ because the model draws random values.
    Random,
    /// The results differ for a reason in [`DIFFERENCES`].
    Argued,
    OnlyTlcRefuses,
    NotAccepted,
    Unfinished,
    Wrong,
}

impl Class {
    fn name(self) -> &'static str {
        match self {
            Self::Agrees => "ok",
            Self::BothRefuse => "refused by both",
            Self::Excluded => "excluded",
            Self::Random => "same verdict, other random values",
            Self::Argued => "argued difference",
            Self::OnlyTlcRefuses => "refused only by TLC",
            Self::NotAccepted => "NOT ACCEPTED",
            Self::Unfinished => "CRASH OR TIMEOUT",
            Self::Wrong => "WRONG VERDICT",
        }
    }
}

pub(super) fn run(session: &Session<'_>) -> Result<Row> {
    let models = session.copy(TLAPLUS, &format!("{PROJECT}/test-model"))?;
    let mut cases = cases(
        &session.checkers.input(TLAPLUS).join(PROJECT).join("test"),
        &models,
    )?;
    session.select(&mut cases, |case| &case.model.name)?;
    let results = session.map(&cases, |index, case| {
        let (class, details) = compare(session, case, index)?;
        println!(
            "[{}/{}] {}: {}: {details}",
            index + 1,
            cases.len(),
            case.model.name,
            class.name()
        );
        Ok((class, format!("{}: {details}", case.model.name)))
    })?;
    let mut classes = BTreeMap::<Class, Vec<String>>::new();
    for (class, line) in results {
        classes.entry(class).or_default().push(line);
    }
    for (class, lines) in classes.range(Class::Excluded..) {
        print_list(class.name(), lines);
    }
    let count = |class| classes.get(&class).map_or(0, Vec::len);
    let wrong = count(Class::Wrong);
    let unfinished = count(Class::Unfinished);
    let argued = count(Class::Argued);
    let random = count(Class::Random);
    let accepted = count(Class::Agrees) + argued + random + wrong + unfinished;
    let judged = accepted + count(Class::NotAccepted);
    Ok(Row {
        subject: "TLC's own test models",
        target: "no wrong verdict; 90 % accepted",
        measured: format!(
            "{wrong} wrong verdicts, {unfinished} crashes or timeouts, {argued} argued differences, {random} with other \
             random values; {accepted} of {judged} accepted ({:.1} %); \
             not counted: {} refused by both, {} refused only by TLC, {} excluded",
            100.0 * accepted as f64 / judged.max(1) as f64,
            count(Class::BothRefuse),
            count(Class::OnlyTlcRefuses),
            count(Class::Excluded)
        ),
        is_correct: wrong + unfinished == 0 && accepted * 10 >= judged * 9,
        is_fast: true,
    })
}

/// Runs both checkers on a case, and returns its class and a description of the results.
fn compare(session: &Session<'_>, case: &Case, index: usize) -> Result<(Class, String)> {
    let mut model = case.model.clone();
    let limit = session.limit(30);
    let modules = model.modules()?;
    let has_override = |path: &PathBuf| {
        ["class", "java", "jar"].iter().any(|extension| {
            model
                .directory
                .join(path)
                .with_extension(extension)
                .exists()
        }) || path.to_string_lossy().starts_with("UserModuleOverride")
    };
    let exclusions = [
        (
            case.is_simulation,
            "a simulation, whose verdict depends on TLC's random numbers",
        ),
        (modules.keys().any(has_override), "needs a Java override"),
        (model.runs_commands()?, "runs commands"),
    ];
    if let Some((_, reason)) = exclusions.iter().find(|(applies, _)| *applies) {
        return Ok((Class::Excluded, (*reason).to_owned()));
    }
    if let Some(flags) = &case.translation {
        // The translator rewrites files that other cases read.
        let directory = session.scratch.join("translated").join(index.to_string());
        fs::create_dir_all(&directory)?;
        for path in modules
            .keys()
            .chain([&model.configuration])
            .filter(|path| model.directory.join(path).exists())
        {
            fs::copy(model.directory.join(path), directory.join(path))?;
        }
        model.directory = directory;
        let translation = session.checkers.translate(&model, flags, limit)?;
        if translation.verdict() != Verdict::Success {
            return Ok((Class::Excluded, format!("pcal.trans: {translation:#}")));
        }
    }
    let tlc = session.checkers.tlc(&model, Jvm::QuickStart, limit)?;
    if matches!(tlc.verdict(), Verdict::Crash | Verdict::Timeout) {
        return Ok((Class::Excluded, format!("TLC: {tlc:#}")));
    }
    let ours = session.checkers.ours(&model, limit)?;
    let difference = DIFFERENCES
        .iter()
        .find(|(name, verdict, _)| *name == model.name && *verdict == ours.verdict());
    let class = match (ours.verdict(), tlc.verdict()) {
        (Verdict::NotAccepted, Verdict::NotAccepted) => Class::BothRefuse,
        // TLC reports some faults of a specification or a configuration only as it starts the search.
        (Verdict::NotAccepted, Verdict::EvaluationError) if tlc.distinct.is_none() => {
            Class::BothRefuse
        }
        (Verdict::Crash, _) => Class::Unfinished,
        (_, Verdict::NotAccepted) => Class::OnlyTlcRefuses,
        (Verdict::NotAccepted, _) => Class::NotAccepted,
        (Verdict::Timeout, _) => Class::Unfinished,
        _ if ours.agrees_with(&tlc) => Class::Agrees,
        // An operator that the checker lacks is refused when it is evaluated.
        _ if ours.error.contains("` is not supported") => Class::NotAccepted,
        (found, expected) if found == expected && model.is_random()? => Class::Random,
        _ if difference.is_some() => Class::Argued,
        _ => Class::Wrong,
    };
    let details = match difference {
        _ if class < Class::Excluded => ours.to_string(),
        Some((_, _, reason)) if class == Class::Argued => format!("{reason}: {ours}; TLC: {tlc}"),
        _ => format!("{ours:#}; TLC: {tlc:#}"),
    };
    Ok((class, details))
}

/// Returns the cases, sorted by name. `tests` has the Java sources, and `models` is the copy of `test-model`.
fn cases(tests: &Path, models: &Path) -> Result<Vec<Case>> {
    let mut cases = Vec::new();
    for path in files_below(tests, "java")? {
        let class = path.file_stem().unwrap_or_default().to_string_lossy();
        cases.extend(
            junit::parse(&class, &read_lossy(&path)?).and_then(|test| Case::new(test, models)),
        );
    }
    let covered: BTreeSet<_> = cases
        .iter()
        .map(|case| case.model.directory.join(&case.model.configuration))
        .collect();
    for path in files_below(models, "cfg")?
        .iter()
        .filter(|path| !covered.contains(*path))
    {
        let module = path
            .strip_prefix(models)?
            .with_extension("")
            .to_string_lossy()
            .into_owned();
        cases.extend(Case::new(
            JunitTest {
                module,
                ..JunitTest::default()
            },
            models,
        ));
    }
    cases.sort_by(|a, b| (&a.model.name, a.is_simulation).cmp(&(&b.model.name, b.is_simulation)));
    cases.dedup_by(|a, b| a.model.name == b.model.name);
    Ok(cases)
}

impl Case {
    /// Returns the case of a test, or `None` if its module does not exist. The name of the case is its command line.
    fn new(test: JunitTest, models: &Path) -> Option<Self> {
        let relative = Path::new(test.directory.trim_matches('/'))
            .join(format!("{}.tla", test.module.trim_end_matches(".tla")));
        let path = Some(models.join(&relative)).filter(|path| path.is_file())?;
        let module = PathBuf::from(path.file_name()?);
        let mut configuration = module.with_extension("cfg");
        let mut flags = Vec::new();
        let mut name = relative.display().to_string();
        for (index, flag) in test.flags.iter().enumerate() {
            if flag == "-config" {
                configuration = Path::new(test.flags.get(index + 1)?).file_name()?.into();
                if configuration.extension().is_none() {
                    configuration.set_extension("cfg");
                }
            } else if let Some((_, count)) = KEPT_FLAGS.iter().find(|(kept, _)| kept == flag) {
                let words = test.flags.get(index..=index + count)?;
                if !flags.contains(flag) {
                    flags.extend_from_slice(words);
                }
            }
        }
        if configuration != module.with_extension("cfg") {
            name += &format!(" -config {}", configuration.display());
        }
        for flag in &flags {
            name += &format!(" {}", flag.replace('\n', " "));
        }
        if let Some(translation) = &test.translation {
            name += &format!(
                " (after {})",
                [&["pcal.trans".to_owned()], &translation[..]]
                    .concat()
                    .join(" ")
            );
        }
        let is_simulation = test
            .flags
            .iter()
            .any(|flag| flag == "-simulate" || flag == "-generate");
        let model = Model {
            name,
            directory: path.parent()?.to_owned(),
            module,
            configuration,
            flags,
            files: Vec::new(),
        };
        Some(Self {
            model,
            translation: test.translation,
            is_simulation,
        })
    }
}
