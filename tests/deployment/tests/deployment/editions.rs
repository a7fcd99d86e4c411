//! The switch from edition 1 to edition 2: stored data opens, and nodes of both editions exchange messages.

use anyhow::Result;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::deploy::Cluster;
use mpcal_runtime::resource::{Durable, MailboxConfig, Mailboxes};
use mpcal_runtime::value::{Atom, Data, Function, Set, Str};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Identity, MappingMacro};
use tokio::time::timeout;

use crate::upgrades::{book, listener, receive, send};
use crate::wiring::LIMIT;

mod old {
    mpcal_runtime::include_model!("tickets");
}

mod new {
    include!(concat!(env!("OUT_DIR"), "/tickets_next.rs"));
}

fn requests() -> [new::Request; 3] {
    let take = |seat| new::Request::Take {
        name: "carol".into(),
        seat,
    };
    [take(Some(7)), take(None), new::Request::Clear]
}

fn in_first_edition<Old: Data>(value: &impl Data) -> Old {
    Old::from_value(&value.to_value()).unwrap()
}

/// Stores `value` with the type `Old`, and asserts that it is loaded in place of `initial`.
async fn assert_loads<Old: Data, New: Data>(initial: New, value: New) {
    let directory = tempfile::tempdir().unwrap();
    let open = || Wal::open(directory.path().join("wal"), &WalConfig::default()).unwrap();

    let wal = open();
    let mut variable = Durable::new(&wal, "x", in_first_edition::<Old>(&initial)).unwrap();
    commit(|section| variable.write(section, &(), in_first_edition(&value)))
        .await
        .unwrap();
    drop(variable);
    wal.close().await.unwrap();

    assert_eq!(Durable::new(&open(), "x", initial).unwrap().load(), value);
}

#[tokio::test]
async fn stored_values_open_in_edition_2() {
    assert_loads::<old::IntOrNil, _>(None, Some(7)).await;
    assert_loads::<old::IntOrNil, _>(Some(7), None).await;

    let [take, _, clear] = requests();
    assert_loads::<old::Order, _>(take.clone(), clear.clone()).await;
    assert_loads::<old::Order, _>(clear, take).await;

    let seats = Function::from_iter([(Str::from("carol"), Some(7)), ("dave".into(), None)]);
    assert_loads::<Function<old::IntOrStr, old::IntOrNil>, _>(Function::new(), seats).await;
}

#[test]
fn a_placeholder_sorts_by_name_among_model_values() {
    let agent = |name| new::AtomOrNull::from(Some(Atom::new(name)));
    let null = new::AtomOrNull::from(None);
    assert!(agent("Ann") < null && null < agent("web"));
    assert_eq!(null.to_value(), Atom::new("Null").to_value());
}

/// Sends each of `messages` in both directions between a node of each edition.
async fn assert_exchanges<Old: Data, New: Data>(messages: &[New]) {
    let config = |model| MailboxConfig {
        model,
        ..MailboxConfig::default()
    };
    let (old_listener, old_address) = listener().await;
    let (new_listener, new_address) = listener().await;
    let old = Mailboxes::<i64, Old>::builder(&config(Identity::new(old::MODEL_HASH, &())))
        .model_name("Tickets")
        .listener(old_listener)
        .local([0])
        .peers(&book([1], new_address))
        .open()
        .unwrap();
    let new = Mailboxes::<i64, New>::builder(&config(Identity::new(new::MODEL_HASH, &())))
        .model_name("Tickets")
        .accept_other_versions(true)
        .listener(new_listener)
        .local([1])
        .peers(&book([0], old_address))
        .open()
        .unwrap();

    for message in messages {
        send(&old, 1, in_first_edition(message)).await;
        assert_eq!(receive(&new, 1).await, *message);

        send(&new, 0, message.clone()).await;
        assert_eq!(receive(&old, 0).await.to_value(), message.to_value());
    }
}

#[tokio::test]
async fn nodes_of_both_editions_exchange_messages() {
    assert_ne!(old::MODEL_HASH, new::MODEL_HASH);
    assert_exchanges::<old::Order, _>(&requests()).await;
    assert_exchanges::<old::IntOrNil, _>(&[Some(7), None]).await;
}

#[tokio::test]
async fn a_cluster_with_a_retyped_constant_switches_node_by_node() -> Result<()> {
    let take = |name: &str, seat| new::Request::Take {
        name: name.into(),
        seat,
    };
    let agent_id = Atom::new("web");
    let data = tempfile::tempdir()?;
    let layout = old::deployment().loopback(0)?.data(data.path());
    let mut running = old::deployment().start_all(&layout).await?;

    let agent: old::AgentHandle = running.process(agent_id.to_value())?;
    let office: old::OfficeHandle = running.process(0)?;
    agent
        .orders()?
        .send(in_first_edition(&take("carol", None)))
        .await;
    timeout(LIMIT, office.sold()?.wait_for(|seats| seats.len() == 1)).await?;

    // `Agents` has another encoding, so `accept_other_versions` would not do.
    let constants = new::Constants::checked();
    assert_ne!(
        constants.identity().constants,
        layout.constants.identity().constants
    );
    let mut cluster = Cluster::new(constants, running.cluster().nodes.clone()).data(data.path());
    cluster.settings.mailboxes.compatible.push(old::MODEL_HASH);

    // The old agent keeps this order until the new office has started.
    running.take("office")?.shut_down().await?;
    agent
        .orders()?
        .send(in_first_edition(&take("dave", Some(7))))
        .await;
    let office_node = new::deployment().start(&cluster, "office").await?;
    let office: new::OfficeHandle = office_node.process(0)?;
    let seats = office.sold()?;
    timeout(LIMIT, seats.wait_for(|seats| seats.len() == 2)).await?;

    running.shut_down().await?;
    let agent_node = new::deployment()
        .start(&cluster, cluster.node_of(agent_id.clone())?)
        .await?;
    let agent: new::AgentHandle = agent_node.process(agent_id)?;
    agent.orders()?.send(take("erin", Some(8))).await;
    timeout(LIMIT, seats.wait_for(|seats| seats.len() == 3)).await?;

    assert_eq!(seats.load(), Set::from([None, Some(7), Some(8)]));
    agent_node.shut_down().await?;
    office_node.shut_down().await?;
    Ok(())
}
