//! Editions: the annotation `@edition: 2;` opts a model into changes that would break existing programs.

/// The warnings that the group `strict` includes only in edition 2, so that they fail no released build.
const STRICT_SINCE_EDITION_2: &[&str] = &[
    "costly-step",
    "dropped-reply",
    "early-exit",
    "narrowed-request",
    "override-reach",
    "renamed-name",
    "unassigned-variable",
    "unchecked-initial-value",
    "unchecked-member",
];

/// The set of rules by which a model is compiled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Edition {
    /// The edition of a model without the annotation. Its generated types and its `MODEL_HASH` never change.
    #[default]
    First,
    Second,
}

impl Edition {
    /// Returns `true` if the edition, or the codes and groups in `denied`, make the warning `code` an error.
    pub(crate) fn denies(self, denied: &[String], code: &str) -> bool {
        if self >= Self::Second && code == "contract-violation" {
            return true;
        }

        let is_strict = self >= Self::Second && STRICT_SINCE_EDITION_2.contains(&code);
        denied
            .iter()
            .any(|name| name == code || (is_strict && name == "strict"))
    }
}
