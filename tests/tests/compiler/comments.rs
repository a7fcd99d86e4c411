//! Tests that the formatter keeps a comment between any two tokens in its place, and that formatting is idempotent.

use std::fs;
use std::path::PathBuf;

use mpcal_tests::tier::{sample, scale};
use mpcal_tests::{examples, files, fixtures};

/// The multi-character symbols that the fixtures use. Words and strings are recognized by their characters instead.
const SYMBOLS: &[&str] = &[
    "|->", "<=>", "(+)", "\\/", "/\\", "<<", ">>", ":=", "==", "=>", "->", "<-", "||", "..", "<=",
    ">=", "=<", "/=", "[]", "@@", ":>", "::", "<:", "**", "++", "--", "&&", "^^", "##", "%%", "!!",
    "??", "$$", "//", "(-)", "(.)", "(/)", "(\\X)", "|-", "-|", "|=", "=|", "..", "<>", "~>", "^+",
    "^*", "^#", "-+->",
];

/// A function that takes the column of a token and a comment's text, and returns the text to insert before that token.
type CommentStyle = fn(usize, &str) -> String;

const COMMENT_STYLES: &[(&str, CommentStyle)] = &[
    ("between", |_, c| format!(" (* {c} *) ")),
    ("trailing block comment", |column, c| {
        format!(" (* {c} *)\n{}", pad(column))
    }),
    ("trailing line comment", |column, c| {
        format!(" \\* {c}\n{}", pad(column))
    }),
    ("block comment on its own line", |column, c| {
        format!("\n{0}(* {c} *)\n{0}", pad(column))
    }),
    ("line comment on its own line", |column, c| {
        format!("\n{0}\\* {c}\n{0}", pad(column))
    }),
    ("two-line block comment", |column, c| {
        format!("\n{0}(* {c}\n{0}   {c} *)\n{0}", pad(column))
    }),
];

fn pad(column: usize) -> String {
    " ".repeat(column)
}

/// Returns the path and the unformatted text of each model to test.
fn models() -> Vec<(PathBuf, String)> {
    let all = examples().into_iter().chain(
        ["models", "compile"]
            .iter()
            .flat_map(|n| files(&fixtures(n), "tla")),
    );
    let all = all.map(|p| (p.clone(), fs::read_to_string(p).expect("the model exists")));
    let inline_models = [("crowded", CROWDED), ("loose", LOOSE)]
        .map(|(name, text)| (PathBuf::from(name), text.to_owned()));
    sample(all.filter(|(_, text)| text.contains("--mpcal")), 4)
        .into_iter()
        .chain(inline_models)
        .collect()
}

/// A block that omits optional braces and semicolons, has redundant ones elsewhere, and has several variable lists.
const CROWDED: &str = r"
--mpcal crowded {
define { Twice(n) == 2 * n  Sum ==
  /\ TRUE
  /\ FALSE };
macro m(a,b){ a:=b }; macro none() { skip;; };
procedure p(a,b=1) variable c=1, d; variables e \in {1}; { one: return };
mapping macro M { read { yield $variable }; write { yield $value } }
archetype A(ref x, ref y[_][_], z) variable n=0; variables k, l={1}, { ;;
l1:while(n<2){ n:=n+1; if(n=1) x:=1||n:=n; else if (n=2) skip; else {x:=x+1;}; };
l2:+ await /\ x=1
           /\ n=2; either skip; or with(a=1,b \in {1,2},) k:=a || l:={b}; or { skip };
l3:- if (x=1) if (n=1) skip; else n:=2; when TRUE; {print n}; assert TRUE; m(x,n);
l4: call p(1,2); l5: while(TRUE) l6: { skip } ; \* eat
l7: y[1,2][n]:=[y[1,2][n] EXCEPT !.a=1]; goto Done }
variables x=0, y=[i \in 1..2|->0]; variable z
fair+ process(p\in 1..2)==instance A(ref x,ref y[_][_],1+1) mapping x via M mapping @2[_][_] via M;
process (q=3) variables w=1 { l: skip } }
";

/// A block with tabs and with multi-line lists and records that continue to the left and to the right of their first
/// column.
const LOOSE: &str = "
--mpcal loose
{
\tarchetype A(ref x)
\tvariables r =
\t\t  [a |-> 1,
\t\t   b |-> 2
\t\t  ];
\t{
\tl: await\t/\\ x = 1\t\\/ x = 2
\t\t\t/\\ \\/ r.a = 1
\t\t\t   \\/\tr.b = 2;
\t   r := [r EXCEPT !.a = 1,
\t !.b = 3] || x := IF /\\ TRUE
\t                   /\\ FALSE THEN 1
\t ELSE 2;
\t   x := {y \\in {1, 2} : /\\ y = 1
\t                       /\\ y # 2
\t};
\t with (s = [a |-> 1,
\t   b |-> 2]; t = {1,
\t2}) x := s.a;
\t}
\tvariables x = 1;
\tprocess (p \\in {1,
  2}) == instance A(ref x);
}
";

/// Returns the byte offset of each token of the block, from its opening brace to its closing brace.
fn tokens(text: &str) -> Vec<usize> {
    let mut at = text.find("--mpcal").expect("there is a block");
    at += text[at..]
        .find('{')
        .expect("the block has an opening brace");
    let mut starts = Vec::new();
    let mut depth = 0;
    while at < text.len() {
        let rest = &text[at..];
        let first = rest.chars().next().expect("there is text left");
        let word = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let run = |rest: &str| rest.find(|c| !word(c)).unwrap_or(rest.len());
        if first.is_whitespace() {
            at += first.len_utf8();
            continue;
        }
        if rest.starts_with("\\*") || rest.starts_with("(*") {
            at += comment_length(rest);
            continue;
        }
        starts.push(at);
        at += match first {
            '"' => string_length(rest),
            '\\' if rest[1..].starts_with(|c: char| c.is_ascii_alphabetic()) => 1 + run(&rest[1..]),
            '$' => 1 + run(&rest[1..]),
            c if word(c) => run(rest),
            _ => SYMBOLS
                .iter()
                .find(|s| rest.starts_with(**s))
                .map_or(first.len_utf8(), |s| s.len()),
        };
        depth += i32::from(first == '{') - i32::from(first == '}');
        if depth == 0 {
            break;
        }
    }
    starts
}

/// Returns the length in bytes of the string literal at the start of `text`.
fn string_length(text: &str) -> usize {
    let mut escaped = false;
    let end = text[1..].find(|c| {
        let ends = c == '"' && !escaped;
        escaped = c == '\\' && !escaped;
        ends
    });
    end.expect("a string ends") + 2
}

/// Returns the length in bytes of the comment at the start of `text`.
fn comment_length(text: &str) -> usize {
    if text.starts_with("\\*") {
        return text.find('\n').unwrap_or(text.len());
    }
    let mut depth = 0;
    let mut at = 0;
    loop {
        match text.get(at..at + 2) {
            Some("(*") => (depth, at) = (depth + 1, at + 2),
            Some("*)") => (depth, at) = (depth - 1, at + 2),
            _ => at += text[at..].chars().next().map_or(1, char::len_utf8),
        }
        if depth == 0 {
            return at;
        }
    }
}

/// Returns `text` with a numbered comment inserted at each of `offsets`.
fn commented(text: &str, offsets: &[usize], insert: CommentStyle) -> String {
    let mut out = String::new();
    let mut from = 0;
    for (n, at) in offsets.iter().enumerate() {
        let line = text[..*at].rfind('\n').map_or(0, |n| n + 1);
        out.push_str(&text[from..*at]);
        let column = text[line..*at]
            .chars()
            .fold(0, |w, c| if c == '\t' { w / 8 * 8 + 8 } else { w + 1 });
        out.push_str(&insert(column, &format!("c{n}")));
        from = *at;
    }
    out + &text[from..]
}

/// Normalizes `text` to what the formatter must preserve: removes white space, and treats `,` and `;` as the same
/// separator.
fn squeezed(text: &str) -> String {
    text.chars()
        .filter(|c| !c.is_whitespace())
        .map(|c| if c == ',' { ';' } else { c })
        .collect()
}

/// Normalizes `text` like `squeezed`, and also removes the keywords, braces and semicolons that the formatter may add
/// or respell.
fn stripped(text: &str) -> String {
    let words = squeezed(text)
        .replace("variables", "variable")
        .replace("when", "await");
    words
        .replace("variable", "")
        .chars()
        .filter(|c| !matches!(c, ';' | '{' | '}'))
        .collect()
}

/// Formats `text` and asserts that formatting it again changes nothing.
///
/// Returns `None` if the text does not parse, which can happen when a comment shifts the lines of a bulleted list.
fn formatted(text: &str) -> Option<String> {
    let once = match mpcal_build::format("m.tla", text) {
        Ok(once) => once,
        Err(e) if !e.to_string().contains("internal-error") => return None,
        Err(e) => panic!("{e}\n{text}"),
    };
    let twice = mpcal_build::format("m.tla", &once).unwrap_or_else(|e| panic!("{e}\n{once}"));
    assert!(
        once == twice,
        "formatting is not idempotent:\n{}\n-- input\n{text}",
        difference(&once, &twice)
    );
    Some(once)
}

/// Returns a few lines of both texts around their first difference.
fn difference(one: &str, other: &str) -> String {
    let start = one
        .lines()
        .zip(other.lines())
        .take_while(|(a, b)| a == b)
        .count();
    let few = |text: &str| {
        text.lines()
            .skip(start.saturating_sub(3))
            .take(9)
            .collect::<Vec<_>>()
            .join("\n")
    };
    format!("{}\n-- against\n{}", few(one), few(other))
}

/// Inserts a comment before every token of `text`, and asserts that formatting preserves the text up to `normalize`.
///
/// Returns the number of comments that were preserved, and the number that could not be placed because they break the
/// alignment of a bulleted list.
fn check_every_position(
    text: &str,
    insert: CommentStyle,
    normalize: fn(&str) -> String,
) -> (usize, usize) {
    // To save time, each run has a comment before every fifth token.
    const STRIDE: usize = 5;
    let all = tokens(text);
    let check = |offsets: &[usize]| {
        let text = commented(text, offsets, insert);
        let Some(once) = formatted(&text) else {
            return false;
        };
        assert!(
            normalize(&once) == normalize(&text),
            "{text}\n-- formatted\n{once}"
        );
        true
    };
    let mut preserved = 0;
    let mut unplaceable = 0;
    for start in 0..STRIDE.min(all.len()) {
        let offsets: Vec<usize> = all.iter().copied().skip(start).step_by(STRIDE).collect();
        // If a comment breaks a list, bisect to find it.
        let mut untried = vec![&offsets[..]];
        while let Some(offsets) = untried.pop() {
            match offsets {
                offsets if check(offsets) => preserved += offsets.len(),
                [_] => unplaceable += 1,
                offsets => untried.extend(<[_; 2]>::from(offsets.split_at(offsets.len() / 2))),
            }
        }
    }
    (preserved, unplaceable)
}

/// Runs `check_every_position` with one comment style on every model, both as written and formatted, and returns the
/// summed counts.
fn check_all_models(
    models: &[(PathBuf, String)],
    name: &str,
    insert: CommentStyle,
) -> (usize, usize) {
    let mut preserved = 0;
    let mut unplaceable = 0;
    for (path, text) in models {
        let laid_out =
            formatted(text).unwrap_or_else(|| panic!("{} does not parse", path.display()));
        for (text, normalize) in [
            (text, stripped as fn(&str) -> String),
            (&laid_out, squeezed),
        ] {
            let (model_preserved, model_unplaceable) =
                check_every_position(text, insert, normalize);
            assert!(
                model_unplaceable == 0 || name == "between",
                "{}: {name}: {model_unplaceable}",
                path.display()
            );
            (preserved, unplaceable) =
                (preserved + model_preserved, unplaceable + model_unplaceable);
        }
    }
    (preserved, unplaceable)
}

#[test]
fn a_comment_stays_between_its_tokens() {
    let models = models();
    let counts = std::thread::scope(|scope| {
        let models = &models;
        let threads = COMMENT_STYLES
            .iter()
            .map(|(name, insert)| scope.spawn(move || check_all_models(models, name, *insert)));
        let threads: Vec<_> = threads.collect();
        threads
            .into_iter()
            .map(|worker| {
                worker
                    .join()
                    .expect("the formatter preserves every comment")
            })
            .collect::<Vec<_>>()
    });
    let preserved: usize = counts.iter().map(|(preserved, _)| preserved).sum();
    let unplaceable: usize = counts.iter().map(|(_, unplaceable)| unplaceable).sum();
    println!("{preserved} comments kept, {unplaceable} would break the alignment of a list");
    // `CROWDED` and `LOOSE` have many bulleted lists, and are a larger share of the sample than of all models.
    assert!(
        preserved > scale(5_000, 100_000) && unplaceable * scale(20, 1000) < preserved,
        "{preserved} comments kept, {unplaceable} not placed"
    );
}
