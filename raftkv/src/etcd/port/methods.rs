//! The table of all methods, with the gRPC name, the JSON routes, the handler and the required permissions of each.

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use prost::Message;
use tonic::codegen::BoxStream;
use tonic::{Request, Response, Status};

use super::call::{self, Output, PreparedCall};
use super::grpc;
use crate::etcd::EtcdService;
use crate::etcd::api::auth_server::Auth;
use crate::etcd::api::cluster_server::Cluster;
use crate::etcd::api::election::election_server::Election;
use crate::etcd::api::extension::raftkv_server::Raftkv;
use crate::etcd::api::health::health_server::Health;
use crate::etcd::api::kv_server::Kv;
use crate::etcd::api::lease_server::Lease;
use crate::etcd::api::lock::lock_server::Lock;
use crate::etcd::api::maintenance_server::Maintenance;
use crate::etcd::auth::needs::{self, anybody, identity, inspect, login, root};
use crate::etcd::auth::{Caller, Need};

/// A method of a gRPC service.
pub(super) struct Method {
    /// The service's full name and the method's name, with a slash between them.
    pub name: &'static str,
    /// The paths in the JSON gateway, after `/v3/`.
    routes: &'static [&'static str],
    pub handler: Handler,
    /// `true` if a call has one request and one response.
    pub is_unary: bool,
}

type Pending<'s, T> = BoxFuture<'s, Result<T, Status>>;

/// The implementation of a method.
pub(super) enum Handler {
    /// A function that decodes the only request, and says what permissions the request needs.
    Single(fn(&EtcdService, Bytes) -> Result<PreparedCall<'_>, Status>),
    /// A function that authorizes and answers a stream of requests.
    Streaming(fn(&EtcdService, Caller, BoxStream<Bytes>) -> Pending<'_, Output>),
}

impl Method {
    /// Returns `true` if a call can have several requests.
    pub(super) fn streams_requests(&self) -> bool {
        matches!(self.handler, Handler::Streaming(_))
    }
}

/// Returns the method that has the given path in gRPC.
pub(super) fn by_path(path: &str) -> Option<&'static Method> {
    let name = path.strip_prefix('/')?;
    METHODS.iter().find(|method| method.name == name)
}

/// Returns the method that has the given route in the JSON gateway.
pub(super) fn by_route(route: &str) -> Option<&'static Method> {
    METHODS.iter().find(|method| method.routes.contains(&route))
}

fn prepare<'s, T: Message + Default, U: 's>(
    request: Bytes,
    handler: impl FnOnce(Request<T>) -> Pending<'s, Response<U>>,
    encode: fn(U) -> Result<Output, Status>,
    needs: fn(&T) -> Vec<Need>,
    suits_learner: fn(&T) -> bool,
) -> Result<PreparedCall<'s>, Status> {
    let request = grpc::decode(request)?;
    let needs = needs(&request);
    let suits_learner = suits_learner(&request);
    let output = handler(Request::new(request))
        .map(move |response| encode(response?.into_inner()))
        .boxed();
    Ok(PreparedCall {
        needs,
        suits_learner,
        output,
    })
}

/// Defines a method with one request.
macro_rules! single {
    ($is_unary:literal, $encode:expr, $name:literal, $routes:expr, $handler:path, $needs:expr) => {
        single!($is_unary, $encode, $name, $routes, $handler, $needs, on_learner: |_| false)
    };
    ($is_unary:literal, $encode:expr, $name:literal, $routes:expr, $handler:path, $needs:expr, on_learner: $suits:expr) => {
        Method {
            name: $name,
            routes: &$routes,
            is_unary: $is_unary,
            handler: Handler::Single(|service, request| {
                prepare(request, |request| $handler(service, request), $encode, $needs, $suits)
            }),
        }
    };
}

/// Defines a method with one request and one response.
macro_rules! unary {
    ($($row:tt)*) => { single!(true, |response| grpc::frame(&response).map(Output::One), $($row)*) };
}

/// Defines a method with one request and a stream of responses.
macro_rules! streamed {
    ($($row:tt)*) => { single!(false, |responses| Ok(Output::stream(responses)), $($row)*) };
}

/// Defines a method with streams of requests and responses.
macro_rules! bidirectional {
    ($name:literal, $routes:expr, $handler:path) => {
        Method {
            name: $name,
            routes: &$routes,
            is_unary: false,
            handler: Handler::Streaming(|service, caller, requests| {
                $handler(service, caller, requests).boxed()
            }),
        }
    };
}

/// All methods. The most frequent come first, because lookups are linear.
pub(super) static METHODS: &[Method] = &[
    unary!("etcdserverpb.KV/Range", ["kv/range"], Kv::range, needs::range, on_learner: |r| r.serializable),
    unary!("etcdserverpb.KV/Put", ["kv/put"], Kv::put, needs::put),
    unary!("etcdserverpb.KV/Txn", ["kv/txn"], Kv::txn, needs::txn),
    unary!("raftkvpb.Raftkv/Submit", [], Raftkv::submit, |r| r
        .txn
        .as_ref()
        .map_or_else(|| login(r), needs::txn)),
    unary!(
        "etcdserverpb.KV/DeleteRange",
        ["kv/deleterange"],
        Kv::delete_range,
        needs::delete
    ),
    unary!(
        "etcdserverpb.KV/Compact",
        ["kv/compaction"],
        Kv::compact,
        root
    ),
    bidirectional!("etcdserverpb.Watch/Watch", ["watch"], call::watch),
    bidirectional!(
        "etcdserverpb.Lease/LeaseKeepAlive",
        ["lease/keepalive"],
        call::keep_alive
    ),
    unary!(
        "etcdserverpb.Lease/LeaseGrant",
        ["lease/grant"],
        Lease::lease_grant,
        login
    ),
    unary!(
        "etcdserverpb.Lease/LeaseRevoke",
        ["lease/revoke", "kv/lease/revoke"],
        Lease::lease_revoke,
        needs::revoke
    ),
    unary!(
        "etcdserverpb.Lease/LeaseTimeToLive",
        ["lease/timetolive", "kv/lease/timetolive"],
        Lease::lease_time_to_live,
        needs::time_to_live
    ),
    unary!(
        "etcdserverpb.Lease/LeaseLeases",
        ["lease/leases", "kv/lease/leases"],
        Lease::lease_leases,
        |_| vec![Need::ListLeases]
    ),
    unary!(
        "etcdserverpb.Cluster/MemberAdd",
        ["cluster/member/add"],
        Cluster::member_add,
        root
    ),
    unary!(
        "etcdserverpb.Cluster/MemberRemove",
        ["cluster/member/remove"],
        Cluster::member_remove,
        root
    ),
    unary!(
        "etcdserverpb.Cluster/MemberUpdate",
        ["cluster/member/update"],
        Cluster::member_update,
        root
    ),
    unary!("etcdserverpb.Cluster/MemberList", ["cluster/member/list"], Cluster::member_list, identity, on_learner: |_| true),
    unary!("etcdserverpb.Cluster/MemberPromote", ["cluster/member/promote"], Cluster::member_promote, root, on_learner: |_| true),
    unary!("etcdserverpb.Maintenance/Status", ["maintenance/status"], Maintenance::status, identity, on_learner: |_| true),
    unary!(
        "etcdserverpb.Maintenance/Alarm",
        ["maintenance/alarm"],
        Maintenance::alarm,
        needs::alarm
    ),
    unary!("etcdserverpb.Maintenance/Defragment", ["maintenance/defragment"], Maintenance::defragment, inspect, on_learner: |_| true),
    unary!(
        "etcdserverpb.Maintenance/Hash",
        ["maintenance/hash"],
        Maintenance::hash,
        inspect
    ),
    unary!(
        "etcdserverpb.Maintenance/HashKV",
        ["maintenance/hashkv"],
        Maintenance::hash_kv,
        inspect
    ),
    streamed!("etcdserverpb.Maintenance/Snapshot", ["maintenance/snapshot"], Maintenance::snapshot, inspect, on_learner: |_| true),
    unary!(
        "etcdserverpb.Maintenance/MoveLeader",
        ["maintenance/transfer-leadership"],
        Maintenance::move_leader,
        root
    ),
    unary!(
        "etcdserverpb.Maintenance/Downgrade",
        ["maintenance/downgrade"],
        Maintenance::downgrade,
        root
    ),
    unary!("etcdserverpb.Auth/Authenticate", ["auth/authenticate"], Auth::authenticate, anybody, on_learner: |_| true),
    unary!(
        "etcdserverpb.Auth/AuthStatus",
        ["auth/status"],
        Auth::auth_status,
        anybody
    ),
    unary!(
        "etcdserverpb.Auth/AuthEnable",
        ["auth/enable"],
        Auth::auth_enable,
        root
    ),
    unary!(
        "etcdserverpb.Auth/AuthDisable",
        ["auth/disable"],
        Auth::auth_disable,
        root
    ),
    unary!(
        "etcdserverpb.Auth/UserAdd",
        ["auth/user/add"],
        Auth::user_add,
        root
    ),
    unary!(
        "etcdserverpb.Auth/UserGet",
        ["auth/user/get"],
        Auth::user_get,
        |r| vec![Need::User(r.name.clone())]
    ),
    unary!(
        "etcdserverpb.Auth/UserList",
        ["auth/user/list"],
        Auth::user_list,
        root
    ),
    unary!(
        "etcdserverpb.Auth/UserDelete",
        ["auth/user/delete"],
        Auth::user_delete,
        root
    ),
    unary!(
        "etcdserverpb.Auth/UserChangePassword",
        ["auth/user/changepw"],
        Auth::user_change_password,
        root
    ),
    unary!(
        "etcdserverpb.Auth/UserGrantRole",
        ["auth/user/grant"],
        Auth::user_grant_role,
        root
    ),
    unary!(
        "etcdserverpb.Auth/UserRevokeRole",
        ["auth/user/revoke"],
        Auth::user_revoke_role,
        root
    ),
    unary!(
        "etcdserverpb.Auth/RoleAdd",
        ["auth/role/add"],
        Auth::role_add,
        root
    ),
    unary!(
        "etcdserverpb.Auth/RoleGet",
        ["auth/role/get"],
        Auth::role_get,
        |r| vec![Need::Role(r.role.clone())]
    ),
    unary!(
        "etcdserverpb.Auth/RoleList",
        ["auth/role/list"],
        Auth::role_list,
        root
    ),
    unary!(
        "etcdserverpb.Auth/RoleDelete",
        ["auth/role/delete"],
        Auth::role_delete,
        root
    ),
    unary!(
        "etcdserverpb.Auth/RoleGrantPermission",
        ["auth/role/grant"],
        Auth::role_grant_permission,
        root
    ),
    unary!(
        "etcdserverpb.Auth/RoleRevokePermission",
        ["auth/role/revoke"],
        Auth::role_revoke_permission,
        root
    ),
    unary!("v3lockpb.Lock/Lock", ["lock/lock"], Lock::lock, |r| {
        needs::queue(&r.name, r.lease)
    }),
    unary!(
        "v3lockpb.Lock/Unlock",
        ["lock/unlock"],
        Lock::unlock,
        |r| vec![Need::write(&r.key, &Bytes::new())]
    ),
    unary!(
        "v3electionpb.Election/Campaign",
        ["election/campaign"],
        Election::campaign,
        |r| needs::queue(&r.name, r.lease)
    ),
    unary!(
        "v3electionpb.Election/Proclaim",
        ["election/proclaim"],
        Election::proclaim,
        needs::proclaim
    ),
    unary!(
        "v3electionpb.Election/Leader",
        ["election/leader"],
        Election::leader,
        needs::observe
    ),
    streamed!(
        "v3electionpb.Election/Observe",
        ["election/observe"],
        Election::observe,
        needs::observe
    ),
    unary!(
        "v3electionpb.Election/Resign",
        ["election/resign"],
        Election::resign,
        needs::resign
    ),
    unary!("raftkvpb.Raftkv/AddServer", [], Raftkv::add_server, root),
    unary!("raftkvpb.Raftkv/Identify", [], Raftkv::identify, anybody, on_learner: |_| true),
    unary!("grpc.health.v1.Health/Check", [], Health::check, anybody, on_learner: |_| true),
    streamed!("grpc.health.v1.Health/Watch", [], Health::watch, anybody, on_learner: |_| true),
];
