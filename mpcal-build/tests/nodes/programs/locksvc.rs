//! A node of PGo's lock service. Its network is a bag, so messages need no order.

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{Delivery, Mailboxes, OutputReceiver};

mod model {
    mpcal_runtime::include_model!("locksvc");
}

impl model::ReliableLink for Mailboxes<i64, model::IntOrMsg> {}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_network(|process| Ok(process.mailboxes(Delivery::Reliable)?))
        .bind_has_lock(BindContext::output)
        .serve_client(|client| async move {
            let changes: OutputReceiver<bool> = client.handle("hasLock")?;
            let acquired = changes.receive().await;
            let released = changes.receive().await;
            println!("holds: {acquired}\nholds: {released}");
            Ok(())
        })
        .main()
}
