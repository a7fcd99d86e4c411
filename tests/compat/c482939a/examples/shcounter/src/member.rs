//! The generated nodes, and a user's request to one of them.

use std::time::Duration;

use anyhow::Result;

use crate::model::{self, Constants, Deployment, MemberHandle, Request};

/// The time that a user waits for the result of an increment. It is long because an increment can complete only when
/// all nodes are up.
const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the definition of `nodes` nodes. Their state has the names that existing logs use.
pub fn deployment(nodes: i64) -> Deployment {
    model::deployment()
        .constants(Constants::for_production(nodes))
        .stored_as("count[_]", "count")
        .stored_as("Member(_)", "member")
}

/// Increments the counter at `member` and returns its new value.
pub async fn increment(member: &MemberHandle) -> Result<i64> {
    // The client replaces the ID 0 with one that is unique even across crashes.
    Ok(member
        .wish()?
        .call(Request { request_id: 0 }, CALL_TIMEOUT)
        .await?
        .number)
}
