//! The macro is given the path of a file that does not exist.

mpcal_macros::mpcal!("/no/such/model.tla");

fn main() {}
