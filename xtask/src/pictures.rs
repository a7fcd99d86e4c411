//! `cargo xtask pictures`: draws the SVG pictures in the README, which show a counterexample in a terminal, a
//! sequence diagram, and the throughput of raftkv.

mod throughput;

use std::fmt::Write;
use std::fs;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use crate::repository::{built, cargo, command, root, run};

/// The directory of the pictures, relative to the repository root.
const DIRECTORY: &str = "docs/pictures";
/// A model with a lost-update bug, which provides the counterexample.
const LOST_UPDATE_MODEL: &str = "tests/fixtures/book/torn/counter.tla";

/// A picture in the README.
#[derive(Clone, Copy, ValueEnum)]
pub(crate) enum Picture {
    /// The output of `mpcal-build verify` for a lost update
    Counterexample,
    /// The sequence diagram of a planted Raft bug, as the run page exports it; needs npm and Chromium
    Diagram,
    /// The throughput of raftkv and etcd, from the `compare-etcd` table in raftkv's manual
    Throughput,
}

/// Redraws the pictures in `only`, or all pictures if it is empty.
pub(crate) fn redraw(only: &[Picture]) -> Result<()> {
    fs::create_dir_all(root().join(DIRECTORY))?;
    let pictures = if only.is_empty() {
        Picture::value_variants()
    } else {
        only
    };
    pictures.iter().try_for_each(|picture| match picture {
        Picture::Counterexample => counterexample(),
        Picture::Diagram => crate::page::draw_diagram(&root().join(DIRECTORY).join("diagram.svg")),
        Picture::Throughput => throughput(),
    })
}

fn throughput() -> Result<()> {
    let chart = throughput::chart(&fs::read_to_string(
        root().join("docs/raftkv-performance.md"),
    )?)?;
    Ok(fs::write(
        root().join(DIRECTORY).join("throughput.svg"),
        chart,
    )?)
}

fn counterexample() -> Result<()> {
    run(&mut cargo("build --quiet --package mpcal-build"))?;
    let directory = root().join(LOST_UPDATE_MODEL).with_file_name("");
    let mut verify = command(built("mpcal-build".as_ref()), "");
    let verify = verify
        .args(["verify", "counter.tla"])
        .current_dir(directory);
    let output = verify.output().context("cannot run mpcal-build")?;
    let text = String::from_utf8(output.stdout)?;
    ensure!(
        text.contains("is violated"),
        "the model has no counterexample: {text}"
    );
    // Omit the line with the state counts and elapsed time: it is irrelevant here and would make the picture differ
    // between runs.
    let steps = text
        .lines()
        .filter(|line| !line.contains(" states generated"));
    let lines: Vec<_> = ["$ mpcal-build verify counter.tla"]
        .into_iter()
        .chain(steps)
        .collect();
    fs::write(
        root().join(DIRECTORY).join("counterexample.svg"),
        terminal(&lines),
    )?;
    Ok(())
}

/// Renders lines as an SVG terminal window, with colours for the command, the violation and the step headings.
fn terminal(lines: &[&str]) -> String {
    const LINE: usize = 18;
    const LETTER: f64 = 7.8;
    const MARGIN: usize = 16;
    let letters = lines
        .iter()
        .map(|line| line.chars().count())
        .max()
        .unwrap_or_default();
    let width = 2 * MARGIN + (letters as f64 * LETTER) as usize;
    let height = 2 * MARGIN + lines.len() * LINE;
    let mut text = String::new();
    for (n, line) in lines.iter().enumerate() {
        let escaped = line.replace('&', "&amp;").replace('<', "&lt;");
        let colour = match line {
            _ if line.starts_with('$') => "#9ece6a",
            _ if line.ends_with("is violated") => "#f7768e",
            _ if line.starts_with(|c: char| c.is_ascii_digit()) => "#7aa2f7",
            _ => "#c0caf5",
        };
        let y = MARGIN + n * LINE + LINE - 5;
        let _ = writeln!(
            text,
            "<text x=\"{MARGIN}\" y=\"{y}\" fill=\"{colour}\" xml:space=\"preserve\">{escaped}</text>"
        );
    }
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" font-family=\"ui-monospace, Menlo, \
         Consolas, 'DejaVu Sans Mono', monospace\" font-size=\"13\">\n<rect width=\"100%\" height=\"100%\" rx=\"8\" \
         fill=\"#1a1b26\"/>\n{text}</svg>\n"
    )
}
