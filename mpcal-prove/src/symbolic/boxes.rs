//! Large records that are represented by one handle, such as the commands in a log.
//!
//! As for collections, the handle's sort consists of exactly the values of the record's kind. Copying and comparing a
//! boxed record therefore takes one term. A solver cannot derive that two handles with the same contents are equal.

use std::cell::RefCell;
use std::collections::BTreeMap;

use super::{Case, Context, Kind, Origin, Shape, Symbolic};
use crate::smt::theory::Meaning;
use crate::smt::{Formula, Range, Sort};

/// The record of `kind` that the handle `variable` denotes.
struct Template {
    kind: Kind,
    variable: Formula,
    contents: Symbolic,
}

/// The template for each sort of boxed records.
#[derive(Default)]
pub(crate) struct Boxes(RefCell<BTreeMap<Sort, Template>>);

impl Boxes {
    pub(super) fn kind(&self, handle: Formula) -> Kind {
        self.0.borrow()[&handle.sort()].kind.clone()
    }

    fn contents(&self, handle: Formula) -> Symbolic {
        let template = &self.0.borrow()[&handle.sort()];
        template.contents.replace(&[template.variable], &[handle])
    }

    fn case(&self, guard: Formula, handle: Formula) -> Case {
        Case {
            guard,
            part: self.contents(handle).0[0].part.clone(),
            handle: Some(handle),
        }
    }
}

impl Context {
    /// Returns a case that can be any record of `kind`.
    pub(super) fn unknown_box(&self, guard: Formula, kind: &Kind, origin: &Origin) -> Case {
        let sort = Sort::Handle(Shape::from(kind.clone()).id());
        if !self.boxes.0.borrow().contains_key(&sort) {
            let variable = Formula::fresh(sort);
            let inside = Origin {
                name: "#contents".into(),
                arguments: vec![variable],
                is_rigid: true,
            };
            let template = Template {
                kind: kind.clone(),
                variable,
                contents: self.unknown_part(kind, &inside).into(),
            };
            self.boxes.0.borrow_mut().insert(sort, template);
        }
        self.boxes.case(guard, origin.term(sort, Range::Any))
    }

    /// Merges a boxed record with another of its sort, or with a constant of its kind. Returns `None` for other cases.
    pub(super) fn merge_boxes(
        &self,
        condition: Formula,
        then: &Case,
        otherwise: &Case,
    ) -> Option<Case> {
        let like = then.boxed().or(otherwise.boxed())?;
        let handle = condition.select(self.box_like(then, like)?, self.box_like(otherwise, like)?);
        Some(
            self.boxes
                .case(condition.select(then.guard, otherwise.guard), handle),
        )
    }

    /// Returns a handle for `case` that has the sort of `like`.
    fn box_like(&self, case: &Case, like: Formula) -> Option<Formula> {
        if let Some(handle) = case.boxed() {
            return (handle.sort() == like.sort()).then_some(handle);
        }

        let value = Symbolic::from(case.part.clone());
        let shape = Shape::from(self.boxes.kind(like));
        if !value.is_constant() || shape.join(&self.shape(&value)) != shape {
            return None;
        }

        let variable = Formula::fresh(like.sort());
        let is_match = self.equal(&self.boxes.contents(variable), &value);
        self.theory
            .describe(Meaning::Unique, &[variable], is_match)
            .result()
            .pop()
    }
}
