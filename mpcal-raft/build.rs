//! The build script, which compiles the model to Rust.

fn main() {
    mpcal_build::build("replica.tla");
}
