//! A node of PGo's proxy. Each client sends requests until the first server answers one.

use std::time::Duration;

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::host::sleep;
use mpcal_runtime::resource::{
    FailureDetector, Input, InputSender, Mailboxes, OutputReceiver, Placeholder,
};
use mpcal_runtime::value::{Data, Value};

mod model {
    mpcal_runtime::include_model!("proxy");
}

impl model::ReliableFifoLink for Mailboxes<(i64, i64), model::Msg> {}
impl model::NetworkToggle for Placeholder<(i64, i64), bool, bool> {}
impl model::PracticalFd for FailureDetector<i64> {}
impl model::Requests for Input<i64> {}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_net(|process| Ok(process.synchronous_mailboxes()?))
        .bind_net_enabled(|_| Ok(Placeholder::new("netEnabled")))
        .bind_proxy_fd(|proxy| Ok(proxy.detector(1..=proxy.constants().num_servers)?))
        .bind_server_fd(|server| Ok(server.detector([server.id()])?))
        .bind_input(BindContext::input)
        .bind_output(BindContext::output)
        .serve_client(|client| async move {
            let requests: InputSender<i64> = client.handle("input")?;
            let responses: OutputReceiver<model::SeqOrMsg> = client.handle("output")?;
            for number in 0.. {
                requests.send(number).await;
                let response = responses.receive().await.to_value();
                let server = response.field("body")?;
                println!("server {server} answers");
                if *server == Value::Int(1) {
                    break;
                }
                sleep(Duration::from_millis(100)).await;
            }
            Ok(())
        })
        .main()
}
