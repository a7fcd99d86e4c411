//! Compiles every model in `models` to Rust.

use std::fs;

fn main() {
    println!("cargo::rerun-if-changed=models");
    for entry in fs::read_dir("models").expect("the folder exists") {
        let path = entry.expect("the folder is readable").path();
        if path.extension().is_some_and(|extension| extension == "tla") {
            mpcal_build::build(path);
        }
    }
    compile_second_edition("costs");
    compile_second_edition("tickets");
    compile_second_edition("tills");
}

/// Compiles `NAME.tla` once more, as `NAME_next` in edition 2.
fn compile_second_edition(name: &str) {
    let first = fs::read_to_string(format!("models/{name}.tla")).expect("the model is readable");
    let second = first.replace("@edition: 1", "@edition: 2");
    let compiled = mpcal_build::Config::new()
        .configuration(format!("models/{name}.cfg"))
        .compile_text(&format!("{name}.tla"), &second, None)
        .expect("the model compiles");

    let directory = std::env::var("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(format!("{directory}/{name}_next.rs"), compiled.rust).expect("OUT_DIR is writable");
}
