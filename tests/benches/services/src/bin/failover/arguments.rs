//! The command line.

use std::num::{NonZeroU32, NonZeroU64};
use std::path::PathBuf;
use std::time::Duration;

use lexopt::prelude::{Long, ValueExt};

use crate::Result;
use crate::cluster::Layout;

const USAGE: &str = "\
Usage: failover [OPTIONS]

  --parts LIST    pause: the longest wait of a client after `kill -9` of the leader
                  puts: puts a second at 256 callers, beside a hand-written state machine
                  http: puts a second at 100 HTTP clients, beside etcd [default: pause,puts,http]
  --layouts LIST  one-node: both processes on the replicated node
                  two-nodes: a single front, and a replicated store [default: one-node,two-nodes]
  --entries LIST  The sizes of the store at which leaders are killed [default: 100000,1000000]
  --kills N       The kills at each size [default: 5]
  --seconds N     The duration of each measurement of puts [default: 3]
  --rounds N      The number of such measurements [default: 3]
  --etcd PROGRAM  The etcd server [default: $ETCD, or no comparison]";

#[derive(Clone, Copy)]
pub enum Part {
    Pause,
    Puts,
    Http,
}

pub struct Arguments {
    pub parts: Vec<Part>,
    pub layouts: Vec<Layout>,
    /// In ascending order.
    pub entry_counts: Vec<u64>,
    pub kill_count: u32,
    pub duration: Duration,
    pub round_count: u32,
    pub etcd: Option<PathBuf>,
}

impl Arguments {
    pub fn parse() -> Result<Self> {
        let mut arguments = Self {
            parts: vec![Part::Pause, Part::Puts, Part::Http],
            layouts: vec![Layout::OneNode, Layout::TwoNodes],
            entry_counts: vec![100_000, 1_000_000],
            kill_count: 5,
            duration: Duration::from_secs(3),
            round_count: 3,
            etcd: std::env::var_os("ETCD").map(PathBuf::from),
        };

        let mut parser = lexopt::Parser::from_env();
        while let Some(argument) = parser.next()? {
            match argument {
                Long("parts") => arguments.parts = list(&mut parser, part)?,
                Long("layouts") => arguments.layouts = list(&mut parser, layout)?,
                Long("entries") => arguments.entry_counts = list(&mut parser, entry_count)?,
                Long("kills") => arguments.kill_count = count(&mut parser)?,
                Long("seconds") => arguments.duration = parser.value()?.parse_with(duration)?,
                Long("rounds") => arguments.round_count = count(&mut parser)?,
                Long("etcd") => arguments.etcd = Some(parser.value()?.into()),
                Long("help") => {
                    println!("{USAGE}");
                    std::process::exit(0);
                }
                _ => return Err(format!("{}\n\n{USAGE}", argument.unexpected()).into()),
            }
        }

        arguments.entry_counts.sort_unstable();
        Ok(arguments)
    }
}

/// Parses the next value as a list with commas.
fn list<T>(parser: &mut lexopt::Parser, item: fn(&str) -> Result<T>) -> Result<Vec<T>> {
    let items = |text: &str| text.split(',').map(item).collect::<Result<_>>();
    Ok(parser.value()?.parse_with(items)?)
}

fn count(parser: &mut lexopt::Parser) -> Result<u32> {
    Ok(parser.value()?.parse::<NonZeroU32>()?.get())
}

fn entry_count(text: &str) -> Result<u64> {
    Ok(text.parse::<NonZeroU64>()?.get())
}

fn duration(text: &str) -> Result<Duration> {
    let seconds: f64 = text.parse()?;
    if !(0.1..=3600.0).contains(&seconds) {
        return Err("expected from 0.1 to 3600 seconds".into());
    }
    Ok(Duration::from_secs_f64(seconds))
}

fn part(name: &str) -> Result<Part> {
    match name {
        "pause" => Ok(Part::Pause),
        "puts" => Ok(Part::Puts),
        "http" => Ok(Part::Http),
        _ => Err("the parts are `pause`, `puts` and `http`".into()),
    }
}

fn layout(name: &str) -> Result<Layout> {
    match name {
        "one-node" => Ok(Layout::OneNode),
        "two-nodes" => Ok(Layout::TwoNodes),
        _ => Err("the layouts are `one-node` and `two-nodes`".into()),
    }
}
