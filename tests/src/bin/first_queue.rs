//! The program of `mpcal-build init --template queue`, which the commands in the manual run.

mod model {
    mpcal_runtime::include_model!("first_queue");
}

fn main() -> std::process::ExitCode {
    model::deployment().main()
}
