//! Tests of evaluating a model's invariants on simulated nodes after each step. The model is
//! `fixtures/observed/relay.tla`.

use std::sync::Arc;
use std::time::Duration;

use mpcal_check::simulation::{Failure, Fault, Faults, Invariants, Simulation};
use mpcal_check::{Interpreted, SearchOptions, Verdict};
use mpcal_runtime::resource::{Family, Shared};
use mpcal_runtime::{Error, MappingMacro, Node, PlainVariable, Section, StepResult};
use mpcal_tests::fixtures;
use mpcal_tests::page::{Page, list};

use self::model::{Worker, WorkerParameters};

mod model {
    mpcal_runtime::include_model!("relay");
}

impl model::Bell for Shared<i64> {}

/// A shared variable that does not expose its value to the simulator.
struct Opaque(Shared<i64>);

impl MappingMacro for Opaque {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
        self.0.read(section, &())
    }

    fn write(&mut self, section: &mut Section, (): &(), value: i64) -> StepResult<()> {
        self.0.write(section, &(), value)
    }
}

impl PlainVariable for Opaque {}

const SECOND: Duration = Duration::from_secs(1);

/// Loads the model with a configuration that contains the given `INVARIANT` and `PROPERTY` lines.
fn model_with(properties: &str) -> Interpreted {
    let directory = tempfile::tempdir().expect("a directory can be made");
    let config = directory.path().join("relay.cfg");
    std::fs::write(
        &config,
        format!("CONSTANT Workers = {{1, 2}}\n{properties}\n"),
    )
    .expect("the file can be written");
    let compilation = mpcal_build::Config::new()
        .configuration(config)
        .compilation(&fixtures("observed/relay.tla"));
    Interpreted::new(&compilation.expect("the model can be read"))
        .expect("the model can be explored")
}

/// The resources that a worker's parameters are bound to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Binding {
    /// Each node has only the entries of `started` that its own workers use.
    Own,
    /// Each node has its own copy of every entry of `started`.
    Copies,
    /// `finished` is bound to a resource that does not expose its value.
    Opaque,
}

/// Runs a node with one worker for each of `ids`.
async fn workers(ids: &[i64], binding: Binding) -> Result<(), Error> {
    let entries = if binding == Binding::Copies {
        &[1, 2]
    } else {
        ids
    };
    let all: Family<_, _> = entries.iter().map(|id| (*id, Shared::new(0))).collect();
    let constants = Arc::new(model::Constants::checked());
    let mut node = Node::new();
    for id in ids.iter().copied() {
        let begun = all.clone();
        let finished = Shared::new(0);
        let bell = Shared::new(0);
        node.spawn(match binding {
            Binding::Opaque => Worker::new(
                id,
                &constants,
                WorkerParameters {
                    begun,
                    finished: Opaque(finished),
                    bell,
                },
            ),
            Binding::Own | Binding::Copies => Worker::new(
                id,
                &constants,
                WorkerParameters {
                    begun,
                    finished,
                    bell,
                },
            ),
        }?);
    }
    node.join().await.map(drop)
}

/// Simulates one node for each list of worker ids. The first node is killed after it has finished, and then restarts.
fn run<M: Invariants>(
    model: &M,
    nodes: &[&'static [i64]],
    binding: Binding,
) -> Result<(), Failure> {
    let mut simulation = Simulation::new(1);
    for (n, ids) in (1..).zip(nodes.iter().copied()) {
        simulation.node(format!("n{n}"), move || workers(ids, binding));
    }
    simulation
        .faults(Faults::none())
        .fault(SECOND, Fault::Kill("n1".to_owned(), SECOND));
    let run = simulation.invariants_of(model).run(|world| async move {
        world.healed().await;
        tokio::time::sleep(SECOND).await;
        Ok::<_, String>(())
    });
    run.outcome
}

#[test]
fn the_page_of_a_failed_run_has_the_source_and_the_branches() {
    let model = model_with("INVARIANT NeverAllDone");
    let report = crate::faults::report(|mut simulation| {
        simulation.node("n1", || workers(&[1, 2], Binding::Own));
        simulation
            .faults(Faults::none())
            .invariants_of(&model)
            .run(|_| async move {
                tokio::time::sleep(SECOND).await;
                Ok::<_, String>(())
            })
    });
    let path = report
        .lines()
        .find_map(|line| line.strip_prefix("to see the run, open "))
        .expect(&report);
    let page = Page::read(path.as_ref());
    let steps = list(&page.0["steps"])
        .iter()
        .filter(|step| step["lane"] == 0);
    let branches: Vec<_> = steps.flat_map(|step| list(&step["branches"])).collect();
    let texts: Vec<_> = branches
        .iter()
        .map(|branch| branch["text"].as_str().unwrap_or_default())
        .collect();
    assert_eq!(
        texts,
        ["TRUE", "TRUE", "TRUE", "FALSE"].map(|value| format!("round < 3 is {value}"))
    );
    assert_eq!(page.text(&branches[0]["condition"]), "round < 3");
    assert_eq!(page.0["sources"][0]["name"], "relay.tla");
}

#[test]
fn nodes_violate_what_the_model_violates() {
    for (properties, violated) in [
        ("INVARIANT InStep PROPERTY Grows", None),
        ("INVARIANTS InStep NeverHalfway", Some("NeverHalfway")),
        ("INVARIANT NeverAllDone", Some("NeverAllDone")),
        ("PROPERTY NeverThird", Some("NeverThird")),
    ] {
        let model = model_with(properties);
        let explored = model
            .check(&SearchOptions::default(), &|_| {})
            .expect("the model has initial states");
        assert_eq!(
            matches!(explored.verdict, Verdict::Holds),
            violated.is_none(),
            "{properties}"
        );
        match run(&model, &[&[1], &[2]], Binding::Own) {
            Err(Failure::Invariant(name, _)) => assert_eq!(Some(&*name), violated, "{properties}"),
            outcome => assert_eq!((outcome, violated), (Ok(()), None), "{properties}"),
        }
    }
}

/// `invariants_of` is generic, so deref coercion does not apply to its argument.
#[test]
fn a_model_may_be_passed_behind_a_pointer() {
    let shared: Arc<Interpreted> = Arc::new(model_with("INVARIANT NeverHalfway"));
    let borrowed: &Interpreted = &shared;
    let expected = run(borrowed, &[&[1]], Binding::Own);
    assert!(
        matches!(expected, Err(Failure::Invariant(..))),
        "{expected:?}"
    );
    assert_eq!(
        run::<Arc<Interpreted>>(&shared, &[&[1]], Binding::Own),
        expected
    );
    assert_eq!(
        run::<&Interpreted>(&borrowed, &[&[1]], Binding::Own),
        expected
    );
}

#[test]
fn a_violation_shows_the_step_and_the_values() {
    let failure = run(&model_with("INVARIANT NeverHalfway"), &[&[1]], Binding::Own)
        .expect_err("the invariant is violated");
    let expected = "invariant NeverHalfway is violated: Worker(1) takes start, and then
    finished of Worker(1) = 1
    round of Worker(1) = 2";
    assert_eq!(failure.to_string(), expected);
}

/// After a crash, the first step of one worker reveals that the other worker's entry has been reset to 0, so both must
/// be treated as restarted.
#[test]
fn the_processes_of_a_node_restart_together() {
    assert_eq!(
        run(
            &model_with("INVARIANT InStep PROPERTY Grows"),
            &[&[1, 2]],
            Binding::Own
        ),
        Ok(())
    );
}

#[test]
fn an_invariant_that_cannot_be_evaluated_fails_the_run() {
    let separate: &[&[i64]] = &[&[1], &[2]];
    for (invariant, nodes, binding, expected) in [
        (
            "Quiet",
            separate,
            Binding::Own,
            "Quiet reads rung, which is behind a mapping macro",
        ),
        (
            "InStep",
            separate,
            Binding::Opaque,
            "which is bound, as `finished`, to a resource without",
        ),
        (
            "InStep",
            separate,
            Binding::Copies,
            ": bind each entry on one node only",
        ),
        (
            "InStep",
            &[&[1]],
            Binding::Own,
            "reads started, which is not completely bound on the simulated nodes",
        ),
        (
            "NeverAllDone",
            &[&[1]],
            Binding::Own,
            "pc of Worker(2), which belongs to a process that no node runs",
        ),
        (
            "NeverAllDone",
            &[&[1], &[1]],
            Binding::Own,
            "both run Worker(1)",
        ),
        (
            "InStep",
            &[&[3]],
            Binding::Own,
            "the model has no process Worker(3)",
        ),
        (
            "InStep",
            &[&[]],
            Binding::Own,
            "no process of Relay has taken a step",
        ),
        (
            "Divides",
            separate,
            Binding::Own,
            "Divides cannot be evaluated",
        ),
    ] {
        let outcome = run(
            &model_with(&format!("INVARIANT {invariant}")),
            nodes,
            binding,
        );
        assert!(
            matches!(&outcome, Err(Failure::Unchecked(reason)) if reason.contains(expected)),
            "{expected}: {outcome:?}"
        );
    }
}

#[test]
#[should_panic(expected = "the configuration names no invariant")]
fn a_configuration_without_invariants_is_refused() {
    Simulation::new(1).invariants_of(&model_with(""));
}

#[test]
fn an_invariant_in_rust_is_evaluated_after_each_step() {
    let finished = Shared::new(0);
    let node_finished = finished.clone();
    let mut simulation = Simulation::new(1);
    simulation.node("n1", move || {
        let begun = Family::from_iter([(1, Shared::new(0))]);
        let bell = Shared::new(0);
        let parameters = WorkerParameters {
            begun,
            finished: node_finished.clone(),
            bell,
        };
        async move {
            let mut node = Node::new();
            node.spawn(Worker::new(
                1,
                &Arc::new(model::Constants::checked()),
                parameters,
            )?);
            node.join().await.map(drop)
        }
    });
    simulation.invariant("never two", move || {
        if finished.load() == 2 {
            Err("finished is 2".to_owned())
        } else {
            Ok(())
        }
    });
    let run = simulation
        .faults(Faults::none())
        .run(|_| std::future::pending::<Result<(), String>>());
    assert_eq!(
        run.outcome,
        Err(Failure::Invariant(
            "never two".to_owned(),
            "finished is 2".to_owned()
        ))
    );
}

mod polling {
    mpcal_runtime::include_model!("polling");
}

#[test]
fn a_busy_waiting_archetype_is_reported() {
    let mut simulation = Simulation::new(1);
    simulation.faults(Faults::none()).node("n1", || async {
        let constants = Arc::new(polling::Constants::checked());
        let mut node = Node::new();
        node.spawn(polling::Poller::new(
            1,
            &constants,
            polling::PollerParameters {
                flag: Shared::new(false),
            },
        )?);
        node.join().await.map(drop)
    });
    let outcome = simulation
        .run(|_| std::future::pending::<Result<(), String>>())
        .outcome;
    let expected = "Poller(1) keeps taking steps at poll";
    assert!(
        matches!(&outcome, Err(Failure::Node(_, reason)) if reason.starts_with(expected)),
        "{outcome:?}"
    );
}
