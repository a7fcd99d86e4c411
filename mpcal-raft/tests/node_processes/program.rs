//! The nodes' program: the tutorial's model with `Deployment::main`, and a service that answers each line with a line.
//!
//! | request | node | answer |
//! | --- | --- | --- |
//! | `put ID ORDER` | front | the order that the store holds for the id |
//! | `get ID` | both | that order, or `null`. The front makes a call, and the store a query. |
//! | `list` | store | the words `ID=ORDER` for all orders |
//! | `leads`, `settled` | both | `true` or `false` |
//!
//! After an error, the service closes the connection.

use std::process::{self, Command, ExitCode};
use std::sync::LazyLock;
use std::time::Duration;
use std::{env, io, thread};

use mpcal_runtime::deploy::{BoxError, NodeHandle};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use self::model::{Constants, FrontHandle, Orders, Request, StoreHandle};
use crate::Order;

mod model {
    mpcal_macros::mpcal!("../tests/benches/services/orders.tla");
}

/// The environment variable that makes this executable the program, in the version that it names.
const VERSION_VARIABLE: &str = "NODE_TEST_VERSION";

const CALL_LIMIT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Version {
    Old,
    New,
}

/// Returns the version of this process, or `None` if it runs the tests.
pub(crate) fn version() -> Option<Version> {
    static VERSION: LazyLock<Option<Version>> = LazyLock::new(|| {
        let name = env::var(VERSION_VARIABLE).ok()?;
        let mut versions = [Version::Old, Version::New].into_iter();
        versions.find(|version| format!("{version:?}") == name)
    });
    *VERSION
}

/// Returns a command that runs the program. With `--node`, it exits once its standard input is closed.
pub(crate) fn command(version: Version) -> Command {
    let mut command = Command::new(env::current_exe().unwrap());
    command.env(VERSION_VARIABLE, format!("{version:?}"));
    command
}

pub(crate) fn main() -> ExitCode {
    // A test that is killed cannot kill its nodes.
    if env::args().any(|argument| argument == "--node") {
        thread::spawn(|| {
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            process::exit(3);
        });
    }

    model::deployment()
        .replicate(mpcal_raft::replication())
        .serve_front(|front| listen(Service::Front(front)))
        .serve_store(|store| listen(Service::Store(store)))
        .main()
}

async fn listen(service: Service) -> Result<(), BoxError> {
    let address: String = service.node().setting("service")?;
    let listener = TcpListener::bind(address).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(service.clone().converse(stream));
    }
}

#[derive(Clone)]
enum Service {
    Front(FrontHandle),
    Store(StoreHandle),
}

impl Service {
    fn node(&self) -> &NodeHandle<Constants> {
        match self {
            Self::Front(front) => front.node(),
            Self::Store(store) => store.node(),
        }
    }

    async fn converse(self, mut stream: TcpStream) -> Result<(), BoxError> {
        let (reader, mut writer) = stream.split();
        let mut lines = BufReader::new(reader).lines();
        while let Some(line) = lines.next_line().await? {
            let answer = self.answer(&line).await? + "\n";
            writer.write_all(answer.as_bytes()).await?;
        }
        Ok(())
    }

    async fn answer(&self, line: &str) -> Result<String, BoxError> {
        // `call` replaces the id with a fresh one.
        let request_id = 0;
        let words: Vec<&str> = line.split(' ').collect();
        match (self, &words[..]) {
            (_, ["leads"]) => Ok(self.node().is_leader().to_string()),
            (_, ["settled"]) => Ok(self.is_settled().await.to_string()),
            (Self::Front(front), &["put", id, json]) => {
                let order = Orders::try_new(serde_json::from_str::<Order>(json)?)?;
                let id = id.into();
                call(
                    front,
                    Request::Put {
                        id,
                        order,
                        request_id,
                    },
                )
                .await
            }
            (Self::Front(front), &["get", id]) => {
                let id = id.into();
                call(front, Request::Get { id, request_id }).await
            }
            (Self::Store(store), &["get", id]) => {
                let id = mpcal_runtime::value::Str::from(id);
                let order = store.query(|state| state.stored.get(&id).cloned()).await?;
                Ok(print(order.as_ref()))
            }
            (Self::Store(store), ["list"]) => {
                let stored = store.query(|state| state.stored.clone()).await?;
                let entries = stored.iter();
                let words = entries.map(|(id, order)| format!("{}={}", &*id, print(Some(order))));
                Ok(Vec::from_iter(words).join(" "))
            }
            _ => Err(format!("bad request: {line}").into()),
        }
    }

    /// Returns `true` unless this is a replica that is not ready, or does not vote.
    async fn is_settled(&self) -> bool {
        let report = serde_json::to_value(self.node().report().await).unwrap();
        self.node().is_ready() && report["replica"]["is_voter"] != false
    }
}

async fn call(front: &FrontHandle, request: Request) -> Result<String, BoxError> {
    let reply = front.requests()?.call(request, CALL_LIMIT).await?;
    Ok(print(reply.order.as_ref()))
}

fn print(order: Option<&Orders>) -> String {
    let order: Option<&Order> = order.map(|order| &**order);
    serde_json::to_string(&order).unwrap()
}
