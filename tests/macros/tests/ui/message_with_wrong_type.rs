//! A message field is given a value of the wrong type.

include!("cluster.rs.inc");

fn main() {
    let _ = model::Message::Add { amount: "one" };
}
