//! Tests of the code that surrounds a link: batches, fair branches, and queue operations that are mistakes.

mod batches;
mod fair_branches;
mod pages;
mod queue_code;

/// The model that the manual quotes.
const RESEND: &str = include_str!("resend.tla");

/// The flags for the fast path and for the translation.
const ROUTES: [&str; 2] = ["", "--as-tla"];

const PASSED: &str = "no error was found";
