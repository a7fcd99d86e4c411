//! Tests of TLC configuration files: their syntax in every command, the meaning of overrides, and their use with plain
//! specifications. The expected values are those of TLC.
#![cfg(feature = "cli")]

mod alarms;
mod contracts;
mod crashes;
mod distribute;
mod effects;
mod events;
mod growth;
mod history;
mod libraries;
mod links;
mod meaning;
mod message_sets;
mod metamorphic;
mod mistakes;
mod project;
#[cfg(feature = "prove")]
mod proofs;
mod reductions;
mod traces;
mod verdicts;

use project::Project;

const LIB: &str = r"---- MODULE Lib ----
EXTENDS Naturals
LOCAL Hidden == 1
UsesHidden == Hidden
Top == CHOOSE n \in Nat : \A m \in Nat : n >= m
Size == 1
Twice(n) == 2 * n
a ++ b == a + b
====";

const COUNTER: &str = "---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Step
Base == 1
Total == Base + Step
====";

/// Returns a project whose number of states is twice the value of `expression`, so the state count reveals that value.
/// `entries` are appended to the configuration.
fn project(expression: &str, entries: &str) -> Project {
    let model = format!(
        r"---- MODULE M ----
EXTENDS Integers, Lib
CONSTANTS N, F(_)
I == INSTANCE Counter WITH Step <- 1
Small == 0..3
Five == 5
Six == 6
Thrice(n) == 3 * n
Times(a, b) == a * b
(* --mpcal M {{ variables x \in 1..({expression}); {{ l: skip }} }}
\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)
\* BEGIN TRANSLATION
\* END TRANSLATION
Inv == x < 100
===="
    );
    let configuration = format!("SPECIFICATION Spec\nCONSTANTS N = 2 F(1) = 2\n{entries}\n");
    Project::new(&[
        ("M.tla", &model),
        ("M.cfg", &configuration),
        ("Lib.tla", LIB),
        ("Counter.tla", COUNTER),
    ])
}

#[test]
fn overrides_give_the_values_that_tlc_gives() {
    for (expression, entries, value) in [
        ("Top", "Nat <- [Lib]Small", 3),
        ("Top", "Nat <- [Naturals]Small", 3),
        ("Top", "Nat <- [M]Small", 3),
        ("Top", "Nat = {0, 4}", 4),
        ("Size", "Size <- [Lib]Five", 5),
        ("Size", "Size <- [M]Five", 5),
        ("Size", "Size = [Lib]4", 4),
        ("Size", "Size <- [Lib]Five Size <- Six", 6),
        ("Size", "Size <- [Lib]Five Size = 4", 4),
        ("UsesHidden", "Hidden <- [Lib]Five", 5),
        ("I!Total", "Base <- [Counter]Five", 6),
        ("I!Total", "Base = [Counter]3", 4),
        ("Twice(2)", "Twice <- [Lib]Thrice", 6),
        ("Twice(2)", "Twice(1) = 7 Twice(2) = 3 Twice(2) = 9", 3),
        ("Twice(2)", "Twice = 7", 7),
        ("Twice(2)", "Twice(2) = [Lib]7", 7),
        ("Times(1, 2)", "Times(2, 1) = 7 Times(1, 2) = 3", 3),
        ("F(1)", "", 2),
        ("F(2)", "F(2) = 4", 4),
        ("F(2)", "F = 3", 3),
        ("2 ++ 3", "++ <- Times", 6),
        ("Size", "Size <- N", 2),
        ("IF N THEN 3 ELSE 1", "N <- TRUE", 3),
    ] {
        project(expression, entries).expect("verify M.tla", 0, &format!(" {} distinct", 2 * value));
    }
}

#[test]
fn an_entry_without_effect_gets_a_warning() {
    for (expression, entries, value) in [
        ("N", "N = 4", 4),
        ("N", "N <- Five N = 4", 5),
        ("Size", "Size <- Five Size = 4", 5),
        ("Size", "Size <- Five Size <- Six", 6),
        ("Size", "Size = [Nowhere]4", 1),
        ("IF 7 \\in Nat THEN 3 ELSE 1", "Nat = [Naturals]{0, 4}", 3),
    ] {
        let output = project(expression, entries).expect(
            "verify M.tla",
            0,
            &format!(" {} distinct", 2 * value),
        );
        assert!(output.contains("has no effect"), "{entries}: {output}");
    }
}

#[test]
fn verify_rejects_the_overrides_that_tlc_rejects() {
    for (expression, entries, message) in [
        ("F(3)", "", "CASE"),
        ("Size", "Size <- [Nowhere]Five", "uses no module `Nowhere`"),
        ("Size", "Five <- [Lib]Six", "has no definition `Five`"),
        ("N", "N <- [M]Five", "has no definition `N`"),
        ("Size", "Size <- Five Five <- Six", "itself replaced"),
        ("1", "Size <- Missing", "the replacement is not defined"),
        ("1", "Twice <- [Lib]Five", "it takes 0 arguments, not 1"),
        ("1", "F(1, 2) = 3", "`F` is given 2 arguments"),
        (
            "1",
            "INIT Init NEXT Next",
            "cannot be combined with `SPECIFICATION`",
        ),
    ] {
        project(expression, entries).expect("verify M.tla", 1, message);
    }
}

#[test]
fn entries_that_need_the_translation_pass_check() {
    for (entries, code, message) in [
        ("_POSSIBLE Inv", 0, "checked: Inv"),
        ("POSTCONDITIONS Inv", 1, "Inv has no value"),
        ("_PERIODIC Inv", 0, "`_PERIODIC` has no effect"),
        ("I!Total <- Five", 0, " 4 distinct"),
        (
            "Inv <- [M]Five INVARIANT Inv",
            1,
            "both checked and overridden",
        ),
    ] {
        let project = project("N", entries);
        project.expect("verify M.tla", code, message);
        project.expect("check M.tla", 0, "");
    }
}

#[test]
fn a_syntax_error_fails_every_entry_point() {
    let project = project("N", "N = 1 + 2");
    // `tlc` stops before it would use the jar, so any file will do.
    for command in [
        "verify",
        "walk",
        "check",
        "rust",
        "types",
        "tla",
        "pluscal",
        "tlc --tlc-jar M.cfg",
    ] {
        project.expect(&format!("{command} M.tla"), 1, "unexpected `+`");
    }
    let error = mpcal_build::Config::new()
        .out_dir(project.path(""))
        .compile(project.path("M.tla"))
        .unwrap_err();
    assert!(error.to_string().contains("unexpected `+`"), "{error}");
}

#[test]
fn no_token_is_skipped() {
    for (entries, message) in [
        ("S = 1 2", "unexpected `2`"),
        ("S = 1, 2", "unexpected `2`"),
        ("INVARIANTS Inv,, Inv", "remove the comma"),
        ("==== INVARIANT Inv", "unexpected `==`"),
        ("S = {1} \\cup {2}", "Name <- Def"),
        ("S = 1..3", "unexpected `..`"),
        ("S = [a |-> 1]", "Name <- Def"),
        ("S = {1,}", "unexpected `}`"),
        ("S = 1.5", "a decimal integer"),
        ("S = \"open", "never closed"),
        ("(* INVARIANT Inv", "never closed"),
        ("? INVARIANT Inv", "does not start a token"),
        ("S <-", "ends too early"),
        ("S <- 3", "unexpected `3`"),
        ("INVARIENT Inv", "did you mean `INVARIANT`"),
        ("VIEW Inv Inv", "expected a keyword"),
        ("SPECIFICATION Other", "`SPECIFICATION` is given twice"),
        ("CHECK_DEADLOCK", "ends too early"),
        ("CHECK_DEADLOCK TRUE FALSE", "unexpected `FALSE`"),
        (
            "CHECK_DEADLOCK TRUE CHECK_DEADLOCK FALSE",
            "`CHECK_DEADLOCK` is given twice",
        ),
    ] {
        project("N", entries).expect("check M.tla", 1, message);
    }
}

#[test]
fn a_negative_number_is_read_with_a_warning() {
    let output = project("Size + 4", "Size = -1").expect("verify M.tla", 0, " 6 distinct");
    assert!(output.contains("TLC cannot read the number -1"), "{output}");
}

#[test]
fn harmless_syntax_that_tlc_rejects_gets_a_warning() {
    for (entries, what) in [
        ("S = 1, Size = 3", "a comma between entries"),
        ("Size = 3 INVARIANTS Inv, Inv", "a comma between entries"),
        ("Size = 3 SPECIFICATION Spec", "a second `SPECIFICATION`"),
        (
            "CHECK_DEADLOCK TRUE CHECK_DEADLOCK TRUE CONSTANT Size = 3",
            "a second `CHECK_DEADLOCK`",
        ),
        ("Size = 3\n=======", "this `====`"),
    ] {
        let output = project("Size", entries).expect("verify M.tla", 0, " 6 distinct");
        assert!(
            output.contains(&format!("TLC cannot read {what}")),
            "{output}"
        );
    }
}

#[test]
fn generated_rust_refuses_an_invalid_override() {
    for entries in ["Size <- Fiev", "Size <- Thrice"] {
        project("Size", entries).expect("check M.tla", 1, "error[override-reach]");
    }
}

#[test]
fn a_string_keeps_its_escapes() {
    let entries = r#"Size = "say \"hi\"""#;
    let project = project(r#"IF Size = "say \\\"hi\\\"" THEN 3 ELSE 1"#, entries);
    project.expect("verify M.tla", 0, " 6 distinct");
    let compilation = mpcal_build::Config::new()
        .compilation(&project.path("M.tla"))
        .unwrap();
    assert!(
        compilation
            .configuration()
            .unwrap()
            .constants()
            .contains(entries)
    );
}

#[test]
fn generated_rust_obeys_an_override_in_a_module() {
    project("Size", "Size = [Lib]432").expect("rust M.tla", 0, "432");
}

#[test]
fn a_replacement_may_read_variables() {
    for (declaration, wait) in [
        ("CONSTANT Ok(_)", "await Ok(x)"),
        ("Ok(v) == TRUE", "await Ok(x)"),
        ("CONSTANT Ok(_)", "call Wait()"),
    ] {
        let model = format!(
            "---- MODULE M ----\nEXTENDS Integers, Sequences\n{declaration}\n(* --mpcal M {{ variables x = 0, y = 0;
             procedure Wait() {{ w: await Ok(x); return }}
             process (p = 1) {{ a: {wait}; b: x := 1; c: await Ok(x); x := 2 }}
             process (q = 2) {{ d: y := 1 }} }} *)
             MCOk(v) == v <= y\nInv == x = 2 => y = 1\n===="
        );
        let configuration = "SPECIFICATION Spec CONSTANT Ok <- MCOk INVARIANT Inv";
        let states = if wait.starts_with("call") {
            " 9 distinct"
        } else {
            " 7 distinct"
        };
        Project::new(&[("M.tla", &model), ("M.cfg", configuration)]).expect(
            "verify M.tla",
            0,
            states,
        );
    }
}

/// Returns a project whose root module `MC` extends the model and instantiates `View`, which instantiates the model
/// again.
fn root_with_view(in_model: &str, configuration: &str) -> Project {
    let model = format!(
        "---- MODULE Model ----\nEXTENDS Integers\n{in_model}\n(* --mpcal A {{ variables x = 0; {{ a: x := 1 }} }} *)\n\
         \\* BEGIN TRANSLATION\n\\* END TRANSLATION\nLimit == 2\nOne == 1\nSmall == x < Limit\n===="
    );
    Project::new(&[
        ("Model.tla", &model),
        (
            "View.tla",
            "---- MODULE View ----\nVARIABLES x, pc\nM == INSTANCE Model\nOk == M!Small\n====",
        ),
        (
            "MC.tla",
            "---- MODULE MC ----\nEXTENDS Model\nV == INSTANCE View\nInv == V!Ok\n====",
        ),
        (
            "MC.cfg",
            &format!("SPECIFICATION Spec INVARIANT Inv {configuration}"),
        ),
    ])
}

#[test]
fn a_dependency_of_the_root_may_instantiate_the_model() {
    root_with_view("", "").expect("verify MC.tla", 0, " 2 distinct");
    for entry in [
        "Limit <- One",
        "Limit = 1",
        "Limit <- [Model]One",
        "Limit <- [MC]One",
    ] {
        root_with_view("", &format!("CONSTANT {entry}")).expect(
            "verify MC.tla",
            1,
            "invariant Inv is violated",
        );
    }
    root_with_view("W == INSTANCE View", "").expect("verify MC.tla", 1, "module-cycle");
}

/// Returns a project with a plain specification `S` that also has `definitions`, and the configuration `entries`.
fn plain(definitions: &str, entries: &str) -> Project {
    let module = format!(
        r"---- MODULE S ----
EXTENDS Naturals, TLC, IOUtils, Json
VARIABLE x
Init == x = 0
Add(n) == x' = (x + n) % 4
Next == \E n \in 1..2 : Add(n)
{definitions}
===="
    );
    Project::new(&[
        ("S.tla", &module),
        ("S.cfg", entries),
        ("stdin", "2\nq\n"),
        ("limit.json", "[3]"),
    ])
}

#[test]
fn every_command_accepts_a_plain_specification() {
    let project = plain("Small == x < 4", "INIT Init NEXT Next INVARIANT Small");
    for (command, code, part) in [
        ("check", 0, ""),
        ("verify", 0, "9 states generated, 4 distinct, depth 3"),
        ("verify --coverage", 0, "8 Add\n"),
        ("verify --simulate --walks 3", 0, "partly checked: Small"),
        ("verify --message-format json", 0, r#""distinct":4"#),
        (
            "verify --graph states.dot --dump states.txt",
            0,
            "checked: Small",
        ),
        (
            "verify --checkpoint kept --max-states 1",
            0,
            "saved a checkpoint to kept",
        ),
        ("verify --checkpoint kept", 2, "already exists"),
        (
            "verify --checkpoint kept --resume",
            0,
            "9 states generated, 4 distinct",
        ),
        ("verify --compiled", 2, "`--compiled` needs an MPCal block"),
        ("verify --test found.rs", 2, "`--test` needs an MPCal block"),
        ("walk", 0, "  2  Add(2)\n    x = 2\n"),
    ] {
        project.expect(&format!("{command} S.tla"), code, part);
    }
    let read = |name| std::fs::read_to_string(project.path(name)).unwrap();
    assert!(
        read("states.dot").contains("s0 -> s1 [label=\"Add(1)\"]")
            && read("states.txt").contains("State 4:")
    );
    let violated = plain("Small == x < 2", "INIT Init NEXT Next INVARIANT Small");
    violated.expect("verify --itf trace.json S.tla", 1, "2: Add(2)\n    x = 2\n");
    assert!(
        std::fs::read_to_string(violated.path("trace.json"))
            .unwrap()
            .contains(r#""step": "Add(2)""#)
    );
    std::fs::remove_file(violated.path("S.cfg")).unwrap();
    violated.expect("verify S.tla", 0, "9 states generated, 4 distinct");
    plain("Small == y < 2", "").expect("check S.tla", 1, "unknown-name");
}

#[test]
fn assumptions_and_postconditions_are_checked() {
    for (assumption, code, part) in [
        ("2 > 1", 0, "only the assumptions"),
        ("1 > 2", 1, "this assumption is false"),
    ] {
        let module = format!("---- MODULE A ----\nEXTENDS Naturals\nASSUME {assumption}\n====");
        Project::new(&[("A.tla", &module)]).expect("verify A.tla", code, part);
    }
    let project = |count| {
        plain(
            &format!("P == TLCGet(\"distinct\") = {count}"),
            "INIT Init NEXT Next POSTCONDITION P",
        )
    };
    project(4).expect("verify S.tla", 0, "; checked: P");
    project(5).expect("verify S.tla", 1, "postcondition P is violated");
    project(5).expect("verify --max-states 1 S.tla", 0, "not checked: P");
}

#[test]
fn a_specification_can_print_and_read_files_but_needs_a_flag_for_commands() {
    let project = plain(r#"ASSUME PrintT(JsonDeserialize("limit.json"))"#, "");
    project.expect("verify S.tla", 0, "<<3>>\n");
    project.expect(
        "verify --message-format json S.tla",
        0,
        "}\n{\"print\":\"<<3>>\"}\n",
    );
    if cfg!(unix) {
        let project = plain(r#"ASSUME IOExec(<<"touch", "made">>).exitValue = 0"#, "");
        project.expect("verify S.tla", 1, "--allow-commands");
        assert!(!project.path("made").exists());
        project.expect("verify --allow-commands S.tla", 0, "no error was found");
        assert!(project.path("made").exists());
    }
}

#[test]
fn an_endless_list_of_initial_states_is_an_error() {
    let model = "---- MODULE M ----\nEXTENDS Naturals\n(* --mpcal M { variables x \\in [1..20 -> 1..20]; { a: skip } } *)\n====";
    Project::new(&[("M.tla", model)]).expect("verify M.tla", 1, "too large to enumerate");
}

#[test]
fn the_translation_is_checked_only_if_the_model_needs_it() {
    let project = |invariant: &str| {
        let model = format!(
            "---- MODULE M ----\nEXTENDS Naturals, FiniteSets\n(* --mpcal M {{ variables x = 0; process (p = 1) {{ a: x := 1 }} }} *)\n\
             Inv == {invariant}\n===="
        );
        Project::new(&[("M.tla", &model), ("M.cfg", "INVARIANT Inv")])
    };
    let output = project("x = 0").expect("verify M.tla", 1, "2: p(1) takes a\n");
    assert!(!output.contains("note:"), "{output}");
    project("x = 0").expect("verify --as-tla M.tla", 1, "2: a\n");
    project("ENABLED a").expect("verify M.tla", 1, "2: p(1) takes a\n");
    project("ENABLED a").expect("verify --branches M.tla", 1, "2: p(1) takes a\n");
    let output = project("x < Cardinality([1..9 -> 1..7])").expect("verify M.tla", 0, "no error");
    assert!(!output.contains("note:"), "{output}");
    project("\\E n \\in 0..1 : ENABLED (x = n)").expect(
        "verify M.tla",
        0,
        "M.tla:4: it uses `ENABLED`",
    );
    for invariant in ["x < Limit", "ENABLED Next /\\ x < Limit"] {
        let output = project(invariant).expect("verify M.tla", 1, "there is no `Limit`");
        assert_eq!(output.matches("error[").count(), 1, "{output}");
    }
}

#[test]
fn line_numbers_do_not_count_a_translation_that_was_made_in_memory() {
    for (invariant, part) in [
        ("missing", "--> A.tla:4:8\n"),
        ("<<TRUE>>[x]", "A.tla:4:8: "),
    ] {
        let module = format!(
            "---- MODULE A ----\nEXTENDS Naturals\n(* --algorithm A {{ variables x = 0; {{ a: x := 1 }} }} *)\n\
             Inv == {invariant}\n===="
        );
        Project::new(&[("A.tla", &module), ("A.cfg", "INVARIANT Inv")]).expect(
            "verify A.tla",
            1,
            part,
        );
    }
}

#[test]
#[cfg(unix)]
fn the_time_limit_does_not_discard_a_violation() {
    // Reconstructing the trace evaluates `Init` again, which then takes until long after the limit.
    let model = r#"---- MODULE M ----
EXTENDS Naturals, IOUtils
VARIABLE x
Init == x \in {0} /\ IOExec(<<"sh", "-c", "test ! -e violated || sleep 2.5">>).exitValue = x
Next == x' = 1
Inv == x = 0 \/ IOExec(<<"touch", "violated">>).exitValue = x
===="#;
    let project = Project::new(&[
        ("M.tla", model),
        ("M.cfg", "INIT Init NEXT Next INVARIANT Inv"),
    ]);
    let output = project.expect(
        "verify --threads 1 --allow-commands --max-time 1500ms M.tla",
        1,
        "Inv is violated",
    );
    assert!(!output.contains("no error"), "{output}");
}

#[test]
fn liveness_is_checked_without_symmetry() {
    let model = "---- MODULE M ----\nEXTENDS TLC\nCONSTANT S\n\
                 (* --mpcal M { variables x \\in S; fair process (p = 1) { a: skip } } *)\n\
                 Sym == Permutations(S)\nLive == <>(x \\in S)\nPost == TRUE\n====";
    let configuration =
        "CONSTANT S = {s, t} SPECIFICATION Spec PROPERTY Live SYMMETRY Sym POSTCONDITION Post";
    let project = Project::new(&[("M.tla", model), ("M.cfg", configuration)]);
    for command in ["verify M.tla", "verify --as-tla M.tla"] {
        let output = project.expect(command, 0, "searching without SYMMETRY and VIEW");
        assert!(output.contains(" 4 distinct"), "{output}");
    }
}

#[test]
fn a_plain_algorithm_assigns_a_variable_once_in_a_step() {
    let project = |body: &str| {
        let model = format!(
            "---- MODULE M ----\n(* --algorithm M {{ variables x = <<0, 0>>; {{ {body} }} }} *)\n===="
        );
        Project::new(&[("M.tla", &model)])
    };
    for command in ["check M.tla", "verify M.tla"] {
        project("a: x[1] := 1; x[2] := 2").expect(command, 1, "`x` is assigned twice in one step");
        project("a: x[1] := 1 || x[2] := 2").expect(command, 0, "");
        project("x[1] := 1; x[2] := 2").expect(command, 0, "");
    }
}

#[test]
fn the_text_of_an_assertion_is_not_a_limit() {
    let model = "---- MODULE M ----\nEXTENDS TLC\n\
                 (* --mpcal M { process (p = 1) { a: assert Assert(FALSE, \"it is too large\") } } *)\n====";
    let output = Project::new(&[("M.tla", model)]).expect("verify M.tla", 1, "it is too large");
    assert!(!output.contains("note:"), "{output}");
}

#[test]
fn an_include_directory_does_not_replace_a_standard_module() {
    let module = "---- MODULE M ----\nEXTENDS Bags\nASSUME CopiesIn(7, SetToBag({7})) = 1\n====";
    let project = Project::new(&[
        ("M.tla", module),
        ("lib/Bags.tla", "---- MODULE Bags ----\n===="),
    ]);
    project.expect("verify --include lib M.tla", 0, "no error was found");
}

#[test]
fn errors_in_a_translation_made_in_memory_point_to_the_users_text() {
    let module = r"---- MODULE A ----
EXTENDS Naturals, Sequences, TLC
CONSTANT N
(* --algorithm A {
  variables x = IF N = 1 THEN Head(<<>>) ELSE 0;
  define {
    Bad == /\ TRUE
           /\ Head(<<>>)
  }
  {
    a: if (N = 2) {
         x := Head(<<>>);
       };
       if (N = 3) {
         assert x = 1;
       };
       await N = 4 => Bad;
       with (y \in IF N = 5 THEN Head(<<>>) ELSE {1}) { skip };
  }
} *)
Inv == N = 6 => Head(<<>>)
====";
    for newline in ["\n", "\r\n"] {
        for (n, place) in (1..).zip(["5:17", "12:10", "15:17", "8:15", "18:20", "21:17"]) {
            let configuration = format!("CONSTANT N = {n} INVARIANT Inv");
            let project = Project::new(&[
                ("A.tla", &module.replace('\n', newline)),
                ("A.cfg", &configuration),
            ]);
            project.expect("verify A.tla", 1, &format!("A.tla:{place}: "));
        }
    }
}

#[test]
fn a_false_assumption_has_a_json_report() {
    for block in ["", "(* --mpcal A { variables x = 0; { a: x := 1 } } *)"] {
        let project = Project::new(&[(
            "A.tla",
            &format!("---- MODULE A ----\nASSUME 1 = 2\n{block}\n===="),
        )]);
        let output = project.expect(
            "verify --message-format json A.tla",
            1,
            r#""error":"A.tla:2:"#,
        );
        assert!(output.contains(r#""complete":false"#), "{output}");
    }
}

#[test]
fn an_alias_that_reads_the_next_state_is_ignored() {
    let module = "---- MODULE A ----
(* --mpcal A { variables x = 0; { a: x := 1 } } *)
Shown == [later |-> x']
Inv == x = 0
====";
    let project = Project::new(&[
        ("A.tla", module),
        ("A.cfg", "SPECIFICATION Spec ALIAS Shown INVARIANT Inv"),
    ]);

    for command in ["verify A.tla", "verify --as-tla A.tla"] {
        let output = project.expect(command, 1, "x = 1");
        assert!(!output.contains("later ="), "{output}");
    }
}

#[test]
fn a_name_that_a_dependency_imports_twice_keeps_its_first_meaning() {
    let module = "---- MODULE A ----
EXTENDS TLC
Used == LET I == INSTANCE Both IN I!Size
(* --mpcal A { { a: assert Used = 1 } } *)
====";
    let project = Project::new(&[
        ("A.tla", module),
        ("Both.tla", "---- MODULE Both ----\nEXTENDS One, Two\n===="),
        ("One.tla", "---- MODULE One ----\nSize == 1\n===="),
        ("Two.tla", "---- MODULE Two ----\nSize == 2\n===="),
    ]);

    project.expect("rust A.tla", 0, "warning[duplicate-name]");
    project.expect("verify A.tla", 0, "no error was found");
}

#[test]
fn a_procedure_variable_keeps_the_initial_value_of_a_global() {
    let module = r#"---- MODULE A ----
EXTENDS Sequences
(* --mpcal A {
  variables current \in {1, 2}, first = current;
  procedure F() variables copy = current; { inside: return; }
  process (p = 1) { change: current := 7; enter: call F(); }
} *)
Inv == pc[1] # "inside" => copy[1] = first
Narrow == Init /\ copy[1] = 1 /\ [][Next]_vars
===="#;
    let project = Project::new(&[
        ("A.tla", module),
        ("A.cfg", "SPECIFICATION Spec INVARIANT Inv"),
    ]);

    project.expect("verify A.tla", 0, "8 distinct");

    std::fs::write(project.path("A.cfg"), "SPECIFICATION Narrow").unwrap();
    project.expect("verify A.tla", 0, "4 distinct");
}

#[test]
fn the_first_of_two_unnamed_instances_defines_a_name() {
    let module = "---- MODULE A ----
EXTENDS TLC
INSTANCE Sized WITH n <- 1
INSTANCE Sized WITH n <- 2
(* --mpcal A { { a: assert Size = 1 } } *)
====";
    let sized = "---- MODULE Sized ----\nCONSTANT n\nSize == n\n====";
    let project = Project::new(&[("A.tla", module), ("Sized.tla", sized)]);

    project.expect("rust A.tla", 0, "SIZE: i64 = 1");
    project.expect("verify A.tla", 0, "warning[duplicate-name]");
}

#[test]
fn an_error_in_a_constraint_shows_the_failing_state() {
    let module = r"---- MODULE A ----
EXTENDS Integers
CONSTANT Pole
(* --mpcal A { variables x = 0; { a: while (TRUE) { x := x + 1 } } } *)
Bound == 6 \div (Pole - x) > 0
Parity == x % 2
Small == x' < 2
====";

    for pole in [0, 2] {
        for entry in ["", "VIEW Parity", "ACTION_CONSTRAINT Small"] {
            let configuration =
                format!("SPECIFICATION Spec CONSTANT Pole = {pole} CONSTRAINT Bound {entry}");
            let project = Project::new(&[("A.tla", module), ("A.cfg", &configuration)]);

            let output = project.expect("verify A.tla", 1, "Bound has no value");
            assert!(output.contains(&format!("x = {pole}")), "{output}");
        }
    }
}

#[test]
fn a_huge_value_does_not_hide_the_rest_of_its_frame() {
    let module = "---- MODULE A ----
EXTENDS Integers, Sequences
(* --mpcal A {
  variables steps = 0;
  procedure Grow() variables huge = <<>>; small = 100; {
    grow: while (TRUE) { huge := <<huge, huge, huge, huge>>; small := small + 1; steps := steps + 1; };
  }
  process (p = 1) { enter: call Grow(); }
} *)
Inv == steps < 20
====";
    let project = Project::new(&[
        ("A.tla", module),
        ("A.cfg", "SPECIFICATION Spec INVARIANT Inv"),
    ]);

    project.expect("verify A.tla", 1, "small = 120");
    project.expect(
        "verify --dump A.dump A.tla",
        2,
        "huge is too large to export",
    );
}

#[test]
fn a_property_reports_the_failing_initializer_of_a_procedure_variable() {
    for name in ["broken", "derived"] {
        let module = format!(
            r"---- MODULE A ----
EXTENDS Integers, Sequences
(* --mpcal A {{
  procedure F() variables broken = 1 \div 0;
    derived = broken + 1; {{ inside: return; }}
  process (p = 1) {{ enter: call F(); }}
}} *)
Inv == {name}[1] = 1
===="
        );
        let project = Project::new(&[
            ("A.tla", &module),
            ("A.cfg", "SPECIFICATION Spec INVARIANT Inv"),
        ]);

        let message =
            format!("A.tla:4: cannot initialize `{name}` outside its procedure: division by zero");
        project.expect("verify A.tla", 1, &message);
    }
}

#[test]
fn a_constant_that_two_modules_declare_is_one_constant() {
    let module = "---- MODULE A ----
EXTENDS TLC, Left, Right
Four == 4
Same(n) == n
(* --mpcal A { { a: assert <<First, Second>> = <<4, 4>> } } *)
====";
    let left = "---- MODULE Left ----\nCONSTANTS K, F(_)\nFirst == F(K)\n====";
    let right = "---- MODULE Right ----\nCONSTANTS K, F(_)\nSecond == F(K)\n====";

    for entries in ["K <- Four F <- Same", "K = 1 F(1) = 4"] {
        let configuration = format!("SPECIFICATION Spec CONSTANTS {entries}");
        let project = Project::new(&[
            ("A.tla", module),
            ("A.cfg", &configuration),
            ("Left.tla", left),
            ("Right.tla", right),
        ]);

        project.expect("verify A.tla", 0, "2 distinct");
        let code = project.expect("rust A.tla", 0, "");
        assert_eq!(code.matches("pub k:").count(), 1, "{code}");
    }
}

#[test]
fn a_definition_is_inherited_through_many_diamonds() {
    let module = "---- MODULE A ----
EXTENDS TLC, M89
(* --mpcal A { { a: assert D2 = 7 } } *)
====";
    let project = Project::new(&[
        ("A.tla", module),
        ("A.cfg", "SPECIFICATION Spec CONSTANT K = 7"),
        ("M0.tla", "---- MODULE M0 ----\nCONSTANT K\n===="),
        ("M1.tla", "---- MODULE M1 ----\nEXTENDS M0\n===="),
    ]);
    for n in 2..90 {
        let parents = format!("M{}, M{}", n - 2, n - 1);
        let text = format!("---- MODULE M{n} ----\nEXTENDS {parents}\nD{n} == K\n====");
        std::fs::write(project.path(&format!("M{n}.tla")), text).unwrap();
    }

    let output = project.expect("verify A.tla", 0, "2 distinct");
    assert!(!output.contains("duplicate-name"), "{output}");
}

#[test]
fn nested_uses_of_a_let_instance_do_not_grow_exponentially() {
    let mut values = "7".to_owned();
    let mut operators = "7".to_owned();
    let mut chain = "I0 == INSTANCE Pair WITH a <- n, b <- n, F <- Same".to_owned();
    for level in 1..=24 {
        values = format!("I({values})!First");
        operators = format!("I(LAMBDA x{level} : {operators})!First");

        let inner = format!("I{}!First", level - 1);
        chain += &format!(" I{level} == INSTANCE Pair WITH a <- n, b <- n,");
        chain += &format!(" F <- LAMBDA x : IF x = n THEN {inner} ELSE {inner}");
    }

    let nested = format!(
        "---- MODULE Nested ----
Same(x) == x
Values == LET I(n) == INSTANCE Pair WITH a <- n, b <- n, F <- Same IN {values}
Operators == LET I(G(_)) == INSTANCE Pair WITH a <- G(1), b <- G(2), F <- Same IN {operators}
Chain(n) == LET {chain} IN I2!First
===="
    );
    let pair = "---- MODULE Pair ----\nCONSTANTS a, b, F(_)\nFirst == F(a)\n====";
    let model = "---- MODULE A ----
EXTENDS Nested
(* --mpcal A { { l: skip } } *)
====";
    let plain = "---- MODULE Plain ----
EXTENDS Nested
VARIABLE v
Init == v = <<Values, Chain(7)>>
Next == UNCHANGED v
Inv == v = <<7, 7>>
====";
    let project = Project::new(&[
        ("Nested.tla", &nested),
        ("Pair.tla", pair),
        ("A.tla", model),
        ("Plain.tla", plain),
        ("Plain.cfg", "INIT Init NEXT Next INVARIANT Inv"),
    ]);

    project.expect("verify A.tla", 0, "2 distinct");
    project.expect("verify Plain.tla", 0, "checked: Inv");
}

#[test]
fn an_instance_does_not_replace_an_imported_name() {
    let libraries = [
        ("Sized", "CONSTANT n Size == n"),
        ("Outer", "CONSTANT m I == INSTANCE Sized WITH n <- m"),
        ("One", "I == INSTANCE Sized WITH n <- 1"),
        ("Two", "I == INSTANCE Sized WITH n <- 2"),
        ("Private", "EXTENDS Sized LOCAL INSTANCE Sized"),
    ];

    for (imports, size) in [
        ("EXTENDS Sized INSTANCE Sized WITH n <- 2", "Size"),
        (
            "INSTANCE Outer WITH m <- 1 INSTANCE Outer WITH m <- 2",
            "I!Size",
        ),
        ("EXTENDS One, Two", "I!Size"),
        ("EXTENDS Private", "Size"),
    ] {
        let model = format!("{imports}\n(* --mpcal A {{ {{ a: await {size} = 1 }} }} *)");
        let project = Project::new(&[("A.cfg", "SPECIFICATION Spec CONSTANT n = 1")]);
        for (name, units) in libraries.into_iter().chain([("A", &*model)]) {
            let text = format!("---- MODULE {name} ----\n{units}\n====");
            std::fs::write(project.path(&format!("{name}.tla")), text).unwrap();
        }

        project.expect("verify A.tla", 0, "2 distinct");
    }
}
