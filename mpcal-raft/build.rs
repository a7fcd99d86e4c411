//! The build script, which tells dependent crates where the model libraries are.

fn main() {
    let directory = std::env::var("CARGO_MANIFEST_DIR").expect("Cargo runs this script");
    println!("cargo::metadata=models={directory}");
    println!("cargo::rerun-if-changed=build.rs");
}
