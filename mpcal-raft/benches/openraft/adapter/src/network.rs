//! openraft's network: postcard frames over TCP, as in mpcal-raft. Each stream of appends has a connection of its own,
//! on which a request does not wait for the previous response.

use std::future::Future;
use std::io;
use std::pin::pin;

use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, StreamAppendResult, VoteRequest,
    VoteResponse,
};
use openraft::type_config::alias::{SnapshotMetaOf, VoteOf};
use openraft::{BasicNode, RaftNetworkFactory, RaftNetworkV2};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::machine::Snapshot;
use crate::{Raft, Types};

type Reader = BufReader<OwnedReadHalf>;
type RpcResult<T> = Result<T, RPCError<Types>>;

/// The first frame of a connection.
#[derive(Serialize, Deserialize)]
enum Request {
    AppendStream,
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Snapshot(VoteOf<Types>, SnapshotMetaOf<Types>, Vec<u8>),
}

fn split(socket: TcpStream) -> io::Result<(Reader, OwnedWriteHalf)> {
    socket.set_nodelay(true)?;
    let (reader, writer) = socket.into_split();
    Ok((BufReader::with_capacity(1 << 16, reader), writer))
}

async fn send(writer: &mut OwnedWriteHalf, message: impl Serialize) -> io::Result<()> {
    let mut frame = postcard::to_extend(&message, vec![0u8; 4]).map_err(io::Error::other)?;
    let length = frame.len() as u32 - 4;
    frame[..4].copy_from_slice(&length.to_be_bytes());
    writer.write_all(&frame).await
}

async fn receive<T: DeserializeOwned>(reader: &mut Reader) -> io::Result<T> {
    let length = reader.read_u32().await?;
    let mut frame = vec![0; length as usize];
    reader.read_exact(&mut frame).await?;
    postcard::from_bytes(&frame).map_err(io::Error::other)
}

pub(crate) async fn serve(listener: TcpListener, raft: Raft) {
    while let Ok((socket, _)) = listener.accept().await {
        tokio::spawn(answer(socket, raft.clone()));
    }
}

async fn answer(socket: TcpStream, raft: Raft) -> anyhow::Result<()> {
    let (mut reader, mut writer) = split(socket)?;
    match receive(&mut reader).await? {
        Request::AppendStream => {
            let requests = stream::unfold(reader, |mut reader| async move {
                Some((receive(&mut reader).await.ok()?, reader))
            });
            let mut results = pin!(raft.stream_append(requests));
            while let Some(result) = results.next().await {
                let result: StreamAppendResult<Types> = result?.map_err(Into::into);
                send(&mut writer, result).await?;
            }
        }
        Request::Append(request) => {
            let result: StreamAppendResult<Types> =
                raft.append_entries(request).await?.map_err(Into::into);
            send(&mut writer, result).await?;
        }
        Request::Vote(request) => send(&mut writer, raft.vote(request).await?).await?,
        Request::Snapshot(vote, meta, snapshot) => {
            let response = raft
                .install_full_snapshot(vote, Snapshot { meta, snapshot })
                .await?;
            send(&mut writer, response).await?;
        }
    }
    Ok(())
}

pub(crate) struct Dialer;

impl RaftNetworkFactory<Types> for Dialer {
    type Network = Peer;

    async fn new_client(&mut self, _: u64, node: &BasicNode) -> Peer {
        Peer(node.addr.clone())
    }
}

/// The address of another member.
pub(crate) struct Peer(String);

impl Peer {
    async fn open(&self, request: Request) -> io::Result<(Reader, OwnedWriteHalf)> {
        let (reader, mut writer) = split(TcpStream::connect(&self.0).await?)?;
        send(&mut writer, request).await?;
        Ok((reader, writer))
    }

    async fn call<T: DeserializeOwned>(&self, request: Request) -> Result<T, Unreachable<Types>> {
        let (mut reader, _writer) = self.open(request).await.map_err(unreachable)?;
        receive(&mut reader).await.map_err(unreachable)
    }
}

fn unreachable(error: io::Error) -> Unreachable<Types> {
    Unreachable::new(&error)
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = Vec<u8>;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<AppendResult<Types>> {
        let result: StreamAppendResult<Types> = self.call(Request::Append(request)).await?;
        Ok(result.map_err(Into::into))
    }

    fn stream_append<'s, S>(
        &'s mut self,
        mut requests: S,
        _: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, RpcResult<AppendResult<Types>>>>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            let (reader, mut writer) = self
                .open(Request::AppendStream)
                .await
                .map_err(unreachable)?;

            // The stream of results owns this task, so that dropping the stream ends it.
            let mut sender = JoinSet::new();
            sender.spawn(async move {
                while let Some(request) = requests.next().await {
                    send(&mut writer, request).await?;
                }
                io::Result::Ok(())
            });

            let results = stream::unfold((reader, sender), |(mut reader, sender)| async move {
                let result: RpcResult<AppendResult<Types>> =
                    match receive::<StreamAppendResult<Types>>(&mut reader).await {
                        Ok(result) => Ok(result.map_err(Into::into)),
                        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return None,
                        Err(error) => Err(unreachable(error).into()),
                    };
                Some((result, (reader, sender)))
            });
            Ok(results.boxed())
        })
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> RpcResult<VoteResponse<Types>> {
        Ok(self.call(Request::Vote(request)).await?)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            closed = cancel => Err(closed.into()),
            response = self.call(Request::Snapshot(vote, snapshot.meta, snapshot.snapshot)) => Ok(response?),
        }
    }
}
