//! A node of PGo's CRDT resource that is itself a model. The CRDT is the set of the replicas that have been written.

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError};
use mpcal_runtime::host::sleep;
use mpcal_runtime::resource::{Input, InputSender, Mailboxes, Output, OutputReceiver};
use mpcal_runtime::value::{Data, Eval, Set, Str, Value};

mod model {
    mpcal_runtime::include_model!("NestedCRDTImpl");
}

impl model::TcpChannel for Mailboxes<i64, Value> {}
impl model::SingleCellChannel for Input<model::Req> {}
impl model::SingleCellChannel for Output<model::Req> {}

fn text(text: &str) -> Value {
    Str::from(text).to_value()
}

fn combine(one: &Value, other: &Value) -> Eval<Value> {
    let one = Set::<i64>::from_value(one)?;
    let other = Set::<i64>::from_value(other)?;
    Ok(Set::from_iter(one.iter().chain(other.iter()).copied()).to_value())
}

fn main() -> std::process::ExitCode {
    let constants = model::Constants::for_production(
        Set::<i64>::default().to_value(),
        combine,
        |replica, state, _| combine(state, &Set::from_iter([replica]).to_value()),
        |state| Ok(Set::<i64>::from_value(state)?.len() as i64),
        text("read"),
        text("write"),
        text("abort"),
        text("precommit"),
        text("commit"),
        text("read ack"),
        text("write ack"),
        text("abort ack"),
        text("precommit ack"),
        text("commit ack"),
        Set::from_iter([1, 2]),
    );
    model::deployment()
        .constants(constants)
        .bind_network(|process| Ok(process.synchronous_mailboxes()?))
        .bind_in(BindContext::input)
        .bind_out(BindContext::output)
        .serve_crdt_resource(|replica| async move {
            let write = Value::record([("tpe", text("write")), ("value", Value::Int(1))]);
            transact(&replica, write).await?;

            let read = Value::record([("tpe", text("read"))]);
            while *transact(&replica, read.clone()).await?.field("value")? != Value::Int(2) {
                sleep(Duration::from_millis(500)).await;
            }
            println!("converged");
            Ok(())
        })
        .main()
}

/// Commits a transaction of one `request`, and returns the response to it.
async fn transact(replica: &model::CrdtResourceHandle, request: Value) -> Result<Value, BoxError> {
    let requests: InputSender<model::Req> = replica.handle("in")?;
    let responses: OutputReceiver<model::Req> = replica.handle("out")?;

    requests.send(Data::from_value(&request)?).await;
    let response = responses.receive().await;
    for phase in ["precommit", "commit"] {
        requests
            .send(Data::from_value(&Value::record([("tpe", text(phase))]))?)
            .await;
        responses.receive().await;
    }
    Ok(response.to_value())
}
