//! A durable lock service whose requests and replies are lines on standard input and output.

mod model {
    mpcal_runtime::include_model!("locks");
}

fn main() -> std::process::ExitCode {
    model::deployment().main()
}
