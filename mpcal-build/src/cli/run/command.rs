//! The commands that `run` reads from standard input.

pub(super) const HELP: &str = "\
commands:
  status            show the state of each node, and why its processes are blocked
  send NODE JSON    send a request to a node
  kill NODE         end a node at once, as in a crash
  stop NODE         shut a node down gracefully
  start NODE        start a node that is down, with its data
                    (add `--set-aside ID` to skip a durable message that makes it fail)
  restart NODE      stop a node if it is running, and start it again
  help              show this list
  quit              stop all nodes and exit, as Ctrl-C does
for a replicated node, NODE is one of its replicas, such as `store.2`";

/// A parsed command. A node is an index into the cluster's nodes.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    Status,
    Send(usize, String),
    Kill(usize),
    Stop(usize),
    Start(usize),
    /// A start that sets the messages with these comma-separated ids aside.
    SetAside(usize, String),
    Restart(usize),
    Help,
    Quit,
}

impl Command {
    /// Parses a line that is not blank. `names` holds the names of the nodes, which may contain spaces.
    pub(super) fn parse(line: &str, names: &[&str]) -> Result<Self, String> {
        let (verb, rest) = line
            .trim()
            .split_once(char::is_whitespace)
            .unwrap_or((line.trim(), ""));
        let rest = rest.trim_start();
        let alone = |command| {
            if rest.is_empty() {
                Ok(command)
            } else {
                Err(format!("`{verb}` takes no argument"))
            }
        };
        let find = |wanted| {
            names
                .iter()
                .position(|name| *name == wanted)
                .ok_or_else(|| unknown_node(verb, wanted, names))
        };
        let node = || find(rest);
        match verb {
            "status" => alone(Self::Status),
            "help" => alone(Self::Help),
            "quit" | "exit" => alone(Self::Quit),
            "kill" => node().map(Self::Kill),
            "stop" => node().map(Self::Stop),
            "start" => match rest.split_once(" --set-aside ") {
                Some((name, ids)) => Ok(Self::SetAside(find(name.trim())?, ids.trim().to_owned())),
                None => node().map(Self::Start),
            },
            "restart" => node().map(Self::Restart),
            "send" => Self::send(rest, names),
            _ => Err(format!(
                "there is no command `{verb}`; type `help` for a list"
            )),
        }
    }

    fn send(arguments: &str, names: &[&str]) -> Result<Self, String> {
        let request_for = |(node, name): (usize, &&str)| {
            let rest = arguments.strip_prefix(name)?;
            (rest.is_empty() || rest.starts_with(char::is_whitespace))
                .then(|| (node, rest.trim_start()))
        };
        let Some((node, request)) = names
            .iter()
            .enumerate()
            .filter_map(request_for)
            .min_by_key(|(_, r)| r.len())
        else {
            return Err(unknown_node(
                "send",
                arguments.split_whitespace().next().unwrap_or_default(),
                names,
            ));
        };
        // A word before the JSON selects one of the node's request queues.
        let after_queue = request
            .split_once(char::is_whitespace)
            .filter(|_| !request.starts_with(['{', '[', '"']));
        match serde_json::from_str::<serde_json::Value>(
            after_queue.map_or(request, |(_, json)| json),
        ) {
            Ok(_) => Ok(Self::Send(node, request.to_owned())),
            Err(error) => Err(format!(
                "the request is not JSON: {error}; write a string as \"text\" and a record as {{\"field\": 1}}"
            )),
        }
    }
}

fn unknown_node(verb: &str, name: &str, names: &[&str]) -> String {
    let problem = if name.is_empty() {
        format!("`{verb}` needs a node")
    } else {
        format!("there is no node `{name}`")
    };
    format!("{problem}; the nodes are {}", names.join(", "))
}

#[cfg(test)]
mod tests {
    use super::Command;

    fn parse(line: &str) -> Result<Command, String> {
        Command::parse(line, &["a", "a 1", "b"])
    }

    #[test]
    fn the_longest_name_is_the_node() {
        assert_eq!(parse("  kill  a 1\r"), Ok(Command::Kill(1)));
        assert_eq!(
            parse("send a 1 [1, 2]"),
            Ok(Command::Send(1, "[1, 2]".to_owned()))
        );
        assert_eq!(
            parse("send b 2.requests 5"),
            Ok(Command::Send(2, "2.requests 5".to_owned()))
        );
        assert_eq!(parse("send a 12"), Ok(Command::Send(0, "12".to_owned())));
    }

    #[test]
    fn a_mistake_is_explained() {
        for (line, message) in [
            ("kill", "`kill` needs a node; the nodes are a, a 1, b"),
            ("send c 1", "there is no node `c`; the nodes are"),
            ("send b", "the request is not JSON"),
            ("send b lock", "the request is not JSON"),
            ("quit now", "`quit` takes no argument"),
            ("crash a", "there is no command `crash`"),
        ] {
            assert!(
                parse(line).is_err_and(|error| error.starts_with(message)),
                "{line}: {:?}",
                parse(line)
            );
        }
    }
}
