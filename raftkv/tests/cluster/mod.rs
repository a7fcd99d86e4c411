//! A test harness that runs a three-server cluster of raftkv as child processes.
//!
//! Servers are identified by their index, 0 to 2, which is the server id minus one.

#![allow(dead_code, reason = "each test uses a part of it")]

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

/// The timeout for anything that a test waits for, generous enough for a loaded machine.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// Three servers, each in its own process. Dropping the cluster kills them all.
pub struct Cluster {
    directory: tempfile::TempDir,
    /// Two ports per server: its peer port, then its client port.
    pub ports: Vec<u16>,
    /// The port of each server's etcd API.
    pub etcd: Vec<u16>,
    pub servers: Vec<Option<Child>>,
    /// Extra environment variables for the server processes.
    pub environment: Vec<(&'static str, String)>,
}

impl Drop for Cluster {
    fn drop(&mut self) {
        (0..self.servers.len()).for_each(|server| self.kill(server));
    }
}

/// Returns the path of the `raftkv` binary, or of another build if the `RAFTKV` environment variable is set.
pub fn raftkv() -> PathBuf {
    std::env::var_os("RAFTKV").map_or(env!("CARGO_BIN_EXE_raftkv").into(), PathBuf::from)
}

/// Returns a process's standard output followed by its standard error.
pub fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&*output.stdout, &*output.stderr].concat()).into_owned()
}

/// Returns an unused port below the ephemeral range, so that the OS does not assign it to another socket in the
/// meantime.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let own = (std::process::id() % 90) as u16 * 200;
    let mut ports =
        std::iter::repeat_with(|| 12_000 + (own + NEXT.fetch_add(1, Ordering::Relaxed)) % 18_000)
            .take(18_000);
    ports
        .find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok())
        .expect("a port is free")
}

impl Cluster {
    pub fn start() -> Self {
        let mut cluster = Self::stopped();
        cluster.run_all();
        // Wait for the first election, so that the test's first request does not have to.
        cluster.leader();
        cluster
    }

    /// Creates the cluster's directory and configuration without starting any server.
    pub fn stopped() -> Self {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let ports: Vec<u16> = (0..6).map(|_| free_port()).collect();
        let etcd: Vec<u16> = (0..3).map(|_| free_port()).collect();
        fs::write(
            directory.path().join("secret"),
            "known to servers and clients",
        )
        .expect("a file can be written");
        let servers = vec![None, None, None];
        let environment = Vec::new();
        let cluster = Self {
            directory,
            ports,
            etcd,
            servers,
            environment,
        };
        cluster.write("cluster.toml", |server| cluster.ports[2 * server]);
        cluster
    }

    fn write(&self, name: &str, peer: impl Fn(usize) -> u16) {
        let servers = (0..3).map(|server| {
            let clients = self.ports[2 * server + 1];
            let etcd = self.etcd[server];
            let addresses = [
                ("peers", peer(server)),
                ("clients", clients),
                ("etcd", etcd),
            ];
            let lines = addresses.map(|(name, port)| format!("{name} = \"127.0.0.1:{port}\"\n"));
            format!("[[server]]\n{}", lines.concat())
        });
        // A short log forces restarted servers to catch up from a snapshot.
        let settings =
            "data = \"data\"\nsecret_file = \"secret\"\nkeep = 50\n[options]\nallow-anonymous = true\n".to_owned();
        fs::write(self.path(name), settings + &servers.collect::<String>())
            .expect("a file can be written");
    }

    pub fn run_all(&mut self) {
        (0..3).for_each(|server| self.spawn(server));
        (0..3).for_each(|server| self.wait(server));
    }

    /// Returns the server's own configuration file if it has one, and the shared file otherwise.
    fn config(&self, server: usize) -> PathBuf {
        let own = self.path(&format!("server-{}.toml", server + 1));
        Some(own)
            .filter(|own| own.exists())
            .unwrap_or(self.path("cluster.toml"))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    pub fn server(&self, server: usize) -> Command {
        // Ignore SIGXFSZ, so that exceeding the file size limit fails the write instead of killing the server.
        let mut command = Command::new("sh");
        command.args(["-c", "trap '' XFSZ; exec \"$0\" \"$@\""]);
        command
            .arg(raftkv())
            .args(["server", "--config"])
            .arg(self.config(server));
        command.args(["--id", &(server + 1).to_string()]);
        command
            .envs(self.environment.iter().cloned())
            .stdin(Stdio::null());
        command
    }

    /// Starts a server and waits until it is ready.
    pub fn run(&mut self, server: usize) {
        self.spawn(server);
        self.wait(server);
    }

    /// Returns the file that captures the standard error of the server's current process.
    fn stderr_path(&self, server: usize) -> PathBuf {
        self.path(&format!("server-{server}.log"))
    }

    fn spawn(&mut self, server: usize) {
        // Reap the previous process, which may have exited on its own.
        self.kill(server);
        let log = File::create(self.stderr_path(server)).expect("a file can be written");
        self.servers[server] = Some(
            self.server(server)
                .stderr(log)
                .spawn()
                .expect("the process starts"),
        );
    }

    fn wait(&self, server: usize) {
        let started = Instant::now();
        while !fs::read_to_string(self.stderr_path(server))
            .is_ok_and(|log| log.contains("is ready"))
        {
            assert!(
                started.elapsed() < TIMEOUT,
                "server {} is not ready",
                server + 1
            );
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Kills a server with SIGKILL and waits for it to exit.
    pub fn kill(&mut self, server: usize) {
        if let Some(mut child) = self.servers[server].take() {
            child.kill().expect("the process can be killed");
            child.wait().expect("the process can be waited for");
        }
    }

    pub fn signal(&self, server: usize, signal: &str) {
        let Some(child) = &self.servers[server] else {
            return;
        };
        let sent = Command::new("kill")
            .args([signal, &child.id().to_string()])
            .status()
            .expect("`kill` is on the PATH");
        assert!(sent.success(), "{signal} cannot be sent");
    }

    pub fn client(&self, arguments: &[&str]) -> Output {
        let endpoints: Vec<_> = self
            .ports
            .chunks(2)
            .map(|ports| format!("127.0.0.1:{}", ports[1]))
            .collect();
        let mut command = Command::new(raftkv());
        command.args(arguments).args([
            "--timeout",
            "30",
            "--endpoints",
            &endpoints.join(","),
            "--secret-file",
        ]);
        command
            .arg(self.path("secret"))
            .stdin(Stdio::null())
            .output()
            .expect("the process runs")
    }

    pub fn json(&self, arguments: &[&str]) -> Value {
        let output = self.client(&[arguments, &["--json"]].concat());
        serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|e| panic!("{arguments:?}: {e}: {}", text(&output)))
    }

    /// Waits until there is a leader, and returns its index.
    pub fn leader(&self) -> usize {
        self.json(&["members"])["leader"]
            .as_u64()
            .expect("the leader is a number") as usize
            - 1
    }
}
