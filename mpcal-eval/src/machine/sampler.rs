//! The choice points of a [sampled](crate::sampling) step.
//!
//! The order of the alternatives is a hash of the seed and the path. A generator's state would depend on the
//! alternatives that memo tables skip.
//!
//! A step's path leads to the same state again, which lets a walk be replayed. Sampling stops at the first solution, so
//! it memoizes only that an action is disabled, and only if no alternative was skipped.

mod boundaries;
mod penalties;

use foldhash::HashMap;

use self::boundaries::boundary_index;
use super::{Eval, Machine, NEXT, Region, Site, Size};
use crate::sampling::{
    ArmRecord, Choice, ChoicePath, Guide, Request, SITE_COUNT, Sample, combine, shuffled,
};
use crate::spec::Location;
use crate::value::{Symbolic, ValueId};

/// The largest choice whose alternatives have penalties. In a larger one, skipping them would take too long.
const MAX_PENALIZED: u64 = 1 << 10;

/// The number of random draws from a large symbolic set, after which the set is enumerated.
const DRAW_COUNT: u64 = 1 << 10;

/// The bit of a [`Choice::index`] that marks it as the seed of such a draw.
const DRAWN: u64 = 1 << 63;

/// The bit that marks an index without [`DRAWN`] as the seed of a [boundary value](boundaries).
const BOUNDARY: u64 = 1 << 62;

/// The largest number of actions into which a next-state relation is split.
const MAX_ACTIONS: usize = 1 << 20;

/// The number of entries in the cache of failed subtrees.
const FAILURE_COUNT: usize = 1 << 10;

const NO_EXCESS: u32 = u32::MAX;

/// The rest of a step after an alternative, whose index and element it receives. It returns `true` to end the sampling.
type Visitor<'v> = &'v mut dyn FnMut(&mut Machine, usize, ValueId) -> Eval<bool>;

/// The state of the sampling of one step.
#[derive(Clone, Default)]
pub(crate) struct Sampler {
    /// `true` while choice points sample instead of enumerating.
    pub(crate) is_active: bool,
    /// `true` to record the path to each of TLC's actions instead of running it.
    pub(crate) is_listing: bool,
    pub(crate) request: Request,
    pub(crate) sample: Sample,
    pub(crate) actors: Vec<ValueId>,
    pub(crate) arm_records: Vec<ArmRecord>,
    /// The number of the first arm of each choice point that has been reached, by its site and its size.
    first_arms: HashMap<(u32, usize), u16>,
    /// The number of all their arms.
    arm_count: usize,
    /// The current path, with the element of each choice. The sketches are filled in only for a solution.
    path: Vec<(Choice, ValueId)>,
    cursor: Cursor,
    /// The number of slots that the latest solution changes.
    change_count: usize,
    budget: u32,
    /// The least total penalty that has exceeded the budget, or [`NO_EXCESS`].
    least_excess: u32,
    /// A counter that advances whenever an alternative is pruned or a solution is reached.
    pub(super) open_count: u64,
    /// A direct-mapped cache of the subtrees in which a lower budget has found no step.
    failures: Vec<Failure>,
    /// The number of the current sample, which is part of the keys of `failures`.
    sample_count: u64,
}

/// A path below which a budget has found no step.
#[derive(Clone, Copy, Default)]
struct Failure {
    key: u64,
    /// The least total penalty that has exceeded the budget there.
    least_excess: u32,
}

/// The summary of the current path.
#[derive(Clone, Copy, Default)]
struct Cursor {
    id: u64,
    branches: u32,
    penalty: u32,
    actors: u16,
    /// The number of the first arm of the innermost choice point that has arms.
    first_arm: u16,
    /// The number of imitated choices that have been passed.
    imitated_count: usize,
}

/// Returns the identifier of the choice point at `location`.
pub(crate) fn choice_site(location: Location) -> u32 {
    combine(location.start.into(), location.end.into()) as u32
}

impl Sampler {
    /// Gives the next `count` numbers to the arms at `site`, and returns the first.
    #[cold]
    fn number_arms(&mut self, site: u32, count: usize) -> u16 {
        let first = self.arm_count % SITE_COUNT;
        self.first_arms.insert((site, count), first as u16);
        self.arm_count += count;

        self.arm_records
            .resize(self.arm_count.min(SITE_COUNT), ArmRecord::default());
        if count == 2 && self.arm_count <= SITE_COUNT {
            self.arm_records[first].is_first_of_two = true;
        }
        first as u16
    }
}

impl Cursor {
    /// Returns the entry of [`Bias::arms`](crate::sampling::Bias::arms) for an arm of the current choice point.
    fn arm_entry(&self, index: u64) -> usize {
        (usize::from(self.first_arm) + index as usize) % SITE_COUNT
    }
}

impl Machine {
    /// Runs `relation` with growing budgets, until it returns `true` or every alternative has been tried.
    pub(crate) fn sample(&mut self, relation: &dyn Fn(&mut Self) -> Eval<bool>) -> Eval<()> {
        let sampler = &mut self.sampler;
        sampler.sample.paths.clear();
        sampler.sample.arguments.clear();
        sampler.sample.stuttering = None;
        sampler.sample.has_frozen_step = false;
        sampler.path.clear();
        sampler.cursor = Cursor::default();
        sampler.failures.resize(FAILURE_COUNT, Failure::default());
        sampler.sample_count += 1;

        sampler.is_active = true;
        let result = self.deepen(relation);
        self.sampler.is_active = false;

        let is_imitation = matches!(self.sampler.request.guide, Guide::Imitating(..));
        self.sampler.sample.is_exact_imitation = is_imitation && self.sampler.budget == 0;

        if result.is_err() {
            self.record_path();
        }
        result
    }

    fn deepen(&mut self, relation: &dyn Fn(&mut Self) -> Eval<bool>) -> Eval<()> {
        let mut least = 0;
        loop {
            let request = &self.sampler.request;
            self.sampler.budget = match request.guide {
                Guide::Imitating(_, tolerance) if least > tolerance => return Ok(()),
                Guide::Imitating(..) | Guide::Uniform => least,
                Guide::Biased(_) => {
                    // The budgets are the positions of the ones in a random word, so their gaps are geometric.
                    let word = combine(request.seed, 0);
                    least + word.rotate_right(least).trailing_zeros()
                }
            };

            self.sampler.least_excess = NO_EXCESS;
            self.tick()?;
            if relation(self)? || self.sampler.least_excess == NO_EXCESS {
                return Ok(());
            }
            least = self.sampler.least_excess;

            // Each pass draws other random values, so only a single complete pass can show that there is no step.
            if self.has_drawn() {
                self.sampler.sample_count += 1;
                least = NO_EXCESS / 2;
            }
        }
    }

    /// Returns `true` if an operator has made a random choice since the latest sample began.
    pub(crate) fn has_drawn(&self) -> bool {
        self.random.get_seed() != self.sampler.request.seed
    }

    /// Tries the `count` disjuncts at `site`, until `visit` returns `true`.
    pub(crate) fn sample_arms(
        &mut self,
        site: u32,
        count: usize,
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        // Arms are numbered, not hashed: an action that shared its entry with a message loss would hardly ever run.
        // The size of a composition's choice depends on the state, so similar sizes share their numbers.
        let capacity = count.next_power_of_two();
        let sampler = &mut self.sampler;
        sampler.cursor.first_arm = match sampler.first_arms.get(&(site, capacity)) {
            Some(first) => *first,
            None => sampler.number_arms(site, capacity),
        };

        self.sample_alternatives(site, count as u64, |_, _| ValueId::NONE, visit)
    }

    /// Tries the items of an explicit set or sequence, until `visit` returns `true`.
    pub(crate) fn sample_items(
        &mut self,
        site: u32,
        items: ValueId,
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        let count = self.store.len(items) as u64;
        self.sample_alternatives(site, count, |m, at| m.store.item(items, at as usize), visit)
    }

    /// Tries the elements of any finite set, until `visit` returns `true`. A large set is not built.
    pub(crate) fn sample_elements(
        &mut self,
        site: u32,
        set: ValueId,
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        let set = self.as_set(set)?;
        if !self.is_sampled_unbuilt(set)? {
            let set = self.explicit_set(set)?;
            self.check_sortable(set)?;
            return self.sample_items(site, set, visit);
        }

        let (Some(Symbolic::Interval), Size::Exactly(count)) =
            (self.store.form(set), self.size(set))
        else {
            return self.sample_large_set(site, set, visit);
        };
        let low = self.as_integer(self.store.item(set, 0))?;
        let element = |m: &mut Self, at| m.store.integer(low.wrapping_add_unsigned(at));
        self.sample_alternatives(site, count, element, visit)
    }

    /// Returns `true` if `set` is a large, finite set whose form allows drawing an element.
    #[inline]
    pub(crate) fn is_sampled_unbuilt(&mut self, set: ValueId) -> Eval<bool> {
        use Symbolic::{FunctionSet, Interval, PowerSet, Product};

        let is_drawable = matches!(
            self.store.form(set),
            Some(Interval | PowerSet | FunctionSet | Product)
        );
        if !is_drawable || self.size(set) == Size::Infinite {
            return Ok(false);
        }

        // The size of a filter is exact only once it is built, and the answer must not depend on that cache.
        let is_many = |count| count > MAX_PENALIZED;
        if let Size::Exactly(count) = self.size(set) {
            return Ok(is_many(count));
        }

        let mut count = 0;
        self.any(set, |_, _| {
            count += 1;
            Ok(is_many(count))
        })
    }

    /// Tries random elements of a symbolic set, and then all of its elements in order.
    #[cold]
    fn sample_large_set(&mut self, site: u32, set: ValueId, visit: Visitor<'_>) -> Eval<bool> {
        let forced = self.forced_index();
        let imitated = self.imitated_choice(site).map(|(_, choice)| choice.index);
        let seed = self.order_seed(site);

        let may_draw = forced.is_none() && !self.sampler.request.is_exhaustive;
        let draws =
            (0..if may_draw { DRAW_COUNT } else { 0 }).map(|turn| combine(seed, turn) | DRAWN);
        let first = forced
            .or(imitated)
            .filter(|index| index & (DRAWN | BOUNDARY) != 0);
        let boundary_seed = self.boundary_seed(site).filter(|_| may_draw);
        let boundary = boundary_seed.map(|seed| seed & !DRAWN | BOUNDARY);

        for index in first.into_iter().chain(boundary).chain(draws) {
            let outer = std::mem::replace(&mut self.random, fastrand::Rng::with_seed(index));
            let element = if index & DRAWN == 0 {
                self.boundary_element(set)
            } else {
                self.random_element(set)
            };
            self.random = outer;

            if self.take_alternative(site, [index, u64::MAX], element?, visit)? {
                return Ok(true);
            }
        }
        if forced.is_some() && first.is_some() {
            return Ok(false);
        }

        let mut count = 0;
        self.any_reclaiming(set, |m, element| {
            let index = count;
            count += 1;
            let is_wanted = forced.is_none_or(|forced| forced == index);
            Ok(is_wanted && m.take_alternative(site, [index, u64::MAX], element, visit)?)
        })
    }

    /// Returns the index that the request's prefix prescribes for the current choice point.
    #[inline]
    fn forced_index(&mut self) -> Option<u64> {
        let sampler = &mut self.sampler;
        let choice = sampler.request.prefix.as_ref()?.get(sampler.path.len())?;
        sampler.open_count += 1;
        Some(choice.index)
    }

    fn order_seed(&self, site: u32) -> u64 {
        combine(
            self.sampler.request.seed,
            self.sampler.cursor.id ^ u64::from(site),
        )
    }

    /// Tries `count` alternatives, until `visit` returns `true`.
    #[inline]
    pub(crate) fn sample_alternatives(
        &mut self,
        site: u32,
        count: u64,
        element_at: impl Fn(&mut Self, u64) -> ValueId,
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        let mut take = |m: &mut Self, index| {
            let element = element_at(m, index);
            m.take_alternative(site, [index, count], element, visit)
        };
        if let Some(index) = self.forced_index() {
            return Ok(index < count && take(self, index)?);
        }

        if count > MAX_PENALIZED {
            if let Some((_, Choice { index, .. })) = self.imitated_choice(site)
                && index < count
                && take(self, index)?
            {
                return Ok(true);
            }
            if let Some(seed) = self.boundary_seed(site) {
                let index = boundary_index(count - 1, &mut fastrand::Rng::with_seed(seed));
                if take(self, index)? {
                    return Ok(true);
                }
            }
        }

        let is_ordered = self.sampler.request.is_exhaustive;
        let mut region = Region::new(self);
        for (turn, index) in (0..).zip(shuffled(count, self.order_seed(site))) {
            if take(self, if is_ordered { turn } else { index })? {
                return Ok(true);
            }
            region.end_iteration(self);
        }
        Ok(false)
    }

    /// Extends the path by one of `count` alternatives and calls `visit`, unless that exceeds the budget.
    fn take_alternative(
        &mut self,
        site: u32,
        [index, count]: [u64; 2],
        element: ValueId,
        visit: Visitor<'_>,
    ) -> Eval<bool> {
        self.tick()?;
        let sampler = &mut self.sampler;
        let id = combine(sampler.cursor.id, index);
        let key = id.wrapping_add(sampler.sample_count);
        let known = sampler.failures[id as usize % FAILURE_COUNT];
        if known.key == key && known.least_excess > sampler.budget {
            sampler.least_excess = sampler.least_excess.min(known.least_excess);

            // The reads of the subtree are not repeated, so no memo table may store this result.
            sampler.open_count += 1;
            return Ok(false);
        }

        let mut cursor = self.penalized(site, [index, count], element);
        let sampler = &mut self.sampler;
        if cursor.penalty > sampler.budget {
            sampler.least_excess = sampler.least_excess.min(cursor.penalty);
            sampler.open_count += 1;
            return Ok(false);
        }

        let is_arm = element == ValueId::NONE;
        cursor.id = id;
        if is_arm {
            cursor.branches = combine((cursor.branches ^ site).into(), index) as u32;
        }
        let choice = Choice {
            site,
            actors: cursor.actors,
            arm: is_arm.then(|| cursor.arm_entry(index) as u16),
            index,
            sketch: 0,
            exchanged: 0,
        };

        // After an error, the path stays as that of the failed step.
        let outer = std::mem::replace(&mut sampler.cursor, cursor);
        let open_count = sampler.open_count;
        let outer_excess = std::mem::replace(&mut sampler.least_excess, NO_EXCESS);
        sampler.path.push((choice, element));
        let is_done = visit(self, index as usize, element)?;
        let sampler = &mut self.sampler;
        sampler.path.pop();
        sampler.cursor = outer;

        let is_open = sampler.open_count != open_count;
        sampler.failures[id as usize % FAILURE_COUNT] = Failure {
            key,
            least_excess: sampler.least_excess,
        };
        sampler.least_excess = sampler.least_excess.min(outer_excess);

        // A section with an `either` is enabled whenever one of its arms is, such as a crash, so only the arms count.
        let has_inner_arms = |path: &ChoicePath| path.branches != cursor.branches;
        let is_wrapper =
            is_done && count == 1 && sampler.sample.paths.last().is_some_and(has_inner_arms);
        if is_arm && !is_wrapper && (is_done || !is_open) {
            sampler.arm_records[cursor.arm_entry(index)]
                .count(is_done.then_some(sampler.change_count));
        }
        Ok(is_done)
    }

    /// Runs `action`, unless the memo table of `site` knows that it is disabled. Sampling does not see all solutions,
    /// so it can memoize only that there are none. `action` must [report](Self::reach_solution) each one.
    #[inline]
    pub(crate) fn unless_disabled(
        &mut self,
        site: &Site,
        is_action: bool,
        action: impl FnOnce(&mut Self) -> Eval<bool>,
    ) -> Eval<bool> {
        let hash = match self.look_up(site, is_action) {
            Ok(0) => return Ok(false),
            Ok(_) => return action(self),
            Err(hash) => hash,
        };

        let lookup = self.begin(hash);
        let open_count = self.sampler.open_count;
        let result = action(self);
        let is_disabled = result.is_ok() && self.sampler.open_count == open_count;
        self.end(site, lookup, is_disabled.then_some(0), true);
        result
    }

    /// Records that the enclosing actions have a solution, even if a later conjunct rejects it.
    #[inline]
    pub(crate) fn reach_solution(&mut self) {
        self.sampler.open_count += 1;
    }

    /// Records the current solution as a step and returns `true`, unless the request skips it.
    pub(crate) fn accept_solution(&mut self) -> bool {
        self.reach_solution();
        let request = &self.sampler.request;
        if request.rejected.contains(&self.sampler.cursor.id) {
            return false;
        }

        let values = &self.state.values;
        let is_changed =
            |slot: &&u32| values[2 * **slot as usize] != values[2 * **slot as usize + NEXT];
        self.sampler.change_count = self.state.trail.iter().filter(is_changed).count();

        // A variable that is not split has the slot with its index.
        let is_flipped = |flag| self.state.trail.contains(&flag) && is_changed(&&flag);
        if request.frozen_flag.is_some_and(is_flipped) {
            self.sampler.sample.has_frozen_step = true;
            return false;
        }

        // A step that stutters by chance may change the state next time.
        if request.skips_stuttering
            && !self.has_drawn()
            && self.state.is_complete()
            && self.sampler.change_count == 0
        {
            self.sampler.sample.stuttering = Some((self.state.label, self.current_path()));
            return false;
        }

        if request.keeps_arguments {
            self.sampler
                .sample
                .arguments
                .push(self.traced_arguments.clone());
        }
        self.record_path();
        true
    }

    /// Records the current path as that of one of TLC's actions.
    pub(crate) fn list_action(&mut self) -> Eval<()> {
        if self.sampler.sample.paths.len() == MAX_ACTIONS {
            return Err(self.fail("the next-state relation has too many actions to list"));
        }
        self.reach_solution();
        self.record_path();
        Ok(())
    }

    fn record_path(&mut self) {
        let path = self.current_path();
        self.sampler.sample.paths.push(path);
    }

    fn current_path(&self) -> ChoicePath {
        let sketched = |(choice, element): &(Choice, ValueId)| Choice {
            sketch: self.sketch(*element),
            ..*choice
        };
        ChoicePath {
            choices: self.sampler.path.iter().map(sketched).collect(),
            branches: self.sampler.cursor.branches,
            id: self.sampler.cursor.id,
        }
    }
}
