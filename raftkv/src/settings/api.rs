//! The settings of etcd's API.

use mpcal_runtime::host::Address;

/// The listeners and limits of etcd's API.
#[derive(Clone)]
#[non_exhaustive]
pub struct ApiSettings {
    /// The addresses on which this server accepts etcd clients.
    pub listeners: Vec<ClientListener>,
    /// The URLs that this server publishes for etcd clients.
    pub advertised_urls: Vec<String>,
    /// The maximum size of a request, in bytes.
    pub max_request_bytes: usize,
    /// The maximum number of operations or comparisons in a transaction.
    pub max_txn_ops: usize,
    /// The interval between progress notifications on an idle watch that asked for them.
    pub watch_progress_interval: std::time::Duration,
}

impl Default for ApiSettings {
    fn default() -> Self {
        Self {
            listeners: Vec::new(),
            advertised_urls: Vec::new(),
            max_request_bytes: 1536 << 10,
            max_txn_ops: 128,
            watch_progress_interval: std::time::Duration::from_secs(600),
        }
    }
}

/// An address on which a server accepts etcd clients.
#[derive(Clone)]
#[non_exhaustive]
pub struct ClientListener {
    /// The address to bind.
    pub address: Address,
}

impl ClientListener {
    /// Returns a listener without TLS.
    #[must_use]
    pub fn new(address: Address) -> Self {
        Self { address }
    }
}
