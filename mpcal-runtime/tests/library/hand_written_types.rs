//! Tests of the stored values of types without a schema, after an edit of the type.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;
use std::io;

use mpcal_runtime::MappingMacro;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::{Data, Eval, Value};
use mpcal_runtime::wal::{Wal, WalConfig};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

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
