//! Compiles the models of the tests.

use std::path::{Path, PathBuf};
use std::{env, fs};

/// The models that wrote the frozen files. They cannot be corrected, so their warnings are not shown.
const FROZEN: [&str; 8] = [
    "stored.tla",
    "13e1d832/writer/models/locks.tla",
    "13e1d832/writer/models/standard_macros.tla",
    "13e1d832/writer/models/survey.tla",
    "c482939a/writer/models/depot.tla",
    "fe91360a/writer/models/votes.tla",
    "a6a99fdd/writer/models/parcels.tla",
    "a6a99fdd/writer/models/tickets.tla",
];

fn main() {
    mpcal_build::build("symbols.tla");

    let out_dir = PathBuf::from(env::var_os("OUT_DIR").expect("cargo sets it"));
    for model in FROZEN.map(Path::new) {
        for input in [model, &model.with_extension("cfg")] {
            println!("cargo::rerun-if-changed={}", input.display());
        }

        let compiled = mpcal_build::Config::new().compile_file(model);
        let rust = compiled.expect("a released model compiles").rust;
        let name = model.file_name().expect("a model is a file");
        fs::write(out_dir.join(name).with_extension("rs"), rust)
            .expect("the directory is writable");
    }
}
