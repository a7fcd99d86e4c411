//! A baseline benchmark: the cost of only the messages and fsyncs needed to replicate one command at a time on this
//! machine. The result is an upper bound on the throughput of a single client.
//!
//! Threads with blocking sockets play a client, a leader and two followers. The leader forwards each command before its
//! own fsync, and responds once one follower has acknowledged the command.

use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use crate::repository::root;

const COMMAND: [u8; 128] = [1; 128];
/// The size of a log file in bytes. The file is preallocated, so that no fsync has to update its length.
const LOG_BYTES: usize = 1 << 24;
const PAGE: usize = 1 << 12;

/// Runs the benchmark for `time` and returns the commands per second. If `flushes` is `true`, each server fsyncs every
/// command.
pub(crate) fn measure(flushes: bool, time: Duration) -> io::Result<f64> {
    let log = || flushes.then(log).transpose();
    thread::scope(|scope| {
        let mut followers = Vec::new();
        for _ in 0..2 {
            let (near, far) = connection()?;
            let log = log()?;
            scope.spawn(|| serve(far, Vec::new(), log));
            followers.push(near);
        }
        let (mut leader, client) = connection()?;
        let log = log()?;
        scope.spawn(|| serve(client, followers, log));
        let started = Instant::now();
        let mut count = 0.0;
        let mut command = COMMAND;
        while started.elapsed() < time {
            leader.write_all(&command)?;
            leader.read_exact(&mut command)?;
            count += 1.0;
        }
        Ok(count / started.elapsed().as_secs_f64())
    })
}

/// Runs one server until a connection closes: forwards each command to `followers`, writes and fsyncs it if there is a
/// `log`, and acknowledges it to `upstream`.
fn serve(
    mut upstream: TcpStream,
    mut followers: Vec<TcpStream>,
    mut log: Option<File>,
) -> io::Result<()> {
    let mut command = COMMAND;
    loop {
        upstream.read_exact(&mut command)?;
        followers
            .iter_mut()
            .try_for_each(|follower| follower.write_all(&command))?;
        if let Some(log) = &mut log {
            log.write_all(&command)?;
            log.sync_data()?;
        }
        followers
            .iter_mut()
            .take(1)
            .try_for_each(|follower| follower.read_exact(&mut command))?;
        upstream.write_all(&command)?;
        followers
            .iter_mut()
            .skip(1)
            .try_for_each(|follower| follower.read_exact(&mut command))?;
    }
}

fn connection() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let near = TcpStream::connect(listener.local_addr()?)?;
    let (far, _) = listener.accept()?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    Ok((near, far))
}

/// Creates a preallocated, unlinked log file on the disk that the benchmarked servers use.
fn log() -> io::Result<File> {
    let path = root().join("target/floor.log");
    let mut log = File::create(&path)?;
    fs::remove_file(path)?;
    for _ in 0..LOG_BYTES / PAGE {
        log.write_all(&[0; PAGE])?;
    }
    log.sync_all()?;
    log.rewind()?;
    Ok(log)
}
