//! The canonical form in which an algorithm and its translation by `pcal.trans` are equal.
//!
//! An expression becomes a text, and a step becomes a list of [`Effect`]s. The form omits what the translator adds:
//! primes, parentheses, the subscript `[self]` of local variables, `UNCHANGED`, and the suffixes of ambiguous names.
//! An `await` condition is reduced like an action, because the translation does not show where such a condition ends.

use std::collections::HashSet;
use std::rc::Rc;

use crate::base::source::Source;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{
    Binding, Block, Definition, Expr, ExprKind, Initial, PathSegment, Quantifier, Unit,
};
use crate::syntax::expand::children;
use crate::syntax::label::{bodies, labels};

/// A conjunct of an action.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    /// A condition, which includes `assert` and `print`.
    Guard(String),
    /// An assignment, as its target and its value. A call pushes its return label by assigning it to `stack`.
    Assign(String, String),
    /// An assignment to `pc`.
    Jump(String),
    /// An `if`, `either` or `with`, as its head and its branches.
    Branch(String, Vec<Vec<Effect>>),
}

/// The head of the [`Effect::Branch`] for an `either` or a disjunction.
pub(super) const EITHER: &str = "either";

impl Effect {
    /// Returns the jump of a `return`.
    pub(super) fn return_jump() -> Self {
        Self::Jump("(return)".to_owned())
    }

    /// Returns the effects of a conditional. As in the translation of `while (TRUE)`, a true condition is omitted.
    pub(super) fn conditional(condition: &str, then: Vec<Self>, otherwise: Vec<Self>) -> Vec<Self> {
        match condition {
            "TRUE" => then,
            _ => vec![Self::Branch(
                format!("if {condition}"),
                vec![then, otherwise],
            )],
        }
    }

    /// Returns `effects` as they are in a translation that has no `pc`.
    pub(super) fn without_jumps(effects: &[Self]) -> Vec<Self> {
        let kept = effects.iter().filter_map(|effect| match effect {
            Self::Jump(_) => None,
            Self::Branch(head, arms) => Some(Self::Branch(
                head.clone(),
                arms.iter().map(|arm| Self::without_jumps(arm)).collect(),
            )),
            Self::Guard(_) | Self::Assign(..) => Some(effect.clone()),
        });
        kept.collect()
    }

    /// Returns a text that identifies `effects`.
    pub(super) fn text(effects: &[Self]) -> String {
        let texts = effects.iter().map(|effect| match effect {
            Self::Guard(condition) => condition.clone(),
            Self::Assign(target, value) => format!("{target} := {value}"),
            Self::Jump(label) => format!("goto {label}"),
            Self::Branch(head, arms) => node(
                head,
                &arms.iter().map(|arm| Self::text(arm)).collect::<Vec<_>>(),
            ),
        });
        texts.collect::<Vec<_>>().join("; ")
    }
}

/// Returns the text of a tree node with the given operands.
pub(super) fn node(head: &str, operands: &[String]) -> String {
    format!("{head}({})", operands.join(", "))
}

/// The facts about an algorithm's names that hold in all its processes.
#[derive(Default)]
struct Names {
    /// The variables that the translation may subscript with `self`.
    locals: HashSet<Symbol>,
    /// The names that are declared more than once, to which `pcal.trans` appends `_` and a part of the owner's name.
    ambiguous: HashSet<Symbol>,
    /// The first label of each procedure.
    entries: Vec<Symbol>,
}

/// The reduction of expressions and actions to the canonical form.
#[derive(Clone)]
pub(super) struct Spelling<'s> {
    names: Rc<Names>,
    /// The text of the file, or `None` if no name is to be changed.
    file: Option<&'s str>,
    /// The identifier that the translation has in place of `self`, inside a process such as `process (p = 1)`.
    id: Option<String>,
}

impl<'s> Spelling<'s> {
    /// Creates the spelling under which `block` equals its translation.
    pub(super) fn new(source: &'s Source, block: &Block) -> Self {
        let variables: Vec<_> = super::variables(block)
            .iter()
            .map(|(variable, _)| variable.name.text)
            .collect();
        let locals = variables[block.variables.len()..]
            .iter()
            .copied()
            .chain(["pc".into(), "stack".into()])
            .collect();
        let processes = block
            .processes
            .iter()
            .filter(|p| !matches!(p.selves, Initial::None))
            .map(|p| p.name.text);
        let all_labels = bodies(block)
            .into_iter()
            .flat_map(labels)
            .map(|label| label.name.text);
        let declared = variables.into_iter().chain(processes).chain(all_labels);
        let mut seen = HashSet::new();
        let ambiguous = declared
            .chain(block.procedures.iter().map(|p| p.name.text))
            .filter(|n| !seen.insert(*n));
        let entries = block
            .procedures
            .iter()
            .filter_map(|p| Some(labels(&p.body).first()?.name.text))
            .collect();
        let names = Names {
            locals,
            ambiguous: ambiguous.collect(),
            entries,
        };
        Self {
            names: Rc::new(names),
            file: Some(&source.text),
            id: None,
        }
    }

    /// Creates the spelling that keeps all names and subscripts.
    pub(super) fn exact() -> Self {
        Self {
            names: Rc::default(),
            file: None,
            id: None,
        }
    }

    /// Returns the spelling inside the process whose `self` is declared by `selves`.
    pub(super) fn within(&self, selves: Option<&Initial>) -> Self {
        match selves {
            Some(Initial::Value(id)) if self.file.is_some() => Self {
                id: Some(self.text(id)),
                ..self.clone()
            },
            _ => self.clone(),
        }
    }

    pub(super) fn is_local(&self, name: &str) -> bool {
        self.names.locals.contains(name)
    }

    pub(super) fn is_ambiguous(&self, name: &str) -> bool {
        self.names.ambiguous.contains(self.name(name))
    }

    /// Returns `name` without a suffix that `pcal.trans` or macro expansion has added.
    pub(super) fn name<'n>(&self, name: &'n str) -> &'n str {
        let mut stems = name.match_indices('_').map(|(at, _)| &name[..at]);
        match (
            stems.find(|stem| self.names.ambiguous.contains(*stem)),
            name.rsplit_once('_'),
            self.file,
        ) {
            (Some(stem), ..) => stem,
            (None, Some((stem, suffix)), Some(file))
                if suffix.parse::<u32>().is_ok() && !file.contains(name) =>
            {
                stem
            }
            _ => name,
        }
    }

    /// Returns the canonical text of a definition.
    pub(super) fn definition(&self, definition: &Definition) -> String {
        let sets = definition
            .domain
            .iter()
            .flatten()
            .filter_map(|binding| binding.set.as_deref());
        node(
            &self.signature(definition),
            &sets
                .chain([&definition.body])
                .map(|e| self.text(e))
                .collect::<Vec<_>>(),
        )
    }

    fn signature(&self, definition: &Definition) -> String {
        let parameters: Vec<_> = definition
            .parameters
            .iter()
            .map(|(p, _)| self.name(&p.text).to_owned())
            .collect();
        node(self.name(&definition.name.text), &parameters)
            + &self.bound(definition.domain.as_deref().unwrap_or(&[]))
    }

    fn bound(&self, bindings: &[Binding]) -> String {
        let names = |b: &Binding| {
            b.names
                .iter()
                .map(|n| self.name(&n.text).to_owned())
                .collect::<Vec<_>>()
        };
        bindings
            .iter()
            .map(|b| node(if b.tuple { " <<>>" } else { " " }, &names(b)))
            .collect()
    }

    /// Returns the canonical text of an expression.
    pub(super) fn text(&self, e: &Expr) -> String {
        // The copy is needed because subexpressions can only be listed for mutation.
        self.reduce(&mut e.clone())
    }

    fn reduce(&self, e: &mut Expr) -> String {
        let operands: Vec<_> = children(&mut e.kind)
            .into_iter()
            .map(|child| self.reduce(child))
            .collect();
        let text = match (&e.kind, &operands[..]) {
            (ExprKind::Number(number), _) => number.to_string(),
            (ExprKind::String(text), _) => format!("{:?}", &**text),
            (ExprKind::Name(name), _) => self.name(name).to_owned(),
            (ExprKind::Postfix("'", _), [operand]) if self.file.is_some() => operand.clone(),
            (ExprKind::Index(..), [base, indices @ ..]) => self.index(base, indices),
            (ExprKind::Field(_, field), [base]) => format!("{base}.{}", self.name(&field.text)),
            // The initial value of a local variable has this in place of `self`.
            (ExprKind::Choose(binding, _), _) if binding.names.iter().any(|n| n.text == "self") => {
                "self".to_owned()
            }
            // The parser merges a parenthesized first operand into the list, but macro expansion does not.
            (ExprKind::Junction(is_and, _), [first, rest @ ..]) => {
                let operator = if *is_and { "/\\" } else { "\\/" };
                rest.iter().fold(first.clone(), |left, right| {
                    node(operator, &[left, right.clone()])
                })
            }
            (kind, _) => node(&self.head(kind), &operands),
        };
        if self.id.as_ref() == Some(&text) {
            return "self".to_owned();
        }
        text
    }

    /// Returns a text for the parts of an expression other than its subexpressions.
    fn head(&self, kind: &ExprKind) -> String {
        let names = |head: &str, names: Vec<Symbol>| {
            node(
                head,
                &names
                    .iter()
                    .map(|name| self.name(name).to_owned())
                    .collect::<Vec<_>>(),
            )
        };
        match kind {
            ExprKind::Apply(name, _) => self.name(&name.text).to_owned(),
            ExprKind::Prefix(op, _) | ExprKind::Infix(op, ..) | ExprKind::Postfix(op, _) => {
                (*op).to_owned()
            }
            ExprKind::Filter(binding, _) => {
                format!("{{:}}{}", self.bound(std::slice::from_ref(binding)))
            }
            ExprKind::Choose(binding, _) => {
                format!("CHOOSE{}", self.bound(std::slice::from_ref(binding)))
            }
            ExprKind::Map(_, bindings) => format!("{{|}}{}", self.bound(bindings)),
            ExprKind::Function(bindings, _) => format!("[|->]{}", self.bound(bindings)),
            ExprKind::Quantified(Quantifier::ForAll, bindings, _) => {
                format!("\\A{}", self.bound(bindings))
            }
            ExprKind::Quantified(Quantifier::Exists, bindings, _) => {
                format!("\\E{}", self.bound(bindings))
            }
            ExprKind::Record(fields) => names(
                "[|->]",
                fields.iter().map(|(field, _)| field.text).collect(),
            ),
            ExprKind::RecordSet(fields) => {
                names("[:]", fields.iter().map(|(field, _)| field.text).collect())
            }
            ExprKind::Lambda(parameters, _) => {
                names("LAMBDA", parameters.iter().map(|name| name.text).collect())
            }
            ExprKind::Qualified(parts) => {
                names("!", parts.iter().map(|(name, _)| name.text).collect())
            }
            ExprKind::Except(_, updates) => {
                let segments =
                    updates
                        .iter()
                        .flat_map(|(path, _)| path)
                        .map(|segment| match segment {
                            PathSegment::Index(_) => Symbol::from("[]"),
                            PathSegment::Field(field) => field.text,
                        });
                names("EXCEPT", segments.collect())
            }
            ExprKind::Let(units, _) => node(
                "LET",
                &super::definitions(units)
                    .map(|d| self.signature(d))
                    .collect::<Vec<_>>(),
            ),
            ExprKind::Product(_) => "\\X".to_owned(),
            ExprKind::Tuple(_) => "<<>>".to_owned(),
            ExprKind::Set(_) => "{}".to_owned(),
            ExprKind::FunctionSet(..) => "[->]".to_owned(),
            ExprKind::If(..) => "IF".to_owned(),
            ExprKind::Case(..) => "CASE".to_owned(),
            ExprKind::At => "@".to_owned(),
            // `reduce` handles the other common expressions, and the rest cannot be executed in a step.
            _ => "?".to_owned(),
        }
    }

    fn index(&self, base: &str, indices: &[String]) -> String {
        match indices {
            [only] if only == "self" && self.is_local(base) => base.to_owned(),
            _ => format!("{base}[{}]", indices.join(", ")),
        }
    }

    /// Returns the effect of `pc = "label"`.
    pub(super) fn at(&self, label: &str) -> Effect {
        Effect::Guard(format!("at {}", self.name(label)))
    }

    /// Returns the effect of `pc' = "label"`.
    pub(super) fn jump(&self, label: &str) -> Effect {
        Effect::Jump(self.name(label).to_owned())
    }

    /// Returns the effect of a call that will return to `label`.
    pub(super) fn push(&self, label: &str) -> Effect {
        Effect::Assign("stack".to_owned(), self.name(label).to_owned())
    }

    /// Returns the effect of a `with` that binds `name`.
    pub(super) fn with(
        &self,
        name: &str,
        operator: &str,
        value: &Expr,
        body: Vec<Effect>,
    ) -> Effect {
        Effect::Branch(
            format!("with {} {operator} {}", self.name(name), self.text(value)),
            vec![body],
        )
    }

    /// Returns the effects of assigning `value` to the part `path` of `base`, which is a canonical text.
    pub(super) fn assign(&self, base: &str, path: &[PathSegment], value: &Expr) -> Vec<Effect> {
        let target = path
            .iter()
            .fold(base.to_owned(), |base, segment| match segment {
                PathSegment::Index(list) => self.index(
                    &base,
                    &list.iter().map(|e| self.text(e)).collect::<Vec<_>>(),
                ),
                PathSegment::Field(field) => format!("{base}.{}", self.name(&field.text)),
            });
        let is_restored = |frame: &Expr| self.text(frame) == "Head(stack)";
        match (&*target, &value.kind) {
            (_, ExprKind::Except(old, updates)) if self.text(old) == target => updates
                .iter()
                .flat_map(|(path, value)| self.assign(&target, path, value))
                .collect(),
            ("pc", ExprKind::String(label)) => vec![self.jump(label)],
            ("pc", ExprKind::Field(frame, _)) if is_restored(frame) => vec![Effect::return_jump()],
            (_, ExprKind::Field(frame, _)) if is_restored(frame) => Vec::new(),
            ("stack", _) if self.is_local("stack") => return_label(value)
                .iter()
                .map(|label| self.push(label))
                .collect(),
            // The translator writes `x' = x` in place of a short `UNCHANGED`.
            _ if self.text(value) == target => Vec::new(),
            _ => vec![Effect::Assign(target.clone(), self.text(value))],
        }
    }

    /// Returns the effects of an action, or of an `await` condition.
    pub(super) fn effects(&self, e: &Expr) -> Vec<Effect> {
        match &e.kind {
            ExprKind::Junction(true, items) => {
                return items.iter().flat_map(|item| self.effects(item)).collect();
            }
            ExprKind::Junction(false, items) => {
                return vec![Effect::Branch(
                    EITHER.to_owned(),
                    items.iter().map(|item| self.effects(item)).collect(),
                )];
            }
            ExprKind::If(condition, then, otherwise) => {
                return Effect::conditional(
                    &self.text(condition),
                    self.effects(then),
                    self.effects(otherwise),
                );
            }
            ExprKind::Quantified(Quantifier::Exists, bindings, body) => {
                if let [
                    Binding {
                        names,
                        set: Some(set),
                        tuple: false,
                    },
                ] = &bindings[..]
                    && let [name] = &names[..]
                {
                    return vec![self.with(&name.text, "\\in", set, self.effects(body))];
                }
            }
            ExprKind::Let(units, body) => match &units[..] {
                [Unit::Definition(d)] if d.parameters.is_empty() && d.domain.is_none() => {
                    return vec![self.with(&d.name.text, "=", &d.body, self.effects(body))];
                }
                _ => {}
            },
            ExprKind::Infix("=", left, right) => match (&left.kind, &right.kind) {
                (ExprKind::Postfix("'", variable), _) => {
                    return self.assign(&self.text(variable), &[], right);
                }
                (_, ExprKind::String(label)) if self.text(left) == "pc" => {
                    return vec![self.at(label)];
                }
                _ => {}
            },
            ExprKind::Apply(name, arguments) if matches!(&*name.text, "Assert" | "PrintT") => {
                return arguments
                    .iter()
                    .take(1)
                    .map(|argument| self.command(&name.text, argument))
                    .collect();
            }
            ExprKind::Prefix("UNCHANGED", _) => return Vec::new(),
            ExprKind::Name(name) if *name == "TRUE" => return Vec::new(),
            _ => {}
        }
        vec![Effect::Guard(self.text(e))]
    }

    /// Returns the effect of `assert` or `print`, whose translation applies `operator`.
    pub(super) fn command(&self, operator: &str, argument: &Expr) -> Effect {
        Effect::Guard(node(operator, &[self.text(argument)]))
    }

    /// Removes the freedom that the translator has in arranging `effects`: moves a final jump into the branches before
    /// it, merges nested disjunctions, and sorts the assignments of a call.
    pub(super) fn settle(&self, mut effects: Vec<Effect>) -> Vec<Effect> {
        if let [.., Effect::Branch(_, arms), jump @ Effect::Jump(_)] = &mut effects[..] {
            arms.iter_mut().for_each(|arm| arm.push(jump.clone()));
            effects.pop();
        }
        if let [before @ .., Effect::Jump(label)] = &mut effects[..]
            && self
                .names
                .entries
                .iter()
                .any(|entry| self.name(entry) == label)
        {
            let start = before
                .iter()
                .rposition(|e| !matches!(e, Effect::Assign(..)))
                .map_or(0, |last| last + 1);
            before[start..].sort();
        }
        for effect in &mut effects {
            let Effect::Branch(head, arms) = effect else {
                continue;
            };
            for mut arm in std::mem::take(arms).into_iter().map(|arm| self.settle(arm)) {
                match &mut arm[..] {
                    [Effect::Branch(inner, nested)] if head == EITHER && inner == EITHER => {
                        arms.append(nested)
                    }
                    _ => arms.push(arm),
                }
            }
        }
        effects
    }
}

/// Returns the label in `<<[pc |-> "label", …]>> \o stack`.
fn return_label(stack: &Expr) -> Option<Symbol> {
    match &stack.kind {
        ExprKind::Infix(_, frames, _) => return_label(frames),
        ExprKind::Tuple(frames) => return_label(frames.first()?),
        ExprKind::Record(fields) => {
            return_label(&fields.iter().find(|(field, _)| field.text == "pc")?.1)
        }
        ExprKind::String(label) => Some(*label),
        _ => None,
    }
}
