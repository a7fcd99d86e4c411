//! The state of the analysis, its fixed point, and the attribution of a misuse to a place in the model.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::misuse::{Finding, Misuse};
use super::taint::Taint;
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::normal::Normal;
use crate::ir::resolved::{
    BoundId, Expr, LetDefinition, MappingMacroId, Model, OperatorId, VariableId,
};
use crate::middle::infer::Types;

/// A variable that a `ref` parameter can stand for, with its mapping macro.
pub(super) type Referent = (VariableId, Option<MappingMacroId>);

/// The result of an operator for one list of arguments.
#[derive(Default)]
struct Summary {
    result: Taint,
    /// The latest round that has evaluated the operator's body, or is doing so.
    round: usize,
}

/// The values of `$variable` and `$value` during an access through a mapping macro.
pub(super) struct MappedAccess {
    pub(super) variable: Taint,
    pub(super) value: Taint,
    pub(super) yielded: Taint,
}

pub(super) struct Analysis<'m> {
    pub(super) sources: &'m Sources,
    pub(super) model: &'m Model,
    pub(super) normal: &'m Normal,
    /// The inferred types, if the analysis looks for conversions to `Value`.
    pub(super) types: Option<&'m Types>,

    /// The bound on all values that each variable ever has.
    pub(super) variables: Vec<Taint>,
    pub(super) referents: HashMap<VariableId, BTreeSet<Referent>>,
    summaries: HashMap<(OperatorId, Vec<Taint>), Summary>,
    round: usize,
    /// `true` if the current round has extended one of the tables above.
    pub(super) has_grown: bool,
    /// `true` if a value contains itself, so that there is no fixed point.
    has_diverged: bool,

    /// The names that the current step or operator has bound.
    pub(super) bounds: HashMap<BoundId, Taint>,
    pub(super) let_operators: HashMap<BoundId, &'m LetDefinition>,
    /// The values that simultaneous assignments compute before their first write.
    pub(super) temporaries: HashMap<BoundId, &'m Expr>,
    pub(super) access: Option<MappedAccess>,
    /// `true` inside a stuttering action of the specification, where `UNCHANGED` is an assignment and not a test.
    pub(super) is_stuttering: bool,
    /// The innermost call in the model's own file.
    call_site: Option<Span>,

    /// The bound names that have held an instant, each with its origin.
    pub(super) tainted_names: BTreeMap<Symbol, Span>,
    /// The text of each expression that is not resolved.
    pub(super) opaque: BTreeMap<Span, Symbol>,
    /// The misuses that the latest round has found.
    pub(super) findings: Vec<Finding>,
}

impl<'m> Analysis<'m> {
    /// Interprets the whole model until no taint grows.
    pub(super) fn run(
        sources: &'m Sources,
        model: &'m Model,
        normal: &'m Normal,
        types: Option<&'m Types>,
    ) -> Self {
        let mut analysis = Self {
            sources,
            model,
            normal,
            types,
            variables: vec![Taint::default(); model.variables.len()],
            referents: HashMap::new(),
            summaries: HashMap::new(),
            round: 0,
            has_grown: true,
            has_diverged: false,
            bounds: HashMap::new(),
            let_operators: HashMap::new(),
            temporaries: HashMap::new(),
            access: None,
            is_stuttering: false,
            call_site: None,
            tainted_names: BTreeMap::new(),
            opaque: BTreeMap::new(),
            findings: Vec::new(),
        };

        while analysis.has_grown && !analysis.has_diverged {
            analysis.round += 1;
            analysis.has_grown = false;
            analysis.findings.clear();
            analysis.algorithm();
            analysis.properties();
        }
        analysis
    }

    /// Records that the statement at `span` may give `variable` a value with this taint.
    pub(super) fn store(&mut self, variable: VariableId, taint: Taint, span: Span) {
        if self.is_bounded(&taint, span) {
            self.has_grown |= self.variables[variable.index()].absorb(taint);
        }
    }

    pub(super) fn bind(&mut self, name: BoundId, taint: Taint) {
        if let Some((_, origin)) = taint.instants().next() {
            let name = self.model.bound(name).name;
            self.tainted_names.entry(name).or_insert(origin);
        }
        self.bounds.insert(name, taint);
    }

    /// Returns the result of the call at `span`.
    pub(super) fn call(&mut self, id: OperatorId, arguments: Vec<Taint>, span: Span) -> Taint {
        if !arguments.iter().all(|taint| self.is_bounded(taint, span)) {
            return Taint::default();
        }

        // A recursive call gets the result of the previous round. If that was too small, another round follows.
        let key = (id, arguments);
        let summary = self.summaries.entry(key.clone()).or_default();
        if std::mem::replace(&mut summary.round, self.round) == self.round {
            return summary.result.clone();
        }

        let definition = &self.model.operators[id.index()];
        let outer_bounds = std::mem::take(&mut self.bounds);
        let outer_site = self.call_site;
        if self.is_in_model(span) {
            self.call_site = Some(span);
        }
        for (parameter, argument) in definition.parameters.iter().zip(&key.1) {
            self.bind(*parameter, argument.clone());
        }
        let result = self.expr(&definition.body);
        self.bounds = outer_bounds;
        self.call_site = outer_site;

        if !self.is_bounded(&result, span) {
            return Taint::default();
        }
        let summary = self.summaries.entry(key).or_default();
        self.has_grown |= summary.result.absorb(result);
        summary.result.clone()
    }

    /// Returns `false` if the analysis must stop, because this or an earlier value contains itself.
    fn is_bounded(&mut self, taint: &Taint, span: Span) -> bool {
        if !self.has_diverged && taint.is_unbounded() {
            self.forbid(taint, Misuse::Dynamic, span);
            self.has_diverged = true;
        }
        !self.has_diverged
    }

    /// Evaluates `e`, and reports `misuse` if its value may hold an instant.
    pub(super) fn inspect(&mut self, e: &'m Expr, misuse: Misuse) -> Taint {
        let taint = self.expr(e);
        self.forbid(&taint, misuse, e.span);
        taint
    }

    /// Reports `misuse` at `span` if `taint` has an instant.
    pub(super) fn forbid(&mut self, taint: &Taint, misuse: Misuse, span: Span) {
        let Some((path, origin)) = taint.instants().min_by_key(|(path, _)| path.len()) else {
            return;
        };

        // A standard macro only stores, finds, drops and type-checks the values that pass through it. Merging those that
        // differ only in their instants removes none of its behaviours, except through the stated bound of `Effect`.
        if misuse != Misuse::Dynamic && self.is_standard_text(span) {
            return;
        }

        // The author can change only the call of an operator such as `Contains`.
        let span = match self.call_site {
            Some(site) if !self.is_in_model(span) => site,
            Some(_) | None => span,
        };

        // An operation that is wrong for both operands, or inside a wrong one, needs no error of its own.
        let is_nested = |known: &Finding| [span, known.span].contains(&known.span.to(span));
        if !self.findings.iter().any(is_nested) {
            self.findings.push(Finding {
                misuse,
                span,
                path: path.to_vec(),
                origin,
            });
        }
    }

    fn is_in_model(&self, span: Span) -> bool {
        std::ptr::eq(self.sources.file(span), self.sources.model())
    }

    /// Returns `true` for the text of the standard library. The whole body of a standard macro has the span of its
    /// `via` clause, whereas each argument keeps its own.
    pub(super) fn is_standard_text(&self, span: Span) -> bool {
        let mut macros = self.model.mapping_macros.iter();
        self.sources.is_bundled(span)
            || macros.any(|mapping| mapping.standard.is_some() && mapping.span == span)
    }
}
