//! Tests that a counterexample names the departure of a member, in which no label's code runs.

use mpcal_build::Config;
use mpcal_check::{Replayed, replay_model};

use crate::project::Project;

const MODEL: &str = r#"---- MODULE m ----
EXTENDS Naturals, Sequences, TLC
CONSTANTS
  \* @open
  Workers
(* --mpcal M {
  archetype Hub() { listen: await FALSE; }
  archetype Worker() { rest: await FALSE; }
  process (hub = 0) == instance Hub();
  process (worker \in Workers) == instance Worker();
} *)
Stays == pc[1] # "Done"
MayLeave == departable # {}
===="#;

fn project(invariant: &str) -> Project {
    let entries = format!("CONSTANT Workers = {{1, 2}} INVARIANT {invariant} CHECK_DEADLOCK FALSE");
    Project::new(&[("m.tla", MODEL), ("m.cfg", &entries)])
}

#[test]
fn a_departure_and_the_end_of_departures_have_titles_of_their_own() {
    for flags in ["", "--crashes 1", "--simulate --walks 200"] {
        let verify = format!("verify {flags} m.tla");
        project("Stays").expect(&verify, 1, "2: Worker(1) leaves\n");
        project("MayLeave").expect(&verify, 1, "2: no more members leave\n");
    }
}

#[test]
fn a_departure_is_replayed_under_its_title_and_under_its_label() {
    let project = project("Stays");
    let output = project.expect("verify m.tla", 1, "1: initial state");
    let lines = output.lines().skip_while(|line| !line.starts_with("1: "));
    let lines = lines.take_while(|line| !line.contains("states generated"));
    let behaviour = lines.collect::<Vec<_>>().join("\n");

    let model = Config::new().compilation(&project.path("m.tla")).unwrap();
    let violation = Replayed::Fails("invariant Stays is violated".to_owned());
    for title in ["leaves", "takes rest"] {
        let replayed = replay_model(&model, &behaviour.replace("leaves", title));
        assert_eq!(replayed, Ok(violation.clone()));
    }
}
