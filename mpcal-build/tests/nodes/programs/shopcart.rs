//! A node of PGo's shopping cart.

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{AddWinsSet, OutputReceiver, Replica};
use mpcal_runtime::value::Set;
use mpcal_runtime::{MappingMacro, Section, StepResult};

mod model {
    mpcal_runtime::include_model!("shopcart");
}

const ADD: i64 = 1;
const ADD_FINISHED: i64 = 1;

impl model::AworSet for Commands {}

/// A set whose writes are commands that add or remove an element.
struct Commands(Replica<AddWinsSet<i64>>);

impl MappingMacro for Commands {
    type Index = ();
    type Read = Set<i64>;
    type Write = model::CrdtWrite;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<Set<i64>> {
        self.0.read(section, &())
    }

    fn write(
        &mut self,
        section: &mut Section,
        (): &(),
        command: model::CrdtWrite,
    ) -> StepResult<()> {
        let cart = self.0.read(section, &())?;
        let others = cart.iter().copied().filter(|item| *item != command.elem);
        let added = (command.cmd == ADD).then_some(command.elem);
        self.0.write(section, &(), others.chain(added).collect())
    }
}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_crdt(|node| Ok(Commands(node.replica()?)))
        .bind_out(BindContext::output)
        .serve_node(|node| async move {
            let events: OutputReceiver<model::Out> = node.handle("out")?;
            for round in 1..=node.constants().bench_num_rounds {
                while events.receive().await.event != ADD_FINISHED {}
                println!("round {round} is complete");
            }
            Ok(())
        })
        .main()
}
