//! A recorder for the `metrics` facade that renders Prometheus's text format, version 0.0.4.
//!
//! The crate `metrics-exporter-prometheus` would add 24 crates to the build of every node.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use metrics::{Counter, Gauge, GaugeFn, Histogram, HistogramFn};
use metrics::{Key, KeyName, Metadata, Recorder, SharedString, Unit};
use parking_lot::{Mutex, RwLock};

/// The metrics of a process. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Registry(Arc<Tables>);

#[derive(Default)]
struct Tables {
    /// A cache of `families`, because a program may look a metric up for each sample.
    by_key: RwLock<HashMap<(Kind, Key), Arc<Series>>>,
    /// The metrics by their valid names, which several keys can share.
    families: Mutex<BTreeMap<String, Family>>,
    /// The description of each metric, by its name.
    help: Mutex<BTreeMap<String, String>>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Kind {
    Counter,
    Gauge,
    Histogram,
}

/// The series of one metric, by their formatted labels.
struct Family {
    kind: Kind,
    series: BTreeMap<String, Arc<Series>>,
}

/// The state of one metric with one set of labels.
struct Series {
    /// A counter's count, or the bits of a gauge's value or of a histogram's sum.
    value: Arc<AtomicU64>,
    /// A histogram's upper bounds, each with the number of samples between the previous bound and this one.
    buckets: Vec<(f64, AtomicU64)>,
}

impl HistogramFn for Series {
    fn record(&self, sample: f64) {
        // NaN would stay in the sum forever.
        if sample.is_nan() {
            return;
        }
        let bucket = self.buckets.partition_point(|(bound, _)| *bound < sample);
        self.buckets[bucket].1.fetch_add(1, Ordering::Relaxed);
        GaugeFn::increment(&*self.value, sample);
    }
}

/// Returns the bounds of the histogram `name`: 1, 2.5 and 5 times the powers of ten, and infinity. The range is narrower
/// if the name gives the unit.
fn bounds(name: &str) -> impl Iterator<Item = f64> + use<> {
    let exponents = if name.ends_with("_seconds") {
        -5..=2
    } else {
        -6..=10
    };
    let decade = |exponent: i32| {
        // The product of 2.5 and 1e-6 is not the float that is closest to 2.5e-6.
        ["1", "2.5", "5"].map(|factor| {
            format!("{factor}e{exponent}")
                .parse()
                .expect("a bound is a number")
        })
    };
    exponents.flat_map(decade).chain([f64::INFINITY])
}

impl Registry {
    /// Returns the process's recorder, which the first call installs. Returns `None` if the program has its own.
    pub(super) fn global() -> Option<&'static Self> {
        static GLOBAL: OnceLock<Option<Registry>> = OnceLock::new();
        let install = || {
            let registry = Self::default();
            let installed = metrics::set_global_recorder(registry.clone());
            crate::measure::describe();
            installed.ok().map(|()| registry)
        };
        GLOBAL.get_or_init(install).as_ref()
    }

    fn series(&self, kind: Kind, key: &Key) -> Arc<Series> {
        let id = (kind, key.clone());
        if let Some(series) = self.0.by_key.read().get(&id) {
            return series.clone();
        }

        let series = self.register(kind, key);
        self.0.by_key.write().insert(id, series.clone());
        series
    }

    fn register(&self, kind: Kind, key: &Key) -> Arc<Series> {
        let name = identifier(key.name(), true);
        let new_series = || Arc::new(Series::new(kind, &name));
        let mut families = self.0.families.lock();
        let family = families.entry(name.clone()).or_insert(Family {
            kind,
            series: BTreeMap::new(),
        });
        if family.kind == kind {
            return family
                .series
                .entry(labels(key, kind))
                .or_insert_with(new_series)
                .clone();
        }
        drop(families);

        // Prometheus would refuse all metrics of the node.
        tracing::warn!(
            "metrics of two kinds are named `{name}`, so only the first is served: rename one"
        );
        new_series()
    }

    fn describe(&self, name: &KeyName, text: &str) {
        let text = text.replace('\\', r"\\").replace('\n', r"\n");
        self.0
            .help
            .lock()
            .entry(identifier(name.as_str(), true))
            .or_insert(text);
    }

    /// Returns the samples of all metrics, sorted by name.
    pub(super) fn render(&self) -> String {
        let mut text = String::new();
        for (name, family) in self.0.families.lock().iter() {
            text += &self.header(name, family.kind);
            for (labels, series) in &family.series {
                text += &series.samples(family.kind, name, labels);
            }
        }
        text
    }

    fn header(&self, name: &str, kind: Kind) -> String {
        let kind = match kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
            Kind::Histogram => "histogram",
        };
        let help = self
            .0
            .help
            .lock()
            .get(name)
            .map(|text| format!("# HELP {name} {text}\n"));
        format!("{}# TYPE {name} {kind}\n", help.unwrap_or_default())
    }
}

impl Series {
    fn new(kind: Kind, name: &str) -> Self {
        let buckets = match kind {
            Kind::Histogram => bounds(name)
                .map(|bound| (bound, AtomicU64::new(0)))
                .collect(),
            Kind::Counter | Kind::Gauge => Vec::new(),
        };
        Self {
            value: Arc::default(),
            buckets,
        }
    }

    fn samples(&self, kind: Kind, name: &str, labels: &str) -> String {
        let value = self.value.load(Ordering::Relaxed);
        let (braced, separator) = match labels {
            "" => (String::new(), ""),
            _ => (format!("{{{labels}}}"), ","),
        };

        match kind {
            Kind::Counter => format!("{name}{braced} {value}\n"),
            Kind::Gauge => format!("{name}{braced} {}\n", number(f64::from_bits(value))),
            Kind::Histogram => {
                let mut text = String::new();
                let mut count = 0;
                for (bound, samples) in &self.buckets {
                    count += samples.load(Ordering::Relaxed);
                    let bound = number(*bound);
                    let _ = writeln!(
                        text,
                        "{name}_bucket{{{labels}{separator}le=\"{bound}\"}} {count}"
                    );
                }
                let sum = number(f64::from_bits(value));
                text + &format!("{name}_sum{braced} {sum}\n{name}_count{braced} {count}\n")
            }
        }
    }
}

fn number(value: f64) -> String {
    match value {
        f64::INFINITY => "+Inf".to_owned(),
        f64::NEG_INFINITY => "-Inf".to_owned(),
        _ => value.to_string(),
    }
}

/// Replaces each character that the name of a label cannot have with `_`. The name of a metric may have colons too.
fn identifier(name: &str, is_metric: bool) -> String {
    let sanitize = |(position, c): (usize, char)| {
        let is_valid = c.is_ascii_alphabetic()
            || (c.is_ascii_digit() && position > 0)
            || (c == ':' && is_metric);
        if is_valid { c } else { '_' }
    };
    name.char_indices().map(sanitize).collect()
}

/// Formats the labels of `key`, without braces. Prometheus refuses a repeated label, so the last one of a name wins, and
/// a histogram's own `le` gets the prefix that Prometheus gives to clashing labels.
fn labels(key: &Key, kind: Kind) -> String {
    let mut formatted = BTreeMap::new();
    for label in key.labels() {
        let name = match identifier(label.key(), false) {
            name if name == "le" && kind == Kind::Histogram => "exported_le".to_owned(),
            name => name,
        };
        let value = label
            .value()
            .replace('\\', r"\\")
            .replace('"', "\\\"")
            .replace('\n', r"\n");
        formatted.insert(name.clone(), format!("{name}=\"{value}\""));
    }
    formatted.into_values().collect::<Vec<_>>().join(",")
}

impl Recorder for Registry {
    fn describe_counter(&self, name: KeyName, _: Option<Unit>, text: SharedString) {
        self.describe(&name, &text);
    }

    fn describe_gauge(&self, name: KeyName, _: Option<Unit>, text: SharedString) {
        self.describe(&name, &text);
    }

    fn describe_histogram(&self, name: KeyName, _: Option<Unit>, text: SharedString) {
        self.describe(&name, &text);
    }

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        Counter::from_arc(self.series(Kind::Counter, key).value.clone())
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::from_arc(self.series(Kind::Gauge, key).value.clone())
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::from_arc(self.series(Kind::Histogram, key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rendered(record: impl FnOnce()) -> String {
        let registry = Registry::default();
        metrics::with_local_recorder(&registry, record);
        registry.render()
    }

    #[test]
    fn the_lines_of_a_metric_stay_together_and_text_is_escaped() {
        let text = rendered(|| {
            metrics::counter!("puts", "to" => "b").increment(2);
            metrics::gauge!("puts.waiting", "in box" => "\"a\\\n").set(f64::INFINITY);
            metrics::counter!("puts", "to" => "a").increment(1);
            metrics::counter!("puts", "to" => "b").increment(3);
            metrics::describe_counter!("puts", "All\nputs");
        });

        let expected = r#"# HELP puts All\nputs
# TYPE puts counter
puts{to="a"} 1
puts{to="b"} 5
# TYPE puts_waiting gauge
puts_waiting{in_box="\"a\\\n"} +Inf
"#;
        assert_eq!(text, expected);
    }

    #[test]
    fn clashing_names_give_one_valid_series() {
        let text = rendered(|| {
            metrics::counter!("a.b", "node" => "x", "node" => "y").increment(1);
            metrics::counter!("a_b", "node" => "y").increment(2);
            metrics::gauge!("a_b").set(7.0);
        });
        assert_eq!(text, "# TYPE a_b counter\na_b{node=\"y\"} 3\n");
    }

    #[test]
    fn a_bucket_counts_the_samples_up_to_its_bound() {
        let text = rendered(|| {
            for sample in [0.25, 0.5, 1000.0, f64::NAN] {
                metrics::histogram!("wait_seconds").record(sample);
            }
        });

        for line in [
            "# TYPE wait_seconds histogram",
            "wait_seconds_bucket{le=\"0.00025\"} 0",
            "wait_seconds_bucket{le=\"0.25\"} 1",
            "wait_seconds_bucket{le=\"500\"} 2",
            "wait_seconds_bucket{le=\"+Inf\"} 3",
            "wait_seconds_sum 1000.75",
            "wait_seconds_count 3",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} in {text}");
        }
    }
}
