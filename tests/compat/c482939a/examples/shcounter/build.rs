//! Compiles `shcounter.tla` to Rust.

fn main() {
    mpcal_build::build("shcounter.tla");
}
