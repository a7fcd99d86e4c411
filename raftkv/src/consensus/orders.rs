//! The queue of operators' requests to change the membership or the leader.

use mpcal_runtime::resource::{Input, Shared};
use mpcal_runtime::{Abort, MappingMacro, Section, StepResult};

use super::forbidden;
use super::members::Details;
use super::peers::PeerPort;
use super::roll_call::RollCallGate;
use crate::model::Wish;
use crate::raft::{self, ADD_VOTER, Configuration, Order, PROMOTE, REMOVE};

/// The requests of etcd's API, merged with those of raftkv's own protocol, which name a server only by its id.
pub(crate) struct Orders {
    pub id: i64,
    pub orders: Input<Order>,
    pub wishes: Input<Wish>,
    pub roll_call: RollCallGate,
    /// The requests that have passed the roll call.
    pub confirmed: Input<Order>,
    pub port: PeerPort,
    pub configuration: Shared<Configuration>,
}

impl Orders {
    /// Returns a request without effect: the promotion of the leader.
    fn no_change(&self) -> Order {
        Order {
            operation: PROMOTE,
            server: self.id,
            details: Details::default().encode(),
            base: 0,
        }
    }

    fn order(&self, Wish { server, decides }: Wish, configuration: &Configuration) -> Order {
        let order = |operation, server, details: Details| Order {
            operation,
            server,
            details: details.encode(),
            base: 0,
        };
        match (
            decides,
            configuration.members.get(&server),
            self.port.peers.get(&server),
        ) {
            (false, _, _) if server != self.id => order(REMOVE, server, Details::default()),
            (true, Some(_), _) => order(PROMOTE, server, Details::default()),
            (true, None, Some(peers)) => {
                let clients = self
                    .port
                    .clients
                    .get(&server)
                    .map(|address| address.to_string())
                    .unwrap_or_default();
                let details = Details {
                    peer_urls: vec![format!("tcp://{peers}")],
                    clients,
                    ..Details::default()
                };
                order(ADD_VOTER, server, details)
            }
            // This protocol cannot remove the leader or add an unknown server.
            (false, _, _) | (true, None, None) => self.no_change(),
        }
    }
}

impl raft::Wanted for Orders {}

impl MappingMacro for Orders {
    type Index = ();
    type Read = Order;
    type Write = Order;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<Order> {
        match self.confirmed.read(section, &()) {
            Err(Abort::Retry) => {}
            other => return other,
        }

        let order = match self.orders.read(section, &()) {
            Err(Abort::Retry) => {
                let wish = self.wishes.read(section, &())?;
                self.order(wish, self.configuration.get(section))
            }
            other => other?,
        };
        let is_held = self.roll_call.holds(section, &order);
        Ok(if is_held { self.no_change() } else { order })
    }

    fn write(&mut self, _: &mut Section, (): &(), _: Order) -> StepResult<()> {
        forbidden("give orders")
    }
}
