//! An empty build script, without which cargo would ignore the build dependencies.

fn main() {}
