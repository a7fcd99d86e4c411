//! The transfer functions of the built-in operators. An operator without a rule accepts no instant.

use super::analysis::Analysis;
use super::misuse::Misuse;
use super::taint::{Part, Taint};
use crate::base::operators::Op;
use crate::base::source::Span;
use crate::ir::resolved::Expr;

impl<'m> Analysis<'m> {
    /// Returns the result of the operation at `span`.
    pub(super) fn builtin(&mut self, operator: Op, operands: &'m [Expr], span: Span) -> Taint {
        match (operator, operands) {
            (Op::True | Op::False, []) => Taint::default(),
            (Op::Unchanged, _) if self.is_stuttering => Taint::default(),
            (Op::Prime | Op::TLCEval, [value]) => self.expr(value),

            (Op::Plus, [left, right]) => {
                let left = self.expr(left);
                let right = self.expr(right);
                if left.has_instant() {
                    self.forbid(&right, Misuse::Arithmetic, span);
                }
                left.join(right).join(Taint::clean())
            }
            (Op::Minus, [left, right]) => {
                let left = self.expr(left);
                let right = self.expr(right);
                self.forbid(&right, Misuse::Difference, span);

                // After an error, the result counts as a duration, so that its uses report nothing more.
                match right.has_instant() {
                    true => Taint::clean(),
                    false => left.join(Taint::clean()),
                }
            }

            (Op::Equal | Op::NotEqual | Op::In | Op::NotIn | Op::SubsetEq, [left, right]) => {
                self.equate(left, right, span);
                Taint::default()
            }
            (Op::Difference | Op::Intersection, [left, right]) => self.equate(left, right, span),
            (Op::Union | Op::Merge, [left, right]) => self.expr(left).join(self.expr(right)),
            (Op::BigUnion, [sets]) => self.expr(sets).part(Part::Element),

            (Op::Domain, [function]) => {
                let key = self.expr(function).part(Part::Key);
                key.inside(&[Part::Element])
            }
            (Op::Single, [key, value]) => {
                let keys = self.inspect(key, Misuse::Key);
                let entry = self.expr(value).inside(&[Part::at(key)]);
                match keys.has_instant() {
                    true => entry.join(keys.inside(&[Part::Key])),
                    false => entry,
                }
            }

            (Op::Len | Op::PrintT, [value]) => {
                self.expr(value);
                Taint::clean()
            }
            (Op::Head, [sequence]) => self.expr(sequence).part(Part::Position(1)),
            (Op::Tail | Op::SubSeq, [sequence, bounds @ ..]) => {
                for bound in bounds {
                    self.inspect(bound, Misuse::Key);
                }
                self.expr(sequence).reordered()
            }
            (Op::Append, [sequence, item]) => {
                let sequence = self.expr(sequence);
                sequence.join(self.expr(item).inside(&[Part::Entry]))
            }
            (Op::Concat, [left, right]) => self.expr(left).join(self.expr(right).reordered()),
            (Op::SelectSeq, [sequence, test]) => self.rearrange(sequence, test, 1),
            (Op::SortSeq, [sequence, test]) => self.rearrange(sequence, test, 2),

            (Op::Print, [output, value]) => {
                self.expr(output);
                self.expr(value)
            }
            (Op::Assert, [condition, output]) => {
                self.expr(output);
                self.inspect(condition, Misuse::Inspection)
            }

            (other, operands) => {
                let operands: Taint = self.exprs(operands).into_iter().collect();
                self.forbid(&operands, misuse_of(other), span);
                Taint::clean()
            }
        }
    }

    /// Checks an operation that tests parts of `left` and `right` for equality, and returns the taint of `left`.
    ///
    /// No instant equals a value without integers, such as `Nil` or `<<>>`, so that test does not depend on the clock.
    fn equate(&mut self, left: &'m Expr, right: &'m Expr, span: Span) -> Taint {
        let left = self.expr(left);
        let right = self.expr(right);
        for (one, other) in [(&left, &right), (&right, &left)] {
            if other.has_integer() {
                self.forbid(one, Misuse::Equality, span);
            }
        }
        left
    }

    /// Returns a sequence whose items `test` selects or orders. `test` takes `arity` items.
    fn rearrange(&mut self, sequence: &'m Expr, test: &'m Expr, arity: usize) -> Taint {
        let sequence = self.expr(sequence);
        let verdict = self.apply(test, vec![sequence.part(Part::Entry); arity]);
        self.forbid(&verdict, Misuse::Inspection, test.span);
        sequence.reordered()
    }
}

/// Returns the misuse that an instant in an operand of `operator` is.
fn misuse_of(operator: Op) -> Misuse {
    const FAMILIES: [(&[Op], Misuse); 5] = [
        (
            &[Op::Less, Op::Greater, Op::LessEqual, Op::GreaterEqual],
            Misuse::Comparison,
        ),
        (
            &[Op::Negate, Op::Times, Op::Div, Op::Mod, Op::Power],
            Misuse::Arithmetic,
        ),
        (&[Op::Range], Misuse::Comparison),
        (&[Op::Unchanged], Misuse::Equality),
        (&[Op::Cardinality], Misuse::Cardinality),
    ];

    let family = FAMILIES.iter().find(|(all, _)| all.contains(&operator));
    family.map_or(Misuse::Inspection, |(_, misuse)| *misuse)
}
