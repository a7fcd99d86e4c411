//! The lints that the generated module allows. All others apply to it, so that it passes `clippy::all`.
//!
//! An `allow` is an error in a crate that forbids the same lint, and allowing a group allows each member. The lists
//! therefore have only lints that a translation can trigger.

use proc_macro2::TokenStream;
use quote::quote;

/// The width of a line of the attributes.
const WIDTH: usize = 110;

/// The attribute that replaces all others for a crate that forbids one of their lints. It changes the level of no lint
/// that is denied or forbidden.
pub(super) const ALL_WARNINGS: &str = "#[allow(warnings)]\n";

/// The members of rustc's group `unused` that the module allows.
const UNUSED: &str = "#[allow(dead_code, unreachable_code, unreachable_patterns, unused_assignments, unused_braces)]\n\
                      #[allow(unused_imports, unused_labels, unused_mut, unused_parens, unused_variables)]\n";

/// Clippy's lints that the module allows, in groups with their reason.
const GROUPS: [(&str, &str); 4] = [
    (
        "the model determines names, signatures and comments",
        "disallowed_names doc_lazy_continuation enum_variant_names large_enum_variant len_without_is_empty \
         module_inception new_ret_no_self only_used_in_recursion self_named_constructors should_implement_trait \
         too_many_arguments type_complexity upper_case_acronyms wrong_self_convention",
    ),
    (
        "conditions and statements are translated as the model has them",
        "absurd_extreme_comparisons almost_swapped bool_comparison collapsible_if collapsible_match double_comparisons \
         eq_op if_same_then_else ifs_same_cond impossible_comparisons let_and_return manual_range_contains manual_swap \
         match_like_matches_macro needless_bool needless_bool_assign needless_ifs nonminimal_bool \
         overly_complex_bool_expr redundant_comparisons redundant_guards redundant_locals redundant_pattern_matching \
         reversed_empty_ranges self_assignment single_match",
    ),
    (
        "the same code is generated for every type",
        "blocks_in_conditions clone_on_copy manual_map needless_borrow needless_question_mark redundant_closure \
         unnecessary_to_owned useless_conversion",
    ),
    (
        "options, structs and enums are matched alike",
        "manual_unwrap_or manual_unwrap_or_default match_single_binding needless_match partialeq_to_none \
         unneeded_struct_pattern",
    ),
];

/// Returns the `allow` attributes of the module. They are text, because the pretty-printer gives each lint a line.
pub(super) fn allowed(has_deprecated_items: bool) -> String {
    let mut text = format!(
        "{UNUSED}#[allow(unused_qualifications, non_camel_case_types, missing_docs, unknown_lints)]\n\
         #[allow(renamed_and_removed_lints, rustdoc::bare_urls, clippy::pedantic)]\n"
    );
    if has_deprecated_items {
        text.push_str("#[allow(deprecated, reason = \"the warning is for the program\")]\n");
    }

    for (reason, lints) in GROUPS {
        let items = lints
            .split_whitespace()
            .map(|lint| format!("clippy::{lint},"));
        let mut line = "#[allow(".to_owned();
        for item in items.chain([format!("reason = \"{reason}\")]")]) {
            if line.len() + item.len() >= WIDTH {
                text.push_str(&format!("{}\n", line.trim_end()));
                line = "    ".to_owned();
            }
            line.push_str(&format!("{item} "));
        }
        text.push_str(&format!("{}\n", line.trim_end()));
    }
    text
}

/// Returns the attribute of the `pub use` that follows the module.
pub(super) fn of_reexport(names_no_lints: bool) -> TokenStream {
    match names_no_lints {
        true => quote!(#[allow(warnings)]),
        false => quote!(#[allow(unused_imports)]),
    }
}
