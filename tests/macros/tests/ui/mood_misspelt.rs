//! The code uses an enum variant for a string that does not occur in the model.

include!("cluster.rs.inc");

fn main() {
    let _ = model::Mood::Nervous;
}
