//! Edits of TLC configuration files.

/// The starts of the keywords that can follow the properties in a configuration.
const KEYWORDS: &str = "ACTION_CONSTRAINT ALIAS CHECK_DEADLOCK CONSTANT CONSTRAINT INIT INVARIANT NEXT POSTCONDITION SPECIFICATION SYMMETRY VIEW";

/// Returns a configuration without its `PROPERTY` entries. Line comments stay, because they can hold annotations.
pub fn without_properties(text: &str) -> String {
    let mut rest = String::new();
    let mut is_property = false;
    for line in text.split_inclusive('\n') {
        let (code, comment) = line.split_at(line.find(r"\*").unwrap_or(line.len()));
        for word in code.split_inclusive(char::is_whitespace) {
            is_property &= !KEYWORDS.split(' ').any(|keyword| word.starts_with(keyword));
            is_property |= word.starts_with("PROPERT");

            // The delimiters of block comments must stay balanced.
            if !is_property || word.contains('*') {
                rest += word;
            }
        }
        rest += comment;
    }
    rest
}
