//! The cluster file, and the program that `Deployment::main` makes of a model.

use std::time::Duration;

use mpcal_runtime::value::{Atom, Set};

use crate::wiring::{locks, survey};

const EXAMPLE: &str = include_str!("../../clusters/survey.toml");

#[test]
fn a_file_sets_constants_nodes_and_resources() {
    let cluster = survey::deployment()
        .parse(EXAMPLE, "etc/survey.toml")
        .unwrap();
    assert_eq!(
        cluster.constants.sensors,
        Set::from([Atom::new("roof"), Atom::new("cellar")])
    );
    assert_eq!(cluster.names().collect::<Vec<_>>(), ["hub", "house"]);
    assert_eq!(cluster.nodes[0].settings["http"], "127.0.0.1:8080");
    assert_eq!(cluster.settings.data, std::path::Path::new("etc/logs"));
    assert_eq!(
        cluster.settings.resources["tick"].duration,
        Some(Duration::from_secs(30))
    );
    assert_eq!(
        cluster.settings.failure_detector.timeout,
        Duration::from_secs(2)
    );
}

#[test]
fn an_error_has_its_line_and_column() {
    let node = "[[node]]\nname = 'a'\naddress = 'a:1'\nprocesses = [0]\n";
    for (rest, expected) in [
        ("port = 1", "5:1: unknown field `port`"),
        ("[constants]\nNumClients = 0", "6:1: invalid constants: "),
        (
            "[constants]\nNumClients = 'two'",
            "6:14: `NumClients`: expected an integer, found \"two\"",
        ),
        (
            "[constants]\nMaxRequests = 1",
            "6:1: `MaxRequests` is not a constant that production uses",
        ),
        (
            "[[node]]\nname = 'a'\naddress = 'b:1'\nprocesses = []",
            "6:8: there are two nodes named `a`",
        ),
        (
            "[[node]]\nname = '../b'\naddress = 'b:1'\nprocesses = []",
            "6:8: \"../b\" is not a node name",
        ),
        (
            "[[node]]\nname = 'b'\naddress = 'b'\nprocesses = []",
            "7:11: invalid address `b`",
        ),
        (
            "[[node]]\nname = 'b'\naddress = 'a:1'\nprocesses = []",
            "7:11: the nodes `a` and `b` both have the address",
        ),
        (
            "[[node]]\nname = 'b'\naddress = 'b:1'\nprocesses = [1, 7]",
            "8:17: the model has no process 7",
        ),
        (
            "[[node]]\nname = 'b'\naddress = 'b:1'\nprocesses = [0]",
            "8:14: the process `server(0)` is already on",
        ),
        (
            "[resources.network]",
            "5:12: `network` is not a resource with settings; those are `net`, ",
        ),
        (
            "[resources.net]\nduration = '1s'",
            "5:12: `net` has no setting `duration`",
        ),
        (
            "[resources.net]\ncapacity = 0",
            "5:12: the setting `capacity` of `net` must be greater than 0",
        ),
        (
            "[mailboxes]\ndelivery = 'relaxed'",
            "5:1: the model's mapping macros determine the delivery",
        ),
        (
            "[failure_detector]\ninterval = '1s'",
            "6:12: the `interval` (1s) must lie between 0 and the `timeout`",
        ),
    ] {
        let error = locks::deployment()
            .parse(&format!("{node}{rest}"), "c.toml")
            .unwrap_err()
            .to_string();
        assert!(
            error.starts_with(&format!("c.toml:{expected}")),
            "{rest}\n{error}"
        );
    }
}

#[cfg(unix)]
mod program {
    use std::net::SocketAddr;

    use anyhow::Result;
    use mpcal_test_support::free_address;
    use tokio::process::Command;

    use crate::network::tls::Authority;
    use crate::program::{PROGRAM, Program, http, line_with, new_flag};
    use crate::wiring::locks;

    #[tokio::test]
    async fn the_printed_cluster_can_be_read() -> Result<()> {
        let printed = Command::new(PROGRAM)
            .args(["--print-cluster", "--base-port", "9000"])
            .output()
            .await?
            .stdout;
        assert_eq!(
            String::from_utf8(printed)?,
            include_str!("../../clusters/locks.toml")
        );
        let cluster = locks::deployment()
            .load(concat!(env!("CARGO_MANIFEST_DIR"), "/clusters/locks.toml"))?;
        assert_eq!(cluster.node_of(2)?, "client-2");
        Ok(())
    }

    #[tokio::test]
    async fn the_printed_cluster_uses_the_secret_in_the_working_directory() -> Result<()> {
        let directory = tempfile::tempdir()?;
        std::fs::write(directory.path().join("secret"), "known to all of the nodes")?;
        let mut command = Command::new(PROGRAM);
        command.arg("--print-cluster").current_dir(&directory);
        let printed = String::from_utf8(command.output().await?.stdout)?;

        let cluster = locks::deployment().parse(&printed, directory.path().join("cluster.toml"))?;
        assert!(cluster.settings.mailboxes.secret.is_some());
        Ok(())
    }

    #[tokio::test]
    async fn all_nodes_run_in_one_process_with_a_console() -> Result<()> {
        let mut program = Program::start(Command::new(PROGRAM).arg("--temporary")).await?;
        assert_eq!(program.ask("2 \"acquire\"").await?, "2 \"granted\"");
        assert_eq!(program.ask("\"release\"").await?, "1 \"refused\"");
        program.send("7").await?;
        line_with(
            &mut program.log,
            r#"expected "acquire" or "release", found 7"#,
        )
        .await?;
        program.signal("INT")?;
        assert!(program.child.wait().await?.success());
        Ok(())
    }

    #[tokio::test]
    async fn a_program_without_arguments_keeps_its_state() -> Result<()> {
        let directory = tempfile::tempdir()?;
        for (request, reply) in [("acquire", "granted"), ("release", "released")] {
            let mut program = Program::start(Command::new(PROGRAM).current_dir(&directory)).await?;
            let answer = program.ask(&format!("1 {request:?}")).await?;
            assert_eq!(answer, format!("1 {reply:?}"));

            program.signal("INT")?;
            assert!(program.child.wait().await?.success());
        }
        assert!(directory.path().join("data/server.wal").exists());
        Ok(())
    }

    #[tokio::test]
    async fn nodes_talk_only_with_the_same_secret_and_authority() -> Result<()> {
        let [server, first, second, third] = [
            free_address(),
            free_address(),
            free_address(),
            free_address(),
        ];
        let text = format!(
            "node = [
               {{ name = 'server', address = 'localhost:{}', processes = ['server'] }},
               {{ name = 'member', address = '{first}', processes = [1] }},
               {{ name = 'second', address = '{second}', processes = [2] }},
               {{ name = 'third', address = '{third}', processes = [3] }},
             ]
             constants.NumClients = 3
             mailboxes.secret_file = 'secret'
             mailboxes.tls = {{ authority = 'ca.pem', certificate = 'node.pem', key = 'node.key', name = 'cluster' }}",
            server.port()
        );
        let start = async |name: &str, secret: &str, authority: &Authority| {
            let directory = tempfile::tempdir()?;
            authority.issue(&directory, |_| {});
            std::fs::write(directory.path().join("secret"), secret.repeat(32))?;
            std::fs::write(directory.path().join("cluster.toml"), &text)?;
            anyhow::Ok((
                Program::node(&directory.path().join("cluster.toml"), name).await?,
                directory,
            ))
        };
        let ours = Authority::new();
        let theirs = Authority::new();
        let _server = start("server", "a", &ours).await?;
        for (name, secret, authority, reason) in [
            ("second", "b", &ours, "secret"),
            ("third", "a", &theirs, "certificate"),
        ] {
            let (mut refused, _directory) = start(name, secret, authority).await?;
            refused.send("\"acquire\"").await?;
            while !line_with(&mut refused.log, "failed")
                .await?
                .contains(reason)
            {}
        }
        // The lock is still free.
        assert_eq!(
            start("member", "a", &ours)
                .await?
                .0
                .ask("\"acquire\"")
                .await?,
            "\"granted\""
        );
        Ok(())
    }

    #[tokio::test]
    async fn the_scheduler_finishes_its_jobs_after_each_node_is_killed() -> Result<()> {
        let directory = tempfile::tempdir()?;
        let file = directory.path().join("cluster.toml");
        let mut text =
            "resources.poll.duration = '50ms'\nresources.leases.duration = '1s'\n".to_owned();
        for id in 0..3 {
            text += &format!(
                "[[node]]\nname = 'n{id}'\naddress = '{}'\nprocesses = [{id}]\n",
                free_address()
            );
        }
        std::fs::write(&file, text)?;

        let start = async |name: &str, environment: Option<(&str, &str)>| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_sched"));
            Program::start(
                command
                    .arg("--cluster")
                    .arg(&file)
                    .args(["--node", name])
                    .args(new_flag(&file, name))
                    .envs(environment),
            )
            .await
        };
        let next_token = async |worker: &mut Program| {
            let line = line_with(&mut worker.output, "started").await?;
            anyhow::Ok(line.rsplit(' ').next().unwrap_or_default().parse::<i64>()?)
        };

        let mut coordinator = start("n0", Some(("SCHED_JOBS", "a b c"))).await?;
        line_with(&mut coordinator.output, "accepted job 3").await?;
        let mut first = start("n1", Some(("SCHED_STALL", "1"))).await?;
        let mut second = start("n2", Some(("SCHED_STALL", "1"))).await?;
        let old_token = next_token(&mut first)
            .await?
            .max(next_token(&mut second).await?);

        // `kill` sends SIGKILL. Both workers are in the middle of a job.
        coordinator.child.kill().await?;
        first.child.kill().await?;
        let mut coordinator = start("n0", None).await?;
        second.child.kill().await?;
        let mut first = start("n1", None).await?;
        assert!(next_token(&mut first).await? > old_token);

        let _second = start("n2", None).await?;
        assert_eq!(
            line_with(&mut coordinator.output, "finished").await?,
            "finished 3 jobs"
        );
        Ok(())
    }

    #[tokio::test]
    async fn a_node_survives_a_kill_follows_its_peer_and_serves_metrics() -> Result<()> {
        let directory = tempfile::tempdir()?;
        let file = directory.path().join("cluster.toml");
        let client_address = free_address();
        let metrics = free_address();
        let write = |server: SocketAddr| {
            let server = format!(
                "[[node]]\nname = 'server'\naddress = '{server}'\nprocesses = ['server']\n"
            );
            let client = format!(
                "[[node]]\nname = 'client'\naddress = '{client_address}'\nprocesses = [1]\n"
            );
            std::fs::write(
                &file,
                format!("{server}{client}metrics = '{metrics}'\n[constants]\nNumClients = 1"),
            )
        };
        write(free_address())?;
        let mut server = Program::node(&file, "server").await?;
        let mut client = Program::node(&file, "client").await?;
        assert_eq!(client.ask("\"acquire\"").await?, "\"granted\"");

        server.signal("USR1")?;
        line_with(&mut server.log, "is blocked at").await?;

        server.child.kill().await?;
        write(free_address())?;
        let mut server = Program::node(&file, "server").await?;
        client.signal("HUP")?;
        line_with(&mut client.log, "updated the peers").await?;
        assert_eq!(client.ask("\"release\"").await?, "\"released\"");
        assert_eq!(client.ask("\"acquire\"").await?, "\"granted\"");

        let response = http(metrics, "GET /metrics", "").await?;
        assert!(
            response.contains("mpcal_commits_total{archetype=\"Client\",label=\"step\"}"),
            "{response}"
        );
        for program in [&mut server, &mut client] {
            program.signal("TERM")?;
            assert!(program.child.wait().await?.success());
        }
        Ok(())
    }
}
