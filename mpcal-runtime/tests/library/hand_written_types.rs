//! Tests of the stored values of types without a schema, after an edit of the type.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;
use std::io;

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{Durable, ReplicatedConfig, ReplicatedSet};
use mpcal_runtime::value::{Data, Eval, Value};
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Abort, Archetype, MappingMacro, Outcome, Section, Stepper, atomically};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

/// Defines types with the traits that `Data` requires.
macro_rules! types {
    ($($item:item)*) => {$(
        #[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        $item
    )*};
}

types! {
    struct Plain<T>(T);
    struct Account { debit: u32, credit: u32 }
    struct Swapped { credit: u32, debit: u32 }
    struct Signed { debit: i32, credit: u32 }
    struct Renamed { #[serde(alias = "debit")] owed: u64, credit: u32 }
    enum State { #[default] Open, Merged(Vec<State>), Closed }
    enum Inserted { #[default] Open, Merged(Vec<Inserted>), Frozen, Closed }
    enum Appended { #[default] Open, Merged(Vec<Appended>), Closed, Frozen }
}

impl<T> Data for Plain<T>
where
    T: Clone + Debug + Ord + Hash + Serialize + DeserializeOwned + Send + Sync + 'static,
{
    fn to_value(&self) -> Value {
        Value::Str(format!("{self:?}").into())
    }

    fn from_value(_: &Value) -> Eval<Self> {
        unimplemented!("the log converts no value without a schema")
    }
}

/// Stores the default value of `Old`, and opens it as a `New`.
async fn reopen<Old: Default, New: Default>() -> io::Result<()>
where
    Plain<Old>: Data,
    Plain<New>: Data,
{
    let directory = tempfile::tempdir()?;
    let path = directory.path().join("node.wal");
    let wal = Wal::open(&path, &WalConfig::default())?;
    let mut stored = Durable::new(&wal, "value", Plain::<Old>::default())?;
    let written = commit(|section| stored.write(section, &(), Plain::default()));
    written.await.unwrap();
    wal.close().await?;
    drop((stored, wal));

    let wal = Wal::open(&path, &WalConfig::default())?;
    let opened = Durable::new(&wal, "value", Plain::<New>::default()).map(drop);
    wal.close().await?;
    opened
}

#[tokio::test]
async fn an_edit_that_would_misread_the_bytes_is_refused() {
    for (opened, reason) in [
        (reopen::<Account, Swapped>().await, "`debit` has moved"),
        (reopen::<Account, Signed>().await, "in `debit`, `Unsigned`"),
        (reopen::<State, Inserted>().await, "`Closed` has moved"),
        (
            reopen::<BTreeMap<String, Account>, BTreeMap<String, Swapped>>().await,
            "`debit` has moved",
        ),
    ] {
        let error = opened.unwrap_err().to_string();
        assert!(error.contains(reason), "{error}");
    }
}

#[tokio::test]
async fn an_edit_that_keeps_the_encoding_is_accepted() {
    reopen::<Account, Renamed>().await.unwrap();
    reopen::<State, Appended>().await.unwrap();
}

#[tokio::test]
async fn a_replicated_variable_is_not_misread() -> io::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let addresses = BTreeMap::from([(0_i64, listener.local_addr()?)]);
    let set = ReplicatedSet::open(0, listener, &addresses, &ReplicatedConfig::default())?;

    let mut old = set.variable("account", Plain::<Account>::default());
    let written = atomically(|section| old.write(section, &(), Plain::default()));
    written.await.unwrap();

    let mut renamed = set.variable("account", Plain::<Renamed>::default());
    let read = atomically(|section| renamed.read(section, &())).await;
    assert!(read.is_ok(), "{read:?}");

    let mut swapped = set.variable("account", Plain::<Swapped>::default());
    let read = atomically(|section| swapped.read(section, &())).await;
    assert!(
        format!("{read:?}").contains("`debit` has moved"),
        "{read:?}"
    );
    Ok(())
}

/// An archetype whose step replaces its state with the second field.
struct Replacer<S>(S, S);

impl<S: Data> Archetype for Replacer<S> {
    type State = S;

    fn name(&self) -> &'static str {
        "Replacer"
    }

    fn process(&self) -> Value {
        Value::Int(1)
    }

    fn label_of(_: &S) -> &'static str {
        "replace"
    }

    fn is_done(&self) -> bool {
        false
    }

    fn state(&self) -> &S {
        &self.0
    }

    fn state_mut(&mut self) -> &mut S {
        &mut self.0
    }

    fn is_local(&self) -> bool {
        false
    }

    fn step(&mut self, _: &mut Section) -> Result<(), Abort> {
        self.0 = self.1.clone();
        Ok(())
    }
}

#[tokio::test]
async fn the_state_of_an_archetype_is_not_misread() -> io::Result<()> {
    let directory = tempfile::tempdir()?;
    let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default())?;
    let next = Plain(Account {
        debit: 1,
        credit: 2,
    });
    let mut old = Stepper::durable(Replacer(Plain::default(), next), &wal, "process")?;
    assert_eq!(old.attempt(&[]), Outcome::Taken);
    drop(old);

    let edited = Replacer(Plain::<Swapped>::default(), Plain::default());
    let refusal = Stepper::durable(edited, &wal, "process").err().unwrap();
    assert!(
        refusal.to_string().contains("`debit` has moved"),
        "{refusal}"
    );
    wal.close().await
}
