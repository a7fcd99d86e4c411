//! Tests that a verdict is about the model that its author wrote and that the program runs.

mod accepted;
mod dependencies;
mod instants;
mod loops;
mod operator_reads;
mod overrides;
mod renamings;
mod tail_calls;

fn module(name: &str, text: &str) -> String {
    format!("---- MODULE {name} ----\n{text}\n====\n")
}
