//! A node of the job scheduler `sched.tla`, for the test that kills its processes.
//!
//! The coordinator submits the jobs in `SCHED_JOBS`. A worker prints each job that it starts, and never finishes one if
//! `SCHED_STALL` is set.

use std::env;
use std::process::ExitCode;
use std::time::Duration;

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::value::Opaque;

mod model {
    mpcal_runtime::include_model!("sched");
}

async fn coordinate(coordinator: model::CoordinatorHandle) -> Result<(), BoxError> {
    for payload in env::var("SCHED_JOBS")
        .unwrap_or_default()
        .split_whitespace()
    {
        let request = model::Request {
            payload: Opaque::new(payload.to_owned()),
            request_id: 0,
        };
        let reply = coordinator
            .requests()?
            .call(request, Duration::from_secs(30))
            .await?;
        println!("accepted job {}", reply.job);
    }

    let last_job = coordinator.last_job()?.load();
    let finished = coordinator.finished()?;
    let tokens = finished
        .wait_for(|tokens| (1..=last_job).all(|job| tokens.get(&job).is_some()))
        .await;
    println!("finished {} jobs", tokens.len());
    Ok(())
}

async fn execute(job: model::Exec) -> Result<bool, BoxError> {
    println!("started job {} with token {}", job.job, job.token);
    if env::var_os("SCHED_STALL").is_some() {
        std::future::pending::<()>().await;
    }
    Ok(true)
}

fn main() -> ExitCode {
    model::deployment()
        .serve_coordinator(coordinate)
        .call_exec(execute)
        .main()
}
