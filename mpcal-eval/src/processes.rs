//! A next-state relation in imperative form: processes that run critical sections.
//!
//! [`Program::of_processes`](crate::Program::of_processes) takes this in place of a specification's behaviour. The
//! statements fail wherever the generated Rust fails.
//!
//! A term always reads the state from before the step. Only [`Statement::Load`] sees the step's own assignments. Each
//! name is bound at most once on a path through a section, so backtracking need not restore names.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use mpcal_values::Value;

use crate::spec::{LocalId, Location, Term, Update};

/// The processes of a model, with their code.
pub struct Processes {
    /// The identifier of each process, and the index of its code in `bodies`.
    pub instances: Vec<(Value, usize)>,
    /// The critical sections of each kind of process, with their labels.
    pub bodies: Vec<Vec<(Value, Vec<Statement>)>>,
    /// The name that is bound to the identifier of the running process.
    pub self_name: LocalId,
    /// The part of the state that holds the label of the running process. A label without a section ends the process.
    pub counter: Part,
    /// A state predicate that is true where the specification explicitly allows stuttering.
    pub idle: Option<Term>,
    /// The value of each variable in a typical state, from which the layout is chosen.
    pub sample: Vec<Value>,
}

/// A variable, or a part `variable[key][key]…` of it.
#[derive(Clone)]
pub struct Part {
    /// The index of the variable.
    pub variable: usize,
    /// The keys that lead to the part.
    pub keys: Vec<Term>,
}

/// A flag that is set when its event first occurs.
pub type Event = Arc<AtomicBool>;

/// A statement of a critical section.
pub enum Statement {
    /// Binds a name. An error is raised only where the name is used.
    Let(LocalId, Term),
    /// Binds a name like [`Let`](Self::Let), to a value that must be small enough to build.
    Build(LocalId, Term),
    /// Binds a name like [`Build`](Self::Build), but raises an error at once.
    Evaluate(LocalId, Term),
    /// Binds a name like [`Let`](Self::Let), to the value that a part has after the assignments so far.
    Load(LocalId, Part),
    /// Binds a name to `TRUE` if two values are the same. Unlike `=`, this accepts values of any two kinds.
    Compare(LocalId, [Term; 2]),
    /// Applies one clause of an `EXCEPT` to the variable with this index.
    Assign(usize, Update, Location),
    /// Binds a name to each element of a set in turn. The event occurs if the set is empty.
    Pick(LocalId, Term, Option<Event>),
    /// Blocks the path unless a condition is true. The event occurs if it blocks.
    Await(Term, Option<Event>),
    /// Fails with this message.
    Fail(&'static str, Location),
    /// Runs the first list if a condition is true, and otherwise the second.
    If(Term, Vec<Statement>, Vec<Statement>),
    /// Runs each list in turn.
    Either(Vec<Vec<Statement>>),
    /// Does nothing. The event occurs if the path goes on to the end of the section.
    Mark(Event),
}

/// The value of a variable, or of its entry for one process.
pub struct Entry {
    /// The index of the variable.
    pub variable: usize,
    /// The key of the entry, or `None` for the whole variable.
    pub key: Option<Value>,
    /// The value.
    pub value: Value,
}

/// One thread's function from a component of a state vector and its id to the entries that they determine.
pub type Decoder = Box<dyn FnMut(usize, u32) -> Vec<Entry> + Send>;

/// The state vectors of an engine that computes successors itself, and numbers each component's values from 0.
pub struct Encoding {
    /// The number of components.
    pub width: usize,
    /// The function that creates a thread's decoder.
    pub decoder: Box<dyn Fn() -> Decoder + Send + Sync>,
}
