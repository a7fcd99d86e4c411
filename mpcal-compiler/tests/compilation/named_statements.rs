//! The names of assumptions and theorems, which must not change the programs of models that compiled without them.

use super::{codes, module};

/// Returns the Rust of a model whose module has `units`.
fn rust(extends: &str, units: &str) -> String {
    let model = module(&format!(
        "---- MODULE m ----
        EXTENDS {extends}
        CONSTANT N
        (* --mpcal M {{
          archetype A() variables count = N; {{ a: count := count + 1; }}
          process (p = 1) == instance A();
        }} *)
        {units}
        ===="
    ));
    let rust = model
        .rust()
        .unwrap_or_else(|| panic!("{:?}", codes(&model)));
    rust.to_owned()
}

#[test]
fn a_node_checks_a_theorem_that_is_assumed_by_name() {
    let stated = "THEOREM IsLarge == N > 4711";
    assert!(!rust("Naturals", stated).contains("4711"));
    assert!(rust("Naturals", &format!("{stated} ASSUME IsLarge")).contains("4711"));
}

#[test]
fn a_module_that_tolerates_unknown_names_leaves_that_to_the_checker() {
    let stated = "THEOREM IsLarge == N > 4711";
    assert_eq!(
        rust("Naturals, Graphs", &format!("{stated} ASSUME IsLarge")),
        rust("Naturals, Graphs", stated)
    );
}

#[test]
fn other_meanings_of_a_name_prevail() {
    assert_eq!(
        rust("Naturals", "THEOREM count == FALSE THEOREM N == FALSE"),
        rust("Naturals", "")
    );
}
