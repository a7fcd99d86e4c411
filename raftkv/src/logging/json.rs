//! Log lines in JSON, with etcd's keys: `level`, `ts`, `caller` and `msg`.

use std::fmt;
use std::time::SystemTime;

use serde_json::{Value, json};
use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The format that writes one object for each event.
pub(super) struct JsonFormat;

impl<S, N> FormatEvent<S, N> for JsonFormat
where
    S: Subscriber + for<'s> LookupSpan<'s>,
    N: for<'w> FormatFields<'w> + 'static,
{
    fn format_event(
        &self,
        _: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut line = header(*event.metadata().level(), event.metadata().target());

        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            let key = if field.name() == "message" {
                "msg"
            } else {
                field.name()
            };
            line[key] = format!("{value:?}").into();
        });
        writeln!(writer, "{line}")
    }
}

/// Returns the line for a warning of the log about itself, which is no event.
pub(super) fn warning(message: &str) -> String {
    let mut line = header(Level::WARN, module_path!());
    line["msg"] = message.into();
    format!("{line}\n")
}

fn header(level: Level, caller: &str) -> Value {
    json!({
        "level": level.as_str().to_ascii_lowercase(),
        "ts": humantime::format_rfc3339_micros(SystemTime::now()).to_string(),
        "caller": caller,
    })
}
