//! Compiles `echo.tla` to Rust.

fn main() {
    mpcal_build::build("echo.tla");
}
