//! The code samples of the book's chapters on bindings, resources and stepping, as runnable tests.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpcal_check::kit::RefinementTest;
use mpcal_runtime::host::Listener;
use mpcal_runtime::resource::{
    Client, Durable, Family, Input, MailboxConfig, Mailboxes, Output, Shared, input, output,
};
use mpcal_runtime::standard::{Countdown, ManualTimer};
use mpcal_runtime::value::{Atom, Set};
use mpcal_runtime::wal::WalConfig;
use mpcal_runtime::{Archetype, Node, NodeConfig, Outcome, Stepper};

use model::{
    Answer, Asked, Constants, Doubler, DoublerParameters, Giver, GiverParameters, Keeper,
    KeeperParameters, Link, LinkOverNetwork, Question, Sleeper, SleeperParameters, Told, Variables,
    sleeper,
};

mod model {
    mpcal_macros::mpcal!("fixtures/book/cookbook.tla");
}

impl Link for Mailboxes<i64, i64> {}
impl Asked for Input<Question> {}
impl Told for Output<Answer> {}

#[tokio::test]
async fn client_receives_the_answer_to_its_question() -> Result<(), Box<dyn Error>> {
    let constants = Arc::new(Constants::checked());
    let mut node = Node::new();
    let (sender, questions) = input(16);
    let (answers, receiver) = output(16);
    node.spawn(Doubler::new(
        0,
        &constants,
        DoublerParameters { questions, answers },
    )?);

    let client = Client::new(sender, receiver, |answer: &Answer| answer.key);
    let answer = client
        .call(7, Question { key: 7, number: 21 }, Duration::from_secs(5))
        .await?;
    assert_eq!(answer.double, 42);
    Ok(())
}

#[tokio::test]
async fn each_process_has_a_timer() -> Result<(), Box<dyn Error>> {
    let constants = Arc::new(Constants {
        nodes: Set::from([Atom::new("berlin"), Atom::new("oslo")]),
    });
    let awake = Shared::new(Set::new());
    let mut node = Node::new();
    let mut handles = Vec::new();
    for id in constants.nodes.iter() {
        let timeout = Family::from_iter([(id.clone(), Countdown::new(Duration::from_millis(20)))]);
        let parameters = SleeperParameters {
            timeout,
            awake: awake.clone(),
        };
        handles.push(node.spawn(Sleeper::new(id.clone(), &constants, parameters)?));
    }
    node.join().await?;
    assert_eq!(awake.load(), constants.nodes);
    for handle in handles {
        let state = handle.take().expect("the archetype has finished");
        assert_eq!(state.label, sleeper::Label::Done);
    }
    Ok(())
}

/// Runs the `Keeper` node from a TOML configuration file.
async fn run(file: &Path, constants: &Arc<Constants>) -> Result<(), Box<dyn Error>> {
    let config = NodeConfig::<i64>::load(file)?;
    let wal = config.open_log(&WalConfig::default())?;
    let network = config.durable(constants.identity(), &wal).await?;
    let total = Durable::new(&wal, "total", 0)?;

    let mut node = Node::new();
    node.stop_with(&wal);
    node.drain(&network, Duration::from_secs(10));
    node.spawn(Keeper::new(
        1,
        constants,
        KeeperParameters { network, total },
    )?);
    node.run().await?;
    Ok(())
}

/// Runs the `Giver` node, which sends numbers to the keeper.
async fn give(file: &Path, constants: &Arc<Constants>) -> Result<(), Box<dyn Error>> {
    let config = NodeConfig::<i64>::load(file)?;
    let wal = config.open_log(&WalConfig::default())?;
    let network = config.durable(constants.identity(), &wal).await?;
    let mut node = Node::new();
    // The keeper exits once it has received enough, so its last acknowledgements may never arrive.
    node.drain(&network, Duration::from_millis(500));
    node.spawn(Giver::new(
        2,
        constants,
        GiverParameters { network, left: 3 },
    )?);
    node.run().await?;
    Ok(())
}

#[tokio::test]
async fn nodes_run_from_configuration_files() -> Result<(), Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let listeners = [
        TcpListener::bind("127.0.0.1:0")?,
        TcpListener::bind("127.0.0.1:0")?,
    ];
    let mut files = Vec::new();
    for id in 1..=2 {
        let mut text = format!("local = [{id}]\nlog = \"node{id}.wal\"\n");
        for (index, listener) in (1..).zip(&listeners) {
            text += &format!(
                "[[mailbox]]\nindex = {index}\naddress = \"{}\"\n",
                listener.local_addr()?
            );
        }
        files.push(directory.path().join(format!("node{id}.toml")));
        fs::write(
            &files[id - 1],
            text + "[mailboxes]\ndelivery = \"durable\"\n",
        )?;
    }
    drop(listeners);
    let constants = Arc::new(Constants::checked());
    let (keeper, giver) = tokio::join!(run(&files[0], &constants), give(&files[1], &constants));
    keeper?;
    giver?;

    let config = NodeConfig::<i64>::load(&files[0])?;
    let wal = config.open_log(&WalConfig::default())?;
    assert_eq!(Durable::new(&wal, "total", 0)?.load(), 3);
    Ok(())
}

#[test]
fn mailboxes_refine_the_link_macro() {
    let address = |id: i64| SocketAddr::from(([10, 0, 0, id as u8], 7000));
    let addresses = BTreeMap::from([1, 2].map(|id| (id, address(id))));
    let open = move |id: i64| {
        let addresses = addresses.clone();
        async move {
            let listener = Listener::bind(addresses[&id]).await?;
            Mailboxes::<i64, i64>::open(Some(listener), [id], &addresses, &MailboxConfig::default())
        }
    };
    RefinementTest::<Variables, LinkOverNetwork>::new(Constants::checked()).check_nodes(open);
}

#[test]
fn sleeper_wakes_only_after_its_timeout() -> Result<(), Box<dyn Error>> {
    let constants = Arc::new(Constants::checked());
    let id = Atom::new("n1");

    let timer = ManualTimer::new();
    let awake = Shared::new(Set::new());
    let parameters = SleeperParameters {
        timeout: Family::from_iter([(id.clone(), timer.clone())]),
        awake: awake.clone(),
    };
    let mut stepper = Stepper::new(Sleeper::new(id.clone(), &constants, parameters)?);
    stepper.restore(sleeper::State {
        label: sleeper::Label::Wake,
    });
    assert_eq!(stepper.attempt(&[]), Outcome::Blocked);

    timer.fire();
    assert_eq!(stepper.attempt(&[]), Outcome::Taken);
    assert_eq!(awake.load(), Set::from([id]));
    Ok(())
}

/// Takes one step. Returns `false` if the archetype is blocked or has terminated.
fn step(stepper: &mut Stepper<impl Archetype>) -> Result<bool, Box<dyn Error>> {
    let mut path = Vec::new();
    loop {
        match stepper.attempt(&path) {
            Outcome::Taken => return Ok(true),
            Outcome::Failed(error) => return Err(error),
            // The state has changed, so earlier paths may be enabled now.
            Outcome::Conflict => path.clear(),
            Outcome::Blocked => {
                if !stepper.next_path(&mut path) {
                    return Ok(false);
                }
            }
        }
    }
}

#[test]
fn own_loop_drives_an_archetype() -> Result<(), Box<dyn Error>> {
    let constants = Arc::new(Constants::checked());
    let (sender, questions) = input(16);
    let (answers, receiver) = output(16);
    let parameters = DoublerParameters { questions, answers };
    let mut stepper = Stepper::new(Doubler::new(0, &constants, parameters)?);

    assert!(sender.try_send(Question { key: 7, number: 21 }).is_ok());
    while step(&mut stepper)? {}
    assert_eq!(receiver.try_receive(), Some(Answer { key: 7, double: 42 }));
    Ok(())
}
