//! The abstract state of the lint `unassigned-variable`: the names that may be unassigned at one point of a body.
//!
//! Each name has its own constant propagation, over only the paths that leave it unassigned. A flag that is set
//! together with a variable therefore guards that variable.

use std::collections::BTreeMap;

use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};

/// A name that may hold `defaultInitValue`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Name {
    Variable(VariableId),
    /// The result of a read of a `ref` parameter.
    Read(VariableId, BoundId),
}

impl Name {
    pub(super) fn variable(self) -> VariableId {
        let (Self::Variable(variable) | Self::Read(variable, _)) = self;
        variable
    }

    fn is(self, e: &Expr) -> bool {
        match self {
            Self::Variable(id) => matches!(e.kind, ExprKind::Variable(other) if other == id),
            Self::Read(_, id) => matches!(e.kind, ExprKind::Bound(other) if other == id),
        }
    }
}

/// A value that is known without running the model.
#[derive(Clone, Copy, PartialEq)]
enum Constant {
    Bool(bool),
    Int(i64),
    Str(Symbol),
    Unassigned,
}

/// The local variables that have the same value on each of some paths.
type Constants = BTreeMap<VariableId, Constant>;

/// A summary of the paths that leave each name unassigned and, under `None`, of all paths. It is empty in dead code.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Paths(BTreeMap<Option<Name>, Constants>);

impl Paths {
    /// Returns a path on which every name is assigned.
    pub(super) fn start() -> Self {
        Self(BTreeMap::from([(None, Constants::new())]))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn may_lack(&self, variable: VariableId) -> bool {
        self.0.contains_key(&Some(Name::Variable(variable)))
    }

    /// Returns the name that `e` consists of, if it may be unassigned.
    pub(super) fn unassigned(&self, e: &Expr) -> Option<Name> {
        self.0.keys().flatten().copied().find(|name| name.is(e))
    }

    /// Adds the `other` paths.
    pub(super) fn join(&mut self, other: Self) {
        for (name, theirs) in other.0 {
            self.0
                .entry(name)
                .and_modify(|ours| ours.retain(|id, value| theirs.get(id) == Some(&*value)))
                .or_insert(theirs);
        }
    }

    /// Returns the paths on which `condition` may have the value `outcome`.
    pub(super) fn assuming(&self, condition: &Expr, outcome: bool) -> Self {
        let mut paths = self.clone();
        paths.0.retain(|name, constants| {
            self.evaluate(condition, *name, constants) != Some(Constant::Bool(!outcome))
        });
        paths
    }

    /// Records that `variable` is assigned, with `value` if that is given.
    pub(super) fn assign(&mut self, variable: VariableId, value: Option<&Expr>) {
        let constant = value.and_then(literal);
        self.0.remove(&Some(Name::Variable(variable)));
        for constants in self.0.values_mut() {
            constants.remove(&variable);
            constants.extend(constant.map(|constant| (variable, constant)));
        }
    }

    /// Records that `variable` may be unassigned.
    pub(super) fn unassign(&mut self, variable: VariableId) {
        self.assign(variable, None);
        if let Some(constants) = self.0.get(&None).cloned() {
            self.0.insert(Some(Name::Variable(variable)), constants);
        }
    }

    /// Records a read. It precedes its whole statement, so no flag in that statement guards it.
    pub(super) fn read(&mut self, parameter: VariableId, bound: BoundId) {
        let name = Some(Name::Read(parameter, bound));
        if self.may_lack(parameter) {
            self.0.insert(name, Constants::new());
        } else {
            self.0.remove(&name);
        }
    }

    /// Returns the value of `e` on the paths that leave `name` unassigned, if it is known.
    fn evaluate(&self, e: &Expr, name: Option<Name>, constants: &Constants) -> Option<Constant> {
        if name.is_some() && name.map(Name::variable) == self.unassigned(e).map(Name::variable) {
            return Some(Constant::Unassigned);
        }

        let value = |operand: &Expr| self.evaluate(operand, name, constants);
        match &e.kind {
            ExprKind::DefaultInit => Some(Constant::Unassigned),
            ExprKind::Variable(variable) => constants.get(variable).copied(),
            ExprKind::And(operands) | ExprKind::Or(operands) => {
                let deciding = Some(Constant::Bool(matches!(e.kind, ExprKind::Or(_))));
                let values: Vec<_> = operands.iter().map(value).collect();
                if values.contains(&deciding) {
                    return deciding;
                }
                values.into_iter().reduce(Option::and).flatten()
            }
            ExprKind::Builtin(operator, operands) => {
                let values: Vec<_> = operands.iter().map(value).collect::<Option<_>>()?;
                apply(operator.id, &values).map(Constant::Bool)
            }
            _ => literal(e),
        }
    }
}

fn literal(e: &Expr) -> Option<Constant> {
    match e.kind {
        ExprKind::Bool(value) => Some(Constant::Bool(value)),
        ExprKind::Int(value) => Some(Constant::Int(value)),
        ExprKind::Str(value) => Some(Constant::Str(value)),
        _ => None,
    }
}

fn apply(operator: Op, operands: &[Constant]) -> Option<bool> {
    match (operator, operands) {
        (Op::Not, [Constant::Bool(operand)]) => Some(!operand),
        (Op::Equal, [left, right]) => Some(left == right),
        (Op::NotEqual, [left, right]) => Some(left != right),
        (Op::Less, [Constant::Int(left), Constant::Int(right)]) => Some(left < right),
        (Op::LessEqual, [Constant::Int(left), Constant::Int(right)]) => Some(left <= right),
        (Op::Greater, [Constant::Int(left), Constant::Int(right)]) => Some(left > right),
        (Op::GreaterEqual, [Constant::Int(left), Constant::Int(right)]) => Some(left >= right),
        _ => None,
    }
}
