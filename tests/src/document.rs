//! A minimal Markdown reader for testing the docs. It extracts code blocks, shell commands, links and heading anchors.

use std::fs;
use std::path::{Path, PathBuf};

/// A Markdown file of the repository.
#[derive(Clone, Debug)]
pub struct Document {
    /// The path of the file.
    pub path: PathBuf,
    /// The contents, with `\r\n` replaced by `\n`.
    pub text: String,
}

/// A fenced code block.
#[derive(Clone, Copy, Debug)]
pub struct CodeBlock<'d> {
    /// The 1-based line number of the opening fence.
    pub line: usize,
    /// The language tag after the opening fence.
    pub language: &'d str,
    /// The text between the fences.
    pub text: &'d str,
    /// The file that the block creates or edits, if it follows ``Create `FILE`:`` or ``Edit `FILE`:``.
    pub file: Option<&'d str>,
}

/// A shell command that a document shows after a `$` prompt, with its expected output.
#[derive(Clone, Debug)]
pub struct ConsoleCommand<'d> {
    /// The 1-based line number of the command.
    pub line: usize,
    /// The command line, without the prompt.
    pub command: &'d str,
    /// The expected output: the lines below the command.
    pub output: Vec<&'d str>,
    /// `true` if the output's numbers and line order may vary. A `<!-- numbers vary -->` comment above the block sets
    /// this.
    pub varies: bool,
}

impl Document {
    /// Reads the document at `path`.
    ///
    /// # Panics
    /// If the file cannot be read.
    #[must_use]
    pub fn read(path: impl AsRef<Path>) -> Self {
        let path = path.as_ref().to_owned();
        let text = fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
        Self {
            path,
            text: text.replace("\r\n", "\n"),
        }
    }

    /// Returns the code blocks, in order.
    ///
    /// # Panics
    /// If a block has no closing fence.
    #[must_use]
    pub fn blocks(&self) -> Vec<CodeBlock<'_>> {
        let mut blocks = Vec::new();
        let mut open = None;
        let mut file = None;
        let mut at = 0;
        for (line, text) in (1..).zip(self.text.split_inclusive('\n')) {
            if let Some(language) = text.strip_prefix("```") {
                open = match open {
                    None => {
                        file = instructed_file(&self.text[..at]);
                        Some((line, language.trim(), at + text.len()))
                    }
                    Some((line, language, start)) => {
                        blocks.push(CodeBlock {
                            line,
                            language,
                            text: &self.text[start..at],
                            file,
                        });
                        None
                    }
                };
            }
            at += text.len();
        }
        assert!(
            open.is_none(),
            "{}: a code block has no closing fence",
            self.path.display()
        );
        blocks
    }

    /// Returns the commands in `console` blocks, in order.
    #[must_use]
    pub fn commands(&self) -> Vec<ConsoleCommand<'_>> {
        let mut commands: Vec<ConsoleCommand<'_>> = Vec::new();
        let mut vary_markers = Vec::new();
        for (line, text) in (1..).zip(self.text.lines()) {
            if text == "<!-- numbers vary -->" {
                vary_markers.push(line);
            }
        }
        for block in self
            .blocks()
            .into_iter()
            .filter(|block| block.language == "console")
        {
            // A blank line separates the marker from the block.
            let varies = vary_markers.contains(&(block.line.saturating_sub(2)));
            for (line, text) in (block.line + 1..).zip(block.text.lines()) {
                match text.strip_prefix("$ ") {
                    Some(command) => commands.push(ConsoleCommand {
                        line,
                        command,
                        output: Vec::new(),
                        varies,
                    }),
                    None => commands
                        .last_mut()
                        .expect("a console block starts with a command")
                        .output
                        .push(text),
                }
            }
        }
        commands
    }

    /// Returns the lines outside code blocks.
    fn prose(&self) -> impl Iterator<Item = &str> {
        let mut in_code = false;
        self.text.lines().filter(move |line| {
            let fence = line.starts_with("```");
            in_code ^= fence;
            !in_code && !fence
        })
    }

    /// Returns the targets of all links and images.
    #[must_use]
    pub fn links(&self) -> Vec<&str> {
        // Skip inline code. Search only for `](`, because a link's text may itself be inline code.
        let prose = self.prose().flat_map(|line| line.split('`').step_by(2));
        let links =
            prose.flat_map(|text| text.match_indices("](").map(move |(at, _)| &text[at + 2..]));
        links
            .filter_map(|rest| rest.split([')', ' ']).next())
            .collect()
    }

    /// Returns the anchors that GitHub and mdBook generate for the headings.
    #[must_use]
    pub fn anchors(&self) -> Vec<String> {
        let headings = self.prose().filter(|line| line.starts_with('#'));
        let anchor = |heading: &str| {
            let text = heading.trim_start_matches('#').trim().to_lowercase();
            let kept = text
                .chars()
                .filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
            kept.map(|c| if c == ' ' { '-' } else { c }).collect()
        };
        headings.map(anchor).collect()
    }
}

/// Returns the file that the last sentence of `prose` tells the reader to create or edit.
fn instructed_file(prose: &str) -> Option<&str> {
    let (sentence, file) = prose.trim_end().strip_suffix("`:")?.rsplit_once('`')?;
    let verb = sentence.split_whitespace().next_back()?;
    matches!(verb, "Create" | "Edit").then_some(file)
}
