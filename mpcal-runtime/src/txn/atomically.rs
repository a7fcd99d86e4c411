//! Critical sections that the surrounding program runs, outside any archetype.

use crate::base::error::{Abort, StepResult};
use crate::txn::section::Section;
use crate::value::Value;

const LABEL: &str = "atomically";

/// Runs the closure `run` as a critical section outside any archetype, and commits it.
///
/// The closure runs again if the section conflicts with another commit. Its writes to one write-ahead log form one
/// record, which may not be on disk yet when this function returns.
///
/// The model does not know about this step, so use it to prepare or repair resources before their archetypes start.
///
/// # Errors
/// Returns the closure's error, or the error that prevented the commit. The section then has no effect.
///
/// # Cancel safety
/// This function is cancel safe: the section commits atomically or not at all.
///
/// # Examples
///
/// ```
/// use mpcal_runtime::resource::Shared;
/// use mpcal_runtime::{atomically, MappingMacro};
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut balance = Shared::new(10_i64);
/// let withdrawal = atomically(|section| {
///     let before = balance.read(section, &())?;
///     section.wait_for(before >= 3)?;
///     balance.write(section, &(), before - 3)
/// });
/// withdrawal.await.unwrap();
/// assert_eq!(balance.load(), 7);
/// # }
/// ```
pub async fn atomically<T>(run: impl FnMut(&mut Section) -> StepResult<T>) -> StepResult<T> {
    atomically_as(Value::Int(0), run).await
}

/// Runs `run` like [`atomically`], on behalf of `process`. Its messages stay in order with those of that process.
pub(crate) async fn atomically_as<T>(
    process: Value,
    mut run: impl FnMut(&mut Section) -> StepResult<T>,
) -> StepResult<T> {
    let mut section = Section::new(process);
    section.begin(LABEL);

    loop {
        let attempt = match run(&mut section) {
            Ok(value) => std::future::poll_fn(|cx| section.poll_pre_commit(cx))
                .await
                .map(|()| value),
            Err(abort) => Err(abort),
        };
        match attempt.and_then(|value| section.commit(LABEL).map(|()| value)) {
            Ok(value) => return Ok(value),
            Err(abort)
                if !matches!(abort, Abort::Conflict)
                    && (matches!(abort, Abort::Retry) || section.is_valid()) =>
            {
                section.abort();
                return Err(abort);
            }
            Err(_) => section.retry_path(),
        }
        tokio::task::yield_now().await;
    }
}
