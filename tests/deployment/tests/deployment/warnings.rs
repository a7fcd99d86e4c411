//! A record of the warnings that the runtime logs, for tests that run on one thread.

use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, io, thread};

use tracing::dispatcher::DefaultGuard;
use tracing::{Dispatch, Level};

/// The time limit for anything that a test waits for.
pub const LIMIT: Duration = Duration::from_secs(30);

/// The warnings that this thread has logged since [`capture`](Self::capture).
pub struct Warnings {
    text: Text,
    _guard: DefaultGuard,
    /// While there is only one dispatcher, `tracing` lets a thread without a subscriber disable an event for everyone.
    _second: Dispatch,
}

#[derive(Clone, Default)]
struct Text(Arc<Mutex<String>>);

impl io::Write for Text {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0
            .lock()
            .unwrap()
            .push_str(&String::from_utf8_lossy(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Warnings {
    pub fn capture() -> Self {
        let text = Text::default();
        let writer = text.clone();
        let subscriber = tracing_subscriber::fmt()
            .with_max_level(Level::WARN)
            .with_writer(move || writer.clone());
        let _second = Dispatch::new(tracing::subscriber::NoSubscriber::new());
        Self {
            text,
            _guard: tracing::subscriber::set_default(subscriber.finish()),
            _second,
        }
    }

    pub fn text(&self) -> String {
        self.text.0.lock().unwrap().clone()
    }

    /// Waits until `part` has been logged `count` times.
    pub async fn expect(&self, count: usize, part: &str) {
        let logged = async {
            while self.text().matches(part).count() < count {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        assert!(
            tokio::time::timeout(LIMIT, logged).await.is_ok(),
            "`{part}` is missing from:\n{}",
            self.text()
        );
    }
}

/// Repeats the current test in a child process, which runs `scenario`, and passes its standard error to `check`.
pub fn check_stderr(scenario: impl FnOnce(), check: impl FnOnce(&str)) {
    const IS_CHILD: &str = "MPCAL_TEST_CHILD";
    if env::var_os(IS_CHILD).is_some() {
        return scenario();
    }

    let output = Command::new(env::current_exe().unwrap())
        .args(["--exact", thread::current().name().unwrap()])
        .env(IS_CHILD, "1")
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    check(&String::from_utf8_lossy(&output.stderr));
}
