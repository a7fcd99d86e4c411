//! What is said of the states and the runs of a model: by the checker, the simulator, TLC and step logs.

mod checked;
mod compiled;
mod counter;
mod dumped;
mod explained;
mod explored;
mod extended;
mod kit;
mod linearizable;
mod liveness;
mod raftkv;
mod reduced;
mod resumed;
mod simulated;
mod step_logs;
mod traces;
mod verified;
