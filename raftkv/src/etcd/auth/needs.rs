//! The permissions that each kind of request needs.

use bytes::Bytes;

use super::policy::{Interval, User};
use crate::etcd::api::alarm_request::AlarmAction;
use crate::etcd::api::election::{LeaderRequest, ProclaimRequest, ResignRequest};
use crate::etcd::api::request_op::Request as Operation;
use crate::etcd::api::{
    AlarmRequest, DeleteRangeRequest, LeaseRevokeRequest, LeaseTimeToLiveRequest, PutRequest,
    RangeRequest, TxnRequest,
};
use crate::raft::{Lease, Store};

/// A condition on the caller. A user with the role `root` meets all of them.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::etcd) enum Need {
    /// Being any user, or having a trusted certificate and no token.
    Identity,
    /// Being any user.
    Login,
    /// Having the role `root`, according to a quorum.
    Root,
    /// Having the role `root`, according to this server if it knows no leader.
    Inspect,
    /// Being the given user.
    User(String),
    /// Having the given role.
    Role(String),
    /// The permission to read the keys that a key and a range end select.
    Read(Bytes, Bytes),
    /// The permission to write the keys that a key and a range end select.
    Write(Bytes, Bytes),
    /// The permission to read all keys of a lease.
    ReadLease(i64),
    /// The permission to write all keys of a lease.
    WriteLease(i64),
    /// The permission to write the keys of a lease that this server knows of, which costs no message to the leader.
    Renew(i64),
    /// The permission to read the keys of all leases.
    ListLeases,
}

impl Need {
    pub(in crate::etcd) fn read(key: &Bytes, range_end: &Bytes) -> Self {
        Self::Read(key.clone(), range_end.clone())
    }

    pub(in crate::etcd) fn write(key: &Bytes, range_end: &Bytes) -> Self {
        Self::Write(key.clone(), range_end.clone())
    }

    pub(super) fn concerns_lease_keys(&self) -> bool {
        matches!(
            self,
            Self::ReadLease(_) | Self::WriteLease(_) | Self::ListLeases
        )
    }

    /// Returns `true` if `user`, who is called `name` and is not root, meets the need.
    pub(super) fn is_met(&self, name: &str, user: &User, store: &Store) -> bool {
        let may_read = |lease: &Lease| {
            lease
                .keys
                .iter()
                .all(|key| user.readable.covers(&Interval::new(key, &[])))
        };
        let may_write = |lease: &Lease| {
            lease
                .keys
                .iter()
                .all(|key| user.writable.covers(&Interval::new(key, &[])))
        };
        match self {
            Self::Identity | Self::Login => true,
            Self::Root | Self::Inspect => false,
            Self::User(other) => other == name,
            Self::Role(role) => user.roles.contains(role),
            Self::Read(key, end) => user.readable.covers(&Interval::new(key, end)),
            Self::Write(key, end) => user.writable.covers(&Interval::new(key, end)),
            Self::ReadLease(id) => store.leases.get(id).is_none_or(may_read),
            Self::WriteLease(id) | Self::Renew(id) => store.leases.get(id).is_none_or(may_write),
            Self::ListLeases => store.leases.values().all(may_read),
        }
    }
}

pub(in crate::etcd) fn anybody<T>(_: &T) -> Vec<Need> {
    Vec::new()
}

pub(in crate::etcd) fn identity<T>(_: &T) -> Vec<Need> {
    vec![Need::Identity]
}

pub(in crate::etcd) fn login<T>(_: &T) -> Vec<Need> {
    vec![Need::Login]
}

pub(in crate::etcd) fn root<T>(_: &T) -> Vec<Need> {
    vec![Need::Root]
}

pub(in crate::etcd) fn inspect<T>(_: &T) -> Vec<Need> {
    vec![Need::Inspect]
}

pub(in crate::etcd) fn range(request: &RangeRequest) -> Vec<Need> {
    vec![Need::read(&request.key, &request.range_end)]
}

pub(in crate::etcd) fn put(request: &PutRequest) -> Vec<Need> {
    write(&request.key, &Bytes::new(), request.prev_kv, request.lease)
}

pub(in crate::etcd) fn delete(request: &DeleteRangeRequest) -> Vec<Need> {
    write(&request.key, &request.range_end, request.prev_kv, 0)
}

fn write(key: &Bytes, range_end: &Bytes, also_reads: bool, lease: i64) -> Vec<Need> {
    let mut needs = vec![Need::write(key, range_end)];
    needs.extend(also_reads.then(|| Need::read(key, range_end)));
    needs.extend((lease != 0).then_some(Need::WriteLease(lease)));
    needs
}

/// Returns the needs of the comparisons and of both branches.
pub(in crate::etcd) fn txn(request: &TxnRequest) -> Vec<Need> {
    let mut needs = vec![Need::Login];
    needs.extend(
        request
            .compare
            .iter()
            .map(|compare| Need::read(&compare.key, &compare.range_end)),
    );
    for operation in request
        .success
        .iter()
        .chain(&request.failure)
        .filter_map(|op| op.request.as_ref())
    {
        needs.extend(match operation {
            Operation::RequestRange(request) => range(request),
            Operation::RequestPut(request) => put(request),
            Operation::RequestDeleteRange(request) => delete(request),
            Operation::RequestTxn(request) => txn(request),
        });
    }
    needs
}

pub(in crate::etcd) fn revoke(request: &LeaseRevokeRequest) -> Vec<Need> {
    vec![Need::WriteLease(request.id)]
}

pub(in crate::etcd) fn time_to_live(request: &LeaseTimeToLiveRequest) -> Vec<Need> {
    vec![if request.keys {
        Need::ReadLease(request.id)
    } else {
        Need::Login
    }]
}

pub(in crate::etcd) fn alarm(request: &AlarmRequest) -> Vec<Need> {
    vec![if request.action() == AlarmAction::Get {
        Need::Identity
    } else {
        Need::Root
    }]
}

/// Returns the needs for waiting in the queue of a lock or an election, whose keys start with `name/`.
pub(in crate::etcd) fn queue(name: &[u8], lease: i64) -> Vec<Need> {
    let [key, end] = queue_range(name);
    write(&key, &end, true, lease)
}

pub(in crate::etcd) fn observe(request: &LeaderRequest) -> Vec<Need> {
    let [key, end] = queue_range(&request.name);
    vec![Need::Read(key, end)]
}

fn queue_range(name: &[u8]) -> [Bytes; 2] {
    [b"/", b"0"].map(|last| [name, last].concat().into())
}

pub(in crate::etcd) fn proclaim(request: &ProclaimRequest) -> Vec<Need> {
    request.leader.as_ref().map_or(vec![Need::Login], |leader| {
        write(&leader.key, &Bytes::new(), true, leader.lease)
    })
}

pub(in crate::etcd) fn resign(request: &ResignRequest) -> Vec<Need> {
    request.leader.as_ref().map_or(vec![Need::Login], |leader| {
        write(&leader.key, &Bytes::new(), true, 0)
    })
}
