//! The values with which a node starts: variables `x \in S`, and constants that the configuration replaces.

use mpcal_runtime::deploy::{Cluster, Member};
use mpcal_runtime::value::Seq;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::warnings::{LIMIT, Warnings};

pub(crate) mod rally {
    mpcal_runtime::include_model!("rally");
}

mod tariff {
    mpcal_runtime::include_model!("tariff");
}

pub(crate) mod lobby {
    mpcal_runtime::include_model!("lobby");
}

/// Returns a cluster file of `rally` that has `tables` from its second line on, and a node for each of three processes.
fn file(tables: &str) -> String {
    let node = |id| format!("{{ name = 'n{id}', address = '127.0.0.1:0', processes = [{id}] }}");
    format!("node = [{}]\n{tables}", [1, 2, 100].map(node).join(", "))
}

fn parse(tables: &str) -> Cluster<rally::Constants> {
    rally::deployment().parse(&file(tables), "c.toml").unwrap()
}

/// Runs `cluster` to its end, and returns the result of each runner.
async fn results(deployment: &rally::Deployment, cluster: Cluster<rally::Constants>) -> Vec<i64> {
    let data = tempfile::tempdir().unwrap();
    let mut running = deployment
        .start_all(&cluster.data(data.path()))
        .await
        .unwrap();
    timeout(LIMIT, running.join()).await.unwrap().unwrap();

    let runners = running.processes::<rally::RunnerHandle>();
    runners
        .iter()
        .map(|it| it.result().unwrap().load())
        .collect()
}

#[tokio::test]
async fn the_default_is_the_least_element() {
    let deployment = rally::deployment();
    let cluster = deployment.loopback(0).unwrap();

    assert_eq!(cluster.nodes.len(), 3, "each process has its own inboxes");
    assert_eq!(results(&deployment, cluster).await, [1, 0]);
}

#[tokio::test]
async fn later_initial_values_follow_the_choices_of_a_file() {
    let cluster =
        parse("[initial]\nanchor = 2\nbonus = 2\nrunner.starts = { _ = true, 1 = false }");
    assert_eq!(results(&rally::deployment(), cluster).await, [0, 22]);
}

#[tokio::test]
async fn a_file_overrides_the_choices_of_the_program() {
    let deployment = rally::deployment()
        .set_anchor(2)
        .set_runner_starts(|id| *id == 1);
    assert_eq!(results(&deployment, parse("")).await, [0, 11]);

    let cluster = parse("[initial]\nanchor = 1\nrunner.starts.2 = true");
    assert_eq!(results(&deployment, cluster).await, [31, 0]);
}

#[test]
fn a_wrong_entry_is_an_error_with_its_location() {
    for (entry, expected) in [
        (
            "anchor = 3",
            "3:10: the initial value of `anchor` is 3, but must be in {1, 2}",
        ),
        (
            "bonus = 2",
            "3:9: the initial value of `bonus` is 2, but must be in {1}",
        ),
        (
            "runner.starts._ = 'yes'",
            "3:19: the initial value of `runner.starts.1` is \"yes\", but must be in {FALSE, TRUE}",
        ),
        (
            "runner.starts = true",
            "3:17: `runner.starts` needs a value for each process",
        ),
        (
            "runner.starts.7 = true",
            "3:19: `runner` has no process `7` with these constants; its ids are `1`, `2`",
        ),
        (
            "result = [1, 1]",
            "3:10: `result` is not a variable `x \\in S` that a node initializes; those are `anchor`, `bonus`, `runner.starts`",
        ),
    ] {
        let text = file(&format!("[initial]\n{entry}"));
        let error = rally::deployment().parse(&text, "c.toml").unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }

    let error = rally::deployment().set_anchor(0).loopback(0).unwrap_err();
    assert_eq!(
        error.to_string(),
        "the initial value of `anchor` is 0, but must be in {1, 2}"
    );
}

#[tokio::test]
async fn nodes_that_disagree_on_a_global_variable_refuse_each_other() {
    let warnings = Warnings::capture();
    let data = tempfile::tempdir().unwrap();
    let deployment = rally::deployment();
    let mut cluster = parse("discard = ['mpcal.initial']").data(data.path());

    // Without the second runner, the marshal keeps waiting.
    cluster.nodes.remove(1);
    let mut running = deployment.start_all(&cluster).await.unwrap();
    running.take("n1").unwrap().shut_down().await.unwrap();

    let other = deployment.set_anchor(2);
    other.restart(&mut running, 1_i64).await.unwrap();
    warnings
        .expect(1, "the initial values of global variables")
        .await;
}

#[tokio::test]
async fn a_log_keeps_the_choices_that_its_state_may_depend_on() {
    let data = tempfile::tempdir().unwrap();
    let start = async |tables: &str| {
        // Peers would refuse a node that returns on another port, so there is only one node.
        let cluster = parse(tables)
            .colocate("all", [1_i64, 2, 100])
            .data(data.path());
        loop {
            match rally::deployment().start_all(&cluster).await {
                // A node that has failed to start closes its log in the background.
                Err(error) if error.to_string().contains("it is in use") => yield_now().await,
                started => return started?.shut_down().await,
            }
        }
    };
    let first = "[initial]\nrunner.starts.1 = true";
    start(first).await.unwrap();
    start(first).await.unwrap();

    for (tables, expected) in [
        (
            String::new(),
            "`runner.starts.1` started as TRUE, not FALSE",
        ),
        (
            format!("{first}\nanchor = 2"),
            "`anchor` started as 1, not 2",
        ),
    ] {
        let error = start(&tables).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }

    start("discard = ['mpcal.initial']").await.unwrap();
    start("").await.unwrap();
}

#[tokio::test]
async fn a_member_inherits_the_global_choices_and_makes_its_own() {
    let hosting = lobby::deployment().set_room(2);
    let mut cluster = hosting.loopback(0).unwrap();
    cluster.nodes.truncate(1);
    let running = hosting.start_all(&cluster).await.unwrap();

    let joining = lobby::deployment().set_guest_seat(|id| if *id == 7 { 3 } else { 1 });
    let member = Member::new(running.cluster().nodes[0].address.clone(), 7_i64);
    let found = joining.discover(&member).await.unwrap();
    let _guest = joining.start(&found, &found.nodes[0].name).await.unwrap();

    let host = running.process::<lobby::HostHandle>(0).unwrap();
    let heard = host.heard().unwrap();
    assert_eq!(timeout(LIMIT, heard.wait_for(|it| *it > 0)).await, Ok(23));
}

#[test]
fn a_replaced_constant_follows_the_constants_of_the_file() {
    let laps = |tables: &str| parse(tables).constants.laps.clone();
    assert_eq!(laps(""), Seq::from([10, 20]));
    assert_eq!(laps("[constants]\nSize = 3"), Seq::from([10, 20, 30]));
    assert_eq!(laps("[constants]\nLaps = [4, 5]"), Seq::from([4, 5]));
}

#[tokio::test]
async fn a_replaced_constant_may_depend_on_checker_only_ones() {
    let data = tempfile::tempdir().unwrap();
    let deployment = tariff::deployment().in_memory();
    let parse = |tables: &str| {
        let node = "node = [{ name = 'n', address = '127.0.0.1:0', processes = [1] }]";
        deployment.parse(&format!("{node}\n{tables}"), "c.toml")
    };

    let cluster = parse("[constants]\nCount = 5\n[initial]\nstock = 21").unwrap();
    let mut running = deployment
        .start_all(&cluster.data(data.path()))
        .await
        .unwrap();
    timeout(LIMIT, running.join()).await.unwrap().unwrap();
    let till = running.process::<tariff::TillHandle>(1).unwrap();
    assert_eq!(till.sold().unwrap().load(), 21 + 5 * 10);

    let error = parse("[constants]\nCount = 9223372036854775807").unwrap_err();
    assert!(
        error
            .to_string()
            .contains("the operator that replaces `Prices`"),
        "{error}"
    );
}
