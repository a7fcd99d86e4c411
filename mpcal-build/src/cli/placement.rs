//! `--cluster FILE`: takes the constants, the nodes, the link capacities and `lost_data` from a generated node's
//! cluster file.

mod run_constants;

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use mpcal_compiler::Compilation;
use mpcal_exec::Survey;
use mpcal_runtime::deploy::ClusterOutline;
use mpcal_runtime::resource::MailboxConfig;
use mpcal_values::Value;
use tempfile::NamedTempFile;

use self::run_constants::Wrapper;
use crate::Config;
use crate::cli::{Exit, MessageFormat, report, route};

/// The check that a cluster file is applied to.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    /// A search of the model's states. A collection that the configuration defines with `<-` keeps that value.
    Search,
    /// The validation of a recorded run, which has used every constant in the file.
    Trace,
}

/// Applies the cluster file at `path` to the `config` of `model`.
///
/// Returns the changed TLC configuration if the cluster has other constants. The caller must keep it during the check.
pub(super) fn apply(
    path: &Path,
    model: &Path,
    purpose: Purpose,
    config: &mut Config,
    format: MessageFormat,
) -> Result<Option<NamedTempFile>, Exit> {
    let unreadable = |error| report::file_error(format, &error);
    let refuse = |message: String| report::error(format, None, &message, None);

    let mut compilation = config.compilation(model).map_err(unreadable)?;
    route::require_algorithm(&compilation, "--cluster", format)?;
    let Some(constants) = Survey::production_constants(&compilation) else {
        report::show(compilation.sources(), &compilation.diagnostics(), format);
        return Err(Exit::Failure);
    };

    let file = config.source(path).map_err(unreadable)?;
    let constants: Vec<_> = constants.iter().map(String::as_str).collect();
    let mut outline = ClusterOutline::parse(&file.text, path, &constants)
        .map_err(|error| refuse(error.to_string()))?;

    if compilation.never_restarts() {
        outline.never_restarts();
    }

    let open_sets = open_sets(&compilation);
    let mut wrapper = Wrapper::default();
    let changed = configure(
        &outline,
        &compilation,
        &open_sets,
        purpose,
        &mut wrapper,
        format,
    )
    .map_err(refuse)?;
    if let Some(changed) = &changed {
        config.configuration(changed.path());
        config.wrapper = wrapper.module(compilation.sources().model());
        compilation = config.compilation(model).map_err(unreadable)?;
    }

    let survey =
        Survey::of(&compilation).map_err(|message| report::model_error(format, model, &message))?;
    place(&mut outline, survey, &open_sets, config).map_err(refuse)?;
    Ok(changed)
}

/// The constant of each open set, by the name of its process declaration.
type OpenSets = BTreeMap<String, String>;

fn open_sets(compilation: &Compilation) -> OpenSets {
    let Some(model) = compilation.model() else {
        return OpenSets::new();
    };

    let entries = model.processes.iter().filter_map(|process| {
        let set = &model.constants[model.open_set_of(process)?.index()];
        Some((process.name.to_string(), set.name.to_string()))
    });
    entries.collect()
}

/// Writes a copy of the model's configuration with the cluster's constants, unless they are the same. Adds the values
/// that a configuration cannot express to `wrapper`.
fn configure(
    outline: &ClusterOutline<'_>,
    compilation: &Compilation,
    open_sets: &OpenSets,
    purpose: Purpose,
    wrapper: &mut Wrapper,
    format: MessageFormat,
) -> Result<Option<NamedTempFile>, String> {
    let mut configuration = compilation.configuration().cloned().unwrap_or_default();
    let checked: BTreeMap<_, _> = mpcal_exec::configured_values(&configuration).collect();

    let mut changes = Vec::new();
    let visited = outline.each_constant(|name, given| {
        let sample = checked.get(name);
        let typed = match purpose {
            Purpose::Search => None,
            Purpose::Trace => run_constants::read(compilation, name, given, sample),
        };

        let Some(old) = sample else {
            // Without a type or a sample, an array may be a set or a sequence.
            if let Some(new) = typed {
                wrapper.set(&mut configuration, name, &new);
                changes.push(change(name, &new, purpose));
            } else if !matches!(given, Value::Seq(_))
                && mpcal_exec::set_configured_value(&mut configuration, name, given)
            {
                changes.push(change(name, given, purpose));
            } else {
                let reason = match purpose {
                    Purpose::Search => "where it is no literal",
                    Purpose::Trace => {
                        "because the cluster file's value is opaque or has another type"
                    }
                };
                let note = format!("`{name}` keeps its value from the configuration, {reason}");
                report::note(format, &note);
            }
            return Ok(());
        };

        let mut new = typed
            .or_else(|| convert(given, Some(old)))
            .ok_or_else(|| format!("`{name}` needs a value like {old}, found {given}"))?;

        // Further members may join, so a short list in the file must not shrink the check.
        let is_open = open_sets.values().any(|set| set == name);
        if let (true, Value::Set(listed), Value::Set(samples)) = (is_open, &mut new, old) {
            for sample in samples.iter() {
                if listed.len() < samples.len() {
                    listed.insert(sample.clone());
                }
            }
        }

        if new != *old {
            wrapper.set(&mut configuration, name, &new);
            changes.push(change(name, &new, purpose));
        }
        Ok(())
    });
    visited.map_err(|error| error.to_string())?;

    if changes.is_empty() {
        return Ok(None);
    }
    report::note(
        format,
        &format!(
            "checking with the cluster's constants: {}",
            changes.join(", ")
        ),
    );

    let crashes = compilation
        .crash_count()
        .map(|count| format!("\\* @crashes: {count};\n"))
        .unwrap_or_default();
    let configuration = wrapper.redirect(&configuration);
    let written = NamedTempFile::with_suffix(".cfg")
        .and_then(|mut file| write!(file, "{configuration}{crashes}").map(|()| file));
    written
        .map(Some)
        .map_err(|error| format!("cannot write a temporary configuration: {error}"))
}

/// The number of characters after which the value of a run's constant is cut off in a note.
const MAX_NOTED: usize = 200;

/// Returns the entry for one constant in the note that lists the changes.
fn change(name: &str, value: &Value, purpose: Purpose) -> String {
    let text = value.to_string();
    match (purpose, text.char_indices().nth(MAX_NOTED)) {
        (Purpose::Trace, Some((end, _))) => format!("{name} = {}…", &text[..end]),
        (Purpose::Search, _) | (Purpose::Trace, None) => format!("{name} = {text}"),
    }
}

/// Converts an untyped value of a cluster file to the type of `sample`. Returns `None` if it has another type.
fn convert(given: &Value, sample: Option<&Value>) -> Option<Value> {
    match (given, sample) {
        (Value::Seq(items), Some(Value::Set(samples))) => {
            let element = |item| {
                samples
                    .iter()
                    .find_map(|sample| convert(item, Some(sample)))
            };
            let elements = items.iter().map(|item| {
                if samples.is_empty() {
                    convert(item, None)
                } else {
                    element(item)
                }
            });
            elements.collect::<Option<_>>().map(Value::Set)
        }
        (Value::Set(items), Some(Value::Set(_))) => {
            convert(&Value::Seq(items.iter().cloned().collect()), sample)
        }
        (Value::Model(_), _) => Some(given.clone()),
        (Value::Str(name), Some(Value::Model(_))) => {
            // A configuration can name a model value only with an identifier. A string is as distinct from the others.
            let is_identifier = name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
            Some(if is_identifier {
                Value::Model(name.as_str().into())
            } else {
                given.clone()
            })
        }
        (Value::Bool(_), None | Some(Value::Bool(_)))
        | (Value::Int(_), None | Some(Value::Int(_)))
        | (Value::Str(_), None | Some(Value::Str(_))) => Some(given.clone()),
        _ => None,
    }
}

/// Places the surveyed processes as a node would, and records the result in `config`.
fn place(
    outline: &mut ClusterOutline<'_>,
    survey: Survey,
    open_sets: &OpenSets,
    config: &mut Config,
) -> Result<(), String> {
    // The runtime expects the names to be literals of generated code.
    for (name, id) in &survey.processes {
        outline.add_process(name.clone().leak(), id.clone());
    }
    for claim in survey.claims {
        outline.add_claim(
            claim.process,
            claim.variable.leak(),
            claim.key,
            claim.is_written,
        );
    }
    for name in survey.resources {
        outline.add_resource(name.leak());
    }

    let placement = outline.place().map_err(|error| error.to_string())?;
    let mut nodes: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    let mut joining = Vec::new();
    for ((name, id), node) in survey.processes.iter().zip(placement) {
        match node {
            Some(node) => nodes.entry(node).or_default().push(id.to_string()),
            None if open_sets.contains_key(name) => joining.push(vec![id.to_string()]),
            None => config.unplaced.push(format!("{name}({id})")),
        }
    }
    config.scenario.nodes = Some(nodes.into_values().chain(joining).collect());
    config.scenario.continues_without_disk = outline.continues_without_disk();

    // Whether a write waits beside a batch depends on the queue before the step, which a mapping macro cannot see.
    let capacities = survey
        .links
        .difference(&survey.batched_links)
        .map(|link| (outline.capacity(link), link.clone()));
    let changed =
        capacities.filter(|(capacity, _)| *capacity != MailboxConfig::default().inbox_capacity);
    config.scenario.capacities = changed.map(|(capacity, link)| (link, capacity)).collect();
    Ok(())
}
