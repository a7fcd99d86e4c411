//! Members that have the same log, but different keys.

use mpcal_runtime::host;
use raftkv::cluster;
use raftkv::store::blob;

use super::SECOND;
use super::operator::{self, put, scenario};
use super::recovery::{post, request, settings};

const KEY: &str = r#"{"key": "b2xk"}"#;

#[test]
fn a_member_with_other_keys_is_named_in_an_alarm_even_if_it_leads() {
    scenario(|operator| async move {
        operator.start(1, operator::settings(1, 1, "source")).await;
        operator.handle(1).run(put("key")).await?;
        let intact = operator.handle(1).state_machine().load().store;
        let mut altered = intact.clone();
        let mut content = altered.keys.at(&blob(b"key"))?.clone();
        content.value = blob(b"other");
        altered.keys.insert(blob(b"key"), content);

        for (node, store) in (1..).zip([intact.clone(), intact, altered]) {
            let mut settings = settings(node, 3);
            settings.storage.corruption_check_interval = Some(SECOND / 4);
            let consensus = settings.consensus.clone();
            let create = async move { cluster::create_data_directory(&consensus, store).await };
            operator.execute(node, create).await;
            operator.start(node, settings).await;
        }
        let corrupt = operator.handle(3).id;
        operator.handle(1).move_leader(corrupt).await?;
        host::sleep(SECOND).await;

        let alarms = request(1, "POST /v3/maintenance/alarm", "{}").await?;
        assert_eq!(alarms.matches("CORRUPT").count(), 1, "{alarms}");
        assert!(alarms.contains(&corrupt.to_string()), "{alarms}");
        let refusal = request(1, "POST /v3/kv/put", KEY).await?;
        assert!(refusal.contains("etcdserver: corrupt cluster"), "{refusal}");
        post(1, "kv/range", KEY).await?;
        for route in ["kv/range", "kv/txn", "maintenance/snapshot"] {
            let body = if route == "kv/range" { KEY } else { "{}" };
            let refusal = request(3, &format!("POST /v3/{route}"), body).await?;
            assert!(refusal.contains("etcdserver: corrupt cluster"), "{refusal}");
        }

        operator.handle(1).remove_member(corrupt).await?;
        let disarm =
            format!(r#"{{"action": "DEACTIVATE", "alarm": "CORRUPT", "memberID": "{corrupt}"}}"#);
        post(1, "maintenance/alarm", &disarm).await?;

        // Writes during a comparison raise no alarm.
        let end = host::now() + SECOND;
        while host::now() < end {
            post(1, "kv/put", KEY).await?;
        }
        Ok(())
    });
}
