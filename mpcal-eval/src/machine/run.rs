//! The options of a check, and the mutable state that all of its threads share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Instant;

use mpcal_values::Value;
use parking_lot::Mutex;

use crate::difference::Difference;
use crate::history::History;
use crate::host::{Host, NoHost};
use crate::spec::Location;
use crate::value::{SharedStore, Store};

/// The options for evaluating a specification.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Options {
    /// The seed for `RandomElement` and the module `Randomization`.
    pub seed: u64,
    /// The time at which every evaluation is abandoned.
    pub deadline: Option<Instant>,
    /// A flag that abandons every evaluation once it is set.
    pub interrupt: Option<&'static AtomicBool>,
    /// The number of bytes that the values of all states and those of one evaluation may take together.
    pub memory: Option<u64>,
    /// The access to files, commands and the terminal. Without a host, the specification has none.
    pub host: Option<Arc<dyn Host>>,
    /// `true` if the check takes random walks, which `TLCGet("config")` reports.
    pub is_simulation: bool,
    /// `true` to compile [probes](crate::Probes) into the invariants and the next-state relation.
    pub has_probes: bool,
    /// `true` to print and write nothing while the assumptions and constants are evaluated.
    #[doc(hidden)]
    pub mutes_setup: bool,
    /// The system properties that `TLCGet("-Dname")` reads, by name.
    #[doc(hidden)]
    pub properties: BTreeMap<String, String>,
    /// The model values in the order of the configuration, by which TLC's binary format identifies them.
    #[doc(hidden)]
    pub model_values: Vec<Arc<str>>,
}

/// The progress of a search, which a specification reads with `TLCGet`.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Statistics {
    /// The number of states generated, including duplicates.
    pub generated: u64,
    /// The number of distinct states.
    pub distinct: u64,
    /// The number of states that have been found but not explored.
    pub queue: u64,
    /// The number of breadth-first levels so far.
    pub diameter: u64,
    /// The number of initial states.
    pub initial: u64,
    /// The number of random walks so far.
    pub walks: u64,
}

/// A program with its arguments, and its additional environment variables.
type Invocation = (Vec<String>, Vec<(String, String)>);

/// The state that all threads of one check share.
pub(crate) struct Run {
    pub(crate) options: Options,
    pub(crate) host: Arc<dyn Host>,
    pub(crate) start: Instant,
    pub(crate) statistics: Mutex<Statistics>,
    /// The registers of `TLCSet` and `TLCGet`, by their keys.
    pub(crate) registers: Mutex<BTreeMap<Value, Value>>,
    /// The results of `TLCCache`, by the address of the cached term and the value of the key.
    pub(crate) cached: Mutex<BTreeMap<(usize, Value), Value>>,
    /// The latest exit code, output and error output of each command, for the steps that are computed again.
    pub(crate) commands: Mutex<BTreeMap<Invocation, (i32, String, String)>>,
    /// `true` once the specification has asked to end the search, with `TLCSet("exit", TRUE)`.
    pub(crate) is_exiting: AtomicBool,
    /// `true` once an operator has made a random choice.
    pub(crate) has_drawn: AtomicBool,
    /// The quantifier that has refuted the inferred symmetry.
    pub(crate) ordered_quantifier: OnceLock<Location>,
    /// The terms for which TLC may have another result.
    pub(crate) differences: Mutex<BTreeSet<(Location, Difference)>>,
    /// The model values of the configuration, followed by those that the specification has created.
    pub(crate) model_values: Mutex<Vec<Arc<str>>>,
    pub(crate) history: Mutex<Option<Weak<dyn History>>>,
    pub(crate) counterexample: Mutex<Option<Result<Value, String>>>,
    /// The source ranges of the bundled modules.
    libraries: Vec<Location>,
}

impl Run {
    pub(super) fn new(options: Options, libraries: Vec<Location>) -> Self {
        Self {
            host: options.host.clone().unwrap_or_else(|| Arc::new(NoHost)),
            model_values: Mutex::new(options.model_values.clone()),
            history: Mutex::default(),
            counterexample: Mutex::default(),
            options,
            start: Instant::now(),
            statistics: Mutex::default(),
            registers: Mutex::default(),
            cached: Mutex::default(),
            commands: Mutex::default(),
            is_exiting: AtomicBool::new(false),
            has_drawn: AtomicBool::new(false),
            ordered_quantifier: OnceLock::new(),
            differences: Mutex::default(),
            libraries,
        }
    }

    pub(crate) fn history(&self) -> Option<Arc<dyn History>> {
        self.history.lock().as_ref()?.upgrade()
    }

    pub(crate) fn differences(&self) -> Vec<(Location, Difference)> {
        self.differences.lock().iter().copied().collect()
    }

    pub(crate) fn is_in_library(&self, location: Location) -> bool {
        self.libraries
            .iter()
            .any(|library| (library.start..library.end).contains(&location.start))
    }

    /// Returns the reason why evaluation must stop, if a limit has been reached.
    pub(super) fn stop_reason(&self, store: &Store, shared: &SharedStore) -> Option<String> {
        let Options {
            deadline,
            interrupt,
            memory,
            ..
        } = self.options;
        let evaluation = store.bytes();
        let states = shared.bytes();
        if interrupt.is_some_and(|flag| flag.load(Ordering::Relaxed)) {
            Some("the check was interrupted".to_owned())
        } else if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            Some("the time limit was reached".to_owned())
        } else if store.is_full()
            || states > SharedStore::MAX_BYTES
            || memory.is_some_and(|max| evaluation + states > max)
        {
            let (what, bytes) = if evaluation > states {
                ("one evaluation", evaluation)
            } else {
                ("the states", states)
            };
            Some(format!(
                "out of memory: the values of {what} take {} MB; use smaller constants, or bound the variables with a CONSTRAINT",
                bytes / 1_000_000
            ))
        } else {
            None
        }
    }
}
