//! Differential tests of the inputs that the compiler shares with TLC: configurations and the module search path.
//!
//! TLC parses each random or mutated configuration twice: as it was generated, and as the compiler prints it after
//! parsing. Both results must be equal.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use fastrand::Rng;
use mpcal_build::Config;
use mpcal_test_support::CommandExt;
use mpcal_tests::tier::scale;
use mpcal_tests::{Tools, mpcal_build, required_path};

/// The keywords that take one name. Every supported version of TLC knows these and the keywords in `LISTS`.
const SINGLE: [&str; 5] = ["SPECIFICATION", "INIT", "NEXT", "VIEW", "SYMMETRY"];
const LISTS: [&str; 8] = [
    "INVARIANT",
    "INVARIANTS",
    "PROPERTY",
    "PROPERTIES",
    "CONSTRAINT",
    "CONSTRAINTS",
    "ACTION_CONSTRAINT",
    "ACTION_CONSTRAINTS",
];
const NAMES: [&str; 8] = ["N", "S", "Nil", "op_1", "2nd", "_x", "IF", "Init"];
const SCALARS: [&str; 12] = [
    "0",
    "007",
    "2147483647",
    "TRUE",
    "FALSE",
    "n1",
    "NEXT",
    r#""""#,
    r#""a b""#,
    r#""\"hi\"""#,
    r#""\\""#,
    r#""(*""#,
];
const BLANKS: [&str; 8] = [
    " ",
    " ",
    " ",
    "\n",
    "\t",
    "\r\n",
    " \\* N = 9\n",
    " (* a (* N = 9 *) b *) ",
];
const DAMAGE: &str = r#"+ - , ; = <- ( ) [ ] { } ! << .. # ? ` " (* *) 2 -1 1.5 \h1F 2147483648 "\q" "\*" x INIT CONSTANT"#;

fn pick(rng: &mut Rng, options: &[&'static str]) -> &'static str {
    options[rng.usize(..options.len())]
}

fn value(rng: &mut Rng, depth: usize, tokens: &mut Vec<&'static str>) {
    if depth == 2 || rng.u8(..3) > 0 {
        return tokens.push(pick(rng, &SCALARS));
    }
    tokens.push("{");
    for n in 0..rng.usize(..4) {
        tokens.extend((n > 0).then_some(","));
        value(rng, depth + 1, tokens);
    }
    tokens.push("}");
}

fn entry(rng: &mut Rng, tokens: &mut Vec<&'static str>) {
    let form = rng.u8(..6);
    match form {
        0 => {
            tokens.extend(["Table", "("]);
            value(rng, 1, tokens);
            tokens.push(",");
            value(rng, 1, tokens);
            tokens.push(")");
        }
        1 => tokens.extend(["I", "!", pick(rng, &NAMES)]),
        _ => tokens.push(pick(rng, &NAMES)),
    }
    let is_operator = form > 0 && rng.u8(..3) == 0;
    tokens.push(if is_operator { "<-" } else { "=" });
    if rng.u8(..4) == 0 {
        tokens.extend(["[", pick(rng, &["Lib", "Naturals"]), "]"]);
    }
    if is_operator {
        tokens.push(pick(rng, &NAMES));
    } else {
        value(rng, 0, tokens);
    }
}

/// Generates a random configuration. For odd seeds, it is mutated at one token.
fn generate(seed: u64) -> String {
    let rng = &mut Rng::with_seed(seed);
    let mut tokens = Vec::new();
    for _ in 0..rng.usize(1..5) {
        match rng.u8(..4) {
            0 => tokens.extend([pick(rng, &SINGLE), pick(rng, &NAMES)]),
            1 => {
                tokens.push(pick(rng, &LISTS));
                (0..rng.usize(..3)).for_each(|_| tokens.push(pick(rng, &NAMES)));
            }
            _ => {
                tokens.push(pick(rng, &["CONSTANT", "CONSTANTS"]));
                (0..rng.usize(..4)).for_each(|_| entry(rng, &mut tokens));
            }
        }
    }
    if seed % 2 == 1 {
        let at = rng.usize(..tokens.len());
        let damage = pick(rng, &DAMAGE.split(' ').collect::<Vec<_>>());
        match rng.u8(..4) {
            0 => drop(tokens.remove(at)),
            1 => tokens[at] = damage,
            2 => tokens.truncate(at),
            _ => tokens.insert(at + 1, damage),
        }
    }
    tokens
        .iter()
        .flat_map(|token| [*token, pick(rng, &BLANKS)])
        .collect()
}

/// Parses a configuration and prints it again. Returns the diagnostics as `Err` if the compiler rejects it or warns
/// that TLC would.
fn read(model: &Path, configuration: &Path) -> Result<String, String> {
    let compilation = Config::new()
        .configuration(configuration)
        .compilation(model)
        .expect("the files exist");
    let report = compilation.report(false);
    if compilation.has_errors() || report.contains("TLC cannot read") {
        return Err(report);
    }
    Ok(compilation
        .configuration()
        .expect("the configuration has no errors")
        .to_string())
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_finds_modules_in_included_directories() {
    let directory = tempfile::tempdir().unwrap();
    let model = "---- MODULE M ----\nEXTENDS Lib\n(* --mpcal M { variables x = 0; { a: x := Limit } }\n\
                 \\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)\n\
                 \\* BEGIN TRANSLATION\n\\* END TRANSLATION\nInv == x = 0\n====\n";
    for (name, text) in [
        ("model/M.tla", model),
        ("model/M.cfg", "SPECIFICATION Spec INVARIANT Inv"),
        ("lib/Lib.tla", "---- MODULE Lib ----\nLimit == 3\n====\n"),
    ] {
        let path = directory.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    // The included directory is relative to the working directory, but TLC runs in the model's directory.
    let output = mpcal_build("tlc --pluscal --include missing --include lib model/M.tla -- -tool")
        .env(
            "TLA2TOOLS_JAR",
            required_path("TLA2TOOLS_JAR").canonicalize().unwrap(),
        )
        .run_in(directory.path());
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(
        text.contains("error: Invariant Inv is violated") && text.contains("x = 3  (was 0)"),
        "{text}"
    );
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn tlc_validates_the_configuration_that_it_is_given() {
    let directory = tempfile::tempdir().unwrap();
    let model = "---- MODULE M ----\n(* --mpcal M { variables x = 0; { a: x := 1 } } *)\n\
                 \\* BEGIN TRANSLATION\n\\* END TRANSLATION\nInv == x = 0\n====\n";
    // TLC would silently drop the invariant in the unclosed comment.
    let damaged = "SPECIFICATION Spec (* INVARIANT Inv";
    for (name, text) in [
        ("M.tla", model),
        ("M.cfg", damaged),
        ("good.cfg", "SPECIFICATION Spec"),
        ("bad.cfg", damaged),
    ] {
        fs::write(directory.path().join(name), text).unwrap();
    }
    for (name, code) in [("good.cfg", 0), ("bad", 1)] {
        let output = mpcal_build("tlc")
            .arg(directory.path().join("M.tla"))
            .args(["--", "-config", name])
            .run();
        let text = mpcal_tests::text(&output);
        assert_eq!(
            (output.status.code(), text.contains("bad.cfg")),
            (Some(code), code == 1),
            "{text}"
        );
    }
}

#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn configurations_are_read_as_tlc_reads_them() {
    let count = std::env::var("RANDOM_CONFIGURATIONS").map_or(scale(300, 1000), |count| {
        count.parse().expect("RANDOM_CONFIGURATIONS is a number")
    });
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    fs::write(path("m.tla"), "--mpcal M { { a: skip; } }").unwrap();
    let mut cases = Vec::new();
    for seed in 0..count {
        let text = generate(seed);
        let file = path(&format!("{seed}.cfg"));
        fs::write(&file, &text).unwrap();
        let ours = read(&path("m.tla"), &file);
        if let Ok(printed) = &ours {
            fs::write(path(&format!("{seed}-printed.cfg")), printed).unwrap();
        }
        cases.push((seed, text, ours));
    }
    let readings: HashMap<_, _> = Tools::get()
        .configurations(directory.path())
        .into_iter()
        .collect();
    let mut accepted = 0;
    for (seed, text, ours) in &cases {
        let theirs = &readings[&format!("{seed}.cfg")];
        match ours {
            Ok(printed) => {
                assert!(
                    !theirs.starts_with("refused"),
                    "seed {seed}: {theirs}\n{text}"
                );
                assert_eq!(
                    theirs,
                    &readings[&format!("{seed}-printed.cfg")],
                    "seed {seed}:\n{text}\n\n{printed}"
                );
                accepted += 1;
            }
            // TLC accepts punctuation in place of an operator, as in `S <- ]`. Its parsed result hides this if a later
            // entry overrides `S` again.
            Err(report)
                if report.contains("expected the name of an operator")
                    && theirs.contains("<- ") => {}
            Err(report) => assert!(
                !theirs.starts_with("ok "),
                "seed {seed}: TLC reads {theirs}\n{text}\n{report}"
            ),
        }
    }
    assert!(
        (count / 4..count * 3 / 4).contains(&accepted),
        "{accepted} of {count} are accepted"
    );
}
