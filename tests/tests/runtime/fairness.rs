//! Tests that a node provides the fairness that `verify` assumes.

use std::sync::Arc;

use mpcal_runtime::Node;
use mpcal_runtime::resource::Shared;

mod model {
    // After `start`, a turn of an even number of steps ends with the lock held.
    mpcal_macros::mpcal! { r#"
        --mpcal Lock {
          archetype Worker(ref lock, ref entered) variables rounds = 0; {
            start: skip;
            enter:
              await ~lock;
              lock := TRUE;
              if (rounds = 0) { entered := entered + 1; };
            leave:
              lock := FALSE;
              rounds := rounds + 1;
              assert rounds < 1000;
              if (entered < 3) { goto enter; };
          }
          variables lock = FALSE, entered = 0;
          fair+ process (worker \in 1..3) == instance Worker(ref lock, ref entered);
        }
    "# }
}

#[tokio::test(start_paused = true)]
async fn a_strongly_fair_process_gets_a_contended_lock() {
    let (lock, entered) = (Shared::new(false), Shared::new(0));
    let constants = Arc::new(model::Constants {});
    let mut node = Node::new();
    for id in 1..=3 {
        let parameters = model::WorkerParameters {
            lock: lock.clone(),
            entered: entered.clone(),
        };
        node.spawn(model::Worker::new(id, &constants, parameters).unwrap());
    }

    node.join().await.unwrap();
    assert_eq!(entered.load(), 3);
}
