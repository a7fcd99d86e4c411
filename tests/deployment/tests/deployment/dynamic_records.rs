//! Stored records inside a dynamic `Value`, after an edit of their fields.

use std::future::pending;

use mpcal_runtime::deploy::BoxError;
use mpcal_runtime::value::Value;
use tokio::task::yield_now;

mod onion {
    mpcal_runtime::include_model!("onion");
}

mod onion_next {
    mpcal_runtime::include_model!("onion_next");
}

/// Runs the node of `$deployment` until it finishes, in a runtime whose end releases the log.
macro_rules! run {
    ($deployment:expr, $data:expr) => {
        tokio::runtime::Runtime::new()?.block_on(async {
            let cluster = $deployment.loopback(0)?.data($data.path());
            let mut running = loop {
                match $deployment.start_all(&cluster).await {
                    // A node that has failed to start closes its log in the background.
                    Err(error) if error.to_string().contains("it is in use") => yield_now().await,
                    started => break started?,
                }
            };
            running.run_until(pending()).await.map(drop)
        })
    };
}

#[test]
fn a_record_that_the_model_no_longer_builds_needs_a_migration() -> Result<(), BoxError> {
    let data = tempfile::tempdir()?;
    let old = onion::deployment();
    run!(old, data)?;
    run!(old, data)?;

    let new = onion_next::deployment();
    let refusal = run!(new, data).unwrap_err().to_string();
    assert!(refusal.contains("fields `core`, which"), "{refusal}");

    let new = new.prepare(|node| Ok(node.wal()?.migrate("layers", 1, Ok::<Value, _>)?));
    run!(new, data)?;
    run!(new, data)?;
    Ok(())
}
