//! A periodic call for code that runs outside a tokio runtime, and therefore has no timers.
//!
//! One thread serves the whole process, because a node can have thousands of logs.

use std::io;
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;

const INTERVAL: Duration = Duration::from_millis(500);

type Callback = Box<dyn Fn() -> bool + Send>;

/// The registered callbacks. The thread runs exactly while there are any.
static CALLBACKS: Mutex<Vec<Callback>> = Mutex::new(Vec::new());

/// Calls `callback` twice a second, until it returns `false`. The callback must not block.
pub(crate) fn on_each_tick(callback: impl Fn() -> bool + Send + 'static) -> io::Result<()> {
    let mut callbacks = CALLBACKS.lock();
    if callbacks.is_empty() {
        thread::Builder::new()
            .name("ticker".to_owned())
            .spawn(run)?;
    }

    callbacks.push(Box::new(callback));
    Ok(())
}

fn run() {
    loop {
        thread::sleep(INTERVAL);

        let mut callbacks = CALLBACKS.lock();
        callbacks.retain(|callback| callback());
        if callbacks.is_empty() {
            return;
        }
    }
}
