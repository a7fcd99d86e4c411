//! The construction of a [`Model`] from the macro-expanded block, and from the core terms of [`modules`].
//!
//! In the result, every name is an id, and each plain process is an archetype that takes the global variables it uses
//! as `ref` parameters. Unless an error is reported, every name is defined and every operator, procedure and archetype
//! receives the right number of arguments. A module's definition is copied into the model on its first use.

mod accepted;
mod definitions;
mod expr;
mod globals;
mod mapping;
mod markers;
mod names;
mod observed;
mod outcomes;
mod overrides;
mod properties;
mod restart;
mod specification;
mod stmt;
mod unknown_property;
mod usage;

use std::collections::{HashMap, HashSet};

use crate::base::diagnostic::{Code, Diagnostic, Diagnostics, count_of};
use crate::base::operators;
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::front::community;
use crate::front::configuration::Configuration;
use crate::front::modules::contexts::{ContextId, Contexts, ROOT};
use crate::front::modules::program::{EntityId, EntityKind, ModuleId, Program};
use crate::front::modules::{self, Input};
use crate::ir::production;
use crate::ir::resolved::{
    Archetype, ArchetypeId, Argument, BoundId, Constant, ConstantId, Expr, ExprKind, Initial,
    Model, OperatorId, Procedure, ProcedureId, Process, Variable, VariableId, VariableKind,
};
use crate::syntax::annotations::keywords::HISTORY;
use crate::syntax::ast::{self, Block, Module, Name, ProcessKind};
use crate::syntax::options::AlgorithmOptions;

pub(crate) use properties::PropertyScope;
pub use stmt::{each_expr, each_inside, inner_mut};

use definitions::Occurrence;
use globals::CapturedVariable;
use mapping::Macros;
use overrides::{EntryId, Overrides};

/// The entity that a local name refers to during name resolution, such as a variable, a bound name or `self`.
#[derive(Clone, Copy, Debug)]
enum ScopeEntry {
    Variable(VariableId),
    Bound(crate::ir::resolved::BoundId),
    /// The identifier of the current process: `self`.
    SelfId,
    /// The symbol `@` in an assignment such as `x[i] := @ + 1`, where it stands for the old value of `x[i]`. The number
    /// is the index of that value in [`ModelBuilder::old_values`].
    Old(usize),
    /// A global variable that a mapping macro reaches through an argument. It is `None` for a `ref` parameter while the
    /// macro's declaration is resolved.
    Shared(Option<VariableId>),
}

/// A model under construction, with the names that are in scope in the block.
struct ModelBuilder<'a, 'd> {
    source: &'a Sources,
    model: Model,
    modules: modules::Resolver<'a>,
    contexts: Contexts,
    constants: HashMap<EntityId, ConstantId>,
    /// The copy of each definition that has been used, by the context of the use and the entry that overrides it.
    operators: HashMap<(Occurrence, Option<EntryId>), OperatorId>,
    /// The operators in the order in which their bodies were copied.
    copy_log: Vec<OperatorId>,
    /// The operators whose bodies may have errors that were discarded. The next use copies each again, to report those.
    stale: HashSet<OperatorId>,
    /// The model's name for each local of the core terms that is in scope, innermost last.
    locals: Vec<(BoundId, BoundId)>,
    /// The span of the last name in the model's `EXTENDS`, after which a suggested fix can add a module.
    last_extended: Option<Span>,
    /// `true` if the block has processes, and therefore has a PlusCal translation.
    has_processes: bool,
    /// The module whose text is being resolved or copied.
    module: ModuleId,
    /// The instances through which `module` is reached.
    context: ContextId,
    /// The parameters of the module instances that contain the definition being resolved, such as `a` in
    /// `I(a) == INSTANCE M`. Each definition of `M` takes them before its own parameters.
    instance_parameters: Vec<BoundId>,
    /// The meaning of `@` in each assignment that is being resolved. For `x[i] := @ + 1`, the entry is `x[i]`.
    old_values: Vec<Expr>,
    /// The targets of the assignments to a part of a `ref` parameter's value, which need a plain variable.
    partial_writes: Vec<(VariableId, Span)>,
    procedures: HashMap<Symbol, ProcedureId>,
    globals: HashMap<Symbol, VariableId>,
    /// The variables that a procedure may use without declaring them: the global variables, and the local variables of
    /// plain PlusCal processes.
    capturable: Vec<CapturedVariable>,
    /// For each procedure, the global and process variables that it uses, as sorted indices into `capturable`. The
    /// procedure receives these variables as hidden parameters.
    captures: Vec<Vec<usize>>,
    scope: Vec<(Symbol, ScopeEntry)>,
    in_mapping: Option<MappingSide>,
    macros: Macros,
    /// `true` while resolving a TLA+ operator definition, as opposed to the statements of the MPCal block.
    in_definition: bool,
    /// `true` while resolving the initializer of a global variable.
    in_global_initial: bool,
    /// The kind of the text that is being resolved, if it is optional.
    optional_text: Option<OptionalText>,
    /// The name in the header of each module that was read for an import.
    library_headers: &'a [Span],
    /// Placeholder variables, by name, through which properties read `pc` and the other names that the TLA+ translation
    /// adds. The map is empty until the properties are resolved.
    observed: HashMap<Symbol, VariableId>,
    /// A placeholder variable that stands for the condition "all processes have terminated". The property `Termination`
    /// resolves to `<>` applied to this variable. It is `None` until the properties are resolved.
    has_ended: Option<VariableId>,
    configuration: &'a Configuration,
    overrides: Overrides<'a>,
    out: &'d mut Diagnostics,
}

/// The block's scope, saved while a module's definition is copied.
struct SavedScope {
    module: ModuleId,
    context: ContextId,
    scope: Vec<(Symbol, ScopeEntry)>,
    in_mapping: Option<MappingSide>,
    in_definition: bool,
}

/// Text that is left out if it has an unknown name. Released models compile without such text, and would get other
/// types and another hash with it, so the names of assumptions and theorems stay unknown there.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OptionalText {
    /// An assumption of an extended module, or of a module that may have further names.
    Assumption,
    /// The right-hand side of an override, for generated code.
    Replacement,
}

/// One of the two bodies of a mapping macro.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MappingSide {
    Read,
    Write,
}

/// Resolves all names in `block`, and returns the resulting model.
///
/// `model_module` is the module that contains the block, and `modules` are its dependencies. `configuration` may
/// override operators. If `properties` is given, the properties to check become part of the model.
pub(crate) fn resolve(
    source: &Sources,
    model_module: &Module,
    modules: &[Module],
    block: &Block,
    configuration: &Configuration,
    properties: Option<&PropertyScope<'_>>,
    out: &mut Diagnostics,
) -> Model {
    let end_is_deadlock = AlgorithmOptions::of(source.model()).no_done_disjunct;
    let input = Input::of_model(source, model_module, modules, block);
    let modules = modules::Resolver::new(input, out);

    let mut cx = ModelBuilder {
        source,
        model: Model {
            name: block.name.text,
            is_fair: block.is_fair(),
            end_is_deadlock,
            ..Model::default()
        },
        module: modules.program.root,
        context: ROOT,
        modules,
        contexts: Contexts::default(),
        constants: HashMap::new(),
        operators: HashMap::new(),
        copy_log: Vec::new(),
        stale: HashSet::new(),
        locals: Vec::new(),
        has_processes: !block.processes.is_empty(),
        last_extended: model_module.extends.last().map(|name| name.span),
        instance_parameters: Vec::new(),
        old_values: Vec::new(),
        partial_writes: Vec::new(),
        procedures: HashMap::new(),
        globals: HashMap::new(),
        capturable: Vec::new(),
        captures: Vec::new(),
        scope: Vec::new(),
        in_mapping: None,
        macros: Macros::default(),
        in_definition: false,
        in_global_initial: false,
        optional_text: None,
        library_headers: &block.linkage.modules,
        observed: HashMap::new(),
        has_ended: None,
        configuration,
        overrides: Overrides::default(),
        out,
    };

    cx.declare_constants();
    cx.find_overrides(properties.is_some());
    cx.block(block);
    cx.assumptions(&block.linkage.late_assumptions);

    cx.replace_used();
    match properties {
        Some(properties) => {
            cx.resolve_properties(properties);
            cx.replace_used();
            cx.check_unused_overrides();
        }
        None => cx.warn_unknown_properties(),
    }

    if let Some(error) = cx.contexts.overflow {
        cx.out.push(error);
    }
    cx.model
}

impl<'a> ModelBuilder<'a, '_> {
    fn program(&self) -> &Program<'a> {
        &self.modules.program
    }

    fn duplicate(&mut self, name: &Name, first: Span) {
        self.out
            .push(modules::defined_twice(name.text, name.span, first));
    }

    /// Adds the constants that the model's module declares or inherits.
    fn declare_constants(&mut self) {
        let program = &self.modules.program;
        let mut ids = HashMap::new();
        for declaration in &program.modules[program.root].declarations {
            let entity = program.entity(*declaration);
            if !matches!(entity.kind, EntityKind::Constant) {
                continue;
            }

            // Several modules may declare a constant. The configuration and the generated code know it only by name.
            let arity = entity.parameters.len();
            let next = ConstantId(self.model.constants.len() as u32);
            let id = *ids.entry((entity.name, arity)).or_insert(next);
            self.constants.insert(*declaration, id);

            if id == next {
                self.model.constants.push(Constant {
                    name: entity.name,
                    arity,
                    span: entity.span,
                    given: None,
                    replaced: None,
                });
            }
        }
    }

    /// Adds the assumptions of the extended modules, and then those of the model's module. The `late` ones are from below
    /// the block of a library, and count as inherited.
    fn assumptions(&mut self, late: &[Span]) {
        let root = self.module;
        let extended = self.program().modules[root].extended.clone();
        for module in extended.into_iter().chain([root]) {
            self.module = module;
            let is_optional = module != root || self.tolerates_unknown_names();
            self.optional_text = is_optional.then_some(OptionalText::Assumption);
            for assumption in self.program().modules[module]
                .unresolved_assumptions
                .clone()
            {
                let before = self.out.len();
                let copied = self.copy_log.len();
                let mut e = self.expr(assumption);
                let is_valid = self.out.len() == before;

                let is_own = module == root && !late.contains(&assumption.span);
                if is_valid && is_own && !self.uses_supplement(&e) {
                    self.model.assumes.push(e);
                } else if is_valid {
                    self.model.extended_assumes.push(e);
                } else if is_optional {
                    // The block does not depend on this assumption, and the checker evaluates it in the translation.
                    self.discard_errors(before, copied);
                    let why = "it uses a name that cannot be resolved";
                    e.kind = ExprKind::Opaque("ASSUME".into(), why);
                    self.model.extended_assumes.push(e);
                }
            }
        }
        self.optional_text = None;
    }

    /// Returns `true` if `assumption` needs a [supplement](community::is_supplement) or an operator of the checker.
    /// It counts as inherited, so that it cannot change the model's types.
    fn uses_supplement(&self, assumption: &Expr) -> bool {
        let mut is_found = false;
        production::walk(&self.model, vec![assumption], &mut |e, pending| {
            is_found |= community::is_supplement(self.source.file(e.span))
                || matches!(e.kind, ExprKind::Builtin(op, _) if op.id == operators::Op::CheckerOnly);
            e.each_child(&mut |child| pending.push(child));
        });
        is_found
    }

    /// Returns `true` if an extended module may define further names: it is missing, or is a supplement, which may lack
    /// parts of its published version.
    fn tolerates_unknown_names(&self) -> bool {
        let modules = &self.program().modules;
        let mut extended = modules[self.module].extended.iter();
        self.missing_module_here().is_some() || extended.any(|id| modules[*id].is_supplement)
    }

    fn block(&mut self, block: &'a Block) {
        self.check_unique(block);
        for variable in &block.variables {
            let id = self.declare_variable(variable, VariableKind::Global);
            self.model.globals.push(id);
            self.globals.insert(variable.name.text, id);
            if HISTORY.above(self.source, variable.name.span).is_some() {
                self.model.history.push(id);
            }
        }
        self.in_global_initial = true;
        for (variable, id) in block.variables.iter().zip(self.model.globals.clone()) {
            self.model.variables[id.index()].initial = self.initial(&variable.initial);
            // Later initializers may refer to this variable.
            self.scope
                .push((variable.name.text, ScopeEntry::Variable(id)));
        }
        self.scope.clear();
        self.in_global_initial = false;
        self.replace_early();
        self.mapping_macros(block);
        for (n, p) in block.procedures.iter().enumerate() {
            self.procedures.insert(p.name.text, ProcedureId(n as u32));
            let parameters = self.parameters(&p.parameters);
            let locals = p
                .variables
                .iter()
                .map(|v| self.declare_variable(v, VariableKind::Local))
                .collect();
            let name = p.name.text;
            let span = p.name.span;
            self.model.procedures.push(Procedure {
                name,
                span,
                parameters,
                locals,
                body: Vec::new(),
            });
        }
        self.collect_capturable(block);
        let hidden: Vec<_> = block
            .procedures
            .iter()
            .map(|_| self.hidden_parameters())
            .collect();
        for (n, p) in block.procedures.iter().enumerate() {
            let parameters = self.model.procedures[n].parameters.clone();
            let locals = self.model.procedures[n].locals.clone();
            let seen: Vec<_> = hidden[n].iter().chain(&parameters).copied().collect();
            self.open(&seen, &locals);
            for (p, id) in p.parameters.iter().zip(&parameters) {
                if let Some(e) = &p.initial {
                    self.model.variables[id.index()].initial = Initial::Value(self.expr(e));
                }
            }
            self.initials(&p.variables, &locals);
            self.model.procedures[n].body = self.stmts(&p.body);
            self.scope.clear();
        }
        self.replace_early();
        for a in &block.archetypes {
            let parameters = self.parameters(&a.parameters);
            let locals: Vec<_> = a
                .variables
                .iter()
                .map(|v| self.declare_variable(v, VariableKind::Local))
                .collect();
            self.open(&parameters, &locals);
            self.initials(&a.variables, &locals);
            let body = self.stmts(&a.body);
            self.scope.clear();
            let name = a.name.text;
            let span = a.name.span;
            self.model.archetypes.push(Archetype {
                name,
                span,
                parameters,
                locals,
                body,
                is_durable: a.is_durable,
            });
        }
        self.propagate_captures(&hidden);
        self.reject_captures();
        let archetypes: HashMap<Symbol, usize> = block
            .archetypes
            .iter()
            .enumerate()
            .map(|(n, a)| (a.name.text, n))
            .collect();
        self.macros.variables = observed::ProcessVariables::of(block);
        for (position, p) in block.processes.iter().enumerate() {
            self.macros.variables.process = position;
            let process = match &p.kind {
                ProcessKind::Instance(i) => self.instance(p, i, &archetypes),
                ProcessKind::Plain(variables, body) => Some(self.plain_process(p, variables, body)),
            };
            self.model.processes.extend(process);
        }
        self.reject_partial_writes();
        self.expand_restarts(block.archetypes.len());
    }

    /// Reports duplicate names among the declarations of each kind, and within each archetype and procedure.
    fn check_unique(&mut self, block: &Block) {
        let kinds: [Vec<&Name>; 5] = [
            block
                .imported_names()
                .chain(block.macros.iter().map(|m| &m.name))
                .collect(),
            block.mapping_macros.iter().map(|m| &m.name).collect(),
            block.archetypes.iter().map(|a| &a.name).collect(),
            block.procedures.iter().map(|p| &p.name).collect(),
            block.variables.iter().map(|v| &v.name).collect(),
        ];
        let bodies = block
            .archetypes
            .iter()
            .map(|a| {
                a.parameters
                    .iter()
                    .map(|p| &p.name)
                    .chain(a.variables.iter().map(|v| &v.name))
                    .collect()
            })
            .chain(block.procedures.iter().map(|p| {
                p.parameters
                    .iter()
                    .map(|p| &p.name)
                    .chain(p.variables.iter().map(|v| &v.name))
                    .collect::<Vec<_>>()
            }));
        for names in kinds.into_iter().chain(bodies) {
            let mut seen: HashMap<&str, Span> = HashMap::new();
            for name in names {
                if let Some(first) = seen.insert(&name.text, name.span) {
                    self.duplicate(name, first);
                }
            }
        }
    }

    fn new_variable(&mut self, name: &Name, kind: VariableKind) -> VariableId {
        self.model.variables.push(Variable {
            name: name.text,
            span: name.span,
            kind,
            initial: Initial::None,
            is_durable: false,
        });
        VariableId(self.model.variables.len() as u32 - 1)
    }

    fn declare_variable(&mut self, variable: &ast::Variable, kind: VariableKind) -> VariableId {
        let id = self.new_variable(&variable.name, kind);
        self.model.variables[id.index()].is_durable = variable.is_durable;
        id
    }

    fn parameters(&mut self, list: &[ast::Parameter]) -> Vec<VariableId> {
        list.iter()
            .map(|p| {
                self.new_variable(
                    &p.name,
                    p.by_ref.map_or(VariableKind::Value, VariableKind::Ref),
                )
            })
            .collect()
    }

    /// Starts the scope of an archetype or procedure, with `self`, its parameters and its local variables.
    fn open(&mut self, parameters: &[VariableId], locals: &[VariableId]) {
        self.scope = vec![(Symbol::from("self"), ScopeEntry::SelfId)];
        for id in parameters.iter().chain(locals) {
            self.scope
                .push((self.model.variable(*id).name, ScopeEntry::Variable(*id)));
        }
    }

    fn initials(&mut self, variables: &[ast::Variable], ids: &[VariableId]) {
        for (variable, id) in variables.iter().zip(ids) {
            self.model.variables[id.index()].initial = self.initial(&variable.initial);
        }
    }

    fn initial(&mut self, initial: &ast::Initial) -> Initial {
        match initial {
            ast::Initial::None => Initial::None,
            ast::Initial::Value(e) => Initial::Value(self.expr(e)),
            ast::Initial::Element(e) => Initial::Element(self.expr(e)),
        }
    }

    fn instance(
        &mut self,
        p: &ast::Process,
        i: &ast::Instance,
        known: &HashMap<Symbol, usize>,
    ) -> Option<Process> {
        let selves = self.initial(&p.selves);
        let Some(&n) = known.get(&i.archetype.text) else {
            let name = &i.archetype;
            self.out.push(
                Diagnostic::error(
                    Code::UnknownArchetype,
                    name.span,
                    format!("there is no archetype `{}`", name.text),
                )
                .suggest(&name.text, known.keys().map(|k| &**k)),
            );
            return None;
        };
        let parameters = self.model.archetypes[n].parameters.clone();
        if parameters.len() != i.arguments.len() {
            let takes = parameters.len();
            let gets = i.arguments.len();
            let message = format!(
                "archetype `{}` expects {}, found {gets}",
                i.archetype.text,
                count_of(takes, "argument")
            );
            let at = self.model.archetypes[n].span;
            self.out.push(
                Diagnostic::error(Code::Arity, i.archetype.span, message).and(at, "defined here"),
            );
            return None;
        }
        // An argument may read global variables. `argument` looks up the variable of a `ref` separately.
        self.scope = vec![(Symbol::from("self"), ScopeEntry::SelfId)];
        self.scope.extend(
            self.globals
                .iter()
                .map(|(n, id)| (*n, ScopeEntry::Variable(*id))),
        );
        // Inside the arguments, the name of the process denotes its identifier.
        self.scope.push((p.name.text, ScopeEntry::SelfId));
        let arguments: Vec<_> = i.arguments.iter().map(|a| self.argument(a)).collect();
        self.scope.clear();
        let mut mappings = vec![None; arguments.len()];
        for mapping in &i.mappings {
            self.mapping(i, mapping, &parameters, &mut mappings);
        }
        self.warn_ambiguous_mappings(i, &parameters, &mappings);
        Some(Process {
            name: p.name.text,
            span: p.span,
            fairness: p.fairness,
            selves,
            archetype: ArchetypeId(n as u32),
            arguments,
            mappings,
        })
    }

    /// Resolves a plain PlusCal process, which has its own body instead of instantiating an archetype. The body becomes
    /// a generated archetype, with one `ref` parameter for each global variable that the body uses.
    fn plain_process(
        &mut self,
        p: &ast::Process,
        variables: &[ast::Variable],
        body: &[ast::Stmt],
    ) -> Process {
        let selves = self.initial(&p.selves);
        let locals: Vec<_> = variables
            .iter()
            .map(|v| self.declare_variable(v, VariableKind::Local))
            .collect();
        let globals = self.model.globals.clone();
        self.open(&globals, &locals);
        self.initials(variables, &locals);
        let parameters = self.hidden_parameters();
        // The process accesses its own variables directly, so only the hidden parameters for globals are in scope.
        self.open(&parameters[..globals.len()], &locals);
        let mut body = self.stmts(body);
        let captures = self.process_captures(&mut body, &parameters, &locals, p.name.span);
        self.extend_calls(&mut body, &captures);
        self.scope.clear();
        self.replace_early();
        let used = self.captured_by(&body, &[], &parameters[..globals.len()], true);
        let (parameters, arguments): (Vec<_>, Vec<_>) = used
            .into_iter()
            .map(|n| (parameters[n], Argument::Ref(globals[n], 0, Span::default())))
            .unzip();
        let name = p.name.text;
        let span = p.name.span;
        self.model.archetypes.push(Archetype {
            name,
            span,
            parameters,
            locals,
            body,
            is_durable: false,
        });
        Process {
            name,
            span: p.span,
            fairness: p.fairness,
            selves,
            archetype: ArchetypeId(self.model.archetypes.len() as u32 - 1),
            mappings: vec![None; arguments.len()],
            arguments,
        }
    }

    /// Resolves an argument of an instance or call. A `ref` must name a global variable, a parameter or a local
    /// variable.
    fn argument(&mut self, argument: &ast::Argument) -> Argument {
        match argument {
            ast::Argument::Value(e) => Argument::Value(self.expr(e)),
            ast::Argument::Ref(name, indices) => {
                let found = match self.lookup(&name.text) {
                    Some(ScopeEntry::Variable(id)) => Some(id),
                    _ => self.globals.get(&name.text).copied(),
                };
                match found {
                    Some(id) => Argument::Ref(id, *indices, name.span),
                    None => {
                        let known = self.variable_names();
                        let message = format!("there is no variable `{}`", name.text);
                        self.out.push(
                            Diagnostic::error(Code::UnknownName, name.span, message)
                                .suggest_first(&name.text, known.iter().map(|n| &**n)),
                        );
                        let kind = crate::ir::resolved::ExprKind::DefaultInit;
                        Argument::Value(self.model.expr(kind, name.span))
                    }
                }
            }
        }
    }

    /// Returns the names that an expression may use here, innermost scope first, as candidates for a spelling
    /// suggestion.
    fn known_names(&self) -> Vec<Symbol> {
        let mut items: Vec<Symbol> = self.item_names();
        items.sort();
        let scope = self.scope.iter().rev().map(|(n, _)| *n);
        let operators = operators::OPERATORS.iter().map(|o| Symbol::from(o.name));
        scope.chain(items).chain(operators).collect()
    }

    /// Returns the names of the variables and parameters in scope, innermost first, followed by the global variables.
    fn variable_names(&self) -> Vec<Symbol> {
        let local = self
            .scope
            .iter()
            .rev()
            .filter(|(_, e)| matches!(e, ScopeEntry::Variable(_)))
            .map(|(n, _)| *n);
        let mut globals: Vec<Symbol> = self.globals.keys().copied().collect();
        globals.sort();
        local.chain(globals).collect()
    }
}

/// Returns the name of the variable that `argument` passes, or `None` if the argument is not a plain name.
fn passed(argument: &ast::Argument) -> Option<Symbol> {
    match argument {
        ast::Argument::Ref(name, _) => Some(name.text),
        ast::Argument::Value(ast::Expr {
            kind: ast::ExprKind::Name(name),
            ..
        }) => Some(*name),
        ast::Argument::Value(_) => None,
    }
}
