//! The model's `heartbeat`, under admission control.

use mpcal_raft::parts::heartbeat::Heartbeats;
use mpcal_runtime::{MappingMacro, Section, StepResult};

use super::admission::Admission;
use crate::raft;

/// The source of heartbeats, which gives way to a congested inbox.
pub(crate) struct AdmittedHeartbeats {
    pub beats: Heartbeats,
    pub admission: Admission,
}

impl raft::Beat for AdmittedHeartbeats {}

impl MappingMacro for AdmittedHeartbeats {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        self.admission
            .admit(section, |section| self.beats.read(section, &()))
    }

    fn write(&mut self, section: &mut Section, (): &(), schedules: bool) -> StepResult<()> {
        self.beats.write(section, &(), schedules)
    }
}
