//! Properties see the parameters that a tail call leaves behind as the translation has them.

use mpcal_build::Config;
use mpcal_check::{Error, Interpreted, Report, SearchOptions};

use crate::project::Project;

/// Checks the module `A` through the library.
fn search(project: &Project) -> Result<Report, Error> {
    let compilation = Config::new().compilation(&project.path("A.tla")).unwrap();
    let system = Interpreted::new(&compilation).unwrap();
    system.check(&SearchOptions::default(), &|_| {})
}

#[test]
fn a_tail_call_leaves_the_parameters_of_the_translation() {
    // The cases are a default that reads a parameter, two copies of a procedure, and a recursion.
    let cases = [
        (
            "P(a = 1, b = a) { p: call Q(); return; }",
            "call P(2, 2);",
            r#"pc[1] = "t" => b[1] = 1"#,
        ),
        (
            "P(ref r, a) { p: r := a; p2: call Q(); return; }",
            "call P(ref u, 2); s2: call P(ref v, 3);",
            r#"pc[1] = "t" => a_[1] = 3"#,
        ),
        (
            "P(a) { p: if (a = 1) { call P(2); p1: return; } else { p2: call Q(); return; } }",
            "call P(1);",
            r#"pc[1] = "q" => a[1] = 1"#,
        ),
    ];
    for (procedure, calls, invariant) in cases {
        let module = format!(
            r"---- MODULE A ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal A {{
  procedure Q() {{ q: return; }}
  procedure {procedure}
  archetype Caller(ref u, ref v) {{ s: {calls} t: skip; }}
  variables g = 0, h = 0;
  process (x \in {{1}}) == instance Caller(ref g, ref h);
}} *)
Inv == {invariant}
===="
        );
        let project = Project::new(&[("A.tla", &module), ("A.cfg", "INVARIANT Inv")]);
        for command in ["verify A.tla", "verify --as-tla A.tla"] {
            project.expect(command, 1, "invariant Inv is violated");
        }
        let report = search(&project).unwrap().to_string();
        assert!(report.contains("invariant Inv is violated"), "{report}");

        // Only the translation refuses a use before its definition.
        let invalid = module.replace("Inv ==", "Early == Late\nLate == TRUE\nInv == Early /\\");
        let project = Project::new(&[("A.tla", &invalid), ("A.cfg", "INVARIANT Inv")]);
        let error = search(&project).unwrap_err().to_string();
        assert!(error.contains("a tail call leaves behind"), "{error}");
    }
}
