//! A `Courier` node as a separate process, so that crash tests can kill it.
//!
//! Usage: `courier ID FILE LAST ADDRESS ADDRESS`. The first line of output lists the numbers recovered from the log.
//! Each further line is a number received from the other node.

use std::net::SocketAddr;
use std::path::Path;
use std::process::ExitCode;

use mpcal_tests::courier::Courier;

#[tokio::main(flavor = "multi_thread", worker_threads = 2)]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [id, file, last, first, second] = &arguments[..] else {
        return usage();
    };
    let addresses = [first, second].map(|address| address.parse::<SocketAddr>());
    let (Ok(id), Ok(last), [Ok(first), Ok(second)]) = (id.parse(), last.parse(), addresses) else {
        return usage();
    };
    let mut courier = match Courier::start(id, Path::new(file), last, &[first, second]).await {
        Ok(courier) => courier,
        Err(error) => {
            eprintln!("error: {error}");
            return ExitCode::FAILURE;
        }
    };
    let items: Vec<String> = courier.recovered.iter().map(ToString::to_string).collect();
    println!("found {}", items.join(" "));
    tokio::spawn(async move {
        loop {
            println!("{}", courier.received.receive().await);
        }
    });
    match courier.node.run().await {
        Ok(_) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn usage() -> ExitCode {
    eprintln!("usage: courier ID FILE LAST ADDRESS ADDRESS");
    ExitCode::from(2)
}
