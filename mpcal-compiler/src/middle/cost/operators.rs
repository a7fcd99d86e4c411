//! The cost and the size of each built-in operator and intrinsic. The costs mirror `mpcal-values`.

use super::size::{ITEM, KEY};
use super::{Analysis, Cost, Excess, Size};
use crate::base::operators::Op;
use crate::ir::resolved::{Expr, ExprKind};
use crate::ir::types::Type;
use crate::middle::plan::Intrinsic;
use crate::middle::plan::terms::{IndexSearch, as_emptiness_test, as_filter, conjuncts};

/// Returns `true` if a sequence operator may visit all of a value of type `ty`.
fn is_flat(ty: &Type) -> bool {
    match ty {
        Type::Optional(_, payload) => is_flat(payload),
        Type::Kinds(_, kinds) => kinds.iter().any(is_flat),
        other => matches!(other, Type::Str | Type::Value),
    }
}

impl<'p> Analysis<'p> {
    /// Applies `operator` to items of `sequence`, in `rounds` rounds.
    fn for_items(&mut self, sequence: &Size, rounds: &Cost, operator: &'p Expr, cost: &mut Cost) {
        let mut work = Cost::default();
        self.apply(operator, vec![sequence.part(ITEM); 2], &mut work);
        cost.add(&self.repeated(rounds, &work));
    }

    pub(super) fn builtin(
        &mut self,
        e: &'p Expr,
        op: Op,
        operands: &'p [Expr],
        cost: &mut Cost,
    ) -> Size {
        match op {
            Op::Domain | Op::Range => {
                // A function shares its keys with its domain.
                let size = self.source(e, cost);
                if !matches!(self.type_of(&operands[0]), Type::Function(..)) {
                    cost.add(&size.count);
                }
                return size;
            }
            Op::Cardinality => {
                // An index counts its elements without visiting them.
                let set = match as_filter(&operands[0]) {
                    Some((_, set, test))
                        if IndexSearch::of(set).is_some() && conjuncts(test).is_empty() =>
                    {
                        set
                    }
                    _ => &operands[0],
                };
                return self.source(set, cost).length();
            }
            Op::Product => return self.product(e, cost),
            Op::In | Op::NotIn => {
                let element = self.expr(&operands[0], cost);
                cost.add(&self.comparison(&element, self.type_of(&operands[0])));
                if self.tested(&operands[1], cost) {
                    cost.add(&self.total(&operands[0], &element));
                }
                return Size::default();
            }
            _ => {}
        }
        if let Some((set, _)) = as_emptiness_test(e) {
            return self.source(set, cost);
        }

        let mut sizes = self.operands(e, cost).into_iter();
        let first = sizes.next().unwrap_or_default();
        let second = sizes.next().unwrap_or_default();
        let smaller = self.smaller(&first.count, &second.count);
        match op {
            Op::Equal | Op::NotEqual => {
                cost.add(&self.smaller(
                    &self.total(&operands[0], &first),
                    &self.total(&operands[1], &second),
                ));
            }
            Op::Union
            | Op::Merge
            | Op::BagPlus
            | Op::Intersection
            | Op::Difference
            | Op::SubsetEq => {
                let visited = if smaller == second.count {
                    &second
                } else {
                    &first
                };
                self.search_each(visited, self.type_of(&operands[0]), cost);
            }

            Op::BagIn | Op::CopiesIn => {
                cost.add(&self.comparison(&first, self.type_of(&operands[0])))
            }

            // A subtraction drops invalid counts. Its result is known to have none, so a stored bag is checked once.
            Op::BagMinus if self.is_stored && self.loop_depth == 0 && !first.paths.is_empty() => {
                let visited = Size {
                    count: smaller.clone(),
                    ..second.clone()
                };
                self.search_each(&visited, self.type_of(e), cost);
                for path in &first.paths {
                    cost.add(&Cost::count(format!("once({path})")));
                }
            }

            // A string is one buffer, and a dynamic value is converted.
            Op::Concat | Op::Len | Op::Tail | Op::SubSeq
                if operands
                    .iter()
                    .any(|operand| is_flat(self.type_of(operand))) =>
            {
                cost.add(&first.count);
                if op == Op::Concat {
                    cost.add(&second.count);
                }
            }
            Op::BagMinus | Op::BagSubsetEq => {
                self.search_each(&first, self.type_of(&operands[0]), cost)
            }
            Op::SetToBag | Op::IsABag | Op::BagCardinality | Op::BagToSet => cost.add(&first.count),
            Op::ToString | Op::Print | Op::PrintT => cost.add(&self.total(&operands[0], &first)),
            Op::SelectSeq => self.for_items(&first, &first.count, &operands[1], cost),
            Op::BagOfAll => self.for_items(&second, &second.count, &operands[0], cost),
            Op::SortSeq => {
                let pairs = self.repeated(&first.count, &first.count);
                self.for_items(&first, &pairs, &operands[1], cost);
            }
            _ => {}
        }

        match op {
            Op::Union | Op::Concat => {
                let mut both = first;
                both.count.append(&second.count);
                both.join(second).extended()
            }
            Op::Merge | Op::BagPlus | Op::Plus => first.join(second).extended(),
            Op::Minus if first.count.is_constant() => second,
            Op::ToString => {
                let mut length = self.total(&operands[0], &first);
                if is_flat(self.type_of(&operands[0])) {
                    length.add(&first.count);
                }
                Size::of(length)
            }
            Op::SetToBag => first.length().with_part(KEY, first.part(ITEM)),
            Op::BagToSet => first.length().with_part(ITEM, first.part(KEY)),
            Op::BagCardinality => Size::of(first.count.times(&first.part(ITEM).count)),
            Op::Append => first.with_part(ITEM, second).extended(),
            Op::Intersection => Size {
                count: smaller,
                ..first
            },
            Op::Single => Size::collection(Cost::default(), second).with_part(KEY, first),
            Op::Head => first.part(ITEM),
            Op::CopiesIn => second.part(ITEM),
            Op::Len => first.length(),
            Op::Times => Size::of(first.count.times(&second.count)),
            Op::Power => Size::of(match operands[1].kind {
                ExprKind::Int(exponent @ 0..=4) => first.count.power(exponent as usize),
                _ => first.count.times(&second.count).exponential(),
            }),
            Op::Mod | Op::Print | Op::BagOfAll => second,
            Op::PowerSet | Op::Permutations | Op::SubBag => {
                self.enumerated(first.count.exponential(), first, cost)
            }
            Op::BigUnion | Op::BagUnion => {
                let union = self.flattened(&first, cost);
                self.search_each(&union, self.type_of(e), cost);
                union
            }
            _ => first,
        }
    }

    fn flattened(&mut self, parts: &Size, cost: &mut Cost) -> Size {
        let part = parts.part(ITEM);
        let count = self.repeated(&parts.count.scaled(), &part.count);
        cost.add(&count);
        Size { count, ..part }
    }

    pub(super) fn intrinsic(
        &mut self,
        e: &'p Expr,
        intrinsic: Intrinsic,
        operands: &'p [Expr],
        cost: &mut Cost,
    ) -> Size {
        use Intrinsic as I;

        match intrinsic {
            // A fallback runs only if an operand has no value.
            I::Cast | I::Try | I::Reversed => self.expr(&operands[0], cost),
            I::Either | I::HasFields | I::Lowest | I::Highest | I::Least | I::Descending => {
                self.joined(e, cost)
            }
            I::From | I::UpTo => Size::default(),
            I::Has => {
                let key = self.expr(&operands[0], cost);
                cost.add(&self.comparison(&key, self.type_of(&operands[0])));
                self.source(&operands[1], cost)
            }
            I::Within | I::Indexed => {
                let size = self.source(e, cost);
                cost.add(&size.count);
                size
            }
            I::Among => {
                let whole = self.source(&operands[0], cost);
                let wanted = self.source(&operands[2], cost);
                let count = if self.smaller(&whole.count, &wanted.count) == whole.count {
                    whole.count.clone()
                } else if self.is_selective(&operands[1], true) {
                    wanted.count.times(&Cost::count("matches".to_owned()))
                } else {
                    whole.count.share()
                };
                cost.add(&count);
                Size { count, ..whole }
            }
            I::Common | I::IsSmaller => {
                let [first, second] = [0, 1].map(|position| self.source(&operands[position], cost));
                let count = self.smaller(&first.count, &second.count);
                let common = Size { count, ..first };
                self.search_each(&common, self.type_of(e), cost);
                common
            }
            I::Fold => {
                let set = self.source(&operands[0], cost);
                let initial = self.expr(&operands[1], cost);
                let marker = (e.id.index(), 0);
                let first =
                    initial
                        .clone()
                        .marked(marker, self.type_of(e), &self.plan.types.records);
                let once = self.apply(
                    &operands[2],
                    vec![set.part(ITEM), first],
                    &mut Cost::default(),
                );
                if once.has_part(&|part| part.accumulators.contains(&marker))
                    && self.may_be_large(&set.count)
                {
                    self.warn(Excess::Deep, set.count.clone());
                }
                let once = self.settle(once, marker, "accumulator", &set.count);
                let largest = once.join(initial.clone()).accumulated(&initial, &set.count);

                let mut work = Cost::default();
                self.apply(
                    &operands[2],
                    vec![set.part(ITEM), largest.clone()],
                    &mut work,
                );
                cost.add(&self.repeated(&set.count, &work));
                largest
            }
            I::Without | I::Patch => {
                let mut sizes = self.operands(e, cost);
                self.search_each(&sizes[1], self.type_of(&operands[1]), cost);
                let items = if intrinsic == I::Patch {
                    sizes[1].part(ITEM)
                } else {
                    Size::default()
                };
                sizes.swap_remove(0).with_part(ITEM, items)
            }
            I::MergeSort => {
                let sequence = self.expr(&operands[0], cost);
                self.for_items(&sequence, &sequence.count, &operands[1], cost);
                sequence
            }
            I::ToBag | I::FromPairs => {
                let size = self.expr(&operands[0], cost);
                cost.add(&size.count);

                let item = size.part(ITEM);
                let (key, value) = match intrinsic == I::ToBag {
                    true => (item, Size::of(size.count.clone())),
                    false => (item.part(ITEM), item.part(ITEM)),
                };
                let function = size.length().with_part(ITEM, value).with_part(KEY, key);
                self.search_each(&function, self.type_of(e), cost);
                function
            }
            I::SetToSeq => {
                let size = self.expr(&operands[0], cost);
                cost.add(&size.count);
                size
            }
            I::FlattenSeq | I::LongestCommonPrefix => {
                let parts = self.expr(&operands[0], cost);
                self.flattened(&parts, cost)
            }
            I::KSubset => {
                let set = self.operands(e, cost).swap_remove(1);
                let count = match operands[0].kind {
                    ExprKind::Int(size @ 0..=4) => set.count.power(size as usize),
                    _ => set.count.exponential(),
                };
                self.enumerated(count, set, cost)
            }
        }
    }
}
