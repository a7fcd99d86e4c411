//! The parser for TLC's command line, including the options of the Java launcher that usually precede it.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::{Duration, SystemTime};

use super::properties::Properties;

/// The Java class that starts TLC.
pub(super) const MAIN_CLASS: &str = "tlc2.TLC";

/// The size of the largest set that TLC enumerates by default.
const MAX_SET_SIZE: u64 = 1_000_000;

/// The text of `-help`.
pub(super) const HELP: &str = "
Usage: mpcal-build as-tlc [FLAGS] MODULE[.tla]

  -config FILE          use this configuration instead of MODULE.cfg
  -workers N|auto       search on N threads (default: 1)
  -deadlock             do not report deadlocks
  -inv EXPR             also check this expression as an invariant
  -invlevel N           report the first behaviour of N states as a violation
  -continue             report every violation of an invariant or an action property, and go on
  -simulate [num=N]     take random walks, N for each worker; with file=F,num=N, write them to F_0_0, …
  -generate [num=N]     like -simulate, but compute only the successor that is taken
  -depth N              end each walk after N steps (default: 100)
  -seed N               seed the walks and the random operators
  -dfid N               search depth-first, up to N states deep
  -coverage N           print the states that each action has generated, every N minutes
  -dump FILE            write all states to FILE.dump
  -dump dot[,actionlabels][,colorize][,snapshot] FILE
                        write the state graph to FILE.dot
  -dumpTrace json|tlc FILE
                        write the counterexample as JSON, or for TLC's -loadTrace
  -generateSpecTE       write a module that replays the counterexample
  -teSpecOutDir PATH    write that module to this directory or file
  -difftrace            show only the variables that change in each step
  -metadir DIR          put checkpoints and spilled states in DIR
  -checkpoint N         save checkpoints, unless N is 0
  -recover PATH         resume from the checkpoint in this directory or file
  -userFile FILE        send the output of Print to FILE
  -tool                 frame each message with its code
  -nowarning            print no warnings
  -suppressMessages N,… leave out the messages with these codes, except errors
  -DTLA-Library=DIRS    look for modules in DIRS, as in TLA_LIBRARY and the directories of -cp
  -Dtlc2.TLC.stopAfter=N  stop after N seconds
  -Dtlc2.tool.queue.IStateQueue=StateDeque
                        expand the latest state first, on one thread
  --allow-commands      let operators such as IOExec run commands

Ignored: -modelcheck -cleanup -gzip -terse -debug -noTEBin -fp -fpmem -fpbits, and the other
  options that cannot change the result";

/// The flags without a value that cannot affect the result.
const IGNORED: [&str; 11] = [
    "-modelcheck",
    "-cleanup",
    "-gzip",
    "-terse",
    "-debug",
    "-noGenerateSpecTEBin",
    "-server",
    "-noTEBin",
    "-ea",
    "-enableassertions",
    MAIN_CLASS,
];

/// The flags with one value that cannot affect the result.
const IGNORED_WITH_VALUE: [&str; 4] = ["-fp", "-fpmem", "-fpbits", "-jar"];

/// The flags of TLC that are not implemented, each with what to do instead.
const REFUSED: [(&str, &str); 4] = [
    (
        "-postCondition",
        "list the operator under POSTCONDITION in the configuration",
    ),
    ("-loadTrace", "run TLC itself"),
    (
        "-debugger",
        "use `mpcal-build walk` to step through the specification",
    ),
    ("-messagesAsErrors", "run TLC itself"),
];

/// The options of `-dump dot`.
#[derive(Clone, Copy, Default)]
pub(super) struct DotStyle {
    pub(super) has_action_labels: bool,
    pub(super) is_colorized: bool,
    pub(super) has_snapshot: bool,
}

/// A format of `-dumpTrace`.
#[derive(Clone, Copy)]
pub(super) enum TraceFormat {
    Json,
    Binary,
}

/// The settings that TLC's command line selects.
#[derive(Default)]
pub(super) struct Flags {
    pub(super) module: PathBuf,
    pub(super) configuration: Option<PathBuf>,
    /// The directories to search for modules.
    pub(super) library: Vec<PathBuf>,
    pub(super) workers: usize,
    pub(super) allows_deadlock: bool,
    pub(super) allows_commands: bool,
    /// The expressions to check as invariants, in addition to those of the configuration.
    pub(super) invariants: Vec<String>,
    /// `true` if the search goes on after a violation of an invariant or an action property.
    pub(super) continues: bool,
    /// The number of random walks for each worker, or `None` for an exhaustive search.
    pub(super) walks: Option<u64>,
    /// The start of the names of the files to which the walks are written.
    pub(super) walk_prefix: Option<String>,
    /// `true` if the walks were requested with `-generate`.
    pub(super) is_generating: bool,
    /// The maximum number of steps in a walk.
    pub(super) depth: u64,
    pub(super) seed: i64,
    /// The maximum number of steps of a depth-first search, or `None` for another strategy.
    pub(super) depth_first: Option<u64>,
    pub(super) stop_after: Option<Duration>,
    /// The interval between two reports of coverage, or `None` if there are none.
    pub(super) coverage: Option<Duration>,
    pub(super) dump: Option<PathBuf>,
    pub(super) dot: Option<(PathBuf, DotStyle)>,
    /// The files for the counterexample.
    pub(super) traces: Vec<(PathBuf, TraceFormat)>,
    /// `Some(true)` after `-generateSpecTE`, and otherwise `Some(false)` after `-noGenerateSpecTE`.
    wants_exploration: Option<bool>,
    pub(super) exploration_path: Option<PathBuf>,
    pub(super) properties: Properties,
    /// The warnings about flags that have another effect than in TLC.
    pub(super) warnings: Vec<&'static str>,
    pub(super) shows_only_changes: bool,
    pub(super) metadir: Option<PathBuf>,
    pub(super) saves_checkpoints: bool,
    pub(super) recover: Option<PathBuf>,
    pub(super) user_file: Option<PathBuf>,
    pub(super) is_tool: bool,
    pub(super) hides_warnings: bool,
    /// The codes of the messages to leave out.
    pub(super) suppressed: Vec<u32>,
    pub(super) wants_help: bool,
}

impl Flags {
    /// Parses the arguments. Fails with a message if one is unknown, malformed or not implemented.
    pub(super) fn parse(arguments: &[String]) -> Result<Self, String> {
        // As in TLC, each run has a different seed unless one is given.
        let seed = SystemTime::UNIX_EPOCH
            .elapsed()
            .map_or(0, |time| time.as_nanos() as i64);
        let mut flags = Self {
            workers: 1,
            depth: 100,
            seed,
            ..Self::default()
        };

        // Java reads two variables before its arguments, and one after them.
        flags.properties.read_variable("JAVA_TOOL_OPTIONS");
        flags.properties.read_variable("JDK_JAVA_OPTIONS");
        let mut rest = Arguments(arguments);
        while let Some(argument) = rest.next() {
            flags.read(argument, &mut rest)?;
        }
        flags.properties.read_variable("_JAVA_OPTIONS");
        flags.apply_properties()?;

        flags.library.extend(
            std::env::var_os("TLA_LIBRARY")
                .iter()
                .flat_map(std::env::split_paths),
        );
        flags.library.retain(|path| path.is_dir());
        if flags.module.as_os_str().is_empty() && !flags.wants_help {
            return Err("Missing input TLA+ module.".to_owned());
        }
        let needs_breadth_first = flags.dump.is_some()
            || flags.dot.is_some()
            || flags.recover.is_some()
            || flags.continues;
        if needs_breadth_first && (flags.walks.is_some() || flags.depth_first.is_some()) {
            return Err(
                "-continue, -dump and -recover cannot be combined with -simulate or -dfid."
                    .to_owned(),
            );
        }
        Ok(flags)
    }

    fn apply_properties(&mut self) -> Result<(), String> {
        self.properties.check()?;
        self.library.splice(
            0..0,
            self.properties
                .get("TLA-Library")
                .into_iter()
                .flat_map(std::env::split_paths),
        );
        if let Some(seconds) = self
            .properties
            .get("tlc2.TLC.stopAfter")
            .filter(|seconds| *seconds != "-1")
        {
            self.stop_after = Some(Duration::from_secs(number(
                "-Dtlc2.TLC.stopAfter",
                seconds,
            )?));
        }

        if self.uses_stack() {
            if self.recover.is_some() {
                return Err(
                    "-recover cannot be combined with StateDeque, which has no checkpoints."
                        .to_owned(),
                );
            }
            if std::mem::take(&mut self.saves_checkpoints) {
                self.warnings
                    .push("-checkpoint has no effect, because StateDeque has no checkpoints.");
            }
            self.workers = 1;
        }
        Ok(())
    }

    /// Returns `true` if the search is that of `StateDeque`.
    pub(super) fn uses_stack(&self) -> bool {
        self.properties.selects_stack() && self.walks.is_none() && self.depth_first.is_none()
    }

    /// Returns `true` if a counterexample is written as a trace exploration module.
    pub(super) fn generates_exploration(&self) -> bool {
        self.wants_exploration
            .unwrap_or(self.exploration_path.is_some())
    }

    /// Returns the copy of the state graph that `-dump dot,snapshot` asks for.
    pub(super) fn snapshot(&self) -> Option<PathBuf> {
        let (graph, _) = self.dot.as_ref().filter(|(_, style)| style.has_snapshot)?;
        Some(format!("{}_snapshot.dot", graph.with_extension("").display()).into())
    }

    /// Returns the files that the flags name as outputs.
    pub(super) fn outputs(&self) -> impl Iterator<Item = PathBuf> + '_ {
        let graph = self.dot.iter().map(|(path, _)| path);
        let traces = self.traces.iter().map(|(path, _)| path);
        graph
            .chain(traces)
            .chain(&self.dump)
            .chain(&self.user_file)
            .cloned()
            .chain(self.snapshot())
    }

    /// Applies `flag`, and takes its values from `rest`.
    fn read(&mut self, flag: &str, rest: &mut Arguments<'_>) -> Result<(), String> {
        match flag {
            "-config" => {
                let name = rest.value(flag)?;
                self.configuration = Some(if name.ends_with(".tla") {
                    name.into()
                } else {
                    with_suffix(name, ".cfg")
                });
            }
            "-workers" => {
                let count = if rest.take_if(|value| value == "auto").is_some() {
                    processors()
                } else {
                    rest.number(flag)?
                };
                self.workers = Some(count)
                    .filter(|count| *count > 0)
                    .ok_or("-workers needs at least one worker.")?;
            }
            "-deadlock" => self.allows_deadlock = true,
            "-inv" => self.invariants.push(rest.value(flag)?.to_owned()),
            "-invlevel" => self.invariants.push(level_bound(rest.number(flag)?)),
            "-continue" => self.continues = true,
            "--allow-commands" => self.allows_commands = true,
            "-simulate" | "-generate" => {
                self.is_generating = flag == "-generate";
                self.read_simulation(rest)?;
            }
            "-depth" => self.depth = u64::try_from(rest.number::<i64>(flag)?).unwrap_or(u64::MAX),
            "-seed" => self.seed = rest.number(flag)?,
            "-dfid" => self.depth_first = Some(rest.number::<u64>(flag)?.saturating_sub(1)),
            "-coverage" => {
                self.coverage = Some(Duration::from_secs(
                    rest.number::<u64>(flag)?.saturating_mul(60),
                ))
            }
            "-generateSpecTE" => {
                rest.take_if(|value| value == "nomonolith");
                self.wants_exploration = Some(true);
            }
            "-teSpecOutDir" => self.exploration_path = Some(rest.value(flag)?.into()),
            "-lncheck" | "-maxSetSize" | "-aril" | "-view" => self.read_unapplied(flag, rest)?,
            "-dump" => self.read_dump(rest)?,
            "-difftrace" => self.shows_only_changes = true,
            "-metadir" => self.metadir = Some(rest.value(flag)?.into()),
            "-checkpoint" => self.saves_checkpoints = rest.number::<u64>(flag)? > 0,
            "-recover" => self.recover = Some(rest.value(flag)?.into()),
            "-userFile" => self.user_file = Some(rest.value(flag)?.into()),
            "-tool" => self.is_tool = true,
            "-nowarning" => self.hides_warnings = true,
            "-suppressMessages" => {
                let codes = rest
                    .value(flag)?
                    .split(',')
                    .map(|code| number(flag, code.trim()));
                self.suppressed
                    .extend(codes.collect::<Result<Vec<u32>, _>>()?);
            }
            "-h" | "-help" | "--help" => self.wants_help = true,
            "-cp" | "-classpath" => self
                .library
                .extend(std::env::split_paths(rest.value(flag)?)),
            _ if flag.eq_ignore_ascii_case("-dumpTrace") => self.read_trace(rest)?,
            _ if flag.eq_ignore_ascii_case("-noGenerateSpecTE")
                || flag.eq_ignore_ascii_case("-noTE") =>
            {
                self.wants_exploration.get_or_insert(false);
            }
            _ if IGNORED
                .iter()
                .any(|ignored| ignored.eq_ignore_ascii_case(flag))
                || flag.starts_with("-X") => {}
            _ if IGNORED_WITH_VALUE.contains(&flag) => _ = rest.value(flag)?,
            _ if flag.starts_with("-D") => self.properties.read(flag),
            _ if flag.starts_with('-') => {
                return Err(
                    match REFUSED
                        .iter()
                        .find(|(refused, _)| refused.eq_ignore_ascii_case(flag))
                    {
                        Some((_, advice)) => format!("{flag} is not implemented: {advice}."),
                        None => format!("unrecognized option: {flag}"),
                    },
                );
            }
            name if self.module.as_os_str().is_empty() => self.module = with_suffix(name, ".tla"),
            name => {
                return Err(format!(
                    "more than one input file: {} and {name}",
                    self.module.display()
                ));
            }
        }
        Ok(())
    }

    /// Reads a flag that has no effect here, and reports it if it would change TLC's output.
    fn read_unapplied(&mut self, flag: &str, rest: &mut Arguments<'_>) -> Result<(), String> {
        let warning = match flag {
            "-lncheck" if rest.value(flag)?.eq_ignore_ascii_case("off") => {
                return Err(
                    "-lncheck off is not implemented: remove the PROPERTY entries.".to_owned(),
                );
            }
            "-maxSetSize" if rest.number::<u64>(flag)? < MAX_SET_SIZE => {
                "-maxSetSize has no effect: a larger set is not an error."
            }
            "-aril" if rest.number::<i64>(flag)? != 0 => {
                "-aril has no effect: the walks depend only on -seed."
            }
            "-view" => "-view has no effect: use ALIAS to change how states are printed.",
            _ => return Ok(()),
        };
        self.warnings.push(warning);
        Ok(())
    }

    fn read_trace(&mut self, rest: &mut Arguments<'_>) -> Result<(), String> {
        let format = match &*rest.value("-dumpTrace")?.to_lowercase() {
            "json" => TraceFormat::Json,
            "tlc" => TraceFormat::Binary,
            other => {
                return Err(format!(
                    "-dumpTrace {other} is not implemented: use json or tlc."
                ));
            }
        };
        self.traces.push((rest.value("-dumpTrace")?.into(), format));
        Ok(())
    }

    fn read_simulation(&mut self, rest: &mut Arguments<'_>) -> Result<(), String> {
        self.walks = Some(u64::MAX);
        let has_options = |value: &str| {
            ["num=", "file=", "stats=", "sched="]
                .iter()
                .any(|key| value.contains(key))
        };
        for option in rest
            .take_if(has_options)
            .into_iter()
            .flat_map(|options| options.split(','))
        {
            if let Some(prefix) = option.strip_prefix("file=") {
                self.walk_prefix = Some(prefix.to_owned());
                continue;
            }

            let count = option
                .strip_prefix("num=")
                .ok_or(format!("-simulate {option} is not implemented."))?;
            self.walks = Some(number("-simulate num=", count)?);
        }
        Ok(())
    }

    fn read_dump(&mut self, rest: &mut Arguments<'_>) -> Result<(), String> {
        let first = rest.value("-dump")?;
        if first.starts_with("class,") {
            return Err("-dump class is not implemented: there is no Java.".to_owned());
        }
        if first != "dot" && !first.starts_with("dot,") {
            self.dump = Some(with_suffix(first, ".dump"));
            return Ok(());
        }
        let mut style = DotStyle::default();
        for option in first.split(',').skip(1) {
            match &*option.to_lowercase() {
                "actionlabels" => style.has_action_labels = true,
                "colorize" => style.is_colorized = true,
                "snapshot" => style.has_snapshot = true,
                "strict" => {}
                _ => return Err(format!("-dump dot,{option} is not implemented.")),
            }
        }
        self.dot = Some((with_suffix(rest.value("-dump")?, ".dot"), style));
        Ok(())
    }
}

/// The arguments that have not been read yet.
struct Arguments<'a>(&'a [String]);

impl<'a> Arguments<'a> {
    fn next(&mut self) -> Option<&'a str> {
        self.take_if(|_| true)
    }

    fn take_if(&mut self, is_wanted: impl FnOnce(&str) -> bool) -> Option<&'a str> {
        let (first, rest) = self.0.split_first().filter(|(first, _)| is_wanted(first))?;
        self.0 = rest;
        Some(first)
    }

    fn value(&mut self, flag: &str) -> Result<&'a str, String> {
        self.next().ok_or_else(|| format!("{flag} needs a value."))
    }

    fn number<T: FromStr>(&mut self, flag: &str) -> Result<T, String> {
        number(flag, self.value(flag)?)
    }
}

fn number<T: FromStr>(flag: &str, text: &str) -> Result<T, String> {
    text.parse()
        .map_err(|_| format!("{flag} needs a number, but was given {text}."))
}

/// Returns the invariant `TLCGet("level") < bound`, in a form that needs no module to be extended.
fn level_bound(bound: i32) -> String {
    let instances = "__Levels == INSTANCE TLC __Numbers == INSTANCE Naturals";
    format!(
        "LET {instances} IN __Numbers!<(__Levels!TLCGet(\"level\"), {})",
        bound.max(0)
    )
}

fn with_suffix(name: &str, suffix: &str) -> PathBuf {
    format!("{}{suffix}", name.strip_suffix(suffix).unwrap_or(name)).into()
}

pub(super) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
