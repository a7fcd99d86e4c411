//! Deprecated names from earlier releases.

#[cfg(feature = "interpret")]
#[deprecated(note = "internal to the checker; use `mpcal_check::Interpreted`")]
pub mod eval;
#[cfg(feature = "interpret")]
#[deprecated(note = "internal to the checker; use `mpcal_check::Interpreted`")]
pub mod interpret;

use crate::base::symbol::Symbol;
use crate::diagnostic::Diagnostic;
use crate::ir::normal::Section;
use crate::ir::resolved::Model;
use crate::ir::trees::CheckableModel;
use crate::ir::types::{Record, Shape, Type};
use crate::names::{Declaration, DeclarationId, Names};
use crate::recorded::TraceSpecification;
use crate::{Compilation, ReadWriteSet, Source, Span};

/// The former name of [`crate::syntax_diagnostics`].
#[deprecated(note = "renamed to `syntax_diagnostics`")]
#[must_use]
pub fn problems(source: &Source) -> Vec<Diagnostic> {
    crate::syntax_diagnostics(source)
}

/// The former name of [`crate::ReadWriteSet`].
#[deprecated(note = "renamed to `ReadWriteSet`")]
pub type Touched = crate::ReadWriteSet;

impl Compilation {
    /// The former name of [`Self::section_accesses`].
    #[deprecated(note = "renamed to `section_accesses`")]
    #[must_use]
    pub fn touched(&self, label: Span) -> Option<ReadWriteSet> {
        self.section_accesses(label)
    }

    /// The former name of [`Self::checkable_model`].
    #[deprecated(note = "renamed to `checkable_model`")]
    #[must_use]
    pub fn asked(&self) -> Option<&CheckableModel> {
        self.checkable_model()
    }

    /// The former name of [`Self::trace_validation_model`].
    #[deprecated(note = "renamed to `trace_validation_model`")]
    pub fn following(&self) -> Result<TraceSpecification, String> {
        self.trace_validation_model()
    }
}

impl Names {
    /// The former name of [`Self::visible_at`].
    #[deprecated(note = "renamed to `visible_at`")]
    pub fn known_at(
        &self,
        position: u32,
    ) -> impl Iterator<Item = (DeclarationId, &Declaration)> + '_ {
        self.visible_at(position)
    }
}

impl Section {
    /// The former name of [`Self::read_write_set`].
    #[deprecated(note = "renamed to `read_write_set`")]
    pub fn touched(&self, model: &Model) -> ReadWriteSet {
        self.read_write_set(model)
    }
}

impl Record {
    /// The former name of [`Self::stored_fields`].
    #[deprecated(note = "renamed to `stored_fields`")]
    pub fn held<'r>(&'r self, shape: &'r Shape) -> impl Iterator<Item = &'r Symbol> {
        self.stored_fields(shape)
    }

    /// The former name of [`Self::may_have_field`].
    #[deprecated(note = "renamed to `may_have_field`")]
    pub fn ever(&self, field: &Symbol) -> bool {
        self.may_have_field(field)
    }

    /// The former name of [`Self::always_has_field`].
    #[deprecated(note = "renamed to `always_has_field`")]
    pub fn always(&self, field: &Symbol) -> bool {
        self.always_has_field(field)
    }
}

impl Type {
    /// The former name of [`Self::find_same_kind`].
    #[deprecated(note = "renamed to `find_same_kind`")]
    pub fn alike<'t>(kinds: &'t [Type], other: &Type) -> Option<(usize, &'t Type)> {
        Self::find_same_kind(kinds, other)
    }
}
