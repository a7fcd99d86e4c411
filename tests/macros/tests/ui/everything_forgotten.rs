//! All parameters of the archetype are omitted.

use std::sync::Arc;

include!("cluster.rs.inc");

fn main() {
    let constants = Arc::new(model::Constants {});
    let _ = model::Member::new(1, &constants);
}
