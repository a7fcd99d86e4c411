//! The resources for the mapping macro `Sometimes`.

pub(crate) use mpcal_raft::parts::timer::ElectionTimer;
use mpcal_runtime::resource::Input;

use crate::raft;

impl raft::Sometimes for ElectionTimer {}

/// Signals a request to transfer leadership. The model's `crash` and `loss` are bound to inputs that stay empty,
/// because they only describe what can happen to the process.
impl raft::Sometimes for Input<bool> {}
