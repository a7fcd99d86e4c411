//! The parser for TLC's command line, including the options of the Java launcher that usually precede it.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::{Duration, SystemTime};

/// The text of `-help`.
pub(super) const HELP: &str = "
Usage: mpcal-build as-tlc [FLAGS] MODULE[.tla]

  -config FILE          use this configuration instead of MODULE.cfg
  -workers N|auto       search on N threads (default: 1)
  -deadlock             do not report deadlocks
  -inv EXPR             also check this expression as an invariant
  -invlevel N           report the first behaviour of N states as a violation
  -continue             report every violation of an invariant or an action property, and go on
  -simulate [num=N]     take random walks, N for each worker; -generate is the same
  -depth N              end each walk after N steps (default: 100)
  -seed N               seed the walks and the random operators
  -dfid N               search depth-first, up to N states deep
  -coverage N           print how often each action was taken, at the end
  -dump FILE            write all states to FILE.dump
  -dump dot[,actionlabels][,colorize] FILE
                        write the state graph to FILE.dot
  -dumpTrace json FILE  write the counterexample as JSON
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
  --allow-commands      let operators such as IOExec run commands

Ignored: -modelcheck -cleanup -gzip -terse -view -debug -noGenerateSpecTE -noTE -noTEBin -teSpecOutDir
  -fp -fpmem -fpbits -aril -lncheck -maxSetSize, and the other options of the Java launcher";

/// The flags without a value that cannot affect the result.
const IGNORED: [&str; 12] = [
    "-modelcheck",
    "-cleanup",
    "-gzip",
    "-terse",
    "-view",
    "-debug",
    "-noGenerateSpecTE",
    "-noTE",
    "-noTEBin",
    "-ea",
    "-enableassertions",
    "tlc2.TLC",
];

/// The flags with one value that cannot affect the result.
const IGNORED_WITH_VALUE: [&str; 8] =
    ["-fp", "-fpmem", "-fpbits", "-aril", "-lncheck", "-maxSetSize", "-teSpecOutDir", "-jar"];

/// The flags of TLC that are not implemented, each with what to do instead.
const REFUSED: [(&str, &str); 5] = [
    ("-postCondition", "list the operator under POSTCONDITION in the configuration"),
    ("-generateSpecTE", "use -dumpTrace json FILE"),
    ("-loadTrace", "run TLC itself"),
    ("-debugger", "use `mpcal-build walk` to step through the specification"),
    ("-messagesAsErrors", "run TLC itself"),
];

/// The options of `-dump dot`.
#[derive(Clone, Copy, Default)]
pub(super) struct DotStyle {
    pub(super) has_action_labels: bool,
    pub(super) is_colorized: bool,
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
    /// `true` if the walks were requested with `-generate`, which only `TLCGet("config")` reveals.
    pub(super) is_generating: bool,
    /// The maximum number of steps in a walk.
    pub(super) depth: u64,
    pub(super) seed: i64,
    /// The maximum number of steps of a depth-first search, or `None` for another strategy.
    pub(super) depth_first: Option<u64>,
    pub(super) stop_after: Option<Duration>,
    pub(super) has_coverage: bool,
    pub(super) dump: Option<PathBuf>,
    pub(super) dot: Option<(PathBuf, DotStyle)>,
    /// The file for the counterexample in JSON.
    pub(super) trace: Option<PathBuf>,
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
        let seed = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_nanos() as i64);
        let mut flags = Self { workers: 1, depth: 100, seed, ..Self::default() };
        let mut rest = Arguments(arguments);
        while let Some(argument) = rest.next() {
            flags.read(argument, &mut rest)?;
        }
        flags.library.extend(std::env::var_os("TLA_LIBRARY").iter().flat_map(std::env::split_paths));
        flags.library.retain(|path| path.is_dir());
        if flags.module.as_os_str().is_empty() && !flags.wants_help {
            return Err("Missing input TLA+ module.".to_owned());
        }
        let needs_breadth_first =
            flags.dump.is_some() || flags.dot.is_some() || flags.recover.is_some() || flags.continues;
        if needs_breadth_first && (flags.walks.is_some() || flags.depth_first.is_some()) {
            return Err("-continue, -dump and -recover cannot be combined with -simulate or -dfid.".to_owned());
        }
        Ok(flags)
    }

    /// Applies `flag`, and takes its values from `rest`.
    fn read(&mut self, flag: &str, rest: &mut Arguments<'_>) -> Result<(), String> {
        match flag {
            "-config" => {
                let name = rest.value(flag)?;
                self.configuration = Some(if name.ends_with(".tla") { name.into() } else { with_suffix(name, ".cfg") });
            }
            "-workers" => {
                let count =
                    if rest.take_if(|value| value == "auto").is_some() { processors() } else { rest.number(flag)? };
                self.workers = Some(count).filter(|count| *count > 0).ok_or("-workers needs at least one worker.")?;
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
            "-coverage" => self.has_coverage = rest.number::<u64>(flag).map(|_| true)?,
            "-dump" => self.read_dump(rest)?,
            "-difftrace" => self.shows_only_changes = true,
            "-metadir" => self.metadir = Some(rest.value(flag)?.into()),
            "-checkpoint" => self.saves_checkpoints = rest.number::<u64>(flag)? > 0,
            "-recover" => self.recover = Some(rest.value(flag)?.into()),
            "-userFile" => self.user_file = Some(rest.value(flag)?.into()),
            "-tool" => self.is_tool = true,
            "-nowarning" => self.hides_warnings = true,
            "-suppressMessages" => {
                let codes = rest.value(flag)?.split(',').map(|code| number(flag, code.trim()));
                self.suppressed.extend(codes.collect::<Result<Vec<u32>, _>>()?);
            }
            "-h" | "-help" | "--help" => self.wants_help = true,
            "-cp" | "-classpath" => self.library.extend(std::env::split_paths(rest.value(flag)?)),
            _ if flag.eq_ignore_ascii_case("-dumpTrace") => match rest.value(flag)? {
                format if format.eq_ignore_ascii_case("json") => self.trace = Some(rest.value(flag)?.into()),
                format => return Err(format!("-dumpTrace {format} is not implemented: use -dumpTrace json.")),
            },
            _ if IGNORED.iter().any(|ignored| ignored.eq_ignore_ascii_case(flag)) || flag.starts_with("-X") => {}
            _ if IGNORED_WITH_VALUE.contains(&flag) => _ = rest.value(flag)?,
            _ if flag.starts_with("-D") => match flag.split_once('=') {
                Some(("-DTLA-Library", paths)) => self.library.extend(std::env::split_paths(paths)),
                Some((name @ "-Dtlc2.TLC.stopAfter", seconds)) => {
                    self.stop_after = Some(Duration::from_secs(number(name, seconds)?));
                }
                _ => {}
            },
            _ if flag.starts_with('-') => {
                return Err(match REFUSED.iter().find(|(refused, _)| refused.eq_ignore_ascii_case(flag)) {
                    Some((_, advice)) => format!("{flag} is not implemented: {advice}."),
                    None => format!("unrecognized option: {flag}"),
                });
            }
            name if self.module.as_os_str().is_empty() => self.module = with_suffix(name, ".tla"),
            name => return Err(format!("more than one input file: {} and {name}", self.module.display())),
        }
        Ok(())
    }

    fn read_simulation(&mut self, rest: &mut Arguments<'_>) -> Result<(), String> {
        self.walks = Some(u64::MAX);
        let has_options = |value: &str| ["num=", "file=", "stats=", "sched="].iter().any(|key| value.contains(key));
        for option in rest.take_if(has_options).into_iter().flat_map(|options| options.split(',')) {
            let count = option.strip_prefix("num=").ok_or(format!("-simulate {option} is not implemented."))?;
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
    text.parse().map_err(|_| format!("{flag} needs a number, but was given {text}."))
}

/// Returns the invariant `TLCGet("level") < bound`, in a form that needs no module to be extended.
fn level_bound(bound: i32) -> String {
    let instances = "__Levels == INSTANCE TLC __Numbers == INSTANCE Naturals";
    format!("LET {instances} IN __Numbers!<(__Levels!TLCGet(\"level\"), {})", bound.max(0))
}

fn with_suffix(name: &str, suffix: &str) -> PathBuf {
    format!("{}{suffix}", name.strip_suffix(suffix).unwrap_or(name)).into()
}

pub(super) fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}
