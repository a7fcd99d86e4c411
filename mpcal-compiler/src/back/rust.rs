//! The Rust back end.
//!
//! In: a model in normal form and its inferred types. Out: the source text of one module, which contains:
//!
//! * `Constants`, with the model's operators as methods;
//! * a struct or enum for each record type, and enums for strings, model values and unions of types;
//! * an alias for the elements of each set that is bound to a Rust type;
//! * a marker trait for each mapping macro;
//! * for each archetype, a struct with one method per critical section, its `State` and its `Label`;
//! * the model's environment: the global variables, a resource for each mapping macro over each variable, and a
//!   function that spawns all processes;
//! * for a model that is deployed, `deployment()` and the wiring of each archetype instance to its resources.
//!
//! The generated code is a synchronous transition function: a step accesses the archetype's state directly and its
//! resources through a section handle. Mapping macros are not expanded into the steps, because resources take their
//! place. The module reaches the runtime through a single path, `rt`, and all other paths in it are absolute.
//!
//! The output grows linearly with the model. Code that generated types have in common is in the runtime's macros, which
//! receive only the parts that differ, such as the key of each field and the text of each tag and label.
//!
//! The `quote` crate is used only by this module and its children.

mod archetype;
mod code;
mod comparison;
mod compat;
mod constants;
mod defaults;
mod definite_assignment;
mod deployment;
mod docs;
mod dynamic_values;
mod entries;
mod enums;
mod environment;
mod expr;
mod expression;
mod kinds;
mod last_use;
mod layouts;
mod macro_globals;
mod name_allocator;
mod names;
mod opaque;
mod operator;
mod parameters;
mod place;
mod procedure;
mod production;
mod records;
mod signature;
mod slots;
mod steps;
mod strictness;
mod variants;

use std::cell::{Cell, RefCell};
use std::collections::{HashMap, HashSet};
use std::rc::Rc;

use proc_macro2::TokenStream;
use quote::quote;

use crate::base::diagnostic::{Diagnostic, Diagnostics};
use crate::base::source::{Sources, Span};
use crate::base::symbol::Symbol;
use crate::ir::normal::Normal;
use crate::ir::resolved::{BoundId, ExprId, LetDefinition, MappingMacroId, Model, OperatorId, VariableId};
use crate::ir::types::{Record, Type};
use crate::middle::infer::Types;

pub(crate) use deployment::summary::ParameterUse;
pub(crate) use dynamic_values::find_dynamic_value;
pub(crate) use layouts::Layouts;

/// The choices that change the generated module, but not its behaviour.
#[derive(Clone, Copy)]
pub(crate) struct Flags {
    /// `true` to disable the optimizations that only make the module faster or shorter.
    pub(crate) unoptimized: bool,
    /// `true` to generate `deployment()` even if the model has no `import` and no `@durable`.
    pub(crate) deployment: bool,
}

/// Returns the source of the Rust module for a model, or `None` if `out` contains errors afterwards.
///
/// Constructs that cannot be compiled to Rust are reported to `out`. `hash` becomes the module's `MODEL_HASH`.
pub(crate) fn emit(
    source: &Sources,
    model: &Model,
    normal: &Normal,
    types: &Types,
    hash: u64,
    Flags { unoptimized, deployment }: Flags,
    out: &mut Diagnostics,
) -> Option<String> {
    let cx = Emitter { unoptimized, ..Emitter::new(source, model, normal, types) };
    let archetypes: Vec<_> = (0..model.archetypes.len()).map(|n| cx.archetype(n)).collect();
    let environment = cx.environment();
    let deployment = (deployment || deployment::is_implied(model)).then(|| cx.deployment());
    let constants = cx.constants();
    let opaque = cx.opaque_types();
    cx.reject_enumerated_opaque_sets();
    let defaults = defaults::Defaults::find(source, model, types, out);
    let records: Vec<_> = types.records.iter().map(|r| cx.record(r, &defaults.clause(r, types))).collect();
    let enums: Vec<_> = (0..types.enums.len()).map(|n| cx.tag_enum(n)).collect();
    let kinds: Vec<_> = (0..types.kinds.len()).map(|n| cx.kind_enum(n)).collect();
    let markers: Vec<_> =
        model.mapping_macros.iter().enumerate().map(|(n, m)| cx.marker(MappingMacroId(n as u32), m)).collect();
    for problem in cx.problems.into_inner() {
        out.push(problem);
    }
    if out.has_errors() {
        return None;
    }
    let hash = hex_literal(hash);
    let version = env!("CARGO_PKG_VERSION");
    let doc = format!(" `{}`, generated from {}.", model.name, docs::file_name(source.model()));
    let tokens = quote! {
        #[doc = #doc]
        #[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
        #[allow(clippy::all, clippy::pedantic)]
        mod model {
            use ::mpcal_runtime::generated as rt;

            const _: () = rt::assert_version(#version);

            /// The hash that identifies this model. A node rejects peers whose hash differs.
            pub const MODEL_HASH: rt::ModelHash = rt::model_hash(#hash);

            #opaque
            #constants
            #(#records)*
            #(#enums)*
            #(#kinds)*
            #(#markers)*
            #(#archetypes)*
            #environment
            #deployment
        }
        #[allow(unused_imports)]
        pub use model::*;
    };
    let file = match syn::parse2::<syn::File>(tokens) {
        Ok(file) => file,
        Err(e) => {
            let span = Span::default();
            out.push(Diagnostic::error("internal-error", span, format!("the emitted Rust does not parse: {e}")));
            return None;
        }
    };
    Some(insert_blank_lines(&one_line_calls(&docs::escape_controls(&prettyplease::unparse(&file)))))
}

/// Returns a function that prints an inferred type as the Rust type that the generated code uses for it. The `rt::`
/// prefix of runtime types is omitted, and an opaque type shows its Rust type, as in `Opaque<Bytes>`.
pub(crate) fn type_printer<'m>(
    source: &'m Sources,
    model: &'m Model,
    normal: &'m Normal,
    types: &'m Types,
) -> impl Fn(&Type) -> String + 'm {
    let cx = Emitter::new(source, model, normal, types);
    move |t| {
        let text = remove_token_spaces(&cx.rust_type(t).to_string().replace("rt :: ", ""));
        let expand = |piece: &str| {
            let (word, rest) = piece.split_at(piece.trim_end_matches(|c: char| !c.is_alphanumeric()).len());
            let opaque = types.opaque.iter().find(|opaque| cx.opaque_name(opaque.name) == word);
            opaque.map_or_else(|| piece.to_owned(), |opaque| format!("Opaque<{}>{rest}", opaque.rust_text()))
        };
        text.split_inclusive(|c: char| !c.is_alphanumeric()).map(expand).collect()
    }
}

/// Removes the spaces that `TokenStream::to_string` puts around the punctuation of a type.
fn remove_token_spaces(tokens: &str) -> String {
    let marks = [(" < ", "<"), (" >", ">"), (" ,", ","), (" : ", ": ")];
    marks.iter().fold(tokens.to_owned(), |text, (from, to)| text.replace(from, to))
}

/// Reformats calls of the runtime's macros onto one line.
///
/// The pretty-printer, `prettyplease`, formats these calls badly, because inside a macro call it cannot distinguish the
/// angle brackets of a type from comparison operators.
fn one_line_calls(text: &str) -> String {
    let text = join_calls(text, "\n    rt::over_variable!(", usize::MAX);
    let text = join_calls(&text, "\n        rt::builder!(", usize::MAX);
    join_calls(&text, "\n        rt::archetype!(", 100)
}

/// Puts each call of one macro in the generated source `text` on a single line. `call` is the text with which such a
/// call starts. A call keeps its line breaks if its arguments would take more than `width` bytes on one line.
fn join_calls(text: &str, call: &str, width: usize) -> String {
    let mut parts = text.split(call);
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |done, part| {
        let (arguments, rest) = part.split_once(");\n").expect("a printed macro call ends with `);` and a newline");
        let joined = remove_token_spaces(&arguments.split_whitespace().collect::<Vec<_>>().join(" "));
        done + call + if joined.len() <= width { &joined } else { arguments } + ");\n" + rest
    })
}

/// Returns `n` as a hexadecimal literal with `_` between groups of four digits.
fn hex_literal(n: u64) -> proc_macro2::Literal {
    let digits = format!("{n:016x}");
    let groups: Vec<&str> = (0..4).map(|i| &digits[4 * i..4 * i + 4]).collect();
    format!("0x{}", groups.join("_")).parse().unwrap_or_else(|_| proc_macro2::Literal::u64_unsuffixed(n))
}

/// Tidies the pretty-printed Rust source `text` by inserting blank lines between items.
///
/// Also turns doc comments that start with the marker [`docs::QUOTED`] into plain `//` comments. They are generated as
/// doc comments because a token stream cannot hold plain comments.
fn insert_blank_lines(text: &str) -> String {
    let mut out = String::with_capacity(text.len() + 1024);
    let mut previous = "";
    for line in text.lines() {
        let indent = line.len() - line.trim_start().len();
        let starts = ["///", "#[", "pub ", "impl", "fn ", "const "].iter().any(|s| line.trim_start().starts_with(s))
            && !line.trim_start().starts_with("pub use ");
        let before = previous.trim_end();
        let is_comment = before.trim_start().starts_with("//");
        let ends = !is_comment && (before.ends_with('}') || (before.ends_with(';') && indent == 4));
        let same = previous.len() - previous.trim_start().len() == indent;
        if starts && ends && same && indent <= 12 {
            out.push('\n');
        }
        match line.trim_start().strip_prefix("///|") {
            Some(quoted) => {
                out.push_str(&line[..indent]);
                out.push_str("//");
                out.push_str(quoted);
            }
            None => out.push_str(line),
        }
        out.push('\n');
        previous = line;
    }
    out
}

/// The Rust item that is generated for a user-defined operator.
#[derive(Clone)]
enum EmittedOperator {
    /// The operator's body is still being generated. A call that finds the operator in this state is a recursive call.
    InProgress,
    /// A `const` item with this name.
    Const(proc_macro2::Ident),
    /// The operator became a method of the generated `Constants` struct. The fields are the method's code, and a flag
    /// that is `true` if the method returns a `Result`.
    Method(TokenStream, bool),
}

/// The code generator's inputs, analysis results and caches. Each child module adds the methods for one construct.
struct Emitter<'m> {
    source: &'m Sources,
    model: &'m Model,
    normal: &'m Normal,
    types: &'m Types,
    /// `true` to disable the optimizations that only make the module faster or shorter: definite assignment, moves at
    /// last uses, struct update syntax, `match` on record tags, and running local steps without a transaction.
    unoptimized: bool,
    /// The result of definite-assignment analysis: the model's variables that may be read before their first
    /// assignment.
    slots: slots::Slots,
    /// The `ref` parameters for which every process passes a variable without a mapping macro. Reading or writing such
    /// a parameter never blocks.
    unmapped_refs: HashSet<VariableId>,
    /// The Rust names of the model's types, variables and operators.
    names: name_allocator::RustNames,
    /// The names of the temporaries that the generator introduces.
    temporaries: name_allocator::TemporaryNames,
    /// The operators emitted so far. An operator is emitted on its first use.
    operators: RefCell<HashMap<OperatorId, EmittedOperator>>,
    /// The operators with parameters that are defined in a `LET`, recorded so that calls can be inlined.
    let_operators: RefCell<HashMap<BoundId, Rc<LetDefinition>>>,
    /// `true` while a call of a `LET` operator is being inlined.
    is_in_let_operator: Cell<bool>,
    /// A cache for strictness analysis. For each operator parameter analysed so far, it holds `true` if the operator
    /// always evaluates that parameter.
    strict_parameters: RefCell<HashMap<BoundId, bool>>,
    /// A cache for strictness analysis of `LET … IN body` expressions, keyed by the id of `body`. An entry has one flag
    /// per definition in the `LET`, which is `true` if that definition is always evaluated.
    let_strictness: RefCell<HashMap<ExprId, Vec<bool>>>,
    last_uses: RefCell<last_use::LastUses>,
    problems: RefCell<Vec<Diagnostic>>,
}

impl<'m> Emitter<'m> {
    fn new(source: &'m Sources, model: &'m Model, normal: &'m Normal, types: &'m Types) -> Self {
        let names = name_allocator::RustNames::new(model, types);
        Self {
            source,
            model,
            normal,
            types,
            unoptimized: false,
            temporaries: name_allocator::TemporaryNames::avoiding(model, &names),
            names,
            slots: slots::slots(model, normal, types),
            unmapped_refs: crate::middle::specialize::plain_parameters(model),
            operators: RefCell::default(),
            let_operators: RefCell::default(),
            is_in_let_operator: Cell::default(),
            strict_parameters: RefCell::default(),
            let_strictness: RefCell::default(),
            last_uses: RefCell::default(),
            problems: RefCell::default(),
        }
    }
}

impl Emitter<'_> {
    /// Reports that the construct `what` cannot be compiled to Rust, for the reason `why`.
    fn unsupported(&self, span: Span, what: &str, why: &str) {
        self.problems.borrow_mut().push(
            Diagnostic::error("rust-unsupported", span, format!("{what} cannot be compiled to Rust"))
                .because(why.to_owned()),
        );
    }

    /// Formats the start of `span` as `file:line:column`.
    fn location(&self, span: Span) -> String {
        let (line, column) = self.source.file(span).line_column(span.start);
        format!("{}:{line}:{column}", self.source.file(span).file_name())
    }

    /// Returns the Rust type that represents `t`.
    fn rust_type(&self, t: &Type) -> TokenStream {
        match t {
            Type::Bool => quote!(bool),
            Type::Int => quote!(i64),
            Type::Str => quote!(rt::Str),
            Type::Atom => quote!(rt::Atom),
            Type::Opaque(name) => {
                let name = self.opaque_name(*name);
                quote!(#name)
            }
            Type::Enum(id) | Type::Optional(id, _) => {
                let name = self.enum_name(*id);
                quote!(#name)
            }
            Type::Kinds(id, _) => {
                let name = self.kinds_name(*id);
                quote!(#name)
            }
            Type::Set(t) => {
                let t = self.rust_type(t);
                quote!(rt::Set<#t>)
            }
            Type::Seq(t) => {
                let t = self.rust_type(t);
                quote!(rt::Seq<#t>)
            }
            Type::Tuple(items) => {
                let items = items.iter().map(|t| self.rust_type(t));
                quote!((#(#items,)*))
            }
            Type::Function(k, v) => {
                let (k, v) = (self.rust_type(k), self.rust_type(v));
                quote!(rt::Function<#k, #v>)
            }
            Type::Record(id) => {
                let name = self.record_name(*id);
                quote!(#name)
            }
            Type::Value => quote!(rt::Value),
        }
    }

    fn record_name(&self, id: usize) -> proc_macro2::Ident {
        names::ident(&self.names.records[id])
    }

    /// Returns the Rust type of a function parameter: `Copy` types are passed by value and all others by reference.
    fn parameter_type(&self, t: &Type) -> TokenStream {
        let rust = self.rust_type(t);
        if t.is_copy() {
            rust
        } else {
            quote!(&#rust)
        }
    }

    /// Returns the identifier of a variable or bound name.
    fn name(&self, text: &Symbol) -> proc_macro2::Ident {
        names::ident(&self.names.value(text))
    }

    /// Returns the identifier of a record field.
    fn field_name(&self, record: &Record, text: &Symbol) -> proc_macro2::Ident {
        names::ident(&self.names.field(record, text))
    }

    /// Returns the identifier of a mapping macro's marker trait.
    fn marker_name(&self, id: MappingMacroId) -> proc_macro2::Ident {
        names::ident(&self.names.markers[self.model.mapping_macros[id.index()].declaration.index()])
    }

    /// Returns the snake-case identifier of a constant or operator.
    fn operator_name(&self, text: &Symbol) -> proc_macro2::Ident {
        names::ident(&self.names.operator(text))
    }

    /// Returns the upper-case identifier of an operator that is emitted as a `const`.
    fn const_name(&self, text: &Symbol) -> proc_macro2::Ident {
        names::ident(&self.operator_name(text).to_string().trim_start_matches("r#").to_uppercase())
    }
}
