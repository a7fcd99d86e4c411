//! The switch from edition 1 to edition 2: stored data opens, and nodes of both editions exchange messages.

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{Durable, MailboxConfig, Mailboxes};
use mpcal_runtime::value::{Data, Function, Str};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::MappingMacro;

use crate::upgrades::{book, listener, receive, send};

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

/// Sends each of `messages` in both directions between a node of each edition.
async fn assert_exchanges<Old: Data, New: Data>(messages: &[New]) {
    let config = |model| MailboxConfig {
        model,
        ..MailboxConfig::default()
    };
    let (old_listener, old_address) = listener().await;
    let (new_listener, new_address) = listener().await;
    let old = Mailboxes::<i64, Old>::builder(&config(old::Constants {}.identity()))
        .model_name("Tickets")
        .listener(old_listener)
        .local([0])
        .peers(&book([1], new_address))
        .open()
        .unwrap();
    let new = Mailboxes::<i64, New>::builder(&config(new::Constants {}.identity()))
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
