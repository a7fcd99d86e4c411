//! [`SectionCode`], the compiled expressions of a model's critical sections, initializers and assumptions.

use std::sync::OnceLock;

use foldhash::HashMap;
use mpcal_compiler::base::source::Span;
use mpcal_compiler::ir::history::HistorySlice;
use mpcal_compiler::ir::normal::Step;
use mpcal_compiler::ir::resolved::{Argument, Expr, ExprKind, Initial, MappingMacro};
use mpcal_compiler::ir::standard::Kind;
use mpcal_eval::embedded::{Builder, Expressions, Settings};

use super::inputs::{Input, Inputs};
use super::program::Program;
use crate::interpreter::lowering::lower::{Lowering, Target};
use crate::interpreter::validation::direct::{ConstantOperators, Indexes};
use crate::interpreter::validation::pruning::ArmAccesses;
use crate::terms::term;

/// The compiled form of every expression that a process evaluates.
#[derive(Debug)]
pub(crate) struct SectionCode {
    pub(crate) expressions: Expressions,
    pub(crate) constant_operators: ConstantOperators,
    pub(crate) indexes: Indexes,
    /// The table for matching logged steps, once it is needed.
    pub(crate) arm_accesses: OnceLock<ArmAccesses>,
    /// The steps and parameters that nodes lack, once they are needed.
    pub(crate) history: OnceLock<HistorySlice>,
    /// The entry of each outermost expression, by the expression's address in the program.
    entries: HashMap<usize, Entry>,
}

/// One compiled expression.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The expression's index in [`SectionCode::expressions`].
    pub(crate) index: usize,
    /// The values that must be bound before each evaluation.
    pub(crate) inputs: Box<[Input]>,
}

fn address(e: &Expr) -> usize {
    std::ptr::from_ref(e).addr()
}

impl Program {
    /// Returns the outermost expressions of the statements and initializers, each with `true` if it is a guard.
    pub(crate) fn process_expressions(&self) -> Vec<(&Expr, bool)> {
        let mut all = Vec::new();
        let mut guards = Vec::new();
        let mut add_guard = |step: &Step| {
            guards.extend(if let Step::Await(e) = step {
                Some(address(e))
            } else {
                None
            })
        };
        for section in self
            .normal
            .archetypes
            .iter()
            .chain(&self.normal.procedures)
            .flat_map(|body| &body.sections)
        {
            section.block.each_expr(&mut |e| all.push(e));
            section.block.each_step(&mut add_guard);
        }
        for step in self
            .normal
            .mapping_macros
            .iter()
            .flat_map(|body| body.steps())
        {
            step.each(&mut |step| step.each_expr(&mut |e| all.push(e)));
            step.each(&mut add_guard);
        }
        let initials = self
            .model
            .variables
            .iter()
            .map(|variable| &variable.initial);
        for initial in initials.chain(self.model.processes.iter().map(|process| &process.selves)) {
            all.extend(if let Initial::Value(e) | Initial::Element(e) = initial {
                Some(e)
            } else {
                None
            });
        }
        for argument in self
            .model
            .processes
            .iter()
            .flat_map(|process| &process.arguments)
        {
            all.extend(if let Argument::Value(e) = argument {
                Some(e)
            } else {
                None
            });
        }
        guards.sort_unstable();
        all.into_iter()
            .map(|e| (e, guards.binary_search(&address(e)).is_ok()))
            .collect()
    }
}

impl SectionCode {
    /// Compiles the expressions of `program`, whose model must not change afterwards.
    pub(crate) fn new(program: &Program) -> Self {
        let model = &program.model;
        let mut roots = program.process_expressions();
        // An inbox pattern evaluates the fixed components of an index by themselves.
        let is_link = |mapping: &MappingMacro| matches!(mapping.kind(), Some(Kind::Link(_)));
        if model.mapping_macros.iter().any(is_link) {
            let components = roots.iter().flat_map(|(e, _)| match &e.kind {
                ExprKind::Tuple(components) => &components[..],
                _ => &[],
            });
            let components: Vec<_> = components.map(|e| (e, false)).collect();
            roots.extend(components);
        }
        roots.extend(
            model
                .assumes
                .iter()
                .chain(&model.extended_assumes)
                .map(|assumption| (assumption, false)),
        );
        let inputs = Inputs::new(model, Input::of);
        let mut lowering = Lowering::new(program, &inputs, Target::Section);
        let terms: Vec<_> = roots.iter().map(|(e, _)| lowering.expr(e)).collect();
        let constants: Vec<_> = (0..model.constants.len())
            .map(|at| term(lowering.constant(at), Span::default()))
            .collect();
        let spec = lowering.finish();

        let mut settings = Settings::default();
        // TLC's laziness would hide a failure that stops a node.
        (settings.is_strict, settings.is_watching) = (true, program.watch.is_some());
        let mut builder = Builder::new(&spec, settings);
        let mut entries = HashMap::default();
        for ((e, is_guard), term) in roots.into_iter().zip(&terms) {
            let index = if is_guard {
                builder.guard(term)
            } else {
                builder.expression(term)
            };
            entries.insert(
                address(e),
                Entry {
                    index,
                    inputs: inputs.of(e).into_iter().collect(),
                },
            );
        }
        let constants: Vec<_> = constants
            .iter()
            .map(|constant| builder.expression(constant))
            .collect();
        let expressions = builder.finish(&[]);
        // TLC builds every constant, so a difference in one counts even if nothing uses it.
        constants
            .into_iter()
            .for_each(|constant| drop(expressions.session().evaluate(constant)));
        Self {
            expressions,
            constant_operators: ConstantOperators::new(model, &inputs),
            indexes: Indexes::default(),
            arm_accesses: OnceLock::new(),
            history: OnceLock::new(),
            entries,
        }
    }

    /// Returns the compiled form of an outermost expression of the program.
    #[inline]
    pub(crate) fn entry(&self, e: &Expr) -> &Entry {
        &self.entries[&address(e)]
    }
}
