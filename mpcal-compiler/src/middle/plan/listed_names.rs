//! The names that annotations such as `@small: votes, members;` list.

use std::collections::HashSet;

use crate::base::source::Sources;
use crate::front::community::built_in_name;
use crate::ir::resolved::Bound;

pub(crate) struct ListedNames<'s> {
    sources: &'s Sources,
    names: HashSet<&'s str>,
}

impl<'s> ListedNames<'s> {
    /// Returns the names that stay small. The planner does not substitute one, because the cost analysis must find it.
    pub(crate) fn small(sources: &'s Sources) -> Self {
        Self::after(sources, "@small:")
    }

    /// Returns the names of the collections that get no index.
    pub(super) fn unindexed(sources: &'s Sources) -> Self {
        Self::after(sources, "@unindexed:")
    }

    fn after(sources: &'s Sources, marker: &'static str) -> Self {
        let annotations = sources
            .files()
            .flat_map(|file| file.text.split(marker).skip(1));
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

    /// Returns the written name of `bound` if it is listed. A copy of a name may have a suffix.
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
