//! Integration tests of the verification tools: the model checker, the simulator, refinement tests of resources and
//! trace validation. Many of them use TLC as the oracle.

mod assumptions;
mod causality;
mod checked;
mod compiled;
#[path = "../../../mpcal-build/src/cli/init/simulated.rs.txt"]
mod counter;
mod diagnosed;
mod differences;
mod dumped;
mod environment;
mod explained;
mod explored;
mod extended;
mod failovers;
mod faults;
mod kit;
mod linearizable;
mod live;
mod liveness;
mod observed;
mod pages;
mod raftkv;
mod reduced;
mod replicated_log;
mod resumed;
mod searches;
mod simulated;
mod specs;
mod step_logs;
mod traces;
mod traps;
mod verified;
