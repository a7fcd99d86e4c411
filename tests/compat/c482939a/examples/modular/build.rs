//! Compiles `consensus.tla` and `store.tla` to Rust.

fn main() {
    mpcal_build::build("consensus.tla");
    mpcal_build::build("store.tla");
}
