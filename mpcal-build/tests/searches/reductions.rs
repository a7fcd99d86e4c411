//! States that a constraint excludes under `VIEW` and `SYMMETRY`. The expected results are TLC's.

use super::specification;
use crate::project::Project;

const PLAIN: &str = r"CONSTANTS a, b
VARIABLES x, hidden, owner
Init == x = 0 /\ hidden \in {0, 1} /\ owner \in {a, b}
Next == x < 2 /\ x' = x + 1 /\ hidden' \in {1, 2} /\ UNCHANGED owner";

const ARCHETYPES: &str = r"---- MODULE M ----
EXTENDS Integers, TLC
CONSTANTS a, b
(* --mpcal M {
  variables x = 0, hidden \in {0, 1}, owner \in {a, b};
  process (p = 0) { step: while (TRUE) { await x < 2; x := x + 1; with (new \in {1, 2}) { hidden := new; }; }; }
} *)";

const DEFINITIONS: &str = r"
Visible == <<x, owner>>
FailsAtFirst == <<x, 1 \div hidden>>
FailsLater == <<x, 1 \div (2 - hidden)>>
Swaps == Permutations({a, b})
IsOne == hidden = 1
IsSecond == owner = b
BecomesOne == hidden' = 1
FailsOutside == 1 \div (2 - hidden') = 1
Short == x < 2
Small == hidden < 2
";

fn assert_on_every_route(cases: &[(&str, i32, &str)]) {
    for (entries, code, part) in cases {
        let entries = format!("CONSTANTS a = a b = b {entries}");
        let plain = specification(&format!("{PLAIN}{DEFINITIONS}"), &entries);
        let configuration = format!("SPECIFICATION Spec CHECK_DEADLOCK FALSE {entries}");
        let archetypes = Project::new(&[
            ("M.tla", &format!("{ARCHETYPES}{DEFINITIONS}====\n")),
            ("M.cfg", &configuration),
        ]);

        for flags in ["--threads 1", "--depth-first 10", "--processes 2"] {
            plain.expect(&format!("verify {flags} M.tla"), *code, part);
            archetypes.expect(&format!("verify {flags} M.tla"), *code, part);
        }
    }
}

#[test]
fn an_excluded_state_hides_no_allowed_state() {
    assert_on_every_route(&[
        (
            "VIEW Visible CONSTRAINT IsOne INVARIANT Short",
            1,
            "Short is violated",
        ),
        ("SYMMETRY Swaps VIEW Visible", 0, " 3 distinct"),
    ]);

    // This constraint breaks the symmetry, which only TLC's mode keeps.
    let entries = "CONSTANTS a = a b = b SYMMETRY Swaps CONSTRAINT IsSecond";
    let plain = specification(&format!("{PLAIN}{DEFINITIONS}"), entries);
    plain.expect("as-tlc M", 0, " 6 distinct");
    plain.expect("verify --threads 1 M.tla", 0, " 6 distinct");
    plain.expect("verify --processes 2 M.tla", 1, "error[false-symmetry]");
}

#[test]
fn an_allowed_state_hides_no_violation_in_an_excluded_state() {
    assert_on_every_route(&[
        (
            "VIEW Visible CONSTRAINT Small INVARIANT Small",
            1,
            "hidden = 2",
        ),
        (
            "VIEW Visible ACTION_CONSTRAINT BecomesOne INVARIANT Small",
            1,
            "hidden = 2",
        ),
    ]);
}

#[test]
fn views_and_action_constraints_are_evaluated_exactly_in_allowed_states() {
    assert_on_every_route(&[
        ("VIEW FailsAtFirst", 1, "VIEW has no value"),
        ("VIEW FailsLater", 1, "VIEW has no value"),
        (
            "VIEW FailsAtFirst CONSTRAINT IsOne ACTION_CONSTRAINT FailsOutside",
            0,
            " 3 distinct",
        ),
    ]);
}

#[test]
fn a_trace_starts_in_a_state_that_a_stateful_constraint_no_longer_allows() {
    let body =
        format!("{PLAIN}{DEFINITIONS}Early == x > 0 \\/ (IsOne /\\ TLCGet(\"distinct\") < 3)");
    let project = specification(
        &body,
        "CONSTANTS a = a b = b VIEW Visible CONSTRAINT Early INVARIANT Short",
    );
    project.expect(
        "verify --checkpoint saved --max-states 1 M.tla",
        0,
        "saved a checkpoint",
    );
    project.expect("verify --checkpoint saved --resume M.tla", 1, "x = 2");
}

#[test]
fn a_symmetry_has_every_product_of_its_permutations() {
    let body = r"CONSTANTS a, b, c VARIABLE x
        Init == x \in Permutations({a, b, c}) \X {a, b, c}
        Next == UNCHANGED x
        Swaps == Permutations({a, b}) \cup Permutations({b, c})";
    let project = specification(body, "CONSTANTS a = a b = b c = c SYMMETRY Swaps");
    project.expect("verify M.tla", 0, " 4 distinct");
}

#[test]
fn a_view_that_names_permuted_values_hides_no_state() {
    let body = r"CONSTANTS a, b VARIABLES f, owner
        Init == owner \in {a, b} /\ f = [i \in {a, b} |-> i = owner]
        Next == owner' \in {a, b} /\ UNCHANGED f
        Swaps == Permutations({a, b})
        Named == <<f[a], f[b], owner>>
        Chosen == <<f[CHOOSE i \in DOMAIN f : TRUE], owner>>
        Owns == f[owner]";

    for view in ["Named", "Chosen"] {
        let entries = format!("CONSTANTS a = a b = b SYMMETRY Swaps VIEW {view}");
        specification(body, &entries).expect("verify M.tla", 0, " 2 distinct");

        let project = specification(body, &format!("{entries} INVARIANT Owns"));
        for flags in ["--threads 1", "--depth-first 10", "--processes 2"] {
            project.expect(&format!("verify {flags} M.tla"), 1, "Owns is violated");
        }
    }
}

#[test]
fn a_symmetry_must_map_processes_to_processes() {
    let module = ARCHETYPES.replace("(p = 0)", "(p = a)");
    let project = Project::new(&[
        ("M.tla", &format!("{module}{DEFINITIONS}====\n")),
        ("M.cfg", "CONSTANTS a = a b = b SYMMETRY Swaps VIEW Visible"),
    ]);
    project.expect("verify M.tla", 1, "to a value that is not a process id");
}

/// Digests are incremental from eight entries on. `f` crosses that size, and is a sequence whenever its domain is `1..n`.
#[test]
fn a_view_of_large_collections_tells_exactly_the_different_ones_apart() {
    let body = r"VARIABLES f, s
        Init == f = [k \in 1..6 |-> 0] /\ s = 2..7
        Next == \/ \E k \in {0, 7, 8, 9}, v \in 0..1 :
                     f' = [j \in DOMAIN f \cup {k} |-> IF j = k THEN v ELSE f[j]] /\ s' = s
                \/ \E k \in {0, 7, 8, 9} : f' = [j \in DOMAIN f \ {k} |-> f[j]] /\ s' = s
                \/ \E k \in {1, 4, 8, 9} : s' \in {s \cup {k}, s \ {k}} /\ f' = f
        Visible == <<f, s>>";
    let expected = format!(" {} distinct", 3_u32.pow(4) * 2_u32.pow(4));
    specification(body, "VIEW Visible").expect("verify M.tla", 0, &expected);
}
