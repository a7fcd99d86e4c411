//! The problems of a log that its node reports: a write that does not return, unrepaired damage, and a failure.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Wal;
use crate::health::{Problem, ProblemKind};
use crate::host;

/// The time after which a write counts as hung.
const HUNG_WRITE: Duration = Duration::from_secs(3);

impl Wal {
    /// Returns the log's current problems.
    #[doc(hidden)]
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        let path = self.0.path.get();
        let subject = || path.map_or_else(|| "the log".to_owned(), |it| it.display().to_string());

        if self.0.failed.load(Ordering::Acquire) {
            let message = format!("{}: {}", subject(), self.error());
            return vec![Problem::new(ProblemKind::FailedDisk, subject(), message)];
        }

        if let Some(message) = self.0.scrubbing.damage.lock().clone() {
            return vec![Problem::new(ProblemKind::FailedDisk, subject(), message)];
        }

        let began_at = *self.0.write_began_at.lock();
        let time = began_at.map(|began_at| host::now() - began_at);
        let Some(time) = time.filter(|time| *time >= HUNG_WRITE) else {
            return Vec::new();
        };
        let suspect = match self.is_replicated() {
            true => "that a majority of the replicas is running, and their disks",
            false => "the disk",
        };
        let message = format!(
            "a write to {} has not returned for {} s, and all messages and replies wait for it; check {suspect}",
            subject(),
            time.as_secs()
        );
        vec![Problem::new(ProblemKind::HungFsync, subject(), message).with_age(time)]
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::mpsc;

    use super::*;
    use crate::MappingMacro;
    use crate::conformance::commit;
    use crate::resource::Durable;
    use crate::wal::Storage;

    /// A disk whose flushes wait for their results.
    struct Stalling(mpsc::Receiver<io::Result<()>>);

    impl Storage for Stalling {
        fn append(&mut self, _: &[u8]) -> io::Result<()> {
            Ok(())
        }

        fn flush(&mut self) -> io::Result<()> {
            self.0.recv().unwrap()
        }
    }

    #[tokio::test]
    async fn a_flush_that_does_not_return_is_a_problem_until_it_fails() {
        let (finish, results) = mpsc::channel();
        let wal = Wal::on(Stalling(results));
        let kinds = || Vec::from_iter(wal.problems().iter().map(|problem| problem.kind));

        let mut number = Durable::new(&wal, "number", 0_i64).unwrap();
        let written = commit(|section| number.write(section, &(), 1));
        written.await.unwrap();
        while wal.0.write_began_at.lock().is_none() {
            host::sleep(Duration::from_millis(1)).await;
        }

        *wal.0.write_began_at.lock() = Some(host::now() - HUNG_WRITE);
        assert_eq!(kinds(), [ProblemKind::HungFsync]);

        finish.send(Err(io::ErrorKind::StorageFull.into())).unwrap();
        wal.failure().await;
        assert_eq!(kinds(), [ProblemKind::FailedDisk]);
    }
}
