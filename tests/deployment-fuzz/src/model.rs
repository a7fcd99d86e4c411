//! A generated model, and its text in MPCal.
//!
//! The judge relies on two properties. Every step moves to a later label, so a run ends and no step looks like one of
//! the environment. Every answer that a step reads is mixed into a local variable, so the local states tell the run.

use std::collections::{BTreeMap, BTreeSet};

use mpcal_compiler::{Compilation, Options, Source};

/// The budget that all faults share. No run exhausts it.
pub(crate) const BUDGET: &str = "faults";

/// The mapping macro that comes from a library.
pub(crate) const LOG: &str = "ReplicatedLog";

/// The number of values of a computed index.
pub(crate) const JOB_COUNT: usize = 3;

/// The id of the process that may be the member of an open set.
pub(crate) const MEMBER: usize = 2;

/// The local variables. A step writes `$seen` for `seen1`, `seen2` and so on.
pub(crate) const LOCALS: [&str; 5] = ["seen", "job", "asked", STAMP, TOLD];

/// The local variable that holds an instant, shifted by a multiple of [`STAMP_UNIT`].
pub(crate) const STAMP: &str = "stamp";

/// A number of milliseconds that no run reaches, so that a shift can be told from the time.
pub(crate) const STAMP_UNIT: i64 = 10_000_000;

/// The local variable that counts the published events, and is the value of the latest.
pub(crate) const TOLD: &str = "told";

/// The world of the `Effect`, which is the sum of the arguments of the calls that have landed.
pub(crate) const WORLD: &str = "balance";

#[derive(Default)]
pub(crate) struct Model {
    pub(crate) seed: u64,
    /// The processes. The id of each is its index plus 1.
    pub(crate) processes: Vec<Process>,
    /// The initial value of each global variable.
    pub(crate) globals: BTreeMap<&'static str, String>,
    pub(crate) durable_globals: BTreeSet<&'static str>,
    /// The most crashes in a run.
    pub(crate) crash_count: u8,
    /// The `capacity` settings of the cluster, by resource.
    pub(crate) capacities: BTreeMap<&'static str, usize>,
}

/// An archetype and its only instance.
#[derive(Default)]
pub(crate) struct Process {
    pub(crate) parameters: BTreeMap<String, Parameter>,
    /// The statements under each label.
    pub(crate) steps: Vec<String>,
    pub(crate) is_durable: bool,
    /// `true` if the instance is the member of the open set `Members`.
    pub(crate) is_member: bool,
    pub(crate) durable_locals: Vec<&'static str>,
}

#[derive(Clone)]
pub(crate) struct Parameter {
    pub(crate) variable: &'static str,
    pub(crate) is_indexed: bool,
    /// The mapping macro with its arguments.
    pub(crate) mapping: Option<String>,
}

impl Model {
    /// Returns the names of the macros that the model uses.
    pub(crate) fn macros(&self) -> BTreeSet<&str> {
        let parameters = self
            .processes
            .iter()
            .flat_map(|process| process.parameters.values());
        parameters
            .filter_map(|parameter| parameter.mapping.as_ref()?.split('(').next())
            .collect()
    }

    pub(crate) fn source(&self) -> Source {
        Source::new(format!("m{}.tla", self.seed), self.text())
    }

    pub(crate) fn compile(&self, job_count: usize) -> Compilation {
        let configuration = Source::new("model.cfg", configuration(job_count));
        let options = Options {
            configuration: Some(configuration),
            ..Options::default()
        };
        Compilation::with_reader(self.source(), &|name| Ok(library(name)), options)
            .with_deployment(true)
    }

    pub(crate) fn text(&self) -> String {
        let mut text = format!(
            "---- MODULE m{} ----\n\\* @crashes: {};\n",
            self.seed, self.crash_count
        );
        text += "EXTENDS Naturals, Sequences, TLC\nCONSTANT MaxJobs\n";
        if self.processes.iter().any(|process| process.is_member) {
            text += "\\* @open\n";
        }
        text += "CONSTANT Members\n";
        if self.globals.contains_key(WORLD) {
            text += "Deposit(sum, amount) == {[world |-> sum + amount, result |-> sum + amount]}\n";
        }
        text += "(*\n--mpcal Fuzzed {\n";

        let mut imports = self.macros();
        if imports.remove(LOG) {
            text += &format!("  import {LOG} from mpcal_raft::{LOG};\n");
        }
        let imports = Vec::from_iter(imports);
        if !imports.is_empty() {
            text += &format!("  import {};\n", imports.join(", "));
        }
        text.extend(
            (1..)
                .zip(&self.processes)
                .map(|(id, process)| process.archetype(id)),
        );

        text += "  variables\n";
        for (name, initial) in &self.globals {
            text += &declaration(name, initial, self.durable_globals.contains(name));
        }
        text.extend(
            (1..)
                .zip(&self.processes)
                .map(|(id, process)| process.instance(id)),
        );
        text + "}\n*)\n====\n"
    }
}

impl Process {
    fn mentions(&self, text: &str) -> bool {
        self.steps.iter().any(|step| step.contains(text))
    }

    fn archetype(&self, id: usize) -> String {
        let parameters: Vec<_> = self
            .parameters
            .iter()
            .map(|(name, parameter)| format!("ref {name}{}", parameter.index()))
            .collect();
        let mut text = String::from(if self.is_durable {
            "  \\* @durable\n"
        } else {
            ""
        });
        text += &format!("  archetype A{id}({})\n", parameters.join(", "));

        let locals: Vec<_> = LOCALS
            .into_iter()
            .filter(|name| self.mentions(&format!("${name}")))
            .collect();
        if !locals.is_empty() {
            text += "  variables\n";
        }
        for name in locals {
            text += &declaration(
                &format!("${name}"),
                "1",
                self.durable_locals.contains(&name),
            );
        }

        text += "  {\n";
        text.extend(
            (1..)
                .zip(&self.steps)
                .map(|(number, step)| format!("    p{id}s{number}: {step}\n")),
        );
        text += "  }\n";
        LOCALS.iter().fold(text, |text, name| {
            text.replace(&format!("${name}"), &format!("{name}{id}"))
        })
    }

    fn instance(&self, id: usize) -> String {
        let argument =
            |parameter: &Parameter| format!("ref {}{}", parameter.variable, parameter.index());
        let arguments: Vec<_> = self.parameters.values().map(argument).collect();
        let ids = if self.is_member {
            "\\in Members".to_owned()
        } else {
            format!("= {id}")
        };
        let mut text = format!(
            "  fair process (p{id} {ids}) == instance A{id}({})",
            arguments.join(", ")
        );

        for (position, parameter) in (1..).zip(self.parameters.values()) {
            if let Some(mapping) = &parameter.mapping {
                text += &format!(
                    "\n    mapping @{position}{} via {mapping}",
                    parameter.index()
                );
            }
        }
        text + ";\n"
    }
}

impl Parameter {
    fn index(&self) -> &'static str {
        if self.is_indexed { "[_]" } else { "" }
    }
}

/// Returns the module that a model imports as `name`.
pub(crate) fn library(name: &str) -> Option<Source> {
    let text = include_str!("../../../mpcal-raft/ReplicatedLog.tla");
    name.ends_with(LOG)
        .then(|| Source::new(format!("{LOG}.tla"), text))
}

fn declaration(name: &str, initial: &str, is_durable: bool) -> String {
    let annotation = if is_durable { "    \\* @durable\n" } else { "" };
    format!("{annotation}    {name} = {initial};\n")
}

/// Returns the configuration in which a variable with a computed index has `job_count` entries.
pub(crate) fn configuration(job_count: usize) -> String {
    format!("SPECIFICATION Spec\nCONSTANTS MaxJobs = {job_count} Members = {{{MEMBER}}}\n")
}
