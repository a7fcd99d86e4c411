//! Loopback ports for programs that bind them later, or again after a restart.
//!
//! The ports are below the ephemeral range, so no connection takes one while its node is down. A process reserves a
//! block of ports by listening on the block's first port until it exits, so no two tests get the same port.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::ops::Range;
use std::sync::Mutex;
use std::{mem, process};

const BLOCK_SIZE: u16 = 50;

/// The ports that are used first, because `mpcal-build run` picks from the spare ones without reserving them.
const PREFERRED: Range<u16> = 3_000..6_000;
const SPARE: Range<u16> = 10_000..32_000;

/// Returns a loopback address with a free port.
pub fn free_address() -> SocketAddr {
    (Ipv4Addr::LOCALHOST, free_port()).into()
}

/// Returns a free loopback port.
pub fn free_port() -> u16 {
    free_ports(1)
}

/// Returns the first of `count` consecutive free loopback ports.
pub fn free_ports(count: u16) -> u16 {
    static UNUSED: Mutex<Range<u16>> = Mutex::new(0..0);
    assert!(count < BLOCK_SIZE, "{count} ports do not fit in a block");

    let mut unused = UNUSED.lock().expect("the ports have not run out");
    loop {
        if unused.len() < count.into() {
            *unused = reserve_block();
        }
        let first = unused.start;
        unused.start += count;
        if (first..unused.start).all(is_free) {
            return first;
        }
    }
}

fn reserve_block() -> Range<u16> {
    // Successive tests start at different blocks, in case one leaves a node that still dials its peers.
    let mut blocks: Vec<_> = PREFERRED.step_by(BLOCK_SIZE.into()).collect();
    let offset = process::id() as usize % blocks.len();
    blocks.rotate_left(offset);
    blocks.extend(SPARE.step_by(BLOCK_SIZE.into()));

    for first in blocks {
        if let Some(reservation) = bind(first) {
            mem::forget(reservation);
            return first + 1..first + BLOCK_SIZE;
        }
    }
    panic!("no block of ports is free");
}

fn is_free(port: u16) -> bool {
    let can_bind = bind(port).is_some();

    // A child that another thread is starting keeps a copy of the listener until it calls `exec`.
    can_bind && TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_err()
}

fn bind(port: u16) -> Option<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()
}

#[test]
fn no_port_is_given_out_twice() {
    let mut taken: std::collections::BTreeSet<_> = reserve_block().collect();
    for count in 1..=16 {
        let first = free_ports(count);
        assert!((first..first + count).all(|port| taken.insert(port)));
    }
}
