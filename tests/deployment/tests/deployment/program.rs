//! Generated programs as child processes, and a client for their HTTP ports.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStderr, ChildStdout, Command};
use tokio::time::timeout;

use crate::wiring::LIMIT;

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_locks");

pub(crate) struct Program {
    pub(crate) child: Child,
    pub(crate) output: Lines<BufReader<ChildStdout>>,
    pub(crate) log: Lines<BufReader<ChildStderr>>,
}

pub(crate) async fn line_with(
    lines: &mut Lines<BufReader<impl AsyncRead + Unpin>>,
    text: &str,
) -> Result<String> {
    let mut skipped = Vec::new();
    loop {
        let line = timeout(LIMIT, lines.next_line())
            .await??
            .with_context(|| format!("no {text} in {skipped:?}"))?;
        if line.contains(text) {
            return Ok(line);
        }
        skipped.push(line);
    }
}

/// Returns `--new` if the node `name` of the cluster `file` has no log in `data`, or in a directory with its name.
pub(crate) fn new_flag(file: &Path, name: &str) -> Option<&'static str> {
    let log = |directory| file.with_file_name(directory).join(format!("{name}.wal"));
    (!log("data").exists() && !log(name).exists()).then_some("--new")
}

impl Program {
    pub(crate) async fn start(command: &mut Command) -> Result<Self> {
        command
            .env_remove("RUST_LOG")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.kill_on_drop(true).spawn()?;
        let output = BufReader::new(child.stdout.take().expect("it is piped")).lines();
        let mut log = BufReader::new(child.stderr.take().expect("it is piped")).lines();
        line_with(&mut log, " ready").await?;
        Ok(Self { child, output, log })
    }

    /// Starts the node `name` of the cluster `file`, without waiting for its peers.
    pub(crate) async fn node(file: &Path, name: &str) -> Result<Self> {
        let mut command = Command::new(PROGRAM);
        command.arg("--cluster").arg(file).env("MPCAL_NODE", name);
        Self::start(command.args(new_flag(file, name))).await
    }

    pub(crate) async fn send(&mut self, line: &str) -> Result<()> {
        Ok(self
            .child
            .stdin
            .as_mut()
            .expect("it is piped")
            .write_all(format!("{line}\n").as_bytes())
            .await?)
    }

    pub(crate) async fn ask(&mut self, line: &str) -> Result<String> {
        self.send(line).await?;
        line_with(&mut self.output, "").await
    }

    pub(crate) fn signal(&self, name: &str) -> Result<()> {
        let id = self.child.id().context("the program has exited")?;
        mpcal_test_support::signal(id, name);
        Ok(())
    }
}

/// Returns the whole response to a request such as `GET /status`.
pub(crate) async fn http(address: SocketAddr, request: &str, body: &str) -> Result<String> {
    let length = body.len();
    let headers = "Host: test\r\nConnection: close\r\nContent-Type: application/json";
    let text = format!("{request} HTTP/1.1\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}");

    let mut stream = tokio::net::TcpStream::connect(address).await?;
    let mut response = String::new();
    stream.write_all(text.as_bytes()).await?;
    stream.read_to_string(&mut response).await?;
    Ok(response)
}
