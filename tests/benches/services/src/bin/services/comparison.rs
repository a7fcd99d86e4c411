//! Runs the same requests on three implementations of a service, checks that their replies agree, and prints the costs.

use mpcal_runtime::value::Value;

use crate::measurement::{Result, median};
use crate::server::{BATCH_SIZE, Server};

/// The number of batches for each kind of step. The implementations take turns, so that noise affects them alike.
pub const ROUND_COUNT: usize = 9;

/// The costs of the generated service, and of the hand-written ones on `BTreeMap` and on `HashMap`.
pub type Row = [f64; 3];

pub struct Comparison<Request> {
    name: &'static str,
    /// The implementations, in the order of a [`Row`].
    servers: [Box<dyn Server<Request>>; 3],
    pub rows: Vec<Row>,
}

impl<Request> Comparison<Request> {
    /// Sends the batches to each server, and prints by how much that makes the process grow.
    pub async fn fill(
        name: &'static str,
        mut servers: [Box<dyn Server<Request>>; 3],
        batches: impl Iterator<Item = Vec<Request>> + Clone,
    ) -> Result<Self> {
        let mut row = Row::default();
        for (server, growth) in servers.iter_mut().zip(&mut row) {
            let before = resident_megabytes()?;
            for batch in batches.clone() {
                server.serve(&batch).await?;
            }
            *growth = resident_megabytes()? - before;
        }

        print_row(name, row);
        Ok(Self {
            name,
            servers,
            rows: Vec::new(),
        })
    }

    /// Measures one kind of step, and returns its replies. `request` receives consecutive numbers from 0.
    pub async fn measure(
        &mut self,
        step: &str,
        batch_size: usize,
        request: impl FnMut(usize) -> Request,
    ) -> Result<Vec<Value>> {
        let requests: Vec<_> = (0..ROUND_COUNT * batch_size).map(request).collect();
        let mut times: [Vec<f64>; 3] = Default::default();
        let mut replies: [Vec<Value>; 3] = Default::default();

        for batch in requests.chunks(batch_size) {
            for (index, server) in self.servers.iter_mut().enumerate() {
                let (time, answers) = server.serve(batch).await?;
                times[index].push(time.as_nanos() as f64 / batch_size as f64);
                replies[index].extend(answers);
            }
        }
        let [generated, ordered, hashed] = replies;
        assert!(
            generated == ordered && generated == hashed,
            "the replies to `{step}` differ"
        );

        let row = times.map(median);
        print_row(&format!("{} {step}", self.name), row);
        self.rows.push(row);
        Ok(generated)
    }
}

/// Returns the requests with the given numbers, in batches.
pub fn batches<Request>(
    numbers: std::ops::Range<usize>,
    request: fn(usize) -> Request,
) -> impl Iterator<Item = Vec<Request>> + Clone {
    let end = numbers.end;
    numbers
        .step_by(BATCH_SIZE)
        .map(move |start| (start..end.min(start + BATCH_SIZE)).map(request).collect())
}

fn resident_megabytes() -> Result<f64> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kibibytes: f64 = line
        .ok_or("the process has no VmRSS")?
        .trim_end_matches("kB")
        .trim()
        .parse()?;
    Ok(kibibytes * 1024.0 / 1e6)
}

pub fn print_heading(unit: &str) {
    println!("\n{unit:18}  generated   BTreeMap    HashMap    ratios");
}

fn print_row(name: &str, [generated, ordered, hashed]: Row) {
    println!(
        "{name:18} {generated:10.0} {ordered:10.0} {hashed:10.0} {:9.2} {:9.2}",
        generated / ordered,
        generated / hashed
    );
}

pub fn print_summary(rows: &[Row]) {
    for (column, name) in [(1, "BTreeMap"), (2, "HashMap")] {
        let ratios: Vec<_> = rows.iter().map(|row| row[0] / row[column]).collect();
        let worst = ratios.iter().copied().fold(0.0, f64::max);
        println!(
            "ratio to {name}: {:.2} in the median, {worst:.0} at worst",
            median(ratios)
        );
    }
}
