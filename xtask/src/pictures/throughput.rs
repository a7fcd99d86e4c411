//! A bar chart of the throughput of raftkv and etcd, drawn from the table that `cargo xtask compare-etcd` prints.

use std::fmt::Write;

use anyhow::{Context, Result, ensure};

/// The systems in the chart, as (table column, legend, colour).
const SYSTEMS: [(usize, &str, &str); 4] = [
    (1, "etcd, leader", "#8b949e"),
    (2, "raftkv, leader", "#0072b2"),
    (4, "etcd, spread", "#c9d1d9"),
    (5, "raftkv, spread", "#e69f00"),
];

/// The x coordinate at which the bars start, in pixels.
const LEFT: usize = 190;
/// The y coordinate of the first bar, in pixels.
const TOP: usize = 64;
/// The length of the longest bar, in pixels.
const LONGEST: f64 = 470.0;
/// The height of a bar, in pixels.
const BAR: usize = 12;

/// Returns the chart as SVG. `text` is a Markdown document that contains the table.
pub(super) fn chart(text: &str) -> Result<String> {
    let rows = rows(text)?;
    let max_rate = rows
        .iter()
        .flat_map(|(_, rates)| rates)
        .copied()
        .fold(0.0, f64::max);
    let group = BAR * (SYSTEMS.len() + 1);
    let height = TOP + rows.len() * group;
    let mut out = format!(
        r#"<svg xmlns="http://www.w3.org/2000/svg" width="720" height="{height}" font-family="sans-serif" font-size="12">
<rect width="100%" height="100%" rx="8" fill="white"/>
<text x="{LEFT}" y="24" font-size="14">Requests per second, three servers on one machine</text>
"#
    );
    for (n, (_, name, colour)) in SYSTEMS.iter().enumerate() {
        writeln!(
            out,
            r#"<text x="{}" y="46"><tspan fill="{colour}">■</tspan> {name}</text>"#,
            LEFT + n * 130
        )?;
    }
    for (n, (load, rates)) in rows.iter().enumerate() {
        let top = TOP + n * group;
        writeln!(
            out,
            r#"<text x="{}" y="{}" text-anchor="end">{load}</text>"#,
            LEFT - 8,
            top + 2 * BAR - 2
        )?;
        for (n, (rate, (_, _, colour))) in rates.iter().zip(SYSTEMS).enumerate() {
            let y = top + n * BAR;
            let width = (rate / max_rate * LONGEST).round() as usize;
            writeln!(
                out,
                r#"<rect x="{LEFT}" y="{y}" width="{width}" height="{}" fill="{colour}"/>"#,
                BAR - 1
            )?;
            writeln!(
                out,
                r#"<text x="{}" y="{}" font-size="10">{rate:.0}</text>"#,
                LEFT + width + 4,
                y + BAR - 3
            )?;
        }
    }
    Ok(out + "</svg>\n")
}

/// Parses the throughput rows of the table. Returns each workload's name with the requests per second of each system.
fn rows(text: &str) -> Result<Vec<(&str, Vec<f64>)>> {
    let mut rows = Vec::new();
    for line in text.lines().filter_map(|line| line.strip_prefix('|')) {
        let cells: Vec<_> = line.split('|').map(str::trim).collect();
        let Some(load) = cells[0].strip_suffix(": per second") else {
            continue;
        };
        let rates: Option<_> = SYSTEMS
            .iter()
            .map(|(column, ..)| cells.get(*column)?.parse::<f64>().ok())
            .collect();
        rows.push((
            load,
            rates.with_context(|| format!("expected a number for each system in `{line}`"))?,
        ));
    }
    ensure!(
        !rows.is_empty(),
        "the table of `cargo xtask compare-etcd` is missing"
    );
    Ok(rows)
}
