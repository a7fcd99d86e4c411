//! The problems, the status and the diagnosis of nodes in processes of their own, and a node inside an application.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use mpcal_runtime::deploy::{Backup, NodeOptions};
use mpcal_test_support::free_address;
use rcgen::{ExtendedKeyUsagePurpose, SanType};
use tokio::process::Command;

use crate::network::tls::Authority;
use crate::program::{PROGRAM, Program, http, line_with};
use crate::warnings::Warnings;
use crate::wiring::{LIMIT, locks};

// The stages of a change from the secret `old` to the secret `new`.
const OLD: &str = "mailboxes = { secret_file = 'old' }";
const ACCEPTING: &str =
    "mailboxes = { secret_file = 'old', also_accept = { secret_file = 'new' } }";
const SWITCHED: &str = "mailboxes = { secret_file = 'new', also_accept = { secret_file = 'old' } }";

const TLS: &str =
    "mailboxes = { tls = { authority = 'ca.pem', certificate = 'node.pem', key = 'node.key' } }";

/// The files and addresses of a lock server and one client.
struct Site {
    directory: tempfile::TempDir,
    server: SocketAddr,
    client: SocketAddr,
    metrics: SocketAddr,
}

impl Site {
    fn new() -> Self {
        Self {
            directory: tempfile::tempdir().unwrap(),
            server: free_address(),
            client: free_address(),
            metrics: free_address(),
        }
    }

    /// Writes a cluster file that begins with `settings`, and gives the server the address `server`.
    fn file(&self, name: &str, settings: &str, server: SocketAddr) -> PathBuf {
        let Self {
            client, metrics, ..
        } = self;
        let text = format!(
            "{settings}
             constants.NumClients = 1
             node = [
               {{ name = 'server', address = '{server}', processes = ['server'] }},
               {{ name = 'client', address = '{client}', processes = [1], metrics = '{metrics}', data = 'client' }},
             ]"
        );
        let path = self.directory.path().join(name);
        std::fs::write(&path, text).unwrap();
        path
    }

    /// Writes the secret files `old` and `new`.
    fn write_secrets(&self) {
        for name in ["old", "new"] {
            std::fs::write(self.directory.path().join(name), name.repeat(8)).unwrap();
        }
    }

    /// Starts both nodes from the file `cluster.toml`, and takes the lock.
    async fn start(&self, settings: &str) -> Result<[Program; 2]> {
        let file = self.file("cluster.toml", settings, self.server);
        let server = Program::node(&file, "server").await?;
        let mut client = Program::node(&file, "client").await?;
        assert_eq!(client.ask("\"acquire\"").await?, "\"granted\"");
        Ok([server, client])
    }

    async fn get(&self, path: &str) -> String {
        http(self.metrics, &format!("GET {path}"), "")
            .await
            .unwrap()
    }

    /// Runs `--status` until it prints `expected`. Returns its exit code and its output.
    async fn status(&self, expected: &str) -> (Option<i32>, String) {
        let start = Instant::now();
        loop {
            let mut command = Command::new(PROGRAM);
            command.args(["--cluster", "cluster.toml", "--status"]);
            let output = command.current_dir(&self.directory).output().await.unwrap();

            let mut text = String::from_utf8(output.stdout).unwrap();
            text = text.replace(&self.server.to_string(), "10.0.0.1:7000");
            text = text.replace(&self.client.to_string(), "10.0.0.2:7000");
            if text.contains(expected) {
                return (output.status.code(), text);
            }
            assert!(start.elapsed() < LIMIT, "no {expected:?} in:\n{text}");
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

#[track_caller]
fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no {part:?} in:\n{text}");
    }
}

#[tokio::test]
async fn a_node_serves_probes_metrics_and_the_status_of_all_shards() -> Result<()> {
    let site = Site::new();
    let _nodes = site.start("shards = 3").await?;

    assert_has(&site.get("/livez").await, &["200 OK"]);
    assert_has(&site.get("/readyz").await, &["200 OK"]);
    assert_has(&site.get("/other").await, &["404 Not Found"]);
    assert_has(
        &site.get("/status?variables").await,
        &["403 Forbidden", "expose_variables"],
    );
    assert_has(
        &site.get("/metrics").await,
        &[
            "# HELP mpcal_messages_total",
            r#"mpcal_messages_total{direction="sent",kind="acquire",link="net"} 1"#,
            r#"mpcal_messages_total{direction="received",kind="grant",link="net"} 1"#,
        ],
    );

    let status = site.get("/status").await;
    assert_has(
        &status,
        &[
            "shard 0-2: client(1) is blocked at step",
            "waits to read `requests`",
        ],
    );
    assert!(!status.contains("holding"), "{status}");

    let response = site.get("/status.json").await;
    let json: serde_json::Value = serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1)?;
    assert_eq!(json["processes"][2]["shard"], 2);
    assert_eq!(json["peers"][0]["node"], "server");
    assert_eq!(site.status("No fault found").await.0, Some(0));
    Ok(())
}

#[tokio::test]
async fn variables_are_served_if_the_cluster_file_allows_it() -> Result<()> {
    let site = Site::new();
    let _nodes = site.start("expose_variables = true").await?;

    assert_has(
        &site.get("/status?variables").await,
        &["phase = ", "holding"],
    );
    assert!(!site.get("/status").await.contains("holding"));
    Ok(())
}

#[tokio::test]
async fn a_new_node_names_the_peers_that_it_waits_for() -> Result<()> {
    let site = Site::new();
    let file = site.file("cluster.toml", "", site.server);
    let mut command = Command::new(PROGRAM);
    command.args(["--node", "client", "--cluster"]).arg(&file);

    let server = async {
        let wait = "waits for `server` to confirm that it is new";
        assert_eq!(site.status(wait).await.0, Some(1));
        assert_has(&site.get("/readyz").await, &["503", wait]);
        Program::node(&file, "server").await
    };
    let (mut client, _server) = tokio::try_join!(Program::start(&mut command), server)?;
    assert_eq!(client.ask("\"acquire\"").await?, "\"granted\"");
    Ok(())
}

#[tokio::test]
async fn a_wrong_port_is_logged_diagnosed_and_resolved() -> Result<()> {
    let site = Site::new();
    let file = site.file("cluster.toml", "", site.server);
    let _server = Program::node(&file, "server").await?;

    let wrong = site.file("own.toml", "", free_address());
    let mut client = Program::node(&wrong, "client").await?;
    client.send("\"acquire\"").await?;
    line_with(
        &mut client.log,
        "unreachable-peer: cannot reach the node `server`",
    )
    .await?;
    assert_has(
        &site.get("/metrics").await,
        &[r#"mpcal_problem{kind="unreachable-peer""#],
    );

    let (code, text) = site.status("`client` connects to `server` at").await;
    assert_eq!(code, Some(1));
    assert_has(&text, &["but `server` has the address 10.0.0.1:7000"]);

    site.file("own.toml", "", site.server);
    client.signal("HUP")?;
    line_with(&mut client.log, "unreachable-peer: resolved").await?;
    site.status("No fault found").await;
    Ok(())
}

#[tokio::test]
async fn an_idle_cluster_reports_a_refusal_as_long_as_it_lasts() -> Result<()> {
    let site = Site::new();
    site.write_secrets();
    let file = site.file("cluster.toml", OLD, site.server);
    let mut client = Program::node(&file, "client").await?;
    let switched = site.file("own.toml", SWITCHED, site.server);
    let _server = Program::node(&switched, "server").await?;

    // Both nodes admit the command, and neither has a message for the other.
    let refusal = "`client` refuses `server`: the nodes have different secrets";
    assert_eq!(site.status(refusal).await.0, Some(1));

    client.child.kill().await?;
    site.file("cluster.toml", ACCEPTING, site.server);
    let _client = Program::node(&file, "client").await?;
    let (_, text) = site.status("`client` at 10.0.0.2:7000: running").await;
    assert!(!text.contains("refuses"), "{text}");
    assert_eq!(site.status("No fault found").await.0, Some(0));
    Ok(())
}

#[tokio::test]
async fn an_idle_cluster_reports_a_link_that_would_not_work() -> Result<()> {
    let site = Site::new();
    let file = site.file("cluster.toml", "shards = 2", site.server);
    let _server = Program::node(&file, "server").await?;

    for (settings, server, cause) in [
        (
            "shards = 2",
            free_address(),
            "`client` connects to `server` at",
        ),
        (
            "shards = 3",
            site.server,
            "`client` has 3 shards, but `server` has 2",
        ),
    ] {
        let own = site.file("own.toml", settings, server);
        let mut client = Program::node(&own, "client").await?;
        assert_eq!(site.status(cause).await.0, Some(1));
        client.child.kill().await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_idle_cluster_reports_a_node_with_other_constants() -> Result<()> {
    let site = Site::new();
    let file = site.file("cluster.toml", "", site.server);
    let _server = Program::node(&file, "server").await?;

    let own = site.file("own.toml", "", site.server);
    let text = std::fs::read_to_string(&own)?;
    std::fs::write(&own, text.replace("NumClients = 1", "NumClients = 2"))?;
    let _client = Program::node(&own, "client").await?;

    let refusal = "`server` refuses `client`: the nodes have different constants";
    assert_eq!(site.status(refusal).await.0, Some(1));
    Ok(())
}

#[tokio::test]
async fn a_frozen_node_is_told_from_one_that_is_down() -> Result<()> {
    let site = Site::new();
    let [mut server, mut client] = site.start("").await?;

    // The acknowledgement of the first request may follow the grant.
    site.status(": connected\n\nNo fault found").await;
    server.signal("STOP")?;
    site.status("it does not answer. The process is frozen")
        .await;

    server.child.kill().await?;
    assert_eq!(client.ask("\"release\"").await?, "\"released\"");
    let expected = "Waiting:
  `client` waits for `server`: outbox `net[0]`: 1 waiting

Likely cause:
  `server` at 10.0.0.1:7000: nothing listens there.";
    site.status(expected).await;
    Ok(())
}

#[tokio::test]
async fn a_deadlock_is_told_from_an_idle_cluster() -> Result<()> {
    let site = Site::new();
    let [_server, mut client] = site.start("lost_data = 'continue'").await?;
    site.status("No fault found").await;

    // The client forgets that it holds the lock, and queues behind itself.
    client.child.kill().await?;
    std::fs::remove_dir_all(site.directory.path().join("client"))?;
    let mut client = Program::node(&site.directory.path().join("cluster.toml"), "client").await?;
    client.send("\"acquire\"").await?;
    site.status("a deadlock: server(0) at serve, client(1) at step")
        .await;
    Ok(())
}

#[tokio::test]
async fn spawned_nodes_reload_back_up_and_shut_down() -> Result<()> {
    let site = Site::new();
    let file = site.file("cluster.toml", "", site.server);
    let wrong = site.file("own.toml", "", free_address());
    let deployment = locks::deployment();
    let server = deployment
        .spawn(NodeOptions::cluster(&file).node("server").new_node())
        .await?;
    let client = deployment
        .spawn(NodeOptions::cluster(&wrong).node("client").new_node())
        .await?;
    assert!(server.is_ready() && client.is_ready());

    site.file("own.toml", "", site.server);
    client.reload()?;
    let backup = client.backup(site.directory.path().join("backup")).await?;
    assert_eq!(backup.nodes().count(), 2);

    client.shut_down().await?;
    assert!(!client.is_ready());
    assert_has(
        &client.report().await.to_string(),
        &["cannot take requests (stopping)"],
    );

    // The log and the ports are free again.
    let again = deployment
        .spawn(NodeOptions::cluster(&file).node("client"))
        .await?;
    again.shut_down().await?;
    Ok(server.shut_down().await?)
}

#[tokio::test]
async fn a_failed_backup_removes_only_the_directories_that_it_created() -> Result<()> {
    let site = Site::new();
    let deployment = locks::deployment();
    let cluster = deployment.load(site.file("cluster.toml", "peer_wait = '0s'", site.server))?;
    let existing = site.directory.path().join("backups");
    std::fs::create_dir(&existing)?;

    for directory in [existing.join("january/monday"), existing.clone()] {
        let failed = deployment.backup(&cluster, directory).await;
        let error = failed.unwrap_err().to_string();
        assert!(error.ends_with("every node must be running"), "{error}");
        assert_eq!(std::fs::read_dir(&existing)?.count(), 0);
    }

    // This path names the existing directory, but only once the backup has created `new`.
    let detour = site.directory.path().join("new/../backups");
    let error = deployment.backup(&cluster, detour).await.unwrap_err();
    let error = error.to_string();
    assert!(error.ends_with("every node must be running"), "{error}");
    assert!(existing.exists());
    Ok(())
}

#[tokio::test]
async fn a_reload_names_the_changes_that_need_a_restart() -> Result<()> {
    let site = Site::new();
    site.write_secrets();
    let file = site.file("cluster.toml", OLD, site.server);
    let options = NodeOptions::cluster(&file).node("client").new_node();
    let data = site.directory.path().join("elsewhere");
    let client = locks::deployment().spawn(options.data(data)).await?;
    let warnings_of_reload = |settings: &str| {
        site.file("cluster.toml", settings, free_address());
        let warnings = Warnings::capture();
        client.reload().unwrap();
        warnings.text()
    };

    assert_eq!(warnings_of_reload(OLD), "");
    assert_has(
        &warnings_of_reload(ACCEPTING),
        &["changes to `[mailboxes]` in", "restart it"],
    );
    assert_has(
        &warnings_of_reload(&format!("{OLD}\ndrain = '1s'")),
        &["changes to `drain` in"],
    );

    std::fs::write(site.directory.path().join("old"), "other".repeat(8))?;
    assert_has(&warnings_of_reload(OLD), &["changes to `[mailboxes]` in"]);
    Ok(client.shut_down().await?)
}

#[tokio::test]
async fn a_node_warns_of_a_certificate_that_its_peers_will_refuse() -> Result<()> {
    let warnings = Warnings::capture();
    let site = Site::new();
    let authority = Authority::new();
    authority.issue(&site.directory, |_| {});
    let file = site.file("cluster.toml", TLS, site.server);
    let options = NodeOptions::cluster(&file).node("server").new_node();
    let server = locks::deployment().spawn(options).await?;

    let wrong_host = format!("is not valid for `{}`", site.server.ip());
    assert_has(&warnings.text(), &[&wrong_host]);
    assert!(!warnings.text().contains("`clientAuth`"));

    authority.issue(&site.directory, |parameters| {
        parameters.subject_alt_names = vec![SanType::IpAddress(site.server.ip())];
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    });
    warnings.expect(1, "`clientAuth`").await;
    assert_eq!(warnings.text().matches(&wrong_host).count(), 1);
    Ok(server.shut_down().await?)
}

#[test]
fn the_options_of_a_spawned_node_refer_other_commands_to_main() {
    let error = |line: &str| {
        let parsed = NodeOptions::parse(line.split_whitespace());
        parsed.unwrap_err().to_string()
    };
    for (line, flag) in [
        ("--status", "`--status`"),
        ("--cluster c --status", "`--status`"),
        ("--cluster c --backup b", "`--backup`"),
        ("--cluster c --restore b", "`--restore`"),
        ("--verify-backup b", "`--verify-backup`"),
        ("--print-cluster", "`--print-cluster`"),
    ] {
        assert_has(&error(line), &[flag, "`Deployment::main`"]);
    }
    assert_has(&error(""), &["pass `--cluster FILE"]);
}

#[tokio::test]
async fn a_node_runs_inside_an_axum_application() -> Result<()> {
    let directory = tempfile::tempdir()?;
    let [address, web] = [free_address(), free_address()];
    let node = format!("name = 'till'\naddress = '{address}'\nprocesses = ['till']");
    let text = format!("[[node]]\n{node}\nsettings = {{ http = '{web}', backup = 'backup' }}");
    std::fs::write(directory.path().join("cluster.toml"), text)?;

    for total in [24, 48] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_pricing"));
        command.args(["--cluster", "cluster.toml", "--node", "till"]);

        // The node logs `ready` before the application opens its own port.
        let mut program = Program::start(command.current_dir(&directory)).await?;
        let child = &mut program.child;
        while !http(web, "GET /ready", "")
            .await
            .is_ok_and(|it| it.contains("200 OK"))
        {
            assert_eq!(child.try_wait()?, None);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }

        let sold = http(web, "POST /sales", r#"{"requestId": 0, "quantity": 12}"#).await?;
        assert_has(&sold, &[&format!("\"total\":{total}")]);
        assert_has(&http(web, "GET /status", "").await?, &[r#""label":"sell""#]);
        if total == 48 {
            assert_has(&http(web, "POST /backup", "").await?, &["200 OK"]);
            Backup::open(directory.path().join("backup")).await?;
        }

        mpcal_test_support::signal(child.id().unwrap(), "INT");
        assert!(child.wait().await?.success());
    }
    Ok(())
}
