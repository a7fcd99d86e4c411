//! Sets as unions of generators: construction, membership and quantification.

use super::flat::filler;
use super::{Context, Generator, Set, Symbolic};
use crate::smt::{Formula, Sort};

/// The largest interval with literal bounds that is written out.
const MAX_EXPLICIT_INTERVAL: usize = 4;
/// The largest number of generators over which a quantifier is expanded.
const MAX_EXPANDED: usize = 8;

impl Generator {
    /// Returns the generator that produces `element` if `condition` holds.
    pub(crate) fn single(condition: Formula, element: Symbolic) -> Self {
        Self {
            variables: Vec::new(),
            condition,
            element,
            pattern: None,
        }
    }

    /// Returns a copy with fresh variables, which the caller may use freely.
    pub(crate) fn open(&self) -> Self {
        let variables = Formula::fresh_like(&self.variables);
        Self {
            condition: self.condition.replace(&self.variables, &variables),
            element: self.element.replace(&self.variables, &variables),
            pattern: self.pattern.clone(),
            variables,
        }
    }

    /// Eliminates the only variable if the condition determines it, as in `{s \in S : f'[s] # f[s]}` after an update.
    fn solved(self) -> Self {
        let [variable] = self.variables[..] else {
            return self;
        };
        let Some(value) = self.condition.forced_value(variable) else {
            return self;
        };
        Self::single(
            self.condition.replace(&[variable], &[value]),
            self.element.replace(&[variable], &[value]),
        )
    }

    /// Returns the condition that fixes the variables of an open generator whose element is not used.
    pub(super) fn is_idle(&self) -> Formula {
        Formula::all(
            self.variables
                .iter()
                .map(|variable| variable.equals(filler(variable.sort()))),
        )
    }

    /// Returns the formula that `test`, which is about an open generator's element, holds for all of its values.
    pub(crate) fn all(&self, test: Formula) -> Formula {
        self.condition.implies(test).for_all(&self.variables)
    }
}

impl Set {
    /// Returns `true` if each generator produces at most one element.
    pub(crate) fn is_explicit(&self) -> bool {
        self.generators
            .iter()
            .all(|generator| generator.variables.is_empty())
    }

    pub(crate) fn open(&self) -> impl Iterator<Item = Generator> + '_ {
        self.generators.iter().map(Generator::open)
    }

    /// Returns `\A element \in self : test(element)`.
    pub(crate) fn all(&self, mut test: impl FnMut(&Symbolic) -> Formula) -> Formula {
        Formula::all(
            self.open()
                .map(|generator| generator.all(test(&generator.element))),
        )
    }

    pub(crate) fn is_inhabited(&self) -> Formula {
        match self.bounds {
            Some((low, high)) => low.at_most(high),
            None => !self.all(|_| false.into()),
        }
    }
}

impl Context {
    /// Returns the union of `generators`. Those with the same elements are combined.
    pub(crate) fn set(
        &self,
        generators: impl IntoIterator<Item = Generator>,
        is_finite: bool,
    ) -> Set {
        let mut combined: Vec<Generator> = Vec::new();
        for generator in generators {
            if generator.condition.is_false() || generator.element.is_undefined() {
                continue;
            }
            if let Some(reason) = generator.element.find_opaque() {
                self.rejection.borrow_mut().get_or_insert(reason);
                continue;
            }

            let is_like = |known: &&mut Generator| {
                known.pattern == generator.pattern
                    && (generator.pattern.is_some()
                        || (known.variables == generator.variables
                            && known.element == generator.element))
            };
            match combined.iter_mut().find(is_like) {
                Some(known) => {
                    known.condition = known.condition
                        | generator
                            .condition
                            .replace(&generator.variables, &known.variables)
                }
                None => combined.push(generator),
            }
        }

        let mut set = Set {
            generators: combined,
            is_finite,
            bounds: None,
        };
        set.is_finite |= set.is_explicit();
        set
    }

    pub(crate) fn enumeration(&self, elements: impl IntoIterator<Item = Symbolic>) -> Set {
        self.set(
            elements
                .into_iter()
                .map(|element| Generator::single(true.into(), element)),
            true,
        )
    }

    /// Returns the scalars of `sort` that satisfy `test`, as a set that may be infinite.
    pub(crate) fn scalars(&self, sort: Sort, test: impl FnOnce(Formula) -> Formula) -> Set {
        let mut all = self.every(&sort.into());
        all.condition = test(all.variables[0]);
        self.set([all], false)
    }

    /// Returns the number of elements that a bounded context keeps of an interval.
    pub(crate) fn interval_slots(&self) -> usize {
        self.bound.map_or(0, |bound| bound + 1)
    }

    pub(crate) fn interval(&self, low: Formula, high: Formula) -> Set {
        let limit = MAX_EXPLICIT_INTERVAL.max(4 * self.interval_slots());
        let slots = match (high - low).plus(1).natural().as_int() {
            Some(size) => usize::try_from(size).ok().filter(|size| *size <= limit),
            None => self.bound.map(|_| self.interval_slots()),
        };

        let set = match slots {
            Some(count) => {
                let fits = (high - low).less_than(Formula::count(count));
                if fits.is_constant() && !self.constant_fits.borrow().contains(&fits) {
                    self.constant_fits.borrow_mut().push(fits);
                }

                let elements = (0..count).map(|offset| low + Formula::count(offset));
                self.set(
                    elements
                        .map(|number| Generator::single(number.between(low, high), number.into())),
                    true,
                )
            }
            None => self.scalars(Sort::Int, |number| number.between(low, high)),
        };
        Set {
            is_finite: true,
            bounds: Some((low, high)),
            ..set
        }
    }

    pub(crate) fn contains(&self, set: &Set, value: &Symbolic) -> Formula {
        if let Some((low, high)) = set.bounds {
            let (is_integer, integer) = self.scalar(value, Sort::Int);
            return is_integer & integer.between(low, high);
        }

        Formula::any(set.generators.iter().map(|generator| {
            if let Some(shape) = &generator.pattern {
                let (fits, terms) = self.flatten(value, shape);
                return fits & generator.condition.replace(&generator.variables, &terms);
            }
            let opened = generator.open();
            !opened.all(!self.equal(value, &opened.element))
        }))
    }

    pub(crate) fn is_subset(&self, one: &Set, other: &Set) -> Formula {
        if let Some(((low, high), (outer_low, outer_high))) = one.bounds.zip(other.bounds) {
            let is_clamped_copy = low == outer_low
                && low.as_int() == Some(1)
                && high.natural() == outer_high.natural();
            let is_inside = outer_low.at_most(low) & high.at_most(outer_high);
            return Formula::from(is_clamped_copy) | low.at_most(high).implies(is_inside);
        }
        one.all(|element| self.contains(other, element))
    }

    pub(crate) fn union(&self, one: Set, other: Set) -> Set {
        self.set(
            [one.generators, other.generators].concat(),
            one.is_finite && other.is_finite,
        )
    }

    /// Returns the elements that satisfy `test`, which receives each generator open.
    pub(crate) fn filter(&self, set: &Set, mut test: impl FnMut(&Generator) -> Formula) -> Set {
        self.set(
            set.open().map(|generator| {
                let condition = generator.condition & test(&generator);
                Generator {
                    condition,
                    ..generator
                }
                .solved()
            }),
            set.is_finite,
        )
    }

    /// Returns the results of `map`, which receives each generator open.
    pub(crate) fn image(&self, set: &Set, mut map: impl FnMut(&Generator) -> Symbolic) -> Set {
        self.set(
            set.open().map(|generator| Generator {
                element: map(&generator),
                pattern: None,
                ..generator
            }),
            set.is_finite,
        )
    }

    /// Returns the union of the results of `map`, which receives each generator open.
    pub(crate) fn flat_map(&self, set: &Set, mut map: impl FnMut(&Generator) -> Set) -> Set {
        let mut is_finite = set.is_finite;
        let mut generators = Vec::new();
        for outer in set.open() {
            let inner = map(&outer);
            is_finite &= inner.is_finite;
            generators.extend(inner.open().map(|generator| Generator {
                variables: [&outer.variables[..], &generator.variables].concat(),
                condition: outer.condition & generator.condition,
                element: generator.element,
                pattern: generator.pattern.filter(|_| outer.variables.is_empty()),
            }));
        }
        self.set(generators, is_finite)
    }

    /// Returns one open generator that produces each element of `set` from its canonical tuple.
    pub(super) fn characterize(&self, set: &Set) -> Generator {
        let mut all = self.every(&self.element_shape(set));
        all.condition = all.condition & self.contains(set, &all.element);
        all
    }

    /// Returns an equal set with few generators, because a quantifier's body is encoded once for each.
    pub(crate) fn compact(&self, set: Set) -> Set {
        if self.bound.is_some() || set.generators.len() < 2 {
            return set;
        }

        let shape = self.element_shape(&set);
        let is_image =
            |generator: &Generator| generator.pattern.is_none() && !generator.variables.is_empty();
        let is_simple =
            shape.is_scalar() && !set.is_explicit() && !set.generators.iter().any(is_image);
        if is_simple || (shape.is_flat() && set.generators.len() > MAX_EXPANDED) {
            return self.set([self.characterize(&set)], set.is_finite);
        }
        set
    }

    /// Returns one open generator for all of `set`.
    pub(crate) fn any_element(&self, set: Set) -> Generator {
        let either = |one: Generator, other: Generator| {
            let selector = Formula::fresh(Sort::Bool);
            Generator {
                variables: [&one.variables[..], &other.variables, &[selector]].concat(),
                // Fixing the unused variables keeps the number of satisfying tuples finite for a finite set.
                condition: selector.select(
                    one.condition & other.is_idle(),
                    other.condition & one.is_idle(),
                ),
                element: self.merge(selector, &one.element, &other.element),
                pattern: None,
            }
        };
        self.compact(set)
            .open()
            .reduce(either)
            .unwrap_or_else(|| Generator::single(false.into(), Symbolic::default()))
    }
}
