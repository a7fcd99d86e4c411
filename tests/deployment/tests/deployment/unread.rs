//! The inboxes that a simulated process leaves unread, as its node reports them to `--status`.

use std::time::Duration;

use mpcal_check::simulation::{Faults, Simulation};
use mpcal_runtime::host::sleep;
use mpcal_runtime::value::{Data, Value};
use serde_json::json;

use self::standoff::{FrontHandle, LeaderHandle};

mod standoff {
    mpcal_runtime::include_model!("standoff");
}

const SECOND: Duration = Duration::from_secs(1);

/// Submits `orders`, and returns the link, the length and the `is_upstream` of the inbox that the leader leaves unread.
fn unread_after(orders: &[&str]) -> serde_json::Value {
    let deployment = standoff::deployment();
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy_cluster(&deployment, &deployment.loopback(7000).unwrap());
    simulation.faults(Faults::none());

    let mut report = json!(null);
    let run = simulation.run(|_| async {
        let requests = cluster.process::<FrontHandle>(0).await.requests().unwrap();
        for order in orders {
            let order = Data::from_value(&Value::Str((*order).into())).unwrap();
            requests.send(order).await;
        }

        // A simulated node does not inspect itself, so the first report starts the clock.
        let leader = cluster.process::<LeaderHandle>(1).await;
        for _ in 0..2 {
            sleep(5 * SECOND).await;
            report = json!(leader.node().report().await);
        }
        Ok::<_, String>(())
    });
    run.outcome.unwrap();

    let inbox = &report["processes"][0]["unread"][0];
    json!([inbox["link"], inbox["messages"], inbox["is_upstream"]])
}

#[test]
fn a_late_reply_is_not_upstream_of_an_idle_process() {
    assert_eq!(unread_after(&["ask"]), json!(["votes", 1, false]));
}

#[test]
fn a_request_is_upstream_of_a_process_that_waits_for_a_reply() {
    assert_eq!(unread_after(&["wait", "ask"]), json!(["orders", 1, true]));
}
