//! Translation of branches on a record's tag field into a `match` on the record's enum.
//!
//! A chain such as `if (m.kind = "vote") { … } else if (m.kind = "grant") { … }` becomes one `match`. Each arm binds
//! the fields of its variant to locals, which are used until the variable is assigned again. The final `else` lists the
//! remaining variants, and binds the fields that they share.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{Ident, TokenStream};
use quote::{ToTokens, quote};

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Precedence, Rust, mentions, mentions_local, rust};
use super::locals::is_free;
use super::names::ident;
use super::outline::Branch;
use super::procedure::RefTarget;
use crate::base::operators::Op;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, End, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};
use crate::ir::types::{Tag, Type};

/// The maximum number of variants that the last arm of a `match` lists. More would make the output quadratic.
const MAX_LISTED: usize = 12;

/// The subject of a generated `match` on a record's variants: either a variable or a bound name of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Scrutinee {
    Variable(VariableId),
    Bound(BoundId),
}

impl Scrutinee {
    pub(super) fn of(e: &Expr) -> Option<Self> {
        match e.kind {
            ExprKind::Variable(id) => Some(Self::Variable(id)),
            ExprKind::Bound(id) => Some(Self::Bound(id)),
            _ => None,
        }
    }

    /// Returns `true` if `step`, or a step nested in it, may assign to the variable that holds the matched record.
    pub(super) fn is_changed_by(self, step: &Step, scope: &Scope) -> bool {
        let mut changed = false;
        step.each(&mut |s| {
            let variable = match s {
                Step::Assign { variable, .. } => Some(*variable),
                Step::Write { parameter, .. } => match scope.refs.get(parameter) {
                    Some(RefTarget::Local(v) | RefTarget::Own(v)) => Some(*v),
                    _ => None,
                },
                _ => None,
            };
            changed |= variable.is_some_and(|v| self == Scrutinee::Variable(v));
        });
        changed
    }
}

/// The record fields that the code in one `match` arm can read from Rust locals, as `term` in
/// `Message::Vote { term, .. } => …`.
pub(super) type VariantBindings = BTreeMap<Symbol, Code>;

/// The condition and the two branches of an `if`.
type Conditional<'e, B> = (&'e Expr, &'e B, &'e B);

/// A condition that starts with a test of a record's tag, such as `m.kind = "vote" /\ …`.
struct TagTest<'e> {
    record: &'e Expr,
    /// The tags that satisfy the test. There are several in `m.kind = "get" \/ m.kind = "put"`.
    tags: Vec<Tag>,
    /// The remaining conjuncts of the condition, such as `P` in `m.kind = "vote" /\ P`. They become the `if` guard of
    /// the generated `match` arm.
    guard: Vec<&'e Expr>,
}

/// One branch of a conditional that will be compiled to a Rust `match`. Its condition tests the field that identifies a
/// record's variant, as `m.kind = "vote"` does.
struct TagBranch<'e, B: ?Sized> {
    test: TagTest<'e>,
    body: &'e B,
}

/// The generated code for one `match` arm.
struct EmittedArm {
    pattern: TokenStream,
    /// The arm's `if …` guard, if it has one.
    guard: Option<Rust>,
    body: Rust,
    /// `true` if the pattern binds a field.
    has_bindings: bool,
}

impl Emitter<'_> {
    /// Generates a `match` on a record's enum for a block that ends in `if (c) a else b`. Returns `None` unless `c`
    /// tests the record's tag field, as `m.kind = "vote"` does, in a way that a `match` can express.
    pub(super) fn variant_blocks(&self, c: &Expr, a: &Block, b: &Block, s: &Scope) -> Option<Rust> {
        let (arms, other) = self.tag_chain((c, a, b), s, |block| match &block.end {
            End::If(c, a, b) if block.steps.is_empty() => Some((c, &**a, &**b)),
            End::If(..) | End::Goto(_) | End::Return | End::Call(..) | End::Either(_) => None,
        });
        let emit =
            |block: &Block, branch, s: &Scope| Rust::body(self.branch_block(block, branch, s));
        self.variant_match(&arms, other, &emit, s)
    }

    /// Generates a `match` on a record's enum for the statement `if (c) a else b`. `emit` generates the body of each
    /// arm.
    ///
    /// Returns `None` unless `c` tests the record's tag field, as `m.kind = "vote"` does, in a way that a `match` can
    /// express.
    pub(super) fn variant_steps(
        &self,
        c: &Expr,
        (a, b): (&[Step], &[Step]),
        emit: &dyn Fn(&[Step], Branch, &Scope) -> TokenStream,
        s: &Scope,
    ) -> Option<Rust> {
        let emit = |steps: &[Step], branch, s: &Scope| Rust::body(emit(steps, branch, s));
        let (arms, other) = self.tag_chain((c, a, b), s, |steps| match steps {
            [Step::If(c, a, b)] => Some((c, &a[..], &b[..])),
            _ => None,
        });
        self.variant_match(&arms, other, &emit, s)
    }

    /// Generates a Rust `match` for a conditional that tests which variant of a record enum it is given, such as
    /// `IF m.kind = "vote" THEN … ELSE …`. Returns `None` if the condition cannot be expressed as a pattern.
    pub(super) fn variant_values(
        &self,
        first: Conditional<'_, Expr>,
        ty: &Type,
        s: &Scope,
    ) -> Option<Rust> {
        let (arms, other) = self.tag_chain(first, s, |e| {
            let ExprKind::If(c, a, b) = &e.kind else {
                return None;
            };
            Some((&**c, &**a, &**b))
        });
        let emit = |e: &Expr, _, s: &Scope| self.owned(e, ty, s);
        self.variant_match(&arms, other, &emit, s)
    }

    /// Returns the leading branches of an `else if` chain that test the tag of one record, and the rest of the chain.
    /// `as_if` recognizes a branch that consists of a conditional.
    fn tag_chain<'e, B: ?Sized>(
        &self,
        first: Conditional<'e, B>,
        s: &Scope,
        as_if: impl Fn(&'e B) -> Option<Conditional<'e, B>>,
    ) -> (Vec<TagBranch<'e, B>>, &'e B) {
        let mut arms: Vec<TagBranch<'e, B>> = Vec::new();
        let mut rest = first.2;
        for (condition, body, other) in std::iter::successors(Some(first), |last| as_if(last.2)) {
            let Some(test) = self.variant_test(condition, s) else {
                break;
            };
            let subject = Scrutinee::of(test.record);
            if arms
                .first()
                .is_some_and(|arm| Scrutinee::of(arm.test.record) != subject)
            {
                break;
            }
            arms.push(TagBranch { test, body });
            rest = other;
        }
        (arms, rest)
    }

    /// Generates `record.field` as a read of a Rust local, if an enclosing `match` arm has destructured `record`.
    /// Returns `None` if no arm provides the field.
    pub(super) fn field_of_variant(record: &Expr, field: &Symbol, s: &Scope) -> Option<Code> {
        s.variants.get(&Scrutinee::of(record)?)?.get(field).cloned()
    }

    /// Stops later code from reading stale record fields. A `match` arm binds the fields of a record to Rust locals. If
    /// `step` may assign to that record, those locals are removed from the scope `s`.
    pub(super) fn forget_variants(step: &Step, s: &mut Scope) {
        let known = std::mem::take(&mut s.variants);
        s.variants = known
            .into_iter()
            .filter(|(subject, _)| !subject.is_changed_by(step, s))
            .collect();
    }

    /// Recognizes a condition that starts with a test of a record's tag field, such as `m.kind = "vote" /\ …`. Returns
    /// `None` for any other condition, or if a `match` cannot keep the record borrowed.
    fn variant_test<'e>(&self, c: &'e Expr, s: &Scope) -> Option<TagTest<'e>> {
        if self.flags.unoptimized {
            return None;
        }
        let (first, guard) = match &c.kind {
            ExprKind::And(list) => (list.first()?, list[1..].iter().collect()),
            _ => (c, Vec::new()),
        };
        let alternatives = match &first.kind {
            ExprKind::Or(list) => &list[..],
            _ => std::slice::from_ref(first),
        };
        let tests: Vec<_> = alternatives
            .iter()
            .map(|e| self.tag_comparison(e))
            .collect::<Option<_>>()?;
        let record = tests.first()?.0;
        let is_one_record = tests
            .iter()
            .all(|(other, _)| Scrutinee::of(other) == Scrutinee::of(record));
        let tags = tests
            .into_iter()
            .map(|(_, tag)| tag)
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect();
        (is_one_record && self.is_borrowable(record, s)).then_some(TagTest {
            record,
            tags,
            guard,
        })
    }

    /// Returns the record and the tag in a comparison such as `m.kind = "vote"`.
    fn tag_comparison<'e>(&self, e: &'e Expr) -> Option<(&'e Expr, Tag)> {
        let ExprKind::Builtin(op, sides) = &e.kind else {
            return None;
        };
        let ([a, b], Op::Equal) = (&sides[..], op.id) else {
            return None;
        };
        [(a, b), (b, a)].into_iter().find_map(|(field, tag)| {
            let ExprKind::Field(record, name) = &field.kind else {
                return None;
            };
            let Type::Record(id) = self.type_of(record) else {
                return None;
            };
            (self.types.records[id].tag == Some(*name)).then_some((&**record, self.tag_of(tag)?))
        })
    }

    /// Generates the expression that a `match` on `record` examines: a place or reference of the record type `id`. If
    /// `record` has an optional or union type, the record is first extracted from it. Returns `None` if the result is a
    /// temporary or has another type.
    fn scrutinee(&self, record: &Expr, id: usize, s: &Scope) -> Option<Code> {
        let code = self.field_holder(record, s);
        (code.ty == Type::Record(id)
            && matches!(code.form, ValueCategory::Place | ValueCategory::Ref))
        .then_some(code)
    }

    /// Returns `true` if the borrow checker will accept a `match` on a reference to `record`. The reference stays alive
    /// inside the arms, which may assign to the process's other variables.
    fn is_borrowable(&self, record: &Expr, s: &Scope) -> bool {
        match Scrutinee::of(record) {
            Some(Scrutinee::Variable(id)) => match s.names.get(&id) {
                Some(code) => {
                    code.form == ValueCategory::Ref || s.members.is_some() && code.slot.is_none()
                }
                None => !s.frame.contains_key(&id) && !s.in_procedure,
            },
            Some(Scrutinee::Bound(id)) => {
                let form = s
                    .bounds
                    .get(&id)
                    .map(|code| (code.form, code.slot.is_none()));
                matches!(
                    form,
                    Some((ValueCategory::Place | ValueCategory::Ref, true))
                )
            }
            None => false,
        }
    }

    /// Generates the `match` for a chain of `if` branches that all test the tag field of one record. A single branch
    /// without a guard becomes an `if let` instead.
    ///
    /// `emit` generates the body of a branch. `other` is the final `else`, which is omitted if `arms` cover every
    /// variant.
    fn variant_match<B: ?Sized>(
        &self,
        arms: &[TagBranch<'_, B>],
        other: &B,
        emit: &dyn Fn(&B, Branch, &Scope) -> Rust,
        s: &Scope,
    ) -> Option<Rust> {
        let record = arms.first()?.test.record;
        let Type::Record(id) = self.type_of(record) else {
            return None;
        };
        let scrutinee = self.scrutinee(record, id, s)?;
        let subject = Scrutinee::of(record)?;
        let selected: Vec<_> = arms
            .iter()
            .map(|arm| self.variants_with(&arm.test.tags, id))
            .collect::<Option<_>>()?;
        let calls_before = s.call_count();
        let mut remaining: Vec<_> = (0..self.types.records[id].shapes.len())
            .map(|at| (at, None))
            .collect();
        let mut emitted = Vec::new();
        for (TagBranch { test, body }, variants) in arms.iter().zip(&selected) {
            remaining.retain(|variant| !(test.guard.is_empty() && variants.contains(variant)));
            emitted.push(self.variant_arm(
                (subject, id),
                variants,
                &test.guard,
                &|s| emit(body, Branch::Then, s),
                s,
            ));
        }
        let other = (!remaining.is_empty()).then(|| {
            let listed = if remaining.len() <= MAX_LISTED {
                &remaining[..]
            } else {
                &[]
            };
            self.variant_arm(
                (subject, id),
                listed,
                &[],
                &|s| emit(other, Branch::Else, s),
                s,
            )
        });
        // A method borrows the whole process, so the arms that call one need a copy of a variable.
        let is_copied =
            s.call_count() != calls_before && mentions(&scrutinee.rust.to_token_stream(), "self");
        let scrutinee = if is_copied {
            scrutinee.into_owned().borrowed()
        } else {
            scrutinee.into_ref()
        };
        if let (
            [
                EmittedArm {
                    pattern,
                    guard: None,
                    body,
                    ..
                },
            ],
            Some(EmittedArm {
                body: other,
                has_bindings: false,
                ..
            }),
        ) = (&emitted[..], &other)
        {
            return Some(match other.is_empty() {
                true => rust!(if let #pattern = #scrutinee { #body }).at(Precedence::Block),
                false => Rust::branch(&rust!(let #pattern = #scrutinee), body, other),
            });
        }
        let arm = |EmittedArm {
                       pattern,
                       guard,
                       body,
                       ..
                   }: &EmittedArm| {
            let body = body.in_braces();
            rust!(#pattern #guard => { #body })
        };
        let arms: Vec<_> = emitted.iter().chain(&other).map(arm).collect();
        Some(rust!(match #scrutinee { #(#arms)* }).at(Precedence::Block))
    }

    /// Returns the index of each variant of the record type `id` that can have one of `tags`, or `None` if there is no
    /// such variant. A variant that stores its tag is listed with each tag that it must have.
    fn variants_with<'t>(
        &self,
        tags: &'t [Tag],
        id: usize,
    ) -> Option<Vec<(usize, Option<&'t Tag>)>> {
        let mut found = Vec::new();
        for (at, shape) in self.types.records[id].shapes.iter().enumerate() {
            let is_possible =
                |tag: &&Tag| shape.possible.is_empty() || shape.possible.contains(tag);
            match &shape.tag {
                Some(tag) => found.extend(tags.contains(tag).then_some((at, None))),
                None => found.extend(tags.iter().filter(is_possible).map(|tag| (at, Some(tag)))),
            }
        }
        (!found.is_empty()).then_some(found)
    }

    /// Generates the `match` arm for `variants` of `subject`, which has the record type `id`. Without `variants`, the
    /// pattern is `_`.
    fn variant_arm(
        &self,
        (subject, id): (Scrutinee, usize),
        variants: &[(usize, Option<&Tag>)],
        guard: &[&Expr],
        emit: &dyn Fn(&Scope) -> Rust,
        s: &Scope,
    ) -> EmittedArm {
        let record = &self.types.records[id];
        let variant_names = &self.names.record_variants[id].names;
        let mut inner = Scope {
            arm: variants.first().map(|(at, _)| variant_names[*at].clone()),
            ..s.clone()
        };
        let is_common = |field: &&Symbol| {
            variants
                .iter()
                .all(|(at, _)| record.shapes[*at].fields.contains(field))
        };
        let mut locals = Vec::new();
        for field in record
            .fields
            .keys()
            .filter(|f| !variants.is_empty() && record.tag != Some(**f))
            .filter(is_common)
        {
            // An enclosing arm may have bound the field already.
            let is_bound = inner
                .variants
                .get(&subject)
                .is_some_and(|fields| fields.contains_key(field));
            if let Some(local) = self
                .field_binding(record, field, subject, &inner)
                .filter(|_| !is_bound)
            {
                let code = Code::new(
                    rust!(#local),
                    ValueCategory::Ref,
                    record.fields[field].clone(),
                );
                inner
                    .variants
                    .entry(subject)
                    .or_default()
                    .insert(*field, code);
                locals.push((self.field_name(record, field), local));
            }
        }
        let guard: Vec<_> = guard.iter().map(|e| self.condition(e, &inner)).collect();
        let body = emit(&inner);
        let code = quote!(#(#guard;)* #body);
        let used = locals
            .iter()
            .filter(|(_, local)| mentions_local(&code, local));
        let bindings: Vec<_> = used
            .map(|(field, local)| {
                if field == local {
                    quote!(#local)
                } else {
                    quote!(#field: #local)
                }
            })
            .collect();
        let name = self.record_name(id);
        let patterns = variants.iter().map(|(at, tag)| {
            let variant = ident(&variant_names[*at]);
            let tag = tag.zip(record.tag).map(|(tag, field)| {
                let name = self.field_name(record, &field);
                let tag = self.tag(tag, &record.fields[&field], None).rust;
                quote!(#name: #tag,)
            });
            match record.stored_fields(&record.shapes[*at]).next() {
                None => quote!(#name::#variant),
                Some(_) => quote!(#name::#variant { #tag #(#bindings,)* .. }),
            }
        });
        EmittedArm {
            pattern: if variants.is_empty() {
                quote!(_)
            } else {
                quote!(#(#patterns)|*)
            },
            has_bindings: !bindings.is_empty(),
            guard: (!guard.is_empty()).then(|| {
                let guard = Rust::joined(guard, Precedence::And);
                rust!(if #guard)
            }),
            body,
        }
    }

    /// Chooses the name of the local to which a `match` arm binds a record field. For `m.term`, the name is `term`, or
    /// `m_term` if `term` would shadow another name. Returns `None` if both names are in use.
    fn field_binding(
        &self,
        record: &crate::ir::types::Record,
        field: &Symbol,
        subject: Scrutinee,
        s: &Scope,
    ) -> Option<Ident> {
        let holder = match subject {
            Scrutinee::Variable(id) => self.names.value(&self.model.variable(id).name),
            Scrutinee::Bound(id) => self.local_name(id, s),
        };
        let short = self.names.field(record, field);
        let long = format!("{holder}_{short}");
        let is_usable = |name: &String| {
            !self.names.is_value(name) && !self.temporaries.contains(name) && is_free(name, s)
        };
        [short, long]
            .into_iter()
            .find(is_usable)
            .map(|name| ident(&name))
    }
}
