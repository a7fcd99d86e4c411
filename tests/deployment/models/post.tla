---- MODULE post ----
\* Writers send on the link that a request names. The reader takes only the message that its request asks for.
EXTENDS Naturals, Sequences, TLC

Writers == {"ann", "bob"}
Inboxes == {0, 1}

(*
--mpcal Post {
  import BoundedLink, DurableLink, LossyLink, Requests;

  \* A request below 100 is for `bounded`, and one from 200 is for `durable`. No process reads `lossy[1]`.
  archetype Writer(ref bounded[_], ref lossy[_], ref durable[_], ref requests) {
    send:
      with (message = requests) {
        if (message = 0) { goto Done; }
        else if (message < 100) { bounded[message \div 50] := message; goto send; }
        else if (message < 200) { lossy[message \div 150] := message; goto send; }
        else { durable[0] := message; goto send; };
      };
  }

  archetype Reader(ref bounded[_], ref lossy[_], ref durable[_], ref requests)
  variables wanted = 0, message = 0;
  {
    idle:
      wanted := requests;
    receive:
      if (wanted < 100) { message := bounded[wanted \div 50]; }
      else if (wanted < 200) { message := lossy[0]; }
      else { message := durable[0]; };
      assert message # 666;
      await message = wanted;
      goto idle;
  }

  variables
    bounded = [n \in Inboxes |-> <<>>];
    lossy = [n \in Inboxes |-> <<>>];
    durable = [n \in Inboxes |-> <<>>];
    losses = 0;

  process (writer \in Writers) == instance Writer(ref bounded[_], ref lossy[_], ref durable[_], 2)
    mapping bounded[_] via BoundedLink(2)
    mapping lossy[_] via LossyLink(ref losses)
    mapping durable[_] via DurableLink
    mapping @4 via Requests(0..300);

  process (reader = 0) == instance Reader(ref bounded[_], ref lossy[_], ref durable[_], 2)
    mapping bounded[_] via BoundedLink(2)
    mapping lossy[_] via LossyLink(ref losses)
    mapping durable[_] via DurableLink
    mapping @4 via Requests(0..300);
}
*)
====
