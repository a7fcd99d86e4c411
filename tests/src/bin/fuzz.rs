//! The differential fuzzer behind `cargo xtask fuzz`.
//!
//! Usage: `fuzz KIND SEED COUNT SECONDS`, with the TLA+ tools in `TLA2TOOLS_JAR`. Each input on which TLC disagrees is
//! shrunk and written to `target/fuzz`.

use std::env::args;
use std::fs;
use std::process::ExitCode;

use mpcal_test_support::Campaign;
use mpcal_tests::fuzz::{FuzzReport, InputKind, compare, shrink};
use mpcal_tests::{Tools, root};

fn main() -> ExitCode {
    let mut arguments = args();
    let name = arguments.nth(1);
    let kind = InputKind::ALL
        .into_iter()
        .find(|kind| name == Some(kind.to_string()));
    let (Some(kind), Some(campaign)) = (kind, Campaign::from_arguments(&mut arguments)) else {
        eprintln!("usage: fuzz KIND SEED COUNT SECONDS");
        return ExitCode::from(2);
    };
    let tools = Tools::get();
    let mut total = FuzzReport::default();
    for seeds in campaign.batches(kind.batch_size(), |_| true) {
        let last = seeds[seeds.len() - 1];
        let report = compare(&tools, kind, seeds[0]..last + 1);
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
        println!("{kind} up to seed {last}, {campaign} {total}");
    }
    if total.different.is_empty() {
        ExitCode::SUCCESS
    } else {
        println!(
            "the shrunk inputs are in target/fuzz: add each to tests/fixtures together with the fix"
        );
        ExitCode::FAILURE
    }
}
