//! Line breaking for generated PlusCal and TLA+, in the style of Oppen's and Wadler's pretty-printers.
//!
//! The back ends build expressions as strings. To show where lines may break, those strings contain *layout codes*:
//! Unicode noncharacters that delimit groups and stand for spaces. [`write()`] prints a group on one line if it fits.
//! Otherwise it breaks the group's lines, and aligns them with the column at which the group starts.
//!
//! A conjunction or disjunction that does not fit becomes a bulleted list. TLA+ infers the extent of such a list from
//! columns, so every line of an item stays to the right of its bullet.

/// The line length in characters that the output exceeds only if it is deeply nested or has no space to break at.
const WIDTH: usize = 120;

/// The number of columns that are left for the contents of a group, however far to the right it starts.
const MIN_ROOM: usize = 30;

/// The longest text before a [`HANG`] that keeps a long expression on the same line.
const SHORT_HEAD: usize = 12;

const GROUP: char = '\u{fdd0}';
const JUNCTION: char = '\u{fdd1}';
const OPERAND: char = '\u{fdd2}';
const VERBATIM: char = '\u{fdd3}';
const COMMENT: char = '\u{fdd4}';
const CLOSE: char = '\u{fdd5}';

/// A space, or a line break if the enclosing group does not fit on one line.
pub(crate) const LINE: char = '\u{fdd6}';
/// Like [`LINE`], but the new line is indented.
pub(crate) const INDENT: char = '\u{fdd7}';
/// A space, or a line break if the text up to the next layout code of the group does not fit on the line.
pub(crate) const FILL: char = '\u{fdd8}';
/// A space, or an indented line break if the text after it does not fit and the text before it is not short.
pub(crate) const HANG: char = '\u{fdd9}';
/// An unconditional line break.
pub(crate) const BREAK: char = '\u{fdda}';

/// Returns `text` as a group, which is the unit of line breaking and alignment.
pub(crate) fn group(text: impl AsRef<str>) -> String {
    format!("{GROUP}{}{CLOSE}", text.as_ref())
}

/// Returns a comma-separated list that fills its lines.
pub(crate) fn list<T: AsRef<str>>(items: impl IntoIterator<Item = T>) -> String {
    let items: Vec<_> = items
        .into_iter()
        .map(|item| item.as_ref().to_owned())
        .collect();
    match &items[..] {
        [] | [_] => items.concat(),
        _ => group(items.join(&format!(",{FILL}"))),
    }
}

/// Returns `head body`. A long `body` moves to an indented line.
pub(crate) fn hang(head: &str, body: &str) -> String {
    group(format!("{head}{HANG}{body}"))
}

/// Returns a conjunction or disjunction. Each item comes with `true` if it needs parentheses as an infix operand.
pub(crate) fn junction(symbol: &str, items: impl Iterator<Item = (String, bool)>) -> String {
    let operand = |(text, is_loose)| {
        if is_loose {
            format!("{OPERAND}({text}){CLOSE}")
        } else {
            group(text)
        }
    };
    let items: Vec<_> = items.map(operand).collect();
    format!(
        "{JUNCTION}{}{CLOSE}",
        items.join(&format!("{LINE}{symbol} "))
    )
}

/// Returns `IF c THEN a ELSE IF d THEN b ELSE otherwise` for the pairs `(c, a)` and `(d, b)` in `arms`.
pub(crate) fn conditional<T: AsRef<str>>(arms: &[(T, T)], otherwise: &str) -> String {
    let arm = |(n, (condition, value)): (usize, &(T, T))| {
        let keyword = if n == 0 { "IF" } else { "ELSE IF" };
        group(format!(
            "{keyword} {}{LINE}THEN {}",
            condition.as_ref(),
            value.as_ref()
        )) + &LINE.to_string()
    };
    group(format!(
        "{}ELSE {otherwise}",
        arms.iter().enumerate().map(arm).collect::<String>()
    ))
}

/// Returns text from the model whose lines must keep their relative columns.
pub(crate) fn verbatim(text: &str) -> String {
    format!("{VERBATIM}{text}{CLOSE}")
}

/// Returns a comment with the given lines, followed by a line break.
pub(crate) fn comment(lines: &[String]) -> String {
    format!("{COMMENT}{}{CLOSE}{BREAK}", lines.join("\n"))
}

/// Returns the `\*` lines of a comment that starts at `column`. The words are rewrapped if a line would be too long.
pub(crate) fn comment_lines<T: AsRef<str>>(lines: &[T], column: usize) -> Vec<String> {
    let room = WIDTH.saturating_sub(column).max(2 * MIN_ROOM);
    let mut out: Vec<String> = Vec::new();
    let mut has_overflowed = false;
    for line in lines.iter().map(AsRef::as_ref) {
        if !has_overflowed || line.is_empty() {
            out.push("\\*".to_owned());
        }
        has_overflowed = false;
        for word in line.split_whitespace() {
            let Some(last) = out.last_mut() else { continue };
            if last.len() > 2 && last.chars().count() + 1 + word.chars().count() > room {
                out.push(format!("\\* {word}"));
                has_overflowed = true;
            } else {
                last.extend([" ", word]);
            }
        }
    }
    out
}

/// Returns `text` without layout codes, on one line unless it has unconditional line breaks.
pub(crate) fn flat(text: &str) -> String {
    let plain = |c| match c {
        GROUP..=CLOSE => None,
        LINE..=HANG => Some(' '),
        BREAK => Some('\n'),
        c => Some(c),
    };
    text.chars().filter_map(plain).collect()
}

/// Appends `text` to `out` as whole lines, indented by `indent` spaces.
pub(crate) fn write_line(indent: usize, text: &str, out: &mut String) {
    out.push_str(&" ".repeat(indent));
    write(text, out);
    out.push('\n');
}

/// Appends `text` to the last line of `out`. No further line starts to the left of the first one.
///
/// Returns the byte offsets of each visible character in `text` and in `out`, for source maps.
pub(crate) fn write(text: &str, out: &mut String) -> Vec<(usize, usize)> {
    let column = out.chars().rev().take_while(|c| *c != '\n').count();
    let mut printer = Printer {
        out,
        column,
        line_count: 0,
        offsets: Vec::new(),
    };
    printer.group(
        &parse(text),
        column,
        Follower {
            width: 0,
            ends_list: true,
        },
    );
    printer.offsets
}

/// A piece of text with layout codes.
enum Node<'t> {
    /// Text without layout codes, and its byte offset.
    Text(&'t str, usize),
    /// A possible line break: one of [`LINE`], [`INDENT`], [`FILL`], [`HANG`] and [`BREAK`].
    Space(char),
    Group(Group<'t>),
}

struct Group<'t> {
    /// The layout code that opens the group.
    kind: char,
    /// The byte offset of that code.
    offset: usize,
    nodes: Vec<Node<'t>>,
    /// The length of the group on one line.
    width: usize,
}

impl Node<'_> {
    /// Returns the length of the node on one line. It exceeds every line length if the node has a line break.
    fn width(&self) -> usize {
        match self {
            Node::Text(text, _) if text.contains('\n') => 100 * WIDTH,
            Node::Text(text, _) => text.chars().count(),
            Node::Space(BREAK) => 100 * WIDTH,
            Node::Space(_) => 1,
            Node::Group(group) => group.width,
        }
    }
}

fn parse(text: &str) -> Group<'_> {
    fn close<'t>(current: &mut Group<'t>, outer: Group<'t>) {
        let mut inner = std::mem::replace(current, outer);
        inner.width = inner.nodes.iter().map(Node::width).sum();
        current.nodes.push(Node::Group(inner));
    }
    let empty = |kind, offset| Group {
        kind,
        offset,
        nodes: Vec::new(),
        width: 0,
    };
    let mut current = empty(GROUP, 0);
    let mut open = Vec::new();
    let mut start = 0;
    let mut string = StringScanner::default();
    for (at, c) in text.char_indices() {
        let is_text = if matches!(current.kind, VERBATIM | COMMENT) {
            c != CLOSE
        } else {
            string.is_inside(c)
        };
        if is_text || !(GROUP..=BREAK).contains(&c) {
            continue;
        }
        current
            .nodes
            .extend((start < at).then(|| Node::Text(&text[start..at], start)));
        start = at + c.len_utf8();
        match c {
            GROUP..=COMMENT => open.push(std::mem::replace(&mut current, empty(c, at))),
            CLOSE => open
                .pop()
                .into_iter()
                .for_each(|outer| close(&mut current, outer)),
            _ => current.nodes.push(Node::Space(c)),
        }
    }
    current
        .nodes
        .extend((start < text.len()).then(|| Node::Text(&text[start..], start)));
    open.into_iter()
        .rev()
        .for_each(|outer| close(&mut current, outer));
    current.width = current.nodes.iter().map(Node::width).sum();
    current
}

/// A scanner that finds the string literals in TLA+ text.
#[derive(Default)]
struct StringScanner {
    is_open: bool,
    is_escaped: bool,
}

impl StringScanner {
    /// Consumes the next character, and returns `true` if it belongs to a string literal.
    fn is_inside(&mut self, c: char) -> bool {
        let was_open = self.is_open;
        self.is_open ^= c == '"' && !self.is_escaped;
        self.is_escaped = was_open && c == '\\' && !self.is_escaped;
        was_open || self.is_open
    }
}

/// A description of the text after a node.
#[derive(Clone, Copy)]
struct Follower {
    /// The length of the text up to the next possible line break.
    width: usize,
    /// `true` if the text cannot continue the last item of a bulleted list, as an infix operator would.
    ends_list: bool,
}

/// Returns the follower of each node of a group that does not fit on one line. `last` follows the group itself.
fn followers(nodes: &[Node<'_>], mut last: Follower) -> Vec<Follower> {
    let mut all = Vec::new();
    for node in nodes.iter().rev() {
        all.push(last);
        last = match node {
            Node::Space(code) => Follower {
                width: 0,
                ends_list: matches!(*code, LINE | BREAK),
            },
            Node::Text(text, _) => Follower {
                width: last.width + node.width(),
                ends_list: [")", "]", "}", ">>", ",", ";", " THEN", " IN"]
                    .iter()
                    .any(|end| text.starts_with(end)),
            },
            Node::Group(group) => Follower {
                width: last.width + group.width,
                ends_list: false,
            },
        };
    }
    all.reverse();
    all
}

struct Printer<'o> {
    out: &'o mut String,
    column: usize,
    line_count: usize,
    offsets: Vec<(usize, usize)>,
}

impl Printer<'_> {
    fn new_line(&mut self, column: usize) {
        self.out.truncate(self.out.trim_end_matches(' ').len());
        self.out.extend(["\n", &" ".repeat(column)]);
        self.column = column;
        self.line_count += 1;
    }

    fn push(&mut self, text: &str, offset: usize) {
        let visible = text.char_indices().filter(|(_, c)| !c.is_whitespace());
        self.offsets
            .extend(visible.map(|(at, _)| (offset + at, self.out.len() + at)));
        self.out.push_str(text);
        self.column += text.chars().count();
    }

    fn flat(&mut self, node: &Node<'_>) {
        match node {
            Node::Text(text, offset) => self.push(text, *offset),
            Node::Space(_) => self.push(" ", 0),
            Node::Group(group) => group.nodes.iter().for_each(|node| self.flat(node)),
        }
    }

    /// Prints a group. `margin` is the column at which the lines of the enclosing group start.
    fn group(&mut self, group: &Group<'_>, margin: usize, follower: Follower) {
        // A group that starts far to the right gives up its alignment.
        let base = if self.column + MIN_ROOM > WIDTH {
            self.column.min(margin + 2)
        } else {
            self.column
        };
        match (group.kind, &group.nodes[..]) {
            (VERBATIM, [Node::Text(text, offset)]) => self.lines(text.split('\n'), *offset),
            (COMMENT, [Node::Text(text, offset)]) => {
                let lines = comment_lines(&text.split('\n').collect::<Vec<_>>(), self.column);
                self.lines(lines.iter().map(String::as_str), *offset);
            }
            (_, nodes)
                if self.column + group.width + follower.width <= WIDTH.max(base + MIN_ROOM) =>
            {
                nodes.iter().for_each(|node| self.flat(node));
            }
            (JUNCTION, [_, _, Node::Text(bullet, _), ..])
                if follower.ends_list && base == self.column =>
            {
                self.bullets(group, bullet, follower);
            }
            (_, nodes) => self.broken(nodes, base, follower),
        }
    }

    /// Prints lines that all start at the current column.
    fn lines<'l>(&mut self, lines: impl Iterator<Item = &'l str>, mut offset: usize) {
        let column = self.column;
        for (n, line) in lines.enumerate() {
            if n > 0 {
                self.new_line(column);
            }
            self.push(line, offset);
            offset += line.len() + 1;
        }
    }

    fn bullets(&mut self, junction: &Group<'_>, bullet: &str, follower: Follower) {
        let column = self.column;
        for (n, node) in junction.nodes.iter().enumerate() {
            let Node::Group(item) = node else { continue };
            if n > 0 {
                self.new_line(column);
            }
            self.offsets.push((
                if n == 0 { junction.offset } else { item.offset },
                self.out.len(),
            ));
            self.out.push_str(bullet);
            self.column += bullet.len();
            let follower = if n + 1 == junction.nodes.len() {
                follower
            } else {
                Follower {
                    width: 0,
                    ..follower
                }
            };
            match &item.nodes[..] {
                // The bullets delimit the item, so it needs no parentheses.
                [Node::Text("(", _), Node::Group(inner), Node::Text(")", _)]
                    if item.kind == OPERAND =>
                {
                    self.group(inner, self.column, follower);
                }
                _ => self.group(item, self.column, follower),
            }
        }
    }

    /// Prints the contents of a group that does not fit on one line. Its lines start at the column `base`.
    fn broken(&mut self, nodes: &[Node<'_>], base: usize, follower: Follower) {
        let limit = WIDTH.max(base + MIN_ROOM);
        let mut margin = base;
        let mut piece_start = self.line_count;
        let followers = followers(nodes, follower);
        for (node, follower) in nodes.iter().zip(followers) {
            let fits = self.column + 1 + follower.width <= limit;
            match node {
                Node::Text(text, offset) => self.words(text, *offset, margin + 2, limit),
                Node::Group(group) => self.group(group, margin, follower),
                Node::Space(FILL) if fits && piece_start == self.line_count => self.flat(node),
                Node::Space(HANG) if fits || self.column <= base + SHORT_HEAD => self.flat(node),
                Node::Space(code) => {
                    margin = if matches!(*code, HANG | INDENT) {
                        base + 2
                    } else {
                        base
                    };
                    self.new_line(margin);
                    piece_start = self.line_count;
                }
            }
        }
    }

    /// Prints text without layout codes. As a last resort, lines break at spaces outside string literals.
    fn words(&mut self, text: &str, mut offset: usize, margin: usize, limit: usize) {
        let mut string = StringScanner::default();
        for (n, word) in text
            .split_inclusive(move |c| !string.is_inside(c) && c == ' ')
            .enumerate()
        {
            if n > 0
                && self.column + word.trim_end().chars().count() > limit
                && self.column > margin + SHORT_HEAD
            {
                self.new_line(margin);
            }
            self.push(word, offset);
            offset += word.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(text: &str) -> String {
        let mut out = String::new();
        write(text, &mut out);
        out.replace(&"x".repeat(70), "X")
    }

    fn either_of_two() -> String {
        junction("\\/", [0, 1].into_iter().map(|_| ("x".repeat(70), false)))
    }

    #[test]
    fn a_long_junction_becomes_a_bulleted_list() {
        let both = junction(
            "/\\",
            [(either_of_two(), true), ("y".to_owned(), false)].into_iter(),
        );
        assert_eq!(
            printed(&hang("a ==", &both)),
            "a == /\\ \\/ X\n        \\/ X\n     /\\ y"
        );
    }

    #[test]
    fn a_junction_before_an_operator_stays_infix() {
        assert_eq!(
            printed(&format!("{} => y", either_of_two())),
            "X\n\\/ X => y"
        );
    }

    #[test]
    fn a_string_is_never_broken() {
        let string = format!("\"{0} \\\" {LINE} {0}\"", "x".repeat(70));
        assert_eq!(
            printed(&format!("print {string}")),
            format!("print \"X \\\" {LINE} X\"")
        );
    }
}
