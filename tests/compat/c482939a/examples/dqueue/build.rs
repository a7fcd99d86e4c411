//! Compiles `dqueue.tla` to Rust.

fn main() {
    mpcal_build::build("dqueue.tla");
}
