//! The files that a document tells its reader to create and edit, as shell commands.

use std::collections::BTreeMap;

use crate::document::Document;

/// Returns the line of each block that creates or edits a file, and a command that writes the resulting file.
pub(super) fn writes(document: &Document) -> Vec<(usize, String)> {
    let mut files = BTreeMap::<&str, String>::new();
    let mut commands = Vec::new();
    for block in document.blocks() {
        let Some(path) = block.file else { continue };
        let text = files.entry(path).or_default();
        *text = match block.language {
            "diff" => patch(text, block.text),
            _ => block.text.to_owned(),
        };
        commands.push((block.line, format!("cat > {path} <<'EOF'\n{text}EOF\n")));
    }
    commands
}

/// Applies one hunk without a header. Its old lines must occur once, or the reader could not place it either.
fn patch(text: &str, hunk: &str) -> String {
    let side = |sign: char| -> String {
        hunk.split_inclusive('\n')
            .filter_map(|line| line.strip_prefix([' ', sign]))
            .collect()
    };
    let old = side('-');
    assert_eq!(text.matches(&old).count(), 1, "places that fit:\n{hunk}");
    text.replace(&old, &side('+'))
}
