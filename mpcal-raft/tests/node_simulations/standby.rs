//! A follower of a generated node decodes the stored values before it takes over.

use std::cell::Cell;

use mpcal_runtime::host;
use mpcal_sim::simulation::{Fault, Faults, Simulation};
use serde::{Deserialize, Deserializer};

use crate::orders::{self, FrontHandle, Orders, StoreHandle};
use crate::registers::{self, SECOND};

thread_local! {
    /// The number of orders that all nodes of this thread's simulation have decoded.
    static DECODED_COUNT: Cell<usize> = const { Cell::new(0) };
}

pub fn decode_and_count<'de, D: Deserializer<'de>>(decoder: D) -> Result<i64, D::Error> {
    DECODED_COUNT.update(|count| count + 1);
    i64::deserialize(decoder)
}

#[test]
fn a_takeover_does_not_decode_the_stored_orders() {
    const ORDER_COUNT: usize = 50;
    let deployment = orders::deployment().replicate(mpcal_raft::replication());
    let layout = deployment.loopback(7000).unwrap().replicate("store", 3);
    let mut simulation = Simulation::new(1);
    let cluster = simulation.deploy_cluster(&deployment, &layout);
    simulation
        .faults(Faults::none())
        .fault(10 * SECOND, Fault::Pause("store.1".to_owned(), 5 * SECOND));

    let run = simulation.run(|world| async move {
        let front: FrontHandle = cluster.process("front").await;
        for quantity in 0..ORDER_COUNT as i64 {
            let request = orders::Request::Put {
                id: quantity.to_string().as_str().into(),
                order: Orders::new(crate::Order { quantity }),
                request_id: 0,
            };
            let requests = front.requests().unwrap();
            requests.call(request, 5 * SECOND).await.unwrap();
        }

        host::sleep(10 * SECOND - world.elapsed()).await;
        DECODED_COUNT.set(0);
        host::sleep(3 * SECOND).await;

        let second = registers::node::<orders::Constants>(&cluster, "store.2").await;
        let third = registers::node::<orders::Constants>(&cluster, "store.3").await;
        assert!(second.is_leader() || third.is_leader());
        assert!(DECODED_COUNT.get() < 5, "{}", DECODED_COUNT.get());

        let store: StoreHandle = second.process("store").unwrap();
        assert_eq!(store.query(|it| it.stored.len()).await, Ok(ORDER_COUNT));
        Ok::<_, String>(())
    });
    assert_eq!(run.outcome, Ok(()));
}
