//! The simulated name service. A query is answered at once, and never reaches the operating system.

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::Simulation;
use super::world::World;

/// The IP addresses of each host name.
pub(super) type Names = BTreeMap<String, Vec<IpAddr>>;

impl Simulation {
    /// Makes the host name `name` resolve to `addresses` from the start of the run. See [`World::bind_name`].
    pub fn bind_name(
        &mut self,
        name: &str,
        addresses: impl IntoIterator<Item = impl Into<IpAddr>>,
    ) -> &mut Self {
        self.names.insert(
            name.to_owned(),
            addresses.into_iter().map(Into::into).collect(),
        );
        self
    }
}

impl World {
    /// Makes the host name `name` resolve to `addresses`, in that order, on all nodes and from now on.
    ///
    /// Initially, only `localhost` and the names from [`Simulation::bind_name`] exist.
    pub fn bind_name(&self, name: &str, addresses: impl IntoIterator<Item = impl Into<IpAddr>>) {
        let addresses: Vec<IpAddr> = addresses.into_iter().map(Into::into).collect();
        self.log_detail(format_args!("{name} resolves to {addresses:?}"));
        self.network()
            .names
            .lock()
            .insert(name.to_owned(), addresses);
    }

    /// Removes the host name `name`, so that it no longer resolves.
    pub fn unbind_name(&self, name: &str) {
        self.bind_name(name, std::iter::empty::<IpAddr>());
    }

    pub(super) fn resolve(&self, name: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        match self.network().names.lock().get(name) {
            Some(addresses) => Ok(addresses
                .iter()
                .map(|ip| SocketAddr::new(*ip, port))
                .collect()),
            None if name == "localhost" => Ok(vec![(Ipv4Addr::LOCALHOST, port).into()]),
            None => Err(io::Error::new(
                io::ErrorKind::NotFound,
                "the simulation has no such name",
            )),
        }
    }
}
