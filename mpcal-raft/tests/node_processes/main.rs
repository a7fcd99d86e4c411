//! Replicated nodes as real processes on Linux: the tutorial's order store under faults and in an operator's hands.
//!
//! This executable is also the nodes' program. It has its own runner, because libtest would refuse their command line.
//!
//! | variable | default | sets |
//! | --- | --- | --- |
//! | `SEED` | 1 | the seed of the first schedule of faults |
//! | `NODE_SCHEDULES` | 1 | the number of schedules |
//! | `NODE_SCHEDULES_AT_ONCE` | 1 | the number of schedules that run at the same time, each of which needs a core |

mod clients;
mod cluster;
mod history;
mod operation;
mod order;
mod program;
mod proxy;
mod runner;
mod schedules;

use std::process::ExitCode;

// The model names this type.
use self::order::Order;

fn main() -> ExitCode {
    if program::version().is_some() {
        return program::main();
    }

    let tests = runner::tests![
        schedules::histories_under_faults_are_linearizable,
        operation::replicas_are_added_and_removed_on_sighup,
        operation::one_disk_of_three_continues_once_the_loss_is_accepted,
        operation::a_replica_without_credentials_does_not_start_on_loopback,
        operation::replicas_with_a_secret_fail_over_and_refuse_another,
        operation::the_status_names_the_leader_and_a_stopped_replica,
        operation::a_backup_of_running_replicas_is_restored_into_empty_directories,
        operation::a_stopped_node_becomes_replicated_through_its_cluster_file,
    ];
    runner::run(&tests)
}
