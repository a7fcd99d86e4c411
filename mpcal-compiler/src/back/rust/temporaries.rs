//! The names of the temporaries that generated code introduces.

use std::collections::HashSet;

use proc_macro2::Ident;

use super::name_allocator::RustNames;
use super::names::ident;
use crate::base::fresh_name::fresh_snake_name;
use crate::ir::production;
use crate::ir::resolved::{Argument, Expr, ExprKind, Model, VariableKind};

/// Chooses the Rust name for the process identifier (`self`) in initial values and process arguments.
///
/// The name is `id`, unless that would collide with a local variable, a parameter or a name bound in those expressions.
fn process_id_name(model: &Model, names: &RustNames) -> String {
    let mut used: HashSet<String> = model
        .variables
        .iter()
        .filter(|v| v.kind != VariableKind::Global)
        .map(|v| names.value(&v.name))
        .collect();
    used.extend(names.parameters.values().map(|p| p.field.clone()));
    let mut collect = |e: &Expr| {
        e.each(&mut |e| {
            if let ExprKind::Bound(b) = e.kind {
                used.insert(names.value(&model.bound(b).name));
            }
        });
    };
    let local = model
        .variables
        .iter()
        .filter(|v| v.kind != VariableKind::Global);
    let selves = model.processes.iter().map(|p| &p.selves);
    let initials = local.map(|v| &v.initial).chain(selves);
    initials
        .filter_map(production::expression)
        .for_each(&mut collect);
    for argument in model.processes.iter().flat_map(|p| &p.arguments) {
        match argument {
            Argument::Value(e) => collect(e),
            Argument::Ref(..) => {}
        }
    }
    if used.contains("id") {
        fresh_snake_name("process_id", |n| !used.contains(n))
    } else {
        "id".to_owned()
    }
}

/// The names of the temporaries in generated expressions, chosen so that they never collide with names from the model.
pub(super) struct TemporaryNames {
    /// The name of the Rust local that holds the copy of `f` that is modified to compute `[f EXCEPT …]`.
    pub(super) changed: Ident,
    /// The name of the local for `@` in an `EXCEPT` clause, which is the old value of the updated part.
    pub(super) old: Ident,
    /// The name of the Rust local that holds the value of `e` when a mapping macro assigns to a part of its variable,
    /// as in `$variable[i] := e`.
    pub(super) new: Ident,
    /// The name of the Rust local that holds `x` during the test `x \in S`. The same name is used for the value that is
    /// found when a key is looked up in a function.
    pub(super) tested: Ident,
    /// The name of the local in `x \in S` where `x` has an optional type, such as "an integer or `Nil`". The local
    /// holds the integer, if there is one.
    pub(super) present: Ident,
    /// The local for `$variable` in a mapping macro.
    pub(super) variable: Ident,
    /// The parameter for `$value` in a mapping macro.
    pub(super) value: Ident,
    /// The name of the Rust local that holds the process identifier (the model's `self`) in the code for a mapping
    /// macro.
    pub(super) process: Ident,
    /// The name of the local that holds the process identifier (`self`) in initial values and process arguments.
    pub(super) id: Ident,
    /// The name of a parameter of an archetype's generated `new` function. The parameter receives the struct that holds
    /// all arguments of the archetype.
    pub(super) parameters: Ident,
    /// The name of the local vector that collects the elements of a record set such as `[a : S, b : T]`.
    pub(super) all: Ident,
    /// The parameter that selects the initial value of each variable `x \in S`.
    pub(super) choice: Ident,
    /// The name prefix of the numbered locals that hold the arguments of a procedure call. Likewise, `item` below is
    /// the prefix of locals that hold elements, and `set` of locals that hold sets.
    argument: String,
    item: String,
    set: String,
}

impl TemporaryNames {
    /// Chooses names for the temporaries that differ from all of the model's names.
    pub(super) fn avoiding(model: &Model, names: &RustNames) -> Self {
        let numbered = |name: &str| {
            let has_prefix =
                |used: &String| used.strip_prefix(name).is_some_and(|rest| !rest.is_empty());
            let clashes = names.all_values().any(has_prefix);
            if clashes {
                format!("{name}_of_ours")
            } else {
                name.to_owned()
            }
        };
        let parameters: HashSet<_> = names.parameters.values().map(|p| &p.field).collect();
        let free = |name: &str| {
            let is_free = |n: &str| {
                parameters.iter().all(|p| *p != n) && names.all_values().all(|used| used != n)
            };
            ident(&fresh_snake_name(name, is_free))
        };
        Self {
            changed: free("changed"),
            old: free("old"),
            new: free("new"),
            tested: free("tested"),
            present: free("present"),
            variable: free("variable"),
            value: free("value"),
            process: free("process"),
            id: ident(&process_id_name(model, names)),
            parameters: free("parameters"),
            all: free("all"),
            choice: free("choice"),
            argument: numbered("argument"),
            item: numbered("item"),
            set: numbered("set"),
        }
    }

    /// Returns `true` if an expression may bind a temporary called `name`.
    pub(super) fn contains(&self, name: &str) -> bool {
        let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
        let is_numbered = [&self.argument, &self.item, &self.set]
            .iter()
            .any(|reserved| *reserved == stem.trim_end_matches('_'));
        [
            &self.changed,
            &self.old,
            &self.tested,
            &self.present,
            &self.all,
        ]
        .iter()
        .any(|reserved| *reserved == name)
            || is_numbered && stem != name
    }

    pub(super) fn argument(&self, n: usize) -> Ident {
        ident(&format!("{}_{n}", self.argument))
    }

    pub(super) fn item(&self, n: usize) -> Ident {
        ident(&format!("{}{n}", self.item))
    }

    pub(super) fn set(&self, n: usize) -> Ident {
        ident(&format!("{}{n}", self.set))
    }
}
