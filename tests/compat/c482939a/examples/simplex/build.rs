//! Compiles `simplex.tla` to Rust.

fn main() {
    mpcal_build::build("simplex.tla");
}
