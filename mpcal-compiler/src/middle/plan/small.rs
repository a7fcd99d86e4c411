//! The names that annotations such as `@small: votes, members;` declare to stay small.
//!
//! The planner does not substitute such a name, because the cost analysis must still find it.

use std::collections::HashSet;

use crate::base::source::Sources;
use crate::front::community::built_in_name;
use crate::ir::resolved::Bound;

pub(crate) struct SmallNames<'s> {
    sources: &'s Sources,
    names: HashSet<&'s str>,
}

impl<'s> SmallNames<'s> {
    pub(crate) fn new(sources: &'s Sources) -> Self {
        let annotations = sources
            .files()
            .flat_map(|file| file.text.split("@small:").skip(1));
        let lists = annotations.filter_map(|rest| rest.split([';', '\n', '*']).next());
        let names = lists.flat_map(|list| list.split(',')).map(str::trim);
        Self {
            sources,
            names: names.filter(|name| !name.is_empty()).collect(),
        }
    }

    pub(crate) fn contains(&self, variable: &str) -> bool {
        self.names.contains(variable)
    }

    /// Returns the written name of `bound` if it is small. A copy of a name may have a suffix.
    pub(crate) fn find(&self, bound: &Bound) -> Option<&'s str> {
        self.names
            .get(&*bound.name)
            .or_else(|| {
                self.names.iter().find(|name| {
                    bound.name.starts_with(**name) && self.sources.slice(bound.span) == **name
                })
            })
            .copied()
            .filter(|_| built_in_name(self.sources.file(bound.span)).is_none())
    }
}
