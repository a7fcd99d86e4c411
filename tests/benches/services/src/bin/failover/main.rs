//! A benchmark of the tutorial's order store on three replicas: its pause after `kill -9`, and its puts a second beside a
//! hand-written state machine and etcd. `failover --help` lists the options.
//!
//! Each server is a copy of this program. The model and the load are the workload, so never tune them: change the compiler or
//! the runtime instead.

mod arguments;
mod by_hand;
mod client;
mod cluster;
mod etcd;
mod generated;
mod load;
#[path = "../../order.rs"]
mod order;
mod pause;
mod samples;
mod server;
mod throughput;

use std::process::ExitCode;

use mpcal_runtime::deploy::BoxError;

use self::arguments::{Arguments, Part};
// The model names this type.
use self::order::Order;
use self::throughput::Route;

type Result<T> = std::result::Result<T, BoxError>;

/// The environment variable that makes this program a server. Its value is `GENERATED` or `BY_HAND`.
const SERVER_VARIABLE: &str = "FAILOVER_SERVER";
const GENERATED: &str = "generated";
const BY_HAND: &str = "by hand";

fn main() -> ExitCode {
    let outcome = match std::env::var(SERVER_VARIABLE).as_deref() {
        Ok(GENERATED) => return generated::main(),
        Ok(BY_HAND) => by_hand::main(),
        _ => measure(),
    };

    let Err(error) = outcome else {
        return ExitCode::SUCCESS;
    };
    eprintln!("error: {error}");
    ExitCode::FAILURE
}

// The clients have one thread, which leaves the other cores to the servers.
#[tokio::main(flavor = "current_thread")]
async fn measure() -> Result<()> {
    let arguments = Arguments::parse()?;
    for part in &arguments.parts {
        match part {
            Part::Pause => pause::measure(&arguments).await?,
            Part::Puts => throughput::compare(Route::InProcess, &arguments).await?,
            Part::Http => throughput::compare(Route::Network, &arguments).await?,
        }
    }
    Ok(())
}
