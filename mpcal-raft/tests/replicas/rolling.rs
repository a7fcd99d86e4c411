//! A rolling upgrade of [`service`] from the executable of the last release. Node `n` has the id `n + 1`.

use std::collections::BTreeSet;
use std::env;
use std::path::Path;
use std::process::Stdio;

use mpcal_test_support::{Cluster, Releases, command};

use crate::cluster::LIMIT;
use crate::service;

/// The number of entries that each running node appends between two steps of the upgrade.
const ENTRIES_PER_STEP: usize = 10;

struct Service {
    cluster: Cluster,
    releases: Releases,
    /// The position and id of each acknowledged entry.
    acknowledged: Vec<(usize, String)>,
}

impl Service {
    fn start(&mut self, node: usize, program: &Path) {
        let addresses = Vec::from_iter(self.cluster.addresses.iter().map(ToString::to_string));
        let mut command = command(
            program,
            "from_the_last_release --ignored --nocapture --quiet",
        );
        command
            .env("RAFT_TEST_ID", (node + 1).to_string())
            .env("RAFT_TEST_ADDRESSES", addresses.join(","))
            .current_dir(self.cluster.path(""))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        self.cluster.start(node, &mut command);
    }

    fn kill(&mut self, node: usize) {
        for line in self.cluster.kill(node).unwrap().lines() {
            self.record(node, &line);
        }
    }

    fn record(&mut self, node: usize, line: &str) {
        assert!(!line.starts_with("failed"), "node {node} {line}");
        if let ["appended", position, id] = line.split(' ').collect::<Vec<_>>()[..] {
            self.acknowledged
                .push((position.parse().unwrap(), id.to_owned()));
        }
    }

    /// Waits until `node` prints a line with `prefix`, and returns the rest of the line.
    fn wait_for(&mut self, node: usize, prefix: &str) -> String {
        loop {
            let line = self.cluster.node(node).lines().recv_timeout(LIMIT);
            let line = line.unwrap_or_else(|error| panic!("node {node} is silent: {error}"));
            self.record(node, &line);
            if let Some(rest) = line.strip_prefix(prefix) {
                return rest.to_owned();
            }
        }
    }

    fn call(&mut self, node: usize, command: &str) -> String {
        self.cluster.node(node).send(command).unwrap();
        self.wait_for(node, "done ")
    }

    /// Checks that each running node has every acknowledged entry exactly once, and can append more.
    fn check(&mut self) {
        for node in 0..self.cluster.nodes.len() {
            if self.cluster.nodes[node].is_none() {
                continue;
            }

            // The read need not see an entry that is acknowledged while it runs.
            let earlier_count = self.acknowledged.len();
            let journal = self.call(node, "read");
            let ids = Vec::from_iter(journal.split(' '));
            for (position, id) in &self.acknowledged[..earlier_count] {
                assert_eq!(
                    ids.get(*position),
                    Some(&&**id),
                    "node {node} lost an entry"
                );
            }
            assert_eq!(BTreeSet::from_iter(&ids).len(), ids.len(), "a duplicate");

            for _ in 0..ENTRIES_PER_STEP {
                self.wait_for(node, "appended ");
            }
            self.releases.observe(node, self.cluster.node(node).id());
        }
    }

    fn upgrade(&mut self, node: usize) {
        self.kill(node);
        self.check();
        self.start(node, &self.releases.new.clone());
        self.check();
    }
}

#[test]
#[ignore = "needs OLD_PROGRAMS: cargo xtask nightly upgrades"]
fn a_service_is_upgraded_from_the_last_release() {
    if env::var_os("RAFT_TEST_ID").is_some() {
        return service::main();
    }

    let releases = Releases::find("service", env::current_exe().unwrap());
    let (old, new) = (releases.old.clone(), releases.new.clone());
    let mut service = Service {
        cluster: Cluster::new(4),
        releases,
        acknowledged: Vec::new(),
    };
    (0..3).for_each(|node| service.start(node, &old));
    service.check();
    service.upgrade(0);

    // An old node joins under a new leader.
    service.call(0, "lead 1");
    service.start(3, &old);
    service.call(0, &format!("add 4 {}", service.cluster.addresses[3]));
    service.check();
    service.upgrade(3);

    // A new node leaves under an old leader, which is upgraded next.
    service.call(0, "lead 2");
    service.call(0, "remove 4");
    service.kill(3);
    service.upgrade(1);
    service.upgrade(2);

    // Recover from the files that both releases have written.
    (0..3).for_each(|node| service.kill(node));
    (0..3).for_each(|node| service.start(node, &new));
    service.check();

    service.releases.assert_upgraded(4);
    println!("{} entries were acknowledged", service.acknowledged.len());
}
