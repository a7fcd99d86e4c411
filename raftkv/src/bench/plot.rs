//! An SVG plot of latency by percentile.
//!
//! Both axes are logarithmic. Each grid line to the right adds a nine to the percentile: 90 %, 99 %, 99.9 % and so on.

use std::fmt::Write;

use hdrhistogram::Histogram;

const WIDTH: f64 = 800.0;
const HEIGHT: f64 = 480.0;
/// The space around the plot area for the axis labels and the title, in pixels.
const MARGIN: f64 = 64.0;
/// The resolution of the latency curve: the number of points per step of the logarithmic percentile axis. One step is,
/// for example, from 90 % to 99 %.
const POINTS_PER_DECADE: u32 = 20;

/// Renders `latencies`, which are in nanoseconds, as an SVG document.
pub(super) fn svg(title: &str, latencies: &Histogram<u64>) -> String {
    // With n samples, percentiles beyond 1 - 1/n carry no information.
    let decades = (latencies.len().max(10) as f64).log10().ceil();
    let bottom = (latencies.min().max(1_000) as f64).log10().floor();
    let top = (latencies.max().max(10_000) as f64)
        .log10()
        .ceil()
        .max(bottom + 1.0);
    let x = |decade: f64| MARGIN + decade / decades * (WIDTH - 2.0 * MARGIN);
    let y = |nanos: f64| {
        HEIGHT
            - MARGIN
            - (nanos.max(1.0).log10() - bottom) / (top - bottom) * (HEIGHT - 2.0 * MARGIN)
    };

    let mut lines = String::new();
    for decade in 0..=decades as u32 {
        let at = x(decade.into());
        let percent = 100.0 - 100.0 / 10f64.powi(decade as i32);
        line(&mut lines, (at, MARGIN), (at, HEIGHT - MARGIN));
        text(
            &mut lines,
            (at, HEIGHT - MARGIN + 20.0),
            "middle",
            &format!("{} %", (percent * 1e6).round() / 1e6),
        );
    }
    for power in bottom as i32..=top as i32 {
        let nanos = 10f64.powi(power);
        line(&mut lines, (MARGIN, y(nanos)), (WIDTH - MARGIN, y(nanos)));
        text(
            &mut lines,
            (MARGIN - 8.0, y(nanos) + 4.0),
            "end",
            &format!("{} ms", nanos / 1e6),
        );
    }
    text(&mut lines, (WIDTH / 2.0, MARGIN / 2.0), "middle", title);

    let curve = (0..=decades as u32 * POINTS_PER_DECADE).map(|point| {
        let decade = f64::from(point) / f64::from(POINTS_PER_DECADE);
        let latency = latencies.value_at_quantile(1.0 - 10f64.powf(-decade));
        format!("{:.1},{:.1}", x(decade), y(latency as f64))
    });
    let curve = curve.collect::<Vec<_>>().join(" ");
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" font-family=\"sans-serif\" \
         font-size=\"12\">\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>\n{lines}<polyline points=\"{curve}\" \
         fill=\"none\" stroke=\"steelblue\" stroke-width=\"2\"/>\n</svg>\n"
    )
}

fn line(out: &mut String, (x, y): (f64, f64), (to_x, to_y): (f64, f64)) {
    let _ = writeln!(
        out,
        "<line x1=\"{x:.1}\" y1=\"{y:.1}\" x2=\"{to_x:.1}\" y2=\"{to_y:.1}\" stroke=\"gainsboro\"/>"
    );
}

fn text(out: &mut String, (x, y): (f64, f64), anchor: &str, text: &str) {
    let _ = writeln!(
        out,
        "<text x=\"{x:.1}\" y=\"{y:.1}\" text-anchor=\"{anchor}\">{text}</text>"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn curve_rises_and_stays_inside_the_plot_area() {
        let mut latencies = Histogram::new(3).expect("the precision is valid");
        (1..=10_000).for_each(|n| {
            latencies
                .record(n * 1_000)
                .expect("the histogram resizes itself")
        });
        let svg = svg("puts", &latencies);
        assert!(
            svg.contains(">99.99 %<") && svg.contains(">10 ms<") && svg.contains(">puts<"),
            "{svg}"
        );
        let points = svg
            .split("points=\"")
            .nth(1)
            .and_then(|rest| rest.split('"').next())
            .expect("there is a curve");
        let heights: Vec<f64> = points
            .split(' ')
            .map(|p| {
                p.split(',')
                    .nth(1)
                    .and_then(|y| y.parse().ok())
                    .expect("a point")
            })
            .collect();
        assert!(heights.is_sorted_by(|a, b| a >= b), "{heights:?}");
        assert!(
            heights
                .iter()
                .all(|y| (MARGIN..=HEIGHT - MARGIN).contains(y)),
            "{heights:?}"
        );
    }

    #[test]
    fn empty_histogram_has_finite_coordinates() {
        let svg = svg("", &Histogram::new(3).expect("the precision is valid"));
        assert!(!svg.contains("NaN") && !svg.contains("inf"), "{svg}");
    }
}
