//! Tests that a standby's values equal those that recovery decodes.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::Mutex;

use super::*;
use crate::value::opaque::{Opaque, OpaqueSet, Raw};
use crate::value::{Data, Function, Str};

type Table = Function<i64, Seq<i64>>;

const NAME: &str = "mpcal.shard-2.Store(\"a\").table";

fn standby_of(store: &Arc<LogStore>, decoder: Option<Decoder>) -> Standby {
    let mut types = ProgramTypes::default();
    types.decoders.add("Store(_).table", &|| decoder.clone());
    Standby::new(store.clone(), Arc::new(types))
}

/// Claims the log, and opens it with the values of `standby`. Also returns the standby's value of [`NAME`].
async fn take_over<T: Data>(
    store: &Arc<LogStore>,
    standby: &mut Standby,
    config: &WalConfig,
) -> (Wal, Option<T>) {
    let tenure = claim(store).await;
    if store.summary().version.is_none() {
        tenure.create_log(None, config).await.unwrap();
    }

    let decoded = standby.take().await;
    let value = decoded.get(NAME).cloned();
    let wal = open_log(&tenure, config, decoded).await.unwrap();
    wal.set_paused(false);
    (wal, value)
}

async fn write<T: Data>(variable: &mut Durable<T>, value: &T) {
    commit(|section| variable.write(section, &(), value.clone()))
        .await
        .unwrap();
}

#[tokio::test]
async fn a_standby_follows_edits_compactions_and_failovers() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let config = WalConfig::default().with_compact_at(2_000);
    let mut standbys = [(); 2].map(|()| standby_of(&store, Decoder::of(Table::new())));
    let mut random = fastrand::Rng::with_seed(1);
    let mut expected = Table::new();

    for epoch in 0..20 {
        let leader = &mut standbys[random.usize(..2)];
        let (wal, decoded) = take_over::<Table>(&store, leader, &config).await;
        let mut table = Durable::new(&wal, NAME, Table::new()).unwrap();
        assert!(epoch == 0 || decoded.as_ref() == Some(&expected));
        assert_eq!(table.load(), expected);

        for _ in 0..random.usize(1..60) {
            expected = table.load();
            let key = random.i64(0..30);
            let mut items = expected.get(&key).cloned().unwrap_or_default();
            items.push(random.i64(..));
            expected.insert(key, items);
            write(&mut table, &expected).await;

            match random.usize(..12) {
                0 => wal.compact().await.unwrap(),
                1..4 => wal.sync().await.unwrap(),
                4..9 => standbys[random.usize(..2)].catch_up().await,
                _ => {}
            }
        }

        wal.close().await.unwrap();
        append_incomplete_batch(&store);
        standbys[0].catch_up().await;
    }
}

/// A group whose follower catches up after each command.
struct Followed(Alone, Arc<Mutex<Standby>>);

impl LogGroup for Followed {
    fn propose(&self, command: Vec<u8>) -> Boxed<io::Result<bool>> {
        let (applied, standby) = (self.0.propose(command), self.1.clone());
        Box::pin(async move {
            standby.lock().await.catch_up().await;
            applied.await
        })
    }

    fn read_barrier(&self) -> Boxed<io::Result<()>> {
        self.0.read_barrier()
    }
}

/// Claims the log, and opens it. `follower` stays current, so it skips the snapshots of compactions.
async fn lead_with(store: &Arc<LogStore>, follower: &Arc<Mutex<Standby>>) -> Wal {
    let config = WalConfig::default();
    let group = Arc::new(Followed(Alone(store.clone()), follower.clone()));
    let tenure = Tenure::claim(group, store.clone(), store.summary().epoch, 1);
    let tenure = tenure.await.unwrap();
    if store.summary().version.is_none() {
        tenure.create_log(None, &config).await.unwrap();
    }

    let wal = open_log(&tenure, &config, Default::default());
    let wal = wal.await.unwrap();
    wal.set_paused(false);
    wal
}

#[tokio::test]
async fn a_current_standby_decodes_neither_a_snapshot_nor_anything_at_a_takeover() {
    static DELTA_COUNT: AtomicUsize = AtomicUsize::new(0);
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let config = WalConfig::default();
    let counter = Decoder::of_deltas::<()>(|_, _| {
        DELTA_COUNT.fetch_add(1, Ordering::Relaxed);
        Some(())
    });
    let standby = Arc::new(Mutex::new(standby_of(&store, Some(counter))));

    let wal = lead_with(&store, &standby).await;
    write(&mut Durable::new(&wal, NAME, 0).unwrap(), &1_i64).await;
    wal.sync().await.unwrap();
    assert_eq!(DELTA_COUNT.load(Ordering::Relaxed), 1);

    wal.compact().await.unwrap();
    take_over::<i64>(&store, &mut *standby.lock().await, &config).await;
    assert_eq!(DELTA_COUNT.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn recovery_takes_the_standbys_value_with_its_sharing() {
    enum Blobs {}
    impl OpaqueSet<bytes::Bytes> for Blobs {
        const NAME: &'static str = "Blobs";
        type Codec = Raw;
    }
    type Stored = Seq<Opaque<bytes::Bytes, Blobs>>;

    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let config = WalConfig::default();
    let mut standby = standby_of(&store, Decoder::of(Stored::new()));

    let (wal, _) = take_over::<Stored>(&store, &mut standby, &config).await;
    let mut blobs = Durable::new(&wal, NAME, Stored::new()).unwrap();
    for _ in 0..2 {
        let mut value = blobs.load();
        value.push(Opaque::new("the same".into()));
        write(&mut blobs, &value).await;
        wal.sync().await.unwrap();
        standby.catch_up().await;
    }

    let (wal, decoded) = take_over::<Stored>(&store, &mut standby, &config).await;
    let recovered = Durable::new(&wal, NAME, Stored::new()).unwrap().load();
    let decoded = decoded.unwrap();
    let addresses = Vec::from_iter(decoded.iter().chain(recovered.iter()).map(|it| it.as_ptr()));
    assert_eq!(addresses, [addresses[0]; 4]);
}

#[tokio::test]
async fn a_value_of_another_type_is_migrated_although_the_standby_has_decoded_it() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let config = WalConfig::default();
    let mut standby = standby_of(&store, Decoder::of(0_i64));

    let (wal, _) = take_over::<i64>(&store, &mut standby, &config).await;
    write(
        &mut Durable::new(&wal, NAME, Str::from("")).unwrap(),
        &"abc".into(),
    )
    .await;
    wal.close().await.unwrap();

    let (wal, _) = take_over::<i64>(&store, &mut standby, &config).await;
    wal.migrate(NAME, 1, |text: Str| Ok(text.len() as i64))
        .unwrap();
    assert_eq!(Durable::new(&wal, NAME, 0_i64).unwrap().load(), 3);
    wal.close().await.unwrap();

    let (wal, decoded) = take_over::<i64>(&store, &mut standby, &config).await;
    wal.migrate(NAME, 1, |text: Str| Ok(text.len() as i64))
        .unwrap();
    wal.migrate(NAME, 2, |count: i64| Ok(count * 100)).unwrap();
    assert_eq!(decoded, Some(3));
    assert_eq!(Durable::new(&wal, NAME, 0_i64).unwrap().load(), 300);
}

#[tokio::test]
async fn a_standby_gets_a_conversion_that_a_compaction_stores() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let config = WalConfig::default();
    let follower = Arc::new(Mutex::new(standby_of(&store, Decoder::of(0_i64))));
    let to_cents = |wal: &Wal| {
        wal.migrate(NAME, 1, |dollars: i64| Ok(dollars * 100))
            .unwrap();
        Durable::new(wal, NAME, 0_i64).unwrap()
    };

    let wal = lead_with(&store, &follower).await;
    write(&mut Durable::new(&wal, NAME, 0).unwrap(), &3_i64).await;
    wal.close().await.unwrap();

    // The upgraded leader is deposed before its first step.
    let wal = lead_with(&store, &follower).await;
    let _balance = to_cents(&wal);
    // Unlike a compaction that starts by itself, `Wal::compact` would log the conversion first.
    wal.0.request_compaction().await.unwrap();

    let (wal, _) = take_over::<i64>(&store, &mut *follower.lock().await, &config).await;
    assert_eq!(to_cents(&wal).load(), 300);
}

#[tokio::test]
async fn recovery_ignores_the_values_of_an_earlier_position() {
    let directory = TempDir::new().unwrap();
    let store = open_store(&directory);
    let config = WalConfig::default();
    let mut standby = standby_of(&store, Decoder::of(0_i64));

    let (wal, _) = take_over::<i64>(&store, &mut standby, &config).await;
    let mut number = Durable::new(&wal, NAME, 0_i64).unwrap();
    write(&mut number, &1).await;
    wal.sync().await.unwrap();
    let stale = standby.take().await;
    assert_eq!(stale.get(NAME), Some(&1_i64));
    write(&mut number, &2).await;
    wal.sync().await.unwrap();

    let wal = open_log(&claim(&store).await, &config, stale).await;
    assert_eq!(Durable::new(&wal.unwrap(), NAME, 0_i64).unwrap().load(), 2);
}
