//! Services for editors and the command line: the formatter, the converters from PlusCal, the name index, and the conversion of TLC's
//! counterexamples into the model's terms.

pub(crate) mod convert;
pub mod counterexample;
pub(crate) mod distribute;
pub(crate) mod format;
pub mod names;
pub(crate) mod violation;
