//! Tests of the links whose inboxes are placed by patterns, and of those that keep the placement of 0.1.4.

use super::{codes, module};

/// Returns `true` if patterns place the inboxes of a link that a set of workers and one clerk read at these indices.
fn uses_patterns(worker: &str, clerk: &str) -> bool {
    let model = module(&format!(
        r"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
Desk == 4
(* --mpcal M {{
  import ReliableLink;
  archetype Worker(ref net[_]) {{ work: with (other \in 1..4) {{ print net[{worker}]; }}; }}
  archetype Clerk(ref net[_], desk) {{ file: with (other \in 1..4) {{ print net[{clerk}]; }}; }}
  variables net = [pair \in (1..9) \X (1..9) |-> <<>>];
  process (w \in 1..3) == instance Worker(ref net[_]) mapping net[_] via ReliableLink;
  process (c = 9) == instance Clerk(ref net[_], Desk) mapping net[_] via ReliableLink;
}} *)
===="
    ));
    let rust = model
        .rust()
        .unwrap_or_else(|| panic!("{}", model.report(false)));
    assert!(rust.contains(".anywhere()"), "{rust}");

    // A read may fail exactly if no pattern places its inbox.
    let has_patterns = rust.contains(".matching(");
    assert_eq!(codes(&model).contains(&"computed-inbox"), !has_patterns);
    has_patterns
}

#[test]
fn patterns_that_keep_the_readers_apart_place_the_inboxes() {
    for (worker, clerk) in [
        ("<<other, self>>", "<<other, self>>"),
        ("<<other, self>>", "<<other, desk>>"),
        ("<<9, self>>", "<<other, self>>"),
        ("<<self, 5>>", "<<other, Desk>>"),
    ] {
        assert!(uses_patterns(worker, clerk), "{worker} and {clerk}");
    }
}

#[test]
fn overlapping_patterns_put_no_readers_on_one_node() {
    for (worker, clerk) in [
        ("<<self, Desk>>", "<<other, Desk>>"),
        ("<<self, 4>>", "<<other, desk>>"),
        ("<<self, other>>", "<<other, self>>"),
        ("<<other, self>>", "<<other, other>>"),
        ("<<other, self>>] + net[<<self, other>>", "<<9, 9>>"),
        ("<<other, self>>] + net[<<other, self + 1>>", "<<9, 9>>"),
    ] {
        assert!(!uses_patterns(worker, clerk), "{worker} and {clerk}");
    }
}
