//! Compiles `pbkv.tla` to Rust.

fn main() {
    mpcal_build::build("pbkv.tla");
}
