//! The model's `snapshot`, behind a gate that can postpone compaction. The model lets any step be late.

use mpcal_runtime::value::Value;
use mpcal_runtime::{Durability, MappingMacro, PlainVariable, Section, StepResult};

/// The position, from 0, of "Take a snapshot and compact the log" in the `either` at the model's label `serve`.
const COMPACTION_BRANCH: usize = 9;

/// The policy that decides when a server with snapshots of type `S` compacts its log.
pub trait Gate<S>: Send + 'static {
    /// Lets the compaction step proceed. The step asks before it has done any work, and again at each further read.
    ///
    /// # Errors
    /// Returns `Retry` to postpone the step.
    fn admit(&mut self, section: &mut Section) -> StepResult<()>;

    /// Returns the form in which a new or received `snapshot` is stored.
    ///
    /// # Errors
    /// Returns `Retry` to postpone the step.
    fn prepare(&mut self, _: &mut Section, snapshot: S) -> StepResult<S> {
        Ok(snapshot)
    }
}

/// The variable `snapshot`, with its gate.
pub struct GatedSnapshot<V, G> {
    pub variable: V,
    pub gate: G,
}

impl<V: PlainVariable + MappingMacro<Index = ()>, G: Gate<V::Write>> PlainVariable
    for GatedSnapshot<V, G>
{
}

impl<V: MappingMacro<Index = ()>, G: Gate<V::Write>> MappingMacro for GatedSnapshot<V, G> {
    type Index = ();
    type Read = V::Read;
    type Write = V::Write;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<V::Read> {
        if matches!(section.choices(), [(COMPACTION_BRANCH, _)]) {
            self.gate.admit(section)?;
        }
        self.variable.read(section, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), snapshot: V::Write) -> StepResult<()> {
        let snapshot = self.gate.prepare(section, snapshot)?;
        self.variable.write(section, &(), snapshot)
    }

    fn class(&self) -> Durability {
        self.variable.class()
    }

    fn is_variable(&self) -> bool {
        self.variable.is_variable()
    }

    fn value(&self) -> Option<Value> {
        self.variable.value()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_gated_branch_is_the_models_compaction() {
        let (_, serve) = include_str!("../../Raft.tla")
            .split_once("\n    serve:")
            .unwrap();
        let branch = serve
            .split("\n        } or {")
            .position(|branch| branch.contains("compact the log"));
        assert_eq!(branch, Some(super::COMPACTION_BRANCH));
    }
}
