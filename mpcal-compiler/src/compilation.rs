//! The compiler driver: [`Compilation`], which defines the order of the passes and memoizes their results.
//!
//! The driver is query-based. Each result is computed on first request and cached together with its diagnostics. A
//! model with errors still answers the queries that do not depend on the invalid parts. The comment before each pass
//! states the invariant that the pass establishes.
//!
//! As an example of the passes, follow an archetype's parameter `ref network[_]`, mapped by the macro `Inbox`:
//!
//! 1. `syntax::block` parses the parameter with its number of `[_]`, `front::resolve` makes it a variable of kind
//!    `Ref(1)`, and `front::check::ref_mismatch` checks the indices of each use.
//! 2. `middle::normalize` turns each assignment to the parameter into a write step, and each use in an expression into
//!    a preceding read step.
//! 3. For PlusCal, `back::pluscal::lower` replaces these steps with the macro's body.
//! 4. For Rust, `middle::infer::generate` infers the index, read and write types. `back::rust::parameters` emits a
//!    field whose resource must implement the marker trait `Inbox`, and `back::rust::steps` emits calls such as
//!    `self.network.read(section, &self.id)?`.

mod assumptions;
mod contracts;
mod crash_assumptions;
mod environment;
mod inputs;
mod instants;
mod meaning;
mod nodes;
mod parsing;
mod scenario;
mod specialization;
mod translation;
mod view;

use std::collections::HashMap;
use std::sync::OnceLock;

use self::parsing::parse;
use crate::back::pluscal;
use crate::back::rust::RustAttributes;
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics, Severity};
use crate::base::source::{MappedText, Source, Sources, Span};
use crate::base::stack::with_stack;
use crate::base::symbol::Symbol;
use crate::front::check::Rules;
use crate::front::configuration::Configuration;
use crate::front::imports::{self, Libraries};
use crate::front::load::{Loader, ModuleReader};
use crate::front::root::Wrappers;
use crate::ir::normal::{Normal, ReadWriteSet};
use crate::ir::origins::Origins;
use crate::ir::resolved::{Model, Role};
use crate::ir::translated::TranslatedItem;
use crate::ir::trees::{CheckableModel, Trees};
use crate::middle::infer::TypedModel;
use crate::middle::specialize;
use crate::syntax::File;
use crate::syntax::ast::{Block, Module};
use crate::syntax::options::AlgorithmOptions as PlusCalOptions;
use crate::syntax::region;

/// The options of a [`Compilation`].
///
/// # Examples
///
/// ```
/// use mpcal_compiler::{Compilation, Options, Source};
///
/// // Adding a number to a Boolean always fails at run time. Make that warning an error.
/// let options = Options { deny: vec!["always-fails".to_owned()], ..Options::default() };
/// let source = Source::new("m.tla", "--mpcal M { variables n = 0; { add: n := n + TRUE; } }");
/// let compilation = Compilation::new(source, &|_| None, options);
/// let _ = compilation.rust();
/// assert!(compilation.has_errors());
/// ```
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The TLC configuration (`.cfg`), which gives the values of constants and the properties to check.
    pub configuration: Option<Source>,
    /// The optional static checks to run.
    pub rules: Rules,
    /// The names of the invariants that generated code asserts at run time. A single process must be able to evaluate
    /// each of them from its own variables.
    pub invariants: Vec<String>,
    /// `true` to include the TLC configuration's operator overrides (`C <- Op`) in the generated code. The generated
    /// code then needs nothing from the program: `Constants::checked` has no arguments, and opaque types are `Bytes`.
    pub closed: bool,
    /// `true` to accept a wrapper module as the input file, instead of the model itself. A wrapper extends or
    /// instantiates the model's module, as TLC's usual `MC.tla` does.
    pub may_extend: bool,
    /// `true` to skip type inference and give every expression the dynamic type `Value`.
    pub untyped: bool,
    /// `true` to disable the optimizations of the generated Rust.
    pub unoptimized: bool,
    /// The codes of the warnings to treat as errors.
    pub deny: Vec<String>,
    /// `true` to run all passes on the calling thread instead of on a thread with a larger stack.
    ///
    /// A procedural macro needs this, because its tokens cannot be used on another thread.
    pub on_this_thread: bool,
}

/// The compilation of one model, whose results are computed on demand and cached.
///
/// The model is the file's MPCal block or, if it has none, its PlusCal algorithm in either syntax.
///
/// Creating a `Compilation` parses the model and the modules that it needs. Every other pass runs when a method first
/// needs its result. A method that returns an `Option` returns `None` if errors prevent the result.
/// [`diagnostics`](Self::diagnostics) lists the errors and warnings of the passes that have run so far.
///
/// Unless [`Options::on_this_thread`] is set, the passes run on a separate thread with a large stack, and the calling
/// thread waits for them.
///
/// # Examples
///
/// ```
/// use mpcal_compiler::{Compilation, Options, Source};
///
/// let source = Source::new("m.tla", "--mpcal M { variables n = 0; { add: n := m + 1; } }");
/// let compilation = Compilation::new(source, &|_| None, Options::default());
/// assert!(compilation.rust().is_none());
/// assert_eq!(compilation.diagnostics()[0].code.name(), "unknown-name");
/// ```
#[derive(Debug)]
pub struct Compilation {
    options: Options,
    /// `true` if the Rust module has a deployment even if the model does not imply one.
    deployment: bool,
    rust_attributes: RustAttributes,
    scenario: crate::ir::scenario::Scenario,
    inputs: inputs::Inputs,
    sources: Sources,
    parsed: QueryResult<ParsedModel>,
    resolved: OnceLock<QueryResult<ResolvedModel>>,
    normal: OnceLock<QueryResult<Trees>>,
    environment: environment::EnvironmentQueries,
    specialized: OnceLock<QueryResult<Trees>>,
    typed: OnceLock<QueryResult<TypedModel>>,
    declared_types: OnceLock<HashMap<Span, DeclaredType>>,
    translation: OnceLock<QueryResult<String>>,
    rewritten: OnceLock<QueryResult<String>>,
    tla: OnceLock<QueryResult<MappedText>>,
    rewritten_tla: OnceLock<QueryResult<String>>,
    separation_check: OnceLock<QueryResult<()>>,
    node_check: OnceLock<QueryResult<()>>,
    contract_check: OnceLock<QueryResult<()>>,
    filter_check: OnceLock<QueryResult<()>>,
    instant_check: OnceLock<QueryResult<()>>,
    reply_check: OnceLock<QueryResult<Vec<String>>>,
    origins: OnceLock<QueryResult<Origins>>,
    renamings: OnceLock<QueryResult<Vec<TranslatedItem>>>,
    checkable: OnceLock<QueryResult<CheckableModel>>,
    rust: OnceLock<QueryResult<crate::back::rust::Module>>,
}

/// The cached outcome of a compiler stage that runs on demand: its output, if it produced any, and the diagnostics that
/// it reported.
#[derive(Debug)]
struct QueryResult<T> {
    value: Option<T>,
    diagnostics: Diagnostics,
}

impl<T> QueryResult<T> {
    fn compute(find: impl FnOnce(&mut Diagnostics) -> Option<T>) -> Self {
        let mut diagnostics = Diagnostics::default();
        Self {
            value: find(&mut diagnostics),
            diagnostics,
        }
    }

    /// Returns the value, or `None` if computing it reported an error.
    fn ok(&self) -> Option<&T> {
        self.value
            .as_ref()
            .filter(|_| !self.diagnostics.has_errors())
    }
}

/// The syntax trees of a model, its dependencies and its configuration.
#[derive(Debug)]
pub struct ParsedModel {
    pub module: Module,
    /// The block as it is written.
    pub block: Option<Block>,
    /// The block with the items of its libraries.
    linked: Option<Block>,
    pub libraries: Libraries,
    /// One generated block of declarations for each `seam` that the MPCal block declares. A seam is an interface
    /// between two models: one model assumes the behaviour that the other guarantees.
    seams: Vec<Block>,
    pub modules: Vec<Module>,
    configuration: Configuration,
}

/// A model after name resolution, together with its macro-expanded syntax tree.
#[derive(Debug)]
struct ResolvedModel {
    file: File,
    model: Model,
    /// These errors do not stop the later passes, which may have a more specific one for the same comment.
    ignored_annotations: Diagnostics,
}

/// The inferred type of a declaration, in two notations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclaredType {
    /// The type in the notation of Apalache's type system 1.2.
    pub apalache: String,
    /// The type as it appears in the generated Rust.
    pub rust: String,
}

impl Compilation {
    /// Parses the model in `source`, and calls `loader` to obtain the modules that it needs.
    #[must_use]
    pub fn new(source: Source, loader: &Loader<'_>, options: Options) -> Self {
        Self::with_reader(
            source,
            &|name| Ok(loader(name).map(|(path, text)| Source::new(path, text))),
            options,
        )
    }

    /// Parses the model in `source` like [`new`](Self::new), with a `loader` that can report unreadable files.
    #[must_use]
    pub fn with_reader(source: Source, loader: &ModuleReader<'_>, options: Options) -> Self {
        Self::create(source, loader, options, false)
    }

    /// Parses the model in `source`. With `is_pruned`, its wrapper modules contribute only to the constants.
    fn create(
        source: Source,
        loader: &ModuleReader<'_>,
        options: Options,
        is_pruned: bool,
    ) -> Self {
        let inputs = inputs::Inputs::new(source.clone());
        let loader: &ModuleReader<'_> = &|name| inputs.read(name, loader);

        let (source, files) = match options.may_extend {
            true => on_stack(&options, || crate::front::root::find_model(source, loader)),
            false => (source, Vec::new()),
        };
        let mut sources = Sources::new(source);
        let parsed = on_stack(&options, || {
            parse(
                &mut sources,
                Wrappers { files, is_pruned },
                loader,
                options.configuration.as_ref(),
            )
        });
        Self {
            options,
            inputs,
            sources,
            parsed,
            resolved: OnceLock::new(),
            normal: OnceLock::new(),
            environment: Default::default(),
            specialized: OnceLock::new(),
            typed: OnceLock::new(),
            declared_types: OnceLock::new(),
            translation: OnceLock::new(),
            rewritten: OnceLock::new(),
            tla: OnceLock::new(),
            rewritten_tla: OnceLock::new(),
            separation_check: OnceLock::new(),
            node_check: OnceLock::new(),
            contract_check: OnceLock::new(),
            filter_check: OnceLock::new(),
            instant_check: OnceLock::new(),
            reply_check: OnceLock::new(),
            origins: OnceLock::new(),
            renamings: OnceLock::new(),
            checkable: OnceLock::new(),
            rust: OnceLock::new(),
            deployment: false,
            rust_attributes: RustAttributes::default(),
            scenario: Default::default(),
        }
    }

    /// Returns the source files that were read: the model, its modules and its configuration.
    #[must_use]
    pub fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Returns the diagnostics of the passes that have run so far, sorted by source location.
    ///
    /// Warnings listed in [`Options::deny`] are returned as errors.
    #[must_use]
    pub fn diagnostics(&self) -> Vec<Diagnostic> {
        let mut all = Diagnostics::default();
        let results = [
            Some(&self.parsed.diagnostics),
            self.resolved.get().map(|a| &a.diagnostics),
            self.resolved
                .get()
                .and_then(|a| Some(&a.value.as_ref()?.ignored_annotations)),
            self.normal.get().map(|a| &a.diagnostics),
            self.specialized.get().map(|a| &a.diagnostics),
            self.typed.get().map(|a| &a.diagnostics),
            self.translation.get().map(|a| &a.diagnostics),
            self.rewritten.get().map(|a| &a.diagnostics),
            self.tla.get().map(|a| &a.diagnostics),
            self.rewritten_tla.get().map(|a| &a.diagnostics),
            self.separation_check.get().map(|a| &a.diagnostics),
            self.node_check.get().map(|a| &a.diagnostics),
            self.contract_check.get().map(|a| &a.diagnostics),
            self.filter_check.get().map(|a| &a.diagnostics),
            self.instant_check.get().map(|a| &a.diagnostics),
            self.reply_check.get().map(|a| &a.diagnostics),
            self.origins.get().map(|a| &a.diagnostics),
            self.renamings.get().map(|a| &a.diagnostics),
            self.checkable.get().map(|a| &a.diagnostics),
            self.rust.get().map(|a| &a.diagnostics),
        ];
        results
            .into_iter()
            .flatten()
            .flat_map(Diagnostics::iter)
            .cloned()
            .for_each(|d| all.push(d));
        all.remove_superseded(&[
            Code::IgnoredAnnotation,
            Code::RenamedName,
            Code::UnknownProperty,
        ]);
        let mut all = all.sorted();
        if self.tla_is_replaced() {
            all.retain(|d| d.code != Code::StaleTranslation);
        }
        for d in all
            .iter_mut()
            .filter(|d| d.code.is_among(&self.options.deny))
        {
            d.severity = Severity::Error;
        }
        all
    }

    /// Renders the diagnostics reported so far as text, with terminal colors if `styled` is `true`.
    #[must_use]
    pub fn report(&self, styled: bool) -> String {
        crate::base::render::render(&self.sources, &self.diagnostics(), styled)
    }

    /// Returns `true` if any diagnostic reported so far is an error.
    #[must_use]
    pub fn has_errors(&self) -> bool {
        self.diagnostics()
            .iter()
            .any(|d| d.severity == Severity::Error)
    }

    /// Returns `true` if the model's file marks a region for the generated PlusCal. One marker is enough: either
    /// `BEGIN PLUSCAL TRANSLATION` or `END PLUSCAL TRANSLATION`.
    #[must_use]
    pub fn has_markers(&self) -> bool {
        region::has_markers(self.sources.model(), region::PLUSCAL)
    }

    /// Returns the parsed TLC configuration, which is empty if none was given.
    #[must_use]
    pub fn configuration(&self) -> Option<&Configuration> {
        self.parsed.value.as_ref().map(|p| &p.configuration)
    }

    /// Returns the syntax trees, which cover as much of the text as could be parsed.
    #[must_use]
    pub fn parsed(&self) -> Option<&ParsedModel> {
        self.parsed.value.as_ref()
    }

    /// Returns the model after name resolution, even if resolution or the static checks reported errors.
    #[must_use]
    pub fn model(&self) -> Option<&Model> {
        self.resolved().value.as_ref().map(|r| &r.model)
    }

    /// Returns the model in normal form: critical sections without loops, and expressions without reads of `ref`
    /// parameters.
    #[must_use]
    pub fn normal(&self) -> Option<&Trees> {
        let find = |out: &mut Diagnostics| {
            let resolved = self.resolved().ok()?;
            let mut model = resolved.model.clone();
            let normal = crate::middle::normalize::normalize(&mut model, out);
            crate::front::check::check_history(&model, &normal, out);
            crate::front::check::check_effects(&model, &normal, out);
            crate::front::check::warn_computed_inboxes(&model, &normal, out);
            crate::front::check::check_requests(&self.sources, &model, &normal, out);
            crate::front::check::check_open_sets(&model, &normal, self.configuration()?, out);
            crate::front::check::warn_unchecked_members(&self.sources, &model, &normal, out);
            crate::front::check::warn_non_monotonic_uses(&model, &normal, out);
            self.check_crashes(&model, &normal, out);
            crate::front::check::warn_unbounded_sets(&model, &normal, out);
            crate::front::check::warn_split_variables(
                &model,
                &normal,
                &|mapping| {
                    crate::middle::annotations::resource::find(&self.sources, mapping).is_some()
                },
                out,
            );
            crate::front::check::warn_unassigned_variables(&model, &normal, out);
            crate::front::check::warn_old_values(&model, &normal, out);
            crate::middle::environment::warn_links_as_queues(&self.sources, &model, &normal, out);
            self.with_fair_branches(out);
            Some(Trees { model, normal })
        };
        self.memoize(&self.normal, find).ok()
    }

    /// Returns the normal form after monomorphization and type inference, together with the inferred types.
    #[must_use]
    pub fn typed(&self) -> Option<&TypedModel> {
        self.memoize(&self.typed, |out| {
            self.infer_with_inherited(self.specialized()?, out)
        })
        .ok()
    }

    /// Returns the inferred type of each declaration, keyed by the span of its name. The map is empty if type inference
    /// cannot run or reports an error.
    #[must_use]
    pub fn declared_types(&self) -> &HashMap<Span, DeclaredType> {
        self.declared_types.get_or_init(|| {
            let Some(TypedModel {
                model,
                normal,
                types,
            }) = self.typed()
            else {
                return HashMap::new();
            };
            on_stack(&self.options, || {
                let apalache =
                    crate::middle::infer::declared_types(model, normal, types, &|t| types.text(t));
                let rust = crate::back::rust::type_printer(&self.sources, model, normal, types);
                let rust = crate::middle::infer::declared_types(model, normal, types, &rust);
                let both = apalache.into_iter().zip(rust);
                both.map(|((span, apalache), (_, rust))| (span, DeclaredType { apalache, rust }))
                    .collect()
            })
        })
    }

    /// Returns the names of the mapping macros that the model's processes apply to one `ref` parameter of an archetype.
    /// `parameter` is the span of the name in that parameter's declaration.
    #[must_use]
    pub fn mapping_macros_of(&self, parameter: Span) -> Vec<Symbol> {
        let Some(model) = self.model() else {
            return Vec::new();
        };
        let mapped = model.processes.iter().flat_map(|process| {
            let parameters = &model.archetypes[process.archetype.index()].parameters;
            parameters
                .iter()
                .zip(&process.mappings)
                .filter(|(id, _)| model.variable(**id).span == parameter)
        });
        mapped
            .filter_map(|(_, via)| Some(model.mapping_macros[(*via)?.index()].name))
            .collect()
    }

    /// Returns `true` if nothing prevents writing the PlusCal translation of the MPCal block.
    ///
    /// In a file with `PLUSCAL TRANSLATION` markers, the block must translate, and the result must be insertable
    /// between the markers. In a file without markers, the block must either translate or have no processes. A
    /// plain PlusCal algorithm must translate to TLA+.
    #[must_use]
    pub fn is_translatable(&self) -> bool {
        if crate::syntax::has_plain_algorithm(self.sources.model()) {
            return self.tla().is_some();
        }
        if self.has_markers() {
            return self.rewritten().is_some();
        }
        self.model().is_none_or(|m| m.processes.is_empty()) || self.pluscal().is_some()
    }

    /// Returns the variables that one critical section reads and writes. The argument `label` selects the critical
    /// section by the source location of its label.
    #[must_use]
    pub fn section_accesses(&self, label: Span) -> Option<ReadWriteSet> {
        let Trees { model, normal } = self.normal()?;
        let mut sections = normal
            .archetypes
            .iter()
            .chain(&normal.procedures)
            .flat_map(|body| &body.sections);
        sections
            .find(|section| section.span == label)
            .map(|section| section.read_write_set(model))
    }

    /// Returns a human-readable listing of the inferred types.
    #[must_use]
    pub fn types(&self) -> Option<String> {
        let TypedModel {
            model,
            normal,
            types,
        } = self.typed()?;
        Some(on_stack(&self.options, || {
            crate::middle::infer::show(&self.sources, model, normal, types)
        }))
    }

    /// Returns the model as the interpreter needs it: in specialized normal form, with the configuration's properties.
    ///
    /// Properties may refer to labels and variables by their names in the TLA+ translation. The model is therefore
    /// resolved a second time, once those names are known.
    #[must_use]
    pub fn checkable_model(&self) -> Option<&CheckableModel> {
        let find = |out: &mut Diagnostics| {
            self.check_instants()?;
            let operators = self.configuration()?.checked_operators(out);
            let is_checked = operators
                .iter()
                .any(|(role, name, _)| *role == Role::Property && &**name == "Termination");
            PlusCalOptions::read(self.sources.model(), out)
                .warn_unchecked_termination(is_checked, out);

            // A property may instantiate another algorithm, of which only the translation is read.
            let modules = self.sources.files().skip(1);
            modules
                .filter_map(crate::syntax::stale_translation)
                .for_each(|warning| out.push(warning));

            let mut checkable = self.with_properties(&operators, out)?;
            self.refuse_renamings(out);
            crate::front::check::refuse_renamed_labels(
                &self.sources,
                &checkable.model,
                &checkable.names.labels,
                out,
            );
            self.configuration()?
                .refuse_translated(&checkable.names, out);
            specialize::specialize(&mut checkable.model, &mut checkable.normal);
            Some(checkable)
        };
        self.memoize(&self.checkable, find).ok()
    }

    /// Runs name resolution and normalization again, this time including the properties to check. `operators` lists
    /// those properties, each with its configuration keyword (such as `INVARIANT`), its name and its span.
    fn with_properties(
        &self,
        operators: &[(Role, Symbol, Span)],
        out: &mut Diagnostics,
    ) -> Option<CheckableModel> {
        let (file, modules) = self.files()?;
        let Trees { model, normal } = self.normal()?;
        self.check_renamings();
        let names = pluscal::observe(&self.sources, file, modules, model, normal, out)?;
        let procedures: Vec<_> = names.copies.iter().map(|copy| copy.name).collect();
        let asked = crate::front::resolve::PropertyScope {
            observed: &names.observed,
            variables: &names.variables,
            procedures: &procedures,
            operators,
        };
        let module = &file.module;
        let block = &file.block;
        let configuration = self.configuration()?;
        let mut model = crate::front::resolve::resolve(
            &self.sources,
            module,
            modules,
            block,
            configuration,
            Some(&asked),
            out,
        );
        let libraries = &self.parsed.ok()?.libraries;
        libraries.hints.annotate(&self.sources, out);
        model.open_sets = crate::middle::annotations::open::find(&self.sources, &model, block);
        crate::front::check::check_impossible_labels(&model, &names, out);
        // Normalizing the block has already reported its diagnostics once.
        let normal = crate::middle::normalize::normalize(&mut model, &mut Diagnostics::default());
        Some(CheckableModel {
            model,
            normal,
            names,
        })
    }

    /// Returns the model in normal form, with added assertions that make generated code check the invariants in
    /// [`Options::invariants`] at run time.
    fn with_assertions(&self, out: &mut Diagnostics) -> Option<Trees> {
        if self.options.invariants.is_empty() {
            return self.normal().cloned();
        }
        let at = self.files()?.0.block.name.span;
        let invariants = self.options.invariants.iter();
        let operators: Vec<_> = invariants
            .map(|name| (Role::Property, Symbol::from(name.as_str()), at))
            .collect();
        let mut checkable = self.with_properties(&operators, out)?;
        crate::middle::assertions::insert(&mut checkable, at, out);
        Some(Trees {
            model: checkable.model,
            normal: checkable.normal,
        })
    }

    /// Makes the generated Rust module contain `deployment()` even if the model has no `import` and no `@durable`.
    #[must_use]
    pub fn with_deployment(self, deployment: bool) -> Self {
        Self {
            deployment,
            node_check: OnceLock::new(),
            rust: OnceLock::new(),
            ..self
        }
    }

    /// Changes the attributes in the generated Rust module.
    #[must_use]
    pub fn with_rust_attributes(self, rust_attributes: RustAttributes) -> Self {
        Self {
            rust_attributes,
            rust: OnceLock::new(),
            ..self
        }
    }

    /// Returns a rendered error for each attribute that could not be added to the generated Rust module.
    #[must_use]
    pub fn attribute_errors(&self) -> &[String] {
        self.rust_module()
            .map_or(&[], |module| &module.attribute_errors)
    }

    /// Returns the source code of the generated Rust module.
    #[must_use]
    pub fn rust(&self) -> Option<&str> {
        Some(&self.rust_module()?.source)
    }

    /// Returns the name, the span and the cost of each label, such as `("Server.serve", …, "O(|jobs|)")`.
    #[must_use]
    pub fn label_costs(&self) -> Vec<(&str, Span, String)> {
        let labels = self
            .rust_module()
            .into_iter()
            .flat_map(|module| &module.costs);
        labels
            .map(|label| (&*label.name, label.span, label.cost.to_string()))
            .collect()
    }

    /// Returns what the label at `span` costs besides CPU time, as clauses such as `waits for the disk if …`.
    #[must_use]
    pub fn label_notes(&self, span: Span) -> &[String] {
        let label = self
            .rust_module()
            .and_then(|module| module.costs.iter().find(|label| label.span == span));
        label.map_or(&[], |label| &label.notes)
    }

    fn rust_module(&self) -> Option<&crate::back::rust::Module> {
        let find = |out: &mut Diagnostics| {
            self.check_instants()?;
            let typed = self.typed()?;
            // Hash the model before specialization, because the copies of operators that it makes depend on the mapping
            // macros.
            let mut written = self.generated_trees(&mut Diagnostics::default())?;
            crate::front::configuration::configure(&mut written.model, self.configuration()?);
            let declared_count = self.files()?.0.block.archetypes.len();
            let hash = crate::middle::fingerprint::model_hash(
                &written.model,
                &written.normal,
                typed,
                declared_count,
            );
            let flags = crate::back::rust::Flags {
                unoptimized: self.options.unoptimized,
                deployment: self.deployment,
                has_crashes: self.crash_count().is_some_and(|count| count > 0),
                never_restarts: self.never_restarts(),
                has_environment_steps: self.has_environment_steps() || self.has_guarded_reads(),
            };
            let rust = crate::back::rust::emit(
                &self.sources,
                typed,
                hash,
                flags,
                &self.rust_attributes,
                out,
            )?;
            if !out.iter().any(|d| d.code == Code::Untyped) {
                let block = self.files()?.0.block.name.span;
                crate::back::rust::find_dynamic_value(&rust.source, typed, block)
                    .into_iter()
                    .for_each(|found| out.push(found));
            }
            Some(rust)
        };
        self.memoize(&self.rust, find).ok()
    }

    /// Returns the result cached in `cell`, calling `compute` on first use.
    fn memoize<'a, T: Send + Sync>(
        &self,
        cell: &'a OnceLock<QueryResult<T>>,
        find: impl FnOnce(&mut Diagnostics) -> Option<T> + Send,
    ) -> &'a QueryResult<T> {
        cell.get_or_init(|| on_stack(&self.options, || QueryResult::compute(find)))
    }

    /// Runs the front end: desugaring, name resolution and the static checks.
    fn resolved(&self) -> &QueryResult<ResolvedModel> {
        self.memoize(&self.resolved, |out| {
            let parsed = self.parsed.ok()?;
            let mut file = File {
                module: parsed.module.clone(),
                block: parsed.linked.clone()?,
            };
            let durable_markers =
                crate::front::durable::annotate(&mut file.block, self.sources.model(), out);
            // Afterwards, each seam is a variable, two mapping macros and a process.
            crate::front::seam::expand(&mut file.block, &parsed.seams);
            // Afterwards, the processes have the fairness that `PlusCal options` specifies.
            let options = PlusCalOptions::of(self.sources.model());
            options.apply(&mut file.block);
            // Afterwards, no macro call remains.
            if !crate::syntax::expand::expand(&mut file.block, out) {
                return None;
            }
            // Afterwards, a plain algorithm has the labels that `pcal.trans` would add.
            crate::syntax::label::add(&mut file.block, options.labelling);
            // Afterwards, every name is an id.
            let configuration = &parsed.configuration;
            let mut model = crate::front::resolve::resolve(
                &self.sources,
                &file.module,
                &parsed.modules,
                &file.block,
                configuration,
                None,
                out,
            );
            parsed.libraries.hints.annotate(&self.sources, out);
            model.open_sets =
                crate::middle::annotations::open::find(&self.sources, &model, &file.block);
            let mut rules = self.options.rules;
            rules.no_multiple_writes |= crate::syntax::has_plain_algorithm(self.sources.model());
            // Afterwards, every critical section is well formed, unless an error was reported.
            crate::front::check::check(&file.block, &model, rules, out);
            let ignored_annotations = crate::middle::annotations::ignored::find(
                &self.sources,
                &model,
                &file.block,
                &durable_markers,
                &parsed.libraries,
            );
            Some(ResolvedModel {
                file,
                model,
                ignored_annotations,
            })
        })
    }

    /// Returns the model's macro-expanded syntax tree and its dependencies, or `None` if the front end reported an
    /// error.
    fn files(&self) -> Option<(&File, &[Module])> {
        Some((&self.resolved().ok()?.file, &self.parsed.ok()?.modules))
    }

    /// Returns the constants of the imported libraries, each with the name of its argument.
    pub fn library_parameters(&self) -> &[(Span, Symbol)] {
        self.files()
            .map_or(&[], |(file, _)| &file.block.linkage.parameters)
    }

    /// Returns the condition of each assumption of a library, with the file and line of its `import`.
    pub fn imported_assumptions(&self) -> Vec<(Span, String)> {
        let model = self.sources.model();
        let place = |import| format!("{}:{}", model.file_name(), model.line(import));
        self.files()
            .into_iter()
            .flat_map(|(file, _)| &file.block.linkage.assumptions)
            .map(|(import, condition)| (*condition, place(*import)))
            .collect()
    }

    /// Runs type inference and the checks that need types.
    fn infer(&self, specialized: Trees, out: &mut Diagnostics) -> Option<TypedModel> {
        let Trees {
            mut model,
            mut normal,
        } = specialized;
        // Afterwards, the initializers of an archetype use only its parameters, not global variables.
        specialize::pass_initials(&mut model);
        // Afterwards, the model contains the configured constant values and the author's type annotations.
        crate::front::configuration::configure(&mut model, self.configuration()?);
        model.annotations =
            crate::middle::annotations::find(&self.sources, &model, &self.files()?.0.block, out);
        if self.options.untyped {
            let types = crate::middle::infer::all_dynamic(&mut model, &normal);
            self.share_reads(&model, &mut normal);
            return Some(TypedModel {
                model,
                normal,
                types,
            });
        }
        crate::middle::monomorphize::monomorphize(&mut model, &mut normal);
        // Afterwards, every expression has a type.
        let types = crate::middle::infer::infer(&mut model, &normal);
        crate::middle::infer::warn_narrowed_requests(&model, &normal, &types, out);
        crate::middle::infer::warn_choose_order(&model, &normal, &types, out);
        crate::middle::infer::check_annotations(&model, &normal, &types, out);
        imports::restore_parameter_names(self.library_parameters(), &self.sources, out);
        // After a type error, these warnings would only report its consequences.
        if !out.has_errors() {
            crate::middle::infer::warn_failures(&model, &normal, &types, out);
        }
        // Afterwards, no variable is read again while its value is known. This runs after inference, which narrows the
        // type of each separate read by its guards.
        self.share_reads(&model, &mut normal);

        let typed = TypedModel {
            model,
            normal,
            types,
        };
        crate::middle::instants::check_types(&self.sources, &typed, out);
        Some(typed)
    }

    fn share_reads(&self, model: &Model, normal: &mut Normal) {
        if !self.options.unoptimized {
            specialize::share_reads(model, normal);
        }
    }
}

/// Runs `work` on a thread with a large stack, unless the options require the calling thread.
fn on_stack<T: Send>(options: &Options, work: impl FnOnce() -> T + Send) -> T {
    if options.on_this_thread {
        return work();
    }
    with_stack(work)
}
