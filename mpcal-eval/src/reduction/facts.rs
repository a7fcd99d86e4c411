//! Values as *facts*: a template that no permutation changes, applied to a list of atoms.
//!
//! The message `[from |-> 2, term |-> 1]` is the template `[from |-> _, term |-> 1]` applied to the server 2. The items of
//! a collection are listed in the order of their templates. If that order is ambiguous, they form a *bag*, which takes
//! the place of an atom. Permuting a value thus only renames the atoms in its fact.

use std::ops::Range;

use foldhash::HashMap;

use super::sorts::magnitude;
use super::symmetry::{MAX_ATOMS, Symmetry};
use crate::value::hashing::{mix, of_scalar, pair};
use crate::value::{Store, ValueId};

/// The tags that keep the templates of different constructions apart.
#[derive(Clone, Copy)]
pub(super) enum Tag {
    Atom,
    Bag,
    Collection,
    Element,
    Hidden,
    Integer,
    Negation,
    Repetition,
    Scalar,
    Variable,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Fact {
    pub(super) template: u128,
    /// The atoms among the operands and in their bags.
    pub(super) atoms: u64,
    /// The range of [`Facts::operands`].
    start: u32,
    end: u32,
}

impl Fact {
    /// Returns a fact without atoms.
    pub(super) fn tagged(tag: Tag, payload: u128) -> Self {
        Self {
            template: pair(tag as u128, payload),
            ..Self::default()
        }
    }

    #[inline(always)]
    fn range(&self) -> Range<usize> {
        self.start as usize..self.end as usize
    }
}

/// The arena and the cache of one thread's facts.
pub(super) struct Facts {
    /// Atoms, and indices into `bags` plus [`MAX_ATOMS`]. The first operands are the atoms in order.
    operands: Vec<u32>,
    bags: Vec<Box<[Fact]>>,
    /// The facts of collections, by typing and value.
    known: HashMap<(u32, ValueId), Fact>,
    /// The items of the collections that are being converted.
    stack: Vec<Fact>,
}

impl Default for Facts {
    fn default() -> Self {
        Self {
            operands: (0..MAX_ATOMS as u32).collect(),
            bags: Vec::new(),
            known: HashMap::default(),
            stack: Vec::new(),
        }
    }
}

impl Facts {
    /// Returns an estimate of the memory in use.
    pub(super) fn bytes(&self) -> usize {
        size_of_val(&self.operands[..])
            + size_of::<Fact>() * (2 * self.known.len() + 8 * self.bags.len())
    }

    #[inline(always)]
    pub(super) fn operands(&self, fact: &Fact) -> &[u32] {
        &self.operands[fact.range()]
    }

    /// Returns the members of an operand that is not an atom.
    pub(super) fn bag(&self, operand: u32) -> &[Fact] {
        &self.bags[operand as usize - MAX_ATOMS]
    }

    pub(super) fn has_bag(&self, fact: &Fact) -> bool {
        self.operands(fact)
            .iter()
            .any(|operand| *operand as usize >= MAX_ATOMS)
    }

    /// Returns the fact of an explicit value with this typing.
    pub(super) fn of(
        &mut self,
        symmetry: &Symmetry,
        store: &Store,
        typing: usize,
        value: ValueId,
    ) -> Fact {
        if value.is_collection() {
            if let Some(fact) = self.known.get(&(typing as u32, value)) {
                return *fact;
            }
            let fact = self.of_collection(symmetry, store, typing, value);
            let fact = self.deduplicated(fact);
            self.known.insert((typing as u32, value), fact);
            return fact;
        }

        let typing = &symmetry.typings[typing];
        let name = if typing.has_negations {
            magnitude(value)
        } else {
            value
        };
        let tag = if name == value {
            Tag::Atom
        } else {
            Tag::Negation
        };
        let atom = typing
            .atoms
            .iter()
            .find(|atom| symmetry.atoms[**atom].value == name);
        match (atom, store.as_integer(value)) {
            (Some(&atom), _) => Fact {
                atoms: 1 << atom,
                start: atom as u32,
                end: atom as u32 + 1,
                ..Fact::tagged(tag, symmetry.atoms[atom].class as u128)
            },
            (None, Some(number)) => Fact::tagged(Tag::Integer, number as u128),
            (None, None) => Fact::tagged(Tag::Scalar, of_scalar(store, value)),
        }
    }

    fn of_collection(
        &mut self,
        symmetry: &Symmetry,
        store: &Store,
        typing: usize,
        value: ValueId,
    ) -> Fact {
        let typing = &symmetry.typings[typing];
        let first = self.stack.len();
        let mut sum = value.kind() as u128;
        let mut atoms = 0;
        for (at, item) in store.items(value).iter().enumerate() {
            let fact = if value.is_set() {
                self.of(symmetry, store, typing.element, *item)
            } else {
                let key = store.key(store.shape(value), at);
                let item = self.of(symmetry, store, typing.at_key(key), *item);
                let key = self.of(symmetry, store, typing.key, key);
                self.join(key, item)
            };
            sum = sum.wrapping_add(fact.template);
            atoms |= fact.atoms;
            self.stack.extend((fact.atoms != 0).then_some(fact));
        }

        let start = self.operands.len() as u32;
        let items = &mut self.stack[first..];
        items.sort_unstable_by_key(|item| item.template);
        let is_ambiguous = items
            .windows(2)
            .any(|adjacent| adjacent[0].template == adjacent[1].template);
        if is_ambiguous {
            self.operands.push((MAX_ATOMS + self.bags.len()) as u32);
            self.bags.push((*items).into());
        } else {
            items
                .iter()
                .for_each(|item| self.operands.extend_from_within(item.range()));
        }
        self.stack.truncate(first);

        let tag = if is_ambiguous {
            Tag::Bag
        } else {
            Tag::Collection
        };
        Fact {
            atoms,
            start,
            end: self.operands.len() as u32,
            ..Fact::tagged(tag, sum)
        }
    }

    /// Returns the fact of an ordered pair.
    pub(super) fn join(&mut self, first: Fact, second: Fact) -> Fact {
        let template = pair(first.template, second.template);
        if first.atoms == 0 {
            return Fact { template, ..second };
        }
        if second.atoms == 0 {
            return Fact { template, ..first };
        }

        let start = self.operands.len() as u32;
        self.operands.extend_from_within(first.range());
        self.operands.extend_from_within(second.range());
        Fact {
            template,
            atoms: first.atoms | second.atoms,
            start,
            end: self.operands.len() as u32,
        }
    }

    /// Returns an equivalent fact that lists each atom once, and has the pattern of the repetitions in its template.
    pub(super) fn deduplicated(&mut self, mut fact: Fact) -> Fact {
        if fact.range().len() == fact.atoms.count_ones() as usize || self.has_bag(&fact) {
            return fact;
        }

        let start = self.operands.len();
        for at in fact.range() {
            let atom = self.operands[at];
            let earlier = self.operands[start..]
                .iter()
                .position(|known| *known == atom);
            self.operands.extend(earlier.is_none().then_some(atom));
            fact.template = mix(fact
                .template
                .wrapping_add(earlier.unwrap_or(MAX_ATOMS) as u128));
        }
        Fact {
            atoms: fact.atoms,
            start: start as u32,
            end: self.operands.len() as u32,
            ..Fact::tagged(Tag::Repetition, fact.template)
        }
    }
}
