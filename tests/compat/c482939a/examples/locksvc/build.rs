//! Compiles `locksvc.tla` to Rust.

fn main() {
    mpcal_build::build("locksvc.tla");
}
