//! Tests of the constants that `trace check --cluster` takes from a cluster file.

use crate::project::Project;

const MODEL: &str = r"---- MODULE m ----
EXTENDS Integers, Sequences
CONSTANTS
  \* @type: Set(ATOM);
  Nodes,
  \* @type: ATOM;
  Leader,
  \* @type: <<ATOM, ATOM>> -> Int;
  Weight,
  \* @type: Seq(ATOM);
  Route,
  \* @type: Int -> { low: Int, peers: Set(ATOM) };
  Limits,
  a, b
(* --mpcal M {
  archetype Node(ref out) {
    write: out := <<Weight[self, Leader], Len(Route), Limits[2].low, IF Route[1] = self THEN 1 ELSE 0>>;
  }
  variables out = <<0, 0, 0, 0>>;
  process (node \in {Leader} \cap Nodes) == instance Node(ref out);
} *)
SomeNodes == {a, b}
SomeLeader == a
SomeWeight == [edge \in SomeNodes \X SomeNodes |-> 1]
SomeRoute == Append(<<a>>, b)
SomeLimits == [n \in {0, 2} |-> [low |-> 0, peers |-> {a}]]
====";

const CONFIGURATION: &str = "CONSTANTS a = a b = b
Nodes <- SomeNodes Leader <- SomeLeader Weight <- SomeWeight Route <- SomeRoute Limits <- SomeLimits";

const CLUSTER: &str = r#"node = [{ name = "x", address = "127.0.0.1:0", processes = ["x"] }]
[constants]
Nodes = ["x", "y", "z"]
Leader = "x"
Weight = { '["x","x"]' = 7, '["y","x"]' = 8 }
Route = ["x", "y", "x"]
Limits = { 0 = { low = 1, peers = [] }, 2 = { low = -5, peers = ["y"] } }
"#;

/// Returns a project with the model in `file`, and a run in which the leader wrote `written`.
fn project(file: &str, written: [i64; 4]) -> Project {
    let log = format!(
        r##"{{"archetype":"Node","id":{{"#model":"x"}},"label":"write","time":1,"accesses":[{{"write":"out","value":{written:?}}}]}}"##
    );
    Project::new(&[
        (file, MODEL),
        ("m.cfg", CONFIGURATION),
        ("cluster.toml", CLUSTER),
        ("run.jsonl", &log),
    ])
}

#[test]
fn a_run_has_the_cluster_files_constants_even_if_operators_replace_them() {
    for file in ["m.tla", "other-name.tla"] {
        let check = format!("trace check --config m.cfg --cluster cluster.toml {file} run.jsonl");
        project(file, [7, 3, -5, 1]).expect(&check, 0, "the trace is valid");
        project(file, [1, 3, -5, 1]).expect(&check, 1, "<<7, 3, -5, 1>> is written in the model");
    }
}

#[test]
fn a_search_keeps_the_collections_that_operators_define() {
    let (_, output) = project("m.tla", [0; 4]).run("verify --cluster cluster.toml m.tla");
    assert!(output.contains("`Nodes` keeps its value"), "{output}");
}

#[test]
fn a_wrong_model_is_not_blamed_on_the_cluster_file() {
    let project = project("m.tla", [0; 4]);
    std::fs::write(project.path("m.tla"), MODEL.replace("Node(", "Peer(")).unwrap();
    std::fs::write(
        project.path("cluster.toml"),
        CLUSTER.replace("Route", "Path"),
    )
    .unwrap();

    let check = "trace check --cluster cluster.toml m.tla run.jsonl";
    project.expect(check, 1, "the archetype `Node`, which this model lacks");
}
