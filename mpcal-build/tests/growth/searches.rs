//! Tests of the searches in a large set that trace validation answers with an index.

use std::fs;

use super::project;

const VALID: &str = "the trace is valid";

/// Validates `step_count` steps, each of which must write its round. `extra` is an element besides the `size` jobs.
fn validate(search: &str, extra: &str, size: u32, step_count: u32) -> String {
    let model = format!(
        r#"Job(kind, n) == [kind |-> kind, n |-> n]
(* --mpcal m {{
  archetype Worker(ref out)
  variables round = 0, jobs = {{Job("open", n) : n \in 1..{size}}} \cup {{{extra}}};
  {{
    work: while (TRUE) {{
      round := round + 1;
      out := {search};
      jobs := (jobs \ {{Job("open", round)}}) \cup {{Job("done", round)}};
    }};
  }}
  variables out = 0;
  process (worker = 1) == instance Worker(ref out);
}} *)"#
    );
    let step = |n| {
        format!(
            r#"{{"archetype":"Worker","id":1,"label":"work","time":{n},"accesses":[{{"write":"out","value":{n}}}]}}"#
        )
    };
    let log: Vec<_> = (1..=step_count).map(step).collect();

    let project = project(&model, "");
    fs::write(project.path("run.jsonl"), log.join("\n")).unwrap();
    project.run("trace check m.tla run.jsonl").1
}

#[test]
fn a_search_by_fields_does_not_scan_the_set() {
    // Scans would visit 10^7 elements.
    let search = r#"round * Cardinality({job \in jobs : job.kind = "open" /\ job.n = round})"#;
    let report = validate(search, "", 20_000, 500);
    assert!(report.contains(VALID), "{report}");
}

#[test]
fn an_index_follows_insertions_and_removals() {
    for search in [
        r#"1 + Cardinality({job \in jobs : job.kind = "done"})"#,
        r#"101 - Cardinality({job \in jobs : "open" = job.kind /\ job.n > 0})"#,
        r#"(CHOOSE job \in jobs : job.kind = "open").n"#,
        r#"IF \E job \in jobs : job.n = round - 1 /\ job.kind = "open" THEN 0 ELSE round"#,
        r#"IF \A job \in jobs : job.n = round => job.kind = "done" THEN 0 ELSE round"#,
    ] {
        let report = validate(search, "", 100, 6);
        assert!(report.contains(VALID), "{search}: {report}");
    }
}

#[test]
fn an_index_hides_no_failure() {
    // Only the third step reaches the second comparison for the extra element.
    let search = r#"round + Cardinality({job \in jobs : job.n = 997 + round /\ job.kind = "x"})"#;
    for extra in ["[n |-> 1000, other |-> 1]", "Job(7, 1000)"] {
        let report = validate(search, extra, 100, 2);
        assert!(report.contains(VALID), "{extra}: {report}");

        let report = validate(search, extra, 100, 3);
        assert!(report.contains("trace validation failed"), "{report}");
    }
}
