//! A restart with other settings for a lease.

use std::time::Duration;

use mpcal_runtime::host::sleep;

use crate::durable_replication::warnings_of;
use crate::simulation::patrol;

#[test]
fn another_duration_is_refused() {
    let deployment = patrol::deployment().call_archive(|_| async { Ok(true) });
    warnings_of(async {
        let mut cluster = deployment.loopback(7000)?;
        for _ in 0..2 {
            deployment.start_all(&cluster).await?.shut_down().await?;
            sleep(Duration::from_secs(1)).await;
        }

        let lease = cluster.settings.resources.entry("leases".to_owned());
        lease.or_default().duration = Some(Duration::from_secs(1));
        let error = deployment.start_all(&cluster).await.err().unwrap();
        let change = "`lease leases` was 2s with a drift of 10%, and is now 1s";
        assert!(error.to_string().contains(change), "{error}");
        Ok(())
    });
}
