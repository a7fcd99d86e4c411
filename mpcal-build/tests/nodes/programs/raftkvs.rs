//! A node of PGo's raftkvs, without persistence. Its network is a bag, so messages need no order.

#[macro_use]
mod raft_resources;

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError};
use mpcal_runtime::resource::{
    Delivery, Dummy, FailureDetector, Input, InputSender, MailboxLengths, Mailboxes,
    OutputReceiver, WithWriteType,
};
use mpcal_runtime::value::{Data, Seq, Str, Value};

use self::model::{NetMessage, Network};
use self::raft_resources::{ElectionTimer, Enabled, Heartbeats, Queue};

mod model {
    mpcal_runtime::include_model!("raftkvs");
}

type Context = BindContext<model::Constants, i64>;

impl model::ReliableFifoLink for Mailboxes<i64, NetMessage> {}
impl model::NetworkBufferLength for WithWriteType<MailboxLengths<i64, NetMessage>, Network> {}
impl model::NetworkToggle for Enabled {}
impl model::UnreliableFd for FailureDetector<i64> {}
impl<R: Data, W: Data> model::PersistentLog for WithWriteType<Dummy<(), R>, W> {}
impl model::LeaderTimeout for ElectionTimer {}
impl model::ClientTimeout for Dummy<(), bool> {}
impl model::Channel for Queue<bool> {}
impl model::Channel for Heartbeats {}
impl model::RequestsChannel for Input<model::AllReq> {}

fn main() -> std::process::ExitCode {
    let net = |process: &Context| Ok(process.mailboxes(Delivery::Reliable)?);
    let lengths = move |process: &Context| Ok(net(process)?.lengths().with_write_type());
    let toggle = |_: &Context| Ok(Enabled::new(false));
    let detector = |process: &Context| Ok(process.detector(1..=process.constants().num_servers)?);
    let victories = |server: &Context| Queue::open(server, "becomeLeaderCh");

    let deployment = model::deployment();
    bind!(deployment, net => bind_s0_net bind_s1_net bind_s2_net bind_s3_net bind_s4_net bind_client_net);
    bind!(deployment, lengths => bind_s0_net_len bind_s1_net_len bind_s2_net_len bind_s3_net_len bind_s4_net_len
        bind_client_net_len);
    bind!(deployment, toggle => bind_s0_net_enabled bind_s1_net_enabled bind_s2_net_enabled
        bind_s4_net_enabled);
    bind!(deployment, detector => bind_s0_fd bind_s1_fd bind_s2_fd bind_s3_fd bind_s4_fd bind_client_fd);
    bind!(deployment, Heartbeats::open => bind_s0_append_entries_ch bind_s1_append_entries_ch
        bind_s2_append_entries_ch bind_s3_append_entries_ch bind_s4_append_entries_ch);
    bind!(deployment, victories => bind_s0_become_leader_ch bind_s1_become_leader_ch bind_s2_become_leader_ch
        bind_s3_become_leader_ch bind_s4_become_leader_ch);

    deployment
        .bind_s3_net_enabled(|_| Ok(Enabled::new(true)))
        .bind_plog(|_| Ok(Dummy::new(Seq::default()).with_write_type()))
        .bind_leader_timeout(ElectionTimer::open)
        .bind_timeout(|_| Ok(Dummy::new(false)))
        .bind_req_ch(BindContext::input)
        .bind_resp_ch(BindContext::output)
        .serve_client(use_store)
        .main()
}

async fn use_store(client: model::ClientHandle) -> Result<(), BoxError> {
    let requests: InputSender<model::AllReq> = client.handle("reqCh")?;
    let responses: OutputReceiver<NetMessage> = client.handle("respCh")?;
    let text = |text: &str| Str::from(text).to_value();

    // Without a leader, the client would retry as fast as the servers refuse.
    mpcal_runtime::host::sleep(Duration::from_millis(1500)).await;
    for value in ["first", "second"] {
        let put = [
            ("type", text("put")),
            ("key", text("key")),
            ("value", text(value)),
        ];
        requests.send(Data::from_value(&Value::record(put))?).await;
        responses.receive().await;
    }

    let get = Value::record([("type", text("get")), ("key", text("key"))]);
    requests.send(Data::from_value(&get)?).await;
    let response = responses.receive().await.to_value();
    println!("key = {}", response.field("mresponse")?.field("value")?);
    Ok(())
}
