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
fn nested_tests_of_a_fallible_filter_do_not_double_the_code() {
    let size = |depth: usize| {
        let nested = (0..depth).fold("k".to_owned(), |inner, _| {
            format!(r"(IF {inner} \in Divisors THEN 3 ELSE 2)")
        });
        let model = format!(
            r"---- MODULE m ----
EXTENDS Integers
Divisors == {{x \in 0..6 : \E y \in 1..2 : 6 \div x = y}}
Nested(k) == {nested}
(* --mpcal m {{
  archetype A() variables n = 3; {{ step: n := Nested(n); }}
  process (a = 1) == instance A();
}} *)
===="
        );
        let compilation =
            Compilation::new(Source::new("m.tla", model), &|_| None, Options::default());
        let rust = compilation.rust().expect("the model is valid");
        rust.matches("or_else").count()
    };

    assert!(size(3) >= 3);
    assert!(size(6) <= 2 * size(3));
}

#[test]
fn nested_filters_of_a_fallible_constant_do_not_double_the_code() {
    let size = |depth: usize| {
        let nested = (0..depth).fold("> 0".to_owned(), |inner, level| {
            format!(r"\in {{x{level} \in Divisors : x{level} {inner}}}")
        });
        let model = format!(
            r"---- MODULE m ----
EXTENDS Integers
Divisors == {{x \in 0..6 : \E y \in 1..2 : 6 \div x = y}}
(* --mpcal m {{
  archetype A() variables k = 3; b = FALSE; {{ step: b := k {nested}; }}
  process (a = 1) == instance A();
}} *)
===="
        );
        let compilation =
            Compilation::new(Source::new("m.tla", model), &|_| None, Options::default());
        compilation.rust().expect("the model is valid").len()
    };

    assert!(size(12) < 3 * size(9));
}

#[test]
fn only_a_tested_filter_that_can_fail_is_reported_as_built() {
    let numbers: Vec<_> = (10..2000).map(|number| number.to_string()).collect();
    let numbers = numbers.join(", ");
    let is_reported = |expression: &str| {
        let model = format!(
            r"---- MODULE m ----
EXTENDS Integers, FiniteSets, TLC
Asserted(S) == {{x \in S : Assert(x > 0, 0)}}
Short(S) == {{x \in S : 6 \div x > 1}}
Long(S) == {{x \in S : 6 \div x \in {{{numbers}}}}}
Total(S) == {{x \in S : x \in {{{numbers}}}}}
Literal(k) == {{k, {numbers}}}
Has(S, k) == k \in S
LongHas(S, k) == k \in S \/ k \in {{{numbers}}}
LongSize(S) == Cardinality(S) \in {{{numbers}}}
Predicate(x) == 6 \div x \in {{{numbers}}}
Split(S) == {{x \in S : Predicate(x)}}
(* --mpcal m {{
  archetype A() variables s = {{0, 1}}; b = FALSE; {{ step: b := {expression}; }}
  process (a = 1) == instance A();
}} *)
===="
        );
        let compilation =
            Compilation::new(Source::new("m.tla", model), &|_| None, Options::default());
        compilation.rust().expect("the model is valid");
        let warnings = compilation.diagnostics();
        warnings.iter().any(|found| found.code == "built-filter")
    };

    for expression in [
        r"1 \in Long(s)",
        r"{1} \subseteq Short(Long(s))",
        r"LET all == Long(s) IN 1 \notin all",
        "Has(Long(s), 1)",
        r"1 \in Asserted(s)",
        "LongHas(Short(s), 1)",
    ] {
        assert!(is_reported(expression), "{expression}");
    }
    for expression in [
        r"1 \in Short(s)",
        r"1 \in Total(s)",
        r"1 \in Literal(2)",
        r"1 \in Split(s)",
        "Long(s) = {}",
        "LongSize(Short(s))",
    ] {
        assert!(!is_reported(expression), "{expression}");
    }
}

#[test]
fn a_filter_is_unfolded_however_much_was_inlined_before_it() {
    let earlier = r"k \in Range(k) /\ ".repeat(600);
    let model = format!(
        r"---- MODULE m ----
EXTENDS Integers
Range(k) == 0..k
Divisors(S) == {{x \in S : 6 \div x > 1}}
Both(S, k) == {earlier} k \in Divisors(S)
(* --mpcal m {{
  archetype A() variables s = {{0, 1}}; b = FALSE; {{ step: b := Both(s, 1); }}
  process (a = 1) == instance A();
}} *)
===="
    );
    let compilation = Compilation::new(Source::new("m.tla", model), &|_| None, Options::default());
    let rust = compilation.rust().expect("the model is valid");

    assert!(rust.contains(".range("), "the budget has not run out");
    assert!(!rust.contains(".divisors("));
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
