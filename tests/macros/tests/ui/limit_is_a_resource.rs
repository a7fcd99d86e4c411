//! A resource is passed for a parameter that takes a plain value.

use std::sync::Arc;

use mpcal_runtime::resource::Shared;

include!("cluster.rs.inc");

fn main() {
    let constants = Arc::new(model::Constants {});
    let _ = model::Member::new(1, &constants, model::MemberParameters {
        network: network(),
        alarm: alarm(),
        total: Shared::new(0),
        limit: Shared::new(3),
        nickname: "n",
    });
}
