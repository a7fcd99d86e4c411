//! The check behind `--deny untyped`: the emitted module must not mention the dynamic type `Value`.
//!
//! Type inference alone is not enough for this check, because it reports a `Value` only where two uses have conflicting
//! types. A `Value` also arises where nothing determines a type, and where the back end converts operands. The check
//! therefore scans the generated source.

use proc_macro2::{TokenStream, TokenTree};

use crate::base::diagnostic::Diagnostic;
use crate::base::source::Span;
use crate::ir::resolved::{Expr, Initial};
use crate::ir::types::Type;
use crate::middle::infer::TypedModel;

/// Returns an `untyped` diagnostic if the generated module `rust` uses the dynamic type `Value`.
///
/// The diagnostic points at a declaration or expression that needs `Value`, or at the whole algorithm `block` if none
/// is found.
pub(crate) fn find_dynamic_value(
    rust: &str,
    TypedModel {
        model,
        normal,
        types,
    }: &TypedModel,
    block: Span,
) -> Option<Diagnostic> {
    if !rust.parse().is_ok_and(uses_value) {
        return None;
    }
    let is_dynamic = |t: &Type| t.has_value(&types.records);
    let constants = model
        .constants
        .iter()
        .zip(&types.constants)
        .enumerate()
        .filter(|(n, (constant, t))| {
            constant.arity == 0
                && is_dynamic(t)
                && model
                    .constant_tag(crate::ir::resolved::ConstantId(*n as u32))
                    .is_none()
        });
    let constants = constants.map(|(_, (constant, _))| (constant.span, constant.name));
    let variables = model
        .variables
        .iter()
        .zip(&types.variables)
        .filter(|(_, t)| is_dynamic(t));
    let warning = |span, subject: &str| {
        Diagnostic::warning(
            "untyped",
            span,
            format!("{subject} uses the dynamic type `Value` in Rust"),
        )
    };
    if let Some((span, name)) = constants
        .chain(variables.map(|(variable, _)| (variable.span, variable.name)))
        .next()
    {
        return Some(
            warning(span, &format!("`{name}`"))
                .because("its uses do not determine a type")
                .help("annotate the type above the declaration, e.g. `\\* @type: Set(Int);`"),
        );
    }
    if let Some(process) = model
        .processes
        .iter()
        .find(|process| matches!(process.selves, Initial::None))
    {
        return Some(
            warning(process.span, "the process identifier")
                .because("an algorithm without processes has no identifier to infer the type from")
                .help("put the body into a process: `process (main = 1) { … }`"),
        );
    }
    let mut expression = None;
    let sections = normal
        .archetypes
        .iter()
        .chain(&normal.procedures)
        .flat_map(|body| &body.sections);
    let mut visit = |e: &Expr| {
        e.any(&mut |e| {
            expression = expression.or(is_dynamic(types.of(e.id)).then_some(e.span));
            expression.is_some()
        });
    };
    sections.for_each(|section| section.block.each_expr(&mut visit));
    let line = rust
        .lines()
        .map(str::trim)
        .find(|line| line.contains("rt::Value") || line.contains("::to_value"));
    Some(
        warning(expression.unwrap_or(block), if expression.is_some() { "this expression" } else { "this block" })
            .because(format!("the generated module contains `{}`", line.unwrap_or("rt::Value")))
            .help("annotate the types of the values involved; `mpcal-build rust` shows the generated module"),
    )
}

/// Returns `true` if `tokens` contain the path `rt::Value` or `Data::to_value` outside comments and strings.
fn uses_value(tokens: TokenStream) -> bool {
    let tokens: Vec<_> = tokens.into_iter().collect();
    let is_path = |window: &[TokenTree]| match window {
        [TokenTree::Ident(module), TokenTree::Punct(_), TokenTree::Punct(_), TokenTree::Ident(item)] => {
            module == "rt" && item == "Value" || module == "Data" && item == "to_value"
        }
        _ => false,
    };
    tokens.windows(4).any(is_path)
        || tokens
            .iter()
            .any(|token| matches!(token, TokenTree::Group(group) if uses_value(group.stream())))
}
