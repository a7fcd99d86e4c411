//! Tests of `import … from`, through the command.

use crate::project::Project;

const COPY: &str = "archetype A(ref x) { a: x := N; }";

fn module(name: &str, head: &str, block: &str) -> String {
    format!(
        "---- MODULE {name} ----\nEXTENDS Naturals\n{head}\n(* --mpcal {name} {{\n{block}\n}}\n*)\n\\* BEGIN TRANSLATION\n\\* END TRANSLATION\n====\n"
    )
}

/// Creates the library `L` and the model `M`, which runs `A`. Each is given as the text above its block and inside it.
fn project(library: [&str; 2], [head, block]: [&str; 2]) -> Project {
    let block = format!("{block}\nvariables v; process (p = 1) == instance A(ref v);");
    Project::new(&[
        ("L.tla", &module("L", library[0], library[1])),
        ("M.tla", &module("M", head, &block)),
        (
            "M.cfg",
            "SPECIFICATION Spec CONSTANT defaultInitValue = defaultInitValue",
        ),
    ])
}

#[test]
fn moving_code_into_a_library_keeps_the_hash() {
    let hash = |project: Project| {
        let rust = project.expect("rust M.tla", 0, "MODEL_HASH");
        rust.lines()
            .find(|line| line.contains("const MODEL_HASH"))
            .unwrap()
            .to_owned()
    };

    let head = "CONSTANT N\nTwice(n) == 2 * n";
    let whole = project(["", ""], [head, "archetype A(ref x) { a: x := Twice(N); }"]);
    let library = ["CONSTANTS N, F(_)", "archetype A(ref x) { a: x := F(N); }"];
    let split = project(library, [head, "import A from L with F <- Twice;"]);
    assert_eq!(hash(whole), hash(split));
}

#[test]
fn annotations_and_assumptions_follow_the_arguments() {
    let typed = ["\\* @type: Str;\nCONSTANT N", COPY];
    for (import, message) in [
        ("import A from L with N <- 1;", "`N` cannot hold"),
        ("import A from L with N <- One;", "`One` cannot hold"),
    ] {
        project(typed, ["One == 1", import]).expect("check M.tla", 1, message);
    }

    let opaque = [
        "\\* @rust: uuid::Uuid;\nCONSTANT N",
        "archetype A(ref x) { a: await x \\in N; }",
    ];
    project(opaque, ["CONSTANT Ids", "import A from L with N <- Ids;"]).expect(
        "rust M.tla",
        0,
        "uuid::Uuid",
    );
    project(opaque, ["", "import A from L with N <- {};"]).expect(
        "check M.tla",
        1,
        "must be a constant",
    );

    let assuming = project(
        ["CONSTANT N ASSUME N > 1", COPY],
        ["", "import A from L with N <- 1;"],
    );
    assuming.expect("verify M.tla", 1, "L.tla:3: for the import at M.tla:5");
}

#[test]
fn mistakes_in_an_import_are_explained() {
    let library = ["CONSTANT N\nDouble == 2 * N", COPY];
    for (head, import, message) in [
        ("", "import A from L;", "needs a value for `N`"),
        ("", "import A from L with M <- 1;", "has no parameter `M`"),
        ("", "import A from L with N <- 1, N <- 2;", "defined twice"),
        ("N(a) == a", "import A from L;", "its replacement takes 1"),
        (
            "",
            "import A from L; define { N == 1 }",
            "move the definition",
        ),
        ("", "import A from L with N <- Double;", "not known here"),
        (
            "N == 1 Early == Double",
            "import A from L;",
            "not known here",
        ),
        (
            "N == 1",
            "import A, Double from L;",
            "remove it from the list",
        ),
        (
            "N == 1",
            "import A from L; import A from L;",
            "defined twice",
        ),
        ("", "import A from K;", "there is no module `K`"),
        ("", "import A from M;", "module-cycle"),
        ("", "import A from some-crate::L;", "`_` instead of `-`"),
    ] {
        project(library, [head, import]).expect("check M.tla", 1, message);
    }
}

#[test]
fn mistakes_in_a_library_are_reported_in_its_file() {
    let importer = [
        "\\* @typeAlias: id = Int;\nN == 1",
        "import A from L; macro Own() { skip; }",
    ];
    for (block, code, message) in [
        (COPY, 1, "does not see the names of its importer"),
        (
            "archetype A(ref x) { a: Own(); }",
            1,
            "no macro or procedure `Own`",
        ),
        ("archetype A(ref x) { x := 1; }", 1, "label-required"),
        ("import A from M;", 1, "module-cycle"),
        (
            "\\* @resource: Queue;\nmapping macro A { read { yield 1; } write { skip; } } archetype A(ref x) { a: skip; }",
            1,
            "malformed Rust type",
        ),
        (
            "(* @typeAlias: id = Str; *) archetype A(ref x) { a: x := 1; }",
            1,
            "two meanings",
        ),
        (
            "\\* @durabel\narchetype A(ref x) { a: x := 1; }",
            1,
            "spelt `@durable`",
        ),
        (
            "\\* @resorce: a::B;\narchetype A(ref x) { a: x := 1; }",
            1,
            "spelt `@resource`",
        ),
    ] {
        let report = project(["", block], importer).expect("check M.tla", code, message);
        assert!(report.contains("L.tla:5"), "{report}");
    }
}

#[test]
fn an_importer_sees_only_the_items_that_it_names() {
    let library = [
        "",
        "import restart; macro Inner() { restart(); } archetype A(ref x) { a: Inner(); }",
    ];
    for call in ["restart", "Inner"] {
        let block = format!("import A from L; archetype B() {{ b: {call}(); }}");
        project(library, ["", &block]).expect("check M.tla", 1, &format!("no macro `{call}`"));
    }
}

#[test]
fn a_library_alone_has_no_warnings() {
    let library = include_str!("../../../tests/fixtures/libraries/Pipeline.tla");
    let project = Project::new(&[("Pipeline.tla", library)]);
    assert_eq!(project.run("check Pipeline.tla"), (Some(0), String::new()));
}

#[test]
fn imports_are_formatted() {
    let project = project(
        ["", ""],
        ["", "import A  as B,C from  c :: L with N<-1 + 1,F<-G ;"],
    );
    project.expect(
        "fmt --stdout M.tla",
        0,
        "  import A as B, C from c::L with N <- 1 + 1, F <- G;\n",
    );
}

#[test]
fn a_counterexample_of_tlc_quotes_the_library() {
    let project = project(["CONSTANT N", COPY], ["N == 1", "import A from L;"]);
    let output = "Error: Invariant I is violated.\nState 1: <Initial predicate>\n/\\ v = 0\n/\\ pc = <<\"a\">>\n\n\
                  State 2: <a line 1, col 1 to line 1, col 1 of module M>\n/\\ v = 1\n/\\ pc = <<\"Done\">>\n\n";
    std::fs::write(project.path("stdin"), output).unwrap();

    let report = project.expect("explain-trace M.tla", 1, "L.tla:5");
    assert!(report.contains(COPY), "{report}");
}

#[test]
fn a_library_brings_its_modules_and_shares_those_of_the_importer() {
    let library = [
        ", Common, FiniteSetsExt",
        "archetype A(ref x) { a: await Max({Limit}) = 2; }",
    ];
    let project = project(library, [", Common\nTwo == 2", "import A from L;"]);
    std::fs::write(
        project.path("Common.tla"),
        "---- MODULE Common ----\nLimit == 1\n====\n",
    )
    .unwrap();
    std::fs::write(
        project.path("M.cfg"),
        "SPECIFICATION Spec CONSTANT Limit <- Two defaultInitValue = none",
    )
    .unwrap();

    for command in ["verify M.tla", "verify --as-tla M.tla"] {
        project.expect(command, 0, "no error was found");
    }
}

#[test]
fn two_imports_share_a_definition_unless_their_arguments_differ() {
    let library = [
        "CONSTANT N Double == 2 * N a ++ b == a + b",
        "archetype A(ref x) { a: x := Double ++ 1; }",
    ];
    for (second, code, message) in [(1, 0, ""), (2, 1, "`L_Double2` for the second")] {
        let block = format!(
            "import A from L with N <- 1; import A as B from L with N <- {second}; define {{ D == Double }}"
        );
        project(library, ["", &block]).expect("check M.tla", code, message);
    }
}

#[test]
fn a_chain_of_assumptions_needs_all_its_constants() {
    let library = ["CONSTANTS N, K, J ASSUME K > J ASSUME N > K", COPY];
    project(library, ["", "import A from L with N <- 1, K <- 0;"]).expect(
        "check M.tla",
        1,
        "needs a value for `J`",
    );
}

/// Writes a module without a block.
fn write_module(project: &Project, path: &str, name: &str, body: &str) {
    let text = format!("---- MODULE {name} ----\n{body}\n====\n");
    std::fs::write(project.path(path), text).unwrap();
}

#[test]
fn an_assumption_below_the_block_is_checked_with_the_arguments() {
    for (below, code, report) in [
        ("ASSUME N = 0", 0, "no error was found"),
        ("ASSUME N > 0", 1, "this assumption is false"),
        ("ASSUME FALSE", 1, "this assumption is false"),
        ("Ok == N > Own ASSUME Ok", 1, "error[import-parameter]"),
        ("ASSUME Own > 0", 0, "no error was found"),
    ] {
        let project = project(["", ""], ["", "import A from L with N <- 0;"]);
        let library =
            module("L", "CONSTANTS N, Own", COPY).replace("====", &format!("{below}\n===="));
        std::fs::write(project.path("L.tla"), library).unwrap();

        project.expect("verify M.tla", code, report);
    }
}

#[test]
fn two_modules_of_one_name_are_reported_if_they_differ() {
    let project = project([", C", COPY], [", C", "import A from dep::L;"]);
    let manifest = |name| format!("[package]\nname = '{name}'\n[lib]\npath = 'lib.rs'\n");
    let root = manifest("root") + "[workspace]\n[dependencies]\ndep.path = 'dep'\n";
    std::fs::create_dir(project.path("dep")).unwrap();
    std::fs::write(project.path("Cargo.toml"), root).unwrap();
    std::fs::write(project.path("dep/Cargo.toml"), manifest("dep")).unwrap();
    std::fs::rename(project.path("L.tla"), project.path("dep/L.tla")).unwrap();
    write_module(&project, "C.tla", "C", "N == 1");

    for (body, differs) in [("N == 1\r", false), ("N == 2", true)] {
        write_module(&project, "dep/C.tla", "C", body);
        let report = project.expect("check M.tla", 0, "");
        assert_eq!(report.contains("two different modules"), differs, "{body}");
    }
}

#[test]
fn a_failure_of_cargo_includes_its_cause() {
    let project = project(["", ""], ["", "import A from dep::L;"]);
    std::fs::write(project.path("Cargo.toml"), "[package]\nname = 'root'\n").unwrap();
    project.expect("check M.tla", 1, "no targets specified");
}

#[test]
fn the_argument_for_an_open_set_is_open() {
    let library = ["\\* @open\nCONSTANT N", COPY];
    let open = project(library, ["CONSTANT Ids", "import A from L with N <- Ids;"]);
    let report = open.expect("check M.tla", 1, "open-set");
    assert!(!report.contains("ignored-annotation"), "{report}");

    let closed = project(library, ["", "import A from L with N <- {1};"]);
    closed.expect("check M.tla", 0, "the set is closed");
}

#[test]
fn the_importer_of_a_library_with_crashes_has_a_crash_by_default() {
    let library = ["\\* @crashes: 2;\nN == 1", COPY];
    project(library, ["", "import A from L;"]).expect("verify M.tla", 0, "at most 1 node crash");

    let opted_out = project(library, ["\\* @crashes: 0;", "import A from L;"]);
    assert!(
        !opted_out
            .expect("verify M.tla", 0, "")
            .contains("node crash")
    );
}

#[test]
fn an_extending_module_cannot_declare_an_imported_name() {
    for (head, body, code, message) in [
        ("", "N == 2", 1, "imports this name"),
        ("", "F(N) == N", 1, "imports this name"),
        ("", "K == N", 0, ""),
        ("F(N) == N", "N == 2", 0, ""),
    ] {
        let project = project(["N == 1", COPY], [head, "import A from L;"]);
        write_module(&project, "MC.tla", "MC", &format!("EXTENDS M\n{body}"));
        project.expect("verify MC.tla --config M.cfg", code, message);
    }
}

#[test]
fn a_clash_with_a_built_in_module_points_at_the_importer() {
    for (extended, definition) in [
        (", SequencesExt N == 1", "Last(s) == 7"),
        (", FiniteSets N == 1", "Cardinality(s) == 7"),
    ] {
        let project = project([extended, COPY], [definition, "import A from L;"]);
        let report = project.expect("check M.tla", 1, "also defines");
        assert!(report.contains("--> M.tla:3"), "{report}");
    }
}

#[test]
fn a_binding_hides_a_name_of_the_importer_only_in_its_scope() {
    let macros = "macro Outer(x) { Put(x); } macro Put(x) { x := K; }";
    let captured = "would mean the importer's";
    for (body, code, message) in [
        ("with (K = 1) { skip; }; Outer(x);", 1, captured),
        ("with (K = 1) { skip; }; x := K;", 1, captured),
        ("x := (CHOOSE K \\in {1} : TRUE) + K;", 1, captured),
        ("x := CHOOSE K \\in {K} : TRUE;", 1, captured),
        ("with (y = LET F(K) == K IN F(K)) { x := y; };", 1, captured),
        (
            "x := LET K == 1 F(a) == K IN F(K); await x = 1;",
            0,
            "no error",
        ),
        ("with (K = 1) { Outer(x); }; await x = 1;", 0, "no error"),
    ] {
        let block = format!("{macros} archetype A(ref x) {{ a: {body} }}");
        project(["", &block], ["K == 4", "import A from L;"]).expect("verify M.tla", code, message);
    }

    let caller = "import Outer from L; archetype A(ref x) { a: Outer(x); }";
    project(["", macros], ["K == 4", caller]).expect("check M.tla", 1, captured);
}

#[test]
fn a_missing_definition_of_a_library_is_explained() {
    let block = format!("define {{ Safe == g = 0 }} {COPY} variables g = 0;");
    let library = ["CONSTANT K N == 1 Big == K > 1 Ok == TRUE", &block];
    let project = project(library, ["F(Ok) == Ok", "import A from L;"]);

    for (invariant, message) in [
        ("Safe", "`g` belongs to the library's own model"),
        ("Big", "`K` has no argument"),
        ("Ok", "imported as `L_Ok`"),
    ] {
        let configuration = format!("SPECIFICATION Spec INVARIANT {invariant}");
        std::fs::write(project.path("M.cfg"), configuration).unwrap();
        project.expect("verify M.tla", 1, message);
    }
}

#[test]
fn an_error_in_the_translation_points_into_the_library() {
    let head = "CONSTANT N\nSecond == <<N>>[2]";
    for (value, place) in [("Second", "L.tla:4"), ("<<N>>[2]", "L.tla:6")] {
        let block = COPY.replace('N', value);
        let project = project([head, &block], ["", "import A from L with N <- 1;"]);

        project.expect("verify --as-tla M.tla", 1, place);
        project.expect("verify --crashes 1 M.tla", 1, place);
    }
}

#[test]
fn a_standard_macro_can_be_renamed_and_imported_through_a_library() {
    let library = ["", "import Timer as Clock;"];
    let with = |import| project(library, ["N == 1", &format!("{import} {COPY}")]);

    with("import Clock from L;").expect("rust M.tla", 0, "standard::Timer as Clock");
    with("import hold as keep;").expect("check M.tla", 1, "cannot be renamed");
}

#[test]
fn layers_of_libraries_cost_their_number() {
    let block = "import a16 from La16; archetype A(ref x) { a: a16(x); await x = 16; }";
    let project = project(["", ""], ["", block]);

    for side in ["a", "b"] {
        for layer in 0..=16 {
            let below = layer - 1;
            let block = match layer {
                0 => format!("macro {side}0(to) {{ to := 16; }}"),
                _ => format!(
                    "import a{below} from La{below}; import b{below} from Lb{below};
                     macro {side}{layer}(to) {{ a{below}(to); }}
                     macro other{side}{layer}(to) {{ b{below}(to); }}"
                ),
            };
            let name = format!("L{side}{layer}");
            let file = project.path(&format!("{name}.tla"));
            std::fs::write(file, module(&name, "", &block)).unwrap();
        }
    }
    project.expect("verify M.tla", 0, "no error was found");
}

#[test]
fn a_node_evaluates_an_inherited_assumption_unless_that_changes_a_type() {
    let rust = |assumption: &str| {
        let model = module(
            "M",
            "",
            "archetype A(ref x) { a: x := N + 1; print Label; }",
        )
        .replace("EXTENDS Naturals", "EXTENDS Base, TLC");
        let base = format!(
            "---- MODULE Base ----\nEXTENDS Naturals\nCONSTANTS N, Label\n{assumption}\n===="
        );
        Project::new(&[("M.tla", &model), ("Base.tla", &base)]).expect(
            "rust M.tla",
            0,
            "MODEL_HASH",
        )
    };
    let declarations = |rust: &str| {
        let is_kept =
            |line: &&str| line.contains("const MODEL_HASH") || line.contains("pub label:");
        rust.lines().filter(is_kept).collect::<String>()
    };

    let assuming = rust("ASSUME N > 2 /\\ Label > 0");
    assert!(assuming.contains("rt::assume(self.n > 2"), "{assuming}");
    assert!(assuming.contains("rt::assume_configured("), "{assuming}");
    assert_eq!(declarations(&assuming), declarations(&rust("")));

    let named = rust("THEOREM IsLarge == N > 7\nASSUME IsLarge");
    assert!(named.contains("rt::assume_configured("), "{named}");
}

#[test]
fn a_node_does_not_evaluate_an_inherited_assumption_without_its_override() {
    let model = module("M", "", "archetype A(ref x) { a: x := N + 1; }")
        .replace("EXTENDS Naturals", "EXTENDS Base");
    let base =
        "---- MODULE Base ----\nEXTENDS Naturals\nCONSTANT N\nLimit == 9\nASSUME N < Limit\n====";
    let configuration = "CONSTANTS N = 1 Limit <- DefinedByWrapper";

    let files = [
        ("M.tla", &*model),
        ("Base.tla", base),
        ("M.cfg", configuration),
    ];
    Project::new(&files).expect("rust M.tla", 1, "error[override-reach]");
}
