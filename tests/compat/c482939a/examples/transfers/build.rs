//! Compiles `transfers.tla` to Rust.

fn main() {
    mpcal_build::build("transfers.tla");
}
