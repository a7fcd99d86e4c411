//! One run of `verify`: sets up an engine, searches, and hands the [`Findings`] to the output.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use mpcal_check::{
    Error, Failure, Interpreted, Progress, Report, SearchOptions, SetupError, Specification,
    SpecificationOptions, Verdict, ViolationWatch,
};
use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::eval::Program;
use mpcal_compiler::{Compilation, Source, Sources, Span, SpecCompilation};
use mpcal_eval::spec::NamedTerm;

use super::assumptions::{self, Assumption, Scope};
use super::findings::Findings;
use super::{output, progress, Verify};
use crate::cli::compiled::Linked;
use crate::cli::host::ProcessHost;
use crate::cli::page::{self, Model};
use crate::cli::route::{self, Engine, Refusal};
use crate::cli::{files, graph, limits, report, Exit, MessageFormat};
use crate::Config;

/// The time after `--max-time` at which the process exits even if the search has not returned.
const OVERTIME: Duration = Duration::from_millis(900);

/// The end of the message with which both engines report a false assumption.
const FALSE_ASSUMPTION: &str = "this assumption is false";

/// The system of either engine.
#[derive(Clone, Copy)]
enum Checked<'s> {
    Archetypes(&'s Interpreted),
    Plain(&'s Specification),
}

const UNGUIDED: &str = "the walks are not guided and use one thread, because the specification uses registers, \
    statistics, the trace, files, commands or the clock; without them, deep bugs are found much sooner";

/// A run of `verify`, which may try both engines.
pub(super) struct Run<'r> {
    flags: &'r Verify,
    config: &'r Config,
    format: MessageFormat,
    /// The latest numbers of generated and distinct states and the depth, or `None` once the result is known.
    counts: Arc<Mutex<Option<[u64; 3]>>>,
    /// The flag that keeps `--max-time` from ending the process. Both engines must run under its observation.
    pub(super) watch: ViolationWatch,
}

impl<'r> Run<'r> {
    /// Starts a run. With `--max-time`, this starts a thread that ends the process if the search overruns, as it can
    /// in a single long evaluation.
    pub(super) fn start(flags: &'r Verify, config: &'r Config, format: MessageFormat) -> Self {
        let counts = Arc::new(Mutex::new(Some([0; 3])));
        let watch = ViolationWatch::default();
        // Files that the search writes must be completed, however long that takes.
        let writes_files = flags.checkpoint.is_some() || flags.dump.is_some();
        if let Some(limit) = flags
            .max_time
            .filter(|_| !writes_files && !flags.cluster.is_secondary())
        {
            let counts = counts.clone();
            let watch = watch.clone();
            std::thread::spawn(move || {
                std::thread::sleep(limits::time_left(limit.saturating_add(OVERTIME)));
                // A violation must be reported, however late.
                while watch.has_violation() {
                    std::thread::sleep(OVERTIME);
                }
                // The lock is held until the process exits, so that only one report is printed.
                let counts = lock(&counts);
                let Some(counts) = *counts else { return };
                progress::end();
                let reason =
                    "the time limit was reached; the counts are those of the last progress report";
                let findings = Findings::stopped(reason.to_owned(), counts, limits::elapsed());
                let printed =
                    output::print_report(&findings, &Sources::new(Source::new("", "")), "", format);
                std::process::exit(
                    files::conclude(printed.err().unwrap_or(Exit::Success), format) as i32,
                );
            });
        }
        Self {
            flags,
            config,
            format,
            counts,
            watch,
        }
    }

    /// Checks an MPCal model with the archetype engine. The steps are executed by `linked` if it is given.
    pub(super) fn archetypes(
        &self,
        compilation: &Compilation,
        engine: Engine,
        linked: Option<&Linked>,
    ) -> Result<Exit, Refusal> {
        let flags = self.flags;
        let code = linked
            .map(|linked| (linked.code)().map(|code| code.with_text(linked.rust)))
            .transpose();
        let system = match code.map_or_else(
            |error| Ok(Err(error.to_string())),
            |code| engine.interpreted(compilation, code),
        )? {
            Ok(system) => system
                .alias(flags.shows_alias())
                .count_branches(flags.branches),
            Err(message) => return Ok(self.model_error(&message)),
        };
        let mut system = system.find_vacuity();
        let mut search =
            flags.search_options(compilation.configuration().and_then(|c| c.check_deadlock));
        if system.guides_walks() {
            flags.deepen_walks(&mut search);
        }
        let (mut found, cluster) = match self.search(Checked::Archetypes(&system), &search) {
            Ok(found) => found,
            Err(exit) => return Ok(exit),
        };

        let mut is_compiled = linked.is_some();
        let has_passed = found.is_exhaustive() && matches!(found.verdict, Verdict::Holds);
        if is_compiled && has_passed && (search.limits.deadlock || !system.properties().is_empty())
        {
            match self.search_environment(compilation, &search) {
                Ok(None) => {}
                Ok(Some(interpreted)) => {
                    (system, found) = interpreted;
                    is_compiled = false;
                }
                Err(exit) => return Ok(exit),
            }
        }

        self.finish();
        let is_sampled = flags.simulate && system.guides_walks();
        let on_graph = if is_sampled { &[] } else { system.properties() };
        let mut findings = Findings {
            cluster,
            ..Findings::new(found, &system.property_names(), on_graph)
        };
        if is_sampled {
            findings.add_walks(system.unreached(&findings.report));
        }
        (findings.explanation, findings.vacuity) =
            (system.explanation(), system.vacuity(&findings.report));
        let skipped = system.skipped_assumptions().iter();
        findings
            .not_checked
            .extend(skipped.map(|location| format!("the ASSUME at {location}")));
        findings.add_growth(system.growing_variables());
        findings.warnings = report::apply_deny(self.config, system.warnings());
        findings.dot = flags
            .graph
            .as_ref()
            .map(|_| graph::dot(&system, search.limits.deadlock));

        // A checkpoint and the other processes of a cluster do not report the writes that they have blocked.
        let blocked_writes = system
            .blocked_writes()
            .filter(|_| !flags.resume && findings.cluster.is_none());
        findings.assumptions = self.assumptions(compilation, &findings.report, 0, blocked_writes);

        let program = || match is_compiled {
            true => Program::of(compilation),
            false => Program::of(compilation)?.with_environment(compilation),
        };
        if let Some(Ok(program)) = flags.test.as_ref().map(|_| program()) {
            findings.environment_variables =
                program.environment_variables().map(str::to_owned).collect();
        }
        if let Some(Ok(program)) = flags.html.as_ref().map(|_| program()) {
            findings.without_alias = system.without_alias(&findings.report);
            findings.page = Some(output::page(
                flags,
                &findings,
                compilation.sources(),
                Model::Archetypes(&program),
            ));
        }
        // The process is about to exit, and freeing millions of values would delay that.
        std::mem::forget(system);
        Ok(output::deliver(
            flags,
            &findings,
            compilation.sources(),
            &search,
            self.format,
        ))
    }

    /// Repeats a search of generated code in the interpreter, which also takes environment steps. Returns `None` if the
    /// model has no such steps.
    fn search_environment(
        &self,
        compilation: &Compilation,
        search: &SearchOptions,
    ) -> Result<Option<(Interpreted, Report)>, Exit> {
        let program =
            Program::of(compilation).and_then(|program| program.with_environment(compilation));
        if program
            .map_err(|message| self.model_error(&message))?
            .environment_variables()
            .next()
            .is_none()
        {
            return Ok(None);
        }
        report::note(
            self.format,
            "the generated code passes; checking the environment's steps with the interpreter",
        );

        let system = Interpreted::with_warnings(compilation, None)
            .map_err(|message| self.model_error(&message))?;
        let system = system.alias(self.flags.shows_alias()).find_vacuity();
        let mut search = SearchOptions {
            keep: None,
            dump: None,
            ..search.clone()
        };
        search.limits.time = self.flags.max_time.map(limits::time_left);

        let found = system.check(&search, &|progress| self.on_progress(progress));
        progress::end();
        Ok(Some((
            system,
            found.map_err(|error| self.search_error(&error))?,
        )))
    }

    /// Returns the assumptions of a search, or none if it has found a violation.
    fn assumptions(
        &self,
        compilation: &Compilation,
        report: &Report,
        crash_count: u8,
        blocked_writes: Option<Vec<Span>>,
    ) -> Vec<Assumption> {
        if !matches!(report.verdict, Verdict::Holds) {
            return Vec::new();
        }

        let has_cluster = self.config.scenario.nodes.is_some();
        assumptions::find(
            compilation,
            &Scope {
                crash_count,
                has_cluster,
                capacities: &self.config.scenario.capacities,
                unplaced: &self.config.unplaced,
                blocked_writes,
            },
        )
    }

    /// Checks a specification with the plain engine. `refusal` is the archetype engine's limit that caused the
    /// fallback, or `None` if the plain engine is the first choice.
    pub(super) fn plain(&self, compilation: &SpecCompilation, refusal: Option<&Refusal>) -> Exit {
        let flags = self.flags;
        let mut search = flags.search_options(compilation.check_deadlock());
        let deliver = |findings: &Findings, search: &_| {
            self.finish();
            output::deliver(flags, findings, compilation.sources(), search, self.format)
        };
        let mut options = SpecificationOptions::default();
        options.seed = flags.seed;
        options.limits = search.limits;
        options.memory =
            limits::value_budget().map(|bytes| bytes / u64::from(flags.cluster.local_count()));
        options.host = Some(Arc::new(
            ProcessHost::new(self.format, flags.allow_commands).describing(&search, false),
        ));
        options.alias = flags.shows_alias();
        options.is_simulation = flags.simulate;
        options.finds_vacuity = true;
        options.mutes_setup =
            flags.cluster.is_secondary() || search.keep.as_ref().is_some_and(|keep| keep.resume);
        let system = match Specification::new(compilation, options) {
            Ok(system) => system,
            Err(SetupError::Stopped(reason)) => {
                search.keep = None;
                return deliver(
                    &Findings::stopped(reason, [0; 3], limits::elapsed()),
                    &search,
                );
            }
            Err(SetupError::FalseAssumption(span, message)) => {
                self.finish();
                let error = Diagnostic::error("false-assumption", span, FALSE_ASSUMPTION);
                report::show(compilation.sources(), &[error], self.format);
                return self.false_assumption(&message);
            }
            Err(error) => return self.model_error(&error.to_string()),
        };
        if let Some(risk) = route::liveness_risk(&system, compilation).filter(|_| !flags.simulate) {
            if refusal.is_some() {
                return self.model_error(&format!("{risk}; pass `--as-tla` to check it anyway"));
            }
            report::note(self.format, &risk);
        }
        search.limits.time = flags.max_time.map(limits::time_left);
        if system.guides_walks() {
            flags.deepen_walks(&mut search);
        } else if flags.simulate {
            report::note(self.format, UNGUIDED);
        }
        let on_graph = || match flags.simulate && system.has_deterministic_walks() {
            true => &[],
            false => system.properties(),
        };
        let mut findings = match self.search(Checked::Plain(&system), &search) {
            Ok((found, cluster)) => Findings {
                cluster,
                ..Findings::new(found, &system.property_names(), on_graph())
            },
            Err(exit) => return exit,
        };
        if !matches!(findings.report.verdict, Verdict::Holds) {
            // A postcondition can export the counterexample. The violation remains the verdict.
            match system.check_postconditions(&findings.report) {
                Ok(()) => {}
                Err(Failure::Invariant(name)) => report::note(
                    self.format,
                    &format!("postcondition {name} is violated too"),
                ),
                Err(failure) => report::note(self.format, &format!("postcondition {failure}")),
            }
        }
        check_postconditions(&system, compilation, &mut findings);
        self.finish();
        (findings.explanation, findings.vacuity) =
            (system.explanation(), system.vacuity(&findings.report));
        if flags.simulate {
            findings.add_walks(system.unreached(&findings.report));
        }
        for vacuity in findings.vacuity.iter_mut().chain(&mut findings.unreached) {
            let generated = compilation.generated_branches();
            vacuity
                .findings
                .retain(|finding| !generated.contains(&finding.excerpt.span));
        }
        if system.has_behaviour() {
            if findings.report.generated == 0 && findings.report.is_exhaustive() {
                findings.remark = Some(
                    "there is no initial state, because the initial predicate cannot be satisfied",
                );
            }
            findings.dot = flags
                .graph
                .as_ref()
                .map(|_| graph::dot(&system, search.limits.deadlock));
        } else {
            findings.remark =
                Some("there is no behaviour to explore, so only the assumptions were checked");
            findings.dot = Some(Err(
                "there is no behaviour, so there is no state graph".to_owned()
            ));
        }
        findings.add_growth(system.growing_variables());
        findings.warnings = report::apply_deny(self.config, system.warnings());
        findings.shown_warnings = compilation.diagnostics();
        findings
            .shown_warnings
            .retain(|d| d.code == "stale-translation");
        findings.is_plain = true;
        if let Some(Ok(model)) = compilation
            .has_mpcal_block()
            .then(|| self.config.compilation(&flags.file))
        {
            findings.assumptions =
                self.assumptions(&model, &findings.report, compilation.crash_count(), None);
        }
        if flags.html.is_some() {
            findings.without_alias = system.without_alias(&findings.report);
            findings.page = Some(output::page(
                flags,
                &findings,
                compilation.sources(),
                Model::Plain(&system),
            ));
        }
        // The process is about to exit, and freeing millions of values would delay that.
        std::mem::forget(system);
        deliver(&findings, &search)
    }

    /// Runs the search, on several processes if the flags ask for that. Returns its report and the JSON statistics of its
    /// cluster, or else the exit status of a process that has no report.
    fn search(
        &self,
        system: Checked<'_>,
        options: &SearchOptions,
    ) -> Result<(Report, Option<serde_json::Value>), Exit> {
        let on_progress = |progress| self.on_progress(progress);
        #[cfg(feature = "distributed")]
        if self.flags.cluster.is_distributed() {
            let check = |cluster: &_| match system {
                Checked::Archetypes(system) => {
                    system.check_distributed(cluster, options, &on_progress)
                }
                Checked::Plain(system) => system.check_distributed(cluster, options, &on_progress),
            };
            let found =
                self.flags
                    .cluster
                    .search(check, |error| self.search_error(error), self.format);
            return found
                .map(|(report, statistics)| (report, Some(statistics)))
                .inspect_err(|_| self.finish());
        }
        let found = match system {
            Checked::Archetypes(system) => system.check(options, &on_progress),
            Checked::Plain(system) => system.check(options, &on_progress),
        };
        progress::end();
        found
            .map(|report| (report, None))
            .map_err(|error| self.search_error(&error))
    }

    fn on_progress(&self, progress: Progress) {
        *lock(&self.counts) = Some([progress.generated, progress.distinct, progress.depth]);
        limits::memory::record(&progress);
        progress::show(progress, self.watch.has_violation(), self.format);
    }

    /// Records that the result is known, after which `--max-time` no longer ends the process.
    fn finish(&self) {
        *lock(&self.counts) = None;
    }

    fn model_error(&self, message: &str) -> Exit {
        self.finish();
        let exit = report::model_error(self.format, &self.flags.file, message);
        if message.ends_with(FALSE_ASSUMPTION) {
            return self.false_assumption(message.trim_start_matches("error: "));
        }
        exit
    }

    /// Ends a run whose false assumption has been reported as an error. That is a verdict, so JSON output also has a
    /// report.
    fn false_assumption(&self, message: &str) -> Exit {
        let findings = Findings::false_assumption(message, limits::elapsed());
        if let Some(path) = &self.flags.html {
            let sources = Sources::new(Source::new("", ""));
            let document = output::page(self.flags, &findings, &sources, Model::Printed(None));
            if let Err(exit) = page::write(path, &document, self.format) {
                return exit;
            }
        }
        if self.format == MessageFormat::Human {
            return Exit::Failure;
        }
        let printed = output::print_report(
            &findings,
            &Sources::new(Source::new("", "")),
            "",
            self.format,
        );
        printed.err().unwrap_or(Exit::Failure)
    }

    fn search_error(&self, error: &Error) -> Exit {
        let exit = self.model_error(&error.to_string());
        match error {
            Error::Evaluation(_) => exit,
            Error::Spill { .. } | Error::Dump { .. } | Error::Lost | Error::Resume { .. } => {
                Exit::Usage
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Checks the entries of `POSTCONDITION` and `_POSSIBLE` if the search ran to its end without a violation, and records
/// the result in `findings`.
fn check_postconditions(
    system: &Specification,
    compilation: &SpecCompilation,
    findings: &mut Findings,
) {
    let (Some(spec), Verdict::Holds) = (compilation.spec(), &findings.report.verdict) else {
        return;
    };
    let names = |terms: &[NamedTerm]| {
        terms
            .iter()
            .map(|term| term.name.to_string())
            .collect::<Vec<_>>()
    };
    let possibilities = names(&spec.possibilities);
    let all = [names(&spec.postconditions), possibilities.clone()].concat();
    if all.is_empty() {
        return;
    }
    findings.remark = None;
    findings.checked.retain(|name| !all.contains(name));
    if findings.report.incomplete
        && (!findings.report.is_by_walks || findings.report.stop_reason().is_some())
    {
        findings.not_checked.extend(all);
        return;
    }
    let failure = match system.check_postconditions(&findings.report) {
        Ok(()) => return findings.checked.extend(all),
        Err(Failure::Invariant(name))
            if possibilities.iter().any(|possible| **possible == *name) =>
        {
            Failure::Step(
                format!("{name} is listed under _POSSIBLE, but no state or step satisfies it")
                    .into(),
            )
        }
        Err(Failure::Invariant(name)) => {
            Failure::Step(format!("postcondition {name} is violated").into())
        }
        Err(failure) => failure,
    };
    findings.report.verdict = Verdict::Violated(Some(failure), Vec::new());
}
