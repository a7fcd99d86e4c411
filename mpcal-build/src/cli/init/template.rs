//! The templates of `mpcal-build init`: the files of each new crate.

use clap::ValueEnum;

use crate::cli::origin::Origin;
use crate::cli::secret;

/// The example that a new crate starts from.
#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Template {
    /// Workers that increment a shared counter. This is the smallest model.
    Counter,
    /// A durable lock server that grants the lock to one client at a time, over TCP.
    Lock,
    /// A work queue in which a producer distributes items to consumers, over TCP.
    Queue,
    /// Three servers that agree on one value with Raft's terms and votes, and tolerate crashes.
    Raft,
}

impl Template {
    /// Returns the file name of the template's model.
    pub(super) fn model(self) -> String {
        format!("{}.tla", self.stem())
    }

    fn stem(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Lock => "locksvc",
            Self::Queue => "dqueue",
            Self::Raft => "raft",
        }
    }

    /// Returns the path and the text of each file of a new crate called `name`.
    pub(super) fn files(self, name: &str, origin: &Origin) -> Vec<(String, String)> {
        let [model, configuration, main] = match self {
            Self::Counter => [
                include_str!("counter.tla"),
                include_str!("counter.cfg"),
                include_str!("main.rs.txt"),
            ],
            Self::Lock => [
                include_str!("locksvc.tla"),
                include_str!("locksvc.cfg"),
                include_str!("locksvc.rs.txt"),
            ],
            Self::Queue => [
                include_str!("dqueue.tla"),
                include_str!("dqueue.cfg"),
                include_str!("dqueue.rs.txt"),
            ],
            Self::Raft => [
                include_str!("raft.tla"),
                include_str!("raft.cfg"),
                include_str!("raft.rs.txt"),
            ],
        };
        let mut files = vec![
            ("Cargo.toml".to_owned(), self.manifest(name, origin)),
            (self.model(), model.to_owned()),
            (format!("{}.cfg", self.stem()), configuration.to_owned()),
            (
                "build.rs".to_owned(),
                format!(include_str!("build.rs.txt"), self.model()),
            ),
            ("src/main.rs".to_owned(), main.to_owned()),
            (
                ".gitignore".to_owned(),
                format!("target\nstates\ndata\n/{}\n", secret::FILE_NAME),
            ),
        ];
        if self == Self::Counter {
            files.push((
                "tests/simulated.rs".to_owned(),
                include_str!("simulated.rs.txt").to_owned(),
            ));
        }
        if self == Self::Raft {
            let proof = [
                ("raft_lemmas.tla", include_str!("raft_lemmas.tla")),
                ("raft_lemmas.cfg", include_str!("raft_lemmas.cfg")),
            ];
            files.extend(proof.map(|(path, text)| (path.to_owned(), text.to_owned())));
        }
        files
    }

    fn manifest(self, name: &str, origin: &Origin) -> String {
        let [runtime, build, check] =
            ["mpcal-runtime", "mpcal-build", "mpcal-check"].map(|c| origin.dependency(c));
        let dependencies = if self == Self::Counter {
            let tokio = r#"version = "1", features = ["macros", "rt-multi-thread", "time"]"#;
            format!("mpcal-runtime = {{ {runtime} }}\ntokio = {{ {tokio} }}")
        } else {
            format!(r#"mpcal-runtime = {{ {runtime}, features = ["deploy"] }}"#)
        };

        format!(
            r#"[package]
name = "{name}"
version = "0.1.0"
edition = "2024"

[dependencies]
{dependencies}

[dev-dependencies]
mpcal-check = {{ {check} }}

[build-dependencies]
mpcal-build = {{ {build}, default-features = false }}

# These settings shorten builds. Remove them to inspect variables in a debugger.
[profile.dev]
debug = "line-tables-only"

[profile.dev.package."*"]
debug = false
incremental = false

[workspace]
"#
        )
    }
}
