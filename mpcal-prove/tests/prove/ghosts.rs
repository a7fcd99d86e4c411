//! Tests that ghost variables cannot restrict the behaviours.

use mpcal_prove::Verdict::NotInductive;
use mpcal_prove::prove;

use crate::harness::{assert_contains, check, options, root, try_prove};

const CONFIGURATION: &str = "INIT GInit NEXT GNext INVARIANT Inv \\* @ghost: g, h;";

fn module(init: &str, next: &str) -> String {
    format!(
        "VARIABLES x, g, h
         After(e) == e'
         Init == x = 0
         Next == x' = x + 1
         GInit == Init /\\ {init}
         GNext == Next /\\ {next}
         Inv == x >= 0"
    )
}

#[test]
fn restricting_formulas_are_rejected() {
    let zero = r"g = 0 /\ h = 0";
    for (init, next, expected) in [
        (zero, r"g' = 0 /\ h' = 0 /\ x < 3", "only one named formula"),
        (
            zero,
            r"g' = 0 /\ h' = 0 /\ g = 1",
            "not its only assignment",
        ),
        (
            zero,
            r"g' = 0 /\ h' = 0 /\ g' = 1",
            "not its only assignment",
        ),
        (zero, r"g' \in {} /\ h' = 0", "not its only assignment"),
        (zero, "g' = 0", "does not assign the ghost variable `h`"),
        (zero, r"g' = h' + 1 /\ h' = g'", "not assigned yet"),
        (zero, r"g' = After(g) + 1 /\ h' = 0", "not assigned yet"),
        (
            zero,
            r"g' = (LET old == g IN old' + 1) /\ h' = 0",
            "not assigned yet",
        ),
        (
            r"g = g + 1 /\ h = 0",
            r"g' = 0 /\ h' = 0",
            "not assigned yet",
        ),
    ] {
        let error = try_prove(&module(init, next), CONFIGURATION, &options()).unwrap_err();
        assert_contains(&error.to_string(), expected);
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn an_update_must_have_a_value() {
    let body = module(r"g = 0 /\ h = 0", r"g' = After(x) /\ h' = <<1>>[g']");
    assert_contains(&check(&body, CONFIGURATION, NotInductive), "can fail");
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn a_module_adds_history_to_an_unchanged_model() {
    let report = prove(root().join("docs/proofs/history.tla"), &options()).unwrap();
    report.expect_proved();
    assert_contains(
        &report.to_string(),
        "(elected) do not restrict Init or Next",
    );
}
