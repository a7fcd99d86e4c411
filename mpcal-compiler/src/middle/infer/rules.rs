//! The solver's rule for each kind of [`Constraint`], and the defaults for constraints that stay blocked.

use std::collections::{BTreeMap, BTreeSet};

use super::kinds::ValueKind;
use super::solve::{Constraint, Solver, Term, TypeId};
use super::tags::Tag;
use crate::base::symbol::Symbol;

impl Solver {
    /// Infers the type of an access such as `f[i]` or `r.x`. `out` is the type of the access, and `part` is the type of
    /// the accessed element or field.
    ///
    /// For a write, the two types are unified. For a read, `out` is widened to hold `part`.
    ///
    /// The uses of a read may already have given `out` a type. If that type has the same kind as `part` but conflicts
    /// with it, `out` becomes dynamic. Two sets with incompatible elements are an example.
    fn project(&mut self, out: TypeId, part: TypeId, written: bool) {
        if written {
            return self.unify(out, part);
        }
        let differ = || self.get(out).kind() != self.get(part).kind();
        if matches!(self.get(part), Term::Dynamic) || !self.unifiable(out, part, 0) && !differ() {
            self.widen(out);
        } else {
            self.flow_into(out, part);
        }
    }

    /// Constrains the key type `key` of a function to accept an index of type `i`.
    ///
    /// A lookup succeeds only if the index is already in the function's domain, so the key type need not cover every
    /// value of `i`. If `i` is "`Nil` or an integer", for example, `Nil` is not added to the key type. Likewise, a
    /// dynamic `i` does not make the key type dynamic.
    fn index(&mut self, key: TypeId, i: TypeId) {
        match (self.get(key).clone(), self.get(i).clone()) {
            (_, Term::Dynamic) => {}
            (Term::Tags(_), _) | (_, Term::Free) => self.flow_into(key, i),
            (_, Term::Tags(row)) => {
                let row = &self.tags[self.find_tag_row(row)];
                match row.payload {
                    Some(payload) => self.index(key, payload),
                    // Defer: the index may still get a payload type.
                    None if row.only_models() && !self.backwards => {}
                    None => self.flow_into(key, i),
                }
            }
            _ => self.flow_into(key, i),
        }
    }

    /// Removes the model values from an optional type: "`Nil` or an integer" gives the integer type. Returns any other
    /// type `t` unchanged.
    pub(super) fn strip_optional(&self, t: TypeId) -> TypeId {
        match self.get(t) {
            Term::Tags(row) => self.tags[self.find_tag_row(*row)]
                .payload
                .map_or(t, |p| self.strip_optional(p)),
            _ => t,
        }
    }

    /// Selects the alternative of the union or optional type `t` that `x[i]` or `x.f` operates on. For example, in
    /// "`Nil` or a record", that is the record type.
    ///
    /// A union may have both a function and a record alternative. A field access (`is_field`) then selects the record,
    /// and an index selects the function.
    fn indexable_member(&self, t: TypeId, is_field: bool) -> TypeId {
        let kinds = if is_field {
            [ValueKind::Record, ValueKind::Function]
        } else {
            [ValueKind::Function, ValueKind::Record]
        };
        self.first_kind(self.strip_optional(t), &kinds)
    }

    /// Returns the union inside `t` if `t` is an optional type whose payload is a union, such as "`Nil`, an integer or
    /// a record". Otherwise returns `t`.
    fn strip_optional_union(&self, t: TypeId) -> TypeId {
        let present = self.strip_optional(t);
        if matches!(self.get(present), Term::Kinds(_)) {
            present
        } else {
            t
        }
    }

    /// Applies one constraint. Returns `false` if the constraint is blocked on a type that is still unknown.
    pub(super) fn apply(&mut self, c: &Constraint) -> bool {
        match c {
            Constraint::Flow { place, from } | Constraint::Copied { place, from } => {
                self.flow_into(*place, *from)
            }
            Constraint::Merged { out, .. } => self.widen(*out),
            Constraint::Operand {
                parameter,
                argument,
            } => {
                let argument = match self.get(*parameter).kind() {
                    Some(kind) => self.first_kind(self.strip_optional_union(*argument), &[kind]),
                    None => *argument,
                };
                self.flow_into(*parameter, argument);
            }
            Constraint::Indexed { key, i } => self.index(*key, *i),
            Constraint::Narrowed { of, not, out } => self.narrow(*of, not, *out),
            Constraint::Same(a, b) => self.unify(*a, *b),
            Constraint::Compared(a, b) => self.compare(*a, *b),
            Constraint::Index {
                f,
                i,
                literal,
                text,
                out,
                written,
            } => {
                let f = self.indexable_member(*f, text.is_some());
                match self.get(f).clone() {
                    Term::Free => return false,
                    Term::Function(k, v) => {
                        self.index(k, *i);
                        self.project(*out, v, *written);
                    }
                    Term::Seq(v) | Term::Range(v) => {
                        if matches!(self.get(*i), Term::Free) {
                            self.set(*i, Term::Int);
                        }
                        self.project(*out, v, *written);
                    }
                    Term::Tuple(items) => {
                        match literal.and_then(|n| items.get((n - 1).max(0) as usize)) {
                            Some(item) => self.project(*out, *item, *written),
                            None => {
                                let element = self.common_supertype(&items);
                                self.set(f, Term::Seq(element));
                                self.project(*out, element, *written);
                            }
                        }
                    }
                    Term::Dynamic | Term::Kinds(_) => self.widen(*out),
                    Term::Record(row) => match text {
                        Some(field) => self.field(row, field, *out, *written),
                        // The field is known only at run time.
                        None if *written => self.widen(f),
                        None => self.widen(*out),
                    },
                    // No other type can be indexed.
                    Term::Bool | Term::Int | Term::Opaque(_) | Term::Tags(_) | Term::Set(_) => {}
                    Term::Operator(..) | Term::Link(_) => {}
                }
            }
            Constraint::Field {
                r,
                field,
                out,
                written,
            } => match self.get(self.indexable_member(*r, true)).clone() {
                Term::Free => return false,
                Term::Record(row) => self.field(row, field, *out, *written),
                Term::Function(_, v) => self.project(*out, v, *written),
                Term::Dynamic | Term::Kinds(_) => self.widen(*out),
                // No other type has fields.
                Term::Bool | Term::Int | Term::Opaque(_) | Term::Tags(_) | Term::Set(_) => {}
                Term::Seq(_)
                | Term::Range(_)
                | Term::Tuple(_)
                | Term::Operator(..)
                | Term::Link(_) => {}
            },
            Constraint::Sequence {
                arguments,
                result,
                text,
                out,
            } => {
                return self.apply_sequence_operator(arguments, *result, *text, *out);
            }
            Constraint::Domain { f, out, text } => {
                let keys = match self
                    .get(self.only_kind(
                        self.strip_optional(*f),
                        &[ValueKind::Function, ValueKind::Record],
                    ))
                    .clone()
                {
                    Term::Free => return false,
                    Term::Function(k, _) => k,
                    Term::Seq(_) | Term::Range(_) | Term::Tuple(_) => self.term(Term::Int),
                    Term::Record(_) => *text,
                    Term::Dynamic | Term::Kinds(_) => self.term(Term::Dynamic),
                    // No other type has a domain.
                    Term::Bool | Term::Int | Term::Opaque(_) | Term::Tags(_) | Term::Set(_) => {
                        return true;
                    }
                    Term::Operator(..) | Term::Link(_) => return true,
                };
                let set = self.term(Term::Set(keys));
                self.project(*out, set, false);
            }
            Constraint::OverDomain { f, key, value, out } => {
                // A function over the domain of a sequence is itself a sequence.
                let over = match self.get(self.only_kind(
                    self.strip_optional(*f),
                    &[ValueKind::Function, ValueKind::Record],
                )) {
                    Term::Free => return false,
                    Term::Seq(_) | Term::Tuple(_) => Term::Seq(*value),
                    Term::Range(_) => Term::Range(*value),
                    _ => Term::Function(*key, *value),
                };
                let over = self.term(over);
                self.flow_into(*out, over);
            }
        }
        true
    }

    /// Computes the type `out` of a value after a guard such as `x # Nil`. The parameter `of` is the value's full type,
    /// and `not` lists the model values that the guard excludes.
    ///
    /// For example, excluding `Nil` from "`Nil` or an integer" leaves an integer. Narrowing is all or nothing: unless
    /// every model value is excluded, `out` gets the full type.
    fn narrow(&mut self, of: TypeId, not: &BTreeSet<Tag>, out: TypeId) {
        let from = match self.get(of) {
            Term::Tags(row) => {
                let row = &self.tags[self.find_tag_row(*row)];
                let others =
                    row.any_string || row.any_model || row.names.iter().any(|n| !not.contains(n));
                match row.payload {
                    Some(payload) if !others => payload,
                    // Defer: `of` may still get a payload type.
                    None if !others && !self.backwards => return,
                    _ => of,
                }
            }
            _ => of,
        };
        self.flow_into(out, from);
    }

    /// Applies a [`Constraint::Sequence`], which is a call of an operator that accepts both strings and sequences.
    ///
    /// The first non-integer operand with a known type decides between the string and sequence overloads. Returns
    /// `false` if there is no such operand yet.
    fn apply_sequence_operator(
        &mut self,
        arguments: &[(TypeId, TypeId)],
        result: TypeId,
        text: TypeId,
        out: TypeId,
    ) -> bool {
        let sequences = arguments
            .iter()
            .filter(|(p, _)| !matches!(self.get(*p), Term::Int));
        let known = sequences
            .map(|(_, t)| self.get(self.strip_optional(*t)))
            .find(|t| !matches!(t, Term::Free));
        match known {
            None if !self.backwards => return false,
            Some(Term::Tags(_)) => self.flow_into(out, text),
            Some(Term::Dynamic) if text != result => self.widen(out),
            // The operand may be a sequence or a string, which is known only at run time.
            Some(Term::Kinds(kinds)) if text != result && kinds.contains_key(&ValueKind::Tags) => {
                self.widen(out)
            }
            _ => {
                arguments.iter().for_each(|(p, t)| {
                    self.apply(&Constraint::Operand {
                        parameter: *p,
                        argument: *t,
                    });
                });
                self.flow_into(out, result);
            }
        }
        true
    }

    /// Infers the type `out` of a field access `r.field`. `row` is the index of the record type of `r` in `rows`. If
    /// that record type does not have the field yet, the field is added.
    fn field(&mut self, row: usize, field: &Symbol, out: TypeId, written: bool) {
        let row = self.find_row(row);
        if written {
            self.rows[row].written.insert(*field);
        }
        match self.rows[row].fields.get(field).copied() {
            Some(t) => self.project(out, t, written),
            None => {
                self.rows[row].fields.insert(*field, out);
                self.changed = true;
            }
        }
    }

    /// Guesses a type for the operand that the constraint `c` is waiting for, so that solving can continue. The guess
    /// follows the use: `f[i]` makes `f` a function, `r.x` makes `r` a record, and `Len(s)` makes `s` a sequence.
    pub(super) fn apply_default(&mut self, c: &Constraint) {
        match c {
            Constraint::Index { f, i, out, .. } => {
                let function = self.term(Term::Function(*i, *out));
                self.flow_into(*f, function);
            }
            Constraint::Field { r, field, out, .. } => {
                let record = self.record(BTreeMap::from([(*field, *out)]), false);
                self.flow_into(*r, record);
            }
            Constraint::Domain { f, out, .. } => {
                let k = self.fresh();
                let v = self.fresh();
                let function = self.term(Term::Function(k, v));
                self.flow_into(*f, function);
                let set = self.term(Term::Set(k));
                self.flow_into(*out, set);
            }
            Constraint::Sequence {
                arguments,
                result,
                out,
                ..
            } => {
                arguments.iter().for_each(|(p, t)| self.flow_into(*p, *t));
                self.flow_into(*out, *result);
            }
            Constraint::OverDomain {
                key, value, out, ..
            } => {
                let function = self.term(Term::Function(*key, *value));
                self.flow_into(*out, function);
            }
            Constraint::Flow { .. }
            | Constraint::Copied { .. }
            | Constraint::Merged { .. }
            | Constraint::Operand { .. }
            | Constraint::Indexed { .. }
            | Constraint::Narrowed { .. }
            | Constraint::Same(..)
            | Constraint::Compared(..) => {}
        }
    }
}
