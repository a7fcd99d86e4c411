//! A crate that includes the generated code of the examples, to check that it passes the strictest lints a user may
//! enable.

#![deny(warnings, missing_docs, clippy::all, clippy::pedantic)]

/// Bracha's reliable broadcast.
pub mod bracha {
    include!("../../../snapshots/bracha.rs");
}

/// The consensus layer of the modular store.
pub mod consensus {
    include!("../../../snapshots/consensus.rs");
}

/// CRDT counters.
pub mod counter {
    include!("../../../snapshots/counter.rs");
}

/// The distributed work queue.
pub mod dqueue {
    include!("../../../snapshots/dqueue.rs");
}

/// The introductory echo example.
pub mod echo {
    include!("../../../snapshots/echo.rs");
}

/// A grow-only set.
pub mod growset {
    include!("../../../snapshots/growset.rs");
}

/// The load balancer for file servers.
pub mod loadbalancer {
    include!("../../../snapshots/loadbalancer.rs");
}

/// The lock service.
pub mod locksvc {
    include!("../../../snapshots/locksvc.rs");
}

/// A petition built on the grow-only set.
pub mod nested {
    include!("../../../snapshots/nested.rs");
}

/// The primary-backup key-value store.
pub mod pbkv {
    include!("../../../snapshots/pbkv.rs");
}

/// The proxy.
pub mod proxy {
    include!("../../../snapshots/proxy.rs");
}

/// The Raft key-value store.
pub mod raftkv {
    include!("../../../snapshots/raftkv.rs");
}

/// The key-value store ordered by logical clocks.
pub mod replicatedkv {
    include!("../../../snapshots/replicatedkv.rs");
}

/// The shared replicated counter.
pub mod shcounter {
    include!("../../../snapshots/shcounter.rs");
}

/// The shopping cart.
pub mod shopcart {
    include!("../../../snapshots/shopcart.rs");
}

/// The job scheduler, which imports a library.
pub mod scheduler {
    include!("../../../snapshots/scheduler.rs");
}

/// Simplex, a Byzantine fault-tolerant log.
pub mod simplex {
    include!("../../../snapshots/simplex.rs");
}

/// The modular store.
pub mod store {
    include!("../../../snapshots/store.rs");
}

/// Transfers between the branches of a bank.
pub mod transfers {
    include!("../../../snapshots/transfers.rs");
}
