---- MODULE parcels ----
\* The sender acknowledges each request, and then forwards all that it has received, twice in one message.
\* Its test of a request fails if `share` is 0. The echo declares no set of accepted requests.
\* @crashes: 0;
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Parcels {
  import DurableLink, LossyLink, Requests, Replies;

  \* @durable
  archetype Sender(ref requests, ref acks, ref durable[_], ref lossy[_])
  variables texts = <<>>;
  {
    take:
      texts := Append(texts, requests.text);
      acks := Len(texts);
    forward:
      durable[2] := texts \o texts;
      lossy[2] := texts \o texts;
      goto take;
  }

  archetype Receiver(ref delivered, ref durable[_], ref lossy[_]) {
    deliver:
      either { delivered := durable[self]; } or { delivered := lossy[self]; };
      goto deliver;
  }

  archetype Echo(ref questions, ref answers) {
    answer:
      answers := questions;
      goto answer;
  }

  variables questions = 1; answers = {};
    requests = 1; acks = {}; delivered = {}; faults = 0; durable = [n \in {2} |-> <<>>]; lossy = [n \in {2} |-> <<>>];

  process (sender = 1) == instance Sender(ref requests, ref acks, ref durable[_], ref lossy[_])
    mapping requests via Requests({[text |-> ToString(1), share |-> 1]},
                                  {request \in [text : STRING, share : Nat] : 4 \div request.share > 0})
    mapping acks via Replies
    mapping durable[_] via DurableLink mapping lossy[_] via LossyLink(ref faults);

  process (receiver = 2) == instance Receiver(ref delivered, ref durable[_], ref lossy[_])
    mapping delivered via Replies mapping durable[_] via DurableLink mapping lossy[_] via LossyLink(ref faults);

  process (echo = 3) == instance Echo(ref questions, ref answers)
    mapping questions via Requests({ToString(1)}) mapping answers via Replies;
}
*)
====
