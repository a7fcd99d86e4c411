//! Opaque values by themselves: their order, their encodings, and their storage in the write-ahead log.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt::Debug;
use std::io;
use std::path::Path;

use mpcal_runtime::MappingMacro;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::opaque::{MessagePack, OpaqueSet, readable};
use mpcal_runtime::value::{Atom, Bytes, Data, Function, Opaque, Seq, Set, Value};
use mpcal_runtime::wal::{Wal, WalConfig};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use uuid::Uuid;

use crate::opaque::model::{Constants, Request, Values, ValuesOrNoValue};
use crate::opaque::put;

enum Things {}

impl<T: Serialize + DeserializeOwned> OpaqueSet<T> for Things {
    const NAME: &'static str = "Things";
    type Codec = MessagePack;
}

type Thing<T> = Opaque<T, Things>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
enum Shape {
    Point,
    Circle {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        radius: Option<f64>,
    },
}

#[derive(Debug, Serialize, Deserialize)]
enum Nested {
    Leaf,
    Node(Box<Nested>),
}

/// Opens the variable of the log in `directory`, which is stored as `initial` if it is new, and returns its value.
async fn reopen<T: Data>(
    directory: &Path,
    initial: T,
    prepare: impl FnOnce(&Wal),
) -> io::Result<T> {
    let wal = Wal::open(directory.join("node.wal"), &WalConfig::default())?;
    prepare(&wal);
    let value = Durable::new(&wal, "variable", initial).map(|variable| variable.load());
    wal.close().await?;
    value
}

/// Commits `value` to the variable of a new log in `directory`.
async fn store<T: Data>(directory: &Path, initial: T, value: T) {
    let wal = Wal::open(directory.join("node.wal"), &WalConfig::default()).unwrap();
    let mut variable = Durable::new(&wal, "variable", initial).unwrap();
    commit(|section| variable.write(section, &(), value.clone()))
        .await
        .unwrap();
    wal.close().await.unwrap();
}

/// Stores `contents`, and reads it back as the same type and after the type around it has changed.
async fn survives_the_log<
    T: Clone + Debug + PartialEq + Serialize + DeserializeOwned + Send + Sync + 'static,
>(
    contents: T,
) {
    let directory = tempfile::tempdir().unwrap();
    let thing = Thing::new(contents.clone());
    store(directory.path(), Seq::new(), Seq::from([thing.clone()])).await;
    let same = reopen(directory.path(), Seq::<Thing<T>>::new(), |_| {})
        .await
        .unwrap();
    assert_eq!(**same.at(1).unwrap(), contents);
    let converted = reopen(directory.path(), Function::<i64, Thing<T>>::new(), |_| {})
        .await
        .unwrap();
    assert_eq!(converted.at(&1), Ok(&thing));
}

#[tokio::test]
async fn every_serde_form_survives_the_log_and_a_change_of_schema() {
    survives_the_log(u64::MAX).await;
    survives_the_log("text".to_owned()).await;
    survives_the_log(Uuid::from_u128(u128::MAX - 1)).await;
    survives_the_log(vec![
        Shape::Point,
        Shape::Circle { radius: None },
        Shape::Circle { radius: Some(0.5) },
    ])
    .await;
    survives_the_log(BTreeMap::from([((1u8, 2u8), Ok::<_, String>(()))])).await;
    survives_the_log(json!({ "any": [null, 1.5] })).await;
}

#[tokio::test]
async fn stored_bytes_stay_compact_and_can_gain_a_placeholder() {
    let directory = tempfile::tempdir().unwrap();
    let value = Values::new((0..=255).cycle().take(1000).collect());
    store(directory.path(), Values::new(Bytes::new()), value.clone()).await;
    let log = std::fs::read(directory.path().join("node.wal")).unwrap();
    assert!(log.windows(1000).any(|window| *window == **value));
    let optional = reopen(directory.path(), ValuesOrNoValue::NoValue, |_| {})
        .await
        .unwrap();
    assert_eq!(optional, ValuesOrNoValue::Some(value));
}

#[tokio::test]
async fn a_stored_struct_can_gain_a_field_with_a_default_but_not_become_another_type() {
    #[derive(Debug, Serialize, Deserialize)]
    struct Old {
        item: String,
    }
    #[derive(Debug, Default, Serialize, Deserialize)]
    struct New {
        #[serde(default)]
        count: u32,
        item: String,
    }
    let directory = tempfile::tempdir().unwrap();
    let old = |item: &str| {
        Thing::new(Old {
            item: item.to_owned(),
        })
    };
    store(directory.path(), old(""), old("tea")).await;
    let new = reopen(directory.path(), Thing::new(New::default()), |_| {})
        .await
        .unwrap();
    assert_eq!((&*new.item, new.count), ("tea", 0));

    let error = reopen(directory.path(), Thing::new(0u64), |_| {})
        .await
        .unwrap_err();
    assert!(
        error
            .to_string()
            .contains("it holds a value of another type"),
        "{error}"
    );
    let migrate = |wal: &Wal| {
        wal.migrate("variable", 1, |old: Thing<Old>| {
            Ok(Thing::new(old.item.len() as u64))
        })
        .unwrap()
    };
    assert_eq!(
        *reopen(directory.path(), Thing::new(0u64), migrate)
            .await
            .unwrap(),
        3
    );
}

#[test]
fn typed_and_dynamic_values_have_the_same_order() {
    let real = ["", "a", "a\0", "b", "\u{ff}"].map(|text| Values::new(text.into()));
    let elements = real.into_iter().chain(
        Constants::checked()
            .values
            .iter()
            .cloned()
            .collect::<Vec<_>>(),
    );
    let all: Vec<_> = elements
        .map(ValuesOrNoValue::Some)
        .chain([ValuesOrNoValue::NoValue])
        .collect();
    for a in &all {
        assert_eq!(ValuesOrNoValue::from_value(&a.to_value()).as_ref(), Ok(a));
        for b in &all {
            assert_eq!(a.cmp(b), a.to_value().cmp(&b.to_value()), "{a:?} {b:?}");
        }
    }
}

#[test]
fn samples_have_stand_ins() {
    assert_eq!(*Values::sample("v1"), "v1");
    assert_ne!(Values::sample("v1"), Values::new("v1".into()));
    assert_eq!(
        (*Thing::<u64>::sample("n12"), *Thing::<Uuid>::sample("k2")),
        (12, Uuid::from_u128(2))
    );
    assert_eq!(Constants::checked().first_order.item, "");
    assert_eq!(Thing::<std::num::NonZeroU8>::sample("a").try_value(), None);
}

#[test]
fn a_value_is_kept_or_refused_but_never_changed() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(untagged)]
    enum Amount {
        Pieces(u32),
        Returned(u32),
        Grams(u64),
        Scanned(std::net::IpAddr),
    }

    for amount in [Amount::Returned(5), Amount::Grams(500)] {
        let error = Thing::try_new(vec![Box::new(amount)]).unwrap_err();
        assert!(error.0.contains("read back as another value"), "{error}");
    }
    assert!(std::panic::catch_unwind(|| drop(Thing::new(Amount::Returned(5)))).is_err());

    let cleared = Thing::new(Some(None::<u8>));
    assert_eq!(*cleared, Some(None));
    assert_ne!(cleared, Thing::new(None));
    assert_eq!(Thing::from_value(&cleared.to_value()), Ok(cleared));
    assert_eq!(*Thing::new(Some(json!(null))), Some(json!(null)));

    let scanned = || Amount::Scanned([127, 0, 0, 1].into());
    assert_eq!(*Thing::new(scanned()), scanned());

    let table: HashSet<u8> = (0..50).collect();
    assert!(Thing::try_new((Amount::Pieces(500), table, Uuid::from_u128(7))).is_ok());
}

#[test]
fn invalid_values_are_errors() {
    let nested = |depth| (0..depth).fold(Nested::Leaf, |inner, _| Nested::Node(Box::new(inner)));
    assert!(Thing::try_new(nested(64)).is_ok() && Thing::try_new(nested(65)).is_err());
    let deep = format!("~Things:m{}a44c656166", "81a44e6f6465".repeat(50_000));
    for name in [
        &*deep,
        "~Things:mc1",
        "~Things:m0",
        "~Things:x00",
        "~Other:ma44c656166",
        "~",
    ] {
        assert!(
            Thing::<Nested>::from_value(&Atom::new(name).to_value()).is_err(),
            "{name:.40}"
        );
    }
    assert!(Thing::<Nested>::from_value(&Value::Int(1)).is_err());
}

#[test]
fn json_has_the_rust_values() {
    let request = put(1, "hello");
    let key = json!(Uuid::from_u128(1).to_string());
    let order = json!({ "item": "item 1", "price": 1.5 });
    let json = json!({ "key": key, "order": order, "value": { "Some": "hello" } });
    assert_eq!(serde_json::to_value(&request).unwrap(), json);
    assert_eq!(serde_json::from_value::<Request>(json).unwrap(), request);
    assert_eq!(
        serde_json::to_value(Values::new(vec![0xff, 0].into())).unwrap(),
        json!([255, 0])
    );

    let dynamic = readable::with(|| request.to_value());
    let fields = ["key", "order", "value"]
        .map(|name| readable::unwrap::<serde_json::Value>(dynamic.field(name).unwrap()));
    assert_eq!(
        fields,
        [Some(key.clone()), Some(order.clone()), Some(json!("hello"))]
    );
    let [key, order, value] =
        [key, order, json!([104, 101, 108, 108, 111])].map(|json| readable::wrap(&json).unwrap());
    assert_eq!(
        Request::from_value(&Value::record([
            ("key", key),
            ("order", order),
            ("value", value)
        ])),
        Ok(request)
    );
}

#[test]
fn equal_hash_tables_are_equal() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Tagged {
        Counts(HashMap<String, u8>),
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Basket {
        nested: Vec<HashMap<(u8, u8), HashSet<String>>>,
        tagged: Tagged,
        cleared: Option<Option<u8>>,
        #[serde(flatten)]
        rest: HashMap<String, u8>,
    }

    let counts = || {
        (0..20)
            .map(|n| (n.to_string(), n))
            .collect::<HashMap<_, _>>()
    };
    for cleared in [None, Some(None)] {
        let basket = || Basket {
            nested: vec![
                (0..9)
                    .map(|n| ((n, n), counts().into_keys().collect()))
                    .collect(),
            ],
            tagged: Tagged::Counts(counts()),
            cleared,
            rest: counts(),
        };
        assert_eq!(Thing::new(basket()), Thing::new(basket()));
        assert_eq!(*Thing::new(basket()), basket());
    }

    let sorted: BTreeMap<_, _> = counts().into_iter().collect();
    assert_eq!(
        Thing::new(counts()).to_value(),
        Thing::new(sorted).to_value()
    );
    assert_ne!(Thing::new(vec![1, 2]), Thing::new(vec![2, 1]));
}

#[test]
fn a_hash_table_that_hides_its_type_is_refused() {
    #[derive(Debug, Deserialize)]
    struct Hidden(HashSet<u8>);

    impl Serialize for Hidden {
        fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            Vec::from_iter(&self.0).serialize(serializer)
        }
    }

    let error = Thing::try_new(Hidden((0..50).collect())).unwrap_err();
    assert!(error.0.contains("several encodings"), "{error}");
}

#[test]
fn a_decoded_value_equals_the_same_new_one_or_is_refused() {
    #[derive(Debug, Serialize, Deserialize)]
    struct Parcel {
        #[serde(alias = "volume")]
        size: u8,
        #[serde(default)]
        weight: u8,
        #[serde(default, skip_serializing)]
        #[allow(dead_code, reason = "the field is only discarded")]
        note: String,
    }

    let parcel = || Parcel {
        size: 1,
        weight: 0,
        note: String::new(),
    };
    for old in [json!({"size": 1}), json!({"volume": 1, "note": "fragile"})] {
        let read = Thing::from_value(&Thing::new(old).to_value());
        assert_eq!(read, Ok(Thing::new(parcel())));
    }

    let newer = Thing::new(json!({"kind": "Point", "size": 1})).to_value();
    let plain = Thing::<Parcel>::from_value(&newer).unwrap_err();
    assert!(plain.0.contains("`kind` would be lost"), "{plain}");
    let tagged = Thing::<Shape>::from_value(&newer).unwrap_err();
    assert!(tagged.0.contains("`size` would be lost"), "{tagged}");
}

#[tokio::test]
async fn a_stored_field_that_the_type_lacks_refuses_the_start() {
    #[derive(Debug, Serialize, Deserialize)]
    struct Renamed {
        voucher: Option<String>,
    }

    let directory = tempfile::tempdir().unwrap();
    let stored = Seq::from([Thing::new(json!({"coupon": "FREE"}))]);
    store(directory.path(), Seq::new(), stored.clone()).await;

    let error = reopen(directory.path(), Seq::<Thing<Renamed>>::new(), |_| {}).await;
    let error = error.unwrap_err().to_string();
    assert!(error.contains("`coupon` would be lost"), "{error}");
    assert_eq!(
        reopen(directory.path(), Seq::new(), |_| {}).await.unwrap(),
        stored
    );
}

#[tokio::test]
async fn stored_encodings_of_one_value_merge_without_loss() {
    type Stored<T> = (Set<Thing<T>>, Function<Thing<T>, i64>);

    // A list has the encoding that an unsorted hash set had.
    let list = |items: [u8; 3]| Thing::new(items.to_vec());
    let directory = tempfile::tempdir().unwrap();
    let wal = Wal::open(directory.path().join("node.wal"), &WalConfig::default()).unwrap();
    let mut variable = Durable::new(&wal, "variable", Stored::default()).unwrap();
    let receipts = Function::from_iter([(list([2, 1, 3]), 1), (list([3, 2, 1]), 2)]);
    let others = || (10..30).map(|n| list([n, n + 1, n + 2]));
    for element in [list([3, 2, 1]), list([2, 1, 3])] {
        let value = (others().chain([element]).collect(), receipts.clone());
        commit(|section| variable.write(section, &(), value.clone()))
            .await
            .unwrap();
    }
    wal.close().await.unwrap();
    drop((variable, wal));

    let key = Thing::new(HashSet::from([1_u8, 2, 3]));
    for _ in 0..2 {
        let reopened = reopen(directory.path(), Stored::default(), |_| {}).await;
        let (seen, receipts) = reopened.unwrap();
        assert!(seen.contains(&key) && seen.len() == 21);
        assert_eq!((receipts.get(&key), receipts.len()), (Some(&1), 2));
    }
}
