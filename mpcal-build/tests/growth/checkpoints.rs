//! Tests of the size of a checkpoint.

use super::project;

#[test]
fn a_checkpoint_keeps_values_packed() {
    let body = r"VARIABLE x
Init == x = <<>>
Next == Len(x) < 4000 /\ x' = Append(x, 1)";
    let project = project(body, "INIT Init NEXT Next CHECK_DEADLOCK FALSE");
    project.run("verify --threads 1 --max-states 3000 --checkpoint saved m.tla");

    // The sequences have 4.5 million items.
    let size = project.path("saved").metadata().unwrap().len();
    assert!(size < 1_000_000, "{size} bytes");
    project.expect(
        "verify --checkpoint saved --resume m.tla",
        0,
        "4001 distinct",
    );
}
