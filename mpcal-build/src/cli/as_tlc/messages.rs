//! TLC's output format: numbered messages, source locations and exit codes.
//!
//! With `-tool`, each message is framed by lines that give its code and class, and editors read only those.

use std::io::{self, Write};
use std::time::{Duration, SystemTime};

use mpcal_check::{Phase, Progress};
use mpcal_compiler::diagnostic::Diagnostic;
use mpcal_compiler::{Sources, Span};

/// The code of a message, as TLC numbers it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Code {
    General = 1000,
    OutOfMemory = 1001,
    WrongArguments = 1102,
    InitialStateFailed = 2102,
    AssumptionFalse = 2104,
    AssumptionFailed = 2105,
    InvariantViolatedInitially = 2107,
    PropertyViolatedInitially = 2108,
    InvariantViolated = 2110,
    InvariantFailed = 2111,
    ActionPropertyViolated = 2112,
    ActionPropertyFailed = 2113,
    Deadlock = 2114,
    TemporalPropertyViolated = 2116,
    BehaviourUpToHere = 2121,
    BackToState = 2122,
    AssertionFailed = 2132,
    Starting = 2185,
    Finished = 2186,
    ModeBreadthFirst = 2187,
    ModeSimulation = 2188,
    ComputingInitial = 2189,
    InitialStates = 2190,
    InitialStatesWithDuplicates = 2191,
    Success = 2193,
    Depth = 2194,
    CheckpointEnd = 2196,
    Statistics = 2199,
    Progress = 2200,
    CoverageStart = 2201,
    CoverageEnd = 2202,
    StatisticsDepthFirst = 2204,
    ProgressSimulation = 2209,
    StatisticsSimulation = 2210,
    State = 2217,
    Stuttering = 2218,
    ParserEnd = 2219,
    ParserStart = 2220,
    CoverageCount = 2221,
    Tautology = 2253,
    Version = 2262,
    Counterexample = 2264,
    ModeDepthFirst = 2271,
    PostconditionFalse = 2404,
    PostconditionFailed = 2405,
    ExplorationWritten = 2501,
    CoverageAction = 2772,
    CoverageInitial = 2773,
    ParsingFailed = 3002,
    ConfigurationUnreadable = 5001,
}

/// The exit code of a run, as TLC numbers it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Success = 0,
    WrongArguments = 1,
    Assumption = 10,
    Deadlock = 11,
    Safety = 12,
    Liveness = 13,
    Assertion = 14,
    SpecEvaluation = 75,
    InvariantEvaluation = 76,
    LivenessEvaluation = 77,
    Interrupted = 130,
    ModuleError = 150,
    ConfigurationError = 151,
    Error = 255,
}

/// The class of a message, as TLC numbers it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Class {
    Plain = 0,
    Error = 1,
    Warning = 3,
    State = 4,
}

/// A writer of messages to standard output.
pub(super) struct Printer {
    pub(super) is_tool: bool,
    hides_warnings: bool,
    suppressed: Vec<u32>,
}

impl Printer {
    pub(super) fn new(is_tool: bool, hides_warnings: bool, suppressed: Vec<u32>) -> Self {
        Self {
            is_tool,
            hides_warnings,
            suppressed,
        }
    }

    /// Prints text that is not a numbered message.
    pub(super) fn line(&self, text: &str) {
        crate::destinations::record("standard output", writeln!(io::stdout().lock(), "{text}"));
    }

    fn message(&self, code: Code, class: Class, prefix: &str, text: &str) {
        let code = code as u32;
        if class != Class::Error && self.suppressed.contains(&code) {
            return;
        }
        self.line(&match self.is_tool {
            true => format!(
                "@!@!@STARTMSG {code}:{} @!@!@\n{text}\n@!@!@ENDMSG {code} @!@!@",
                class as u32
            ),
            false => format!("{prefix}{text}"),
        });
    }

    pub(super) fn info(&self, code: Code, text: &str) {
        self.message(code, Class::Plain, "", text);
    }

    /// Prints a message that TLC prints only with `-tool`.
    pub(super) fn tool_only(&self, code: Code, text: &str) {
        if self.is_tool {
            self.info(code, text);
        }
    }

    pub(super) fn error(&self, code: Code, text: &str) {
        self.message(code, Class::Error, "Error: ", text);
    }

    pub(super) fn warning(&self, text: &str) {
        if !self.hides_warnings {
            self.message(Code::General, Class::Warning, "Warning: ", text);
        }
    }

    /// Prints one entry of a counterexample. `number` is the position of the state, counted from 1.
    pub(super) fn state(&self, code: Code, number: usize, text: &str) {
        self.message(code, Class::State, "State ", &format!("{number}: {text}"));
    }

    /// Prints the step of a counterexample that closes its cycle. `action` is in angle brackets.
    pub(super) fn back_to_state(&self, number: usize, action: &str) {
        let text = match self.is_tool {
            true => format!("{number}: Back to state: {action}\n"),
            false => format!("Back to state {number}: {action}\n"),
        };
        self.message(Code::BackToState, Class::State, "", &text);
    }

    pub(super) fn initial_states(&self, generated: u64, distinct: u64) {
        let plural = if generated == 1 { "" } else { "s" };
        let now = now();
        let (code, counts) = match generated == distinct {
            true => (
                Code::InitialStates,
                format!("{generated} distinct state{plural} generated"),
            ),
            false => (
                Code::InitialStatesWithDuplicates,
                format!("{generated} state{plural} generated, with {distinct} of them distinct"),
            ),
        };
        self.info(
            code,
            &format!("Finished computing initial states: {counts} at {now}."),
        );
    }

    pub(super) fn progress(&self, progress: &Progress) {
        let Progress {
            phase,
            generated,
            distinct,
            depth,
            left,
            elapsed,
        } = *progress;
        let start = format!(
            "Progress({depth}) at {}: {} states generated",
            now(),
            grouped(generated)
        );
        if phase == Phase::Walks {
            let text = format!("{start}, -1 distinct states found, -1 states left on queue.");
            return self.info(Code::ProgressSimulation, &text);
        }
        let rate =
            |count: u64| grouped((count as f64 * 60.0 / elapsed.as_secs_f64().max(0.001)) as u64);
        let text = format!(
            "{start} ({} s/min), {} distinct states found ({} ds/min), {} states left on queue.",
            rate(generated),
            grouped(distinct),
            rate(distinct),
            grouped(left)
        );
        self.info(Code::Progress, &text);
    }

    pub(super) fn finished(&self, elapsed: Duration) {
        let seconds = elapsed.as_secs();
        let duration = match (seconds / 3600, seconds / 60 % 60) {
            _ if self.is_tool => format!("{}ms", elapsed.as_millis()),
            (0, 0) => format!("{seconds:02}s"),
            (0, minutes) => format!("{minutes:02}min {:02}s", seconds % 60),
            (hours, minutes) => format!("{hours:02}h {minutes:02}min"),
        };
        self.info(
            Code::Finished,
            &format!("Finished in {duration} at ({})", now()),
        );
    }
}

/// Returns the date and time in UTC, as in `2026-04-01 13:05:00`.
pub(super) fn now() -> String {
    humantime::format_rfc3339_seconds(SystemTime::now())
        .to_string()
        .replace('T', " ")
        .replace('Z', "")
}

/// Formats a number with a comma between groups of three digits.
fn grouped(number: u64) -> String {
    match number / 1000 {
        0 => number.to_string(),
        thousands => format!("{},{:03}", grouped(thousands), number % 1000),
    }
}

/// Returns the module of `span`, and the line and column of its first and of its last character.
pub(super) fn extent(sources: &Sources, span: Span) -> (&str, [usize; 4]) {
    let (file, span) = sources.origin(span);
    let (line, column) = file.line_column(span.start);
    let (end_line, after) = file.line_column(span.end);
    (
        file.file_name().trim_end_matches(".tla"),
        [line, column, end_line, after.saturating_sub(1).max(1)],
    )
}

/// Formats a span as in `line 1, col 9 to line 2, col 4 of module M`.
pub(super) fn location(sources: &Sources, span: Span) -> String {
    let (module, [line, column, end_line, end_column]) = extent(sources, span);
    format!("line {line}, col {column} to line {end_line}, col {end_column} of module {module}")
}

/// Returns the text of a diagnostic without its location.
pub(super) fn describe(d: &Diagnostic) -> String {
    let parts = [
        Some(&d.message),
        Some(&d.primary.text).filter(|text| !text.is_empty()),
        d.help.as_ref(),
    ];
    parts
        .into_iter()
        .flatten()
        .map(String::as_str)
        .collect::<Vec<_>>()
        .join("; ")
}

/// Returns the text of a diagnostic, after its file and line.
pub(super) fn describe_at(sources: &Sources, d: &Diagnostic) -> String {
    let (file, span) = sources.origin(d.primary.span);
    format!("{}:{}: {}", file.path, file.line(span.start), describe(d))
}
