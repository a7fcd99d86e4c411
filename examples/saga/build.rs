//! Compiles `saga.tla` to Rust.

fn main() {
    mpcal_build::build("saga.tla");
}
