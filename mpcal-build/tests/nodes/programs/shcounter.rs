//! A node of PGo's shared counter.

mod model {
    mpcal_runtime::include_model!("shcounter");
}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_cntr(|node| node.replicated(0_i64))
        .main()
}
