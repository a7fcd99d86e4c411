//! The cost and the size of each kind of expression. The costs mirror the back end and `mpcal-values`.

use super::size::{part_name, ITEM, KEY};
use super::{Analysis, Cost, Size};
use crate::base::operators::Op;
use crate::ir::resolved::{Binding, Expr, ExprKind, PathStep};
use crate::ir::types::Type;
use crate::middle::plan::terms::{as_loop, builtin, children, conjuncts, is_same};
use crate::middle::plan::Intrinsic;

/// Returns `e` without the literals that it adds or subtracts.
fn without_offset(e: &Expr) -> &Expr {
    match builtin(e) {
        Some((
            Op::Plus | Op::Minus,
            [base, Expr {
                kind: ExprKind::Int(_),
                ..
            }],
        )) => without_offset(base),
        _ => e,
    }
}

/// Returns `true` if a search for `predicate` in `set` is decided by the first element.
fn is_decided_at_once(set: &Expr, predicate: &Expr) -> bool {
    match Intrinsic::of(set) {
        Some((Intrinsic::Reversed, [set])) => is_decided_at_once(set, predicate),
        Some((Intrinsic::Within, [.., is_exact])) => matches!(is_exact.kind, ExprKind::Bool(true)),
        _ => conjuncts(predicate).is_empty(),
    }
}

impl<'p> Analysis<'p> {
    fn type_of(&self, e: &Expr) -> &'p Type {
        self.plan.types.of(e.id)
    }

    /// Returns `true` if `e` is an integer or a collection.
    pub(super) fn is_countable(&self, e: &Expr) -> bool {
        matches!(
            self.type_of(e),
            Type::Int | Type::Set(_) | Type::Seq(_) | Type::Function(..) | Type::Value
        )
    }

    fn total(&self, e: &Expr, size: &Size) -> Cost {
        size.total(self.type_of(e), &self.plan.types.records)
    }

    /// Returns the more useful of two bounds that both hold.
    fn smaller(&self, first: &Cost, second: &Cost) -> Cost {
        let prefers_first = first.is_constant() || (!self.grows(first) && self.grows(second));
        if prefers_first {
            first.clone()
        } else {
            second.clone()
        }
    }

    /// Adds the cost of evaluating `e` to `cost`, and returns the size of its value.
    pub(super) fn expr(&mut self, e: &'p Expr, cost: &mut Cost) -> Size {
        let outer = self.enter(e);
        let size = self.node(e, cost);
        if self.converted.contains(&e.id) {
            cost.add(&self.total(e, &size));
        }
        self.location = outer;

        match self.type_of(e) {
            Type::Bool | Type::Str | Type::Atom | Type::Enum(_) | Type::Opaque(_) => {
                Size::default()
            }
            _ => size,
        }
    }

    /// Evaluates a set that is searched or scanned, and so is built only if it is not a view.
    pub(super) fn source(&mut self, set: &'p Expr, cost: &mut Cost) -> Size {
        match (builtin(set), Intrinsic::of(set)) {
            (Some((Op::Domain, [function])), _) => {
                let whole = self.expr(function, cost);
                if *self.type_of(function) == Type::Value || self.converted.contains(&set.id) {
                    cost.add(&whole.count);
                }
                let key = match self.type_of(function) {
                    Type::Seq(_) => Size::of(whole.count.clone()),
                    _ => whole.part(KEY),
                };
                Size::collection(whole.count, key)
            }
            (Some((Op::Range, [low, high])), _) => {
                self.expr(low, cost);
                let limit = self.expr(high, cost);
                let mut magnitude = limit.count;

                // The largest of n distinct numbers is at least about n.
                let owners = limit
                    .paths
                    .iter()
                    .filter_map(|path| path.strip_suffix(ITEM).or(path.strip_suffix(KEY)));
                for owner in owners.filter(|_| {
                    matches!(without_offset(high).kind, ExprKind::Bound(_)) && self.loop_depth > 0
                }) {
                    magnitude.add(&Cost::size(owner.to_owned()));
                }

                let is_short = is_same(without_offset(low), without_offset(high));
                let count = match high.kind {
                    ExprKind::Int(limit @ 1_000..) => Cost::count(limit.to_string()),
                    _ if is_short => Cost::default(),
                    _ => magnitude.clone(),
                };
                Size::collection(count, Size::of(magnitude))
            }
            (_, Some((Intrinsic::Reversed, [set]))) => self.source(set, cost),
            (_, Some((Intrinsic::Within, [whole, key, low, high, _]))) => {
                let mut size = self.source(whole, cost);
                let is_element = matches!(children(key)[0].kind, ExprKind::Bound(_));
                let is_open = [low, high].iter().any(|limit| {
                    matches!(
                        Intrinsic::of(limit),
                        Some((Intrinsic::Lowest | Intrinsic::Highest, _))
                    )
                });
                if is_element && is_same(without_offset(low), without_offset(high)) {
                    size.count = Cost::default();
                } else if !size.count.is_constant() && (!is_open || self.loop_depth == 0) {
                    // Inside another loop, an open range such as `y < x` is half of all pairs.
                    size.count = Cost::count("matches".to_owned());
                }
                size
            }
            _ => self.expr(set, cost),
        }
    }

    /// Evaluates the set of a membership test, and returns `true` if the test visits the element's parts.
    fn tested(&mut self, set: &'p Expr, cost: &mut Cost) -> bool {
        let op = builtin(set).map(|(op, _)| op);
        let is_structured = matches!(set.kind, ExprKind::RecordSet(_) | ExprKind::FunctionSet(..))
            || matches!(op, Some(Op::Seq | Op::PowerSet));
        if !is_structured && op != Some(Op::Union) {
            self.source(set, cost);
            return false;
        }
        children(set)
            .into_iter()
            .fold(is_structured, |visits, operand| {
                self.tested(operand, cost) | visits
            })
    }

    fn node(&mut self, e: &'p Expr, cost: &mut Cost) -> Size {
        let model = &self.plan.model;
        if let Some((bindings, body)) = as_loop(e) {
            return self.loop_over(e, bindings, body, cost);
        }
        if let Some((intrinsic, operands)) = Intrinsic::of(e) {
            return self.intrinsic(e, intrinsic, operands, cost);
        }

        match &e.kind {
            ExprKind::Variable(id) => Size::at(model.variable(*id).name.to_string()),
            ExprKind::Constant(id) if model.constant_tag(*id).is_none() => {
                Size::at(model.constants[id.index()].name.to_string())
            }
            ExprKind::Bound(name) if self.small.contains(&*model.bound(*name).name) => {
                Size::at(model.bound(*name).name.to_string())
            }
            ExprKind::Bound(name) => self.names.get(name).cloned().unwrap_or_default(),
            ExprKind::Builtin(op, operands) => self.builtin(e, op.id, operands, cost),
            ExprKind::Field(record, field) => self
                .expr(record, cost)
                .part(&part_name(&PathStep::Field(*field))),
            ExprKind::Index(..) => self.operands(e, cost)[0].part(ITEM),
            ExprKind::Call(_, arguments) | ExprKind::CallBound(_, arguments) => {
                let is_collection = matches!(
                    self.type_of(e),
                    Type::Set(_) | Type::Seq(_) | Type::Function(..)
                );
                if arguments.is_empty() && is_collection && self.calls.is_outermost() {
                    // A process builds a constant collection once.
                    return self.apply(e, Vec::new(), &mut Cost::default());
                }
                let arguments = self.operands(e, cost);
                self.apply(e, arguments, cost)
            }
            ExprKind::Let(definitions, body) => {
                for definition in definitions {
                    if definition.parameters.is_empty() {
                        let size = self.expr(&definition.body, cost);
                        self.names.insert(definition.bound, size);
                    } else {
                        self.local_operators.insert(definition.bound, definition);
                    }
                }
                self.expr(body, cost)
            }
            ExprKind::Record(fields) => {
                fields
                    .iter()
                    .fold(Size::default(), |record, (field, value)| {
                        record
                            .with_part(&part_name(&PathStep::Field(*field)), self.expr(value, cost))
                    })
            }
            ExprKind::Tuple(_) | ExprKind::Set(_) => {
                Size::collection(Cost::default(), self.joined(e, cost))
            }
            ExprKind::Except(base, updates) => {
                let mut whole = self.expr(base, cost);
                for update in updates {
                    for step in &update.path {
                        if let PathStep::Index(key) = step {
                            self.expr(key, cost);
                        }
                    }
                    let names = update.path.iter().map(part_name);
                    self.names.insert(
                        update.at,
                        names
                            .clone()
                            .fold(whole.clone(), |size, name| size.part(&name)),
                    );
                    let value = self.expr(&update.value, cost);
                    whole = whole.join(
                        names.rfold(value, |part, name| Size::default().with_part(&name, part)),
                    );
                }
                whole
            }
            ExprKind::RecordSet(_) => self.product(e, cost),
            ExprKind::FunctionSet(..) => {
                let sets = self.operands(e, cost);
                let function = Size::collection(sets[0].count.clone(), sets[1].part(ITEM));
                self.enumerated(
                    sets[0].count.exponential().times(&sets[1].count),
                    function,
                    cost,
                )
            }
            ExprKind::Lambda(..) => Size::default(),
            _ => self.joined(e, cost),
        }
    }

    fn operands(&mut self, e: &'p Expr, cost: &mut Cost) -> Vec<Size> {
        children(e)
            .into_iter()
            .map(|operand| self.expr(operand, cost))
            .collect()
    }

    fn joined(&mut self, e: &'p Expr, cost: &mut Cost) -> Size {
        self.operands(e, cost)
            .into_iter()
            .fold(Size::default(), Size::join)
    }

    /// Returns the size of a set that is built element by element.
    fn enumerated(&mut self, count: Cost, element: Size, cost: &mut Cost) -> Size {
        self.report(&count);
        cost.add(&count);
        Size::collection(count, element)
    }

    fn product(&mut self, e: &'p Expr, cost: &mut Cost) -> Size {
        let factors = self.operands(e, cost);
        let count = factors
            .iter()
            .fold(Cost::default(), |count, factor| count.times(&factor.count));
        let tuple = factors.iter().fold(Size::default(), |tuple, factor| {
            tuple.with_part(ITEM, factor.part(ITEM))
        });
        self.enumerated(count, tuple, cost)
    }

    fn loop_over(
        &mut self,
        e: &'p Expr,
        bindings: &'p [Binding],
        body: &'p Expr,
        cost: &mut Cost,
    ) -> Size {
        let mut rounds = Cost::default();
        let mut set = Size::default();
        for binding in bindings {
            set = self.source(&binding.set, cost);
            let element = set.part(ITEM);
            for (position, name) in binding.names.iter().enumerate() {
                self.names.insert(
                    *name,
                    if binding.tuple {
                        element.part(ITEM)
                    } else {
                        element.clone()
                    },
                );
                if position == 0 || !binding.tuple {
                    rounds = self.repeated(&rounds, &set.count);
                }
            }
        }
        let is_search = matches!(e.kind, ExprKind::Choose(..) | ExprKind::Quantified(..));
        if is_search && is_decided_at_once(&bindings[0].set, body) {
            rounds = Cost::default();
        }

        let mut work = Cost::default();
        self.loop_depth += 1;
        let value = self.expr(body, &mut work);
        self.loop_depth -= 1;
        cost.add(&self.repeated(&rounds, &work));

        match e.kind {
            ExprKind::Filter(..) => set,
            ExprKind::Choose(..) => set.part(ITEM),
            _ => Size {
                is_extended: set.is_extended,
                ..Size::collection(rounds, value).with_part(KEY, set.part(ITEM))
            },
        }
    }

    /// Applies `operator` to items of `sequence`, in `rounds` rounds.
    fn for_items(&mut self, sequence: &Size, rounds: &Cost, operator: &'p Expr, cost: &mut Cost) {
        let mut work = Cost::default();
        self.apply(operator, vec![sequence.part(ITEM); 2], &mut work);
        cost.add(&self.repeated(rounds, &work));
    }

    fn builtin(&mut self, e: &'p Expr, op: Op, operands: &'p [Expr], cost: &mut Cost) -> Size {
        match op {
            Op::Domain | Op::Range => {
                // A function shares its keys with its domain.
                let size = self.source(e, cost);
                if !matches!(self.type_of(&operands[0]), Type::Function(..)) {
                    cost.add(&size.count);
                }
                return size;
            }
            Op::Cardinality => return Size::of(self.source(&operands[0], cost).count),
            Op::Product => return self.product(e, cost),
            Op::In | Op::NotIn => {
                let element = self.expr(&operands[0], cost);
                let is_collection = matches!(
                    self.type_of(&operands[0]),
                    Type::Set(_) | Type::Seq(_) | Type::Function(..)
                );
                if self.tested(&operands[1], cost) || is_collection {
                    cost.add(&self.total(&operands[0], &element));
                }
                return Size::default();
            }
            _ => {}
        }
        if let Some((set, _)) = crate::middle::plan::terms::as_emptiness_test(e) {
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
            | Op::BagMinus
            | Op::SubsetEq => cost.add(&smaller),
            Op::SetToBag | Op::IsABag | Op::BagCardinality | Op::BagSubsetEq | Op::BagToSet => {
                cost.add(&first.count)
            }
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
            Op::Union | Op::Merge | Op::BagPlus | Op::Concat | Op::Plus => {
                first.join(second).extended()
            }
            Op::Append => first.with_part(ITEM, second).extended(),
            Op::Intersection => Size {
                count: smaller,
                ..first
            },
            Op::Single => Size::collection(Cost::default(), second).with_part(KEY, first),
            Op::Head => first.part(ITEM),
            Op::CopiesIn => second.part(ITEM),
            Op::Len | Op::BagCardinality => Size::of(first.count),
            Op::Times => Size::of(first.count.times(&second.count)),
            Op::Power => Size::of(first.count.times(&second.count.exponential())),
            Op::Mod | Op::Print | Op::BagOfAll => second,
            Op::PowerSet | Op::Permutations | Op::SubBag => {
                self.enumerated(first.count.exponential(), first, cost)
            }
            Op::BigUnion | Op::BagUnion => self.flattened(&first, cost),
            _ => first,
        }
    }

    fn flattened(&mut self, parts: &Size, cost: &mut Cost) -> Size {
        let part = parts.part(ITEM);
        let count = parts.count.times(&part.count);
        cost.add(&count);
        Size { count, ..part }
    }

    fn intrinsic(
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
            I::Has => {
                self.expr(&operands[0], cost);
                self.source(&operands[1], cost)
            }
            I::Within => {
                let size = self.source(e, cost);
                cost.add(&size.count);
                size
            }
            I::Common | I::IsSmaller => {
                let [first, second] = [0, 1].map(|position| self.source(&operands[position], cost));
                let count = self.smaller(&first.count, &second.count);
                cost.add(&count);
                Size { count, ..first }
            }
            I::Fold => {
                let set = self.source(&operands[0], cost);
                let initial = self.expr(&operands[1], cost);
                let mut work = Cost::default();
                let once = self.apply(
                    &operands[2],
                    vec![set.part(ITEM), initial.clone()],
                    &mut work,
                );
                let largest = once.join(initial.clone()).accumulated(&initial, &set.count);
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
                cost.add(&sizes[1].count);
                sizes.swap_remove(0)
            }
            I::MergeSort => {
                let sequence = self.expr(&operands[0], cost);
                self.for_items(&sequence, &sequence.count, &operands[1], cost);
                sequence
            }
            I::SetToSeq | I::ToBag | I::FromPairs => {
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
                    ExprKind::Int(size @ 0..=4) => {
                        (0..size).fold(Cost::default(), |count, _| count.times(&set.count))
                    }
                    _ => set.count.exponential(),
                };
                self.enumerated(count, set, cost)
            }
        }
    }
}
