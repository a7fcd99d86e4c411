//! Small models with instances, `LOCAL` definitions, overrides and mapping macros, around given or random steps.

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

use crate::project::Project;

const LIBRARY: &str = "---- MODULE Library ----
LOCAL Limit == 2
UsesLocal == Limit
Size == 1
====";

const COUNTER: &str = "---- MODULE Counter ----
EXTENDS Naturals
CONSTANT Step
Base == 0
Total == Base + Step
====";

const DEFINITIONS: &str = r"EXTENDS Integers, Sequences, FiniteSets, TLC, FiniteSetsExt, Library
CONSTANT Limit
Two == INSTANCE Counter WITH Step <- Size + 1
INSTANCE Counter WITH Step <- 0
Other == 2
First(used, unused) == used
RECURSIVE Countdown(_, _)
Countdown(count, unused) == IF count = 0 THEN 0 ELSE Countdown(count - 1, unused)
RECURSIVE Scaled(_, _)
Scaled(set, factor) == IF set = {} THEN 0 ELSE LET e == CHOOSE e \in set : TRUE IN e * factor + Scaled(set \ {e}, factor)";

const MACROS: &str = r"macro Store(target, stored) { if (target = 0) { target := stored } }
mapping macro Cell { read { yield $variable } write { await $variable < 2; yield $value } }
mapping macro Sink { read { yield 0 } write { yield $variable } }
mapping macro Lossy {
  read { either { yield $variable } or { yield 0 } }
  write { either { yield $value } or { yield $variable } }
}";

/// The ways to declare the same processes.
#[derive(Clone, Copy, Debug)]
pub(super) enum Declarations {
    Joint,
    Split,
    Reversed,
}

/// The parts in which the models differ.
pub(super) struct Model {
    /// The statements of the workers' critical section.
    pub(super) step: String,
    pub(super) observer_id: &'static str,
    /// Further entries of the configuration, which continue its `CONSTANTS`.
    pub(super) entries: String,
}

impl Model {
    pub(super) fn with_step(step: &str) -> Self {
        Self {
            step: step.to_owned(),
            observer_id: "3",
            entries: String::new(),
        }
    }

    /// Generates a model, whose step may fail.
    pub(super) fn random(seed: u64) -> Self {
        let shape = Shape {
            early_leaf: 10,
            name_for_leaf: 50,
            name_for_operator: 15,
            ..Shape::default()
        };
        let grammar = Grammar::new(include_str!("grammar.txt"), shape);
        let mut numbers = RandomSource::new(seed);

        let mut generator = Generator::new(&grammar, &mut numbers);
        generator.bind("x", "Int");
        generator.bind("y", "Int");
        let step = generator.fill("$statement; $statement", 3);

        let replaced =
            numbers.one_of(&["", "Size <- Other", "Size = 0", "Base <- Other", "Base = 1"]);
        let property = numbers.one_of(&["", "", "PROPERTY Settles"]);
        Self {
            step,
            observer_id: numbers.one_of(&["3", "3", "3", "\"observer\""]),
            entries: format!("{replaced} {property}"),
        }
    }

    /// Writes the model as `M.tla`, with its configuration and modules.
    pub(super) fn project(&self, declarations: Declarations) -> Project {
        let workers = |ids: &str| {
            format!(
                "fair process ({ids}) == instance Worker(ref shared, ref bounded, ref dropped, ref boxes[_])
  mapping bounded via Cell mapping dropped via Sink mapping boxes[_] via Lossy;"
            )
        };
        let observer = format!(
            "fair process (observer = {}) == instance Observer();",
            self.observer_id
        );
        let processes = match declarations {
            Declarations::Joint => vec![workers(r"worker \in 1..2"), observer],
            Declarations::Split => vec![workers("left = 1"), workers(r"right \in {2}"), observer],
            Declarations::Reversed => vec![observer, workers(r"worker \in 1..2")],
        };

        let text = format!(
            r"---- MODULE M ----
{DEFINITIONS}
(* --mpcal M {{
{MACROS}
archetype Worker(ref x, ref cell, ref sink, ref box[_]) variables y = 0, f = [k \in 0..1 |-> k]; {{
  work: {};
}}
archetype Observer() {{ look: skip; }}
variables shared = 0, bounded = 0, dropped = 0, boxes = [k \in 0..1 |-> 0];
{}
}} *)
\* BEGIN TRANSLATION
\* END TRANSLATION
Small == bounded < 3
Settles == <>[](boxes[0] # UsesLocal)
====",
            self.step,
            processes.join("\n")
        );
        let configuration = format!(
            "SPECIFICATION Spec INVARIANT Small CONSTANTS Limit = 1 {}",
            self.entries
        );
        Project::new(&[
            ("M.tla", &text),
            ("M.cfg", &configuration),
            ("Library.tla", LIBRARY),
            ("Counter.tla", COUNTER),
        ])
    }
}
