//! The limits of the crash action that apply to a model, for the assumptions of a result.

use super::Compilation;
use crate::ir::scenario::Scenario;
use crate::ir::storage::crash::CrashEffect;
use crate::ir::storage::ProcessStorage;
use crate::ir::trees::Trees;

impl Compilation {
    /// Returns what a search with `crash_count` crashes assumes about them, apart from their number.
    #[doc(hidden)]
    #[must_use]
    pub fn crash_assumptions(&self, crash_count: u8) -> Vec<String> {
        let Some(Trees { model, normal }) = self.normal().filter(|_| crash_count > 0) else {
            return Vec::new();
        };
        let instances = ProcessStorage::of_instances(model, normal);

        let mut assumptions = Vec::new();
        for &global in &model.globals {
            let name = model.variable(global).name;
            let effect = CrashEffect::of(&instances, global);
            if let Some(CrashEffect::CutQueues {
                is_reliable: true, ..
            }) = effect
            {
                let limit = Scenario::max_repeated(crash_count);
                assumptions.push(format!("a crash repeats at most {limit} messages of each sender to an inbox of `{name}`"));
            }
        }
        assumptions
    }
}
