//! Tests that larger models compile to Rust without warnings. This module denies all warnings and pedantic lints.
//!
//! The Rust of three examples must also match its snapshot.

#![deny(warnings, missing_docs, clippy::all, clippy::pedantic)]

use std::collections::BTreeMap;

use mpcal_runtime::value::Data;

include!(concat!(env!("OUT_DIR"), "/larger_models.rs"));

#[test]
fn names_that_clash_in_rust_are_disambiguated() {
    let constants = std::sync::Arc::new(names::Constants {});
    let variables = names::Variables::new(&constants).expect("the variables can be initialized");
    let mut node = mpcal_runtime::Node::new();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .expect("a runtime starts");
    runtime.block_on(async {
        variables
            .spawn(&mut node, &constants)
            .expect("the processes start");
        node.join().await.expect("no process fails");
    });
    assert_eq!(
        variables
            .network
            .load()
            .iter()
            .map(|(k, v)| (k, *v))
            .collect::<Vec<_>>(),
        [(1, 5), (2, 5), (3, 5)]
    );
}

/// The model asserts facts about its values that hold in TLC.
#[test]
fn dynamic_and_typed_values_agree_with_tlc() {
    // `Nil` is used together with integers, so it is an integer in Rust. In TLC it is a model value.
    let constants = std::sync::Arc::new(mixed::Constants {
        nil: -1,
        start: mixed::AnyValue::Int(5),
    });
    let variables = mixed::Variables::new(&constants).expect("the variables can be initialized");
    let mut node = mpcal_runtime::Node::new();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .expect("a runtime starts");
    runtime.block_on(async {
        variables
            .spawn(&mut node, &constants)
            .expect("the processes start");
        node.join().await.expect("no assertion fails");
    });
}

#[test]
fn messages_of_many_shapes_are_an_enum() {
    use replicated::Message;

    let message = Message::VoteAnswer {
        from: 1,
        granted: true,
        term: 3,
        to: 2,
    };
    assert_eq!(
        message.to_string(),
        r#"[from |-> 1, granted |-> TRUE, kind |-> "vote-answer", term |-> 3, to |-> 2]"#
    );
    assert_eq!(Message::from_value(&message.to_value()), Ok(message));
}

#[test]
fn a_random_element_is_drawn_by_the_section() {
    let constants = std::sync::Arc::new(random::Constants {});
    let variables = random::Variables::new(&constants).expect("the variables can be initialized");
    let mut node = mpcal_runtime::Node::new();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .expect("a runtime starts");
    runtime.block_on(async {
        variables
            .spawn(&mut node, &constants)
            .expect("the processes start");
        node.join().await.expect("no process fails");
    });
    let (number, side) = variables.out.load();
    assert!((1..=6).contains(&number) && ["heads", "tails"].contains(&side.as_str()));
}

#[test]
fn operators_and_indices_have_their_annotated_types() {
    let none: mpcal_runtime::value::Seq<i64> = annotated::Constants {}.none();
    assert!(none.is_empty());
    let model = mpcal_tests::fixtures("compile/annotated.tla");
    let compiled = mpcal_build::Config::new()
        .compile_file(model)
        .expect("the model compiles");
    assert!(
        compiled.rust.contains("rt::Bound<i64, Note>"),
        "{}",
        compiled.rust
    );
}

#[test]
fn an_operator_used_at_two_types_is_monomorphized() {
    let constants = polymorphic::Constants {};
    let names = ["a", "b"]
        .into_iter()
        .map(mpcal_runtime::value::Str::from)
        .collect();
    let (name, number) = constants
        .both2(&names, &[1, 2].into_iter().collect())
        .expect("neither sequence is empty");
    assert_eq!((name.as_str(), number), ("b", 2));
    assert!(constants.last2(&[].into_iter().collect()).is_err());
}

/// The generated Rust of three examples is in the repository, so that changes to it show up in diffs. One crate for
/// each Rust edition includes these snapshots under the strictest lints.
#[test]
fn generated_files_are_as_blessed() {
    let root = mpcal_tests::root();
    for model in [
        "locksvc/locksvc.tla",
        "modular/store.tla",
        "scheduler/scheduler.tla",
    ] {
        let model = root.join("examples").join(model);
        let compiled = mpcal_build::Config::new()
            .compile_file(&model)
            .expect("the model compiles");

        let snapshot = format!("tests/snapshots/{}.rs", mpcal_tests::name(&model));
        mpcal_tests::check_blessed(&root.join(snapshot), &compiled.rust);
    }
}

/// A variant is named after its tag, or after all tags that share its shape. If its tag is not a constant, it is named
/// after the fields that no other variant has.
#[test]
fn variants_are_named_after_their_tags() {
    let model = r#"---- MODULE Messages ----
EXTENDS Integers, Sequences
Get == 1
Put == 2
Reply == 3
(*
--mpcal Messages {
  archetype A(ref sent)
  variables kind = Reply;
  {
    get: sent := [kind |-> Get, from |-> 1, key |-> "k"];
    put: sent := [kind |-> Put, from |-> 1, key |-> "l"];
    reply: sent := [kind |-> Reply, from |-> 2, found |-> TRUE, answer |-> 7];
    other: sent := [kind |-> kind, from |-> 3, why |-> <<1>>];
  }
  variables sent = [kind |-> Get, from |-> 0, key |-> "m"];
  process (p = 1) == instance A(ref sent);
}
*)
====
"#;
    let rust = mpcal_build::Config::new()
        .compile_text("messages.tla", model, None)
        .expect("the model compiles")
        .rust;
    for variant in ["    GetOrPut {", "    Reply {", "    Why {"] {
        assert!(rust.contains(variant), "{variant}\n{rust}");
    }
}

#[test]
fn a_nested_record_is_named_after_its_field() {
    let model = r"---- MODULE Nested ----
EXTENDS Integers
Without(f, S) == [x \in DOMAIN f \ S |-> f[x]]
(* --mpcal Nested {
  archetype A()
  variables folder = [limits |-> [bytes |-> 9], entries |-> [n \in {3, 5} |-> [size |-> n]]];
  { expunge: folder.entries := Without(folder.entries, {3}); }
  process (p = 1) == instance A();
} *)
====";
    let compiled = mpcal_build::Config::new().compile_text("Nested.tla", model, None);
    let rust = compiled.expect("the model compiles").rust;
    for item in ["pub struct Entry {", "pub struct Limits {"] {
        assert!(rust.contains(item), "{item}\n{rust}");
    }
}

/// Compiles a model of the `modular` example after replacing `change.0` with `change.1` in the seam's module. Returns
/// the hash of each end of the seam, keyed by the marker trait that requires it.
fn seam_hashes(model: &str, change: (&str, &str)) -> BTreeMap<String, String> {
    let directory = mpcal_tests::copy_of_models(&mpcal_tests::root().join("examples/modular"));
    let seam = directory.path().join("agreement.tla");
    let text = std::fs::read_to_string(&seam).expect("the seam's module exists");
    assert!(text.contains(change.0), "{}", change.0);
    std::fs::write(&seam, text.replacen(change.0, change.1, 1)).expect("a file can be written");
    let rust = mpcal_build::Config::new()
        .compile_file(directory.path().join(model))
        .expect("the model compiles")
        .rust;
    let ends = rust.lines().filter_map(|line| {
        let (end, hash) = line
            .trim()
            .strip_prefix("impl<S: rt::Data")?
            .split_once(" for rt::")?;
        let (hash, _) = hash.split_once('<')?.1.split_once(',')?;
        Some((end.rsplit(' ').next()?.to_owned(), hash.to_owned()))
    });
    ends.collect()
}

/// The hashes ignore comments and change with the seam's contract. A channel between two models therefore compiles only
/// if both were checked against the same seam.
#[test]
fn both_sides_of_a_seam_have_the_same_hashes() {
    let comment_edit = ("\\* The store may", "\\* Every store\n\\* may");
    let hashes = seam_hashes("store.tla", comment_edit);
    assert_eq!(hashes.keys().collect::<Vec<_>>(), ["Asked", "Decided"]);
    assert_ne!(hashes["Asked"], hashes["Decided"]);
    assert_eq!(seam_hashes("consensus.tla", ("", "")), hashes);
    let other = seam_hashes(
        "consensus.tla",
        ("command : said.Asked", "command : Commands"),
    );
    assert!(
        hashes.iter().all(|(end, hash)| other[end] != *hash),
        "{other:?}"
    );
}
