//! Channel ends carry the hash of a different seam (interface between models) than this model uses.

use std::sync::Arc;

use mpcal_runtime::resource::{seam, Input, Output, Says};
use mpcal_runtime::standard::NoCrash;

mod store {
    include!("../../../snapshots/store.rs");
}

impl store::Wish for Input<store::Command> {}
impl store::Answer for Output<store::AnswerRecord> {}

fn link(constants: &Arc<store::Constants>, wish: Input<store::Command>, answer: Output<store::AnswerRecord>) {
    let (ask, _) = seam::<_, _, store::Command>(1);
    let (_, decided): (Says<1, store::Decision>, _) = seam(1);
    let parameters = store::ReplicaParameters { wish, answer, ask, decided, crash: NoCrash::new() };
    let _ = store::Replica::new(1, constants, parameters);
}

fn main() {
    let _ = link;
}
