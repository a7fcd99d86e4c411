//! The baseline for the benchmark: a bare TCP broadcast that sends one frame to each peer and keeps no state.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

/// The frame size in bytes, about the size of the update for one change.
const FRAME_SIZE: usize = 64;

/// Broadcasts a frame `rounds` times, and returns the time that each broadcast took to reach all peers.
pub async fn measure(nodes: i64, rounds: u32) -> Result<Vec<Duration>> {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
    let (sender, mut arrived) = mpsc::unbounded_channel();
    let mut links = Vec::new();
    for _ in 1..nodes {
        let link = TcpStream::connect(listener.local_addr()?).await?;
        link.set_nodelay(true)?;
        links.push(link);
        let (mut other, _) = listener.accept().await?;
        let sender = sender.clone();
        tokio::spawn(async move {
            let mut frame = [0; FRAME_SIZE];
            while other.read_exact(&mut frame).await.is_ok() && sender.send(()).is_ok() {}
        });
    }
    let mut times = Vec::new();
    for _ in 0..rounds {
        let started = Instant::now();
        for link in &mut links {
            link.write_all(&[1; FRAME_SIZE]).await?;
        }
        for _ in 1..nodes {
            arrived
                .recv()
                .await
                .context("all receivers of the broadcast have exited")?;
        }
        times.push(started.elapsed());
    }
    Ok(times)
}
