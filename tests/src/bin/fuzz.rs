//! The differential fuzzer behind `cargo xtask fuzz`.
//!
//! Usage: `fuzz KIND SEED COUNT SECONDS`, with the TLA+ tools in `TLA2TOOLS_JAR`. Each input on which TLC disagrees is
//! shrunk and written to `target/fuzz`.

use std::env::args;
use std::fs;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use mpcal_tests::fuzz::{compare, shrink, FuzzReport, InputKind};
use mpcal_tests::{root, Tools};

fn main() -> ExitCode {
    let arguments: Vec<String> = args().skip(1).collect();
    let number = |at: usize| arguments.get(at).and_then(|text| text.parse::<u64>().ok());
    let kind = InputKind::ALL
        .into_iter()
        .find(|kind| arguments.first() == Some(&kind.to_string()));
    let (Some(kind), Some(seed), Some(count), Some(seconds)) =
        (kind, number(1), number(2), number(3))
    else {
        eprintln!("usage: fuzz KIND SEED COUNT SECONDS");
        return ExitCode::from(2);
    };
    let tools = Tools::get();
    let start = Instant::now();
    let end = seed.saturating_add(count);
    let mut next = seed;
    let mut total = FuzzReport::default();
    while next < end && start.elapsed() < Duration::from_secs(seconds) {
        let last = end.min(next + kind.batch_size());
        let report = compare(&tools, kind, next..last);
        for difference in &report.different {
            let smallest = shrink(&tools, kind, difference.clone());
            let path = root().join(format!("target/fuzz/{kind}-{}.tla", difference.input.seed));
            let text = format!("{}\n{}", smallest.input.text, smallest.how);
            println!("seed {}:\n{text}\n", difference.input.seed);
            let written = fs::create_dir_all(root().join("target/fuzz"))
                .and_then(|()| fs::write(&path, text));
            if let Err(error) = written {
                eprintln!("{}: {error}", path.display());
            }
        }
        total.add(report);
        next = last;
        println!(
            "{kind}, seeds {seed} to {}, {:.0?}: {total}",
            next - 1,
            start.elapsed()
        );
    }
    if total.different.is_empty() {
        ExitCode::SUCCESS
    } else {
        println!("the shrunk inputs are in target/fuzz: add each to tests/fixtures together with the fix");
        ExitCode::FAILURE
    }
}
