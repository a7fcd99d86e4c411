//! `mpcal-build trace tla`: exports a trace validation problem as a TLA+ module and a configuration, so that TLC can
//! check it independently of this tool's checker.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use mpcal_check::trace::{ProcessLog, Recording, Step};
use mpcal_compiler::ir::resolved::{Model, Standard};
use mpcal_compiler::recorded::{DEFINITIONS, TraceSpecification, UNEXPLAINED};
use mpcal_values::steps::Access;
use mpcal_values::{Set, Str, Value, opaque};

use super::super::{Exit, MessageFormat, report};
use super::LogArguments;
use crate::Config;

/// The marker line after which `pcal.trans` writes its translation.
const BEGIN: &str = "\\* BEGIN TRANSLATION";
/// The comment line that marks the end of the TLA+ code that the PlusCal translator, `pcal.trans`, inserts into a
/// module.
const END: &str = "\\* END TRANSLATION";

/// Write a TLA+ module and a configuration with which TLC validates the recorded steps.
///
/// The module restricts the model to the recorded steps. If they form a behaviour of the model, TLC reports that the
/// invariant `Unexplained` is violated, and its counterexample is that behaviour. If TLC finds no error, the trace is
/// invalid.
///
/// The model must extend Naturals and Sequences and have no procedures, and no process may have crashed during the run.
#[derive(clap::Args)]
#[command(after_help = "\
Example:
  mpcal-build trace tla --directory tlc lock.tla run
  cd tlc
  java -cp tla2tools.jar pcal.trans -nocfg lock.tla
  java -cp tla2tools.jar tlc2.TLC -deadlock lock.tla")]
pub(super) struct Tla {
    /// The model to validate the steps against.
    file: PathBuf,
    #[command(flatten)]
    logs: LogArguments,
    /// The directory to write the module and its configuration to.
    #[arg(long, value_name = "DIR")]
    directory: PathBuf,
}

impl Tla {
    pub(super) fn run(&self, config: &Config, format: MessageFormat) -> Result<Exit, Exit> {
        let fail = |message: &str, help: Option<&str>| {
            report::error(format, Some(&self.file), message, help)
        };
        let recording = self.logs.read(format)?;
        let steps = || {
            recording
                .processes
                .iter()
                .flat_map(|process| &process.steps)
        };
        if steps().any(|step| step.starts_again) {
            return Err(fail(
                "the logs contain a process that crashed and restarted, which `trace tla` does not support; use `trace check`",
                None,
            ));
        }
        if steps()
            .flat_map(Step::accesses)
            .any(|access| access.value.is_none())
        {
            return Err(fail(
                "the logs omit a value that was too large to record, but TLC needs every value; use `trace check`",
                None,
            ));
        }
        super::wrong_model::require_model(&self.file, config, format)?;
        let compilation = report::compile(config, &self.file, format, |c| c.normal().is_some())?;
        let following = compilation
            .trace_validation_model()
            .map_err(|message| fail(&message, None))?;
        let constants = compilation
            .configuration()
            .map(|found| found.constants())
            .unwrap_or_default();
        let constants = with_opaque_values(&constants, &recording);
        let mapped_via = |is_wanted| {
            let parameters = compilation
                .model()
                .map(|model| parameters(model, is_wanted));
            parameters.unwrap_or_default()
        };
        let sets = mapped_via(|standard| standard == Standard::MessageSet);
        let mut integers = short_instants(&recording, &mapped_via(Standard::is_clock));
        integers.extend(short_request_ids(&recording));
        let module = module(&following, &sets, &integers, &recording).ok_or_else(|| {
            let help = format!(
                "add these lines after the comment that contains the model:\n{BEGIN}\n{END}"
            );
            fail(
                "the model has no translation markers for `pcal.trans`",
                Some(&help),
            )
        })?;
        let name = self
            .file
            .file_name()
            .map(Path::new)
            .ok_or_else(|| fail("not a valid file name", None))?;
        let path = self.directory.join(name);
        if fs::canonicalize(&path).is_ok_and(|path| {
            fs::canonicalize(&self.file).is_ok_and(|model_path| model_path == path)
        }) {
            return Err(fail(
                "the generated module would overwrite the model",
                Some("pass another `--directory`"),
            ));
        }
        let configuration = format!("SPECIFICATION Spec\n{constants}INVARIANT Unexplained\n");
        for (path, text) in [(path.with_extension("cfg"), configuration), (path, module)] {
            let written = fs::create_dir_all(&self.directory)
                .and_then(|()| crate::destinations::write(&path, text));
            written.map_err(|e| report::error(format, Some(&path), &e.to_string(), None))?;
        }
        Ok(Exit::Success)
    }
}

/// The names of some parameters, each after the name of its archetype.
type Parameters<'m> = BTreeSet<(&'m str, &'m str)>;

/// Returns the parameters whose standard macro `is_wanted` accepts.
fn parameters(model: &Model, is_wanted: fn(Standard) -> bool) -> Parameters<'_> {
    let mut found = Parameters::new();
    for process in &model.processes {
        let archetype = &model.archetypes[process.archetype.index()];
        for (parameter, mapping) in archetype.parameters.iter().zip(&process.mappings) {
            let standard = mapping.and_then(|id| model.mapping_macros[id.index()].standard);
            if standard.is_some_and(is_wanted) {
                found.insert((&*archetype.name, &*model.variable(*parameter).name));
            }
        }
    }
    found
}

/// Returns the text of the TLA+ module that validates the trace. The recorded steps are inserted before the
/// `BEGIN TRANSLATION` line, and the invariant `Unexplained` after the `END TRANSLATION` line. Returns `None` if either
/// line is missing.
fn module(
    following: &TraceSpecification,
    sets: &Parameters<'_>,
    integers: &ShortIntegers,
    recording: &Recording,
) -> Option<String> {
    let (before, rest) = following.text.split_once(BEGIN)?;
    let (translation, after) = rest.split_once(END)?;
    let (end, after) = after.split_once('\n')?;
    let ids: Vec<_> = recording
        .processes
        .iter()
        .map(|process| process.id.to_string())
        .collect();
    let steps: Vec<_> = recording
        .processes
        .iter()
        .map(|process| steps(process, following, sets, integers))
        .collect();
    let ids = ids.join(", ");
    let steps = steps.join("\n    [] ");
    let recorded = format!("Recorded ==\n  [process \\in {{{ids}}} |->\n    CASE {steps}]\n");
    Some(format!(
        "{before}{recorded}{DEFINITIONS}\n{BEGIN}{translation}{END}{end}\n\n{UNEXPLAINED}{after}"
    ))
}

/// Formats the recorded steps of a process as one arm of a TLA+ `CASE`.
///
/// All writes are included, but a read is included only if it goes through a mapping macro. The recorded reads of other
/// variables need not match the model's reads: the generated code may read such a variable once where the model reads
/// it twice.
fn steps(
    process: &ProcessLog,
    following: &TraceSpecification,
    sets: &Parameters<'_>,
    integers: &ShortIntegers,
) -> String {
    let is_mapped = |parameter: &str| {
        following
            .mapped
            .contains(&(process.archetype.clone(), parameter.to_owned()))
    };
    let string = |text: &str| Value::Str(Str::from(text));

    // A read of a set of messages is logged as the messages that are new, whereas TLC compares the whole view.
    let mut views: BTreeMap<String, Set<Value>> = BTreeMap::new();
    let mut with_views = |mut access: Access| {
        let is_view = !access.is_write && sets.contains(&(&*process.archetype, &*access.parameter));
        if let (Some(Value::Set(messages)), true) = (&mut access.value, is_view) {
            let view = views.entry(access.parameter.to_string()).or_default();
            *view = view.union(messages);
            messages.clone_from(view);
        }
        access
    };

    let steps = process.steps.iter().map(|step| {
        let accesses: Vec<_> = step.accesses().into_iter().map(&mut with_views).collect();
        let accesses = accesses.iter().filter(|access| access.is_write || is_mapped(&access.parameter));
        let accesses = accesses.map(|access| {
            let is_write = if access.is_write { "TRUE" } else { "FALSE" };
            let index = for_tlc(&access.index, integers);
            let value = access.value.as_ref().map(|value| for_tlc(value, integers).to_string()).unwrap_or_default();
            let numbered = if request_id(access).is_some() { ", numbered |-> TRUE" } else { "" };
            format!(
                "[parameter |-> {}, write |-> {is_write}, index |-> {index}, value |-> {value}{numbered}]",
                string(&access.parameter)
            )
        });
        format!("[label |-> {}, accesses |-> <<{}>>]", string(&step.label), accesses.collect::<Vec<_>>().join(", "))
    });
    format!(
        "process = {} -> <<\n      {}>>",
        process.id,
        steps.collect::<Vec<_>>().join(",\n      ")
    )
}

/// Adds the recorded opaque values, as strings, to their sets in the text of the section `CONSTANTS`.
fn with_opaque_values(constants: &str, recording: &Recording) -> String {
    let values = recording.opaque_values();
    let extend = |line: &str| {
        let (name, samples) = line.strip_suffix('}')?.split_once(" = {")?;
        let logged = values
            .iter()
            .filter(|value| opaque::set_of(value) == Some(name.trim()));
        let logged = logged.map(|value| for_tlc(value, &ShortIntegers::new()).to_string());
        let all: Vec<_> = Some(samples.to_owned())
            .filter(|samples| !samples.is_empty())
            .into_iter()
            .chain(logged)
            .collect();
        Some(format!("{name} = {{{}}}", all.join(", ")))
    };
    constants
        .lines()
        .map(|line| extend(line).unwrap_or_else(|| line.to_owned()) + "\n")
        .collect()
}

/// The replacement of each request id and each instant that exceeds TLC's 32-bit integers.
type ShortIntegers = BTreeMap<i64, i64>;

fn request_id(access: &Access) -> Option<i64> {
    let Ok(Value::Int(id)) = access.value.as_ref()?.field("requestId") else {
        return None;
    };
    (!access.is_write).then_some(*id)
}

/// Maps the request ids that are too large for TLC to its largest unused integers, in the same order.
fn short_request_ids(recording: &Recording) -> ShortIntegers {
    let steps = recording
        .processes
        .iter()
        .flat_map(|process| &process.steps);
    let ids: BTreeSet<_> = steps
        .flat_map(Step::accesses)
        .filter_map(|access| request_id(&access))
        .collect();

    let max = i64::from(i32::MAX);
    let unused = (0..=max).rev().filter(|id| !ids.contains(id));
    ids.range(max + 1..).rev().copied().zip(unused).collect()
}

/// Maps the instants that are too large for TLC to the time since the first reading of `clocks`. A model only shifts
/// its instants, so it computes the replacement of each from the replacement of a reading.
fn short_instants(recording: &Recording, clocks: &Parameters<'_>) -> ShortIntegers {
    if clocks.is_empty() {
        return ShortIntegers::new();
    }

    let mut readings = BTreeSet::new();
    let mut logged = BTreeSet::new();
    for process in &recording.processes {
        for access in process.steps.iter().flat_map(Step::accesses) {
            let is_reading = clocks.contains(&(&*process.archetype, &*access.parameter));
            let found = if is_reading {
                &mut readings
            } else {
                &mut logged
            };
            if let Some(value) = &access.value {
                collect_large_integers(value, found);
            }
        }
    }

    let Some(&first) = readings.first() else {
        return ShortIntegers::new();
    };
    let shorten = |instant: &i64| {
        let elapsed = i32::try_from(instant.checked_sub(first)?).ok()?;
        Some((*instant, i64::from(elapsed)))
    };
    readings.union(&logged).filter_map(shorten).collect()
}

/// Adds the integers inside `value` that exceed 32 bits to `found`.
fn collect_large_integers(value: &Value, found: &mut BTreeSet<i64>) {
    let mut collect = |part: &Value| collect_large_integers(part, found);
    match value {
        Value::Int(number) if i32::try_from(*number).is_err() => _ = found.insert(*number),
        Value::Int(_) | Value::Bool(_) | Value::Str(_) | Value::Model(_) => {}
        Value::Set(elements) => elements.iter().for_each(collect),
        Value::Seq(items) => items.iter().for_each(collect),
        Value::Function(entries) => entries.iter().for_each(|(_, entry)| collect(entry)),
    }
}

/// Replaces the large integers inside `value`. An opaque value becomes its name as a string, because TLA+ has no
/// literal for a model value.
fn for_tlc(value: &Value, integers: &ShortIntegers) -> Value {
    let convert = |part: &Value| for_tlc(part, integers);
    match value {
        Value::Model(name) if opaque::set_of(value).is_some() => Value::Str(name.clone()),
        Value::Int(number) => Value::Int(*integers.get(number).unwrap_or(number)),
        Value::Bool(_) | Value::Str(_) | Value::Model(_) => value.clone(),
        Value::Set(elements) => Value::Set(elements.iter().map(convert).collect()),
        Value::Seq(items) => Value::Seq(items.iter().map(convert).collect()),
        Value::Function(entries) => Value::function(
            entries
                .iter()
                .map(|(key, entry)| (convert(&key), convert(entry)))
                .collect(),
        ),
    }
}
