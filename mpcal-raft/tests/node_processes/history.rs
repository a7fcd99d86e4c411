//! The specification of the order store, and the checks of a history against it.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use mpcal_sim::linearizability::{Object, Operation, Verdict, linearize, partition};

/// The answer for an id without an order.
pub(crate) const ABSENT: &str = "null";

const SEARCH_LIMIT: Duration = Duration::from_secs(60);

/// A request with its answer, which is an order in JSON or [`ABSENT`].
pub(crate) type Call = Operation<Input, String>;

/// A put, or a get if there is no order. It displays as its request.
pub(crate) struct Input {
    pub(crate) id: u64,
    pub(crate) order: Option<String>,
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.order {
            Some(order) => write!(f, "put {} {order}", self.id),
            None => write!(f, "get {}", self.id),
        }
    }
}

/// The entry of one id, which keeps the first order.
struct Entry;

impl Object for Entry {
    type State = Option<String>;
    type Input = Input;
    type Output = String;

    fn initial(&self) -> Self::State {
        None
    }

    fn apply(
        &self,
        state: &Self::State,
        input: &Input,
        output: Option<&String>,
    ) -> Option<Self::State> {
        let next = state.clone().or_else(|| input.order.clone());
        let is_possible = match output {
            Some(output) => output == next.as_deref().unwrap_or(ABSENT),
            // An unanswered call without an effect can be left out. Otherwise the search would try each subset of them.
            None => next != *state,
        };
        is_possible.then_some(next)
    }
}

/// Asserts that `listing`, an answer to `list`, has every order that a client has seen.
pub(crate) fn assert_nothing_lost(calls: &[Call], listing: &str) {
    let words = listing.split_whitespace();
    let stored: BTreeMap<_, _> = words.map(|word| word.split_once('=').unwrap()).collect();

    for call in calls {
        if let Some((order, _)) = &call.returned
            && order != ABSENT
        {
            let found = stored.get(&*call.input.id.to_string()).unwrap_or(&ABSENT);
            assert!(
                order == found,
                "the store has {found} after {}",
                describe(call)
            );
        }
    }
}

pub(crate) fn assert_linearizable(calls: Vec<Call>) {
    for (id, mut calls) in partition(calls, |input| input.id) {
        calls.sort_by_key(|call| call.called);
        let verdict = linearize(&Entry, &calls, SEARCH_LIMIT);
        assert!(
            matches!(verdict, Verdict::Linearizable(_)),
            "the history of the id {id} is {verdict:?}:\n{}",
            Vec::from_iter(calls.iter().map(describe)).join("\n")
        );
    }
}

fn describe(call: &Call) -> String {
    let outcome = match &call.returned {
        Some((answer, time)) => format!("{answer} at {time:.3?}"),
        None => "no answer".to_owned(),
    };
    format!(
        "`{}` to port {} at {:.3?}: {outcome}",
        call.input, call.client, call.called
    )
}
