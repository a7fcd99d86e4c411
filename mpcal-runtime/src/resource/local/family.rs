//! An indexed resource that is made of one independent resource per index.
//!
//! A family has the durability and the guarantees of its members. In a model, a family stands for a function-valued
//! variable over a fixed set of indices. Critical sections that use different members do not conflict.

use std::collections::BTreeMap;

use crate::base::error::StepResult;
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::txn::subscription::Subscriber;
use crate::value::{Data, EvalError, Value};

/// An indexed resource with one independent member per index. Critical sections that use different indices do not
/// conflict.
///
/// The set of indices is fixed when the family is created, and accessing any other index is an error.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::{Family, Shared};
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut balances: Family<i64, Shared<i64>> = (1..=3).map(|account| (account, Shared::new(0))).collect();
/// commit(|section| balances.write(section, &2, 100)).await.unwrap();
/// assert_eq!(balances.at(&2).unwrap().load(), 100);
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Family<K: Data, R>(BTreeMap<K, R>);

impl<K: Data, R> FromIterator<(K, R)> for Family<K, R> {
    fn from_iter<I: IntoIterator<Item = (K, R)>>(items: I) -> Self {
        Self(items.into_iter().collect())
    }
}

impl<K: Data, R> Family<K, R> {
    /// Returns the member at `index`, or `None` if the family has no such index.
    #[must_use]
    pub fn at(&self, index: &K) -> Option<&R> {
        self.0.get(index)
    }

    fn find(&mut self, index: &K) -> StepResult<&mut R> {
        let missing = || {
            EvalError(format!(
                "`Family` has no resource at index {}: add a member for it",
                crate::value::abridged(index)
            ))
        };
        Ok(self.0.get_mut(index).ok_or_else(missing)?)
    }
}

impl<K: Data, R: MappingMacro<Index = ()>> MappingMacro for Family<K, R> {
    type Index = K;
    type Read = R::Read;
    type Write = R::Write;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<R::Read> {
        self.find(index)?.read(section, &())
    }

    fn is_pending(&self, subscriber: &mut Subscriber, index: &K) -> bool {
        self.at(index)
            .is_some_and(|member| member.is_pending(subscriber, &()))
    }

    fn write(&mut self, section: &mut Section, index: &K, value: R::Write) -> StepResult<()> {
        self.find(index)?.write(section, &(), value)
    }

    fn class(&self) -> Durability {
        self.0
            .values()
            .next()
            .map_or(Durability::Volatile, R::class)
    }

    fn value(&self) -> Option<Value> {
        let entries = self
            .0
            .iter()
            .map(|(index, member)| Some((index.to_value(), member.value()?)));
        entries.collect::<Option<_>>().map(Value::function)
    }
}

impl<K: Data, R: PlainVariable + MappingMacro<Index = ()>> PlainVariable for Family<K, R> {}
