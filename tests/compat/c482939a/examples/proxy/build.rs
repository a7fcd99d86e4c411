//! Compiles `proxy.tla` to Rust.

fn main() {
    mpcal_build::build("proxy.tla");
}
