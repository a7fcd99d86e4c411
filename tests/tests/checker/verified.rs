//! Differential tests of `mpcal-build verify` against TLC: both find the same number of states and the same violations.
//!
//! Also tests the command's error messages, branch coverage and ITF export.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use mpcal_test_support::CommandExt;
use mpcal_tests::tier::{is_nightly, is_sampled, sample, scale};
use mpcal_tests::{
    Tools, copy_of_models, depth_matches_tlc, files, fixtures, mpcal_build, name, root, sizes, text,
};
use parking_lot::Mutex;
use serde_json::{Value, json};

/// The time limit in seconds for one run of TLC. A configuration that takes longer is not compared.
const TLC_TIMEOUT_SECONDS: u32 = 120;

/// The time limit in seconds for a run of TLC that must finish, even on a busy machine.
const TLC_HANG_SECONDS: u32 = 900;

/// Runs `mpcal-build verify` and returns its exit code and JSON report.
fn verify(
    directory: &Path,
    file: &str,
    config: &str,
    extra_arguments: &[&str],
) -> (Option<i32>, Value) {
    let output = mpcal_build("verify --message-format json --config")
        .args([config, file])
        .args(extra_arguments)
        .run_in(directory);
    // A model that cannot be explored produces diagnostics instead of a JSON report.
    let report = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| json!({ "error": text(&output) }));
    (output.status.code(), report)
}

/// Copies the models and configurations in the directory of `model` to a temporary directory, and translates `model` to
/// TLA+.
fn prepare(model: &Path) -> tempfile::TempDir {
    let directory = copy_of_models(model.parent().expect("a file is in a directory"));
    let file = format!("{}.tla", name(model));
    let output = mpcal_build("tla").arg(&file).run_in(directory.path());
    assert!(output.status.success(), "{file}: {}", text(&output));
    directory
}

/// Returns each model of the examples and fixtures that has configurations, together with those configurations.
fn models() -> Vec<(PathBuf, Vec<PathBuf>)> {
    let mut directories = mpcal_tests::example_directories();
    directories.extend(["models", "checked"].map(fixtures));
    directories.sort();
    let mut configured = Vec::new();
    for directory in directories {
        let models = mpcal_tests::models(&directory);
        for model in models
            .iter()
            .filter(|model| !name(model).ends_with("_twin"))
        {
            let is_only = models.len() == 1;
            let is_for_model = |config: &PathBuf| {
                let has_module = config.with_extension("tla").is_file();
                (is_only && !has_module) || name(config) == name(model)
            };
            let configs: Vec<_> = files(&directory, "cfg")
                .into_iter()
                .filter(is_for_model)
                .collect();
            if !configs.is_empty() {
                configured.push((model.clone(), configs));
            }
        }
    }
    configured
}

/// Asserts that `verify` and TLC have the same state counts and depth. Returns `false`, without comparing, if TLC does
/// not finish within `seconds`.
fn compare(tools: &Tools, directory: &Path, model: &str, config: &str, seconds: u32) -> bool {
    let file = format!("{model}.tla");
    let start = Instant::now();
    let output = tools.explore(directory, &file, config, 2, seconds);
    let tlc_time = start.elapsed();
    let holds_in_tlc = output.contains("No error has been found");
    let Some((generated, distinct, depth)) =
        sizes(&output).filter(|_| holds_in_tlc && tlc_time.as_secs() < seconds.into())
    else {
        assert!(
            !output.contains("Error: ") || holds_in_tlc,
            "{model} {config}: {output}"
        );
        println!("{model} {config}: TLC takes more than {seconds} s");
        return false;
    };
    // Large models are slow in a debug build, so they run only with two threads.
    for threads in ["1", "2"]
        .into_iter()
        .filter(|threads| *threads == "2" || distinct < 20_000)
    {
        let (code, report) = verify(
            directory,
            &file,
            config,
            &["--allow-deadlock", "--threads", threads],
        );
        let [ours @ .., our_depth] =
            ["generated", "distinct", "depth"].map(|count| report[count].as_u64().unwrap_or(0));

        // TLC 2.15 generates more duplicates of the scheduler's states than later versions, which `verify` follows.
        let first = usize::from(model == "scheduler");
        assert_eq!(
            ours[first..],
            [generated, distinct][first..],
            "{model} {config}: {report}"
        );
        assert!(
            depth_matches_tlc(our_depth, depth),
            "{model} {config}: TLC reaches depth {depth}: {report}"
        );
        assert_eq!(
            (code, &report["error"]),
            (Some(0), &Value::Null),
            "{model} {config}: {report}"
        );
        if threads == "2" {
            let ours =
                Duration::from_secs_f64(report["seconds"].as_f64().expect("`seconds` is a number"));
            println!("{model} {config}: {distinct} states, {ours:.2?}, TLC {tlc_time:.2?}");
        }
    }
    true
}

/// The configurations that are not compared: those that take TLC a long time or resemble others, and `consensus`, whose
/// `VIEW` makes the result depend on which of several states is found first, which is nondeterministic with two
/// workers.
#[rustfmt::skip]
const SKIPPED_CONFIGS: [&str; 20] = [
    "dqueue", "loadbalancer", "shopcart", "consensus",
    "raftkv", "pre-vote", "sessions", "forgotten", "trailing", "transfer", "members", "reads", "old-terms", "trace",
    "leases", "lease-transfer", "liveness", "lost-disk", "single", "forwarding",
];

/// The models that are compared unless the suite runs at full size.
const CI_MODELS: [&str; 2] = ["commit", "echo"];

/// `verify` has the same state counts as TLC for every configuration that TLC explores within the time limit.
#[test]
#[cfg_attr(not(tlc), ignore = "needs TLA2TOOLS_JAR and Java")]
fn every_model_has_the_states_that_tlc_finds() {
    let tools = Tools::get();
    let models = Mutex::new(models().into_iter());
    let compared = AtomicUsize::new(0);
    let next = || {
        models
            .lock()
            .find(|(model, _)| is_nightly() || CI_MODELS.contains(&name(model)))
    };
    let work = || {
        while let Some((model, configs)) = next() {
            let directory = prepare(&model);
            for config in configs
                .iter()
                .map(|config| name(config))
                .filter(|config| !SKIPPED_CONFIGS.contains(config))
            {
                let config = format!("{config}.cfg");
                let is_done = compare(
                    &tools,
                    directory.path(),
                    name(&model),
                    &config,
                    TLC_TIMEOUT_SECONDS,
                );
                compared.fetch_add(usize::from(is_done), Ordering::Relaxed);
            }
        }
    };
    // Use two threads, because this test is the slowest and starts last.
    std::thread::scope(|threads| {
        threads.spawn(work);
        work();
    });
    assert!(
        compared.into_inner() >= scale(CI_MODELS.len(), 14),
        "too few configurations were compared"
    );
}

/// Injects a bug on each side of a seam (an assume-guarantee interface): one side breaks its guarantee, and the other
/// relies on something that is not guaranteed.
#[test]
fn seam_violations_are_detected() {
    for (model, right, wrong, expected) in [
        (
            "consensus",
            "await told < length;",
            "await told < Len(log);",
            "agreement.tla:20: assertion failed",
        ),
        (
            "store",
            "if (~IsDone(sessions, command)) {",
            "if (TRUE) {",
            "invariant ToldRight is violated",
        ),
    ] {
        let directory = copy_of_models(&root().join("examples/modular"));
        let file = format!("{model}.tla");
        let text = fs::read_to_string(directory.path().join(&file)).expect("the model exists");
        assert!(
            text.contains(right),
            "{model}: the fault no longer fits the model"
        );
        fs::write(directory.path().join(&file), text.replacen(right, wrong, 1))
            .expect("the file can be written");
        let output = mpcal_build("verify --allow-deadlock")
            .arg(&file)
            .run_in(directory.path());
        let printed = mpcal_tests::text(&output);
        assert!(
            output.status.code() == Some(1) && printed.contains(expected),
            "{model}: {printed}"
        );
    }
}

#[test]
#[ignore = "needs PGO_CHECKOUT: cargo xtask corpus"]
fn the_models_of_pgo_have_the_states_that_tlc_finds() {
    let tools = Tools::get();
    let checkout = mpcal_tests::required_path("PGO_CHECKOUT");
    for (system, config) in [("dqueue", "dqueue"), ("locksvc", "locksvc")] {
        let model = checkout.join("systems").join(system);
        let model = files(&model, "tla")
            .into_iter()
            .find(|path| name(path) == config)
            .expect("the system has a model");
        let directory = prepare(&model);
        assert!(
            compare(
                &tools,
                directory.path(),
                config,
                &format!("{config}.cfg"),
                TLC_HANG_SECONDS
            ),
            "{system}"
        );
    }
}

/// Invariants and properties of every form, under `Spec` and under specifications that the module defines, have the
/// same verdicts as in TLC.
fn properties_of_every_form_match_tlc(tools: Option<&Tools>) {
    let model = fixtures("asked/asked.tla");
    let text = fs::read_to_string(&model).expect("the fixture exists");
    let directory = tools.map_or_else(
        || tempfile::tempdir().expect("a directory can be made"),
        |_| prepare(&model),
    );
    if tools.is_none() {
        fs::write(directory.path().join("asked.tla"), &text).expect("the file can be written");
    }
    let marked = |section: &'static str| {
        text.lines().filter_map(move |line| {
            line.strip_prefix("\\* ")?
                .strip_prefix(section)?
                .strip_prefix(' ')
        })
    };
    let specifications: Vec<_> = std::iter::once("Spec")
        .chain(marked("SPECIFICATION"))
        .collect();
    let mut checked_count = 0;
    let mut violated_count = 0;
    let mut holding = BTreeMap::<&str, String>::new();
    let head = |specification: &str| {
        format!(
            "SPECIFICATION {specification}\nCONSTANTS Most = 2 defaultInitValue = defaultInitValue\n"
        )
    };
    for section in ["INVARIANT", "PROPERTY"] {
        for (name, expected) in marked(section).filter_map(|line| line.split_once(": ")) {
            for specification in &specifications[..if section == "PROPERTY" {
                specifications.len()
            } else {
                1
            }] {
                let setting = format!("{section} {name}\n");
                fs::write(
                    directory.path().join("one.cfg"),
                    head(specification) + &setting,
                )
                .expect("the file can be written");
                let (code, report) = verify(
                    directory.path(),
                    "asked.tla",
                    "one.cfg",
                    &["--allow-deadlock"],
                );
                let holds = code == Some(0);
                assert!(
                    *specification != "Spec" || holds == (expected == "holds"),
                    "{name}: {report}"
                );
                let sampled_tools = tools.filter(|_| is_sampled(violated_count, 20));
                violated_count += usize::from(!holds);
                if holds {
                    *holding.entry(specification).or_default() += &setting;
                } else if let Some(tools) = sampled_tools {
                    let output = tools.check(directory.path(), "asked.tla", "one.cfg");
                    assert!(
                        !output.contains("No error has been found"),
                        "{specification}, {name}: {report}\n{output}"
                    );
                    let states = output
                        .lines()
                        .filter(|line| line.starts_with("State "))
                        .count();
                    let our_length = report["behaviour"].as_array().map_or(0, Vec::len);
                    // With two workers, TLC may find a longer counterexample.
                    assert!(
                        section != "INVARIANT" || our_length <= states,
                        "{name}: {our_length} states, TLC has {states}\n{report}\n{output}"
                    );
                }
                checked_count += 1;
            }
        }
    }
    assert!(
        checked_count >= 40,
        "only {checked_count} properties were checked"
    );
    // TLC checks all properties that hold under one specification in a single run.
    let Some(tools) = tools else { return };
    for (specification, settings) in sample(holding, 1) {
        fs::write(
            directory.path().join("one.cfg"),
            head(specification) + &settings,
        )
        .expect("the file can be written");
        let output = tools.check(directory.path(), "asked.tla", "one.cfg");
        assert!(
            output.contains("No error has been found"),
            "{specification}: {settings}\n{output}"
        );
    }
}
mpcal_tests::test_with_tlc!(properties_of_every_form_match_tlc);

/// An unusual specification, property or configuration is either checked, if necessary through the translation, or
/// rejected with a message that names the problem.
#[test]
fn each_form_of_input_is_checked_or_rejected() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let model = |definitions: &str| {
        let block = "--mpcal M { variables x = 0; fair process (p \\in 1..2) { a: x := x + 1; } }";
        format!("---- MODULE m ----\nEXTENDS Naturals\n(*\n{block}\n*)\n{definitions}\n====\n")
    };
    for (definitions, config, code, expected) in [
        (
            "S == Spec /\\ WF_vars(Next)",
            "SPECIFICATION S",
            0,
            "no error was found",
        ),
        (
            "S == Init /\\ [][Next]_vars /\\ WF_x(p(1))",
            "SPECIFICATION S",
            0,
            " 4 distinct",
        ),
        (
            "S == Init /\\ WF_vars(Next)",
            "SPECIFICATION S",
            1,
            "has no conjunct of the form `[][Next]_vars`",
        ),
        (
            "Spec == x = 1 /\\ [][Next]_vars",
            "SPECIFICATION Spec",
            1,
            "`Spec` is already defined",
        ),
        (
            "Init == x = 1\nS == Init /\\ [][Next]_vars",
            "SPECIFICATION S",
            1,
            "`Init` is already defined",
        ),
        (
            "Idle == x' = x + 1\nS == Init /\\ [][Next \\/ Idle]_vars",
            "SPECIFICATION S",
            1,
            "gives no value to `pc'`",
        ),
        (
            "P == x < 2",
            "CONSTANT N = <<1>>\nINVARIANT P",
            1,
            "the configuration cannot be read",
        ),
        (
            "P == x < 2",
            "INVARIANT P\nCHECK_DEADLOCK MAYBE",
            1,
            "the configuration cannot be read",
        ),
        ("P == x < 2", "Inv P", 1, "the configuration cannot be read"),
        (
            "",
            "SPECIFICATION Spec",
            0,
            "lists no invariant and no property",
        ),
        (
            "P == x < 3\nQ == x < 2",
            "INVARIANTS P Q",
            1,
            "invariant Q is violated",
        ),
        (
            "",
            "CONSTANT defaultInitValue = 0",
            0,
            "no constant or definition `defaultInitValue`",
        ),
        ("", "INIT Init\nNEXT Next", 0, "no error was found"),
        (
            "P == <>(x = 2)",
            "SPECIFICATION Spec\nPROPERTY P",
            0,
            "no error was found",
        ),
        // Without fairness, the system may stutter forever.
        (
            "P == <>(x = 2)",
            "INIT Init\nNEXT Next\nPROPERTY P",
            1,
            "property P is violated",
        ),
        (
            "Begin == x = 1",
            "INIT Begin\nNEXT Next",
            1,
            "gives no value to `pc`",
        ),
        (
            "P == {}",
            "SPECIFICATION Spec\nSYMMETRY P",
            0,
            "no error was found",
        ),
        (
            "P == {1}",
            "SPECIFICATION Spec\nSYMMETRY P",
            1,
            "expected a permutation of model values in the SYMMETRY",
        ),
        (
            "P == [y |-> 7 * x]\nI == x < 2",
            "ALIAS P\nINVARIANT I",
            1,
            "takes a\n    y = 14\n",
        ),
        (
            "P == x\nI == x < 2",
            "ALIAS P\nINVARIANT I",
            1,
            "takes a\n    x = 2\n",
        ),
        (
            "",
            "SPECIFICATION Spec\nPROPERTY Termination",
            0,
            "checked: Termination",
        ),
        (
            "",
            "INIT Init\nNEXT Next\nPROPERTY Termination",
            1,
            "property Termination is violated",
        ),
        (
            "P == [y |-> ENABLED Next]",
            "ALIAS P",
            0,
            "`ALIAS` is ignored",
        ),
        (
            "P == x = 1",
            "CONSTANT Init <- P",
            1,
            "gives no value to `pc`",
        ),
        (
            "P == x[1]",
            "SPECIFICATION Spec\nVIEW P",
            1,
            "VIEW has no value",
        ),
        (
            "P == x = 2",
            "SPECIFICATION Spec\nPOSTCONDITION P",
            1,
            "the variable `x` has no value here",
        ),
        (
            "P == <>(x = 2)\nV == x",
            "SPECIFICATION Spec\nPROPERTY P\nVIEW V",
            0,
            "searching without SYMMETRY and VIEW",
        ),
        (
            "P == <>(x = 2)\nA == x' < 2",
            "SPECIFICATION Spec\nPROPERTY P\nACTION_CONSTRAINT A",
            0,
            "checked: P",
        ),
        ("P == <>[][x' > x]_x", "PROPERTY P", 0, "checked: P"),
        (
            "P == {<>(x = 1)} = {}",
            "PROPERTY P",
            1,
            "a temporal formula cannot be an operand",
        ),
        (
            "P == \\E n \\in 1..13 : <>(x = n)",
            "SPECIFICATION Spec\nPROPERTY P",
            0,
            "no error was found",
        ),
        (
            "P == <>(\\A n \\in 1..40 : x = n \\/ [](x < n))",
            "PROPERTY P",
            1,
            "P is too complex for liveness checking",
        ),
        (
            "RECURSIVE R(_)\nR(n) == <>R(n + 1)\nP == R(0)",
            "PROPERTY P",
            1,
            "is too large",
        ),
        (
            "RECURSIVE R(_)\nR(n) == <>R(n + 1)\nP == R(x)",
            "PROPERTY P",
            1,
            "its recursion does not end",
        ),
        (
            "P == <>(x = 2)\nC == x < 2",
            "SPECIFICATION Spec\nPROPERTY P\nCONSTRAINT C",
            0,
            "checked: P",
        ),
        (
            "P == ENABLED (x' = 1)",
            "SPECIFICATION Spec\nINVARIANT P",
            0,
            "checked: P",
        ),
        (
            "RECURSIVE R(_, _)\nR(n, a) == n = 0 \\/ R(n - 1, a)\nRECURSIVE D(_)\nD(n) == D(n + 1)\nP == R(x, D(x))",
            "INVARIANT P",
            0,
            "checked: P",
        ),
        (
            "P == x' = 1",
            "SPECIFICATION Spec\nINVARIANT P",
            1,
            "is not a state predicate",
        ),
        (
            "P == stack = <<>>",
            "SPECIFICATION Spec\nINVARIANT P",
            1,
            "`stack` is not defined",
        ),
        (
            "P(a) == a",
            "SPECIFICATION Spec\nINVARIANT P",
            1,
            "no operator `P` without parameters is defined",
        ),
        (
            "",
            "SPECIFICATION Spec\nINVARIANT Q",
            1,
            "no operator `Q` without parameters is defined",
        ),
        (
            "ASSUME 1 = 2",
            "SPECIFICATION Spec",
            1,
            "this assumption is false",
        ),
    ] {
        fs::write(directory.path().join("m.tla"), model(definitions))
            .expect("the file can be written");
        fs::write(directory.path().join("m.cfg"), format!("{config}\n"))
            .expect("the file can be written");
        let output = mpcal_build("verify m.tla").run_in(directory.path());
        let printed = text(&output);
        assert!(
            output.status.code() == Some(code) && printed.contains(expected),
            "{definitions}; {config}: {printed}"
        );
    }
}

#[test]
fn branches_are_counted() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let label = "a: while (x < 3) {\neither { x := x + 1; }\nor { await x > 5; };\n};";
    let model = format!(
        "---- MODULE m ----\nEXTENDS Naturals\n(* --mpcal M {{ variables x = 0; process (p = 1) {{\n{label} }} }} *)\n====\n"
    );
    fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
    fs::write(directory.path().join("m.cfg"), "").expect("the file can be written");
    let (_, report) = verify(directory.path(), "m.tla", "m.cfg", &["--branches"]);
    let taken = report["taken"]
        .as_array()
        .expect("`taken` is an array")
        .iter()
        .map(|taken| format!("{} {}", taken[1], taken[2]));
    let expected = [
        r#""a" 4"#,
        r#""a (m.tla:4:11 is TRUE)" 3"#,
        r#""a (m.tla:4:11 is FALSE)" 1"#,
        r#""a (arm 1 at m.tla:5:15)" 3"#,
        r#""a (arm 2 at m.tla:6:12)" 0"#,
    ];
    assert_eq!(taken.collect::<Vec<_>>(), expected);
}

/// Regression tests for models that a checker can easily accept by mistake, or translate incorrectly.
fn subtle_models_match_tlc(tools: Option<&Tools>) {
    let turns = "archetype W(ref x) { a: while (TRUE) { x := (x + 1) % 3; }; }
        variable x = 0; fair process (P \\in 1..2) == instance W(ref x);";
    let counts = "archetype W(ref y) { a: while (y < Limit) { y := y + 1; }; }
        variable x = 0; process (P = 1) == instance W(ref x);";
    let cases = [
        // Definitions of sets that cannot be enumerated.
        ("", "", turns, "Even == {n \\in Nat : n % 2 = 0}\nP == x \\in Even", "INVARIANT P", false),
        (
            "",
            "",
            turns,
            "R(k) == LET K == {k} IN [n : Nat, k : K]\nP == {[n |-> x, k |-> 1]} \\subseteq R(1)",
            "INVARIANT P",
            true,
        ),
        // Overrides of operators that only the properties use.
        ("", "", turns, "S == 5\nZ == 0\nP == x + Z < 3", "CONSTANT Z <- S\nINVARIANT P", false),
        ("", "", turns, "S == x = 5\nZ == TRUE\nP == <>Z", "CONSTANT Z <- S\nPROPERTY P", false),
        // Properties that quantify over all processes.
        ("", "", turns, "P == \\A p \\in ProcSet : <>(x = 5)", "PROPERTY P", false),
        ("", "", turns, "All(S) == <>(\\A p \\in S : pc[p] = \"b\")\nP == All(ProcSet)", "PROPERTY P", false),
        // A variable that is passed through several operators and primed in the last one.
        ("", "", turns, "In(b) == b' >= b\nOut(a) == In(a)\nP == [][Out(x)]_x", "PROPERTY P", false),
        (
            "",
            "",
            turns,
            "In(b) == b' > b\nOut(a) == In(a)\nUp == Out(x)\nP == x < 2",
            "ACTION_CONSTRAINT Up\nINVARIANT P",
            false,
        ),
        // Operators in `define` see the values from before the step.
        (
            "",
            "",
            "define { IsOne == x = 1 }
            archetype W(ref y) { a: y := 1; if (IsOne) { b: y := 7; } else { c: y := 8; }; }
            variable x = 0; process (P = 1) == instance W(ref x);",
            "P == x # 8",
            "INVARIANT P",
            false,
        ),
        // An operator that the configuration overrides with a value, and an `ASSUME` in an extended module.
        ("", "Limit == 5", counts, "P == x # 6", "CONSTANT Limit = 6\nINVARIANT P", false),
        (", other", "Limit == 5", counts, "P == TRUE", "INVARIANT P", false),
        // Differences and intersections of infinite sets, and an element of an argument that is passed on and primed.
        (
            "",
            "CONSTANT N ASSUME N \\in Nat \\ {0} /\\ N \\in Nat \\cap (1..9)",
            turns,
            "P == x < 3",
            "CONSTANT N = 3\nINVARIANT P",
            true,
        ),
        ("", "", turns, "In(b) == b' >= 0\nAt(g) == In(g[1])\nf == <<x>>\nP == [][At(f)]_x", "PROPERTY P", true),
        // One assignment of a `||` goes through a mapping macro and reads the old value of the other's target.
        (
            "",
            "",
            "mapping macro Log { read { yield $variable; } write { yield Append($variable, $value); } }
            archetype A(ref log) variables n = 0, value = 7; { l: n := n + 1 || log := n; }
            variables all = <<>>; process (P = 1) == instance A(ref all) mapping all via Log;",
            "P == all \\in {<<>>, <<0>>}",
            "INVARIANT P",
            true,
        ),
    ];
    for (index, (extends, before, block, after, config, holds)) in cases.into_iter().enumerate() {
        let directory = tempfile::tempdir().expect("a directory can be made");
        let write = |name: &str, text: String| {
            fs::write(directory.path().join(name), text).expect("the file can be written")
        };
        write(
            "m.tla",
            format!(
                "---- MODULE m ----\nEXTENDS Integers, Sequences{extends}\n{before}\n(*\n--mpcal M {{ {block} }}\n*)\n\\* BEGIN \
                 TRANSLATION\n\\* END TRANSLATION\n{after}\n====\n"
            ),
        );
        write(
            "other.tla",
            "---- MODULE other ----\nASSUME 1 = 2\n====\n".to_owned(),
        );
        write("m.cfg", format!("SPECIFICATION Spec\n{config}\n"));
        let (code, report) = verify(directory.path(), "m.tla", "m.cfg", &["--allow-deadlock"]);
        assert_eq!(code == Some(0), holds, "{block}, {after}: {report}");
        let Some(tools) = tools.filter(|_| is_sampled(index, 11)) else {
            continue;
        };
        let output = mpcal_build("tla m.tla").run_in(directory.path());
        assert!(output.status.success(), "{block}: {}", text(&output));
        let printed = tools.check(directory.path(), "m.tla", "m.cfg");
        assert_eq!(
            printed.contains("No error has been found"),
            holds,
            "{block}, {after}: {printed}"
        );
    }
}
mpcal_tests::test_with_tlc!(subtle_models_match_tlc);

/// Common beginner mistakes produce messages that explain the cause.
#[test]
fn beginner_mistakes_are_explained() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let run_verify = |model: &str, config: &str| {
        fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
        fs::write(directory.path().join("m.cfg"), config).expect("the file can be written");
        let output = mpcal_build("verify m.tla").run_in(directory.path());
        text(&output)
    };
    let model = "---- MODULE m ----
EXTENDS Integers, Sequences
CONSTANT Server
(*
--mpcal M {
  mapping macro Link {
    read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
    write { yield Append($variable, $value); }
  }
  archetype Client(ref network[_])
  variables answer;
  {
    ask: network[Server] := self;
    hear: answer := network[self];
  }
  archetype Answering(ref network[_])
  {
    serve: while (TRUE) { with (from = network[0]) { network[from] := TRUE; }; };
  }
  variables network = [i \\in 0..1 |-> <<>>];
  fair process (server = 0) == instance Answering(ref network[_]) mapping network[_] via Link;
  process (client = 1) == instance Client(ref network[_]) mapping network[_] via Link;
}
*)
Answered == <>(pc[1] = \"Done\")
====
";
    let config = |more: &str| format!("SPECIFICATION Spec\nCONSTANT Server = 0\n{more}\n");
    let together = model.replace("hear: answer", "answer");
    for (model, config, expected) in [
        (
            &*together,
            config(""),
            "Client(1) waits at m.tla:14: answer := network[self];",
        ),
        (
            model,
            config(""),
            "Answering(0) waits at m.tla:18: serve: while",
        ),
        (model, config(""), "add `CHECK_DEADLOCK FALSE`"),
        (
            model,
            config("PROPERTY Answered\nCHECK_DEADLOCK FALSE"),
            "Client(1) could take ask, but does not have to: it is not `fair`",
        ),
        (
            model,
            config("").replace('0', "7"),
            "m.tla:8: 7 is not in the domain of the function; used at m.tla:13",
        ),
        (
            model,
            config("PROPERTIE Answered"),
            "did you mean `PROPERTIES` for `PROPERTIE`?",
        ),
        (
            model,
            config("").replace("Server", "Sever"),
            "constant Server has no value; the configuration has one for Sever",
        ),
        (
            model,
            "SPECIFICATION Spec".to_owned(),
            "constant Server has no value: assign it in the model's `.cfg`",
        ),
    ] {
        let printed = run_verify(model, &config);
        assert!(printed.contains(expected), "{expected}: {printed}");
    }
}

/// `--itf` writes a counterexample in the Informal Trace Format, which trace viewers read. A lasso records the index at
/// which its loop starts.
#[test]
fn a_counterexample_is_an_itf_trace() {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let block = "--mpcal M {
        variables n = 0, set = {}, pair = <<1, TRUE>>, record = [kind |-> \"a\"], table = [x \\in {3, 5} |-> x];
        fair process (p \\in 1..2) variables own = 7;
        { a: while (n < 2) { n := n + 1; set := set \\cup {self}; } }
      }";
    let definitions = "Small == n < 2\nNever == <>(n = 3)";
    let model =
        format!("---- MODULE m ----\nEXTENDS Naturals\n(*\n{block}\n*)\n{definitions}\n====\n");
    fs::write(directory.path().join("m.tla"), model).expect("the file can be written");
    let trace = |config: &str| {
        fs::write(
            directory.path().join("m.cfg"),
            format!("SPECIFICATION Spec\n{config}\n"),
        )
        .expect("the file can be written");
        let (code, _) = verify(
            directory.path(),
            "m.tla",
            "m.cfg",
            &["--itf", "trace.itf.json"],
        );
        let written = fs::read_to_string(directory.path().join("trace.itf.json")).ok();
        (
            code,
            written.map(|text| serde_json::from_str::<Value>(&text).expect("the output is JSON")),
        )
    };
    assert_eq!(trace(""), (Some(0), None));
    let (code, itf) = trace("INVARIANT Small");
    let itf = itf.expect("there is a counterexample");
    assert_eq!(
        (code, &itf["#meta"]["description"]),
        (Some(1), &json!("invariant Small is violated"))
    );
    assert_eq!(
        itf["vars"],
        json!(["n", "set", "pair", "record", "table", "p(1)", "p(2)"])
    );
    assert_eq!(itf["states"].as_array().map(Vec::len), Some(3));
    let first = &itf["states"][0];
    assert_eq!(first["n"], json!({ "#bigint": "0" }));
    assert_eq!(first["pair"], json!([{ "#bigint": "1" }, true]));
    assert_eq!(first["record"], json!({ "kind": "a" }));
    assert_eq!(
        first["table"],
        json!({ "#map": [[{ "#bigint": "3" }, { "#bigint": "3" }], [{ "#bigint": "5" }, { "#bigint": "5" }]] })
    );
    assert_eq!(
        first["p(1)"],
        json!({ "pc": "a", "own": { "#bigint": "7" } })
    );
    let last = &itf["states"][2];
    assert_eq!(
        (&last["n"], last["#meta"]["index"].as_u64()),
        (&json!({ "#bigint": "2" }), Some(2))
    );
    assert!(
        last["set"]["#set"]
            .as_array()
            .is_some_and(|set| !set.is_empty()),
        "{last}"
    );
    assert!(itf.get("loop").is_none());
    let (_, itf) = trace("PROPERTY Never");
    let itf = itf.expect("there is a counterexample");
    let states = itf["states"].as_array().map_or(0, Vec::len);
    assert_eq!(
        itf["loop"].as_u64(),
        Some(states as u64 - 1),
        "the behaviour stutters in its last state: {itf:#}"
    );
}
