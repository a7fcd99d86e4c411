//! A node of the job scheduler: a coordinator, which reads jobs from standard input, or a worker.

use std::process::ExitCode;
use std::time::Duration;

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::host;

mod model {
    mpcal_runtime::include_model!("scheduler");
}

/// Runs one job. A real worker would pass `token` to the systems that it changes, so that they can reject an older run.
async fn execute(model::Grant { job, token }: model::Grant) -> Result<bool, BoxError> {
    host::sleep(Duration::from_millis(50)).await;

    println!("ran job {} with token {token}: {}", job.id, *job.payload);
    Ok(true)
}

fn main() -> ExitCode {
    model::deployment().call_execute(execute).main()
}
