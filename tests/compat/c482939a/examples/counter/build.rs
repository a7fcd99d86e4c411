//! Compiles `counter.tla` to Rust. The model imports no standard mapping macro, so it must ask for `deployment()`.

fn main() {
    mpcal_build::Config::new()
        .deployment(true)
        .build("counter.tla");
}
