//! Compiles `shopcart.tla` to Rust.

fn main() {
    mpcal_build::build("shopcart.tla");
}
