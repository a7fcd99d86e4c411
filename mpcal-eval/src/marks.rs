//! [`Marks`], the parts of a [`Spec`] that follow the rules of an MPCal model instead of TLC's.
//!
//! `Spec` and its terms are exhaustive types of a released API. The marks are therefore stored as one more definition,
//! which nothing calls, so they stay with each copy of the definitions and no pass over a formula meets them.

use crate::spec::{Builtin, Definition, Location, Spec, Term, TermKind};

/// The name of the definition that holds the marks. It is not a TLA+ identifier.
const NAME: &str = "<marks>";

/// The source ranges of a model's translation that have rules of their own. Only an MPCal model has marks.
#[derive(Clone, Debug, Default)]
pub struct Marks {
    /// The critical sections and initializers, which fail wherever the generated Rust fails.
    pub strict: Vec<Location>,
    /// The formulas that compare process ids, in which values of different kinds are simply unequal.
    pub id_tests: Vec<Location>,
}

impl Marks {
    /// Stores the marks in `spec`.
    pub fn attach(self, spec: &mut Spec) {
        let tuple = |items, location| Term {
            kind: TermKind::Builtin(Builtin::Tuple, items),
            location,
        };
        let lists = [self.strict, self.id_tests].map(|ranges| {
            let items = ranges.into_iter().map(|range| tuple(Vec::new(), range));
            tuple(items.collect(), Location::default())
        });

        spec.definitions.push(Definition {
            name: NAME.into(),
            parameters: Vec::new(),
            body: tuple(lists.into(), Location::default()),
        });
    }

    /// Returns the marks of `spec`, or `None` if it is not an MPCal model.
    pub(crate) fn of(spec: &Spec) -> Option<Self> {
        let stored = spec.definitions.iter().rfind(|d| &*d.name == NAME)?;
        let mut lists = Vec::new();
        stored.body.each_child(|list| {
            let mut ranges = Vec::new();
            list.each_child(|item| ranges.push(item.location));
            lists.push(ranges);
        });

        let [strict, id_tests] = lists.try_into().ok()?;
        Some(Self { strict, id_tests })
    }
}

/// Returns `true` if `term` lies within one of `ranges`.
pub(crate) fn covers(ranges: &[Location], term: &Term) -> bool {
    let Location { start, end } = term.location;
    ranges
        .iter()
        .any(|range| range.start <= start && end <= range.end)
}
