//! The hand-written equivalent of `jobs.tla`, and the workload of both.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, HashMap};
use std::sync::Arc;

use mpcal_runtime::value::{Data, Value};

use self::model::{Constants, Queue, QueueHandle, QueueParameters};
use crate::comparison::{Comparison, Row, batches};
use crate::measurement::{Result, key, text};
use crate::server::{BATCH_SIZE, Generated, Message};

mod model {
    mpcal_runtime::include_model!("jobs");
}

/// The size of a batch of `take`. It is small, so that a run with `@unindexed` ends too.
const TAKE_COUNT: usize = 40;

#[derive(Clone)]
pub enum Request {
    Submit(i64, String),
    Take,
    Count,
    Finish(i64),
    Retry(i64),
}

#[derive(Clone)]
enum Reply {
    Ok(i64),
    Job(i64, String),
    Count(usize),
    None,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Job {
    priority: i64,
    id: i64,
    task: String,
}

macro_rules! by_hand {
    ($map:ident) => {{
        let mut waiting = BinaryHeap::new();
        let mut running = $map::<i64, Job>::new();
        let mut last_id = 0;
        Box::new(move |request| match request {
            Request::Submit(priority, task) => {
                last_id += 1;
                waiting.push(Reverse(Job {
                    priority,
                    id: last_id,
                    task,
                }));
                Reply::Ok(last_id)
            }
            Request::Take => waiting.pop().map_or(Reply::None, |Reverse(job)| {
                let reply = Reply::Job(job.id, job.task.clone());
                running.insert(job.id, job);
                reply
            }),
            Request::Count => Reply::Count(waiting.len() + running.len()),
            Request::Finish(id) => running.remove(&id).map_or(Reply::None, |_| Reply::Ok(id)),
            Request::Retry(id) => running.remove(&id).map_or(Reply::None, |job| {
                waiting.push(Reverse(job));
                Reply::Ok(id)
            }),
        })
    }};
}

fn with_id(tag: &str, id: i64) -> Value {
    Value::record([("type", text(tag)), ("id", Value::Int(id))])
}

impl Message for Request {
    fn in_model(&self) -> Option<Value> {
        Some(match self {
            Self::Submit(priority, task) => Value::record([
                ("type", text("submit")),
                ("priority", Value::Int(*priority)),
                ("task", text(task)),
            ]),
            Self::Take => Value::record([("type", text("take"))]),
            Self::Count => Value::record([("type", text("count"))]),
            Self::Finish(id) => with_id("finish", *id),
            Self::Retry(id) => with_id("retry", *id),
        })
    }
}

impl Message for Reply {
    fn in_model(&self) -> Option<Value> {
        Some(match self {
            Self::Ok(id) => with_id("ok", *id),
            Self::Job(id, task) => Value::record([
                ("type", text("job")),
                ("id", Value::Int(*id)),
                ("task", text(task)),
            ]),
            Self::Count(count) => Value::record([
                ("type", text("count")),
                ("count", Value::Int(*count as i64)),
            ]),
            Self::None => Value::record([("type", text("none"))]),
        })
    }
}

fn submit(number: usize) -> Request {
    let priority = fastrand::Rng::with_seed(number as u64).i64(0..1000);
    Request::Submit(priority, key(number))
}

pub async fn fill(count: usize) -> Result<Comparison<Request>> {
    let constants = Arc::new(Constants::checked());
    let generated = Generated::new(|requests, replies| {
        Queue::new(1, &constants, QueueParameters { requests, replies })
    })?;
    Comparison::fill(
        "jobs",
        [Box::new(generated), by_hand!(BTreeMap), by_hand!(HashMap)],
        batches(0..count, submit),
    )
    .await
}

pub async fn measure(mut jobs: Comparison<Request>) -> Result<Vec<Row>> {
    jobs.measure("submit", BATCH_SIZE, submit).await?;
    jobs.measure("count", BATCH_SIZE, |_| Request::Count)
        .await?;

    let mut ids = Vec::new();
    for reply in jobs.measure("take", TAKE_COUNT, |_| Request::Take).await? {
        ids.push(i64::from_value(reply.field("id")?)?);
    }
    jobs.measure("finish", TAKE_COUNT / 2, |number| {
        Request::Finish(ids[2 * number])
    })
    .await?;
    jobs.measure("retry", TAKE_COUNT / 2, |number| {
        Request::Retry(ids[2 * number + 1])
    })
    .await?;
    Ok(jobs.rows)
}

pub async fn restart(count: usize) -> Result<()> {
    let deployment = model::deployment();
    crate::restart::measure(
        "jobs",
        (&deployment, deployment.loopback(0)?),
        |running| running.process::<QueueHandle>(1)?.requests(),
        (0..count).map(submit),
        Request::Count,
    )
    .await
}
