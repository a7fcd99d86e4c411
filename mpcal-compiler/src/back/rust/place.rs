//! Code generation for lvalues: the parts of a value that `f[i].field := e` and `EXCEPT` update.

use proc_macro2::Literal;

use super::Emitter;
use super::code::{Code, Scope, ValueCategory};
use super::expression::{Rust, TemplatePart, rust};
use super::names::ident;
use crate::ir::resolved::{Expr, ExprKind, PathStep, Update, VariableId};
use crate::ir::types::{Tag, Type};

impl Emitter<'_> {
    /// Returns the lvalue that is reached by following `path` from `start`.
    pub(super) fn place_of(&self, start: Lvalue, path: &[PathStep], s: &Scope) -> Lvalue {
        let mut target = start;
        for step in path {
            if let Type::Optional(_, t) = target.ty.clone() {
                let read = &target.read;
                let mutable = &target.mutable;
                target = Lvalue {
                    read: rust!(#read.get()).tried(),
                    ..Lvalue::behind(rust!(#mutable.get_mut()).tried(), &t)
                };
            }
            if let Type::Kinds(id, kinds) = target.ty.clone() {
                let is_field = matches!(
                    step,
                    PathStep::Field(_)
                        | PathStep::Index(Expr {
                            kind: ExprKind::Str(_),
                            ..
                        })
                );
                if let Some(at) = Self::indexable_kind(&kinds, is_field) {
                    let read = &target.read;
                    let mutable = &target.mutable;
                    let getters = self.getters(id, at);
                    let get = getters.read;
                    let get_mut = getters.change;
                    target = Lvalue {
                        read: rust!(#read.#get()).tried(),
                        ..Lvalue::behind(rust!(#mutable.#get_mut()).tried(), &kinds[at])
                    };
                }
            }
            let read = target.read.clone();
            let mutable = target.mutable.clone();
            let (read, mutable, ty, mutable_is_ref, read_is_ref) = match (step, target.ty.clone()) {
                (PathStep::Index(i), Type::Function(k, v)) => {
                    let i = self.by_ref(i, &k, s);
                    (
                        rust!(#read.at(#i)).tried(),
                        rust!(#mutable.at_mut(#i)).tried(),
                        *v,
                        true,
                        true,
                    )
                }
                (PathStep::Index(i), Type::Seq(v)) => {
                    let i = self.owned(i, &Type::Int, s);
                    (
                        rust!(#read.at(#i)).tried(),
                        rust!(#mutable.at_mut(#i)).tried(),
                        *v,
                        true,
                        true,
                    )
                }
                (
                    PathStep::Index(Expr {
                        kind: ExprKind::Int(n),
                        ..
                    }),
                    Type::Tuple(items),
                ) if (1..=items.len() as i64).contains(n) => {
                    let index = Literal::usize_unsuffixed(*n as usize - 1);
                    (
                        rust!(#read.#index),
                        rust!(#mutable.#index),
                        items[*n as usize - 1].clone(),
                        false,
                        false,
                    )
                }
                (
                    PathStep::Index(Expr {
                        kind: ExprKind::Str(f),
                        ..
                    }),
                    Type::Record(id),
                )
                | (PathStep::Field(f), Type::Record(id)) => {
                    let record = &self.types.records[id];
                    let name = self.field_name(record, f);
                    let ty = record.fields.get(f).cloned().unwrap_or(Type::Value);
                    if !record.may_have_field(f) {
                        let t = self.rust_type(&ty);
                        let name = &**f;
                        let read = rust!(rt::no_field::<#t>(#name)).tried();
                        (
                            read,
                            rust!(rt::no_field::<&mut #t>(#name)).tried(),
                            ty,
                            true,
                            false,
                        )
                    } else if record.shapes.len() == 1 {
                        (rust!(#read.#name), rust!(#mutable.#name), ty, false, false)
                    } else {
                        let name_mut = ident(&format!("{}_mut", self.names.field(record, f)));
                        let (read, mutable) = (rust!(#read.#name()), rust!(#mutable.#name_mut()));
                        let checked = |rust: Rust| {
                            if record.always_has_field(f) {
                                rust
                            } else {
                                rust.tried()
                            }
                        };
                        (checked(read), checked(mutable), ty, true, true)
                    }
                }
                (PathStep::Index(i), other) => {
                    if other != Type::Value {
                        self.unsupported(
                            i.span,
                            "this assignment",
                            "the type of what it changes is not known",
                        );
                    }
                    let i = self.by_ref(i, &Type::Value, s);
                    let start = if target.mutable_is_ref {
                        mutable
                    } else {
                        rust!(&mut #mutable)
                    };
                    let from = if target.read_is_ref {
                        read
                    } else {
                        rust!(&#read)
                    };
                    let reached = rust!(rt::value_index_mut(#start, #i)).tried();
                    (
                        rust!(rt::value_at(#from, #i)).tried(),
                        reached,
                        Type::Value,
                        true,
                        true,
                    )
                }
                (PathStep::Field(f), Type::Function(k, v)) => {
                    let key = self
                        .coerce(self.tag(&Tag::Str(*f), &k, None), &k)
                        .into_ref();
                    (
                        rust!(#read.at(#key)).tried(),
                        rust!(#mutable.at_mut(#key)).tried(),
                        *v,
                        true,
                        true,
                    )
                }
                (PathStep::Field(f), Type::Value) => {
                    let name = &**f;
                    let start = if target.mutable_is_ref {
                        mutable
                    } else {
                        rust!(&mut #mutable)
                    };
                    let reached = rust!(rt::value_field_mut(#start, #name)).tried();
                    (
                        rust!(#read.field(#name)).tried(),
                        reached,
                        Type::Value,
                        true,
                        true,
                    )
                }
                (PathStep::Field(f), _) => {
                    let name = &**f;
                    let read = rust!(rt::no_field::<rt::Value>);
                    let mutable = rust!(rt::no_field::<&mut rt::Value>);
                    (
                        rust!(#read(#name)).tried(),
                        rust!(#mutable(#name)).tried(),
                        Type::Value,
                        true,
                        false,
                    )
                }
            };
            target = Lvalue {
                read,
                mutable,
                ty,
                write: rust!(),
                mutable_is_ref,
                read_is_ref,
            };
        }
        let mutable = &target.mutable;
        target.write = if target.mutable_is_ref {
            mutable.clone().dereferenced()
        } else {
            mutable.clone()
        };
        target
    }

    /// Moves the indices in `path` that mention `variable` into `let` statements, so that they are evaluated before the
    /// variable is borrowed mutably. Returns the statements and the rewritten path.
    pub(super) fn hoist_indices(
        &self,
        variable: VariableId,
        path: &[PathStep],
        s: &mut Scope,
    ) -> (Rust, Vec<PathStep>) {
        let mut lets = rust!();
        let mut hoist = |step: &PathStep| match step {
            PathStep::Index(e)
                if e.any(&mut |e| matches!(e.kind, ExprKind::Variable(v) if v == variable)) =>
            {
                let name = self.fresh_name(&ident("at"), s);
                let ty = self.type_of(e);
                let value = self.owned(e, &ty, s);
                lets = rust!(#lets let #name = #value;);
                let bound = s.new_bound();
                s.bind(bound, &name, ValueCategory::Place, ty);
                PathStep::Index(Expr {
                    kind: ExprKind::Bound(bound),
                    ..e.clone()
                })
            }
            other => other.clone(),
        };
        let path = path.iter().map(&mut hoist).collect();
        (lets, path)
    }

    /// Generates the assignment for one `EXCEPT` clause, `![i] = e`, with `@` in `e` bound to the old value of `place`.
    pub(super) fn update(&self, update: &Update, place: Lvalue, s: &Scope) -> Rust {
        let mut inner = s.clone();
        let Lvalue {
            read,
            write,
            ty,
            read_is_ref,
            ..
        } = place;
        let mut uses = 0;
        let mut is_nested = false;
        update.value.each(&mut |e| {
            uses += usize::from(matches!(e.kind, ExprKind::Bound(b) if b == update.at));
            is_nested |= matches!(e.kind, ExprKind::Except(..));
        });
        // Save the old value in a local to avoid repeating a lookup, or because a nested `EXCEPT` shadows the copy
        // being updated.
        let (old, save_old) = if uses > 0 && is_nested || uses > 1 && read.fails() {
            // The name must be fresh, because the path may mention the `@` of an enclosing `EXCEPT`.
            let old = self.fresh_name(&self.temporaries.old, s);
            (
                Code::new(rust!(#old), ValueCategory::Place, ty.clone()),
                Some(rust!(let #old = #read.clone();)),
            )
        } else {
            (
                Code::new(
                    read,
                    if read_is_ref {
                        ValueCategory::Ref
                    } else {
                        ValueCategory::Place
                    },
                    ty.clone(),
                ),
                None,
            )
        };
        inner.bounds.insert(update.at, old);
        let value = self.owned(&update.value, &ty, &inner);
        rust!(#save_old #write = #value;)
    }
}

impl Lvalue {
    /// Creates an assignment target from `name`, a Rust expression that can be assigned directly, such as a variable.
    pub(super) fn named(name: Rust, ty: &Type) -> Self {
        Self {
            read: name.clone(),
            mutable: name,
            ty: ty.clone(),
            write: rust!(),
            mutable_is_ref: false,
            read_is_ref: false,
        }
    }

    /// Creates an lvalue for the target of a mutable reference.
    pub(super) fn behind(reference: Rust, ty: &Type) -> Self {
        Self {
            mutable_is_ref: true,
            read_is_ref: true,
            ..Self::named(reference, ty)
        }
    }
}

/// An assignable part of a value, as the Rust expressions that read and write it.
pub(super) struct Lvalue {
    /// The expression that reads the lvalue.
    pub(super) read: Rust,
    /// The expression that accesses the lvalue mutably.
    mutable: Rust,
    /// The Rust expression to put on the left of `=` to assign to this lvalue. `Emitter::place_of` fills it in.
    pub(super) write: Rust,
    /// The type of the value that the lvalue holds.
    pub(super) ty: Type,
    /// `true` if the expression in the field `mutable` has the type `&mut T`, and `false` if it is a place of type `T`,
    /// such as `x.a`.
    mutable_is_ref: bool,
    /// `true` if the expression in the field `read` has the type `&T`, and `false` if it is a place of type `T`, such
    /// as `x.a`.
    read_is_ref: bool,
}
