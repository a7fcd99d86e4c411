//! The command line of a generated node.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use crate::deploy::error::{Error, Result};

pub(super) const USAGE: &str = "\
Usage:
  PROGRAM [--data DIR]                               Run all nodes in this process
  PROGRAM --print-cluster [--base-port PORT]         Print a cluster file for this machine
  PROGRAM --cluster FILE [--node NAME] [--data DIR]  Run one node of a cluster

Options:
  --node NAME       The node to run [default: $MPCAL_NODE, or the host name]
  --data DIR        The directory of the logs [default: as in FILE, or else a temporary one]
  --base-port PORT  The port of the first node [default: 7000]
  --set-aside IDS   Move the durable messages with these comma-separated ids to files
  -h, --help        Print this help
";

const BASE_PORT: u16 = 7000;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    Help,
    All {
        data: Option<PathBuf>,
        set_aside: Vec<String>,
    },
    PrintCluster {
        base_port: u16,
    },
    Node {
        cluster: PathBuf,
        node: Option<String>,
        data: Option<PathBuf>,
        set_aside: Vec<String>,
    },
}

impl Command {
    /// Parses the arguments that follow the program's name.
    pub(super) fn parse(mut arguments: impl Iterator<Item = OsString>) -> Result<Self> {
        let wrong = |message: String| Error::new(format!("{message}\n\n{}", USAGE.trim_end()));
        let mut given: BTreeMap<String, OsString> = BTreeMap::new();
        while let Some(argument) = arguments.next() {
            let (flag, attached) = match argument.to_str().and_then(|text| text.split_once('=')) {
                Some((flag, value)) => (flag.to_owned(), Some(value.into())),
                None => (argument.to_string_lossy().into_owned(), None),
            };
            let value = match flag.as_str() {
                "-h" | "--help" => return Ok(Self::Help),
                "--print-cluster" if attached.is_none() => OsString::new(),
                "--cluster" | "--node" | "--data" | "--base-port" | "--set-aside" => {
                    let value = attached
                        .or_else(|| arguments.next())
                        .filter(|value| !value.is_empty());
                    value.ok_or_else(|| wrong(format!("`{flag}` needs a value")))?
                }
                _ => return Err(wrong(format!("unexpected argument {argument:?}"))),
            };
            if given.insert(flag.clone(), value).is_some() {
                return Err(wrong(format!("`{flag}` is given twice")));
            }
        }
        let (command, context) = if given.remove("--print-cluster").is_some() {
            let base_port = given.remove("--base-port").map_or(Ok(BASE_PORT), |text| {
                let port = text
                    .to_str()
                    .and_then(|text| text.parse().ok())
                    .filter(|port| *port > 0);
                port.ok_or_else(|| wrong(format!("{text:?} is not a port from 1 to 65535")))
            })?;
            (Self::PrintCluster { base_port }, "with `--print-cluster`")
        } else if let Some(cluster) = given.remove("--cluster") {
            let node = given
                .remove("--node")
                .map(|name| name.to_string_lossy().into_owned());
            let data = given.remove("--data").map(PathBuf::from);
            let set_aside = message_ids(given.remove("--set-aside")).map_err(wrong)?;
            (
                Self::Node {
                    cluster: cluster.into(),
                    node,
                    data,
                    set_aside,
                },
                "with `--cluster`",
            )
        } else {
            let set_aside = message_ids(given.remove("--set-aside")).map_err(wrong)?;
            (
                Self::All {
                    data: given.remove("--data").map(PathBuf::from),
                    set_aside,
                },
                "on its own",
            )
        };
        match given.keys().next() {
            Some(flag) => Err(wrong(format!("`{flag}` cannot be used {context}"))),
            None => Ok(command),
        }
    }
}

/// Parses the value of `--set-aside`.
fn message_ids(list: Option<OsString>) -> Result<Vec<String>, String> {
    let Some(list) = list else {
        return Ok(Vec::new());
    };
    let parse = |id: &str| match id.len() == 16 && id.bytes().all(|digit| digit.is_ascii_hexdigit())
    {
        true => Ok(id.to_ascii_lowercase()),
        false => Err(format!(
            "{id:?} is not a message id: copy the 16 hexadecimal digits from the node's error"
        )),
    };
    list.to_string_lossy().split(',').map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Command, String> {
        let parsed = Command::parse(line.split_whitespace().map(OsString::from));
        parsed.map_err(|error| error.to_string().lines().next().unwrap().to_owned())
    }

    #[test]
    fn each_form_is_accepted() {
        assert_eq!(
            parse(""),
            Ok(Command::All {
                data: None,
                set_aside: Vec::new()
            })
        );
        assert_eq!(
            parse("--print-cluster --base-port=9000"),
            Ok(Command::PrintCluster { base_port: 9000 })
        );
        let node = Command::Node {
            cluster: "c.toml".into(),
            node: Some("a".to_owned()),
            data: Some("d=1".into()),
            set_aside: Vec::new(),
        };
        assert_eq!(parse("--node a --cluster c.toml --data d=1"), Ok(node));
    }

    #[test]
    fn a_wrong_flag_is_named() {
        for (line, message) in [
            ("--node a", "`--node` cannot be used on its own"),
            ("--cluster", "`--cluster` needs a value"),
            ("--data a --data b", "`--data` is given twice"),
            (
                "--print-cluster --base-port 70000",
                "\"70000\" is not a port from 1 to 65535",
            ),
            ("run", "unexpected argument \"run\""),
        ] {
            assert_eq!(parse(line), Err(message.to_owned()));
        }
    }
}
