//! Typed Rust expressions, and the scope in which they are generated.
//!
//! [`Code`] adds a model type and a value category to an expression, so that the code that consumes it can borrow,
//! dereference, clone or move it as needed.

use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;

use proc_macro2::{Ident, TokenStream};
use quote::quote;

use super::analysis::definite_assignment::AssignedAtEntry;
use super::analysis::last_use::LastUses;
use super::expression::{Rust, rust};
use super::methods::Members;
use super::operator::LetOperator;
use super::outline::Function;
use super::procedure::{ProcedureInstance, RefTarget};
use super::recursion::SelfCalls;
use super::variants::{Scrutinee, VariantBindings};
use crate::base::symbol::Symbol;
use crate::ir::regions::RegionId;
use crate::ir::resolved::{BoundId, ExprId, VariableId};
use crate::ir::types::Type;

/// The symbol table for generating an expression. It gives the Rust code for each variable, bound name and label that
/// is visible at that point in the model.
#[derive(Clone)]
pub(super) struct Scope {
    /// The Rust expression through which generated code reaches the `Constants` struct, which holds the model's
    /// constants.
    pub(super) constants: Rust,
    /// The expression and type of the model's `self`, or `None` outside a process.
    pub(super) self_id: Option<(Rust, Type)>,
    /// The Rust expression through which generated code reaches the archetype's local variables, such as `self.state`.
    pub(super) state: Rust,
    /// `$variable` and `$value`, or `None` outside a mapping macro.
    pub(super) mapped: Option<MappingScope>,
    /// The way global variables are accessed in this scope.
    pub(super) globals: GlobalAccess,
    /// The Rust expression to generate for each bound name in scope, such as a `with` variable or a quantified
    /// variable.
    pub(super) bounds: HashMap<BoundId, Code>,
    /// The bound names whose Rust local owns its value, each with the uses that can move the value.
    pub(super) movable: HashMap<BoundId, Rc<LastUses>>,
    /// The number of [names that the generator has bound](Self::new_bound) around this code.
    pub(super) synthetic_count: u32,
    /// The operators with parameters that enclosing `LET`s define.
    pub(super) let_operators: HashMap<BoundId, Rc<LetOperator>>,
    /// `true` inside a copy of such an operator, where no further one is inlined.
    pub(super) is_in_let_operator: bool,
    /// The model variables that generated code reads through a Rust local in this scope, each with the expression for
    /// that local.
    pub(super) names: HashMap<VariableId, Code>,
    /// The current procedure's variables, each with the expression for the stack frame that holds it.
    pub(super) frame: HashMap<VariableId, Rust>,
    /// For each `ref` parameter of the procedure being generated, the variable or resource that the caller passed for
    /// it.
    pub(super) refs: HashMap<VariableId, RefTarget>,
    /// The `Label` variant for each label of the current archetype or procedure.
    pub(super) labels: Rc<HashMap<Symbol, proc_macro2::Ident>>,
    /// The variables that are definitely assigned on entry to each critical section of the current archetype or
    /// procedure.
    pub(super) assigned: Rc<AssignedAtEntry>,
    /// The procedures that the archetype being generated can call. A procedure has one entry for each combination of
    /// `ref` arguments that it is called with.
    pub(super) instances: Rc<Vec<ProcedureInstance>>,
    /// `true` inside the body of a procedure.
    pub(super) in_procedure: bool,
    /// The records that enclosing `match` arms have matched. Each record maps to the fields of its matched variant,
    /// which the arm's pattern can bind to locals.
    pub(super) variants: HashMap<Scrutinee, VariantBindings>,
    /// The name of the variant whose `match` arm is about to be generated.
    pub(super) arm: Option<String>,
    /// The statement that binds `frame` to the top of the call stack. It is empty outside a procedure.
    pub(super) open_frame: TokenStream,
    /// The private members of the archetype being generated, or `None` outside its critical sections.
    pub(super) members: Option<Rc<RefCell<Members>>>,
    /// The Rust function being generated.
    pub(super) function: Rc<Function>,
    /// The names of further Rust locals, which no new local may shadow.
    pub(super) locals: Vec<Ident>,
    /// The macro calls whose code belongs to the function being generated, or to its callers.
    pub(super) entered: Vec<RegionId>,
    /// The source statement that was generated last. Its comment, and those around it, have been emitted.
    pub(super) region: Option<RegionId>,
    /// The planned calls of the recursive operator being generated.
    pub(super) self_calls: Option<Rc<SelfCalls>>,
}

/// The Rust names and types of `$variable` and `$value` inside a mapping macro.
#[derive(Clone)]
pub(super) struct MappingScope {
    /// The local that holds `$variable`.
    pub(super) variable: Ident,
    /// The type of `$variable`.
    pub(super) stored: Type,
    /// `true` if `$variable` may be unassigned and is therefore an `rt::Slot`.
    pub(super) is_slot: bool,
    /// The parameter that holds `$value`.
    pub(super) value: Ident,
    /// The type of `$value`.
    pub(super) written: Type,
}

impl MappingScope {
    /// Returns the statement that assigns `value` to `$variable`.
    pub(super) fn store(&self, value: &Rust) -> TokenStream {
        let variable = &self.variable;
        if self.is_slot {
            quote!(#variable = rt::Slot::Value(#value);)
        } else {
            quote!(#variable = #value;)
        }
    }
}

/// The way generated code accesses global variables in a scope.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GlobalAccess {
    /// Generated code in this scope cannot refer to the model's global variables.
    Hidden,
    /// Each global variable is read from a Rust local. This applies inside the generated `Variables::new`, which
    /// computes the initial values before the struct exists.
    Names,
    /// Each global variable is a field of `self`, the generated `Variables` struct. A read loads the last value that
    /// was committed to the field.
    Fields,
}

/// The value category of a generated expression, which determines how it can be borrowed or moved.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueCategory {
    /// The expression names a memory location, such as `x` or `state.x`. Its value can be borrowed or cloned.
    Place,
    /// The expression evaluates to a shared reference, `&T`.
    Ref,
    /// The expression evaluates to an owned value, which the surrounding code can consume without cloning.
    Owned,
    /// A `Result` that holds an owned value or an evaluation error. The error is propagated only where the value is
    /// used, so a binding that is never used cannot fail.
    Deferred,
}

/// A generated Rust expression, with the information needed to borrow, clone or convert its value. This includes the
/// value's type in the model and its form, such as owned or borrowed.
#[derive(Clone)]
pub(super) struct Code {
    pub(super) rust: Rust,
    pub(super) form: ValueCategory,
    pub(super) ty: Type,
    /// The `rt::Slot` that holds the value, if the expression reads a variable that may be unassigned. Comparisons and
    /// conversions to `Value` operate on the slot itself, so they succeed even if the variable is unassigned.
    pub(super) slot: Option<Rust>,
    /// `true` if the expression names a stored value, such as a local or one of its fields, that is never used again.
    /// The generated code may then move the value instead of cloning it.
    pub(super) is_last_use: bool,
    /// `true` if the expression is a method's parameter for a macro argument that is a literal or a constructor. In
    /// place, that argument might have been built in whichever type its use needs.
    pub(super) is_computed: bool,
    /// The expression to which the cost of converting this value is charged.
    pub(super) origin: Option<ExprId>,
}

impl Code {
    pub(super) fn new(rust: Rust, form: ValueCategory, ty: Type) -> Self {
        Self {
            rust,
            form,
            ty,
            slot: None,
            is_last_use: false,
            is_computed: false,
            origin: None,
        }
    }

    /// Returns code that reads a variable that may be unassigned. `slot` is the Rust expression for the `rt::Slot` that
    /// stores the variable. The code fails at run time if the variable has no value.
    pub(super) fn in_slot(slot: Rust, ty: Type) -> Self {
        let value = rust!(#slot.get()).tried();
        Self {
            slot: Some(slot),
            ..Self::new(value, ValueCategory::Ref, ty)
        }
    }

    pub(super) fn owned(rust: Rust, ty: Type) -> Self {
        Self::new(rust, ValueCategory::Owned, ty)
    }

    /// Returns `true` if the expression yields an owned value rather than a place or a reference.
    pub(super) fn is_temporary(&self) -> bool {
        self.form == ValueCategory::Owned
    }

    /// Returns an expression for the owned value, cloning unless the value can be copied or moved.
    pub(super) fn into_owned(self) -> Rust {
        match (self.form, self.ty.is_copy()) {
            (ValueCategory::Owned, _) | (ValueCategory::Place, true) => self.rust,
            (ValueCategory::Place, false) if self.is_last_use => self.rust,
            (ValueCategory::Ref, true) => self.rust.dereferenced(),
            (ValueCategory::Place | ValueCategory::Ref, false) => self.rust.cloned(),
            (ValueCategory::Deferred, _) => self.rust.cloned().tried(),
        }
    }

    /// Returns an expression for a shared reference to the value.
    pub(super) fn into_ref(self) -> Rust {
        match self.form {
            ValueCategory::Ref => self.rust,
            ValueCategory::Owned | ValueCategory::Place => self.rust.borrowed(),
            ValueCategory::Deferred => self.force(),
        }
    }

    /// Returns the expression as an operand of a comparison, dereferenced if it is a reference.
    pub(super) fn into_operand(self) -> Rust {
        match self.form {
            ValueCategory::Ref => self.rust.dereferenced(),
            ValueCategory::Owned | ValueCategory::Place => self.rust,
            ValueCategory::Deferred if self.ty.is_copy() => self.rust.cloned().tried(),
            ValueCategory::Deferred => self.force().dereferenced(),
        }
    }

    /// Returns the expression as the receiver of a method call or field access.
    pub(super) fn into_receiver(self) -> Rust {
        match self.form {
            ValueCategory::Deferred => self.force(),
            ValueCategory::Place | ValueCategory::Ref | ValueCategory::Owned => {
                self.rust.receiver()
            }
        }
    }

    /// Generates a use of a deferred binding, which holds either a value or an evaluation error. The generated code
    /// borrows the value, or propagates the error with `?`.
    fn force(self) -> Rust {
        let name = self.rust.borrowed();
        rust!(rt::needed(#name)).tried()
    }

    /// Rewrites the generated expression to yield an owned value, cloning if necessary. The result can then outlive any
    /// temporary that the original expression borrowed from.
    pub(super) fn detach(self) -> Self {
        let slot = self.slot.clone();
        let ty = self.ty.clone();
        Self {
            slot,
            ..Self::owned(self.into_owned(), ty)
        }
    }

    /// Prevents a dangling reference in generated code. The caller sets `temporary` if this expression was derived from
    /// a temporary value. If the expression is then a reference, it is converted to an owned value.
    pub(super) fn detach_if(self, temporary: bool) -> Self {
        if temporary && self.form == ValueCategory::Ref {
            self.detach()
        } else {
            self
        }
    }
}

impl Scope {
    /// Creates a scope for code that can use the model's constants and operators but no variables, such as an
    /// operator's body. `constants` is the Rust expression for the `Constants` struct.
    pub(super) fn of_constants(constants: Rust) -> Self {
        Self {
            constants,
            self_id: None,
            state: rust!(state),
            mapped: None,
            globals: GlobalAccess::Hidden,
            bounds: HashMap::new(),
            movable: HashMap::new(),
            synthetic_count: 0,
            let_operators: HashMap::new(),
            is_in_let_operator: false,
            names: HashMap::new(),
            frame: HashMap::new(),
            refs: HashMap::new(),
            labels: Rc::default(),
            assigned: Rc::default(),
            instances: Rc::default(),
            in_procedure: false,
            variants: HashMap::new(),
            arm: None,
            open_frame: TokenStream::new(),
            members: None,
            function: Rc::default(),
            locals: Vec::new(),
            entered: Vec::new(),
            region: None,
            self_calls: None,
        }
    }

    /// Returns the scope for the body of a user-defined operator that is inlined here.
    pub(super) fn for_inlining(&self) -> Self {
        Self {
            is_in_let_operator: self.is_in_let_operator,
            ..Self::of_constants(self.constants.clone())
        }
    }

    /// Makes the uses of `bound` read the Rust local `name`.
    pub(super) fn bind(&mut self, bound: BoundId, name: &Ident, form: ValueCategory, ty: Type) {
        self.bounds.insert(bound, Code::new(rust!(#name), form, ty));
    }

    /// Returns an id for a name that replaces an expression in this scope. The ids count down, away from the model's.
    pub(super) fn new_bound(&mut self) -> BoundId {
        self.synthetic_count += 1;
        BoundId(u32::MAX - self.synthetic_count)
    }

    /// Returns the number of method calls generated so far. Code contains a call if generating it changes this number.
    pub(super) fn call_count(&self) -> usize {
        self.members
            .as_ref()
            .map_or(0, |members| members.borrow().call_count)
    }
}
