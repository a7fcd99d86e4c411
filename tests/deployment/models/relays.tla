---- MODULE relays ----
\* Relays like the tutorial's front end, which pass each request to the store that it names. The stores 1 and 2 are behind
\* durable links, and the stores 3 and 4 behind lossy ones. A store answers a request with its item, unless that is 0.
EXTENDS Naturals, Sequences, TLC

Orders(stores) == [requestId : 1..2, store : stores, item : 0..1]

(*
--mpcal Relays {
  import DurableLink, LossyLink, Requests, Replies;

  archetype Relay(ref inbox[_], ref answers[_], ref requests[_], ref replies) {
    forward:
      while (TRUE) {
        either {
          with (request = requests[self]) {
            inbox[request.store] := [from |-> self, requestId |-> request.requestId, item |-> request.item];
          };
        } or {
          replies := answers[self];
        };
      };
  }

  archetype Store(ref inbox[_], ref answers[_]) {
    serve:
      while (TRUE) {
        with (message = inbox[self]) {
          if (message.item # 0) {
            answers[message.from] := [requestId |-> message.requestId, item |-> message.item];
          };
        };
      };
  }

  variables
    inbox = [s \in 1..2 |-> <<>>];
    answers = [r \in 11..12 |-> <<>>];
    lossyInbox = [s \in 3..4 |-> <<>>];
    lossyAnswers = [r \in {13} |-> <<>>];
    requests = [r \in 11..13 |-> 1];
    replies = {};
    faults = 1;

  process (relay \in 11..12) == instance Relay(ref inbox[_], ref answers[_], ref requests[_], ref replies)
    mapping inbox[_] via DurableLink
    mapping answers[_] via DurableLink
    mapping requests[_] via Requests(Orders(1..2))
    mapping replies via Replies;

  process (store \in 1..2) == instance Store(ref inbox[_], ref answers[_])
    mapping inbox[_] via DurableLink
    mapping answers[_] via DurableLink;

  process (lossyRelay = 13) == instance Relay(ref lossyInbox[_], ref lossyAnswers[_], ref requests[_], ref replies)
    mapping lossyInbox[_] via LossyLink(ref faults)
    mapping lossyAnswers[_] via LossyLink(ref faults)
    mapping requests[_] via Requests(Orders(3..4))
    mapping replies via Replies;

  process (lossyStore \in 3..4) == instance Store(ref lossyInbox[_], ref lossyAnswers[_])
    mapping lossyInbox[_] via LossyLink(ref faults)
    mapping lossyAnswers[_] via LossyLink(ref faults);
}
*)
====
