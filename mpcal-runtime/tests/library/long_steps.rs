//! Tests that a long step delays neither the runtime's tasks nor the node's queues.

use std::sync::mpsc;
use std::time::Duration;

use mpcal_runtime::resource::{Shared, Ticker, input};
use mpcal_runtime::{MappingMacro, Node};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::sleep;

use crate::by_hand::archetype;

/// After a conflict, the step runs again with its cells locked. The runtime has one thread, so a task that waited for such
/// a lock would keep the test from ending the step.
#[tokio::test]
async fn a_step_that_has_locked_its_cells_blocks_no_task() {
    let (requests, mut received) = input::<i64>(8);
    let mut ticker = Ticker::every(Duration::from_millis(1), u32::MAX);
    let variable = Shared::new(0_i64);
    let mut read = variable.clone();
    let (enter, mut entered) = unbounded_channel();
    let (release, released) = mpsc::channel();

    requests.send(1).await;
    let mut node = Node::new();
    node.spawn(archetype(move |section| {
        received.read(section, &())?;
        ticker.read(section, &())?;
        let value = read.read(section, &())?;
        enter.send(value).unwrap();
        released.recv_timeout(Duration::from_secs(60)).unwrap();
        Ok(true)
    }));

    while entered.recv().await == Some(0) {
        variable.store(1);
        release.send(()).unwrap();
    }
    requests.send(2).await;
    sleep(Duration::from_millis(20)).await;
    release.send(()).unwrap();
    assert_eq!(node.join().await.unwrap().commits, 1);
}
