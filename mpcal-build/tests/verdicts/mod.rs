//! Tests that a verdict says what was checked: idle states, the configuration's assumptions and the names of steps.

mod configured;
mod departures;
mod evidence;
mod idle;
mod refinement;

/// The flags for the fast path and for the translation.
const ROUTES: [&str; 2] = ["", "--as-tla"];

const PASSED: &str = "no error was found";
