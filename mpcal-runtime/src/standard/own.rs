//! An adapter that binds a resource without an index to a parameter that a process accesses only as `x[self]`.

use crate::base::error::{Error, StepResult};
use crate::txn::mapping::{Durability, MappingMacro, PlainVariable};
use crate::txn::section::Section;
use crate::value::{Data, Function, Value};

/// An indexed resource that has only the entry of one process. An access at any other index is an error.
///
/// # Examples
/// ```
/// use mpcal_runtime::conformance::commit;
/// use mpcal_runtime::resource::Shared;
/// use mpcal_runtime::standard::Own;
/// use mpcal_runtime::MappingMacro;
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() {
/// let mut holding = Own::new(2_i64, Shared::new(false));
/// commit(|section| holding.write(section, &2, true)).await.unwrap();
/// assert!(commit(|section| holding.read(section, &3)).await.is_err());
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Own<K, R> {
    id: K,
    resource: R,
}

impl<K: Data, R> Own<K, R> {
    /// Makes `resource` the entry of the process `id`.
    pub fn new(id: K, resource: R) -> Self {
        Self { id, resource }
    }

    /// Returns the resource.
    pub fn resource(&self) -> &R {
        &self.resource
    }

    fn at(&mut self, index: &K) -> StepResult<&mut R> {
        if *index == self.id {
            return Ok(&mut self.resource);
        }
        let id = crate::value::abridged(&self.id);
        let index = crate::value::abridged(index);
        let message = format!(
            "index {index} was accessed, but the resource holds only the entry of process {id}: \
             access it at `self`, or bind a `Family`"
        );
        Err(Error::Resource(message).into())
    }
}

impl<K: Data, R: MappingMacro<Index = ()>> MappingMacro for Own<K, R> {
    type Index = K;
    type Read = R::Read;
    type Write = R::Write;

    fn read(&mut self, section: &mut Section, index: &K) -> StepResult<R::Read> {
        self.at(index)?.read(section, &())
    }

    fn write(&mut self, section: &mut Section, index: &K, value: R::Write) -> StepResult<()> {
        self.at(index)?.write(section, &(), value)
    }

    fn class(&self) -> Durability {
        self.resource.class()
    }

    fn is_variable(&self) -> bool {
        self.resource.is_variable()
    }

    fn value(&self) -> Option<Value> {
        Some(Value::function(Function::from_iter([(
            self.id.to_value(),
            self.resource.value()?,
        )])))
    }
}

impl<K: Data, R: PlainVariable<Index = ()>> PlainVariable for Own<K, R> {}
