//! Tests of nested deltas: generated edits are logged, and replayed with the type, with the schema, and flattened.

#![allow(
    unused,
    unreachable_pub,
    reason = "the macros are written for generated code"
)]

use std::cell::Cell;
use std::cmp::Ordering;
use std::collections::BTreeMap;

use fastrand::Rng;
use serde::{Deserialize, Serialize};

use super::byte_migration::{flatten_all, migrate_content};
use super::entry::{NOTHING, is_nested};
use super::schema::replay;
use super::{Entry, Migration, Part, ResourceContent, ResourceTypes, Wal, WalConfig};
use crate::base::encoding::{decode, encode};
use crate::conformance::commit;
use crate::generated::{self as rt, kinds, optional, record, shapes};
use crate::resource::Durable;
use crate::value::{Data, Eval, Function, Seq, Set, Slot, Str, Value};
use crate::{MappingMacro, Outcome, Stepper};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
enum Optional {
    Nil,
    Some(Seq<i64>),
}
optional!(Optional { Some(Seq<i64>) = 1, Nil = Model("Nil") });

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Mixed {
    Int(i64),
    Set(Set<i64>),
}
kinds!(Mixed { Int(i64) = as_int, as_int_mut, Set(Set<i64>) = as_set, as_set_mut });

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Job {
    Idle {},
    Busy { done: Mixed, todo: Optional },
}
shapes!(Job { Idle {} with "kind" = 0_i64, Busy { done = "done", todo = "todo" } with "kind" = 1_i64 });

/// A type with every kind of nesting.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct All {
    dynamic: Value,
    jobs: Function<i64, Job>,
    rooms: Set<(i64, Seq<i64>)>,
    tables: Seq<Slot<Function<i64, i64>>>,
}
record!(All { dynamic = "dynamic", jobs = "jobs", rooms = "rooms", tables = "tables" });

/// Returns a value whose innermost collections have `size` items.
fn all(size: i64) -> All {
    let items: Seq<i64> = (0..size).collect();
    let job = Job::Busy {
        done: Mixed::Set((0..size).collect()),
        todo: Optional::Some(items.clone()),
    };
    let table = |step: i64| Slot::Value((1..=size).map(|n| (n * step, n)).collect());
    All {
        dynamic: Value::record([("items", items.to_value())]),
        jobs: (1..=3).map(|id| (id, job.clone())).collect(),
        rooms: (1..=3).map(|id| (id, items.clone())).collect(),
        tables: (1..=4).map(table).collect(),
    }
}

/// Makes one small edit of any kind.
fn edit_seq<T: Data>(rng: &mut Rng, items: &mut Seq<T>, item: T) {
    let len = items.len();
    if len == 0 {
        return items.push(item);
    }

    let at = [0, len - 1, rng.usize(..len), rng.usize(..len)][rng.usize(..4)];
    let [front, back] = [items.part(0, at), items.part(at, len)];
    match rng.usize(..7) {
        0 => items.push(item),
        1 => drop(items.pop_front()),
        2 => *items.at_mut(at as i64 + 1).unwrap() = item,
        3 => *items = rt::concat(rt::append(front, &item), &back),
        4 => *items = rt::concat(front, &items.part(at + 1, len)),
        5 => *items = rt::concat(back, &front),
        _ => *items = rt::concat(Seq::from([item]), items),
    }
}

/// Edits one of the innermost collections, or reorders the tables.
fn edit(rng: &mut Rng, value: &mut All) {
    let number = rng.i64(0..100);
    let job = value.jobs.get_mut(&rng.i64(1..=3));
    let table = value.tables.at_mut(rng.i64(1..=4));
    match (rng.usize(..8), job, table) {
        (
            0,
            Some(Job::Busy {
                todo: Optional::Some(todo),
                ..
            }),
            _,
        ) => edit_seq(rng, todo, number),
        (
            1,
            Some(Job::Busy {
                done: Mixed::Set(done),
                ..
            }),
            _,
        ) => done.remove(&number),
        (2, _, Ok(Slot::Value(table))) => table.insert(number, -number),
        (3, _, Ok(Slot::Value(table))) => table.remove(&number),
        (4, _, _) => {
            let mut room = value
                .rooms
                .iter()
                .nth(rng.usize(..value.rooms.len()))
                .unwrap()
                .clone();
            value.rooms.remove(&room);
            room.0 = number;
            edit_seq(rng, &mut room.1, number);
            value.rooms.insert(room);
        }
        (5, _, _) => {
            if let Some(head) = value.tables.pop_front() {
                value.tables.push(head);
            }
        }
        _ => {
            if let Ok(Value::Seq(items)) = rt::value_field_mut(&mut value.dynamic, "items") {
                edit_seq(rng, items, Value::Int(number));
            }
        }
    }
}

/// Replaces a large part, often by another variant.
fn replace_part(rng: &mut Rng, value: &mut All) {
    let fresh = all(rng.i64(0..150));
    let id = rng.i64(1..=4);
    match rng.usize(..9) {
        0 => value.jobs.insert(id, Job::Idle {}),
        1 => value.jobs.insert(
            id,
            Job::Busy {
                done: Mixed::Int(id),
                todo: Optional::Nil,
            },
        ),
        2 => value.jobs.remove(&id),
        3 => edit_seq(rng, &mut value.tables, Slot::Uninit),
        4 => value.dynamic = value.jobs.to_value(),
        5 => value.dynamic = value.rooms.to_value(),
        // The copy shares no memory with the logged value.
        6 => *value = decode(&encode(value)).unwrap(),
        _ => *value = fresh,
    }
}

/// The logged history of a value.
struct History<T> {
    content: ResourceContent,
    value: T,
}

impl<T: Data> History<T> {
    fn new(value: T) -> Self {
        let mut content = ResourceContent::of(&value);
        content.descriptor = Some(
            ResourceTypes::new("", vec![T::schema()])
                .descriptor()
                .clone(),
        );
        Self { content, value }
    }

    /// Logs an edit, and returns the size of its delta.
    fn log(&mut self, edit: impl FnOnce(&mut T)) -> usize {
        let earlier = self.value.clone();
        edit(&mut self.value);
        let entry = Entry::nested_change(&"".into(), &self.value, &earlier);
        self.content
            .add(&entry.change)
            .expect("the delta has a base");
        entry.change.len()
    }

    fn assert_replays(&self, initial: &T) {
        assert!(self.content.clone().take(initial.clone()).as_ref() == Some(&self.value));

        let dynamic = replay(
            &T::schema().unwrap(),
            self.content.changes(),
            &initial.to_value(),
        );
        assert!(dynamic == Some(self.value.to_value()));

        let mut resources = BTreeMap::from([(String::new(), self.content.clone())]);
        flatten_all(&mut resources).unwrap();
        assert!(!resources[""].changes().any(is_nested));
        let mut migrated =
            migrate_content("", 0, &resources[""], |_, _, _, bytes| Ok(bytes.to_vec())).unwrap();
        assert!(migrated.take(initial.clone()).as_ref() == Some(&self.value));
    }
}

#[test]
fn any_edits_are_replayed() {
    let mut rng = Rng::with_seed(1);
    for _ in 0..60 {
        let mut history = History::new(all(rng.i64(0..150)));
        for _ in 0..8 {
            history.log(|value| {
                (0..rng.usize(..9)).for_each(|_| edit(&mut rng, value));
                (0..rng.usize(..2)).for_each(|_| replace_part(&mut rng, value));
            });
        }
        history.assert_replays(&all(1));
    }
}

#[test]
fn sequences_with_repeated_items_are_replayed() {
    let mut rng = Rng::with_seed(2);
    for round in 0..300 {
        let mut history = History::<Seq<i64>>::new((0..round).map(|_| rng.i64(0..3)).collect());
        for _ in 0..4 {
            history.log(|items| {
                (0..rng.i64(0..6)).for_each(|item| edit_seq(&mut rng, items, item));
                match rng.usize(..8) {
                    0 => items.append(&items.clone()),
                    1 => {
                        *items = items
                            .iter()
                            .filter(|_| rng.usize(..20) > 0)
                            .copied()
                            .collect()
                    }
                    _ => {}
                }
            });
        }
        history.assert_replays(&Seq::from([7]));
    }
}

#[test]
fn a_small_edit_has_a_small_delta_at_any_depth() {
    let mut rng = Rng::with_seed(3);
    let mut history = History::new(all(2_000));
    assert_eq!(history.log(|_| ()), NOTHING.len());

    for round in 0..1_500 {
        let size = history.log(|value| edit(&mut rng, value));
        assert!(size <= 64, "edit {round} takes {size} bytes");
    }
    history.assert_replays(&all(1));
}

#[test]
fn a_delta_reaches_into_an_option() {
    let mut history = History::<Option<Seq<i64>>>::new(None);
    history.log(|value| *value = Some((0..500).collect()));

    assert!(history.log(|value| value.as_mut().unwrap().push(1)) < 16);
    history.assert_replays(&None);
}

#[test]
fn an_edited_element_stays_distinct_from_one_with_an_equal_prefix() {
    let element = |id: i64, first: i64| {
        let mut counts: Function<i64, i64> = (1..=100).map(|n| (n, n)).collect();
        counts.insert(1, first);
        (counts, id)
    };

    let mut history = History::new(Set::from([element(1, 0), element(2, 7)]));
    assert!(history.log(|set| *set = Set::from([element(1, 7), element(2, 7)])) < 32);
    history.assert_replays(&Set::new());
}

#[test]
fn a_hand_written_type_reads_the_deltas_of_its_schema() {
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    struct Wrapper(Queues);

    impl Data for Wrapper {
        fn to_value(&self) -> Value {
            self.0.to_value()
        }

        fn from_value(value: &Value) -> Eval<Self> {
            Queues::from_value(value).map(Self)
        }
    }

    let mut history = History::new(queues(0..100));
    history.log(|value| *value = queues(0..101));
    let read = history.content.take_or_replay(Wrapper(Queues::new()));
    assert_eq!(read, Some(Wrapper(history.value)));
}

thread_local! {
    static VISITS: Cell<usize> = const { Cell::new(0) };
}

/// An integer that counts how often it is cloned or compared.
#[derive(Debug, Eq, Serialize, Deserialize)]
struct Counted(i64);

impl Counted {
    fn visit(&self) -> i64 {
        VISITS.set(VISITS.get() + 1);
        self.0
    }
}

impl Clone for Counted {
    fn clone(&self) -> Self {
        Self(self.visit())
    }
}

impl PartialEq for Counted {
    fn eq(&self, other: &Self) -> bool {
        self.visit() == other.0
    }
}

impl Ord for Counted {
    fn cmp(&self, other: &Self) -> Ordering {
        self.visit().cmp(&other.0)
    }
}

impl PartialOrd for Counted {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl std::hash::Hash for Counted {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        state.write_i64(self.0);
    }
}

impl Data for Counted {
    fn to_value(&self) -> Value {
        Value::Int(self.0)
    }

    fn from_value(value: &Value) -> Eval<Self> {
        i64::from_value(value).map(Self)
    }
}

#[test]
fn an_edit_its_comparison_and_its_delta_visit_few_items() {
    const SIZE: i64 = 50_000;
    let mut rng = Rng::with_seed(4);
    let items: Seq<_> = (0..SIZE).map(Counted).collect();
    let table: Function<_, _> = (0..SIZE).map(|n| (Counted(2 * n), Counted(n))).collect();
    let mut value = Seq::from([(items, rt::domain(&table), table)]);

    for round in 0..1_000 {
        VISITS.set(0);
        let earlier = value.clone();
        let (items, set, table) = value.at_mut(1).unwrap();
        let key = Counted(rng.i64(0..2 * SIZE));
        match rng.usize(..8) {
            0 => set.insert(key),
            1 => set.remove(&key),
            2 => table.insert(key, Counted(-1)),
            3 => table.remove(&key),
            _ => edit_seq(&mut rng, items, key),
        }

        let entry = Entry::nested_change(&"".into(), &value, &earlier);
        assert_eq!(entry.change == NOTHING, value == earlier);
        assert!(
            VISITS.get() < 2_000,
            "edit {round} visits {} items",
            VISITS.get()
        );
    }
}

type Queues = Function<Str, Seq<i64>>;

/// A hook that negates the items of [`Queues`], and needs each queue in one piece.
const NEGATE: Migration = |_, _, part, bytes| match part {
    Part::Result => {
        let queue: Seq<i64> = decode(bytes).ok_or("not a queue")?;
        Ok(encode(&queue.iter().map(|n| -n).collect::<Seq<_>>()))
    }
    Part::Argument => Ok(bytes.to_vec()),
    Part::Value | Part::Field | Part::Item => Err(format!("unexpected {part:?}")),
};

fn queues(items: impl Iterator<Item = i64>) -> Queues {
    rt::single(&"a".into(), &items.collect())
}

#[tokio::test]
async fn both_kinds_of_migration_see_the_final_value() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let wal = Wal::open(&path, &WalConfig::default()).unwrap();
    let mut stored = Durable::new(&wal, "queues", Queues::new()).unwrap();
    for len in 100..=103 {
        commit(|section| stored.write(section, &(), queues(0..len)))
            .await
            .unwrap();
    }
    wal.close().await.unwrap();

    let config = WalConfig {
        schema: 1,
        migrate: Some(NEGATE),
        ..WalConfig::default()
    };
    let wal = Wal::open(&path, &config).unwrap();
    let mut stored = Durable::new(&wal, "queues", Queues::new()).unwrap();
    assert_eq!(stored.load(), queues((-102..=0).rev()));
    commit(|section| stored.write(section, &(), queues((-102..=1).rev())))
        .await
        .unwrap();
    wal.close().await.unwrap();

    let wal = Wal::open(&path, &config).unwrap();
    wal.migrate("queues", 1, |old: Queues| {
        Ok(old.values().map(rt::len).sum::<i64>())
    })
    .unwrap();
    assert_eq!(Durable::new(&wal, "queues", 0).unwrap().load(), 104);
}

#[test]
fn a_tentative_nested_write_is_migrated() {
    let history = History::new(queues(0..100));
    let write = Entry::nested_change(&"queues".into(), &queues(0..101), &history.value);
    let intention = ResourceContent::whole(&Entry::intended(&"".into(), b"id", &[write]));
    let mut resources = BTreeMap::from([
        ("queues".to_owned(), history.content),
        (String::new(), intention),
    ]);

    flatten_all(&mut resources).unwrap();
    let [mut content, intention] =
        ["queues", ""].map(|name| migrate_content(name, 0, &resources[name], NEGATE).unwrap());
    let (_, writes) = intention.intended().unwrap();
    content.add(writes[0].1).unwrap();
    assert_eq!(content.take(Queues::new()), Some(queues((-100..=0).rev())));
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Label {
    Work,
    Call,
    Done,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Locals {
    return_to: Label,
    items: Seq<i64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Frame {
    First(Locals),
    Second(Locals),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct State {
    label: Label,
    count: i64,
    queue: Seq<i64>,
    stack: Vec<Frame>,
}

/// An archetype in the form of generated code, with one long sequence in a variable and one in a frame.
struct Worker {
    id: i64,
    state: State,
}
rt::archetype!(
    Worker(count, queue) { Work => work, Call => call };
    calls { First { items } as "first" from Work, Second { items } as "second" from Call }
);

impl Worker {
    fn new() -> Self {
        let queue: Seq<i64> = (0..2_000).collect();
        let stack = vec![Frame::Second(Locals {
            return_to: Label::Done,
            items: queue.clone(),
        })];
        Self {
            id: 1,
            state: State {
                label: Label::Work,
                count: 0,
                queue,
                stack,
            },
        }
    }

    fn work(&mut self, _: &mut rt::Section) -> rt::Step<Label> {
        let State {
            count,
            queue,
            stack,
            ..
        } = &mut self.state;
        let mut rng = Rng::with_seed(*count as u64);
        *count += 1;
        edit_seq(&mut rng, queue, *count);
        if let Some(Frame::First(frame) | Frame::Second(frame)) = stack.last_mut() {
            edit_seq(&mut rng, &mut frame.items, *count);
        }
        Ok(Label::Call)
    }

    fn call(&mut self, _: &mut rt::Section) -> rt::Step<Label> {
        let mut rng = Rng::with_seed(self.state.count as u64);
        let locals = Locals {
            return_to: [Label::Work, Label::Call][rng.usize(..2)],
            items: Seq::new(),
        };
        self.state.stack.truncate(rng.usize(1..4));
        match rng.usize(..3) {
            0 => self.state.stack.push(Frame::First(locals)),
            1 => self.state.stack.push(Frame::Second(locals)),
            _ => {}
        }
        Ok(Label::Work)
    }
}

#[tokio::test]
async fn a_durable_archetype_logs_the_changes_of_its_variables_and_frames() {
    const STEPS: u64 = 101;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("wal");
    let mut expected = Worker::new().state;

    // Run 1 replays with the type, run 2 after a compaction, run 3 after a hook, and run 4 with the schema.
    for run in 0..5 {
        let hook: Migration =
            |_, _, _, bytes| Ok(encode(&decode::<State>(bytes).ok_or("not a state")?));
        let config = WalConfig {
            schema: u32::from(run >= 3),
            migrate: Some(hook),
            ..WalConfig::default()
        };
        let wal = Wal::open(&path, &config).unwrap();
        if run == 4 {
            wal.migrate("worker", 1, |state: Value| Ok(state)).unwrap();
        }
        let mut stepper = Stepper::durable(Worker::new(), &wal, "worker").unwrap();
        assert!(*stepper.state() == expected, "run {run}");

        for step in 0..STEPS {
            assert_eq!(stepper.attempt(&[]), Outcome::Taken);
            if (run, step) == (1, STEPS / 2) {
                wal.compact().await.unwrap();
            }
        }
        expected = stepper.state().clone();
        wal.close().await.unwrap();

        if run == 0 {
            let logged = std::fs::metadata(&path).unwrap().len();
            assert!(
                logged < encode(&expected).len() as u64 + 150 * STEPS,
                "{logged} bytes"
            );
        }
    }
}

#[tokio::test]
async fn a_stored_value_beyond_the_nesting_limit_opens_and_migrates() {
    let directory = tempfile::tempdir().unwrap();
    let open = || Wal::open(directory.path().join("log"), &WalConfig::default()).unwrap();
    let chain = (0..150).fold(Value::Int(0), |rest, _| Value::record([("rest", rest)]));

    // No step can store this value, so append the entry as a step of 0.1.3 did.
    let wal = open();
    let mut variable = Durable::new(&wal, "chain", Value::Int(0)).unwrap();
    let step = commit(|section| variable.write(section, &(), Value::Int(1)));
    step.await.unwrap();
    wal.append(&[Entry::whole(&"chain".into(), &chain)]);
    wal.close().await.unwrap();
    drop((variable, wal));

    let wal = open();
    let stored = Durable::new(&wal, "chain", Value::Int(0)).unwrap().load();
    assert_eq!(stored, chain);
    assert_eq!(decode::<Value>(&encode(&chain)), None);
    wal.close().await.unwrap();
    drop(wal);

    let wal = open();
    let is_whole = move |old: Value| Ok(old == chain);
    wal.migrate("chain", 1, is_whole).unwrap();
    assert!(Durable::new(&wal, "chain", false).unwrap().load());
}
