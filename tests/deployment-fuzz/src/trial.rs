//! The program of a batch: simulates and judges each layout of its models, and prints a [`Record`] for each result.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use mpcal_check::{Interpreted, Specification, SpecificationOptions, System, Worker};
use mpcal_compiler::Source;
use mpcal_exec::{SpecCompilation, SpecOptions};
use mpcal_runtime::deploy::Cluster;

use crate::erased::Wire;
use crate::generate::generate;
use crate::graph::Graph;
use crate::history::Event;
use crate::judge::{Difference, Verdict, judge};
use crate::model::{JOB_COUNT, Model, WORLD, configuration, library};
use crate::simulate::{Schedule, layouts, simulate};
use crate::subscriber::Subscriber;
use crate::tally::{DEPLOYMENTS, DIFFERENCES, ERRORS, RUNS, Record};

const RUNS_PER_DEPLOYMENT: u64 = 5;

/// The time without a step that confirms a hang. It exceeds every time limit of the runtime.
const HANG_SECONDS: u32 = 90;

/// A deployment under test.
struct Trial<'a> {
    model: &'a Model,
    cluster: &'a Cluster<Wire>,
    report: PathBuf,
}

/// Tests the `models`, each given by its seed and its wiring. Writes a report of each difference to `directory`.
pub fn run_batch(models: &[(u64, Wire)], directory: &str) {
    for &(seed, wire) in models {
        if let Err(error) =
            mpcal_compiler::with_stack(|| test_model(&generate(seed), wire, Path::new(directory)))
        {
            println!(
                "{}",
                Record {
                    seed,
                    group: ERRORS,
                    name: "not judged",
                    detail: &format!("{error:#}")
                }
            );
        }
    }
}

fn test_model(model: &Model, wire: Wire, directory: &Path) -> Result<()> {
    for (cluster, layout) in layouts(model, wire)?.iter().zip(["default", "merged"]) {
        let trial = Trial {
            model,
            cluster,
            report: directory.join(format!("m{}-{layout}.txt", model.seed)),
        };

        // As in `verify`, the archetype engine checks a model that has no crashes, no effects and no cluster file.
        let is_default = layout == "default";
        if is_default && model.crash_count == 0 && !model.globals.contains_key(WORLD) {
            trial.run(
                &Interpreted::new(&model.compile(JOB_COUNT)).map_err(|error| anyhow!(error))?,
            )?;
        } else {
            trial.run(&trial.translation(is_default)?)?;
        }
        trial.record(DEPLOYMENTS, &format!("{layout} layout"), "");
    }
    Ok(())
}

impl Trial<'_> {
    fn record(&self, group: &str, name: &str, detail: &str) {
        println!(
            "{}",
            Record {
                seed: self.model.seed,
                group,
                name,
                detail
            }
        );
    }

    fn nodes(&self) -> Vec<Vec<String>> {
        self.cluster
            .nodes
            .iter()
            .map(|node| node.processes.iter().map(ToString::to_string).collect())
            .collect()
    }

    fn translation(&self, is_default: bool) -> Result<Specification> {
        let mut options = SpecOptions::default();
        options.configuration = Some(Source::new("model.cfg", configuration(JOB_COUNT)));
        options.scenario.nodes = (!is_default).then(|| self.nodes());

        let compilation =
            SpecCompilation::new(self.model.source(), &|name| Ok(library(name)), options);
        ensure!(!compilation.has_errors(), "{}", compilation.report(false));
        Ok(Specification::new(
            &compilation,
            SpecificationOptions::default(),
        )?)
    }

    /// Judges runs until one differs from `system`.
    fn run(&self, system: &impl System) -> Result<()> {
        let mut graph = Graph::new(system)?;
        for number in 0..RUNS_PER_DEPLOYMENT {
            let mut schedule = Schedule::random(self.model, self.cluster, number);
            let mut outcome = self.attempt(&mut graph, &schedule)?;
            if matches!(outcome.0, Verdict::Different(_) | Verdict::Inconclusive) {
                schedule.quiet_seconds = HANG_SECONDS;
                outcome = self.attempt(&mut graph, &schedule)?;
            }

            match outcome {
                (Verdict::Terminated, _) => self.record(RUNS, "terminated", ""),
                (Verdict::Deadlocked, _) => self.record(RUNS, "stuck like the model", ""),
                (Verdict::Inconclusive, _) => self.record(RUNS, "inconclusive", ""),
                (Verdict::Different(difference), events) => {
                    self.record(RUNS, "different", "");
                    return self.shrink_and_report(&mut graph, schedule, difference, events);
                }
            }
        }
        Ok(())
    }

    fn attempt(
        &self,
        graph: &mut Graph<impl Worker>,
        schedule: &Schedule,
    ) -> Result<(Verdict, Vec<Event>)> {
        let subscriber = Subscriber::default();
        let (events, failure) = simulate(self.model, self.cluster, schedule, &subscriber);
        let verdict = match failure {
            Some(failure) => Verdict::Different(Difference {
                kind: "node failure",
                detail: failure.to_string(),
            }),
            None => match subscriber.difference(&events) {
                Some(difference) => Verdict::Different(difference),
                None => judge(graph, &events)?,
            },
        };
        Ok((verdict, events))
    }

    /// Removes the faults that a difference does not need, and writes its report.
    fn shrink_and_report(
        &self,
        graph: &mut Graph<impl Worker>,
        mut schedule: Schedule,
        mut difference: Difference,
        mut events: Vec<Event>,
    ) -> Result<()> {
        for position in (0..schedule.faults.0.len()).rev() {
            let mut smaller = schedule.clone();
            smaller.faults.0.remove(position);

            let (Verdict::Different(found), history) = self.attempt(graph, &smaller)? else {
                continue;
            };
            if found.kind == difference.kind {
                schedule = smaller;
                difference = found;
                events = history;
            }
        }

        let Difference { kind, detail } = difference;
        let mut text = format!("{kind}: {detail}\n\nnodes: {:?}\n", self.nodes());
        text += &format!(
            "capacities: {:?}\nfaults:\n{}\nhistory:\n",
            self.model.capacities, schedule.faults
        );
        text.extend(
            (1..)
                .zip(&events)
                .map(|(number, event)| format!("{number:4}  {event}\n")),
        );
        text += &format!("\n{}\n{}", self.model.text(), configuration(JOB_COUNT));

        self.record(DIFFERENCES, kind, &detail);
        std::fs::write(&self.report, text)
            .with_context(|| format!("cannot write {}", self.report.display()))
    }
}
