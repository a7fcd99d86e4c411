//! Walks through a model whose faults may end, as they must for a liveness property.

use super::{module, verify};

const MODEL: &str = r"(* --mpcal M {
  import Crash;
  archetype A(ref crash)
  variables count = 0, crashedAt = 0;
  {
    work:
      while (count < 100) {
        either { count := count + 1; } or { await crash; crashedAt := count; };
      };
  }
  variables crash = FALSE; crashes = 1000;
  fair process (a \in {1}) == instance A(ref crash) mapping crash via Crash(ref crashes);
} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
NoLateCrash == crashedAt[1] < 95
Ends == <>(count[1] = 100)";

#[test]
fn a_property_does_not_hide_a_late_fault() {
    let project = module(
        MODEL,
        "SPECIFICATION Spec INVARIANT NoLateCrash PROPERTY Ends",
    );
    for flags in ["--seed 1", "--seed 3 --as-tla"] {
        let report = verify(
            &project,
            &format!("--simulate --threads 1 --walks 300 {flags}"),
        );
        assert_eq!(
            report["error"], "invariant NoLateCrash is violated",
            "{flags}"
        );
    }
}

#[test]
fn some_walks_end_the_faults() {
    let needs_faults = MODEL
        .replace("count := count + 1;", "skip;")
        .replace("crashedAt := count;", "count := count + 1;");
    let project = module(&needs_faults, "SPECIFICATION Spec PROPERTY Ends");
    project.expect(
        "verify --simulate --threads 1 --seed 1 --walks 20 M.tla",
        1,
        "Ends is violated",
    );
}
