//! Operators, mapping macros and procedures that are used at several types.

use mpcal_check::checker;
use mpcal_compiler::{Compilation, Options, Source};

pub(crate) mod motley {
    mpcal_runtime::include_model!("motley");
}

/// Compiles a process that runs `statements` on two maps of different records.
fn compile(definitions: &str, statements: &str) -> Compilation {
    let text = format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
Without(f, k) == [x \in DOMAIN f \ {{k}} |-> f[x]]
{definitions}
(* --mpcal M {{
  archetype A() variables jobs = 1 :> [payload |-> 1]; running = 1 :> [token |-> 1]; {{ step: {statements} }}
  process (a = 1) == instance A();
}} *)
===="
    );
    Compilation::new(Source::new("m.tla", text), &|_| None, Options::default())
}

const BOTH: &str = "jobs := F(jobs); running := F(running);";

#[test]
fn an_operator_keeps_the_records_of_its_uses_apart() {
    for (definitions, statements) in [
        ("F(f) == Without(Without(f, 1), 2)", BOTH),
        (
            "RECURSIVE F(_), G(_)\nF(f) == IF 1 \\in DOMAIN f THEN G(f) ELSE f\nG(f) == F(Without(f, 1))",
            BOTH,
        ),
        (
            "Apply(G(_, _), f) == G(f, 1)\nF(f) == Apply(Without, f)",
            BOTH,
        ),
        (
            "",
            "print LET First(f) == f[1] IN First(jobs).payload + First(running).token;",
        ),
    ] {
        let compilation = compile(definitions, statements);
        let rust = compilation
            .rust()
            .unwrap_or_else(|| panic!("{}", compilation.report(false)));
        let has_both = rust.contains("pub payload: i64") && rust.contains("pub token: i64");
        assert!(has_both, "{definitions}\n{}", compilation.types().unwrap());
    }
}

#[test]
fn the_output_has_one_copy_per_type() {
    let chain: String = (1..=24)
        .map(|n| format!("F{n}(f) == F{0}(F{0}(f))\n", n - 1))
        .collect();
    let compilation = compile(
        &format!("F0(f) == Without(f, 1)\n{chain}F(f) == F24(f)"),
        &BOTH.repeat(2),
    );
    assert_eq!(compilation.rust().unwrap().matches("fn without").count(), 2);
}

#[test]
fn generated_code_has_a_type_for_each_use() {
    assert_eq!(
        motley::Jobs { payload: 1 }.payload,
        motley::Running { token: 1 }.token
    );
}

#[test]
fn ids_of_mixed_types_share_a_macro_and_a_procedure() {
    checker::<motley::Variables>(motley::Constants::checked())
        .run()
        .unwrap()
        .expect_no_violation();
}
