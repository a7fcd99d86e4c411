//! The uses of the standard macros and of plain variables, from which models are put together.

use super::{Generator, remember};
use crate::model::Parameter;

/// The patterns. A model has each at most once, so a pattern can name its own variables.
pub(super) const ALL: [fn(&mut Generator); 10] = [
    messages,
    selective_receive,
    broadcast,
    timer,
    lease,
    call,
    clients,
    detector,
    variable,
    computed_inbox,
];

impl Generator {
    fn net(&mut self) -> Parameter {
        self.declare("net", Some(&self.ids()), "<<>>", Some(self.link))
    }

    /// Returns a message that no other step sends.
    fn new_message(&mut self, sender: usize) -> usize {
        self.send_counts[sender] += 1;
        self.send_counts.iter().sum()
    }

    fn send(&mut self, sender: usize, receiver: usize) -> usize {
        let net = self.net();
        let message = self.new_message(sender);
        self.write(
            sender,
            &net,
            &format!("[{}]", receiver + 1),
            &message.to_string(),
        );
        message
    }

    fn receive(&mut self, receiver: usize, guards: &[&str]) {
        let net = self.net();
        self.read(receiver, &net, "[self]", guards, "v");
    }
}

fn messages(generator: &mut Generator) {
    let (sender, other) = generator.pair();
    let receiver = if generator.one_in(8) { sender } else { other };

    for _ in 0..2 {
        generator.send(sender, receiver);
        let pause = generator.await_tick(sender);
        generator.step(sender, pause);
        generator.receive(receiver, &["", "", "", "v % 2 = 1"]);
    }
}

/// Makes a process receive the messages of two senders in an order of its own.
fn selective_receive(generator: &mut Generator) {
    let (receiver, first) = generator.pair();
    let third =
        (0..generator.model.processes.len()).find(|process| ![receiver, first].contains(process));
    let second = third.unwrap_or(receiver);

    generator.send(first, receiver);
    generator.maybe_pause(second);
    let wanted = generator.send(second, receiver);

    generator.receive(receiver, &[&format!("v = {wanted}")]);
    generator.receive(receiver, &[""]);
}

fn broadcast(generator: &mut Generator) {
    let (sender, _) = generator.pair();
    let mapping = if generator.link.contains("faults") {
        "LossyBroadcast(ref faults)"
    } else {
        "Broadcast"
    };
    let all = Parameter {
        is_indexed: false,
        mapping: Some(mapping.to_owned()),
        ..generator.net()
    };

    let name = generator.pass_as(sender, &all, "all");
    let message = generator.new_message(sender);
    generator.step(
        sender,
        format!(
            "{name} := [n \\in ({}) \\ {{self}} |-> {message}];",
            generator.ids()
        ),
    );

    for receiver in (0..generator.model.processes.len()).filter(|process| *process != sender) {
        generator.receive(receiver, &[""]);
    }
}

fn computed_inbox(generator: &mut Generator) {
    let (sender, receiver) = generator.pair();
    let shards = generator.declare("shards", Some("11..13"), "<<>>", Some("DurableLink"));

    if generator.one_in(3) {
        generator.write(sender, &shards, "[13]", "8");
    }
    generator.write(sender, &shards, "[12]", "7");

    generator.step(receiver, "$job := 2;".to_owned());
    let index = generator.pick(&["[10 + $job]", "[12]"]);
    generator.read(receiver, &shards, index, &[""], "v");
}

fn timer(generator: &mut Generator) {
    let (process, _) = generator.pair();
    let (domain, index) = generator.index(&[process]);
    let mapping = generator.pick(&[
        "Timer",
        "Timer",
        "Timeout(ref faults, TRUE)",
        "Timeout(ref faults, FALSE)",
    ]);
    let timer = generator.declare("timer", domain, "FALSE", Some(mapping));

    if generator.one_in(8) {
        let name = generator.pass(process, &timer);
        let first = generator.pick(&["$timer := TRUE;", "await $timer;"]);
        generator.step(
            process,
            format!("{first} await $timer;").replace("$timer", &format!("{name}{index}")),
        );
    } else if generator.rng.bool() {
        generator.write(process, &timer, index, "TRUE");
    }

    for _ in 0..generator.rng.u8(1..=2) {
        generator.maybe_pause(process);
        generator.read_flag(process, &timer, index, &["", "v", "~v", "~v"]);
    }
}

/// Makes a holder ask for a lease, and look at it after the grantor has announced its expiry.
fn lease(generator: &mut Generator) {
    let (holder, grantor) = generator.pair();
    let (domain, index) = generator.index(&[holder, grantor]);
    let held = generator.declare("lease", domain, "<<>>", Some("Lease(ref faults)"));
    let mapping = generator.pick(&[
        "LeaseGrant(ref faults, TRUE)",
        "LeaseGrant(ref faults, FALSE)",
    ]);
    let granted = Parameter {
        mapping: Some(mapping.to_owned()),
        ..held.clone()
    };

    generator.maybe_pause(holder);
    generator.write(holder, &held, index, "TRUE");
    generator.send(holder, grantor);

    generator.receive(grantor, &[""]);
    generator.write(grantor, &granted, index, "TRUE");
    if generator.one_in(2) {
        generator.maybe_pause(grantor);
        generator.read_flag(grantor, &granted, index, &["", "~v", "~v", "~v"]);
    }
    generator.read_flag(grantor, &granted, index, &["v"]);

    if generator.one_in(4) {
        generator.maybe_pause(holder);
    } else {
        generator.send(grantor, holder);
        generator.receive(holder, &[""]);
    }
    generator.read_flag(holder, &held, index, &["", "", "v", "~v"]);
}

fn call(generator: &mut Generator) {
    let (process, _) = generator.pair();
    let (domain, index) = generator.index(&[process]);

    // Without an index, the result reveals which call it belongs to.
    let results = if domain.is_some() {
        "1..4"
    } else {
        "{service[self], service[self] + 1}"
    };
    let service = generator.declare(
        "service",
        domain,
        "<<>>",
        Some(&format!("Call(ref faults, {results})")),
    );

    generator.write(process, &service, index, "1");
    generator.maybe_pause(process);
    if generator.one_in(3) {
        generator.write(process, &service, index, "3");
    }

    let guards = [
        "",
        "",
        r#"v.status = "ok""#,
        r#"v.status # "ok""#,
        r#"v.status = "ok" /\ v.value % 2 = 1"#,
    ];
    let digest = r#"(IF v.status = "ok" THEN v.value ELSE IF v.status = "failed" THEN 5 ELSE 6)"#;
    generator.read(process, &service, index, &guards, digest);
}

/// Makes the first process echo requests, or write more replies than their queue holds.
fn clients(generator: &mut Generator) {
    let replies = generator.declare("replies", None, "{}", Some("Replies"));
    generator.pass_as(0, &replies, "replies");
    if generator.one_in(5) {
        generator.model.capacities.insert("replies", 1);
        for reply in 1..=3 {
            generator.step(0, format!("replies := {reply};"));
        }
        return;
    }

    let requests = generator.declare("requests", None, "1000", Some("Requests(1..3)"));
    generator.pass_as(0, &requests, "requests");
    for _ in 0..2 {
        let guard = generator.guard(&["", "", "v # 2", "v # $asked"]);
        let accept = format!("{guard}$asked := v; {}", remember("v"));
        if generator.rng.bool() {
            generator.step(
                0,
                format!("with (v = requests) {{ {accept} replies := v; }};"),
            );
            continue;
        }

        generator.step(0, format!("with (v = requests) {{ {accept} }};"));
        generator.maybe_pause(0);
        if generator.one_in(2) {
            generator.step(
                0,
                format!("with (v = requests) {{ {} }};", remember("v + $asked")),
            );
        }
        generator.step(0, "replies := $asked;".to_owned());
    }
}

fn detector(generator: &mut Generator) {
    let (watcher, watched) = generator.pair();
    let down = generator.declare(
        "down",
        Some(&generator.ids()),
        "FALSE",
        Some("FailureDetector(ref faults)"),
    );

    for _ in 0..generator.rng.u8(1..=2) {
        generator.maybe_pause(watcher);
        generator.read_flag(
            watcher,
            &down,
            &format!("[{}]", watched + 1),
            &["", "v", "~v", "~v"],
        );
    }
}

/// Makes two processes count in a plain variable: in one that they share, or each in its own entry.
fn variable(generator: &mut Generator) {
    let (first, second) = generator.pair();
    let index = generator.pick(&["", "[self]", "[self]", "[1 + ($seen % 2)]"]);
    let domain = (!index.is_empty()).then(|| generator.ids());
    let store = generator.declare("store", domain.as_deref(), "0", None);
    if generator.rng.bool() {
        generator.model.durable_globals.insert("store");
    }

    for process in [first, second] {
        let name = generator.pass(process, &store);
        generator.write(process, &store, index, &format!("{name}{index} + 1"));
        generator.maybe_pause(process);
        generator.read(process, &store, index, &["", "", "v > 0"], "v");
    }
}
