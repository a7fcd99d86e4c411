//! The names of the Rust locals in a critical section.

use proc_macro2::Ident;

use super::analysis::uses::is_mentioned;
use super::code::{Code, Scope};
use super::names::ident;
use super::Emitter;
use crate::base::fresh_name::fresh_snake_name;
use crate::ir::normal::{End, Step};
use crate::ir::resolved::{BoundId, VariableId};

/// The locals that the generator itself declares.
const RESERVED: [&str; 3] = ["value", "section", "frame"];

/// The further locals that the generator declares outside the methods of an archetype, for mapping macros.
const RESERVED_ELSEWHERE: [&str; 4] = ["result", "variable", "process", "index"];

impl Emitter<'_> {
    /// Chooses a name for a new Rust local. The name is `plain`, with a number appended if needed to avoid shadowing a
    /// name in `scope` or a local that the generator itself declares, such as `section`.
    pub(super) fn fresh_name(&self, plain: &Ident, scope: &Scope) -> Ident {
        // The rules of TLA+ keep an expression from shadowing `plain`, but not a numbered name.
        match is_free(plain.to_string().trim_start_matches("r#"), scope) {
            true => plain.clone(),
            false => self.fresh_local(plain, scope),
        }
    }

    /// Chooses a name like [`fresh_name`](Self::fresh_name) for a local that the model does not bind under that name.
    /// The rules of TLA+ do not keep an expression from shadowing such a local.
    pub(super) fn fresh_local(&self, plain: &Ident, scope: &Scope) -> Ident {
        let may_be_shadowed =
            |name: &str| scope.function.binders.contains(name) || self.temporaries.contains(name);
        fresh(plain, |name| is_free(name, scope) && !may_be_shadowed(name))
    }

    /// Chooses a name for a local that differs from every name of the model.
    pub(super) fn fresh_temporary(&self, plain: &str, scope: &Scope) -> Ident {
        fresh(&ident(plain), |name| {
            is_free(name, scope) && !self.names.is_value(name)
        })
    }

    /// Chooses the name of the local for a read of `parameter`, which is the parameter's name if possible. It shadows
    /// an earlier value that `rest` and `end` do not use.
    pub(super) fn read_name(
        &self,
        parameter: VariableId,
        (rest, end): (&[Step], Option<&End>),
        scope: &mut Scope,
    ) -> Ident {
        let plain = self.name(&self.model.variable(parameter).name);
        let text = plain.to_string();
        scope
            .bounds
            .retain(|bound, code| !is_local(code, &text) || is_mentioned(*bound, rest, end));
        self.fresh_local(&plain, scope)
    }

    /// Returns the name of the local that holds `bound`, without a `r#`.
    pub(super) fn local_name(&self, bound: BoundId, scope: &Scope) -> String {
        let local = scope
            .bounds
            .get(&bound)
            .and_then(|code| code.slot.as_ref().unwrap_or(&code.rust).as_name());
        let declared = || {
            self.model
                .bounds
                .get(bound.index())
                .map(|bound| self.names.value(&bound.name))
        };
        local
            .or_else(declared)
            .unwrap_or_else(|| "argument".to_owned())
    }
}

fn fresh(plain: &Ident, is_free: impl Fn(&str) -> bool) -> Ident {
    ident(&fresh_snake_name(
        plain.to_string().trim_start_matches("r#"),
        is_free,
    ))
}

/// Returns `true` if no local in `scope` is called `name`.
pub(super) fn is_free(name: &str, scope: &Scope) -> bool {
    let fields = scope.variants.values().flat_map(|fields| fields.values());
    let mut in_scope = scope
        .bounds
        .values()
        .chain(scope.names.values())
        .chain(fields);
    let name = ident(name).to_string();
    let is_reserved = RESERVED.contains(&&*name)
        || scope.members.is_none() && RESERVED_ELSEWHERE.contains(&&*name);
    !is_reserved
        && scope.locals.iter().all(|local| *local != name)
        && !in_scope.any(|c| is_local(c, &name))
}

fn is_local(code: &Code, name: &str) -> bool {
    code.slot.as_ref().unwrap_or(&code.rust).is_name(name)
}
