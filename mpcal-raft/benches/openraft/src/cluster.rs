//! The three processes of one system, and one measurement of them.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

/// The unit of the times in `/proc/PID/stat`.
const CLOCK_TICK: Duration = Duration::from_millis(10);

pub struct Measurement {
    pub writes_per_second: f64,
    /// The CPU time of all three processes per write, in microseconds.
    pub cpu_per_write: f64,
}

/// Running members, the leader first. Dropping this value kills them and deletes their data.
pub struct Cluster {
    directory: PathBuf,
    members: Vec<Child>,
    write_count: u64,
}

impl Cluster {
    pub fn start(system: &str) -> Result<Self> {
        // The system's temporary directory may be in memory, where an fsync is free.
        let program = std::env::current_exe()?;
        let mut cluster = Self {
            directory: program.with_file_name(format!("data-{system}-{}", std::process::id())),
            members: Vec::new(),
            write_count: 0,
        };

        let mut peers = Vec::new();
        for port in [(); 3].map(|()| TcpListener::bind("127.0.0.1:0")) {
            peers.push(port?.local_addr()?.to_string());
        }

        // The leader starts last, so that its first election is likely to find the others.
        for id in ["3", "2", "1"] {
            let member = Command::new(&program)
                .args(["member", system, id])
                .arg(cluster.directory.join(id))
                .args(&peers)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()?;
            cluster.members.insert(0, member);
        }

        cluster.check_members()?;
        Ok(cluster)
    }

    pub fn measure(&mut self, client_count: u64, duration: Duration) -> Result<Measurement> {
        let cpu_before = self.cpu_time()?;
        let start = Instant::now();
        let request = format!("write {client_count} {}", duration.as_millis());
        let count = call(&mut self.members[0], &request)?;
        let elapsed = start.elapsed();

        // A follower that lags must not do its work in the next system's time.
        self.write_count += count;
        self.check_members()?;

        Ok(Measurement {
            writes_per_second: count as f64 / elapsed.as_secs_f64(),
            cpu_per_write: (self.cpu_time()? - cpu_before).as_micros() as f64 / count as f64,
        })
    }

    /// Checks that every member applies as many writes as were acknowledged.
    fn check_members(&mut self) -> Result<()> {
        let expected = self.write_count;
        for member in &mut self.members {
            let count = call(member, &format!("await {expected}"))?;
            ensure!(
                count == expected,
                "a member has applied {count} writes, not {expected}"
            );
        }
        Ok(())
    }

    fn cpu_time(&self) -> Result<Duration> {
        let mut total = Duration::ZERO;
        for member in &self.members {
            // The 14th and 15th fields are the times in user and in kernel mode.
            let status = fs::read_to_string(format!("/proc/{}/stat", member.id()))?;
            for ticks in status.split(' ').skip(13).take(2) {
                total += CLOCK_TICK * ticks.parse::<u32>()?;
            }
        }
        Ok(total)
    }
}

fn call(member: &mut Child, request: &str) -> Result<u64> {
    writeln!(
        member.stdin.as_mut().expect("the input is piped"),
        "{request}"
    )?;

    let output = BufReader::new(member.stdout.as_mut().expect("the output is piped"));
    Ok(output
        .lines()
        .next()
        .context("a member has exited")??
        .parse()?)
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for member in &mut self.members {
            let _ = member.kill();
            let _ = member.wait();
        }
        let _ = fs::remove_dir_all(&self.directory);
    }
}
