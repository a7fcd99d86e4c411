//! The abilities that a [`System`] needs for a search on several processes.
//!
//! The ids in a state vector depend on the order in which a process has met the values. A distributed search therefore
//! needs *portable* fingerprints, which depend only on the values, and a way to tell a peer which value an id denotes.

use crate::model::system::System;

/// A system whose states can move between processes.
pub(crate) trait Distributable: System {
    /// Switches to portable fingerprints, and returns a hash of the model and its configuration. It must be called
    /// before the first worker of a search is created. An error says why the system needs a single process.
    fn prepare(&self) -> Result<u128, String>;

    /// Returns a number that identifies the value `id` in `component` among all values of one process, or `None` if
    /// `id` denotes the same value in every process. The result must not depend on the values that this process has.
    fn value_key(&self, component: usize, id: u32) -> Option<u64>;

    /// Creates a converter between this process's values and bytes.
    fn codec(&self) -> Box<dyn ValueCodec + '_>;

    /// Serializes the hashes of the files and other data that the search has read. By default there are none.
    fn inputs(&self) -> Vec<u8> {
        Vec::new()
    }

    /// Adds the [`inputs`](Self::inputs) of any process. An error is the description of an input that differs.
    fn merge_inputs(&self, _inputs: &[u8]) -> Result<(), String> {
        Ok(())
    }

    /// Adds the [`inputs`](Self::inputs) of a checkpoint. An error is a message about an input that has changed.
    fn resume_inputs(&self, _inputs: &[u8]) -> Result<(), String> {
        Ok(())
    }

    /// Serializes what the search has learned apart from states and counts, such as warnings and vacuity flags.
    fn findings(&self) -> Vec<u8>;

    /// Adds the [`findings`](Self::findings) of any process to those of this one. Adding them twice changes nothing.
    /// Returns `None` if they cannot be decoded.
    fn merge_findings(&self, findings: &[u8]) -> Option<()>;
}

/// A converter between the values of one process and a form that any process can read.
pub(crate) trait ValueCodec {
    /// Describes the value `id` in `component` by appending to `parts`, the ids of the values that it contains, and to
    /// `bytes`.
    fn encode(&mut self, component: usize, id: u32, parts: &mut Vec<u32>, bytes: &mut Vec<u8>);

    /// Interns the value that [`encode`](Self::encode) has described, and returns its id. `parts` holds ids of this
    /// process. Returns `None` if the description is invalid.
    fn decode(&mut self, component: usize, parts: &[u32], bytes: &[u8]) -> Option<u32>;
}
