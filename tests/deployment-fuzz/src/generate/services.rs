//! The patterns for the macros with which a service tells the time, changes the outside world and publishes events.

use super::{Generator, remember};
use crate::model::{STAMP_UNIT, WORLD};
use crate::subscriber::KEY;

/// The patterns, of which a model has each at most once.
pub(super) const ALL: [fn(&mut Generator); 4] = [instants, alarm, effect, events];

impl Generator {
    /// Returns the name under which a process reads the time.
    fn now(&mut self, process: usize) -> String {
        let now = self.declare("now", None, "0", Some("Now"));
        self.pass(process, &now)
    }

    /// Returns a value that arms an alarm. Some deadlines have passed already.
    fn deadline(&mut self, process: usize) -> String {
        let milliseconds = self.pick(&[0, 300, 1500, 4000]);
        match self.rng.u8(..4) {
            0 => format!("[at |-> {} + {milliseconds}]", self.now(process)),
            1 => format!("[at |-> {} - {milliseconds}]", self.now(process)),
            _ => format!("[after |-> {milliseconds}]"),
        }
    }
}

/// Makes a process keep an instant, and send it with another shift.
fn instants(generator: &mut Generator) {
    let (sender, receiver) = generator.pair();
    let stamps = generator.declare(
        "stamps",
        Some(&generator.ids()),
        "<<>>",
        Some("DurableLink"),
    );

    let now = generator.now(sender);
    generator.step(sender, format!("$stamp := {now} + {STAMP_UNIT};"));
    generator.maybe_pause(sender);
    let shifted = format!("$stamp + {}", 2 * STAMP_UNIT);
    generator.write(sender, &stamps, &format!("[{}]", receiver + 1), &shifted);

    let name = generator.pass(receiver, &stamps);
    generator.step(receiver, format!("$stamp := {name}[self];"));
}

/// Makes one or two processes arm an alarm, perhaps replace or cancel it, and read it until it should be disarmed.
fn alarm(generator: &mut Generator) {
    let (first, second) = generator.pair();
    let processes = &[first, second][..generator.rng.usize(1..=2)];
    let (domain, index) = generator.index(processes);
    let mapping = generator.pick(&["Alarm(ref faults, TRUE)", "Alarm(ref faults, FALSE)"]);
    let alarm = generator.declare("alarm", domain, "{}", Some(mapping));

    for &process in processes {
        // After a restart, this read finds the alarm of the previous run.
        if generator.one_in(3) {
            generator.read_flag(process, &alarm, index, &[""]);
        }

        let deadline = generator.deadline(process);
        generator.write(process, &alarm, index, &deadline);
        generator.maybe_pause(process);

        match generator.rng.u8(..6) {
            0 => generator.write(process, &alarm, index, "FALSE"),
            1 => {
                let deadline = generator.deadline(process);
                generator.write(process, &alarm, index, &deadline);
            }
            _ => {}
        }

        generator.read_flag(process, &alarm, index, &["v", "v", "v", "", "~v"]);
        if generator.rng.bool() {
            generator.maybe_pause(process);
            generator.read_flag(process, &alarm, index, &["", "", "~v"]);
        }
    }
}

/// Makes a process deposit amounts whose sum tells which of its calls have landed.
fn effect(generator: &mut Generator) {
    let (process, _) = generator.pair();
    let (domain, index) = generator.index(&[process]);
    let mapping = format!("Effect(ref faults, ref {WORLD}, Deposit)");
    let bank = generator.declare("bank", domain, "<<>>", Some(&mapping));
    generator.declare(WORLD, None, "0", None);

    let guards = ["", "", "", r#"v.status = "ok""#];
    let digest = r#"(IF v.status = "ok" THEN v.value ELSE IF v.status = "failed" THEN 5 ELSE 6)"#;
    for amount in ["10", "100"] {
        generator.write(process, &bank, index, amount);
        generator.maybe_pause(process);

        // Without a read, the next write abandons this call.
        if amount == "100" || !generator.one_in(4) {
            generator.read(process, &bank, index, &guards, digest);
        }
    }
}

/// Makes the first process count aloud. Each step also publishes under a key that has no subscriber.
fn events(generator: &mut Generator) {
    let events = generator.declare("events", Some("1..2"), "{}", Some("Events"));
    let name = generator.pass_as(0, &events, "events");

    for _ in 0..3 {
        generator.maybe_pause(0);
        let publish = format!("{name}[{KEY}] := $told; {name}[{}] := 0;", KEY + 1);
        generator.step(
            0,
            format!("$told := $told + 1; {publish} {}", remember("7")),
        );
    }
}
