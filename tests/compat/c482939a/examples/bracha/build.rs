//! Compiles `bracha.tla` to Rust.

fn main() {
    mpcal_build::build("bracha.tla");
}
