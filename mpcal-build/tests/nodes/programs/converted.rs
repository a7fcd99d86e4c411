//! The program of a converted model, which needs no bindings.

mod model {
    mpcal_runtime::include_model!("Converted");
}

fn main() -> std::process::ExitCode {
    model::deployment().main()
}
