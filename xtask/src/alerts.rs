//! `cargo xtask nightly alerts`: the alert rules and the metrics, checked with promtool and a real Prometheus.
//!
//! Prometheus scrapes two broken clusters on loopback: one raftkv server of three, and a client of the example `locksvc`
//! without its server. Their alerts must fire, and raftkv's must end once its other servers have started.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use mpcal_test_support::{Cluster, free_address, text};
use serde_json::Value;

use crate::repository::{built, command, root, run, suite_cargo};
use crate::tools;

const RULES: &str = "docs/cluster/alerts.yml";
const RULE_TESTS: &str = "docs/cluster/alerts.test.yml";

/// The time within which the alerts must change. The slowest rule in the scenario waits for a minute.
const ALERT_LIMIT: Duration = Duration::from_secs(180);
const HTTP_LIMIT: Duration = Duration::from_secs(10);

/// The numbers of the processes. raftkv's servers are 0 to 2.
const LOCK_SERVER: usize = 3;
const LOCK_CLIENT: usize = 4;
const PROMETHEUS: usize = 5;

/// The job and the name of each alert that the broken clusters must raise, in sorted order.
const LOCKSVC_ALERTS: [&str; 2] = ["mpcal MpcalNodeDown", "mpcal MpcalUnreachablePeer"];
const RAFTKV_ALERTS: [&str; 3] = [
    "raftkv MpcalLostQuorum",
    "raftkv MpcalNodeDown",
    "raftkv MpcalUnreachablePeer",
];

/// The gauges that keep etcd's names, although promtool reserves their suffix for counters.
const ETCD_GAUGES: [&str; 3] = [
    "etcd_debugging_mvcc_keys_total",
    "etcd_server_proposals_applied_total",
    "etcd_server_proposals_committed_total",
];

/// Checks the rules, their alerts on running nodes, and the pages of those nodes.
pub(crate) fn check() -> Result<()> {
    let promtool = tools::prometheus("promtool")?;
    run(command(&promtool, "check rules").arg(RULES))?;
    run(command(&promtool, "test rules").arg(RULE_TESTS))?;
    run(&mut suite_cargo(
        "build --locked --workspace --bin raftkv --bin locksvc",
    ))?;

    let mut site = Site::create()?;
    for process in [0, LOCK_CLIENT, PROMETHEUS] {
        site.start(process)?;
    }
    site.wait_for_alerts(&[&LOCKSVC_ALERTS[..], &RAFTKV_ALERTS].concat())?;

    for process in [1, 2] {
        site.start(process)?;
    }
    site.wait_for_alerts(&LOCKSVC_ALERTS)?;

    // By now the pages also have the series of problems and of peers. A call adds those of etcd's API.
    let raftkv = site.cluster.addresses[0];
    request(raftkv, "POST /v3/kv/put", r#"{"key": "YQ=="}"#)?;
    site.lint(&promtool, 0)?;
    site.lint(&promtool, LOCK_CLIENT)
}

/// The processes of the scenario. Each one's address in `cluster` is that of its HTTP port.
struct Site {
    cluster: Cluster,
}

impl Site {
    /// Writes the configuration files.
    fn create() -> Result<Self> {
        let cluster = Cluster::new(PROMETHEUS + 1);
        let http = &cluster.addresses;

        let mut raftkv = "data = 'data'\n".to_owned();
        for etcd in &http[..LOCK_SERVER] {
            let peers = free_address();
            let clients = free_address();
            writeln!(
                raftkv,
                "[[server]]\npeers = '{peers}'\nclients = '{clients}'\netcd = '{etcd}'"
            )?;
        }
        fs::write(cluster.path("raftkv.toml"), raftkv)?;

        let mut locksvc = "[constants]\nNumClients = 1\n".to_owned();
        for (id, process) in [LOCK_SERVER, LOCK_CLIENT].into_iter().enumerate() {
            let address = free_address();
            let metrics = http[process];
            writeln!(
                locksvc,
                "[[node]]\nname = 'node-{process}'\naddress = '{address}'\nmetrics = '{metrics}'\nprocesses = [{id}]"
            )?;
        }
        fs::write(cluster.path("locksvc.toml"), locksvc)?;

        // JSON is also YAML.
        let job = |name: &str, targets: &[SocketAddr]| serde_json::json!({ "job_name": name, "static_configs": [{ "targets": targets }] });
        let prometheus = serde_json::json!({
            "global": { "scrape_interval": "2s", "evaluation_interval": "2s" },
            "rule_files": [root().join(RULES)],
            "scrape_configs": [job("raftkv", &http[..LOCK_SERVER]), job("mpcal", &http[LOCK_SERVER..PROMETHEUS])],
        });
        fs::write(cluster.path("prometheus.yml"), prometheus.to_string())?;
        Ok(Self { cluster })
    }

    fn start(&mut self, process: usize) -> Result<()> {
        let address = self.cluster.addresses[process];
        let mut program = match process {
            PROMETHEUS => command(
                tools::prometheus("prometheus")?,
                &format!(
                    "--config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address {address}"
                ),
            ),
            LOCK_CLIENT => command(
                built("locksvc".as_ref()),
                &format!(
                    "--cluster locksvc.toml --node node-{process} --data node-{process} --new"
                ),
            ),
            server => command(
                built("raftkv".as_ref()),
                &format!("server --config raftkv.toml --id {}", server + 1),
            ),
        };

        let log = File::create(self.cluster.path(&format!("{process}.log")))?;
        program.current_dir(self.cluster.path(""));
        program
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log);
        self.cluster.start(process, &mut program);
        Ok(())
    }

    /// Waits until exactly the `expected` alerts fire.
    fn wait_for_alerts(&self, expected: &[&str]) -> Result<()> {
        let start = Instant::now();
        loop {
            let firing = self.firing_alerts();
            if firing
                .as_ref()
                .is_ok_and(|firing| firing.iter().eq(expected))
            {
                println!(
                    "after {} s, the alerts are {expected:?}",
                    start.elapsed().as_secs()
                );
                return Ok(());
            }

            if start.elapsed() > ALERT_LIMIT {
                for process in 0..=PROMETHEUS {
                    let log = fs::read_to_string(self.cluster.path(&format!("{process}.log")));
                    println!(
                        "== the log of process {process}\n{}",
                        log.unwrap_or_default()
                    );
                }
                bail!("expected the alerts {expected:?}, but found {firing:?}");
            }
            sleep(Duration::from_secs(1));
        }
    }

    fn firing_alerts(&self) -> Result<BTreeSet<String>> {
        let body = request(self.cluster.addresses[PROMETHEUS], "GET /api/v1/alerts", "")?;
        let reply: Value = serde_json::from_str(&body)?;
        let alerts = reply["data"]["alerts"]
            .as_array()
            .context("no list of alerts")?;

        let describe = |alert: &Value| {
            let label = |name: &str| alert["labels"][name].as_str().unwrap_or_default();
            format!("{} {}", label("job"), label("alertname"))
        };
        let firing = alerts.iter().filter(|alert| alert["state"] == "firing");
        Ok(firing.map(describe).collect())
    }

    /// Runs `promtool check metrics` on the page of `process`.
    fn lint(&self, promtool: &Path, process: usize) -> Result<()> {
        let page = request(self.cluster.addresses[process], "GET /metrics", "")?;
        ensure!(
            page.contains("mpcal_problem{"),
            "the page lacks the problems:\n{page}"
        );
        ensure!(
            !page.contains("quantile="),
            "a histogram is served as a summary:\n{page}"
        );

        let file = self.cluster.path("metrics.txt");
        fs::write(&file, &page)?;
        let output = Command::new(promtool)
            .args(["check", "metrics"])
            .stdin(File::open(file)?)
            .output()?;

        let is_excused = |line: &str| {
            line.ends_with(r#"should not have "_total" suffix"#)
                && ETCD_GAUGES.iter().any(|name| line.starts_with(name))
        };
        let report = text(&output);
        let findings: Vec<_> = report
            .lines()
            .filter(|line| !line.is_empty() && !is_excused(line))
            .collect();
        ensure!(
            findings.is_empty(),
            "promtool objects to the metrics: {findings:#?}"
        );

        println!(
            "promtool accepts the {} lines of process {process}",
            page.lines().count()
        );
        Ok(())
    }
}

/// Sends a request, such as `GET /metrics`, and returns the body of a successful response.
fn request(address: SocketAddr, line: &str, body: &str) -> Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(HTTP_LIMIT))?;

    // With HTTP/1.0, the response has no chunks and ends with the connection.
    let length = body.len();
    let message =
        format!("{line} HTTP/1.0\r\nHost: {address}\r\nContent-Length: {length}\r\n\r\n{body}");
    stream.write_all(message.as_bytes())?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;

    let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
    ensure!(
        head.split(' ').nth(1) == Some("200"),
        "`{line}` has failed: {response}"
    );
    Ok(body.to_owned())
}
