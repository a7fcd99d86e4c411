//! Stepping an archetype by hand.

use mpcal_runtime::standard::{ManualTimer, Timeout};
use mpcal_runtime::{MappingMacro, Outcome, Stepper};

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

#[test]
fn a_manual_timer_stays_fired_until_a_commit_restarts_it() {
    fn bind(timer: &ManualTimer) -> impl Timeout<Index = (), Read = bool, Write = bool> + use<> {
        timer.clone()
    }
    const WAIT: &[usize] = &[0];
    const WAIT_AND_BLOCK: &[usize] = &[1];
    const RESTART: &[usize] = &[2];
    const STOP: &[usize] = &[3];

    let timer = ManualTimer::new();
    let mut timeout = bind(&timer);
    let mut stepper = Stepper::new(archetype(move |section| {
        let branch = section.either(4);
        if branch < 2 {
            let has_fired = timeout.read(section, &())?;
            assert_eq!(timeout.read(section, &())?, has_fired);
            section.wait_for(has_fired && branch == 0)?;
        } else {
            timeout.write(section, &(), branch == 2)?;
        }
        Ok(false)
    }));
    assert_eq!(stepper.attempt(WAIT), Outcome::Blocked);

    timer.fire();
    assert_eq!(stepper.attempt(WAIT_AND_BLOCK), Outcome::Blocked);
    assert_eq!(stepper.attempt(WAIT), Outcome::Taken);
    assert_eq!(stepper.attempt(WAIT), Outcome::Blocked);

    timer.fire();
    assert_eq!(stepper.attempt(RESTART), Outcome::Taken);
    assert_eq!(stepper.attempt(WAIT), Outcome::Blocked);
    assert!(matches!(stepper.attempt(STOP), Outcome::Failed(_)));
}
