//! Tests that a search of generated code warns about the same differences from TLC as a search with the interpreter.

use mpcal_build::Config;
use mpcal_check::{Code, Interpreted, SearchOptions};
use mpcal_tests::fixtures;

mod late {
    mpcal_runtime::include_model!("late");
}

#[test]
fn generated_code_warns_where_the_interpreter_does() {
    let compilation = Config::new()
        .compilation(&fixtures("differences").join("late.tla"))
        .unwrap();
    let code = Code::of::<late::Variables>(late::Constants::checked()).unwrap();
    for code in [None, Some(code)] {
        let system = Interpreted::with_warnings(&compilation, code).unwrap();
        system
            .check(&SearchOptions::default(), &|_| {})
            .unwrap()
            .expect_no_violation();
        let snippets: Vec<_> = system
            .warnings()
            .iter()
            .map(|d| compilation.sources().slice(d.primary.span))
            .collect();
        let expected = [
            r#"CHOOSE word \in {"zeta", "alpha"} : TRUE"#,
            "ToString(1..count)",
            r#"{count, "none"}"#,
            "count * count * count * count",
            "Head(queue)",
        ];
        assert_eq!(snippets, expected);
    }
}

#[test]
fn generated_code_never_has_a_rare_branch_reported_as_untaken() {
    let compilation = Config::new()
        .compilation(&fixtures("differences").join("late.tla"))
        .unwrap();
    let code = Code::of::<late::Variables>(late::Constants::checked()).unwrap();
    // Without warnings no step is repeated for other reasons, so the allowance runs out before `count` reaches 301.
    let system = Interpreted::with_code(&compilation, code)
        .unwrap()
        .find_vacuity();
    let vacuity = system
        .vacuity(&system.check(&SearchOptions::default(), &|_| {}).unwrap())
        .unwrap();
    assert_eq!(vacuity.findings, []);
    assert!(
        vacuity.undecided[0].contains("choose, show, mix, multiply"),
        "{vacuity:?}"
    );
}
