//! Compiles the models of the selected benchmarks.

use std::path::Path;

fn main() -> Result<(), mpcal_build::Error> {
    if cfg!(feature = "services") {
        mpcal_build::compile("ledger.tla")?;
        mpcal_build::compile("jobs.tla")?;
        mpcal_build::compile("sessions.tla")?;
    }

    if cfg!(feature = "pgo") {
        println!("cargo::rerun-if-env-changed=PGO_CHECKOUT");
        let checkout =
            std::env::var_os("PGO_CHECKOUT").expect("PGO_CHECKOUT names a checkout of PGo");
        mpcal_build::compile(Path::new(&checkout).join("systems/raftkvs/raftkvs.tla"))?;
    }
    Ok(())
}
