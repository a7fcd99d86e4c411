//! A TCP relay that delays its bytes. It stands in for `tc netem`, which many kernels in containers lack.

use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// The number of reads that may be under way in one direction of a connection.
const MAX_CHUNKS: usize = 1024;

/// The time for which the relay waits for a target to listen.
const CONNECT_LIMIT: Duration = Duration::from_secs(30);

/// Forwards the connections to the first address of each route to its second, until standard input ends. Prints a line
/// once it listens.
pub(super) fn run(
    routes: impl Iterator<Item = [SocketAddr; 2]>,
    delay: Duration,
) -> io::Result<()> {
    for [address, target] in routes {
        let listener = TcpListener::bind(address)?;
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                thread::spawn(move || join(&client, target, delay));
            }
        });
    }
    println!("listening");
    io::copy(&mut io::stdin(), &mut io::sink()).map(drop)
}

fn join(client: &TcpStream, target: SocketAddr, delay: Duration) -> io::Result<()> {
    let start = Instant::now();
    let server = loop {
        match TcpStream::connect(target) {
            Err(_) if start.elapsed() < CONNECT_LIMIT => thread::sleep(Duration::from_millis(20)),
            connected => break connected?,
        }
    };
    [client, &server]
        .into_iter()
        .try_for_each(|socket| socket.set_nodelay(true))?;
    thread::scope(|scope| {
        for (mut from, mut to) in [(client, &server), (&server, client)] {
            let (sender, receiver) = mpsc::sync_channel::<(Instant, Vec<u8>)>(MAX_CHUNKS);
            scope.spawn(move || {
                let mut buffer = vec![0; 1 << 16];
                while let Ok(len @ 1..) = from.read(&mut buffer) {
                    if sender
                        .send((Instant::now() + delay, buffer[..len].to_vec()))
                        .is_err()
                    {
                        break;
                    }
                }
            });
            scope.spawn(move || {
                let forward = |(due, bytes): (Instant, Vec<u8>)| {
                    thread::sleep(due.saturating_duration_since(Instant::now()));
                    to.write_all(&bytes)
                };
                let forwarded = receiver.into_iter().try_for_each(forward);
                to.shutdown(if forwarded.is_ok() {
                    Shutdown::Write
                } else {
                    Shutdown::Both
                })
            });
        }
    });
    Ok(())
}
