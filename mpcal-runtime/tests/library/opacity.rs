//! Tests of opacity: a section always reads a consistent snapshot, even in an attempt that never commits.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Barrier};

use mpcal_runtime::resource::{Shared, link};
use mpcal_runtime::{
    Cell, CellHeader, Driver, MappingMacro, Resource, Section, StepResult, conformance,
};
use tokio::runtime::Handle;

use crate::by_hand::archetype;

/// Repeated reads of one cell are consistent with each other and with the section's other reads.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_reads_of_a_cell_are_consistent() {
    let other = Shared::new(0);
    let queue = link::<i64>(8);
    let mut writes = Resource::new(queue.0.clone());
    let mut reads = Resource::new(queue.1.clone());
    conformance::commit(|section| (1..=5).try_for_each(|n| writes.write(section, &(), n)))
        .await
        .unwrap();
    let mut taken = Resource::new(queue.1);
    let mut changed = Resource::new(other.clone());
    let mut change = move |takes: bool| {
        let done = conformance::commit(|section| {
            if takes {
                taken.read(section, &())?;
            }
            changed.write(section, &(), 1)
        });
        tokio::task::block_in_place(|| Handle::current().block_on(done)).unwrap();
    };
    // Between two reads, another section consumes the first message or only changes the other variable.
    for takes in [true, false] {
        let mut attempts = Vec::new();
        let mut first = Resource::new(other.clone());
        let read = conformance::commit(|section| {
            let before = (first.read(section, &())?, reads.read(section, &())?);
            if attempts.is_empty() {
                change(takes);
            }
            attempts.push(before);
            reads.read(section, &()).inspect(|_| attempts.push(before))
        });
        read.await.unwrap();
        assert_eq!(
            attempts.len(),
            3,
            "the first attempt must abort at its second read of the queue: {attempts:?}"
        );
    }
}

/// Reads of many cells are consistent, although the section does not revalidate all of them after each read.
#[tokio::test]
async fn reads_of_many_cells_are_consistent() {
    const CELLS: usize = 24;
    let cells: Vec<_> = (0..CELLS).map(|_| Shared::new(0)).collect();
    let mut reads: Vec<_> = cells.iter().cloned().map(Resource::new).collect();
    let mut seen = Vec::new();
    let done = conformance::commit(|section| {
        let (last, others) = reads.split_last_mut().expect("there is at least one cell");
        let sum = others
            .iter_mut()
            .map(|cell| cell.read(section, &()))
            .sum::<StepResult<i64>>()?;
        if sum == 0 {
            let cells = cells.clone();
            std::thread::spawn(move || cells.iter().for_each(|cell| cell.store(1)))
                .join()
                .expect("the thread succeeds");
        }
        let last = last.read(section, &())?;
        seen.push((sum, last));
        Ok(())
    });
    done.await.unwrap();
    assert_eq!(seen, [(CELLS as i64 - 1, 1)]);
}

/// A cell that pauses in the middle of a commit until the test has read the other cells.
struct PausingCell {
    core: Arc<CellHeader>,
    barrier: Barrier,
}

impl Cell for PausingCell {
    type Staged = ();

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }
    fn commit(&self, (): &mut ()) {
        self.barrier.wait();
        self.barrier.wait();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn half_of_a_commit_is_not_seen() {
    // Cells commit in the order of their creation.
    let first = Shared::new(0);
    let slow = Arc::new(PausingCell {
        core: CellHeader::new(),
        barrier: Barrier::new(2),
    });
    let last = Shared::new(0);
    let mut ours = first.clone();
    let mut others = last.clone();
    let half = slow.clone();
    let writing = tokio::spawn(conformance::commit(move |section| {
        ours.write(section, &(), 1)?;
        section.stage(&half);
        others.write(section, &(), 1)
    }));
    slow.barrier.wait();
    let mut first = Resource::new(first);
    let mut last = Resource::new(last);
    let mut seen = Vec::new();
    let mut is_half = true;
    let done = conformance::commit(|section| {
        let before = first.read(section, &())?;
        let after = last.read(section, &());
        if std::mem::take(&mut is_half) {
            slow.barrier.wait();
        }
        seen.push((before, after?));
        Ok(())
    });
    done.await.unwrap();
    writing.await.unwrap().unwrap();
    assert_eq!(seen, [(1, 1)]);
}

/// An archetype whose assertion fails on a stale read retries instead of failing.
#[tokio::test]
async fn a_failure_on_a_stale_read_is_retried() {
    let value = Shared::new(0);
    let mut read = Resource::new(value.clone());
    let mut driver = Driver::new(archetype(move |section| {
        let seen = read.read(section, &())?;
        if seen == 0 {
            let value = value.clone();
            std::thread::spawn(move || value.store(1))
                .join()
                .expect("the thread does not panic");
        }
        section.assert(seen == 1, "value = 1", "here")?;
        Ok(true)
    }));
    driver.run().await.unwrap();
}

/// A user-defined cell that code outside any section may change at any time.
struct Gauge {
    core: Arc<CellHeader>,
    value: AtomicI64,
}

impl Cell for Gauge {
    type Staged = ();

    fn core(&self) -> &Arc<CellHeader> {
        &self.core
    }
    fn commit(&self, (): &mut ()) {}
}

struct GaugeView(Arc<Gauge>);

impl MappingMacro for GaugeView {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
        section.stage(&self.0);
        Ok(self.0.value.load(Ordering::SeqCst))
    }
    fn write(&mut self, _: &mut Section, (): &(), _: i64) -> StepResult<()> {
        Ok(())
    }
}

/// A section never combines a partly applied outside change with values that it read before that change.
#[tokio::test]
async fn a_partial_outside_change_aborts_the_reader() {
    let gauge = Arc::new(Gauge {
        core: CellHeader::new(),
        value: AtomicI64::new(0),
    });
    let mut read = Resource::new(GaugeView(gauge.clone()));
    let mut seen = Vec::new();
    let done = conformance::commit(|section| {
        let first = read.read(section, &())?;
        let change = (first == 0).then(|| gauge.core.outside_change());
        gauge.value.store(1, Ordering::SeqCst);
        let second = read.read(section, &());
        change.iter().for_each(|_| gauge.core.changed());
        drop(change);
        seen.push((first, second?));
        Ok(())
    });
    done.await.unwrap();
    assert_eq!(seen, [(1, 1)]);
}
