//! A node of PGo's grow-only counter.

use mpcal_runtime::resource::{Dummy, GrowOnlyCounter, Replica};
use mpcal_runtime::value::Set;
use mpcal_runtime::{MappingMacro, Section, StepResult};

mod model {
    mpcal_runtime::include_model!("gcounter");
}

impl model::LocalGCntr for Increments {}
impl model::CasualHistory for Dummy<(), Set<(i64, i64)>> {}

/// A counter to which a write adds its value.
struct Increments(Replica<GrowOnlyCounter>);

impl MappingMacro for Increments {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
        self.0.read(section, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), amount: i64) -> StepResult<()> {
        let count = self.0.read(section, &())?;
        self.0.write(section, &(), count + amount)
    }
}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_cntr(|node| Ok(Increments(node.replica()?)))
        .bind_c(|_| Ok(Dummy::new(Set::default())))
        .main()
}
