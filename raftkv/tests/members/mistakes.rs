//! An operator's mistakes with directories and addresses. Production runs on the nodes 1 to 3.

use mpcal_runtime::host;
use raftkv::settings::Settings;

use super::SECOND;
use super::operator::{Operator, file_settings, has, put, scenario, scenario_on, settings};
use super::recovery::{read_files, write_files};
use crate::damage::Files;

/// Returns the settings of `member` in a cluster whose members run on the given `nodes`.
pub(super) fn placed<const N: usize>(member: usize, nodes: [usize; N]) -> Settings {
    let address = |node| format!("10.0.0.{node}:2380").parse().unwrap();
    let mut settings = settings(member, N, "data");
    settings.consensus.listen_peers = address(nodes[member - 1]);
    for (listed, node) in settings.consensus.initial_cluster.iter_mut().zip(nodes) {
        listed.peers = address(node);
    }
    settings
}

async fn restart(operator: &Operator, node: usize) {
    operator.start(node, settings(node, 3, "data")).await;
}

/// Returns the files of a member, which is restarted.
async fn snapshot(operator: &Operator, node: usize) -> Files {
    let files = read_files(operator, node).await.unwrap();
    restart(operator, node).await;
    operator.handle(node).ready().await;
    files
}

async fn assert_refused(operator: &Operator, node: usize, expected: &str) {
    let exit = host::timeout(20 * SECOND, operator.exit(node)).await;
    let explanation = exit.expect("the server must stop").unwrap_err();
    assert!(explanation.contains(expected), "{explanation}");
}

#[test]
fn a_copy_of_a_running_member_does_not_start() {
    scenario_on(4, |operator| async move {
        operator.found().await;
        write_files(&operator, 4, snapshot(&operator, 3).await).await;

        operator.start(4, placed(3, [1, 2, 4])).await;
        assert_refused(&operator, 4, "still answers at 10.0.0.3:2380").await;
        operator.handle(3).run(put("key")).await?;

        // The refusal's advice makes the copy a cluster of its own.
        let mut forced = placed(3, [1, 2, 4]);
        forced.consensus.forces_new_cluster = true;
        operator.start(4, forced).await;
        operator.handle(4).run(put("staging")).await?;
        operator.handle(3).read_barrier().await?;
        assert!(!has(&operator.handle(3), "staging"));
        Ok(())
    });
}

#[test]
fn a_copy_with_another_cluster_file_is_refused_by_the_peers() {
    scenario_on(4, |operator| async move {
        for node in 1..=3 {
            operator.start(node, file_settings(node, 3)).await;
        }
        operator.handle(3).run(put("key")).await?;
        write_files(&operator, 4, read_files(&operator, 3).await?).await;
        operator.start(3, file_settings(3, 3)).await;

        let mut copy = file_settings(3, 3);
        copy.consensus.listen_peers = "10.0.0.4:2380".parse()?;
        copy.consensus.initial_cluster[2].peers = "10.0.0.4:2380".parse()?;
        operator.start(4, copy).await;
        assert_refused(&operator, 4, "still answers at 10.0.0.3:2380").await;
        operator.handle(3).run(put("later")).await?;
        Ok(())
    });
}

#[test]
fn a_copy_of_the_cluster_uses_only_its_own_addresses() {
    scenario_on(5, |operator| async move {
        operator.found().await;
        for member in 1..=2 {
            write_files(&operator, member + 3, read_files(&operator, member).await?).await;
        }
        for member in 1..=2 {
            operator.start(member + 3, placed(member, [4, 5, 6])).await;
        }
        operator.handle(4).run(put("staging")).await?;
        host::sleep(5 * SECOND).await;

        restart(&operator, 1).await;
        operator.handle(3).run(put("production")).await?;
        assert!(!has(&operator.handle(3), "staging"));
        Ok(())
    });
}

#[test]
fn strangers_do_not_halt_a_member_even_without_a_leader() {
    scenario_on(5, |operator| async move {
        operator.found().await;
        operator.handle(3).run(put("production")).await?;
        operator.stop(3).await;
        for member in 1..=2 {
            let mut new = placed(member, [4, 5, 3]);
            new.consensus.assumes_new = true;
            operator.start(member + 3, new).await;
        }
        operator.handle(4).run(put("staging")).await?;

        for node in 1..=2 {
            operator.stop(node).await;
        }
        restart(&operator, 3).await;
        for member in [1, 2, 1, 2] {
            operator.start(member + 3, placed(member, [4, 5, 3])).await;
            host::sleep(2 * SECOND).await;
        }

        restart(&operator, 1).await;
        let member = operator.handle(3);
        member.read_barrier().await?;
        assert!(has(&member, "production") && !has(&member, "staging"));
        Ok(())
    });
}

#[test]
fn a_member_keeps_the_committed_entries_that_a_new_leader_lacks() {
    scenario(|operator| async move {
        operator.found().await;
        host::sleep(SECOND).await;
        operator.stop(3).await;
        let old = snapshot(&operator, 2).await;
        operator.handle(1).run(put("only copy")).await?;
        host::sleep(SECOND).await;
        operator.stop(1).await;

        // The new log is longer, so it does not look like an old copy. The copy has also forgotten the last election,
        // so the new entries may have the same term as the lost ones.
        write_files(&operator, 2, old).await;
        restart(&operator, 2).await;
        restart(&operator, 3).await;
        for _ in 0..10 {
            operator.handle(2).run(put("new")).await?;
        }

        restart(&operator, 1).await;
        assert_refused(&operator, 1, "committed entries that the leader lacks").await;
        for node in 2..=3 {
            operator.stop(node).await;
        }
        restart(&operator, 1).await;
        assert_refused(&operator, 1, "as data/halted records").await;

        let mut forced = settings(1, 3, "data");
        forced.consensus.forces_new_cluster = true;
        operator.start(1, forced).await;
        operator.handle(1).ready().await;
        assert!(has(&operator.handle(1), "only copy"));
        Ok(())
    });
}

#[test]
fn a_snapshot_does_not_replace_the_committed_entries_that_a_leader_lacks() {
    scenario(|operator| async move {
        operator.found().await;
        let old = snapshot(&operator, 2).await;
        operator.stop(3).await;
        operator.handle(1).run(put("only copy")).await?;
        for node in 1..=2 {
            operator.stop(node).await;
        }

        write_files(&operator, 2, old).await;
        for _ in 0..3 {
            for node in 2..=3 {
                let mut compacting = settings(node, 3, "data");
                compacting.consensus.keep = 2;
                operator.start(node, compacting).await;
            }
            for _ in 0..20 {
                operator.handle(2).run(put("new")).await?;
            }
        }
        host::sleep(5 * SECOND).await;

        restart(&operator, 1).await;
        assert_refused(&operator, 1, "committed entries that the leader lacks").await;
        Ok(())
    });
}

/// With a cluster file, a wiped server waits for a leader's word instead of halting.
#[test]
fn an_empty_majority_founds_no_cluster_once_it_has_seen_a_member_with_data() {
    scenario(|operator| async move {
        for node in 1..=3 {
            operator.start(node, file_settings(node, 3)).await;
        }
        for node in 1..=3 {
            operator.handle(node).run(put("key")).await?;
        }
        for node in 1..=2 {
            write_files(&operator, node, Files::new()).await;
        }
        host::sleep(SECOND).await;

        for _ in 0..2 {
            for node in 1..=2 {
                operator.start(node, file_settings(node, 3)).await;
            }
            host::sleep(5 * SECOND).await;
            assert_eq!(operator.handle(1).leader(), None);
            operator.stop(3).await;
        }
        Ok(())
    });
}

#[test]
fn a_wiped_sole_founder_is_stopped_by_its_former_peers() {
    scenario(|operator| async move {
        operator.start(1, settings(1, 1, "data")).await;
        let url = super::operator::peer_url(2);
        operator.handle(1).add_member(&url, false).await?;
        let mut joining = settings(2, 2, "data");
        joining.consensus.joins = true;
        operator.start(2, joining).await;
        operator.handle(2).run(put("key")).await?;
        host::sleep(SECOND).await;

        // The peer dials ever more rarely meanwhile.
        operator.stop(1).await;
        host::sleep(10 * SECOND).await;
        operator.start(1, settings(1, 1, "empty")).await;
        assert_refused(&operator, 1, "wiped or replaced").await;
        Ok(())
    });
}

#[test]
fn an_old_cluster_does_not_halt_a_single_server_with_a_reused_name_and_address() {
    scenario(|operator| async move {
        operator.found().await;
        for node in 1..=3 {
            operator.stop(node).await;
        }
        operator.start(1, settings(1, 1, "single")).await;
        operator.handle(1).run(put("key")).await?;

        for node in 2..=3 {
            restart(&operator, node).await;
        }
        for _ in 0..2 {
            host::sleep(10 * SECOND).await;
            operator.handle(1).run(put("key")).await?;
            operator.start(1, settings(1, 1, "single")).await;
        }
        Ok(())
    });
}
