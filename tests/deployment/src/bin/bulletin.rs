//! A node of `bulletin.tla`, for the operator that mistreats its processes.

use std::process::ExitCode;

mod model {
    mpcal_runtime::include_model!("bulletin");
}

fn main() -> ExitCode {
    model::deployment().main()
}
