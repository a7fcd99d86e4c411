//! Demotions while appliers lag. A simulation runs `apply` at once, so these tests pause the applier's task instead.

use std::pin::pin;

use serde::{Deserialize, Serialize};

use super::*;
use crate::ledger::Notice;
use crate::model::{Order, REMOVE};
use crate::parts::applied_file::EntryId;
use crate::parts::signal;

#[path = "../../tests/replicas/machine.rs"]
mod machine;

#[derive(Default, Serialize, Deserialize)]
struct Empty;

impl StateMachine for Empty {
    type Command = ();
    type Output = ();

    fn apply(&mut self, (): ()) {}
}

/// Starts one of three founders, and returns it with a switch that pauses its applier.
async fn start(id: u64) -> Result<(Replica<Empty>, signal::Sender<bool>)> {
    let founders = (1..=3).map(|id| (id, format!("10.0.0.1:700{id}")));
    let node = Node::start(Config::member(id, id.to_string(), founders)).await?;
    let mut running = node.running.lock().await;
    let running = running.as_mut().unwrap();

    let backend = MemoryBackend::new();
    let state = backend.state.clone();
    let group = running.open_group(DEFAULT_GROUP).await?;
    let applier = Applier::open(&group, backend).await?;
    let server = running.start_server(&group, &[1, 2, 3], EntryId::default())?;

    let (pause, mut switch) = signal::channel(false);
    running.spawn(&group, async move {
        let mut applying = pin!(applier.run(server.updates, EntryId::default()));
        loop {
            let is_paused = *switch.borrow_and_update();
            tokio::select! {
                biased;
                changed = switch.changed() => changed.map_err(Error::failed)?,
                result = &mut applying, if !is_paused => return result,
            }
        }
    });

    let replica = Replica {
        node: node.clone(),
        group,
        state,
        requests: server.requests,
        orders: server.orders,
    };
    Ok((replica, pause))
}

/// Demotes node 3 while node 2 has not applied the notice. Node 1 orders the removal when `leader` has taken over.
async fn demote_under(leader: u64) -> Result<()> {
    let (one, pause_one) = start(1).await?;
    let (two, pause_two) = start(2).await?;
    let (three, _pause_three) = start(3).await?;
    for id in [3, 2, 1] {
        one.transfer_leadership(id).await?;
    }
    two.propose(()).await?;

    pause_two.send_replace(true);
    let base = one.group.configuration.load().index;
    one.group.control.post(Notice::Demote { id: 3, base });
    one.group
        .progressed(|now| !now.membership.demotions.is_empty())
        .await;
    one.transfer_leadership(leader).await?;
    one.propose(()).await?;

    // Neither peer adds node 3 again, so it times out and greets both.
    pause_one.send_replace(true);
    let removal = Order {
        operation: REMOVE,
        server: 3,
        details: "".into(),
        base,
    };
    one.orders.send(removal).await;
    host::sleep(4 * one.group.settings.election_timeout).await;
    three.group.check_running()?;
    assert_eq!(two.group.settled.load().voters.contains(&3), leader == 3);

    pause_one.send_replace(false);
    pause_two.send_replace(false);
    three.demote(3).await?;
    three.propose(()).await
}

#[test]
fn a_lagging_follower_does_not_stop_a_demoted_node() {
    machine::simulate(|| demote_under(1));
}

#[test]
fn a_lagging_new_leader_does_not_stop_a_demoted_node() {
    machine::simulate(|| demote_under(2));
}

#[test]
fn a_node_that_takes_over_during_its_demotion_does_not_remove_itself() {
    machine::simulate(|| demote_under(3));
}
