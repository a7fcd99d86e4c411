//! Compiles `loadbalancer.tla` to Rust.

fn main() {
    mpcal_build::build("loadbalancer.tla");
}
