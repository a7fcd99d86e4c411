//! The comparison behind `mpcal-build diff`: it agrees with the log and the mailboxes, and knows what a model sends and
//! stores.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpcal_check::simulation::{Faults, Simulation};
use mpcal_compiler::{Compilation, Options, Source};
use mpcal_runtime::conformance::commit;
use mpcal_runtime::host::{self, Listener};
use mpcal_runtime::resource::{Durable, MailboxConfig, Mailboxes};
use mpcal_runtime::value::Data;
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Archetype, MappingMacro, Outcome, Stepper};
use mpcal_tools::compatibility::{Area, Comparison, Finding, Impact, Scope, compare};

mod old {
    mpcal_runtime::include_model!("edits_old");
}

mod new {
    mpcal_runtime::include_model!("edits_new");
}

/// The effect of an edit on a value that has all variants of its type.
#[derive(Debug, PartialEq)]
struct Effect {
    is_loaded: bool,
    reaches_new_node: bool,
    reaches_old_node: bool,
}

fn edits() -> Comparison {
    let compile = |path: &str| {
        mpcal_build::Config::new()
            .compilation(Path::new(path))
            .unwrap()
    };
    let mut scope = Scope::default();
    scope.durable = vec!["Grows".to_owned(), "Shrinks".to_owned()];
    compare(
        &compile("models/edits_old.tla"),
        &compile("models/edits_new.tla"),
        &scope,
    )
    .unwrap()
}

fn predicted(comparison: &Comparison, row: &str) -> Effect {
    let of = |root: &str| {
        let path = format!("{root}.{row}");
        comparison
            .findings
            .iter()
            .filter(move |finding| finding.path.starts_with(&path))
    };
    let is_safe = |finding: &Finding| finding.impact == Impact::Safe;
    let holds_back = |finding: &Finding| {
        finding.impact == Impact::Breaking || finding.message.contains("new variant")
    };
    Effect {
        is_loaded: of("table").all(is_safe),
        reaches_new_node: of("net").all(is_safe),
        reaches_old_node: !of("net").any(holds_back),
    }
}

/// Runs `test` with a simulated disk and network.
fn simulate<T>(test: impl std::future::Future<Output = anyhow::Result<T>>) -> T {
    Simulation::new(1)
        .faults(Faults::none())
        .run(|_| test)
        .outcome
        .unwrap()
}

async fn is_delivered<Sent: Data, Received: Data>(
    message: Sent,
    port: u16,
) -> anyhow::Result<bool> {
    let addresses: BTreeMap<i64, _> = (1..=2)
        .map(|id| (id, SocketAddr::from(([10, 0, 0, id as u8], port))))
        .collect();
    let config = MailboxConfig::default();
    let mut sender = Mailboxes::<i64, Sent>::open(
        Some(Listener::bind(addresses[&1]).await?),
        [1],
        &addresses,
        &config,
    )?;
    let mut receiver = Mailboxes::<i64, Received>::open(
        Some(Listener::bind(addresses[&2]).await?),
        [2],
        &addresses,
        &config,
    )?;
    commit(|section| sender.write(section, &2, message.clone()))
        .await
        .map_err(|abort| anyhow::anyhow!("{abort:?}"))?;
    host::sleep(Duration::from_secs(1)).await;
    Ok(commit(|section| receiver.read(section, &2)).await.is_ok())
}

/// Stores `before` and loads it as a `New`, then sends both values to a node of the other version.
fn observed<Old: Data, New: Data>(before: Old, after: New) -> Effect {
    simulate(async {
        let wal = Wal::open("node.wal", &WalConfig::default())?;
        let mut stored = Durable::new(&wal, "row", before.clone())?;
        commit(|section| stored.write(section, &(), before.clone()))
            .await
            .unwrap();
        wal.close().await?;
        drop((stored, wal));
        let wal = Wal::open("node.wal", &WalConfig::default())?;
        Ok(Effect {
            is_loaded: Durable::new(&wal, "row", after.clone()).is_ok(),
            reaches_new_node: is_delivered::<Old, New>(before, 1).await?,
            reaches_old_node: is_delivered::<New, Old>(after, 2).await?,
        })
    })
}

#[test]
fn the_comparison_agrees_with_the_log_and_the_mailboxes() {
    let comparison = edits();
    let before = old::Constants {}.table().unwrap();
    let after = new::Constants {}.table().unwrap();
    let at_once =
        "old nodes never write \"get\" here, but their type holds it, so they receive it at once";
    assert!(
        comparison
            .findings
            .iter()
            .any(|finding| finding.path == "net.sameFields{_}.verb" && finding.message == at_once)
    );

    // Whether a message with a new field reaches an old node depends on the field's value.
    assert!(!observed(before.counted.clone(), after.counted.clone()).reaches_old_node);
    assert!(comparison.findings.iter().any(|finding| {
        finding.path.starts_with("net.") && finding.message.contains("another value waits")
    }));

    let mut mismatches = Vec::new();
    macro_rules! rows {
        ($($field:ident $name:literal: $is_loaded:literal, $to_new:literal, $to_old:literal;)*) => {$(
            let expected = Effect { is_loaded: $is_loaded, reaches_new_node: $to_new, reaches_old_node: $to_old };
            let (runtime, compiler) = (observed(before.$field.clone(), after.$field.clone()), predicted(&comparison, $name));
            if runtime != expected || compiler != expected {
                mismatches.push(format!("{}: the runtime has {runtime:?}, the comparison {compiler:?}", $name));
            }
        )*};
    }
    rows! {
        unchanged "unchanged": true, true, true;
        defaulted "defaulted": true, true, true;
        required "required": false, false, false;
        initialized "initialized": true, false, false;
        removed "removed": false, false, false;
        retired "retired": false, false, true;
        retyped "retyped": false, false, false;
        new_kind "newKind": true, true, false;
        old_kind "oldKind": false, false, true;
        second_kind "secondKind": true, true, false;
        same_fields "sameFields": true, true, true;
        split "split": true, true, true;
        untagged "untagged": true, true, false;
        widened "widened": true, true, false;
        narrowed "narrowed": false, false, true;
        nested "nested": true, true, true;
        longer "longer": false, false, false;
    }
    assert!(
        mismatches.is_empty(),
        "{mismatches:#?}\n{:#?}",
        comparison.findings
    );
}

/// Returns `true` if `after` can resume from the state that `before` has after its first step.
fn resumes(before: impl Archetype, after: impl Archetype) -> bool {
    simulate(async {
        let wal = Wal::open("node.wal", &WalConfig::default())?;
        assert_eq!(
            Stepper::durable(before, &wal, "process")?.attempt(&[]),
            Outcome::Taken
        );
        Ok(Stepper::durable(after, &wal, "process").is_ok())
    })
}

#[test]
fn the_comparison_agrees_with_durable_archetypes() {
    let before = Arc::new(old::Constants {});
    let after = Arc::new(new::Constants {});
    assert!(resumes(
        old::Grows::new(2, &before).unwrap(),
        new::Grows::new(2, &after).unwrap()
    ));
    assert!(!resumes(
        old::Shrinks::new(3, &before).unwrap(),
        new::Shrinks::new(3, &after).unwrap()
    ));
    let mut findings = edits().findings;
    findings.retain(|finding| finding.subject != "table" && finding.subject != "net");
    let found: Vec<_> = findings
        .iter()
        .map(|finding| (finding.impact, &*finding.path))
        .collect();
    assert_eq!(
        found,
        [
            (Impact::Safe, "Grows.limit"),
            (Impact::Conditional, "Shrinks.pc")
        ]
    );
}

/// Applies `edits` to the model `branches`, and returns a line for each finding: its area, impact, source text and message.
fn findings_after(edits: &[(&str, &str)]) -> Vec<String> {
    let text = include_str!("../../models/branches.tla");
    let edited = edits.iter().fold(text.to_owned(), |text, (from, to)| {
        assert!(text.contains(from), "the model has no `{from}`");
        text.replace(from, to)
    });
    let [old, new] = [text, &edited].map(|text| {
        Compilation::new(
            Source::new("branches.tla", text),
            &|_| None,
            Options::default(),
        )
    });
    let comparison =
        compare(&old, &new, &Scope::default()).unwrap_or_else(|| panic!("{}", new.report(false)));
    assert!(
        comparison.knows_storage
            && comparison
                .subjects
                .iter()
                .all(|subject| subject.is_declared)
    );
    let line = |Finding {
                    area,
                    impact,
                    path,
                    message,
                    help,
                    ..
                }: &Finding| {
        format!(
            "{area:?} {impact:?} at {path}: {message}; {}",
            help.as_deref().unwrap_or_default()
        )
    };
    assert_eq!(
        comparison.is_safe(Area::Wire) && comparison.is_safe(Area::Storage),
        comparison.findings.iter().all(|f| f.help.is_none())
    );
    comparison.findings.iter().map(line).collect()
}

#[test]
fn standard_macros_and_annotations_tell_what_is_sent_and_stored() {
    let check = |edits: &[(&str, &str)], expected: &[&str]| {
        let found = findings_after(edits);
        let agrees = found.len() == expected.len()
            && found
                .iter()
                .zip(expected)
                .all(|(line, start)| line.starts_with(start));
        assert!(agrees, "{edits:?} gives {found:#?}");
    };
    // Replies leave through the node's own program, and the checker's bounds are not compared.
    check(
        &[(
            "receipts := account[self].balance",
            "receipts := [left |-> account[self].balance]",
        )],
        &[],
    );
    check(&[("MaxOrders,", "MaxOrders, MaxCrashes,")], &[]);
    check(
        &[(
            "[amount |-> order.amount]",
            "[amount |-> order.amount, memo |-> 1]",
        )],
        &[
            "Wire Breaking at net[_].memo: the new field `memo` has no default, so old and new nodes cannot exchange this \
             message; add a default to the model, such as `\\* @default: memo = 0;`",
            "Storage Breaking at net[_].memo: the new field `memo` has no default",
        ],
    );
    check(
        &[("\\* @durable", "")],
        &["Storage Breaking at account: `account` is no longer durable"],
    );
    check(
        &[("account", "ledger")],
        &[
            "Storage Breaking at account: `account` seems to be renamed to `ledger`",
            "Storage Safe at ledger:",
        ],
    );
    check(
        &[("DurableLink", "ReliableLink")],
        &[
            "Wire Breaking at net: `net` changes from `DurableLink` to `ReliableLink`",
            "Storage Breaking at net:",
        ],
    );
    check(
        &[
            ("MaxOrders,", "MaxOrders, Limit,"),
            (">= order.amount", ">= order.amount + Limit"),
        ],
        &["Wire Breaking at Limit: the constant `Limit` is new"],
    );
    check(
        &[("receipts := account[self]", "receipts := account[order.to]")],
        &[
            "Storage Breaking at account: `account` was stored by entry and is now stored as one value",
        ],
    );
    check(
        &[("(branch \\in", "(office \\in")],
        &["Storage Conditional at branch: the process `branch` is removed or"],
    );
    check(
        &[("== 1..3", "== 2..4")],
        &["Storage Conditional at branch: the ids of `branch` may have changed"],
    );
    check(&[("== 1..3", "== 1 .. 3")], &[]);
    check(
        &[("--mpcal Branches", "--mpcal Bank")],
        &["Wire Breaking at Bank: the model is renamed"],
    );
}

/// Returns the messages of the findings about two versions, each of which is a text and a configuration.
fn messages(versions: [(&str, &str); 2]) -> Vec<String> {
    let [old, new] = versions.map(|(text, configuration)| {
        let directory = tempfile::tempdir().unwrap();
        let module = format!(
            "---- MODULE m ----\nEXTENDS Naturals, Sequences, TLC\nCONSTANT N\n(* {text} *)\n===="
        );
        std::fs::write(directory.path().join("m.tla"), module).unwrap();
        std::fs::write(directory.path().join("m.cfg"), configuration).unwrap();
        mpcal_build::Config::new()
            .compilation(&directory.path().join("m.tla"))
            .unwrap()
    });
    let comparison =
        compare(&old, &new, &Scope::default()).unwrap_or_else(|| panic!("{}", new.report(false)));
    comparison
        .findings
        .into_iter()
        .filter(|finding| finding.impact != Impact::Safe)
        .map(|f| f.message)
        .collect()
}

#[test]
fn edits_that_leave_the_types_of_plain_variables_alone_are_reported() {
    let text = "--mpcal M {
        import ReliableLink, Call;
        mapping macro Disk { read { yield $variable; } write { yield $value; } }
        archetype A(ref net[_], ref x[_], ref disk, ref scan) variable i = 1; {
          a: net[1] := N; x[self] := 1; disk := [size |-> 1]; scan := 1; }
        variables net = [n \\in {1} |-> <<>>]; calls = <<>>; budget = 0;
          \\* @durable
          x = [n \\in {1} |-> 0];
          \\* @durable
          d = [size |-> 0];
        process (p = 1) == instance A(ref net[_], ref x[_], ref d, ref calls)
          mapping net[_] via ReliableLink mapping d via Disk mapping calls via Call(ref budget, {1});
        process (auditor = 2) { audit: with (n \\in {1}) { await x[n] = 1; }; }
    }";
    let check = |edited: &str, configuration, expected: &str| {
        let found = messages([(text, "CONSTANT N = 1"), (edited, configuration)]);
        assert!(
            found.iter().any(|message| message.contains(expected)),
            "{expected}: {found:#?}"
        );
    };
    assert_eq!(messages([(text, "CONSTANT N = 1"); 2]), [""; 0]);
    check(text, "CONSTANT N = 2", "gives `N` another value");
    check(
        &text.replace("x[self]", "i := self; x[i]"),
        "CONSTANT N = 1",
        "is now stored as one value",
    );
    check(
        &text.replace("size", "length"),
        "CONSTANT N = 1",
        "no stored record converts",
    );
    check(
        &text.replace("scan", "check"),
        "CONSTANT N = 1",
        "has no call `scan`",
    );
}

#[test]
fn alarms_are_stored_state() {
    let text = r"--mpcal M {
        import Alarm, Timer;
        \* @durable
        archetype A(ref due[_]) { set: due[1] := [after |-> 5]; wait: await due[1]; }
        variables due = [k \in {1} |-> {}]; budget = 0;
        process (p = 1) == instance A(ref due[_]) mapping due[_] via Alarm(ref budget, TRUE);
    }";
    let compare =
        |old: &str, new: &str| messages([old, new].map(|text| (text, "CONSTANT N = 1"))).concat();
    assert_eq!(compare(text, text), "");

    let timer = text
        .replace("Alarm(ref budget, TRUE)", "Timer")
        .replace("[after |-> 5]", "TRUE")
        .replace("|-> {}", "|-> FALSE");
    assert!(compare(&timer, text).contains("starts disarmed"));
    assert!(compare(text, &timer).contains("`A.due` is no longer durable"));

    // The new name may also be an unrelated alarm, which nothing has armed.
    let renamed = compare(text, &text.replace("due", "late"));
    assert!(renamed.contains("seems to be renamed") && renamed.contains("never continue"));

    let by_name = text
        .replace("due[1]", r#"due["a"]"#)
        .replace("{1}", r#"{"a"}"#);
    assert!(compare(text, &by_name).contains("Str"));
}
