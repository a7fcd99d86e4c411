//! Closure conversion for global variables: an operator that reads them receives them as leading parameters.
//!
//! ```text
//! IsFree(k) == holder[k] = 0;  await IsFree(3)  ⇒  IsFree(holder, k) == holder[k] = 0;  await IsFree(holderRead, 3)
//! ```
//!
//! In PlusCal, an operator sees the variables as they were at the start of the step, even after an assignment. To match
//! that, a critical section that writes such a variable reads it before anything else. Any other section reads it just
//! before the first operator call that needs it.
//!
//! The values that a procedure's initializers need are read by its callers. Operators that only properties use get no
//! extra parameters, because they read the state being checked directly.

use std::collections::{HashMap, HashSet};

use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::alpha_rename::AlphaRenamer;
use crate::ir::alpha_rename::free::FreeName;
use crate::ir::normal::{Block, End, MappingBody, Normal, Step};
use crate::ir::resolved::dependencies::referenced_operators;
use crate::ir::resolved::referents::Referents;
use crate::ir::resolved::{
    Argument, BoundId, Expr, ExprKind, Initial, Model, OperatorId, ProcedureId, Variable,
    VariableId, VariableKind,
};
use crate::middle::operator_reads::Routes;

/// Rewrites the model's operators so that they receive global variables as arguments instead of reading them directly.
/// An operator gets one extra parameter for each global variable that it reads, and every call passes that variable's
/// value.
pub(super) fn pass_globals(model: &mut Model, normal: &mut Normal) {
    let mut needs = model.globals_of_operators();
    if let Some(questions) = &model.questions {
        needs
            .iter_mut()
            .skip(questions.own.index())
            .for_each(Vec::clear);
    }
    let arities = model.operators.iter().map(|o| o.parameters.len()).collect();
    let referents = Referents::new(model);
    let mut cx = GlobalPasser {
        model,
        needs,
        arities,
        entries: Vec::new(),
        routes: Routes::default(),
    };
    (0..cx.needs.len()).for_each(|n| cx.operator(OperatorId(n as u32)));
    cx.properties();
    cx.procedure_entries();
    cx.initials();
    for n in 0..cx.model.archetypes.len() {
        let parameters = cx.model.archetypes[n].parameters.clone();
        cx.body(
            Routes::new(cx.model, &referents, &parameters),
            normal.archetypes[n]
                .sections
                .iter_mut()
                .map(|s| &mut s.block),
        );
    }
    for n in 0..cx.model.procedures.len() {
        let parameters = cx.model.procedures[n].parameters.clone();
        cx.body(
            Routes::new(cx.model, &referents, &parameters),
            normal.procedures[n]
                .sections
                .iter_mut()
                .map(|s| &mut s.block),
        );
    }
    for MappingBody { read, write } in &mut normal.mapping_macros {
        for step in read.iter_mut().chain(write) {
            step.each_mut(&mut |s| s.each_expr_mut(&mut |e| cx.pass(e, &GlobalBindings::new())));
        }
    }
}

/// A map from a global variable to the local name that holds its value. A variable has an entry once it has been read.
type GlobalBindings = HashMap<VariableId, BoundId>;

/// The values that a caller must bind before it calls a procedure. The initializers of the procedure's local variables
/// use these values.
#[derive(Default)]
struct ProcedureEntry {
    /// The `ref` parameters that are read by the initializers of the procedure's local variables. Each maps to the name
    /// to which the caller binds the parameter's value.
    read: HashMap<VariableId, BoundId>,
    /// The global variables that the procedure needs in order to initialize its local variables. The initializers do
    /// not name these globals directly, but call operators that read them.
    globals: GlobalBindings,
}

struct GlobalPasser<'m> {
    model: &'m mut Model,
    /// For each operator, the global variables that it reads, either itself or through the operators that it calls.
    needs: Vec<Vec<VariableId>>,
    /// The original number of parameters of each operator, before parameters for global variables were added.
    arities: Vec<usize>,
    /// For each procedure, the values that a caller must read so that the procedure's local variables can be
    /// initialized.
    entries: Vec<ProcedureEntry>,
    /// The parameters of the archetype or procedure that is being rewritten.
    routes: Routes,
}

impl GlobalPasser<'_> {
    fn operator(&mut self, id: OperatorId) {
        let needs = self.needs[id.index()].clone();
        if needs.is_empty() {
            return;
        }
        let definition = self.model.operators[id.index()].clone();
        let mut fresh = AlphaRenamer::new(self.model);
        let mut taken = fresh.bound_names(&definition.parameters, &definition.body);
        let free: Vec<_> = needs.iter().map(|v| FreeName::Variable(*v)).collect();
        let mut parameters = fresh.capture(&free, &mut taken, definition.span);
        let bindings: GlobalBindings = needs.into_iter().zip(parameters.clone()).collect();
        let mut body = fresh.copy(&definition.body);
        self.pass(&mut body, &bindings);
        parameters.extend(definition.parameters);
        let operator = &mut self.model.operators[id.index()];
        (operator.parts, operator.parameters, operator.body) =
            (vec![parameters.len()], parameters, body);
    }

    /// Passes global variables to the operator calls in the properties to be checked, such as invariants. Also rewrites
    /// the operators that only properties use.
    ///
    /// A property is evaluated on a whole state, so these calls refer to the variables directly and need no read steps.
    fn properties(&mut self) {
        let Some(mut properties) = self.model.questions.take() else {
            return;
        };
        for n in properties.own.index()..self.needs.len() {
            let mut body = self.model.operators[n].body.clone();
            self.pass(&mut body, &GlobalBindings::new());
            self.model.operators[n].body = body;
        }
        for e in properties.exprs_mut() {
            self.pass(e, &GlobalBindings::new());
        }
        self.model.questions = Some(properties);
    }

    /// Rewrites each operator call in `e` to pass the global variables that the operator reads, as leading arguments.
    ///
    /// If `bindings` has a local name for a variable's value, that name is passed. Otherwise the argument is the
    /// variable itself.
    fn pass(&mut self, e: &mut Expr, bindings: &GlobalBindings) {
        e.each_child_mut(&mut |child| self.pass(child, bindings));
        let (ExprKind::Call(id, _) | ExprKind::OperatorRef(id)) = e.kind else {
            return;
        };
        let needs = self.needs[id.index()].clone();
        if needs.is_empty() {
            return;
        }
        let span = e.span;
        let value = |v: &VariableId| {
            bindings
                .get(v)
                .map_or(ExprKind::Variable(*v), |b| ExprKind::Bound(*b))
        };
        let mut passed: Vec<_> = needs
            .iter()
            .map(|v| self.model.expr(value(v), span))
            .collect();
        match &mut e.kind {
            ExprKind::Call(_, args) => {
                args.splice(0..0, passed);
            }
            _ => {
                let names = self.names(id, span);
                passed.extend(
                    names
                        .iter()
                        .map(|n| self.model.expr(ExprKind::Bound(*n), span)),
                );
                let call = self.model.expr(ExprKind::Call(id, passed), span);
                e.kind = ExprKind::Lambda(names, Box::new(call));
            }
        }
    }

    /// Creates the parameters for a `LAMBDA` that wraps a call of the operator `id`. There is one name for each
    /// parameter that the operator had before global variables were added.
    fn names(&mut self, id: OperatorId, span: Span) -> Vec<BoundId> {
        (1..=self.arities[id.index()])
            .map(|n| self.model.new_bound(format!("item{n}"), span, 0))
            .collect()
    }

    /// Passes global variables to the operators that are called in variable initializers, process identifiers and
    /// process arguments. The local variables of procedures are left to `procedure_entries`.
    fn initials(&mut self) {
        let of_procedures: HashSet<_> = self
            .model
            .procedures
            .iter()
            .flat_map(|p| p.locals.clone())
            .collect();
        let all = (0..self.model.variables.len()).map(|v| VariableId(v as u32));
        for v in all.filter(|v| !of_procedures.contains(v)) {
            self.initial(v);
        }
        for p in 0..self.model.processes.len() {
            let mut process = self.model.processes[p].clone();
            if let Initial::Value(e) | Initial::Element(e) = &mut process.selves {
                self.pass(e, &GlobalBindings::new());
            }
            for a in &mut process.arguments {
                if let Argument::Value(e) = a {
                    self.pass(e, &GlobalBindings::new());
                }
            }
            self.model.processes[p] = process;
        }
    }

    fn initial(&mut self, v: VariableId) {
        let mut initial =
            std::mem::replace(&mut self.model.variables[v.index()].initial, Initial::None);
        if let Initial::Value(e) | Initial::Element(e) = &mut initial {
            self.pass(e, &GlobalBindings::new());
        }
        self.model.variables[v.index()].initial = initial;
    }

    /// Prepares the initializers of each procedure's local variables, which may depend on global variables and `ref`
    /// parameters. Each such value is replaced by a name. The names are recorded in `entries`, because the procedure's
    /// callers must bind them.
    fn procedure_entries(&mut self) {
        for n in 0..self.model.procedures.len() {
            let procedure = self.model.procedures[n].clone();
            let mut start = ProcedureEntry::default();
            for local in procedure.locals {
                let mut initial = self.model.variable(local).initial.clone();
                if let Initial::Value(e) | Initial::Element(e) = &mut initial {
                    self.bind_reads(e, &mut start.read);
                    for global in self.needed_globals(e) {
                        let name = format!("{}Read", self.model.variable(global).name);
                        let bound = self.model.new_bound(name, e.span, 0);
                        start.globals.entry(global).or_insert(bound);
                    }
                    self.pass(e, &start.globals);
                }
                self.model.variables[local.index()].initial = initial;
            }
            self.entries.push(start);
        }
    }

    /// Replaces the reads of `ref` parameters in `e`, the initializer of a procedure's local variable, with names that
    /// the caller will bind. The map `read` receives the name for each parameter. Reads with indices are left
    /// unchanged.
    fn bind_reads(&mut self, e: &mut Expr, read: &mut HashMap<VariableId, BoundId>) {
        e.each_child_mut(&mut |child| self.bind_reads(child, read));
        if let ExprKind::Read(parameter, indices) = &e.kind
            && indices.is_empty()
        {
            let name = format!("{}Read", self.model.variable(*parameter).name);
            let bound = *read
                .entry(*parameter)
                .or_insert_with(|| self.model.new_bound(name, e.span, 0));
            e.kind = ExprKind::Bound(bound);
        }
    }

    /// Returns the global variables that `e` reads indirectly, through the operators that it uses. The result is sorted
    /// and has no duplicates.
    fn needed_globals(&self, e: &Expr) -> Vec<VariableId> {
        let mut found: Vec<_> = referenced_operators(e)
            .iter()
            .flat_map(|o| &self.needs[o.index()])
            .copied()
            .collect();
        found.sort_unstable();
        found.dedup();
        found
    }

    fn body<'b>(&mut self, routes: Routes, blocks: impl Iterator<Item = &'b mut Block>) {
        self.routes = routes;
        blocks.for_each(|b| self.section(b));
    }

    /// Rewrites the operator calls in the critical section `block`, so that each call passes the global variables that
    /// its operator reads.
    ///
    /// In PlusCal, an operator sees the values from before the section's assignments. If the section assigns one of
    /// these variables, the variable is therefore read at the very start of the section.
    fn section(&mut self, block: &mut Block) {
        let mut mentioned = HashSet::new();
        block.each_expr(&mut |e| mentioned.extend(self.needed_globals(e)));
        block.each(&mut |b| {
            if let End::Call(callee, ..) = &b.end {
                mentioned.extend(self.entries[callee.index()].globals.keys());
            }
        });
        let is_old = |g: &VariableId| block.any_step(&|step| self.routes.may_change(step, *g));
        let mut old: Vec<_> = mentioned.into_iter().filter(is_old).collect();
        old.sort_unstable();
        let mut bindings = GlobalBindings::new();
        let mut first = Vec::new();
        for global in old {
            self.ensure_read(global, Span::default(), &mut bindings, &mut first);
        }
        self.block(block, bindings);
        block.steps.splice(0..0, first);
    }

    /// Appends a step that reads `global` to `before`, and records the value's name in `bindings`.
    ///
    /// Does nothing if `global` is already in `bindings`. Also does nothing if the current body has no `ref`
    /// parameter through which to read all of `global`.
    fn ensure_read(
        &mut self,
        global: VariableId,
        span: Span,
        bindings: &mut GlobalBindings,
        before: &mut Vec<Step>,
    ) {
        let parameter = self.routes.whole(global);
        let Some(parameter) = parameter.filter(|_| !bindings.contains_key(&global)) else {
            return;
        };

        let name = format!("{}Read", self.model.variable(global).name);
        let bound = self.model.new_bound(name, span, 0);
        bindings.insert(global, bound);
        before.push(Step::Read {
            bound,
            parameter,
            indices: Vec::new(),
            span,
        });
    }

    fn block(&mut self, block: &mut Block, mut bindings: GlobalBindings) {
        self.steps(&mut block.steps, &mut bindings);
        let steps = &mut block.steps;
        match &mut block.end {
            End::Goto(_) | End::Return => {}
            End::Call(callee, arguments, _) => {
                for a in arguments.iter_mut() {
                    if let Argument::Value(e) = a {
                        self.read_and_pass(e, &mut bindings, steps);
                    }
                }
                self.bind_entry_values(*callee, arguments, &mut bindings, steps);
            }
            End::If(c, a, b) => {
                self.read_and_pass(c, &mut bindings, steps);
                self.block(a, bindings.clone());
                self.block(b, bindings);
            }
            End::Either(arms) => arms
                .iter_mut()
                .for_each(|a| self.block(a, bindings.clone())),
        }
    }

    fn steps(&mut self, list: &mut Vec<Step>, bindings: &mut GlobalBindings) {
        let mut all = Vec::with_capacity(list.len());
        for mut step in std::mem::take(list) {
            step.each_expr_mut(&mut |e| self.read_and_pass(e, bindings, &mut all));
            step.inner_mut()
                .into_iter()
                .for_each(|list| self.steps(list, &mut bindings.clone()));
            all.push(step);
        }
        *list = all;
    }

    /// Rewrites each operator call in `e` to take, as extra arguments, the global variables that the operator reads.
    ///
    /// `bindings` maps the global variables that were already read to the temporaries that hold their values. For any
    /// other variable, an IR statement that reads it is appended to `before`, which runs before `e`.
    fn read_and_pass(
        &mut self,
        e: &mut Expr,
        bindings: &mut GlobalBindings,
        before: &mut Vec<Step>,
    ) {
        for global in self.needed_globals(e) {
            self.ensure_read(global, e.span, bindings, before);
        }
        self.pass(e, bindings);
    }

    /// Prepares a call of the procedure `callee` by reading, in the caller, the values that the procedure's variable
    /// initializers need. These are the values of `ref` parameters and of global variables.
    ///
    /// The IR statements that store the values in temporaries are appended to `before`, which runs before the call.
    fn bind_entry_values(
        &mut self,
        callee: ProcedureId,
        arguments: &[Argument],
        bindings: &mut GlobalBindings,
        before: &mut Vec<Step>,
    ) {
        let parameters = self.model.procedures[callee.index()].parameters.clone();
        for (parameter, argument) in parameters.iter().zip(arguments) {
            let Argument::Ref(passed, _, span) = argument else {
                continue;
            };
            if let Some(bound) = self.entries[callee.index()].read.get(parameter).copied() {
                before.push(Step::Read {
                    bound,
                    parameter: *passed,
                    indices: Vec::new(),
                    span: *span,
                });
            }
        }
        let globals: Vec<_> = self.entries[callee.index()]
            .globals
            .clone()
            .into_iter()
            .collect();
        for (global, bound) in globals {
            self.ensure_read(global, Span::default(), bindings, before);
            let value = match bindings.get(&global) {
                Some(read) => self.model.expr(ExprKind::Bound(*read), Span::default()),
                None => {
                    let initializer = self.model.bound(bound).span;
                    self.model.expr(ExprKind::Variable(global), initializer)
                }
            };
            before.push(Step::Let {
                bound,
                value,
                author: false,
            });
        }
    }
}

/// Passes global variables as arguments to the processes that need them to initialize their local variables.
///
/// An archetype that has a process gets one value parameter for each global variable that its initializers read.
///
/// Only the Rust back end needs this, because the constructor of a generated archetype has no access to global
/// variables.
pub(crate) fn pass_initials(model: &mut Model) {
    for p in 0..model.processes.len() {
        let id = model.processes[p].archetype;
        let archetype = id.index();
        let mut values: HashMap<VariableId, VariableId> = HashMap::new();
        for local in model.archetypes[archetype].locals.clone() {
            let mut initial = model.variable(local).initial.clone();
            if let Initial::Value(e) | Initial::Element(e) = &mut initial {
                take_globals(e, model, &mut values);
            }
            model.variables[local.index()].initial = initial;
        }
        let mut values: Vec<_> = values.into_iter().collect();
        values.sort_unstable();
        for (global, parameter) in values {
            model.archetypes[archetype].parameters.push(parameter);
            for instance in p..model.processes.len() {
                if model.processes[instance].archetype == id {
                    let value = model.expr(ExprKind::Variable(global), model.variable(global).span);
                    let process = &mut model.processes[instance];
                    process.arguments.push(Argument::Value(value));
                    process.mappings.push(None);
                }
            }
        }
    }
}

/// Rewrites the initializer `e` to use value parameters in place of global variables. `values` maps each global
/// variable to its parameter. A variable without an entry gets a new parameter.
fn take_globals(e: &mut Expr, model: &mut Model, values: &mut HashMap<VariableId, VariableId>) {
    e.each_child_mut(&mut |child| take_globals(child, model, values));
    let ExprKind::Variable(id) = e.kind else {
        return;
    };
    if model.variable(id).kind == VariableKind::Global {
        let parameter = values.entry(id).or_insert_with(|| {
            let global = model.variable(id).clone();
            let name = Symbol::from(format!("{}Start", global.name));
            model.variables.push(Variable {
                name,
                kind: VariableKind::Value,
                initial: Initial::None,
                ..global
            });
            VariableId(model.variables.len() as u32 - 1)
        });
        e.kind = ExprKind::Variable(*parameter);
    }
}
