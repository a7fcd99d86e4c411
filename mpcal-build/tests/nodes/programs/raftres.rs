//! A node of PGo's raftres: a key-value store whose servers each run a node of a second model, Raft.
//!
//! Raft's model fixes its commands as strings, so a request travels as its fields, separated by spaces.

#[macro_use]
mod raft_resources;

use mpcal_runtime::deploy::{BindContext, BoxError, NodeOptions};
use mpcal_runtime::resource::{
    input, output, Dummy, FailureDetector, Family, Input, InputSender, MailboxLengths, Mailboxes,
    Output, OutputReceiver, WithWriteType,
};
use mpcal_runtime::value::{Data, Seq, Str, Value};

use self::raft_resources::{ElectionTimer, Enabled, Heartbeats, Queue};

mod kv {
    mpcal_runtime::include_model!("kv");
}

mod raft {
    mpcal_runtime::include_model!("raft");
}

impl kv::ReliableFifoLink for Mailboxes<i64, kv::Resp> {}
impl kv::NetworkBufferLength for WithWriteType<MailboxLengths<i64, kv::Resp>, kv::Network> {}
impl kv::PerfectFd for FailureDetector<i64> {}
impl kv::ProposeChan for Output<kv::Rsm> {}
impl kv::AcceptChan for Family<i64, Input<kv::Message>> {}
impl kv::Channel for Input<kv::Req> {}

impl raft::ReliableFifoLink for Mailboxes<i64, raft::NetMessage> {}
impl raft::NetworkBufferLength
    for WithWriteType<MailboxLengths<i64, raft::NetMessage>, raft::Network>
{
}
impl raft::NetworkToggle for Enabled {}
impl raft::PerfectFd for FailureDetector<i64> {}
impl<R: Data, W: Data> raft::PersistentLog for WithWriteType<Dummy<i64, R>, W> {}
impl<T: Data> raft::Channel for Queue<T> {}
impl raft::Channel for Heartbeats {}

fn main() -> std::process::ExitCode {
    kv::deployment()
        .bind_net(|process| Ok(process.synchronous_mailboxes()?))
        .bind_net_len(|client| Ok(client.synchronous_mailboxes()?.lengths().with_write_type()))
        .bind_fd(|client| {
            let count = client.constants().num_servers;
            Ok(client.detector(7 * count + 1..=8 * count)?)
        })
        .bind_prop_ch(BindContext::output)
        .bind_acct_ch(|acceptor| {
            let server = acceptor.id() - acceptor.constants().num_servers;
            Ok(Family::from_iter([(server, acceptor.input()?)]))
        })
        .bind_req_ch(BindContext::input)
        .bind_resp_ch(BindContext::output)
        .serve_s0(replicate)
        .serve_client(use_store)
        .main()
}

/// Runs the Raft node of `server`, and passes commands between the two models.
async fn replicate(server: kv::S0Handle) -> Result<(), BoxError> {
    let node = server.node().clone();
    let acceptor: kv::S1Handle = node.process(server.id() + server.constants().num_servers)?;
    let proposed: OutputReceiver<kv::Rsm> = server.handle("propCh")?;
    let accepted: InputSender<kv::Message> = acceptor.handle("acctCh")?;

    let (proposals, proposal_queue) = input(100);
    let (commit_queue, commits) = output(100);
    let proposal_queue = Queue(proposals.output(), proposal_queue);
    let commit_queue = Queue(commit_queue, input(1).1);
    let options = NodeOptions::parse(["--cluster", "raft.toml", "--node", node.name()])?;
    let raft = raft_deployment(proposal_queue, commit_queue)
        .spawn(options)
        .await?;

    // Raft drops a proposal while it knows no leader, which the store's model does not allow.
    let listener = raft.processes::<raft::S0Handle>().remove(0);
    listener.leader()?.wait_for(|leader| *leader != 0).await;

    let propose = async {
        loop {
            let data = encode(&proposed.receive().await.mcmd.to_value())?;
            let mcmd = raft::Cmd { data };
            proposals
                .send(raft::PropChMessage {
                    mcmd,
                    mtype: "prm".into(),
                })
                .await;
        }
    };
    let accept = async {
        loop {
            if let Some(command) = decode(&commits.receive().await.mcmd.data) {
                let mcmd = Data::from_value(&command)?;
                accepted
                    .send(kv::Message {
                        mcmd,
                        mtype: "acm".into(),
                    })
                    .await;
            }
        }
    };
    first(propose, accept).await
}

/// Runs two futures until one of them completes.
async fn first<T>(
    one: impl std::future::Future<Output = T>,
    other: impl std::future::Future<Output = T>,
) -> T {
    let mut one = std::pin::pin!(one);
    let mut other = std::pin::pin!(other);
    std::future::poll_fn(|cx| match one.as_mut().poll(cx) {
        std::task::Poll::Pending => other.as_mut().poll(cx),
        ready => ready,
    })
    .await
}

fn raft_deployment(
    proposals: Queue<raft::PropChMessage>,
    commits: Queue<raft::Res>,
) -> raft::Deployment {
    type Context = BindContext<raft::Constants, i64>;
    let net = |server: &Context| Ok(server.synchronous_mailboxes()?);
    let lengths = move |server: &Context| Ok(net(server)?.lengths().with_write_type());
    let detector = |server: &Context| Ok(server.detector(1..=server.constants().num_servers)?);
    let log = |_: &Context| Ok(Dummy::new(Seq::default()).with_write_type());
    let proposals = move |_: &Context| Ok(proposals.clone());
    let commits = move |_: &Context| Ok(commits.clone());
    let victories = |server: &Context| Queue::open(server, "becomeLeaderCh");
    let advances = |server: &Context| Queue::open(server, "fAdvCommitIdxCh");

    let deployment = raft::deployment();
    bind!(deployment, net => bind_s0_net bind_s1_net bind_s2_net bind_s3_net bind_s4_net bind_s5_net
        bind_s6_net);
    bind!(deployment, lengths => bind_s0_net_len bind_s1_net_len bind_s2_net_len bind_s3_net_len
        bind_s4_net_len bind_s5_net_len bind_s6_net_len);
    bind!(deployment, detector => bind_s0_fd bind_s1_fd bind_s2_fd bind_s3_fd bind_s4_fd bind_s5_fd bind_s6_fd);
    bind!(deployment, log => bind_s0_plog bind_s1_plog bind_s2_plog bind_s3_plog bind_s4_plog bind_s5_plog
        bind_s6_plog);
    bind!(deployment, proposals.clone() => bind_s0_prop_ch bind_s1_prop_ch bind_s2_prop_ch bind_s3_prop_ch
        bind_s4_prop_ch bind_s5_prop_ch bind_s6_prop_ch bind_proposer_prop_ch);
    bind!(deployment, commits.clone() => bind_s0_acct_ch bind_s1_acct_ch bind_s2_acct_ch bind_s3_acct_ch
        bind_s4_acct_ch bind_s5_acct_ch bind_s6_acct_ch);
    bind!(deployment, Heartbeats::open => bind_s0_append_entries_ch bind_s1_append_entries_ch
        bind_s2_append_entries_ch bind_s3_append_entries_ch bind_s4_append_entries_ch bind_s5_append_entries_ch
        bind_s6_append_entries_ch);
    bind!(deployment, victories => bind_s0_become_leader_ch bind_s1_become_leader_ch bind_s2_become_leader_ch
        bind_s3_become_leader_ch bind_s4_become_leader_ch bind_s5_become_leader_ch bind_s6_become_leader_ch);
    bind!(deployment, advances => bind_s0_f_adv_commit_idx_ch bind_s1_f_adv_commit_idx_ch
        bind_s2_f_adv_commit_idx_ch bind_s3_f_adv_commit_idx_ch bind_s4_f_adv_commit_idx_ch bind_s5_f_adv_commit_idx_ch
        bind_s6_f_adv_commit_idx_ch);

    deployment
        .bind_net_enabled(|server| {
            // The fifth range of ids advances the commit index.
            let range = (server.id() - 1) / server.constants().num_servers;
            Ok(Enabled::new(range == 4))
        })
        .bind_leader_timeout(ElectionTimer::open)
}

const FIELDS: [&str; 6] = ["mdest", "midx", "mkey", "msource", "mtype", "mvalue"];

fn encode(command: &Value) -> Result<Str, BoxError> {
    let mut text = command.field("msrv")?.to_string();
    for field in FIELDS {
        text += &format!(" {}", command.field("mmsg")?.field(field)?);
    }
    Ok(Str::from(text))
}

/// Returns `None` for the command of Raft's own proposer.
fn decode(text: &Str) -> Option<Value> {
    let (server, fields) = text.as_str().split_once(' ')?;
    let value = |word: &str| match word.parse() {
        Ok(number) => Value::Int(number),
        Err(_) => Str::from(word.trim_matches('"')).to_value(),
    };
    let words: Vec<_> = fields.split(' ').collect();
    let request = Value::record::<6>(std::array::from_fn(|n| (FIELDS[n], value(words[n]))));
    Some(Value::record([("mmsg", request), ("msrv", value(server))]))
}

async fn use_store(client: kv::ClientHandle) -> Result<(), BoxError> {
    let requests: InputSender<kv::Req> = client.handle("reqCh")?;
    let responses: OutputReceiver<kv::Resp> = client.handle("respCh")?;

    let put = kv::Req::Put {
        key: "key1".into(),
        value: "value1".into(),
    };
    let get = |key: &str| kv::Req::Get { key: key.into() };
    for request in [put, get("key2"), get("key1")] {
        requests.send(request).await;
        let response = responses.receive().await.to_value();
        println!("value: {}", response.field("mresponse")?.field("value")?);
    }
    Ok(())
}
