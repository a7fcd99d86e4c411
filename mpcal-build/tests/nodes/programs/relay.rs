//! A node of the model `relay` in `mailboxes.rs`.

use mpcal_runtime::resource::Mailboxes;

mod model {
    mpcal_runtime::include_model!("relay");
}

impl model::Queue for Mailboxes<(i64, i64), i64> {}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_net(|process| Ok(process.synchronous_mailboxes()?))
        .main()
}
