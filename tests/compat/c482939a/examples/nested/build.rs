//! Compiles `growset.tla` and `nested.tla` to Rust.

fn main() {
    mpcal_build::build("growset.tla");
    mpcal_build::build("nested.tla");
}
