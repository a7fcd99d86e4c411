//! A search of compiled critical sections finds the states of the model's translation.

use crate::project::Project;

#[track_caller]
fn assert_same_counts(block: &str, definitions: &str, entries: &str) {
    let module = format!(
        "---- MODULE M ----\nEXTENDS Integers, Sequences, TLC\nCONSTANTS a, b, c\n\
         (* --mpcal M {{ {block} }} *)\n{definitions}\n===="
    );
    let configuration = format!("SPECIFICATION Spec CONSTANTS a = a b = b c = c {entries}");
    let project = Project::new(&[("M.tla", &module), ("M.cfg", &configuration)]);

    let [sections, translation] = ["", "--as-tla "].map(|flag| {
        let text = project.expect(&format!("verify {flag}M.tla"), 0, " distinct");
        assert!(!text.contains("instead of its archetypes"), "{text}");
        let count = text.split(", ").find(|part| part.ends_with(" distinct"));
        count.unwrap().to_owned()
    });
    assert_eq!(sections, translation);
}

#[test]
fn each_alternative_starts_from_the_writes_before_its_choice() {
    let block = r"
        mapping macro Add {
          read { yield $variable; }
          write { either { yield $variable + $value; } or { yield $variable; }; }
        }
        archetype A(ref sum) { add: sum := 1; sum := 10; sum := 100; }
        variables total = 0;
        process (p = 1) == instance A(ref total) mapping total via Add;";
    assert_same_counts(block, "", "");
}

#[test]
fn properties_see_the_innermost_frame_and_what_a_tail_call_leaves_behind() {
    let block = r"
        procedure Down(n) { test: if (n > 0) { call Down(n - 1); up: return; } else { last: return; }; }
        procedure Start(from) { start: call Down(from); return; }
        process (p \in 1..2) { go: call Start(self); }";
    let invariant = r#"Inv == \A i \in 1..2 : pc[i] = "last" => n[i] = 0 /\ from[i] = i"#;
    assert_same_counts(block, invariant, "INVARIANT Inv");
}

#[test]
fn a_view_and_a_symmetry_combine_as_in_the_translation() {
    let block = r"
        variables log = <<>>;
        process (p \in {a, b, c}) variables count = 0; {
          add: while (count < 2) { count := count + 1; log := Append(log, self); };
        }";
    let definitions = "Swaps == Permutations({a, b, c})\nUnlogged == <<pc, count>>";
    assert_same_counts(block, definitions, "SYMMETRY Swaps VIEW Unlogged");
}

#[test]
fn the_parts_of_a_simultaneous_assignment_read_the_old_value() {
    let block = r"
        variables f = [i \in 1..2 |-> [x |-> i, y |-> 0]];
        process (p \in 1..2) {
          turn: while (TRUE) { f[self].x := f[self].y || f[self].y := f[1].x || f[3 - self].x := f[2].x; };
        }";
    assert_same_counts(block, "", "");
}
