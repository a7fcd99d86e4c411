//! [`ProcessHost`], which gives operators such as `Print`, `JsonDeserialize` and `IOExec` access to the real world.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use mpcal_check::{SearchOptions, Strategy, Walks};
use mpcal_eval::Host;
use mpcal_values::Value;
use serde_json::json;

use super::MessageFormat;
use super::limits::SUPERVISOR;
use crate::destinations;

/// The maximum size of a file that a specification can read (1 GiB).
const MAX_FILE_BYTES: u64 = 1 << 30;

/// The standard output, files and environment of this process. Relative paths start at the current directory, as in
/// TLC.
pub(super) struct ProcessHost {
    format: MessageFormat,
    allows_commands: bool,
    /// The file that receives printed lines instead of standard output.
    pub(super) print_file: Option<File>,
    /// The fields of `TLCGet("config")` that describe the search.
    settings: Vec<(&'static str, Value)>,
}

impl ProcessHost {
    pub(super) fn new(format: MessageFormat, allows_commands: bool) -> Self {
        Self {
            format,
            allows_commands,
            print_file: None,
            settings: Vec::new(),
        }
    }

    /// Makes `TLCGet("config")` describe `search`. With `is_generating`, random walks report the mode of TLC's
    /// `-generate`.
    pub(super) fn describing(mut self, search: &SearchOptions, is_generating: bool) -> Self {
        self.settings = vec![("deadlock", Value::Bool(search.limits.deadlock))];
        if let Strategy::Walks(Walks { depth, count, .. }) = search.way {
            // TLC reports an unlimited number as -1.
            let number = |number: u64| Value::Int(i32::try_from(number).unwrap_or(-1).into());
            let mode = Value::Str(
                if is_generating {
                    "generate"
                } else {
                    "simulate"
                }
                .into(),
            );
            self.settings.extend([
                ("mode", mode),
                ("depth", number(depth)),
                ("traces", number(count)),
            ]);
        }
        self
    }
}

impl Host for ProcessHost {
    fn print(&self, line: &str) {
        // A closed output must not stop the search.
        let written = match (self.print_file.as_ref(), self.format) {
            (Some(mut file), _) => file.write_all(format!("{line}\n").as_bytes()),
            (None, MessageFormat::Human) => writeln!(io::stdout(), "{line}"),
            // Standard output is reserved for the report, which is one JSON document.
            (None, MessageFormat::Json) => writeln!(io::stderr(), "{}", json!({ "print": line })),
        };
        destinations::record("the output of `Print`", written);
    }

    fn read_file(&self, path: &str) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        let read = destinations::add_input(Path::new(path))
            .and_then(|()| File::open(path))
            .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes));
        match read {
            Ok(len) if len as u64 > MAX_FILE_BYTES => {
                Err(format!("cannot read {path}: it is larger than 1 GiB"))
            }
            Ok(_) => Ok(bytes),
            Err(error) => Err(format!("cannot read {path}: {error}")),
        }
    }

    fn is_missing(&self, path: &str) -> bool {
        matches!(fs::exists(path), Ok(false))
    }

    fn write_file(&self, path: &str, bytes: &[u8], append: bool) -> Result<(), String> {
        // `JsonSerialize` creates missing directories. If that fails, so does opening the file.
        let _ = Path::new(path).parent().map(fs::create_dir_all);
        let file = OpenOptions::new()
            .create(true)
            .write(true)
            .append(append)
            .truncate(!append)
            .open(path);
        file.and_then(|mut file| file.write_all(bytes))
            .map_err(|error| format!("cannot write {path}: {error}"))
    }

    fn environment(&self) -> Vec<(String, String)> {
        let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        let variables = std::env::vars_os().filter(|(name, _)| name != SUPERVISOR);
        variables
            .map(|(name, value)| (text(name), text(value)))
            .collect()
    }

    fn settings(&self) -> Vec<(&'static str, Value)> {
        self.settings.clone()
    }

    fn run(
        &self,
        command: &[String],
        environment: &[(String, String)],
    ) -> Result<(i32, String, String), String> {
        let (program, arguments) = command.split_first().ok_or("cannot run an empty command")?;
        if !self.allows_commands {
            return Err(format!(
                "the specification tries to run the command {command:?}; if you trust it, add `--allow-commands`"
            ));
        }
        let output = Command::new(program)
            .args(arguments)
            .env_remove(SUPERVISOR)
            .envs(environment.to_vec())
            .stdin(Stdio::null())
            .output();
        let output = output.map_err(|error| format!("cannot run {program}: {error}"))?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        // A command that a signal has ended has no exit code.
        Ok((
            output.status.code().unwrap_or(-1),
            text(&output.stdout),
            text(&output.stderr),
        ))
    }
}
