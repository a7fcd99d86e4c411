//! The errors of etcd's API. Clients recognize them by their text, so the messages must match etcd's exactly.

use tonic::{Code, Status};

use crate::client;

/// An error that etcd defines: a gRPC status code and a message.
#[derive(Clone, Copy)]
pub struct EtcdError(pub(super) Code, pub(super) &'static str);

pub(super) const NO_KEY: EtcdError =
    EtcdError(Code::InvalidArgument, "etcdserver: key is not provided");
pub(super) const KEY_NOT_FOUND: EtcdError =
    EtcdError(Code::InvalidArgument, "etcdserver: key not found");
pub(super) const VALUE_PROVIDED: EtcdError =
    EtcdError(Code::InvalidArgument, "etcdserver: value is provided");
pub(super) const LEASE_PROVIDED: EtcdError =
    EtcdError(Code::InvalidArgument, "etcdserver: lease is provided");
pub(super) const TOO_MANY_OPERATIONS: EtcdError = EtcdError(
    Code::InvalidArgument,
    "etcdserver: too many operations in txn request",
);
pub(super) const DUPLICATE_KEY: EtcdError = EtcdError(
    Code::InvalidArgument,
    "etcdserver: duplicate key given in txn request",
);
pub(super) const TOO_LARGE: EtcdError =
    EtcdError(Code::InvalidArgument, "etcdserver: request is too large");
pub(super) const COMPACTED: EtcdError = EtcdError(
    Code::OutOfRange,
    "etcdserver: mvcc: required revision has been compacted",
);
pub(super) const FUTURE_REVISION: EtcdError = EtcdError(
    Code::OutOfRange,
    "etcdserver: mvcc: required revision is a future revision",
);
pub(super) const LEASE_NOT_FOUND: EtcdError =
    EtcdError(Code::NotFound, "etcdserver: requested lease not found");
pub(super) const LEASE_EXISTS: EtcdError =
    EtcdError(Code::FailedPrecondition, "etcdserver: lease already exists");
pub(super) const TTL_TOO_LARGE: EtcdError =
    EtcdError(Code::OutOfRange, "etcdserver: too large lease TTL");
pub(super) const TOO_MANY_REQUESTS: EtcdError =
    EtcdError(Code::ResourceExhausted, "etcdserver: too many requests");
pub(super) const NOT_FOR_LEARNER: EtcdError = EtcdError(
    Code::FailedPrecondition,
    "etcdserver: rpc not supported for learner",
);
pub(super) const NO_LEADER: EtcdError = EtcdError(Code::Unavailable, "etcdserver: no leader");
pub(super) const NO_SPACE: EtcdError = EtcdError(
    Code::ResourceExhausted,
    "etcdserver: mvcc: database space exceeded",
);
pub(super) const CORRUPT: EtcdError = EtcdError(Code::DataLoss, "etcdserver: corrupt cluster");
pub(super) const INVALID_SORT_OPTION: EtcdError =
    EtcdError(Code::InvalidArgument, "etcdserver: invalid sort option");
pub(super) const TIMED_OUT: EtcdError =
    EtcdError(Code::Unavailable, "etcdserver: request timed out");

impl From<EtcdError> for Status {
    fn from(EtcdError(code, text): EtcdError) -> Self {
        Self::new(code, text)
    }
}

impl From<client::Error> for Status {
    fn from(error: client::Error) -> Self {
        match error {
            client::Error::TimedOut | client::Error::Forgotten => TIMED_OUT.into(),
            client::Error::Compacted(_) => COMPACTED.into(),
            client::Error::TooLarge => TOO_LARGE.into(),
            client::Error::Unreachable(_) => Self::unavailable(error.to_string()),
            client::Error::Internal(_) => Self::internal(error.to_string()),
        }
    }
}

/// Returns the `UNIMPLEMENTED` status for a feature of etcd that raftkv lacks.
pub(super) fn unsupported(feature: &str) -> Status {
    Status::unimplemented(format!("raftkv does not support {feature}"))
}
