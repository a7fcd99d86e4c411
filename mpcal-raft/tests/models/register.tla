---- MODULE register ----
\* Registers whose server has replies, events, messages and calls, also from steps that write nothing durable.
EXTENDS Naturals, Sequences, TLC

(* --mpcal Register {
  import Call, Events, ReliableLink, Requests, Replies;

  archetype Server(ref requests, ref replies, ref changes[_], ref net[_], ref service[_])
  variables
    \* @durable
    values = <<>>;
    open = {};
  {
    serve: while (TRUE) {
      either {
        with (request = requests, key = request.key, old = IF key \in DOMAIN values THEN values[key] ELSE 0) {
          if (request.op = "put") {
            values := (key :> request.value) @@ values;
            changes[key] := request.value;
          } else if (request.op = "announce") {
            changes[key] := old;
            net["auditor"] := old;
          } else if (request.op = "call") {
            service[request.value] := old;
            open := open \cup {request.value};
          };
          replies := [requestId |-> request.requestId, value |-> IF request.op = "put" THEN request.value ELSE old];
        };
      } or {
        with (call \in open, result = service[call]) { open := open \ {call}; };
      };
    };
  }

  archetype Auditor(ref net[_])
  variables
    \* @durable
    heard = <<>>;
  {
    listen: while (TRUE) { heard := Append(heard, net[self]); };
  }

  variables
    requests = 2;
    replies = {};
    faults = 0;
    changes = [key \in 1..2 |-> {}];
    net = [auditor |-> <<>>];
    service = [call \in 1..2 |-> <<>>];

  fair process (server = "server") == instance Server(ref requests, ref replies, ref changes[_], ref net[_], ref service[_])
    mapping requests via Requests([op : {"put", "get", "announce", "call"}, requestId : {requests}, key : 1..2, value : {requests}])
    mapping replies via Replies
    mapping changes[_] via Events
    mapping net[_] via ReliableLink
    mapping service[_] via Call(ref faults, {TRUE});

  fair process (auditor = "auditor") == instance Auditor(ref net[_])
    mapping net[_] via ReliableLink;
} *)
====
