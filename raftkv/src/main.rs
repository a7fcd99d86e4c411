//! The `raftkv` binary: the server, the command-line client, a benchmark and a demo.

/// Prints a line to standard output. Unlike `println!`, exits successfully on a broken pipe, as with
/// `raftkv watch KEY | head`.
macro_rules! say {
    ($($line:tt)*) => {
        if let Err(error) = writeln!(std::io::stdout(), $($line)*) {
            mpcal_runtime::logging::flush();
            if error.kind() == std::io::ErrorKind::BrokenPipe {
                std::process::exit(0);
            }
            eprintln!("Error: cannot write to standard output: {error}");
            std::process::exit(i32::from($crate::FAILURE));
        }
    };
}

mod arguments;
mod bench;
mod client_arguments;
mod command;
mod demo;
mod logging;
mod serve;
mod server_arguments;
mod snapshot;
mod transaction;

use std::io::{self, Write};
use std::process::ExitCode;
use std::thread;

use anyhow::Result;
use clap::{CommandFactory, Parser};
use raftkv::client::Error;
use tokio::runtime::{Builder, Runtime};

use crate::arguments::{Arguments, Command};

/// The global allocator. The persistent collections make many small allocations and free them on other threads, which
/// suits mimalloc.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The exit code for any error that has no code of its own.
const FAILURE: u8 = 1;
/// The exit code for a missing key, and for a transaction whose conditions do not hold.
const NO_SUCH_KEY: u8 = 3;
/// The exit code for a request that timed out.
const TIMED_OUT: u8 = 4;

fn main() -> ExitCode {
    let words = server_arguments::command_line();
    if server_arguments::is_called_etcd()
        && words
            .iter()
            .any(|word| word == "--version" || word == "-version")
    {
        say!(
            "etcd Version: {}\nraftkv Version: {}",
            raftkv::etcd::VERSION,
            env!("CARGO_PKG_VERSION")
        );
        return ExitCode::SUCCESS;
    }
    let arguments = Arguments::parse_from(words);

    let _guard = logging::FlushOnExit;
    // A server sets up its log once it has read its options.
    if !matches!(arguments.command, Some(Command::Server(_))) {
        mpcal_runtime::logging::init();
    }
    match runtime()
        .map_err(Into::into)
        .and_then(|runtime| runtime.block_on(run(arguments)))
    {
        Ok(code) => code,
        Err(error) => {
            logging::fatal(&error);
            let timed_out = matches!(error.downcast_ref(), Some(Error::TimedOut));
            ExitCode::from(if timed_out { TIMED_OUT } else { FAILURE })
        }
    }
}

/// Builds a tokio runtime that uses half of the cores, leaving the rest to the server's steps and its log.
fn runtime() -> io::Result<Runtime> {
    match thread::available_parallelism().map_or(1, |all| all.get().div_ceil(2)) {
        // The current-thread scheduler runs tasks in wake-up order, so a connection writes many replies in one batch.
        // The multi-thread scheduler would run the connection's task after every reply.
        1 => Builder::new_current_thread().enable_all().build(),
        threads => Builder::new_multi_thread()
            .worker_threads(threads)
            .enable_all()
            .build(),
    }
}

async fn run(arguments: Arguments) -> Result<ExitCode> {
    match arguments.command.unwrap_or(Command::Demo(arguments.demo)) {
        Command::Demo(demo) => demo::run(demo).await?,
        Command::Server(server) => serve::run(&server).await?,
        Command::Snapshot(command) => snapshot::run(command).await?,
        Command::Bench(bench) => bench::run(&bench).await?,
        Command::Get { key, connection } => return command::get(&connection, &key).await,
        Command::Put {
            key,
            value,
            connection,
        } => command::put(&connection, &key, &value).await?,
        Command::Delete { key, connection } => return command::delete(&connection, &key).await,
        Command::Watch {
            key,
            prefix,
            since,
            connection,
        } => command::watch(&connection, &key, prefix, since).await?,
        Command::Txn {
            conditions,
            then,
            otherwise,
            connection,
        } => {
            return transaction::run(&connection, conditions, then, otherwise).await;
        }
        Command::Status { connection } => command::status(&connection).await?,
        Command::Members {
            add,
            remove,
            connection,
        } => command::members(&connection, add, remove).await?,
        Command::Transfer { connection } => command::transfer(&connection).await?,
        Command::RootPassword { secret_file } => {
            say!(
                "{}",
                raftkv::etcd::bootstrap_password(&raftkv::config::secret(&secret_file)?)
            );
        }
        Command::Completions { shell } => {
            clap_complete::generate(
                shell,
                &mut Arguments::command(),
                "raftkv",
                &mut std::io::stdout(),
            );
        }
    }
    Ok(ExitCode::SUCCESS)
}
