//! Tests of layers of definitions, each of which calls the one below twice.

use super::{PASSED, project};

/// Returns `base`, and 30 copies of `layer` in which `This` calls `Below`. The last one is `Op30`.
fn layers(base: &str, layer: &str) -> String {
    let copy = |n: u32| {
        let layer = layer.replace("This", &format!("Op{n}"));
        layer.replace("Below", &format!("Op{}", n - 1)) + "\n"
    };
    format!("{base}\n{}", (1..=30).map(copy).collect::<String>())
}

#[test]
fn layers_are_not_expanded_in_any_position() {
    let choice = "This(k) == IF k > 1 THEN Below(k) ELSE Below(k + 0)";
    for (base, layer, next, counts) in [
        (
            "Op0(k) == k % 3",
            choice,
            "x' = Op30(x + 1)",
            "4 states generated, 3 distinct",
        ),
        // TLC generates a successor once for each true disjunct of a guard.
        (
            r"Op0(k) == k < 1 \/ k < 2",
            choice,
            r"Op30(x) /\ x' = x + 1",
            "4 states generated, 3 distinct",
        ),
        (
            "Op0(k) == x' = k % 3",
            choice,
            "Op30(x + 1)",
            "4 states generated, 3 distinct",
        ),
        (
            "Op0(k) == {k}",
            r"This(k) == Below(k) \cup Below(k + 1)",
            r"2 * x \in Op30(x) /\ x' = x + 1",
            "32 states generated, 32 distinct",
        ),
        (
            "Op0(s, k) == k % 3",
            r"This(s, k) == IF k > 1 THEN Below({y : y \in s}, k) ELSE Below({y \in s : y > 0}, k)",
            "x' = Op30({x}, x + 1)",
            "4 states generated, 3 distinct",
        ),
        (
            "Op0(F(_), k) == F(k)",
            "This(F(_), k) == IF k > 1 THEN Below(F, k) ELSE Below(F, k + 0)",
            "x' = Op30(LAMBDA n : (n + 1) % 3, x)",
            "4 states generated, 3 distinct",
        ),
    ] {
        let definitions = layers(base, layer);
        let body = format!("VARIABLE x\n{definitions}Init == x = 0\nNext == {next}");
        let project = project(&body, "INIT Init NEXT Next CHECK_DEADLOCK FALSE");
        project.expect("verify m.tla", 0, counts);
    }
}

#[test]
fn a_model_with_crashes_may_have_many_layers_and_many_ifs() {
    let definitions = layers(
        "Op0(k) == k + 1",
        "This(k) == IF k > 1 THEN Below(k) ELSE Below(k + 0)",
    );
    let ifs = "if (n % 2 = 0) { n := n + 2; } else { await n > 0; };\n".repeat(30);
    let body = format!(
        "{definitions}(* --mpcal m {{
  archetype A() variables n = 0; {{ run: {ifs} n := Op30(n); again: n := Op30(n); }}
  process (a = 1) == instance A();
}} *)
Exact == n \\in {{0, 61, 62}}
Low == n # 62"
    );

    let command = "verify --crashes 1 m.tla";
    project(&body, "SPECIFICATION Spec INVARIANT Exact").expect(command, 0, PASSED);
    project(&body, "SPECIFICATION Spec INVARIANT Low").expect(command, 1, "Low is violated");
}

#[test]
fn a_shared_action_sees_its_arguments_as_a_copy_does() {
    let zero = ["0"; 300].join(" + ");
    let calls = |call: &str| [call; 70].join(r" \/ ");
    let configuration = "INIT Init NEXT Next CHECK_DEADLOCK FALSE";

    // The action assigns the variable that its argument reads.
    let body = format!(
        r"VARIABLES x, y
Start(k) == x \in {{1, 2}} /\ y = k + {zero}
Init == {}
Next == UNCHANGED <<x, y>>",
        calls("Start(x + 1)")
    );
    project(&body, configuration).expect("verify m.tla", 0, "142 states generated, 2 distinct");

    // The argument is a guard that is true in two ways.
    let body = format!(
        r"VARIABLES x, y
Step(guard) == guard /\ y' = {zero}
Init == x = 0 /\ y = 0
Next == x' = x /\ ({})",
        calls(r"Step(y < 1 \/ y < 2)")
    );
    project(&body, configuration).expect("verify m.tla", 0, "141 states generated, 1 distinct");
}

#[test]
fn a_step_tests_a_large_filter_without_building_it() {
    let definitions = layers(
        "Op0(k) == k",
        "This(k) == IF k > 1 THEN Below(k) ELSE Below(k + 0)",
    );
    let body = format!(
        r"{definitions}Divisors(k) == {{d \in 0..k : Op30(k) % d = 0}}
(* --mpcal m {{
  archetype A() variables n = 4; {{ run: if (2 \in Divisors(n)) {{ n := 5; }}; }}
  process (a = 1) == instance A();
}} *)"
    );
    let project = project(&body, "SPECIFICATION Spec");
    for crash_count in [0, 1] {
        project.expect(&format!("verify --crashes {crash_count} m.tla"), 0, PASSED);
    }
}
