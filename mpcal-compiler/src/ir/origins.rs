//! The source map from the names in the PlusCal translation back to the model.

use std::collections::HashMap;

use crate::base::source::Span;

/// A source map from the labels and variables of the PlusCal translation back to the model.
///
/// TLC's counterexamples use the translation's names. This map restores the names that the model's author wrote.
///
/// # Examples
///
/// ```
/// use mpcal_compiler::{Compilation, Options, Source};
///
/// let source = Source::new("counter.tla", "--mpcal Counter { variables n = 0; { add: n := n + 1; } }");
/// let compilation = Compilation::new(source, &|_| None, Options::default());
/// let origins = compilation.origins().unwrap();
///
/// // A global variable keeps its name and has no owner.
/// assert_eq!(origins.variables["n"], ("n".to_owned(), None));
/// assert!(origins.labels.values().any(|origin| origin.label == "add"));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Origins {
    /// The source label from which each label of the PlusCal translation was generated. The key is the generated
    /// label's name.
    pub labels: HashMap<String, LabelOrigin>,
    /// The origin of each variable, keyed by its name in the translation: its name in the model, and the archetype,
    /// process or procedure that owns it (`None` for a global variable).
    pub variables: HashMap<String, (String, Option<String>)>,
    /// The `ref` parameters of instantiated archetypes, each paired with the global variable that it is bound to.
    pub bound: Vec<(String, String)>,
}

/// The label in the model from which a label of the PlusCal translation was generated.
#[derive(Clone, Debug)]
pub struct LabelOrigin {
    /// The name of the archetype, procedure or process that contains the label.
    pub owner: String,
    /// `true` if the label is in a procedure.
    pub is_procedure: bool,
    /// The label's name in the model.
    pub label: String,
    /// The source location of the label in the model.
    pub span: Span,
}
