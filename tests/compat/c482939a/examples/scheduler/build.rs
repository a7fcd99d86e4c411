//! Compiles `scheduler.tla` to Rust.

fn main() {
    mpcal_build::build("scheduler.tla");
}
