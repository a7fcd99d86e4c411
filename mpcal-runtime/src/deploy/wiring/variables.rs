//! The default resources of plain variables, which have no mapping macro.
//!
//! If every process uses only fixed entries of a variable, as in `x[self]`, each entry is a cell of its own on the node
//! that uses it. Otherwise the variable is one cell.

use std::any::Any;
use std::convert::identity;
use std::future::pending;
use std::marker::PhantomData;
use std::sync::Arc;

use mpcal_values::operators::{value_at, value_index_mut};

use super::adapters::{adapt, convert};
use super::{Erased, Mode, Parameter, Start, Usage};
use crate::base::error::StepResult;
use crate::deploy::aliasing::Provider;
use crate::deploy::error::{Error, Result};
use crate::deploy::node::NodeCore;
use crate::deploy::plan::Plan;
use crate::deploy::stored::fill;
use crate::resource::{Durable, Family, Shared};
use crate::standard::Own;
use crate::txn::cell::CellHeader;
use crate::txn::mapping::{Durability, MappingMacro};
use crate::txn::retention::{RetainedVersions, Version};
use crate::txn::section::Section;
use crate::value::{Data, Eval, Function, Seq, Value};
use crate::wal::FlushWatch;

/// A handle that reads a plain variable, or a process's entry of it, from outside the model.
///
/// It shows a write only once the step is durable, like a reply. To read several variables together, use the `query`
/// method of the process's handle.
///
/// # Costs
///
/// The first request for a variable's handle blocks the thread until the last write is on disk, which takes up to two
/// fsyncs. From then on, steps keep the last durable value, so they copy the paths of a large collection instead of
/// editing it in place. A query has neither cost.
#[derive(Clone)]
pub struct Variable<T> {
    versions: Arc<RetainedVersions>,
    view: Arc<dyn View<T>>,
}

/// The part of a cell that a [`Variable`] shows.
trait View<T>: Send + Sync {
    fn last_committed(&self) -> T;

    fn of_version(&self, version: &Version) -> T;
}

struct CellView<C, F> {
    cell: C,
    select: F,
}

impl<C: Store, T, F: Fn(C::Stored) -> T + Send + Sync> View<T> for CellView<C, F> {
    fn last_committed(&self) -> T {
        (self.select)(self.cell.committed())
    }

    fn of_version(&self, version: &Version) -> T {
        let stored = version.downcast_ref::<C::Stored>();
        (self.select)(stored.expect("a cell's versions have its type").clone())
    }
}

/// Returns the versions of a cell, which all of its handles share.
fn versions_of(
    core: &NodeCore,
    header: &Arc<CellHeader>,
    read_current: Box<dyn Fn() -> Version + Send + Sync>,
) -> Result<Arc<RetainedVersions>> {
    core.shared(&format!("the versions of cell {}", header.id), || {
        Ok(RetainedVersions::new(header.clone(), read_current))
    })
}

impl<T: Data> Variable<T> {
    fn new<C: Store>(
        core: &NodeCore,
        cell: &C,
        select: impl Fn(C::Stored) -> T + Send + Sync + 'static,
    ) -> Result<Self> {
        let current = cell.clone();
        let read_current = Box::new(move || Arc::new(current.committed()) as Version);
        Ok(Self {
            versions: versions_of(core, cell.header(), read_current)?,
            view: Arc::new(CellView {
                cell: cell.clone(),
                select,
            }),
        })
    }

    pub(super) fn of_durable(core: &NodeCore, cell: &Durable<T>) -> Result<Self> {
        Self::new(core, cell, identity)
    }

    pub(in crate::deploy) fn versions(&self) -> &Arc<RetainedVersions> {
        &self.versions
    }

    /// Returns the last committed value, which may not be on disk yet.
    #[inline]
    pub(in crate::deploy) fn last_committed(&self) -> T {
        self.view.last_committed()
    }

    /// Returns the newest durable value, and the records that the next value waits for.
    fn newest_durable(&self) -> (T, Option<FlushWatch>) {
        let (version, next) = self.versions.newest_durable();
        let version = version.expect("the program gets a handle only once a version is durable");
        (self.view.of_version(&version), next)
    }

    /// Returns the value after the newest durable step, without waiting.
    ///
    /// The value includes the write of every step whose reply or event has arrived.
    #[must_use]
    pub fn load(&self) -> T {
        self.newest_durable().0
    }

    /// Waits until the value that [`load`](Self::load) returns satisfies `condition`, and returns it. A value that is
    /// soon replaced may be missed.
    ///
    /// # Cancel safety
    /// This method is cancel safe.
    pub async fn wait_for(&self, mut condition: impl FnMut(&T) -> bool) -> T {
        let header = &self.versions.header;
        loop {
            let seen = header.version();
            let (value, next) = self.newest_durable();
            if condition(&value) {
                return value;
            }
            drop(value);

            match next {
                Some(next) if next.flushed().await => {}
                // The log has stopped, so no further value becomes durable.
                Some(_) => pending().await,
                None => _ = header.next_version(seen).await,
            }
        }
    }
}

/// A cell that holds a variable or one of its entries.
trait Store:
    MappingMacro<Index = (), Read = Self::Stored, Write = Self::Stored> + Clone + Sync
{
    type Stored: Data;

    const IS_DURABLE: bool;

    /// Opens the cell of the variable `name`, or of its entry at `index`. `initial` is in the node's memory, where an
    /// in-memory mapping macro may also use it.
    fn open(
        core: &NodeCore,
        name: &str,
        index: Option<&Value>,
        initial: &Shared<Self::Stored>,
    ) -> Result<Self>;

    fn committed(&self) -> Self::Stored;

    fn header(&self) -> &Arc<CellHeader>;

    fn change(
        &mut self,
        section: &mut Section,
        change: impl FnOnce(&mut Self::Stored) -> Eval<()>,
    ) -> StepResult<()>;
}

impl<T: Data> Store for Shared<T> {
    type Stored = T;

    const IS_DURABLE: bool = false;

    fn open(core: &NodeCore, name: &str, index: Option<&Value>, initial: &Self) -> Result<Self> {
        core.shared(
            &format!("the variable {}", fill(&pattern(name, index), index)),
            || Ok(initial.clone()),
        )
    }

    fn committed(&self) -> T {
        self.load()
    }

    fn header(&self) -> &Arc<CellHeader> {
        Self::header(self)
    }

    fn change(
        &mut self,
        section: &mut Section,
        change: impl FnOnce(&mut T) -> Eval<()>,
    ) -> StepResult<()> {
        Ok(change(self.get_mut(section))?)
    }
}

impl<T: Data> Store for Durable<T> {
    type Stored = T;

    const IS_DURABLE: bool = true;

    fn open(
        core: &NodeCore,
        name: &str,
        index: Option<&Value>,
        initial: &Shared<T>,
    ) -> Result<Self> {
        let name = &core.stored_name(&pattern(name, index), index)?;
        let wal = core.wal_for(name)?;
        // Starting from the initial value would silently drop the stored one.
        let is_other_layout =
            |stored: &String| is_entry_of(stored, name) || is_entry_of(name, stored);
        if let Some(stored) = wal.unclaimed().into_iter().find(is_other_layout) {
            return Err(Error::new(format!(
                "the log stores `{stored}`, but the model now needs `{name}`: a variable is stored by entry only while \
                 all its indices are fixed, like `self`, so undo the change of its indices, or start with an empty \
                 log; if the stored value is this very entry, keep its name with `stored_as`"
            )));
        }
        Ok(Self::new(&wal, name, initial.load())?)
    }

    fn committed(&self) -> T {
        self.load()
    }

    fn header(&self) -> &Arc<CellHeader> {
        Self::header(self)
    }

    fn change(
        &mut self,
        section: &mut Section,
        change: impl FnOnce(&mut T) -> Eval<()>,
    ) -> StepResult<()> {
        let mut value = self.read(section, &())?;
        change(&mut value)?;
        self.write(section, &(), value)
    }
}

fn pattern(variable: &str, index: Option<&Value>) -> String {
    format!("{variable}{}", if index.is_some() { "[_]" } else { "" })
}

fn is_entry_of(entry: &str, variable: &str) -> bool {
    entry
        .strip_prefix(variable)
        .is_some_and(|rest| rest.starts_with('['))
}

impl Usage {
    /// Records that the process uses a plain variable. `is_whole` is `true` if it needs the variable in one cell.
    fn claim_plain(&self, plan: &mut Plan, is_whole: bool, is_durable: bool) {
        self.claim(plan);
        self.survey_state(plan, is_durable);
        plan.undivided
            .extend(self.target.variable.filter(|_| is_whole));
        plan.durable_variables
            .extend(self.target.variable.filter(|_| is_durable));
    }
}

/// A function that finds the entry at the indices `I` in a variable of the type `T`.
type Get<T, I, E> = for<'a> fn(&'a T, &I) -> Eval<&'a E>;

/// The counterpart of [`Get`] for writing.
type GetMut<T, I, E> = for<'a> fn(&'a mut T, &I) -> Eval<&'a mut E>;

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds a volatile variable that is passed without an index.
    pub fn variable<T: Data>(self, initial: &Shared<T>) -> Result<Erased<I, R, W>> {
        self.whole::<Shared<T>>(initial)
    }

    /// Binds a durable variable that is passed without an index.
    pub fn durable_variable<T: Data>(self, initial: &Shared<T>) -> Result<Erased<I, R, W>> {
        let target = &self.usage.target;
        if let Mode::Survey(plan) = &mut self.node.mode
            && self.node.bindings.binders.contains_key(target.binding)
        {
            plan.replicable.push(target.clone());
        }

        self.whole::<Durable<T>>(initial)
    }

    /// Binds a volatile variable that is passed with `arity` indices, and whose entries have the type `E`.
    pub fn entries<E: Data, T: Data>(
        self,
        initial: &Shared<T>,
        arity: usize,
    ) -> Result<Erased<I, R, W>> {
        self.indexed::<Shared<E>, Shared<T>>(initial, arity)
    }

    /// Binds a durable variable that is passed with `arity` indices, and whose entries have the type `E`.
    pub fn durable_entries<E: Data, T: Data>(
        self,
        initial: &Shared<T>,
        arity: usize,
    ) -> Result<Erased<I, R, W>> {
        self.indexed::<Durable<E>, Durable<T>>(initial, arity)
    }

    /// Binds a volatile variable that is passed with several indices, each of which has a static type.
    pub fn nested_entries<E: Data, T: Data>(
        self,
        initial: &Shared<T>,
        get: Get<T, I, E>,
        get_mut: GetMut<T, I, E>,
    ) -> Result<Erased<I, R, W>> {
        self.whole_with(initial, |cell: Shared<T>| {
            adapt(NestedEntries { cell, get, get_mut })
        })
    }

    /// Binds a durable variable that is passed with several indices, each of which has a static type.
    pub fn durable_nested_entries<E: Data, T: Data>(
        self,
        initial: &Shared<T>,
        get: Get<T, I, E>,
        get_mut: GetMut<T, I, E>,
    ) -> Result<Erased<I, R, W>> {
        self.whole_with(initial, |cell: Durable<T>| {
            adapt(NestedEntries { cell, get, get_mut })
        })
    }

    fn whole<C: Store>(self, initial: &Shared<C::Stored>) -> Result<Erased<I, R, W>> {
        self.whole_with(initial, |cell: C| adapt(cell))
    }

    /// Gives the standby of a replica the type of a variable in one cell.
    #[cfg(feature = "replicas")]
    fn note_whole<C: Store>(&self, initial: &Shared<C::Stored>) {
        if C::IS_DURABLE {
            let decoder = || super::Decoder::of(initial.load());
            self.node.note_stored(&self.usage.storage_name(), &decoder);
        }
    }

    /// Gives the standby of a replica the types of a variable that may have a cell for each entry.
    #[cfg(feature = "replicas")]
    fn note_entries<E: Store, C: Store>(&self, initial: &Shared<C::Stored>) {
        self.note_whole::<C>(initial);
        if E::IS_DURABLE {
            let decoder = || {
                let index = I::from_value(self.usage.keys.as_ref()?.first()?).ok()?;
                let first: E::Stored = entry(&initial.load(), &index, 1).ok()?;
                super::Decoder::of(first)
            };
            let pattern = format!("{}[_]", self.usage.storage_name());
            self.node.note_stored(&pattern, &decoder);
        }
    }

    /// Binds a variable in one cell, which the process accesses through the result of `view`.
    fn whole_with<C: Store>(
        mut self,
        initial: &Shared<C::Stored>,
        view: impl FnOnce(C) -> Erased<I, R, W>,
    ) -> Result<Erased<I, R, W>> {
        self.usage.provider = Provider::Variable;
        self.usage.target.is_durable = C::IS_DURABLE;
        #[cfg(feature = "replicas")]
        self.note_whole::<C>(initial);

        let survey = |usage: &Usage, plan: &mut Plan| usage.claim_plain(plan, true, C::IS_DURABLE);
        self.bind(survey, |usage, Start { core, .. }| {
            let cell = C::open(core, &usage.storage_name(), None, initial)?;
            core.expose(
                usage.target.process,
                usage.target.parameter,
                Variable::new(core, &cell, identity)?,
            );
            Ok(view(cell))
        })
    }

    /// Binds a variable with indices to cells of the type `E` for its entries, or to one cell of the type `C`.
    fn indexed<E: Store, C: Store>(
        mut self,
        initial: &Shared<C::Stored>,
        arity: usize,
    ) -> Result<Erased<I, R, W>> {
        self.usage.provider = Provider::Variable;
        self.usage.target.is_durable = C::IS_DURABLE;
        #[cfg(feature = "replicas")]
        self.note_entries::<E, C>(initial);

        let survey = |usage: &Usage, plan: &mut Plan| {
            usage.claim_plain(plan, arity > 1 || usage.keys.is_none(), C::IS_DURABLE);
        };
        self.bind(survey, |usage, Start { core, .. }| {
            let name = usage.storage_name();
            let whole = initial.load();
            let process = usage.target.process;
            let parameter = usage.target.parameter;
            // An index outside the domain gets no cell, so that using it fails as in the model.
            let entry_at = |key: &Value| {
                let index = I::from_value(key).ok()?;
                let entry: E::Stored = entry(&whole, &index, 1).ok()?;
                Some((index, entry))
            };
            let keys = usage.keys.as_ref().filter(|_| arity == 1);
            let entries: Option<Vec<_>> =
                keys.map(|keys| keys.iter().filter_map(entry_at).collect());
            let is_divided = usage
                .target
                .variable
                .is_none_or(|variable| !core.plan.undivided.contains(variable));
            match entries {
                Some(entries) if is_divided => {
                    let open = |(index, entry): (I, E::Stored)| {
                        let cell =
                            E::open(core, &name, Some(&index.to_value()), &Shared::new(entry))?;
                        Ok((index, cell))
                    };
                    let cells: Vec<_> = entries.into_iter().map(open).collect::<Result<_>>()?;
                    let [(index, cell)] = &cells[..] else {
                        return Ok(adapt(Family::from_iter(cells)));
                    };
                    core.expose(process, parameter, Variable::new(core, cell, identity)?);
                    Ok(adapt(Own::new(index.clone(), cell.clone())))
                }
                entries => {
                    let cell = C::open(core, &name, None, initial)?;
                    match entries.as_deref() {
                        Some([(index, first)]) => {
                            let index = index.clone();
                            let first = first.clone();
                            let load = move |whole| {
                                entry(&whole, &index, 1).unwrap_or_else(|_| first.clone())
                            };
                            core.expose(process, parameter, Variable::new(core, &cell, load)?);
                        }
                        _ => core.expose(process, parameter, Variable::new(core, &cell, identity)?),
                    }
                    Ok(adapt(Entries::<C, I, E::Stored> {
                        cell,
                        arity,
                        types: PhantomData,
                    }))
                }
            }
        })
    }
}

/// A view of a variable in one cell that reads and writes one entry at a time.
struct Entries<C, I, E> {
    cell: C,
    /// The number of indices. If there are several, `I` is a tuple.
    arity: usize,
    types: PhantomData<(I, E)>,
}

impl<C: Store, I: Data, E: Data> MappingMacro for Entries<C, I, E> {
    type Index = I;
    type Read = E;
    type Write = E;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<E> {
        Ok(entry(&self.cell.read(section, &())?, index, self.arity)?)
    }

    fn write(&mut self, section: &mut Section, index: &I, value: E) -> StepResult<()> {
        let arity = self.arity;
        self.cell
            .change(section, |whole| set_entry(whole, index, arity, value))
    }

    fn class(&self) -> Durability {
        self.cell.class()
    }

    fn value(&self) -> Option<Value> {
        self.cell.value()
    }
}

/// A view like [`Entries`] for a variable with several indices, whose generated functions find an entry in place.
struct NestedEntries<C: Store, I, E> {
    cell: C,
    get: Get<C::Stored, I, E>,
    get_mut: GetMut<C::Stored, I, E>,
}

impl<C: Store, I: Data, E: Data> MappingMacro for NestedEntries<C, I, E> {
    type Index = I;
    type Read = E;
    type Write = E;

    fn read(&mut self, section: &mut Section, index: &I) -> StepResult<E> {
        let whole = self.cell.read(section, &())?;
        Ok((self.get)(&whole, index)?.clone())
    }

    fn write(&mut self, section: &mut Section, index: &I, value: E) -> StepResult<()> {
        let get_mut = self.get_mut;
        self.cell.change(section, |whole| {
            get_mut(whole, index).map(|entry| *entry = value)
        })
    }

    fn class(&self) -> Durability {
        self.cell.class()
    }

    fn value(&self) -> Option<Value> {
        self.cell.value()
    }
}

/// Returns the separate indices in `index`.
fn path(index: &impl Data, arity: usize) -> Vec<Value> {
    match index.to_value() {
        Value::Seq(indices) if arity > 1 => indices.iter().cloned().collect(),
        index => vec![index],
    }
}

/// Returns the entry of `whole` at `index`. Types other than a function or sequence of `E` take the dynamic route.
fn entry<T: Data, I: Data, E: Data>(whole: &T, index: &I, arity: usize) -> Eval<E> {
    let any = whole as &dyn Any;
    let position = (index as &dyn Any).downcast_ref::<i64>();
    if let (Some(function), 1) = (any.downcast_ref::<Function<I, E>>(), arity) {
        return function.at(index).cloned();
    }
    if let (Some(sequence), Some(position)) = (any.downcast_ref::<Seq<E>>(), position) {
        return sequence.at(*position).cloned();
    }
    convert(
        path(index, arity)
            .iter()
            .try_fold(&whole.to_value(), value_at)?
            .clone(),
    )
}

/// Replaces the entry of `whole` at `index`.
fn set_entry<T: Data, I: Data, E: Data>(
    whole: &mut T,
    index: &I,
    arity: usize,
    value: E,
) -> Eval<()> {
    let any = &mut *whole as &mut dyn Any;
    let position = (index as &dyn Any).downcast_ref::<i64>();
    if let (Some(function), 1) = (any.downcast_mut::<Function<I, E>>(), arity) {
        *function.at_mut(index)? = value;
    } else if let (Some(sequence), Some(position)) = (any.downcast_mut::<Seq<E>>(), position) {
        *sequence.at_mut(*position)? = value;
    } else {
        let mut dynamic = whole.to_value();
        *path(index, arity)
            .iter()
            .try_fold(&mut dynamic, value_index_mut)? = value.to_value();
        *whole = T::from_value(&dynamic)?;
    }
    Ok(())
}
