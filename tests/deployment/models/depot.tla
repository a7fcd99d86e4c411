---- MODULE depot ----
\* Processes whose nodes can lose messages or leave stored state unused.
EXTENDS Naturals, Sequences, TLC

CONSTANT SenderCount

(*
--mpcal Depot {
  import ReliableLink, FailureDetector, Requests, Replies;

  archetype Sender(ref net[_]) {
    send: net[0] := self;
  }

  archetype Receiver(ref net[_]) variables last = 0; {
    receive: while (TRUE) { last := net[self]; };
  }

  archetype Watcher(ref asked, ref told, ref down[_]) {
    watch: while (TRUE) { told := down[asked]; };
  }

  \* Reads two requests before it replies, without a `requestId`.
  archetype Pairs(ref requests, ref replies) variables latest = 0; {
    first: latest := requests;
    second: latest := requests;
    answer: replies := 1;
    again: replies := 2; goto first;
  }

  variables net = [n \in {0} |-> <<>>]; down = [n \in {0} |-> FALSE]; requests = 2; faults = 0; flags = {}; numbers = {};

  process (receiver = 0) == instance Receiver(ref net[_]) mapping net[_] via ReliableLink;
  process (watcher = 1) == instance Watcher(ref requests, ref flags, ref down[_])
    mapping requests via Requests({0}) mapping flags via Replies mapping down[_] via FailureDetector(ref faults);
  process (pairs = 2) == instance Pairs(ref requests, ref numbers)
    mapping requests via Requests({1}, Nat) mapping numbers via Replies;
  process (sender \in 3..(2 + SenderCount)) == instance Sender(ref net[_]) mapping net[_] via ReliableLink;
}
*)
====
