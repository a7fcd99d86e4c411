//! Specialization per use: keeps an operator from merging the record and enum types of its callers.
//!
//! Records that flow into one parameter become the variants of one type, so the signature does not show that the
//! operator is polymorphic. This pass copies the operator for each use and infers types. It then merges all copies
//! whose signatures do not [conflict](super::conflict), so the output has one copy per type and not per call.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::conflict::Conflicts;
use super::{copy, each_expr, retire, visit};
use crate::base::fresh_name::fresh_name;
use crate::ir::normal::Normal;
use crate::ir::resolved::dependencies::referenced_operators;
use crate::ir::resolved::{Definition, Expr, ExprKind, Model, OperatorId};
use crate::ir::types::Type;
use crate::middle::infer::{Types, infer, is_empty};

/// The maximum number of copies of one operator below one outermost use. Without a limit, a chain of operators that
/// each call the next one twice would need exponentially many.
const MAX_COPIES_PER_USE: usize = 8;

/// The maximum number of expressions in all copies, which bounds the time of inference.
const MAX_COPIED_EXPRS: u32 = 25_000;

/// Gives each operator one copy for each group of uses whose record and enum types agree.
pub(super) fn specialize(model: &mut Model, normal: &mut Normal) {
    let types = infer(&mut model.clone(), normal);
    let operators = (0..).map(OperatorId).zip(&model.operators);
    let candidates = operators.filter(|(_, definition)| may_merge_types(model, definition, &types));
    let mut splitter = Splitter {
        copies: candidates.map(|(id, _)| (id, Vec::new())).collect(),
        below_use: HashMap::new(),
        callers: HashMap::new(),
        max_expr_count: model.expr_count + MAX_COPIED_EXPRS,
    };

    let mut split_model = model.clone();
    let mut split_normal = normal.clone();
    let mut roots = Vec::new();
    each_expr(
        &mut split_model,
        &mut split_normal,
        &mut |model, owner, e| {
            let is_template = |id: OperatorId| {
                splitter.copies.contains_key(&id)
                    || is_higher_order(model, &model.operators[id.index()])
            };
            if !owner.is_some_and(is_template) {
                splitter.below_use.clear();
                splitter.split(model, e);
                roots.extend(callee(e).copied());
            }
        },
    );

    let types = infer(&mut split_model.clone(), &split_normal);
    let representatives = representatives(&split_model, &splitter.copies, &types);
    let is_split = |copies: &Vec<OperatorId>| {
        copies
            .iter()
            .filter(|id| representatives[*id] == **id)
            .count()
            > 1
    };
    if !splitter.copies.values().any(is_split) {
        return;
    }

    *model = split_model;
    *normal = split_normal;
    redirect(model, normal, &representatives);
    let roots = roots
        .iter()
        .map(|id| *representatives.get(id).unwrap_or(id))
        .collect();
    keep_reachable(model, normal, &splitter.copies, roots);
}

/// Returns `true` if the uses of an operator can pass record or enum types to each other.
fn may_merge_types(model: &Model, definition: &Definition, types: &Types) -> bool {
    if definition.parameters.is_empty() {
        // A use may convert a scalar or the elements of a set, but it shares any other structure with the definition.
        let is_shared = |t: &Type| {
            matches!(
                t,
                Type::Seq(_) | Type::Tuple(_) | Type::Function(..) | Type::Record(_)
            ) || matches!(t, Type::Set(element) if matches!(**element, Type::Set(_)))
        };
        return is_empty(model, &definition.body)
            || types.of(definition.body.id).any(&[], 0, &is_shared);
    }

    let is_scalar = |t: &&Type| matches!(t, Type::Bool | Type::Int);
    !is_higher_order(model, definition) && !signature(definition, types).iter().all(is_scalar)
}

/// Returns `true` for an operator that is no longer called, because first-order copies have replaced it.
fn is_higher_order(model: &Model, definition: &Definition) -> bool {
    definition
        .parameters
        .iter()
        .any(|parameter| model.bound(*parameter).arity > 0)
}

fn signature<'t>(definition: &Definition, types: &'t Types) -> Vec<&'t Type> {
    let parameters = definition
        .parameters
        .iter()
        .map(|parameter| &types.bounds[parameter.index()]);
    parameters.chain([types.of(definition.body.id)]).collect()
}

fn callee(e: &mut Expr) -> Option<&mut OperatorId> {
    let (ExprKind::Call(id, _) | ExprKind::OperatorRef(id)) = &mut e.kind else {
        return None;
    };
    Some(id)
}

/// The copies of each operator that may merge types.
type Copies = BTreeMap<OperatorId, Vec<OperatorId>>;

struct Splitter {
    copies: Copies,
    /// The copies that were made for the current outermost use.
    below_use: HashMap<OperatorId, Vec<OperatorId>>,
    /// The copy of each operator on the current call chain, which recursive calls use too.
    callers: HashMap<OperatorId, OperatorId>,
    max_expr_count: u32,
}

impl Splitter {
    /// Redirects `e` to a new copy of its operator, and treats the calls in that copy alike.
    fn split(&mut self, model: &mut Model, e: &mut Expr) {
        let Some(callee) = callee(e) else { return };
        let original = *callee;
        let Some(copies) = self.copies.get_mut(&original) else {
            return;
        };

        let below_use = self.below_use.entry(original).or_default();
        if let Some(known) = self
            .callers
            .get(&original)
            .or(below_use.get(MAX_COPIES_PER_USE - 1))
        {
            *callee = *known;
            return;
        }
        if model.expr_count > self.max_expr_count {
            return;
        }

        *callee = copy(model, original);
        copies.push(*callee);
        below_use.push(*callee);

        self.callers.insert(original, *callee);
        let mut body = model.operators[callee.index()].body.clone();
        visit(model, None, &mut body, &mut |model, _, e| {
            self.split(model, e)
        });
        model.operators[callee.index()].body = body;
        self.callers.remove(&original);
    }
}

/// Groups the copies of each operator so that no two in a group conflict. Maps each copy to the first of its group.
fn representatives(
    model: &Model,
    copies: &Copies,
    types: &Types,
) -> HashMap<OperatorId, OperatorId> {
    let conflicts = Conflicts::new(types);
    let mut representatives = HashMap::new();
    for copies in copies.values() {
        // The most specific copy must stand for its group, because only its callees are in the right groups too.
        let mut copies: Vec<_> = copies
            .iter()
            .map(|id| (*id, signature(&model.operators[id.index()], types)))
            .collect();
        copies.sort_by_cached_key(|(_, signature)| Reverse(conflicts.declared_count(signature)));

        let mut groups: Vec<(OperatorId, Vec<Vec<&Type>>)> = Vec::new();
        for (id, signature) in copies {
            let fits = |other: &Vec<&Type>| {
                !other
                    .iter()
                    .zip(&signature)
                    .any(|(a, b)| conflicts.between(a, b) || conflicts.differ(a, b))
            };
            let position = groups
                .iter()
                .position(|(_, members)| members.iter().all(fits))
                .unwrap_or_else(|| {
                    groups.push((id, Vec::new()));
                    groups.len() - 1
                });

            let (representative, members) = &mut groups[position];
            representatives.insert(id, *representative);
            if !members.contains(&signature) {
                members.push(signature);
            }
        }
    }
    representatives
}

/// Retires the copies that `pending` do not reach. The first remaining copy replaces its original, and the others get
/// numbered names.
fn keep_reachable(
    model: &mut Model,
    normal: &mut Normal,
    copies: &Copies,
    mut pending: Vec<OperatorId>,
) {
    let mut reachable = BTreeSet::new();
    while let Some(id) = pending.pop() {
        if reachable.insert(id) {
            pending.extend(referenced_operators(&model.operators[id.index()].body));
        }
    }

    let mut moved = HashMap::new();
    for (original, copies) in copies {
        for id in copies {
            if !reachable.contains(id) {
                retire(model, *id);
            } else if reachable.insert(*original) {
                model.operators.swap(original.index(), id.index());
                moved.insert(*id, *original);
                retire(model, *id);
            } else {
                let is_free = |name: &str| {
                    model
                        .operators
                        .iter()
                        .all(|operator| *operator.name != *name)
                };
                model.operators[id.index()].name =
                    fresh_name(&model.operators[id.index()].name, is_free).into();
            }
        }
    }
    redirect(model, normal, &moved);
}

fn redirect(
    model: &mut Model,
    normal: &mut Normal,
    replacements: &HashMap<OperatorId, OperatorId>,
) {
    each_expr(model, normal, &mut |_, _, e| {
        if let Some(id) = callee(e) {
            *id = replacements.get(id).copied().unwrap_or(*id);
        }
    });
}
