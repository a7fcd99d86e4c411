//! The command line of a generated node.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Display;
use std::path::PathBuf;
use std::str::FromStr;

use lexopt::Arg::{Long, Short};
use lexopt::Parser;

use super::options::{Join, NodeOptions, Remedies};
use crate::deploy::cluster::Settings;
use crate::deploy::error::{Error, Result};
use crate::value::Value;

pub(super) const USAGE: &str = "\
Usage:
  PROGRAM [--data DIR | --temporary]                 Run all nodes in this process
  PROGRAM --print-cluster [--base-port PORT]         Print a cluster file for this machine
  PROGRAM --cluster FILE [--node NAME] [--data DIR]  Run one node of a cluster
  PROGRAM --join ADDRESS --id ID [--data DIR]        Run a new member of an open set
  PROGRAM --cluster FILE --status [--variables]      Ask all nodes, and name the likely cause of a fault
  PROGRAM --cluster FILE --backup DIR                Back up the running cluster
  PROGRAM --verify-backup DIR                        Check a backup without restoring it
  PROGRAM --cluster FILE --restore DIR               Create the nodes' data from a backup

Options:
  --node NAME          The node or replica to run [default: $MPCAL_NODE, or the host name], or to restore [default: all]
  --data DIR           The directory of the logs [default: as in FILE, or else `data`]
  --temporary          Keep the logs of all nodes in a temporary directory, and delete them at the end
  --base-port PORT     The port of the first node [default: 7000]
  --metrics ADDRESS    Serve metrics, probes and the status over HTTP [default: as in FILE]
  --new                Start a node that has never run, without waiting for its peers to confirm that
  --set-aside IDS      Move the durable messages with these comma-separated ids to files
  --accept-loss IDS    Continue without the lost data to which a node's error gives this id
  --accept-change IDS  Continue with the other constants or processes to which a node's error gives this id
  -h, --help           Print this help

Options of --join:
  --cluster FILE       A cluster file with the secret or TLS; it needs no nodes
  --address ADDRESS    The address at which peers reach the member [default: a free port]
  --process NAME       The member's process declaration, if the model has several open sets
";

const BASE_PORT: u16 = 7000;

/// The flags that select a command which runs no node.
const COMMAND_FLAGS: [&str; 5] = [
    "print-cluster",
    "status",
    "backup",
    "verify-backup",
    "restore",
];

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    Help,
    All {
        /// The directory of the logs, or `None` for a temporary one.
        data: Option<PathBuf>,
        remedies: Remedies,
    },
    PrintCluster {
        base_port: u16,
    },
    Node(Box<NodeOptions>),
    Status {
        cluster: PathBuf,
        variables: bool,
    },
    Backup {
        cluster: PathBuf,
        directory: PathBuf,
    },
    VerifyBackup(PathBuf),
    Restore(Restore),
}

/// The arguments of `--restore`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Restore {
    pub(super) cluster: PathBuf,
    pub(super) directory: PathBuf,
    pub(super) node: Option<String>,
    pub(super) data: Option<PathBuf>,
}

impl Command {
    /// Parses the arguments that follow the program's name.
    pub(super) fn parse(arguments: impl Iterator<Item = OsString>) -> Result<Self> {
        let command = match Flags::read(Parser::from_args(arguments)) {
            Ok(Some(flags)) => flags.into_command(),
            Ok(None) => Ok(Self::Help),
            Err(error) => Err(error.to_string()),
        };
        command.map_err(with_usage)
    }
}

/// Parses the arguments of a program that has its own `main`, and so can only run one node.
pub(super) fn parse_node(arguments: impl Iterator<Item = OsString>) -> Result<NodeOptions> {
    if let Some(flags) = Flags::read(Parser::from_args(arguments)).map_err(with_usage)? {
        // This comes first, because no further flag would make such a command work.
        if let Some(name) = COMMAND_FLAGS
            .iter()
            .find(|name| flags.0.contains_key(**name))
        {
            return Err(Error::new(format!(
                "`--{name}` is not available, because this program only runs a node: use a program that calls \
                 `Deployment::main` for the same model"
            )));
        }

        if let Command::Node(options) = flags.into_command().map_err(with_usage)? {
            return Ok(*options);
        }
    }

    let forms = "`--cluster FILE [--node NAME]` or `--join ADDRESS --id ID`";
    Err(Error::new(format!(
        "this program runs one node: pass {forms}"
    )))
}

fn with_usage(message: impl Display) -> Error {
    Error::new(format!("{message}\n\n{}", USAGE.trim_end()))
}

/// The flags of a command line that have not been used yet, with their values.
struct Flags(BTreeMap<String, OsString>);

impl Flags {
    /// Reads all flags. Returns `None` if one of them asks for help.
    fn read(mut parser: Parser) -> Result<Option<Self>, lexopt::Error> {
        let mut flags = BTreeMap::new();
        while let Some(argument) = parser.next()? {
            let (name, value) = match argument {
                Short('h') | Long("help") => return Ok(None),
                Long(name @ ("print-cluster" | "status" | "variables" | "new" | "temporary")) => {
                    (name.to_owned(), OsString::new())
                }
                Long(
                    name @ ("cluster" | "node" | "data" | "base-port" | "set-aside" | "accept-loss"
                    | "join" | "id" | "process" | "address" | "backup" | "verify-backup"
                    | "restore" | "metrics" | "accept-change"),
                ) => {
                    let name = name.to_owned();
                    match parser.value() {
                        Ok(value) if !value.is_empty() => (name, value),
                        _ => return Err(format!("`--{name}` needs a value").into()),
                    }
                }
                _ => return Err(argument.unexpected()),
            };

            if flags.insert(name.clone(), value).is_some() {
                return Err(format!("`--{name}` is given twice").into());
            }
        }
        Ok(Some(Self(flags)))
    }

    fn into_command(mut self) -> Result<Command, String> {
        if self.take("print-cluster").is_some() {
            let base_port = self.take("base-port").map_or(Ok(BASE_PORT), port)?;
            self.reject_rest("with `--print-cluster`")?;
            return Ok(Command::PrintCluster { base_port });
        }

        if let Some(directory) = self.take("verify-backup") {
            self.reject_rest("with `--verify-backup`")?;
            return Ok(Command::VerifyBackup(directory.into()));
        }
        if self.take("status").is_some() {
            let cluster = self.take("cluster").ok_or("`--status` needs `--cluster`")?;
            let variables = self.take("variables").is_some();
            self.reject_rest("with `--status`")?;
            return Ok(Command::Status {
                cluster: cluster.into(),
                variables,
            });
        }
        if let Some(directory) = self.take("backup") {
            let cluster = self.take("cluster").ok_or("`--backup` needs `--cluster`")?;
            self.reject_rest("with `--backup`")?;
            return Ok(Command::Backup {
                cluster: cluster.into(),
                directory: directory.into(),
            });
        }

        let data = self.take("data").map(PathBuf::from);
        if let Some(directory) = self.take("restore") {
            let cluster = self
                .take("cluster")
                .ok_or("`--restore` needs `--cluster`")?;
            let restore = Restore {
                cluster: cluster.into(),
                directory: directory.into(),
                node: self.take_text("node"),
                data,
            };
            self.reject_rest("with `--restore`")?;
            return Ok(Command::Restore(restore));
        }

        let mut remedies = Remedies {
            accept_change: ids(self.take("accept-change"), "the id of a change")?,
            is_new: self.take("new").is_some(),
            ..Remedies::default()
        };
        if let Some(contact) = self.take_parsed("join")? {
            let id = self.take_text("id").ok_or("`--join` needs `--id`")?;
            let join = Join {
                contact,
                id: Value::Str(id.into()),
                process: self.take_text("process"),
                address: self.take_parsed("address")?,
            };
            let options = NodeOptions {
                cluster: self.take("cluster").map(PathBuf::from),
                join: Some(join),
                data,
                metrics: self.take_parsed("metrics")?,
                remedies,
                ..NodeOptions::default()
            };
            self.reject_rest("with `--join`")?;
            return Ok(Command::Node(Box::new(options)));
        }

        remedies.set_aside = ids(self.take("set-aside"), "a message id")?;
        remedies.accept_loss = ids(self.take("accept-loss"), "the id of a loss")?;
        let Some(cluster) = self.take("cluster").map(PathBuf::from) else {
            let data = match (data, self.take("temporary")) {
                (Some(_), Some(_)) => {
                    return Err("`--temporary` cannot be used with `--data`".into());
                }
                (None, Some(_)) => None,
                (data, None) => data.or_else(|| Some(Settings::default().data)),
            };
            self.reject_rest("on its own")?;
            return Ok(Command::All { data, remedies });
        };

        let options = NodeOptions {
            cluster: Some(cluster),
            node: self.take_text("node"),
            join: None,
            data,
            metrics: self.take_parsed("metrics")?,
            remedies,
        };
        self.reject_rest("with `--cluster`")?;
        Ok(Command::Node(Box::new(options)))
    }

    fn take(&mut self, name: &str) -> Option<OsString> {
        self.0.remove(name)
    }

    fn take_text(&mut self, name: &str) -> Option<String> {
        self.take(name)
            .map(|text| text.to_string_lossy().into_owned())
    }

    fn take_parsed<T: FromStr<Err: Display>>(&mut self, name: &str) -> Result<Option<T>, String> {
        let parsed = self.take_text(name).map(|text| text.parse::<T>());
        parsed
            .transpose()
            .map_err(|error| format!("`--{name}`: {error}"))
    }

    /// Fails if a flag is left, which belongs to another form of the command.
    fn reject_rest(self, context: &str) -> Result<(), String> {
        match self.0.keys().next() {
            Some(name) => Err(format!("`--{name}` cannot be used {context}")),
            None => Ok(()),
        }
    }
}

/// Parses the value of `--base-port`.
fn port(text: OsString) -> Result<u16, String> {
    match text.to_string_lossy().parse() {
        Ok(port @ 1..) => Ok(port),
        _ => Err(format!("{text:?} is not a port from 1 to 65535")),
    }
}

/// Parses a comma-separated list of ids. `kind` describes one of them.
fn ids(list: Option<OsString>, kind: &str) -> Result<Vec<String>, String> {
    let Some(list) = list else {
        return Ok(Vec::new());
    };
    let parse = |id: &str| match id.len() == 16 && id.bytes().all(|digit| digit.is_ascii_hexdigit())
    {
        true => Ok(id.to_ascii_lowercase()),
        false => Err(format!(
            "{id:?} is not {kind}: copy the 16 hexadecimal digits from the node's error"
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
                data: Some("data".into()),
                remedies: Remedies::default()
            })
        );
        assert_eq!(
            parse("--temporary"),
            Ok(Command::All {
                data: None,
                remedies: Remedies::default()
            })
        );
        assert_eq!(
            parse("--print-cluster --base-port=9000"),
            Ok(Command::PrintCluster { base_port: 9000 })
        );
        let node = Command::Node(NodeOptions::cluster("c.toml").node("a").data("d=1").into());
        assert_eq!(parse("--node a --cluster c.toml --data d=1"), Ok(node));
    }

    #[test]
    fn a_value_may_look_like_a_flag() {
        for line in ["--data -h", "--data=-h"] {
            assert_eq!(
                parse(line),
                Ok(Command::All {
                    data: Some("-h".into()),
                    remedies: Remedies::default()
                })
            );
        }
        assert_eq!(parse("--data d -h"), Ok(Command::Help));
    }

    #[test]
    fn a_wrong_flag_is_named() {
        for (line, message) in [
            ("--node a", "`--node` cannot be used on its own"),
            ("--join a:1", "`--join` needs `--id`"),
            ("--status", "`--status` needs `--cluster`"),
            (
                "--cluster c --metrics 80",
                "`--metrics`: invalid socket address syntax",
            ),
            ("--backup b", "`--backup` needs `--cluster`"),
            (
                "--cluster c --backup b --node a",
                "`--node` cannot be used with `--backup`",
            ),
            ("--cluster", "`--cluster` needs a value"),
            ("--data a --data b", "`--data` is given twice"),
            (
                "--print-cluster --base-port 70000",
                "\"70000\" is not a port from 1 to 65535",
            ),
            (
                "--data d --temporary",
                "`--temporary` cannot be used with `--data`",
            ),
            ("--data=", "`--data` needs a value"),
            ("--nod a", "invalid option '--nod'"),
            (
                "--print-cluster=1",
                "unexpected argument for option '--print-cluster': \"1\"",
            ),
            ("run", "unexpected argument \"run\""),
        ] {
            assert_eq!(parse(line), Err(message.to_owned()));
        }
    }
}
