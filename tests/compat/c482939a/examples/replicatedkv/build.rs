//! Compiles `replicatedkv.tla` to Rust.

fn main() {
    mpcal_build::build("replicatedkv.tla");
}
