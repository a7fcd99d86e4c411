//! Differential tests of the TLA+ parser against SANY, and tests of its limits.

use std::fs;
use std::path::Path;

use mpcal_test_support::CommandExt;
use mpcal_tests::tier::is_nightly;
use mpcal_tests::{Tools, files, fixtures, mpcal_build};

/// The verdicts that start a line of a syntax fixture. A `!` marks a snippet on which SANY is known to be wrong, or that
/// has the [`EXTENSION`].
const VERDICTS: [&str; 4] = ["ok", "no", "ok!", "no!"];

/// The title of SANY's test of `.5`. TLA+ no longer allows that literal, but released models may contain it.
const EXTENSION: &str = "Decimal No Leading Zero";

/// One line of a syntax fixture, wrapped in a module.
struct Snippet {
    name: String,
    module: String,
    /// `true` if the snippet is valid TLA+.
    is_valid: bool,
    /// `true` if SANY accepts the snippet.
    sany: bool,
}

/// Reads the snippets in `fixtures/syntax`.
fn snippets() -> Vec<Snippet> {
    let mut list = Vec::new();
    for (name, before) in [("expressions", "x == "), ("units", "")] {
        let text = fs::read_to_string(fixtures("syntax").join(format!("{name}.txt")))
            .expect("the fixture exists");
        for (n, line) in text.lines().enumerate() {
            let Some((verdict, snippet)) =
                line.split_once(' ').filter(|(v, _)| VERDICTS.contains(v))
            else {
                assert!(line.starts_with('#'), "{name}.txt:{}: {line}", n + 1);
                continue;
            };
            let snippet = snippet.replace('¶', "\n");
            let module = format!("---- MODULE snippet ----\n{before}{snippet}\n====\n");
            let is_valid = verdict.starts_with("ok");
            let sany = is_valid != verdict.ends_with('!');
            list.push(Snippet {
                name: format!("{name}_{:03}", n + 1),
                module,
                is_valid,
                sany,
            });
        }
    }
    assert!(list.len() > 500);
    list
}

#[test]
fn snippets_are_parsed_as_sany_parses_them() {
    for Snippet {
        name,
        module,
        is_valid,
        ..
    } in snippets()
    {
        let parsed = mpcal_build::parse(&name, &module);
        assert_eq!(
            parsed.is_ok(),
            is_valid,
            "{name}:\n{module}{}",
            parsed.err().map(|e| e.to_string()).unwrap_or_default()
        );
    }
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn sany_agrees_with_the_fixtures() {
    let tools = Tools::get();
    let directory = tempfile::tempdir().expect("a directory can be made");
    let snippets = snippets();
    for Snippet { name, module, .. } in &snippets {
        fs::write(directory.path().join(format!("{name}.tla")), module)
            .expect("a file can be written");
    }
    let verdicts = tools.verdicts(directory.path());
    for Snippet {
        name, module, sany, ..
    } in snippets
    {
        let verdict = verdicts
            .iter()
            .find(|(path, _)| path.ends_with(format!("{name}.tla")));
        assert_eq!(
            verdict.map(|(_, fine)| *fine),
            Some(sany),
            "{name}:\n{module}"
        );
    }
}

/// The parser accepts exactly those third-party modules that SANY accepts. `TLA_CORPUS` names the directory with the
/// modules.
#[test]
#[ignore = "needs TLA_CORPUS: cargo xtask corpus"]
fn a_corpus_is_parsed_as_sany_parses_it() {
    let corpus = mpcal_tests::required_path("TLA_CORPUS");
    let tools = Tools::get();
    let verdicts = tools.verdicts(&corpus.canonicalize().expect("TLA_CORPUS names a directory"));
    let differs: Vec<String> = verdicts
        .iter()
        .filter_map(|(path, fine)| differs(path, *fine))
        .collect();
    println!(
        "{} of {} modules agree with SANY",
        verdicts.len() - differs.len(),
        verdicts.len()
    );
    assert!(differs.is_empty(), "{}", differs.join("\n"));
}

fn differs(path: &Path, sany_accepts: bool) -> Option<String> {
    let text = String::from_utf8_lossy(&fs::read(path).expect("a file of the corpus can be read"))
        .into_owned();
    let parsed = mpcal_build::parse(&path.display().to_string(), &text);
    let sany_verdict = if sany_accepts {
        "SANY parses it"
    } else {
        "SANY does not parse it"
    };
    let report = parsed
        .as_ref()
        .err()
        .map(ToString::to_string)
        .unwrap_or_default();
    (parsed.is_ok() != sany_accepts)
        .then(|| format!("{}: {sany_verdict}\n{report}", path.display()))
}

/// Parses SANY's own syntax corpus, in the directory that `SANY_CORPUS` names.
///
/// Each file holds several tests. A test has a title between lines of `=` that end in `|||`, then a module, then a line
/// of `-` and the expected syntax tree.
#[test]
#[ignore = "needs SANY_CORPUS: cargo xtask corpus"]
fn the_sany_corpus_is_parsed_as_expected() {
    let corpus = mpcal_tests::required_path("SANY_CORPUS");
    let files = [files(&corpus, "txt"), files(&corpus.join("unicode"), "txt")].concat();
    let texts = files
        .iter()
        .map(|f| fs::read_to_string(f).expect("the file can be read"));
    let entries: Vec<(String, String)> = texts.flat_map(|text| corpus_entries(&text)).collect();
    let differs: Vec<String> = entries
        .iter()
        .filter_map(|(title, module)| corpus_differs(title, module))
        .collect();
    println!(
        "{} of {} are parsed as expected",
        entries.len() - differs.len(),
        entries.len()
    );
    assert!(
        !entries.is_empty() && differs.is_empty(),
        "{}",
        differs.join("\n")
    );
}

/// Returns the title and the module of each test in a corpus file.
fn corpus_entries(text: &str) -> Vec<(String, String)> {
    let rule = |line: &str, c: char| {
        line.ends_with("|||") && line.trim_end_matches('|').chars().all(|d| d == c)
    };
    let lines: Vec<&str> = text.lines().collect();
    let mut entries = Vec::new();
    let mut i = 0;
    let until = |i: &mut usize, c: char| {
        let from = *i;
        *i += lines[from..]
            .iter()
            .position(|l| rule(l, c))
            .unwrap_or(lines.len() - from)
            + 1;
        lines[from..(*i - 1).min(lines.len())].join("\n")
    };
    until(&mut i, '=');
    while i < lines.len() {
        let title = until(&mut i, '=');
        entries.push((title, until(&mut i, '-')));
        until(&mut i, '=');
    }
    entries
}

fn corpus_differs(title: &str, module: &str) -> Option<String> {
    let parsed = mpcal_build::parse(title, module);
    let report = parsed
        .as_ref()
        .err()
        .map(ToString::to_string)
        .unwrap_or_default();
    let is_accepted = !title.contains(":error") || title.starts_with(EXTENSION);
    (parsed.is_ok() != is_accepted).then(|| format!("{title}\n{module}\n{report}"))
}

/// The parser accepts the Unicode operators that newer versions of SANY accept.
#[test]
fn unicode_operators_are_read() {
    let module = "---- MODULE unicode ----
EXTENDS Naturals
CONSTANTS a, b, S
f ≜ ∀ x ∈ S : ∃ y ∈ S : x ≤ y ∧ ¬(x ≠ y) ⇒ x ≥ y ⇔ a ∨ b
g ≜ ⟨1, 2⟩ ∘ ⟨⟩
h ≜ [x ∈ S ↦ (x × x) ∪ ({} ∩ ℕ)]
i ≜ □[a]_b ∧ ◇⟨a⟩_b ∧ (a ↝ b) ∧ (a ⇝ b) ∧ (a ≡ b) ∧ ((a ⟹ b) ⟺ b)
k ≜ [S ⟶ {[x ∈ S ⟼ x]}]
j ≜ /\\ a
    /\\ b ÷ 1 ∉ 1‥2
====
";
    mpcal_build::parse("unicode.tla", module).expect("the module parses");
}

/// A backtracking parser takes time exponential in the nesting depth of each of these inputs.
#[test]
fn nested_input_does_not_take_exponential_time() {
    let start = std::time::Instant::now();
    let unended = format!("{}x == (1\n", "---- MODULE m ----\n".repeat(60));
    assert!(mpcal_build::parse("unended.tla", &unended).is_err());
    let sets = format!(
        "---- MODULE m ----\nx == {}S{}\n====\n",
        "{y \\in ".repeat(40),
        "}".repeat(40)
    );
    assert!(mpcal_build::parse("sets.tla", &sets).is_ok());
    let ifs = format!(
        "--mpcal m {{ archetype A(ref x) {{ start: {}skip; {}}} }}",
        "if (x > 0) { ".repeat(30),
        "}; ".repeat(30)
    );
    assert!(mpcal_build::format("ifs.tla", &ifs).is_ok());
    assert!(
        start.elapsed() < std::time::Duration::from_secs(5),
        "{:?}",
        start.elapsed()
    );
}

/// Returns a statement that is a flat chain of `parts` operands or branches.
fn chain(kind: &str, parts: usize) -> String {
    let numbers = 1..parts;
    match kind {
        "sum" => format!("x := x{};", " + 1".repeat(parts)),
        "difference" => format!(
            "x := (x{}){};",
            " - 1".repeat(parts / 2),
            " + 1".repeat(parts - parts / 2)
        ),
        "else if" => {
            let arms: String = numbers
                .map(|n| format!("else if (x = {n}) {{ x := {n} + 1; }} "))
                .collect();
            format!("if (x = 0) {{ x := 1; }} {arms}else {{ x := 0; }};")
        }
        "ELSE IF" => {
            let arms: String = numbers
                .map(|n| format!("ELSE IF x = {n} THEN {n} + 1 "))
                .collect();
            format!("x := IF x = 0 THEN 1 {arms}ELSE 0;")
        }
        other => panic!("{other}"),
    }
}

/// A flat chain, such as a long sum or `else if` ladder, may be longer than the nesting limit, in every back end and in
/// the TLA+ tools. Chains that are nested in one another count together.
fn chains_may_exceed_the_nesting_limit(tools: Option<&Tools>) {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let run = |command: &str| {
        let mpcal = mpcal_build(command)
            .arg("chain.tla")
            .run_in(directory.path());
        (mpcal.status.success(), mpcal_tests::text(&mpcal))
    };
    for kind in ["sum", "difference", "else if", "ELSE IF"] {
        for parts in [101, 249, 252] {
            let model = format!(
                "---- MODULE chain ----\nEXTENDS Integers\n(*\n--mpcal chain {{\n  variables x = 0;\n  process (P = 1)\n  \
                 {{\n    a: {}\n  }}\n}}\n\\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)\n\
                 \\* BEGIN TRANSLATION\n\\* END TRANSLATION\n====\n",
                chain(kind, parts)
            );
            fs::write(directory.path().join("chain.tla"), model).expect("a file can be written");
            for command in ["check", "rust", "types", "fmt", "pluscal"] {
                let (succeeded, output) = run(command);
                assert_eq!(
                    succeeded,
                    parts < 250,
                    "{kind}, {parts}: {command}\n{output}"
                );
                assert!(
                    succeeded || output.contains("error[nesting-too-deep]: a chain"),
                    "{output}"
                );
            }
            let is_sampled = is_nightly() || (kind, parts) == ("else if", 249);
            if let Some(tools) = tools.filter(|_| parts < 250 && is_sampled) {
                tools.translate(directory.path(), "chain.tla");
                tools.parse(directory.path(), "chain.tla");
            }
        }
    }
}
mpcal_tests::test_with_tlc!(chains_may_exceed_the_nesting_limit);
