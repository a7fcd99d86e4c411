//! Compiles the models of the selected benchmarks.

use std::path::{Path, PathBuf};
use std::{fs, io};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    if cfg!(feature = "services") {
        mpcal_build::compile("ledger.tla")?;
        mpcal_build::compile("jobs.tla")?;
        mpcal_build::compile("sessions.tla")?;
    }

    if cfg!(feature = "queries") {
        mpcal_build::compile("workflows.tla")?;
    }

    if cfg!(any(feature = "orders", feature = "failover")) {
        mpcal_build::compile("orders.tla")?;
    }

    if cfg!(feature = "orders") {
        mpcal_build::compile(write_reliable_orders()?)?;
    }

    if cfg!(feature = "pgo") {
        println!("cargo::rerun-if-env-changed=PGO_CHECKOUT");
        let checkout =
            std::env::var_os("PGO_CHECKOUT").expect("PGO_CHECKOUT names a checkout of PGo");
        mpcal_build::compile(Path::new(&checkout).join("systems/raftkvs/raftkvs.tla"))?;
    }
    Ok(())
}

/// Writes a copy of `orders.tla` that has the other link, and returns its path.
fn write_reliable_orders() -> io::Result<PathBuf> {
    let directory = std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    let path = Path::new(&directory).join("reliable.tla");

    let model = fs::read_to_string("orders.tla")?
        .replace("DurableLink", "ReliableLink")
        .replace("MODULE orders", "MODULE reliable");
    let configuration = fs::read_to_string("orders.cfg")?;

    // cargo watches these files, so writing them again would rebuild the benchmark each time.
    for (path, text) in [(&path, model), (&path.with_extension("cfg"), configuration)] {
        if fs::read_to_string(path).ok().as_ref() != Some(&text) {
            fs::write(path, text)?;
        }
    }
    Ok(path)
}
