//! The [`Marks`] of a specification with an MPCal model, with which a translation has the verdicts of the model's nodes.
//!
//! A translation starts with the author's `define` sections. From `Init` on, each definition is either code that a node
//! runs, or bookkeeping that selects processes by their ids, such as the crash step.

use mpcal_eval::spec::{Builtin, Definition, Location, Spec, Term, TermKind};
use mpcal_eval::{Difference, Marks};

use super::load::Files;
use super::overrides::Overrides;
use crate::base::operators::{self, Op};
use crate::base::source::{Source, Sources, Span};
use crate::front::community;
use crate::front::modules::program::{EntityId, EntityKind, Program};
use crate::ir::evaluation::{is_streamed, SetLoop, Target};
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition, Variable};
use crate::ir::terms::loop_operands;
use crate::ir::translated::TranslatedItem;
use crate::syntax::region;

/// Returns `true` if a user's copy of this module has definitions that a node can run, whereas TLC uses Java.
pub(super) fn runs_copy(module: &str) -> bool {
    // The published `TLCExt` has only placeholders.
    module != "TLCExt" && community::module(module).is_some()
}

/// Returns the marks that the rules of [`evaluation`](crate::ir::evaluation) give to the definitions of `program`.
pub(super) fn of_definitions(program: &Program<'_>, overrides: &Overrides) -> Marks {
    let defined = program.entities.iter().filter_map(|entity| {
        let EntityKind::Defined(definition) = &entity.kind else {
            return None;
        };
        Some(definition)
    });
    let substitutions = program.instances.iter().flat_map(|one| &one.substitutions);

    let mut marks = Marks::default();
    for definition in defined.chain(substitutions.map(|(_, value)| value)) {
        let mut scope = Scope {
            program,
            overrides,
            locals: Vec::new(),
            parameters: Vec::new(),
        };
        scope.mark_definition(&definition.parameters, &definition.body, &mut marks);
    }
    marks
}

/// The names that a part of a top-level definition can use. Ids are unique, so no name has to leave the scope.
///
/// A node runs the specialized model, in which a recursive `LET` and the operators around it are at the top level.
struct Scope<'p> {
    program: &'p Program<'p>,
    overrides: &'p Overrides,
    locals: Vec<&'p LetDefinition>,
    parameters: Vec<BoundId>,
}

impl<'p> Scope<'p> {
    fn mark_definition(&mut self, parameters: &[BoundId], body: &'p Expr, marks: &mut Marks) {
        self.parameters.extend(parameters);
        if let Some(found) = SetLoop::of(parameters, body, &|e| self.target(e)) {
            marks.loop_operands.extend(loop_operands(&found));
        }
        self.mark(body, marks);
    }

    fn mark(&mut self, e: &'p Expr, marks: &mut Marks) {
        if is_streamed(e) {
            let Span { start, end } = e.span;
            marks.streamed.push(Location { start, end });
        }

        let ExprKind::Let(locals, body) = &e.kind else {
            return e.each_child(&mut |child| self.mark(child, marks));
        };
        self.locals.extend(locals);
        for local in locals {
            self.mark_definition(&local.parameters, &local.body, marks);
        }
        self.mark(body, marks);
    }

    fn target(&self, e: &Expr) -> Option<Target<'p>> {
        match e.kind {
            ExprKind::Call(id, ref arguments) => self.entity(id, !arguments.is_empty()),
            ExprKind::CallBound(id, _) if self.parameters.contains(&id) => Some(Target::Unknown),
            ExprKind::Bound(id) | ExprKind::CallBound(id, _) => {
                let local = self.locals.iter().find(|local| local.bound == id)?;
                Some(Target::Defined(&local.parameters, &local.body))
            }
            _ => None,
        }
    }

    fn entity(&self, id: EntityId, has_arguments: bool) -> Option<Target<'p>> {
        let program = self.program;
        if program.is_declaration(id) {
            // An instance substitutes an operator for any constant that the root module lacks.
            let is_root = program.lookup(program.root, &program.entity(id).name) == Some(id);
            return has_arguments.then_some(if is_root {
                Target::Program
            } else {
                Target::Unknown
            });
        }

        let entity = program.original(self.overrides.replacement(program, id).unwrap_or(id));
        if let EntityKind::Defined(definition) = &entity.kind {
            return Some(Target::Defined(&definition.parameters, &definition.body));
        }
        let row = operators::named(&entity.name).filter(|row| row.id != Op::User);
        Some(row.map_or(Target::Unknown, |row| Target::Builtin(row.id)))
    }
}

/// Adds `marks` to `spec`, with those for the translations of the MPCal models among `files`, which have
/// `added_variables` for their environment.
pub(super) fn add(
    mut marks: Marks,
    spec: &mut Spec,
    files: &Files,
    sources: &Sources,
    added_variables: &[Variable],
) {
    for file in files.by_name.values() {
        if let Some(generated) = file
            .model
            .and_then(|start| generated_part(sources.file(start)))
        {
            mark_translation(spec, generated, &file.items, &mut marks);
        }
    }

    let is_added = |at: usize| {
        added_variables
            .iter()
            .any(|added| *added.name == *spec.variables[at])
    };
    for definition in &mut spec.definitions {
        mark_lookups(&definition.body, &is_added, &mut marks);
        report_java_override(definition, sources);
    }
    marks.attach(spec);
}

/// Returns the part of the translation in `file` that starts with `Init`.
fn generated_part(file: &Source) -> Option<Span> {
    let bytes = region::find_region(file, region::TLA)?;
    let init = file.text[bytes.clone()].rfind("\nInit ==")?;
    Some(file.span(bytes.start + init..bytes.end))
}

/// Returns the name of a definition without the prefix of its instance.
fn written_name(definition: &Definition) -> &str {
    definition.name.rsplit('!').next().unwrap_or_default()
}

fn mark_translation(spec: &Spec, generated: Span, items: &[TranslatedItem], marks: &mut Marks) {
    let is_generated = |definition: &&Definition| {
        (generated.start..generated.end).contains(&definition.body.location.start)
    };
    let is_code = |definition: &&Definition| {
        items
            .iter()
            .any(|item| *item.translated == *written_name(definition))
    };
    let (code, others): (Vec<_>, Vec<_>) = spec
        .definitions
        .iter()
        .filter(is_generated)
        .partition(is_code);
    marks
        .strict
        .extend(code.iter().map(|action| action.body.location));

    for definition in others {
        let body = &definition.body;
        match written_name(definition) {
            "Init" => {
                marks.strict.push(body.location);
                marks.id_tests.extend(first_labels(body));
            }
            // The only action of a uniprocess algorithm without `pc` has this name.
            "Next" if code.is_empty() => marks.strict.push(body.location),
            _ => marks.id_tests.push(body.location),
        }
    }
}

/// Marks the searches of added variables, such as the set of restarted processes, which hold ids of all kinds.
fn mark_lookups(term: &Term, is_added: &dyn Fn(usize) -> bool, marks: &mut Marks) {
    if let TermKind::Builtin(Builtin::In | Builtin::NotIn, operands) = &term.kind {
        let set = match &operands[1].kind {
            TermKind::Builtin(Builtin::Prime, primed) => &primed[0].kind,
            unprimed => unprimed,
        };
        if matches!(set, TermKind::Variable(at) if is_added(*at)) {
            marks.id_tests.push(term.location);
        }
    }
    term.each_child(|child| mark_lookups(child, is_added, marks));
}

/// Returns the `CASE` with which the last conjunct of `Init` selects the first label of each process.
fn first_labels(init: &Term) -> Option<Location> {
    match &init.kind {
        TermKind::Builtin(Builtin::And | Builtin::Equal, operands) => {
            first_labels(operands.last()?)
        }
        TermKind::Function(_, body) if matches!(body.kind, TermKind::Case(..)) => {
            Some(body.location)
        }
        _ => None,
    }
}

/// Makes a definition in a user's copy of a community module warn if TLC's Java implementation differs from it.
fn report_java_override(definition: &mut Definition, sources: &Sources) {
    let Location { start, end } = definition.body.location;
    let file = sources.file(Span { start, end });
    let module = file.file_name().trim_end_matches(".tla");

    if community::is_overridden(module, written_name(definition)) {
        let warning = Builtin::WithDifference(Difference::JavaOverride);
        definition.body.kind = TermKind::Builtin(warning, vec![definition.body.clone()]);
    }
}
