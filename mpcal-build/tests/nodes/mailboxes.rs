//! Synchronous mailboxes behind the user's own mapping macro, with tuples as indices.

use std::thread;
use std::time::Duration;

use mpcal_test_support::OutputExt;

use crate::run::Run;

/// A model whose assertion holds only if an inbox has the order of a single queue. The sink's inbox starts with the id
/// of the source, and the relay computes its own.
const RELAY: &str = r#"---- MODULE relay ----
EXTENDS Naturals, Sequences, TLC
CONSTANTS Rounds
(* --mpcal relay {
  mapping macro Queue {
    read { await $variable # <<>>; with (first = Head($variable)) { $variable := Tail($variable); yield first; }; }
    write { yield Append($variable, $value); }
  }

  \* Each number reaches the sink directly, and then through the relay.
  archetype Source(ref net[_])
  variable n = 1;
  {
    direct:
      while (n <= Rounds) {
        net[<<1, 3>>] := n;
    indirect:
        net[<<2, 1>>] := n;
        n := n + 1;
      };
  }

  archetype Relay(ref net[_])
  {
    forward:
      while (TRUE) {
        with (lane \in 1..2, n = net[<<self, lane>>]) { net[<<1, 3>>] := 0 - n; };
      };
  }

  archetype Sink(ref net[_])
  variable last = 0;
  {
    receive:
      while (TRUE) {
        with (n = net[<<1, self>>]) {
          if (n > 0) { last := n; } else { assert 0 - n <= last; print <<"relayed", 0 - n>>; };
        };
      };
  }

  variables net = [inbox \in {<<2, 1>>, <<2, 2>>, <<1, 3>>} |-> <<>>];

  fair process (source = 1) == instance Source(ref net[_]) mapping net[_] via Queue;
  fair process (relay = 2) == instance Relay(ref net[_]) mapping net[_] via Queue;
  fair process (sink = 3) == instance Sink(ref net[_]) mapping net[_] via Queue;
} *)
====
"#;

fn build(model: &str) -> Run {
    let run = Run::new();
    run.add_model("relay", model, "CONSTANT Rounds = 200");
    run.build("relay");
    let nodes = [("source", "1"), ("relay", "2"), ("sink", "3")];
    run.write_cluster("cluster.toml", "", &nodes);
    run
}

#[test]
fn no_message_overtakes_its_cause() {
    let mut run = build(RELAY);
    run.start("relay");
    run.start("source");

    // With reliable delivery, both senders would now have their messages queued, and the relay's would arrive first.
    thread::sleep(Duration::from_millis(300));
    run.signal("source", "STOP");
    run.start("sink");
    thread::sleep(Duration::from_secs(1));
    run.signal("source", "CONT");

    run.expect("sink", "<<\"relayed\", 200>>");
    run.join("source");
    run.stop();
    run.assert_valid_trace("relay.tla");
}

#[test]
fn a_send_waits_for_a_paused_receiver_and_ends_with_its_death() {
    // Only the wait for the receipt can hold up the second step, and only the sink's death can end it.
    let steps = r#"first: net[<<1, 3>>] := 1;
                   pause: n := net[<<1, 1>>];
                   second: net[<<1, 3>>] := 2; print "committed";
                   direct:"#;
    let model = RELAY
        .replace("direct:\n      while", &format!("{steps} while"))
        .replace("forward:", "wake: net[<<1, 1>>] := 0; forward:")
        .replace("last := n;", "last := n; print \"received\";")
        .replace("{<<2, 1>>,", "{<<1, 1>>, <<2, 1>>,");
    let mut run = build(&model);
    run.start("sink");
    run.start("source");
    run.expect("sink", "received");

    run.signal("sink", "STOP");
    run.start("relay");
    thread::sleep(Duration::from_millis(500));
    assert!(!run.log("source").contains("committed"));

    run.signal("sink", "KILL");
    run.expect("source", "committed");
}

#[test]
fn a_step_cannot_send_two_synchronous_messages() {
    let mut run = build(&RELAY.replace("indirect:", ""));
    run.start("relay");
    run.start("sink");
    run.output("source")
        .assert_exit(1, "put a label between them");
}

#[test]
fn a_node_without_an_inbox_that_it_reads_is_never_ready() {
    let run = build(&RELAY.replace("n := n + 1;", "n := net[<<1, 3>>];"));
    let error = "reads `net[<<1, 3>>]`, but that inbox is on the node of `source(1)`";
    let text = run.output("sink").assert_exit(1, error);
    assert!(!text.contains("ready"), "{text}");
}

#[test]
fn a_durable_step_cannot_send_a_synchronous_message() {
    let mut run = build(&RELAY.replace("  archetype Source", "  \\* @durable\n  archetype Source"));
    run.start("relay");
    run.start("sink");
    run.output("source")
        .assert_exit(1, "a step that writes durable state");
}

/// A model with the parameters for which PGo has `NewMailboxesLength`, `NewDummy` and channels.
const STUBS: &str = r#"---- MODULE stubs ----
EXTENDS Naturals, Sequences, TLC
(* --mpcal stubs {
  mapping macro Queue {
    read { await $variable # <<>>; with (first = Head($variable)) { $variable := Tail($variable); yield first; }; }
    write { yield Append($variable, $value); }
  }
  mapping macro Length {
    read { yield Len($variable); }
    write { assert FALSE; yield $value; }
  }

  archetype Worker(ref net[_], ref netLen[_], ref question, ref answer, ref finished)
  {
    send: net[3 - self] := question;
    count: await netLen[self] = 1;
    receive: answer := net[self]; finished := TRUE;
  }

  variables net = [n \in 1..2 |-> <<>>], question = 42, answer = 0, finished = FALSE;

  fair process (worker \in 1..2) == instance Worker(ref net[_], ref net[_], ref question, ref answer, ref finished)
    mapping @1[_] via Queue
    mapping @2[_] via Length;
} *)
====
"#;

#[test]
fn stubs_and_channels_replace_shared_variables() {
    let mut run = Run::new();
    run.add_model("stubs", STUBS, "");
    run.build("stubs");
    run.write_cluster("cluster.toml", "", &[("a", "1"), ("b", "2")]);

    run.start("a");
    run.start("b");
    run.expect("a", "answer: 42");
    run.expect("b", "answer: 42");
    run.stop();
    run.assert_valid_trace("stubs.tla");
}
