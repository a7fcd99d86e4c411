//! A node of PGo's load balancer. Each client asks for ten pages.

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{Dummy, InputSender, Mailboxes, OutputReceiver};
use mpcal_runtime::value::{Data, Value};

mod model {
    mpcal_runtime::include_model!("load_balancer");
}

impl<M: Data> model::TcpChannel for Mailboxes<i64, M> {}
impl<M: Data> model::WebPages for Dummy<i64, M> {}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_mailboxes(|process| Ok(process.synchronous_mailboxes()?))
        .bind_file_system(|_| Ok(Dummy::new(Data::from_value(&Value::Int(42))?)))
        .bind_instream(BindContext::input)
        .bind_outstream(BindContext::output)
        .serve_client(|client| async move {
            let paths: InputSender<i64> = client.handle("instream")?;
            let pages: OutputReceiver<model::IntOrMsg> = client.handle("outstream")?;
            for count in 1..=10 {
                paths.send(0).await;
                println!("page {count}: {}", pages.receive().await.to_value());
            }
            Ok(())
        })
        .main()
}
