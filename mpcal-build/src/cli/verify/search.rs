//! One run of `verify`: loads a system, searches, and hands the [`Findings`] to the output.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use mpcal_check::{
    Error, Excerpt, Failure, Progress, Report, SearchOptions, SetupError, Specification,
    SpecificationOptions, Verdict, ViolationWatch,
};
use mpcal_compiler::diagnostic::{Code, Diagnostic, Severity};
use mpcal_compiler::{Source, Sources};
use mpcal_eval::spec::NamedTerm;
use mpcal_exec::SpecCompilation;

use super::assumptions::{self, Assumption, Scope};
use super::findings::Findings;
use super::hints::Hints;
use super::reductions::Reductions;
use super::{Verify, configured, output, progress};
use crate::Config;
use crate::cli::comparison::Outcome;
use crate::cli::compiled::Linked;
use crate::cli::host::ProcessHost;
use crate::cli::page::{self, Model};
use crate::cli::route::{Route, Subject};
use crate::cli::{Exit, MessageFormat, files, graph, limits, replay, report};

/// The time after `--max-time` at which the process exits even if the search has not returned.
const OVERTIME: Duration = Duration::from_millis(900);

/// The end of the message with which both engines report a false assumption.
const FALSE_ASSUMPTION: &str = "this assumption is false";

const IDLE: &str = "a state that waits for a further request is no deadlock; TLC reports it as one";

const LACKS_ENVIRONMENT: &str = "deadlock and liveness cannot be checked, because the `INSTANCE` leaves out the \
    environment's steps: declare the variables that the warnings name, or check only safety, with `--allow-deadlock`";

const UNPROVEN_SYMMETRY: &str =
    "the configuration's `SYMMETRY` is true, which could not be established";

const UNREPEATABLE_SYMMETRY: &str = "the SYMMETRY could not be established, so the search may have missed states: \
    remove it, and pass `--reduce`";

const UNGUIDED: &str = "the walks are not guided and use one thread, because the specification uses registers, \
    statistics, the trace, files, commands or the clock; without them, deep bugs are found much sooner";

/// A run of `verify`.
pub(super) struct Run<'r> {
    flags: &'r Verify,
    config: &'r Config,
    format: MessageFormat,
    /// The latest numbers of generated and distinct states and the depth, or `None` once the result is known.
    counts: Arc<Mutex<Option<[u64; 3]>>>,
    /// The flag that keeps `--max-time` from ending the process. Every search must run under its observation.
    pub(super) watch: ViolationWatch,
    /// The quantifier that has refuted the inferred symmetry.
    ordered_quantifier: OnceLock<Excerpt>,
    /// The comparison of a converted model with its original.
    comparison: Option<Arc<Outcome>>,
}

/// A finished search.
struct Searched {
    subject: Subject,
    system: Specification,
    options: SearchOptions,
    findings: Findings,
}

impl<'r> Run<'r> {
    /// Starts a run. With `--max-time`, this starts a thread that ends the process if the search overruns, as it can
    /// in a single long evaluation.
    pub(super) fn start(
        flags: &'r Verify,
        config: &'r Config,
        comparison: Option<Arc<Outcome>>,
        format: MessageFormat,
    ) -> Self {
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
            let comparison = comparison.clone();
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
                let findings = Findings {
                    comparison,
                    ..Findings::stopped(reason.to_owned(), counts, limits::elapsed())
                };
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
            ordered_quantifier: OnceLock::new(),
            comparison,
        }
    }

    /// Checks the model and delivers the result. The steps are executed by `linked` if it is given.
    pub(super) fn check(&self, linked: Option<&Linked>) -> Result<Exit, Exit> {
        let Searched {
            subject,
            system,
            options,
            mut findings,
        } = match linked {
            Some(linked) => self.search_compiled(linked)?,
            None => self.search_interpreted()?,
        };

        if let Some(spec) = &subject.spec {
            self.export_counterexample(&system, &findings.report);
            check_postconditions(&system, spec, &mut findings);
        }
        self.finish();
        self.diagnose(&subject, &system, &mut findings);

        // A false symmetry can only hide a violation.
        let has_passed = !self.flags.simulate && matches!(findings.report.verdict, Verdict::Holds);

        // A checkpoint, a dump, the other processes and a spent limit belong to the first search.
        let can_repeat = findings.report.is_exhaustive()
            && options.keep.is_none()
            && options.dump.is_none()
            && findings.cluster.is_none();
        if let Some(warning) = has_passed.then(|| system.symmetry_warning()).flatten() {
            let is_denied = warning.code.is_among(&self.config.deny);
            if is_denied || !can_repeat {
                let error = Diagnostic {
                    severity: Severity::Error,
                    ..warning
                };
                report::show(system.sources(), &[error], self.format);
                return Err(Exit::Failure);
            }

            report::show(system.sources(), &[warning], self.format);
            drop(system);
            return self.check_without_symmetry(linked);
        }

        let is_sound = if has_passed {
            system.has_sound_symmetry()
        } else {
            Some(true)
        };
        let is_mpcal = subject
            .spec
            .as_ref()
            .is_none_or(SpecCompilation::has_mpcal_block);
        if is_sound != Some(true) && is_mpcal && findings.report.is_exhaustive() {
            if !can_repeat {
                return Err(self.model_error(UNREPEATABLE_SYMMETRY));
            }
            report::note(
                self.format,
                "the SYMMETRY could not be established; `--reduce` names the cause",
            );
            drop(system);
            return self.check_without_symmetry(linked);
        }
        if is_sound != Some(true) {
            findings
                .assumptions
                .push(Assumption::configured(UNPROVEN_SYMMETRY.to_owned()));
        }
        self.prepare_files(&subject, &system, &options, &mut findings);

        let exit = output::deliver(
            self.flags,
            &findings,
            system.sources(),
            &options,
            self.format,
        );
        // The process is about to exit, and freeing millions of values would delay that.
        std::mem::forget(system);
        Ok(exit)
    }

    fn check_without_symmetry(&self, linked: Option<&Linked>) -> Result<Exit, Exit> {
        report::note(self.format, "searching again without SYMMETRY");

        let mut config = self.config.clone();
        config.scenario.omitted_sections.push("SYMMETRY");
        *lock(&self.counts) = Some([0; 3]);
        let run = Run {
            flags: self.flags,
            config: &config,
            format: self.format,
            counts: self.counts.clone(),
            watch: self.watch.clone(),
            ordered_quantifier: OnceLock::new(),
            comparison: self.comparison.clone(),
        };
        run.check(linked)
    }

    fn route(&self) -> Route<'r> {
        Route {
            file: &self.flags.file,
            config: self.config,
            presentation: self.flags.presentation(),
            format: self.format,
        }
    }

    /// Searches the model, and does so again without symmetry if the search refutes the inferred one.
    fn search_interpreted(&self) -> Result<Searched, Exit> {
        let searched = self.search_model(false)?;
        let Some(quantifier) = searched.system.ordered_quantifier() else {
            return Ok(searched);
        };

        // The checkpoint, the dump and the other processes belong to the first search.
        let reason = format!(
            "the expression at {quantifier} may fail or take too long in another order of the elements"
        );
        if searched.options.keep.is_some()
            || searched.options.dump.is_some()
            || searched.findings.cluster.is_some()
        {
            self.model_error(&format!("{reason}: search without `--reduce`"));
            return Err(Exit::Usage);
        }

        // The end of an observation clears the first search's failure, which would suspend `--max-time`.
        self.watch.observe(|| drop(searched));
        report::note(
            self.format,
            &format!("{reason}; searching again without symmetry"),
        );
        self.ordered_quantifier.get_or_init(|| quantifier);
        self.search_model(true)
    }

    /// Searches the model. `is_repetition` is `true` after another search, which owns the checkpoint.
    fn search_model(&self, is_repetition: bool) -> Result<Searched, Exit> {
        let (subject, system) = self.route().load(&|spec| self.system_options(spec))?;
        let mut options = self.flags.search_options(subject.check_deadlock());
        if is_repetition {
            options.keep = None;
            options.dump = None;
        }
        self.search_system(subject, system, options)
    }

    /// Searches the generated code. If it passes but lacks steps that could change the verdict, searches the model too.
    fn search_compiled(&self, linked: &Linked) -> Result<Searched, Exit> {
        let model = self
            .config
            .compilation(&self.flags.file)
            .map_err(|error| report::file_error(self.format, &error))?;
        if model.has_effects() {
            let note = "generated code has no steps in which the calls of an `Effect` land; checking the model";
            report::note(self.format, note);
            return self.search_model(false);
        }
        let code = (linked.code)().map_err(|error| self.model_error(&error.to_string()))?;

        let mut crashless = self.config.clone();
        let route = Route {
            config: crashless.crashes(0),
            ..self.route()
        };
        let (subject, system) = route.load_compiled(code.with_text(linked.rust))?;
        let mut options = self.flags.search_options(subject.check_deadlock());
        if self.flags.simulate && (model.needs_translation() || model.has_guarded_reads()) {
            // Walks go on until their time is up, and would leave none for the model.
            options.limits.time = options.limits.time.map(|time| time / 2);
        }
        let mut searched = self.search_system(subject, system, options)?;

        let found = &searched.findings.report;
        if matches!(found.verdict, Verdict::Unmet(..)) && model.has_fair_branches() {
            let note = "a property needs `@fair`, which a search of generated code lacks; checking the model";
            report::note(self.format, note);
            return self.search_model(true);
        }

        let has_passed =
            matches!(found.verdict, Verdict::Holds) && (!found.incomplete || found.is_by_walks);
        let checks_progress =
            searched.options.limits.deadlock || !searched.system.properties().is_empty();
        let omitted = if model.needs_translation() {
            Some("the crashes")
        } else if model.has_guarded_reads() {
            Some("the contracts of the mapping macros")
        } else {
            let may_miss_hang =
                found.is_exhaustive() && checks_progress && model.has_environment_steps();
            may_miss_hang.then_some("the environment's steps")
        };

        if let Some(omitted) = omitted.filter(|_| has_passed) {
            let note =
                format!("the generated code passes; checking {omitted} with the interpreter");
            report::note(self.format, &note);
            return self.search_model(true);
        }

        searched
            .findings
            .not_checked
            .extend(omitted.map(str::to_owned));

        // This query runs the passes whose warnings a search of the model would have shown.
        let _ = mpcal_exec::verdict_warnings(&model);
        report::show(model.sources(), &model.diagnostics(), self.format);
        if model.has_errors() {
            return Err(Exit::Failure);
        }
        Ok(searched)
    }

    fn system_options(&self, spec: &SpecCompilation) -> SpecificationOptions {
        let flags = self.flags;
        let search = flags.search_options(spec.check_deadlock());
        let host = ProcessHost::new(self.format, flags.allow_commands).describing(&search, false);

        let mut options = SpecificationOptions::default();
        options.seed = flags.seed;
        options.limits = search.limits;
        options.memory =
            limits::value_budget().map(|bytes| bytes / u64::from(flags.cluster.local_count()));
        options.host = Some(Arc::new(host));
        options.is_simulation = flags.simulate;
        options.finds_vacuity = true;
        options.mutes_setup = flags.cluster.is_secondary() || flags.resume;
        options
    }

    fn search_system(
        &self,
        subject: Subject,
        system: Result<Specification, SetupError>,
        mut options: SearchOptions,
    ) -> Result<Searched, Exit> {
        let flags = self.flags;
        let mut system = system.map_err(|error| self.setup_error(&subject, error, &options))?;
        system.show_alias(flags.shows_alias());
        if !system.count_branches(flags.branches) {
            let message = "`--branches` cannot repeat steps that use an operator of TLC or an unbounded quantifier";
            return Err(report::error(
                self.format,
                Some(&flags.file),
                message,
                Some("use `--coverage`"),
            ));
        }

        let checks_progress = options.limits.deadlock || !system.properties().is_empty();
        if checks_progress
            && subject
                .spec
                .as_ref()
                .is_some_and(SpecCompilation::lacks_environment)
        {
            return Err(self.model_error(LACKS_ENVIRONMENT));
        }

        if system.guides_walks() {
            flags.deepen_walks(&mut options);
        } else if flags.simulate && subject.spec.is_some() && !flags.branches {
            report::note(self.format, UNGUIDED);
        }

        let reductions = flags.reduce.then(|| {
            Reductions(system.reduce(options.limits.deadlock, self.ordered_quantifier.get()))
        });
        let (found, cluster) = self.search(&system, &options)?;
        let on_graph = match flags.simulate && system.has_deterministic_walks() {
            true => &[],
            false => system.properties(),
        };
        let findings = Findings {
            cluster,
            reductions,
            has_crashes: subject.crash_count() > 0,
            comparison: self.comparison.clone(),
            ..Findings::new(found, &subject.property_names, on_graph)
        };
        Ok(Searched {
            subject,
            system,
            options,
            findings,
        })
    }

    fn setup_error(&self, subject: &Subject, error: SetupError, options: &SearchOptions) -> Exit {
        self.finish();
        match (error, &subject.spec) {
            (SetupError::Stopped(reason), Some(spec)) => {
                let findings = Findings::stopped(reason, [0; 3], limits::elapsed());
                let options = options.clone().with_keep(None);
                output::deliver(self.flags, &findings, spec.sources(), &options, self.format)
            }
            (SetupError::FalseAssumption(span, message), Some(spec)) => {
                let error = Diagnostic::error(Code::FalseAssumption, span, FALSE_ASSUMPTION);
                report::show(spec.sources(), &[error], self.format);
                self.false_assumption(&message)
            }
            (error, _) => self.model_error(&error.to_string()),
        }
    }

    /// Evaluates the postconditions after a violation, because they can export it. The violation remains the verdict.
    fn export_counterexample(&self, system: &Specification, found: &Report) {
        if matches!(found.verdict, Verdict::Holds) {
            return;
        }

        match system.check_postconditions(found) {
            Ok(()) => {}
            Err(Failure::Invariant(name)) => report::note(
                self.format,
                &format!("postcondition {name} is violated too"),
            ),
            Err(failure) => report::note(self.format, &format!("postcondition {failure}")),
        }
    }

    /// Adds the reasons, the gaps, the warnings and the assumptions of a verdict.
    fn diagnose(&self, subject: &Subject, system: &Specification, findings: &mut Findings) {
        let flags = self.flags;
        findings.is_plain = system.processes().is_none();
        findings.explanation = system.explanation();
        findings.add_note(system.sources(), &flags.file);
        findings.vacuity = system.vacuity(&findings.report);
        if flags.simulate && (system.guides_walks() || subject.spec.is_some()) {
            findings.add_walks(system.unreached(&findings.report));
        }
        findings.add_growth(system.growing_variables());
        findings.warnings = report::apply_deny(self.config, system.warnings());

        // A checkpoint and the other processes of a cluster do not report their idle states or blocked writes.
        let has_all_steps = !flags.resume && findings.cluster.is_none();
        let has_idled = system.has_idled() || !has_all_steps && system.may_idle();
        if has_idled && matches!(findings.report.verdict, Verdict::Holds) {
            report::note(self.format, IDLE);
        }

        if let Some(spec) = &subject.spec {
            for vacuity in findings.vacuity.iter_mut().chain(&mut findings.unreached) {
                let generated = spec.generated_branches();
                vacuity
                    .findings
                    .retain(|finding| !generated.contains(&finding.excerpt.span));
            }
        }

        if !system.has_behaviour() {
            findings.remark =
                Some("there is no behaviour to explore, so only the assumptions were checked");
        } else if findings.report.generated == 0 && findings.report.is_exhaustive() {
            findings.remark = Some(
                "there is no initial state, because the initial predicate cannot be satisfied",
            );
        }

        let is_mpcal = subject
            .spec
            .as_ref()
            .is_none_or(SpecCompilation::has_mpcal_block);
        if let (Some(model), true, Verdict::Holds) =
            (&subject.model, is_mpcal, &findings.report.verdict)
        {
            let scope = Scope {
                spec: system.spec(),
                crash_count: subject.crash_count(),
                has_cluster: self.config.scenario.nodes.is_some(),
                capacities: &self.config.scenario.capacities,
                unplaced: &self.config.unplaced,
                blocked_writes: system.blocked_writes().filter(|_| has_all_steps),
            };
            let replaced = configured::assumptions(subject, &flags.file, self.config);
            findings.assumptions = replaced.into_iter().map(Assumption::configured).collect();
            findings
                .assumptions
                .extend(assumptions::find(model, &scope));
        }
    }

    /// Computes the contents of the requested files that need the system.
    fn prepare_files(
        &self,
        subject: &Subject,
        system: &Specification,
        options: &SearchOptions,
        findings: &mut Findings,
    ) {
        let flags = self.flags;
        findings.dot = flags.graph.as_ref().map(|_| match system.has_behaviour() {
            true => graph::dot(system, options.limits.deadlock),
            false => Err("there is no behaviour, so there is no state graph".to_owned()),
        });

        if let (Some(_), Some(model), Some((program, _))) =
            (&flags.test, &subject.model, system.processes())
        {
            let run = replay::CheckedModel {
                file: &flags.file,
                config: self.config,
                model,
                program,
            };
            findings.test = replay::test(&run, &findings.report).transpose();
        }

        // Programs read the translation's variables, such as `pc`, from the trace of a search with crashes.
        if flags.itf.is_some() {
            findings.exported = system.with_translated_variables(&findings.report);
        }

        if flags.html.is_some() {
            let (sources, model) = Model::of(system);
            findings.without_alias = system.without_alias(&findings.report);
            findings.page = Some(output::page(flags, findings, sources, model));
        }
    }

    /// Runs the search, on several processes if the flags ask for that. Returns its report and the JSON statistics of its
    /// cluster, or else the exit status of a process that has no report.
    fn search(
        &self,
        system: &Specification,
        options: &SearchOptions,
    ) -> Result<(Report, Option<serde_json::Value>), Exit> {
        let flags = self.flags;
        let has_hints = !flags.simulate && !flags.cluster.is_secondary();
        let hints = has_hints.then(|| Hints::new(system, options.limits.deadlock, flags.reduce));
        let on_progress = |progress: Progress| {
            for note in hints.iter().flat_map(|hints| hints.due(progress.elapsed)) {
                progress::end();
                report::note(self.format, &note);
            }
            self.on_progress(progress);
        };

        #[cfg(feature = "distributed")]
        if self.flags.cluster.is_distributed() {
            let check = |cluster: &_| system.check_distributed(cluster, options, &on_progress);
            let found =
                self.flags
                    .cluster
                    .search(check, |error| self.search_error(error), self.format);
            return found
                .map(|(report, statistics)| (report, Some(statistics)))
                .inspect_err(|_| self.finish());
        }
        let found = system.check(options, &on_progress);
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
