//! Tests of the stated costs and of the warning `costly-step`.

use mpcal_compiler::{Compilation, Options, Source};

const MODEL: &str = include_str!("costs.tla");

#[test]
fn each_label_has_the_cost_and_the_warning_in_its_comment() {
    let source = Source::new("costs.tla", MODEL);
    let compilation = Compilation::new(source, &|_| None, Options::default());
    let costs = compilation.label_costs();
    let report = compilation.report(false);
    let warnings: Vec<_> = report
        .split("warning[costly-step]")
        .skip(1)
        .filter_map(|warning| warning.lines().nth(1))
        .collect();

    for (line, number) in MODEL.lines().zip(1..) {
        let location = format!("costs.tla:{number}:");
        let is_reported = warnings.iter().any(|warning| warning.contains(&location));
        assert_eq!(is_reported, line.ends_with('!'), "{line}\n{report}");

        if let Some((statement, comment)) = line.split_once(r"; \* ") {
            let label = format!(".{}", statement.trim().split(':').next().unwrap());
            let (.., cost) = costs
                .iter()
                .find(|(name, ..)| name.ends_with(&label))
                .unwrap();
            assert_eq!(cost, comment.trim_end_matches([' ', '!']), "{line}");
        }
    }
}

#[test]
fn notes_name_the_indexes_and_the_logged_state() {
    let model = r#"---- MODULE m ----
EXTENDS Integers, Sequences, FiniteSets
\* @unindexed: archive;
Owned(all, owner) == \E job \in all : job.owner = owner
(* --mpcal m {
  import DurableLink;
  procedure Announce(ref out[_]) { announce: out[1] := 1; return; }
  archetype A(ref net[_])
  variables
    \* @durable
    jobs = {};
    archive = {}; n = 0; b = FALSE;
  {
    add: n := net[self]; jobs := jobs \cup {[id |-> n, owner |-> n]}; archive := jobs;
    search: n := Cardinality({job \in jobs : job.id % 2 = 0 /\ job.owner = n});
    exempt: b := Owned(archive, n); call Announce(ref net[_]);
  }
  variables net = [id \in {1} |-> <<>>];
  process (a = 1) == instance A(ref net[_]) mapping net[_] via DurableLink;
} *)
===="#;
    let compilation = Compilation::new(Source::new("m.tla", model), &|_| None, Options::default());

    let labels = compilation.label_costs();
    let notes: Vec<_> = labels
        .iter()
        .flat_map(|(name, span, _)| {
            let notes = compilation.label_notes(*span).iter();
            notes.map(move |note| format!("{name} {note}"))
        })
        .collect();
    assert_eq!(
        notes,
        [
            "A.add waits for the disk if it logs `jobs`, `net`",
            "A.search searches an index of `jobs` by `job.owner` where `job.id % 2 = 0`, which takes O(|jobs|) to build \
             and to keep, and a lookup per change",
            "Announce.announce waits for the disk if it logs `out`",
        ],
        "{}",
        compilation.report(false)
    );
}
