//! Frame authentication between mailboxes, and peers of wire version 5, which lack it.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use mpcal_runtime::NodeConfig;
use mpcal_runtime::resource::{MailboxConfig, Mailboxes, Secret};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::upgrades::{book, listener, receive, send};
use crate::warnings::{LIMIT, Warnings};

type Numbers = Mailboxes<i64, i64>;

fn secret() -> Secret {
    Secret::new("sesame")
}

fn config() -> MailboxConfig {
    let heartbeat = Duration::from_millis(50);
    let reconnect_after = Duration::from_millis(2);
    MailboxConfig {
        secret: Some(secret()),
        heartbeat,
        reconnect_after,
        ..MailboxConfig::default()
    }
}

async fn receiver(config: &MailboxConfig) -> (Numbers, SocketAddr) {
    let (socket, address) = listener().await;
    (
        Numbers::builder(config)
            .listener(socket)
            .local([1])
            .open()
            .unwrap(),
        address,
    )
}

/// Opens a node that sends the numbers 1 to 3 to mailbox 1. Returns the socket that it connects to.
async fn sender(config: &MailboxConfig) -> (Numbers, TcpListener) {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let sender = Numbers::builder(config)
        .peers(&book([1], socket.local_addr().unwrap()))
        .open()
        .unwrap();
    for number in 1..=3 {
        send(&sender, 1, number).await;
    }
    (sender, socket)
}

fn framed(frame: &[u8]) -> Vec<u8> {
    [&(frame.len() as u32).to_be_bytes(), frame].concat()
}

async fn read_frame(from: &mut (impl AsyncRead + Unpin)) -> Vec<u8> {
    let mut frame = vec![0; timeout(LIMIT, from.read_u32()).await.unwrap().unwrap() as usize];
    from.read_exact(&mut frame).await.unwrap();
    frame
}

/// Reads an authenticated record: its length, its data and its MAC.
async fn read_record(from: &mut (impl AsyncRead + Unpin)) -> Vec<u8> {
    let length = timeout(LIMIT, from.read_u16()).await.unwrap().unwrap();
    let mut rest = vec![0; usize::from(length) + 32];
    from.read_exact(&mut rest).await.unwrap();
    [&length.to_be_bytes()[..], &rest].concat()
}

/// Relays a connection, but replaces the sender's first two records after the handshake with the result of `tamper`.
/// Asserts that the receiver closes the connection, and that the next connection delivers each message once.
async fn assert_detected(tamper: impl FnOnce(Vec<u8>, Vec<u8>) -> [Vec<u8>; 2]) {
    let warnings = Warnings::capture();
    let patient = MailboxConfig {
        heartbeat: LIMIT,
        ..config()
    };
    let (receiver, address) = receiver(&patient).await;
    let (sender, proxy) = sender(&config()).await;
    let (mut from_sender, mut to_sender) = proxy.accept().await.unwrap().0.into_split();
    let (mut from_receiver, mut to_receiver) =
        TcpStream::connect(address).await.unwrap().into_split();
    let replies =
        tokio::spawn(async move { tokio::io::copy(&mut from_receiver, &mut to_sender).await });
    for _hello_and_info in 0..2 {
        to_receiver
            .write_all(&framed(&read_frame(&mut from_sender).await))
            .await
            .unwrap();
    }
    let resume = read_record(&mut from_sender).await;
    to_receiver.write_all(&resume).await.unwrap();
    let messages = read_record(&mut from_sender).await;
    let heartbeat = read_record(&mut from_sender).await;
    assert_eq!(
        messages.len(),
        2 + 3 * 10 + 32,
        "one MAC covers the three messages"
    );
    to_receiver
        .write_all(&tamper(messages, heartbeat).concat())
        .await
        .unwrap();
    let _: io::Result<u64> = timeout(LIMIT, replies)
        .await
        .expect("the receiver closes the connection")
        .unwrap();
    warnings.expect(1, "a frame failed authentication").await;

    let mut near = proxy.accept().await.unwrap().0;
    let mut far = TcpStream::connect(address).await.unwrap();
    tokio::spawn(async move { tokio::io::copy_bidirectional(&mut near, &mut far).await });
    send(&sender, 1, 4).await;
    for number in 1..=4 {
        assert_eq!(receive(&receiver, 1).await, number);
    }
}

#[tokio::test]
async fn a_modified_frame_closes_the_connection() {
    assert_detected(|mut messages, heartbeat| {
        assert_eq!(messages[11], 2, "the zigzag encoding of the first number");
        messages[11] = 84;
        [messages, heartbeat]
    })
    .await;
}

#[tokio::test]
async fn a_replayed_frame_closes_the_connection() {
    assert_detected(|messages, _| [messages.clone(), messages]).await;
}

#[tokio::test]
async fn reordered_frames_close_the_connection() {
    assert_detected(|messages, heartbeat| [heartbeat, messages]).await;
}

/// Both nodes allow version 5, and the network makes each look like a node of that version to the other.
#[tokio::test]
async fn two_current_nodes_cannot_be_downgraded() {
    let warnings = Warnings::capture();
    let config = config().allow_wire_5();
    let (_receiver, address) = receiver(&config).await;
    let (_sender, proxy) = sender(&config).await;
    let mut near = proxy.accept().await.unwrap().0;
    let mut far = TcpStream::connect(address).await.unwrap();
    let without_marker = |mut frame: Vec<u8>| {
        let marker = frame
            .windows(4)
            .position(|bytes| bytes == b"MPC6")
            .expect("the nonce has the marker");
        frame[marker] = 0;
        framed(&frame)
    };
    far.write_all(&without_marker(read_frame(&mut near).await))
        .await
        .unwrap();
    near.write_all(&without_marker(read_frame(&mut far).await))
        .await
        .unwrap();
    let _ = timeout(LIMIT, tokio::io::copy_bidirectional(&mut near, &mut far))
        .await
        .unwrap();
    warnings.expect(1, "peer failed authentication").await;
    assert!(
        !warnings.text().contains("uses wire version 5"),
        "{}",
        warnings.text()
    );
}

/// The nonce of the peer of version 5 that the following tests play.
const NONCE: [u8; 16] = [7; 16];

/// Returns the `PeerInfo` frame of a peer of version 5 that hosts mailbox 1.
fn info_5(role: &[u8], nonces: [&[u8]; 2]) -> Vec<u8> {
    let info = [5, 0, 0, 42, 0, 0, 1, 100, 8, 8, 127, 1, 1, 2];
    framed(
        &[
            &[2, info.len() as u8][..],
            &info,
            &secret().sign(&[role, nonces[0], nonces[1], &info]),
        ]
        .concat(),
    )
}

/// Connects as a peer of version 5. Returns the reply to its `PeerInfo`.
async fn connect_5(address: SocketAddr) -> (TcpStream, Vec<u8>) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream
        .write_all(&framed(&[&b"\0MPCL"[..], &NONCE, &[0]].concat()))
        .await
        .unwrap();
    let challenge = read_frame(&mut stream).await;
    stream
        .write_all(&info_5(b"connects", [&NONCE, &challenge[1..]]))
        .await
        .unwrap();
    let reply = read_frame(&mut stream).await;
    (stream, reply)
}

/// Accepts a connection as a peer of version 5. Returns the other node's nonce and its reply to the challenge.
async fn accept_5(socket: &TcpListener) -> (TcpStream, Vec<u8>, Vec<u8>) {
    let (mut stream, _) = socket.accept().await.unwrap();
    let hello = read_frame(&mut stream).await;
    assert_eq!(
        (hello.len(), &hello[..5]),
        (22, &b"\0MPCL"[..]),
        "version 5 accepts no other greeting"
    );
    stream
        .write_all(&framed(&[&[1][..], &NONCE].concat()))
        .await
        .unwrap();
    let reply = read_frame(&mut stream).await;
    (stream, hello[5..21].to_vec(), reply)
}

#[tokio::test]
async fn version_5_is_refused_with_the_name_of_the_option() {
    let warnings = Warnings::capture();
    let (_receiver, address) = receiver(&config()).await;
    let (_sender, socket) = sender(&config()).await;
    for reply in [connect_5(address).await.1, accept_5(&socket).await.2] {
        let is_shown_in_full = reply.len() <= 200;
        assert!(
            reply[0] == 3
                && is_shown_in_full
                && String::from_utf8_lossy(&reply).contains("set `allow_wire_5`")
        );
    }
    warnings.expect(2, "set `allow_wire_5`").await;
}

#[tokio::test]
async fn an_allowed_peer_of_version_5_sends_with_a_warning_per_connection() {
    let text = "mailbox = []\n[mailboxes]\nallow_wire_5 = true";
    let configured = NodeConfig::<i64>::parse(text, "node.toml")
        .unwrap()
        .mailboxes;
    let warnings = Warnings::capture();
    let (receiver, address) = receiver(&MailboxConfig {
        secret: Some(secret()),
        ..configured
    })
    .await;
    for sequence in 1..=2 {
        let (mut stream, info) = connect_5(address).await;
        assert_eq!((info[0], info[2]), (2, 5), "a PeerInfo of version 5");
        assert!(
            info[..info.len() - 32].ends_with(&[1, 1, 2]),
            "its last field lists mailbox 1"
        );
        stream
            .write_all(&[framed(&[4, 1, 0, 0]), framed(&[5, 0, sequence, 0, 1, 84])].concat())
            .await
            .unwrap();
        assert_eq!(receive(&receiver, 1).await, 42);
    }
    warnings
        .expect(
            2,
            "uses wire version 5, so its frames are not authenticated",
        )
        .await;
}

#[tokio::test]
async fn an_allowed_peer_of_version_5_receives_with_a_warning() {
    let warnings = Warnings::capture();
    let (_sender, socket) = sender(&config().allow_wire_5()).await;
    let (mut stream, nonce, frame) = accept_5(&socket).await;
    let (info, mac) = frame[2..].split_last_chunk().unwrap();
    assert!(info[0] == 5 && secret().verify(&[b"connects", &nonce, &NONCE, info], mac));
    stream
        .write_all(&[info_5(b"accepts ", [&nonce, &NONCE]), framed(&[4, 1, 0, 0])].concat())
        .await
        .unwrap();
    assert_eq!(read_frame(&mut stream).await, [4, 0]);
    assert_eq!(read_frame(&mut stream).await, [5, 0, 1, 0, 1, 2]);
    warnings
        .expect(
            1,
            "uses wire version 5, so its frames are not authenticated",
        )
        .await;
}
