//! Built-in versions of the most commonly used TLA+ CommunityModules.
//!
//! These modules are written in TLA+, so they are resolved, typed, evaluated and compiled like a user's modules. If
//! TLC's Java implementation of an operator differs from its published definition, they follow the Java implementation,
//! because published specifications were checked with it. A user's file of the same name takes precedence.

/// The name and source text of each built-in module.
const MODULES: &[(&str, &str)] = &[
    ("BagsExt", include_str!("community/BagsExt.tla")),
    ("Bitwise", include_str!("community/Bitwise.tla")),
    ("FiniteSetsExt", include_str!("community/FiniteSetsExt.tla")),
    ("Folds", include_str!("community/Folds.tla")),
    ("Functions", include_str!("community/Functions.tla")),
    ("SequencesExt", include_str!("community/SequencesExt.tla")),
    ("TLCExt", include_str!("community/TLCExt.tla")),
];

/// Returns the path and source text of the built-in module `name`, or `None` if there is no such module.
pub(crate) fn module(name: &str) -> Option<(String, String)> {
    let (_, text) = MODULES.iter().find(|(known, _)| *known == name)?;
    Some((format!("CommunityModules/{name}.tla"), (*text).to_owned()))
}

/// Returns the names of all built-in modules.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    MODULES.iter().map(|(name, _)| *name)
}

/// Returns the module name of `file` if it is a built-in module, or `None` if it is a user's file.
#[cfg(feature = "interpret")]
pub(crate) fn built_in_name(file: &crate::base::source::Source) -> Option<&'static str> {
    let name = file.path.strip_prefix("CommunityModules/")?.strip_suffix(".tla")?;
    MODULES.iter().find(|(known, text)| *known == name && **text == file.text).map(|(name, _)| *name)
}

/// Returns `true` if TLC's Java implementation of the operator behaves differently from its published definition.
#[cfg(feature = "interpret")]
pub(crate) fn is_overridden(module: &str, operator: &str) -> bool {
    matches!(
        (module, operator),
        ("BagsExt", "FoldBag")
            | ("FiniteSetsExt", "FoldSet")
            | ("Functions", "FoldFunction" | "FoldFunctionOnSet")
            | ("SequencesExt", "FoldSeq" | "SelectInSubSeq" | "SelectLastInSubSeq")
    )
}

/// The name and source text of each module that only the model checker has.
#[cfg(feature = "interpret")]
const CHECKER_MODULES: &[(&str, &str)] = &[("Randomization", include_str!("community/Randomization.tla"))];

/// The modules without definitions in TLA+, each with the modules that it extends. They have only operators that the
/// evaluator implements, or only theorems.
#[cfg(feature = "interpret")]
const BARE_MODULES: &[(&str, &str)] = &[
    ("Naturals", ""),
    ("Integers", "Naturals"),
    ("Reals", "Integers"),
    ("Sequences", ""),
    ("FiniteSets", ""),
    ("TLC", ""),
    ("Bags", "TLC"),
    ("TLAPS", ""),
    ("NaturalsInduction", "Integers, TLAPS"),
    ("WellFoundedInduction", "NaturalsInduction"),
    ("FiniteSetTheorems", "FiniteSets, Integers, Functions, WellFoundedInduction"),
    ("SequenceTheorems", "Sequences, Functions, WellFoundedInduction"),
    ("FunctionTheorems", "Functions, Integers"),
];

/// Returns the path and source text of the module `name` as the model checker reads it, or `None` if it is not built in.
///
/// The evaluator's native operators are added to the text, and replace its definitions of the same names.
#[cfg(feature = "interpret")]
pub(crate) fn library_module(name: &str) -> Option<(String, String)> {
    if let Some((_, text)) = CHECKER_MODULES.iter().find(|(known, _)| *known == name) {
        return Some((format!("CommunityModules/{name}.tla"), (*text).to_owned()));
    }
    let Some((_, extended)) = BARE_MODULES.iter().find(|(known, _)| *known == name) else { return module(name) };
    let extends = if extended.is_empty() { String::new() } else { format!("EXTENDS {extended}\n") };
    Some((format!("StandardModules/{name}.tla"), format!("---- MODULE {name} ----\n{extends}====\n")))
}
