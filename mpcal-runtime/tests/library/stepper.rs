//! Stepping an archetype by hand.

use mpcal_runtime::{Outcome, Stepper};

use crate::by_hand::archetype;

#[test]
fn a_terminated_archetype_has_no_further_path() {
    let mut stepper = Stepper::new(archetype(|section| Ok(section.either(2) == 0)));
    let mut path = Vec::new();
    assert_eq!(stepper.attempt(&path), Outcome::Taken);
    assert!(stepper.next_path(&mut path));

    assert_eq!(stepper.attempt(&path), Outcome::Blocked);
    assert!(!stepper.next_path(&mut path));
}
