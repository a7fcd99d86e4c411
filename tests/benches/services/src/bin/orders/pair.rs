//! A front and a store as child processes, and their use of CPU time, memory and disk.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tempfile::TempDir;

use crate::{BY_HAND, Result, SIDE_VARIABLE};

/// The unit of the CPU times in `/proc`, which Linux fixes.
const TICKS_PER_SECOND: f64 = 100.0;

/// The two processes of one side, on loopback. Dropping the pair kills them and removes their data.
pub struct Pair {
    side: &'static str,
    directory: TempDir,
    store_address: SocketAddr,
    /// The store and the front, while they run.
    processes: Vec<Child>,
}

/// The cost of a load in seconds.
#[derive(Clone, Copy)]
pub struct Cost {
    pub cpu: f64,
    pub elapsed: f64,
}

impl Pair {
    pub fn new(side: &'static str) -> Result<Self> {
        // The system's temporary directory may be in memory, where an fsync costs nothing.
        let program = std::env::current_exe()?;
        let directory =
            tempfile::tempdir_in(program.parent().ok_or("the program has no directory")?)?;
        fs::create_dir(directory.path().join("data"))?;

        let front = TcpListener::bind("127.0.0.1:0")?;
        let store = TcpListener::bind("127.0.0.1:0")?;
        let mut cluster = File::create(directory.path().join("cluster.toml"))?;
        for (name, listener) in [("front", &front), ("store", &store)] {
            let address = listener.local_addr()?;
            writeln!(
                cluster,
                "[[node]]\nname = {name:?}\naddress = \"{address}\"\nprocesses = [{name:?}]"
            )?;
        }

        Ok(Self {
            side,
            directory,
            store_address: store.local_addr()?,
            processes: Vec::new(),
        })
    }

    pub fn start(&mut self) -> Result<()> {
        for name in ["store", "front"] {
            let mut command = Command::new(std::env::current_exe()?);
            if self.side == BY_HAND {
                command.args([name, &self.store_address.to_string(), "data/store.wal"]);
            } else {
                command.args(["--cluster", "cluster.toml", "--node", name]);
            }

            command
                .env(SIDE_VARIABLE, self.side)
                .current_dir(self.directory.path())
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(File::create(self.directory.path().join(name))?);
            self.processes.push(command.spawn()?);
        }
        Ok(())
    }

    pub fn kill(&mut self) {
        for mut process in self.processes.drain(..) {
            drop(process.kill());
            drop(process.wait());
        }
    }

    /// Has the front run `count` requests, as [`load`](crate::load) describes.
    pub fn load(&mut self, operation: &str, callers: u64, first: u64, count: u64) -> Result<Cost> {
        let cpu_before = self.cpu_seconds()?;
        let start = Instant::now();

        let front = &mut self.processes[1];
        let (input, output) =
            (front.stdin.as_mut().zip(front.stdout.as_mut())).ok_or("the front has no pipes")?;
        writeln!(input, "{operation} {callers} {first} {count}")?;
        let mut answer = String::new();
        BufReader::new(output).read_line(&mut answer)?;
        if answer != "done\n" {
            let log = fs::read_to_string(self.directory.path().join("front"))?;
            return Err(format!("the front of {} has failed:\n{log}", self.side).into());
        }

        Ok(Cost {
            elapsed: start.elapsed().as_secs_f64(),
            cpu: self.cpu_seconds()? - cpu_before,
        })
    }

    /// Returns the user and kernel time of both processes since their start.
    pub fn cpu_seconds(&self) -> Result<f64> {
        let ticks = self.sum("stat", |text| {
            let mut times = text.rsplit_once(") ")?.1.split(' ').skip(11);
            Some(times.next()?.parse::<f64>().ok()? + times.next()?.parse::<f64>().ok()?)
        })?;
        Ok(ticks / TICKS_PER_SECOND)
    }

    pub fn resident_bytes(&self) -> Result<f64> {
        let kibibytes = self.sum("status", |text| {
            let value = text.split_once("VmRSS:")?.1.split_whitespace().next()?;
            value.parse().ok()
        })?;
        Ok(kibibytes * 1024.0)
    }

    /// Adds up the numbers that `parse` finds in each process's `file` in `/proc`.
    fn sum(&self, file: &str, parse: fn(&str) -> Option<f64>) -> Result<f64> {
        let mut sum = 0.0;
        for process in &self.processes {
            let path = format!("/proc/{}/{file}", process.id());
            sum += parse(&fs::read_to_string(&path)?).ok_or(format!("cannot parse {path}"))?;
        }
        Ok(sum)
    }

    /// Returns the length of all logs, without their preallocated zeros.
    pub fn log_bytes(&self) -> Result<f64> {
        Ok(log_bytes(&self.directory.path().join("data"))? as f64)
    }
}

impl Drop for Pair {
    fn drop(&mut self) {
        self.kill();
    }
}

fn log_bytes(directory: &Path) -> Result<usize> {
    let mut sum = 0;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            sum += log_bytes(&entry.path())?;
        } else if entry.file_name().to_string_lossy().contains(".wal") {
            let last = fs::read(entry.path())?.iter().rposition(|byte| *byte != 0);
            sum += last.map_or(0, |last| last + 1);
        }
    }
    Ok(sum)
}
