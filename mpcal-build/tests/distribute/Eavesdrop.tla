\* config: CHECK_DEADLOCK FALSE
\* has: warning[shared-state]: `node` looks at the messages for another process in `msgs`
---- MODULE Eavesdrop ----
EXTENDS Naturals
(* --algorithm Eavesdrop {
  variable msgs = {};
  process (node \in 1..2) {
    send: msgs := msgs \cup {[from |-> self, to |-> 3 - self]};
    take: with (m \in msgs) { await m.to = self; msgs := msgs \ {m}; };
    wait: await ~\E m \in msgs : m.from = self;
  }
} *)
====
