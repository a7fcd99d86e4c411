//! The part of lowering that turns the model's regions into [marks](super::super::marks) on the lowered steps.

use std::collections::HashMap;
use std::ops::Range;

use super::super::marks::{Expansion, Mark, harmless, quote};
use super::Lowerer;
use crate::ir::normal::Step;
use crate::ir::regions::{RegionId, RegionKind};
use crate::syntax::comments;

/// The regions that start in one list of steps, outermost first, each with the range of its lowered steps.
#[derive(Default)]
pub(super) struct StartedRegions {
    list: Vec<(RegionId, Range<usize>)>,
    positions: HashMap<RegionId, usize>,
}

impl Lowerer<'_, '_> {
    /// Returns the regions around `statement` that no earlier step of the body was in, outermost first.
    pub(super) fn enter(&mut self, statement: Option<RegionId>) -> Vec<RegionId> {
        let around = statement
            .into_iter()
            .flat_map(|id| self.lowered.model.regions.ancestors(id));
        let mut entered: Vec<_> = around.take_while(|id| self.entered.insert(*id)).collect();
        entered.reverse();
        entered
    }

    /// Records that `statement`, which has `entered` some regions, was lowered to the steps at `range`.
    pub(super) fn extend_regions(
        &self,
        started: &mut StartedRegions,
        (statement, entered): (Option<RegionId>, Vec<RegionId>),
        range: Range<usize>,
    ) {
        for id in entered {
            started.positions.insert(id, started.list.len());
            started.list.push((id, range.clone()));
        }
        for id in statement
            .into_iter()
            .flat_map(|id| self.lowered.model.regions.ancestors(id))
        {
            let Some(at) = started.positions.get(&id) else {
                break;
            };
            started.list[*at].1.end = range.end;
        }
    }

    /// Marks the first step of each region that starts in `steps`.
    pub(super) fn mark_regions(&mut self, started: StartedRegions, steps: &mut [Step]) {
        let regions: Vec<_> = started
            .list
            .into_iter()
            .filter(|(_, range)| !range.is_empty())
            .collect();
        for together in regions.chunk_by(|(_, a), (_, b)| a.start == b.start) {
            let marks = self.marks(together.iter().map(|(id, range)| (*id, range.len())));
            self.lowered.marks.add(
                &mut self.lowered.model,
                &mut steps[together[0].1.start],
                marks,
            );
        }
    }

    /// Returns the marks for regions that start at the same step. Each region comes with its number of steps.
    pub(super) fn marks(&self, regions: impl Iterator<Item = (RegionId, usize)>) -> Vec<Mark> {
        let mut marks: Vec<Mark> = Vec::new();
        for (id, step_count) in regions {
            let region = self.lowered.model.regions.get(id);
            // The comment that starts a branch is also above the branch's first statement.
            let is_new = |mark: &Mark| {
                marks
                    .last()
                    .is_none_or(|last| !last.lines().ends_with(&mark.lines()))
            };
            marks.extend(Mark::comment(self.sources, region).filter(is_new));
            let RegionKind::Macro(call) = &region.kind else {
                continue;
            };
            let heading = format!("Macro {}", call.name);
            let mut description = comments::above(self.sources, call.declaration);
            match description.first_mut() {
                Some(first) => *first = format!("{heading}: {first}"),
                None => description.push(heading),
            }
            let arguments: Vec<_> = call
                .arguments
                .iter()
                .map(|(_, span)| quote(self.sources, *span))
                .collect();
            let usage = format!("Macro {}({})", call.name, arguments.join(", "));
            marks.push(Mark::Expansion(Expansion {
                name: call.name,
                is_call: true,
                usage,
                description: harmless(description),
                arguments: call.arguments.clone(),
                step_count,
            }));
        }
        marks
    }
}
