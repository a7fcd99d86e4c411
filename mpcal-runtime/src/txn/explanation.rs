//! The record of why each path through a critical section is blocked. A section keeps it only on request.

use std::fmt;

use crate::value::{Value, with_excerpts};

/// The number of paths from which an explanation adds only those that stop at a new statement or parameter.
const MAX_PATHS: usize = 32;

/// One blocked path through a step, that is, one combination of its `either` and `with` choices and of its senders.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BlockedPath {
    /// The statement at which the path stops.
    pub obstacle: Obstacle,
    /// The values that the path has read before, each with its parameter and index, such as `net[1]`.
    pub reads: Vec<(String, Value)>,
}

/// The statement that blocks a path through a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Obstacle {
    /// An `await` whose condition is false.
    Guard {
        /// The condition, as written in the model.
        expression: &'static str,
        /// The file, line and column of the condition.
        place: &'static str,
    },
    /// A read of this parameter and index, whose resource has no value yet.
    Read(String),
    /// A write to this parameter and index, whose resource is full.
    Write(String),
    /// A `with` that chooses from an empty set.
    EmptySet,
    /// Code that gives no reason, such as a resource that refuses to commit.
    #[default]
    Other,
    /// The end of a path that changes nothing, in a process that uses a `MessageSet`.
    NoEffect,
}

impl Obstacle {
    /// Returns `true` if the two obstacles differ at most in their indices.
    fn is_like(&self, other: &Self) -> bool {
        if let (Self::Read(one), Self::Read(another)) | (Self::Write(one), Self::Write(another)) =
            (self, other)
        {
            return one.split('[').next() == another.split('[').next();
        }
        self == other
    }
}

impl fmt::Display for BlockedPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.obstacle {
            Obstacle::Guard { expression, place } => {
                write!(f, "`await {expression}` is false ({place})")?
            }
            Obstacle::Read(resource) => write!(f, "waits to read `{resource}`")?,
            Obstacle::Write(resource) => write!(f, "waits to write `{resource}`")?,
            Obstacle::EmptySet => f.write_str("`with` chooses from an empty set")?,
            Obstacle::NoEffect => f.write_str("the step would change nothing")?,
            Obstacle::Other => f.write_str("waits for a resource")?,
        }

        for (position, (resource, value)) in self.reads.iter().enumerate() {
            let separator = if position == 0 { " after reading" } else { "," };
            write!(
                f,
                "{separator} {resource} = {}",
                crate::value::abridged(value)
            )?;
        }
        Ok(())
    }
}

/// The amount of a process's state that its status includes.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Detail {
    /// The whole values that each path has read.
    #[default]
    Reads,
    /// Only the first elements of those values, so that the cost does not grow with the state.
    Excerpts,
    /// Excerpts, also of the variables.
    Variables,
}

/// The blocked paths of one step so far.
#[derive(Default)]
pub(crate) struct Explanation {
    pub(crate) detail: Detail,
    pub(crate) current: BlockedPath,
    pub(crate) paths: Vec<BlockedPath>,
}

impl Explanation {
    /// Adds a read of `resource` to the current path. `value` [inspects](crate::value::inspected) what was read.
    pub(crate) fn add_read(&mut self, resource: String, value: &dyn Fn() -> Value) {
        let value = match self.detail {
            Detail::Reads => value(),
            Detail::Excerpts | Detail::Variables => with_excerpts(value),
        };
        self.current.reads.push((resource, value));
    }

    /// Adds the current path to the blocked ones.
    pub(crate) fn end_path(&mut self) {
        let path = std::mem::take(&mut self.current);
        let has_room = self.paths.len() < MAX_PATHS;
        let is_covered = |known: &BlockedPath| {
            *known == path || !has_room && known.obstacle.is_like(&path.obstacle)
        };
        if !self.paths.iter().any(is_covered) {
            self.paths.push(path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_paths_of_one_branch_do_not_hide_another() {
        let mut explanation = Explanation::default();
        let alarms = (0..1000).map(|index| format!("alarm[{index}]"));
        for resource in alarms.chain(["requests".to_owned()]) {
            explanation.current.obstacle = Obstacle::Read(resource);
            explanation.end_path();
        }

        assert_eq!(explanation.paths.len(), MAX_PATHS + 1);
        let last = explanation.paths[MAX_PATHS].to_string();
        assert_eq!(last, "waits to read `requests`");
    }
}
