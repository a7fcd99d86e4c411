//! A node of PGo's primary-backup store. As in PGo, the first replica stays the primary.

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{
    Dummy, FailureDetector, Family, Input, InputSender, MailboxLengths, Mailboxes, OutputReceiver,
    Placeholder, Shared, WithWriteType,
};
use mpcal_runtime::value::{Data, Str, Value};

mod model {
    mpcal_runtime::include_model!("pbkvs");
}

impl model::ReliableFifoLink for Mailboxes<(i64, i64), model::Req> {}
impl model::NetworkBufferLength
    for WithWriteType<MailboxLengths<(i64, i64), model::Req>, model::Network>
{
}
impl model::NetworkToggle for Placeholder<(i64, i64), bool, bool> {}
impl model::PerfectFd for FailureDetector<i64> {}
impl model::LeaderElection for Dummy<(), i64> {}
impl model::FileSystem for Family<(i64, Str), Shared<Str>> {}
impl model::Channel for Input<model::Msg> {}

const GET: i64 = 1;
const PUT: i64 = 3;

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_net(|process| Ok(process.synchronous_mailboxes()?))
        .bind_net_len(|process| Ok(process.synchronous_mailboxes()?.lengths().with_write_type()))
        .bind_net_enabled(|_| Ok(Placeholder::new("netEnabled")))
        .bind_fd(|process| Ok(process.detector(1..=process.constants().num_replicas)?))
        .bind_primary(|_| Ok(Dummy::new(1)))
        .bind_fs(|replica| {
            let file = (
                (replica.id(), Str::from("KEY1")),
                Shared::new(Str::from("")),
            );
            Ok(Family::from_iter([file]))
        })
        .bind_input(BindContext::input)
        .bind_output(BindContext::output)
        .serve_client(|client| async move {
            let requests: InputSender<model::Msg> = client.handle("input")?;
            let responses: OutputReceiver<Str> = client.handle("output")?;
            for (kind, value) in [(PUT, Some("VALUE1")), (PUT, Some("VALUE2")), (GET, None)] {
                requests
                    .send(Data::from_value(&request(kind, value))?)
                    .await;
                println!("{}", responses.receive().await.as_str());
            }
            Ok(())
        })
        .main()
}

fn request(kind: i64, value: Option<&str>) -> Value {
    let key = ("key", Str::from("KEY1").to_value());
    let body = match value {
        Some(value) => Value::record([key, ("value", Str::from(value).to_value())]),
        None => Value::record([key]),
    };
    Value::record([("typ", Value::Int(kind)), ("body", body)])
}
