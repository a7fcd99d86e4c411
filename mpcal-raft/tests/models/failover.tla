------------------------------ MODULE failover ------------------------------
\* The fencing rules under which a change of leader refines the crash of a single node.
\*
\* `group` is the state machine that Raft replicates, so each access to it is atomic. A replica does not learn that it is
\* deposed until the group refuses it. Each output is both a reply to a local caller and a message to a peer.
\*
\* The peer knows nothing about epochs. A run's connection is "closed", "admitted" by the peer, or "open" for the messages in
\* the run's outbox, which outlive a connection.
EXTENDS Naturals, Sequences

CONSTANTS
  Replicas, MaxEpoch, MaxSteps,
  Omitted \* the name of a rule to leave out, or "none"

Obeys(rule) == rule # Omitted
Max(numbers) == CHOOSE number \in numbers : \A other \in numbers : other <= number
Values(outputs) == [position \in DOMAIN outputs |-> outputs[position].value]
NoRound == [phase |-> "none", count |-> 0]

\* Only a replica that breaks a rule has a connection that is "confirmed early". Its handshake has not reached the peer yet.
Admit(connection) == IF connection = "confirmed early" THEN "open" ELSE "admitted"
Close(connection) == IF connection = "confirmed early" THEN connection ELSE "closed"

(*
--mpcal Failover {
  archetype Replica(ref group, ref outboxes[_], ref connections, ref replies, ref stepsLeft)
  variables epoch = 0; memory = 0; held = <<>>; round = NoRound;
  {
    follow:
      if (~Obeys("recover after the claim")) { memory := group.disk; };
    claim:
      await group.epoch < MaxEpoch;
      epoch := group.epoch + 1;
      group.epoch := epoch;
      if (Obeys("recover after the claim")) { memory := group.disk; };
    lead:
      either {
        \* A step. `floor` is the highest value that a caller has seen before it.
        await stepsLeft > 0;
        stepsLeft := stepsLeft - 1;
        with (increment \in {0, 1},
              output = [value |-> memory + increment, isWrite |-> increment = 1, epoch |-> epoch,
                        floor |-> Max({0} \cup {reply.value : reply \in replies})]) {
          memory := output.value;
          if (~Obeys("confirm reads too") /\ ~output.isWrite /\ held = <<>>) {
            replies := replies \cup {output};
            outboxes[epoch] := Append(outboxes[epoch], output.value);
          } else {
            held := Append(held, output);
          };
        };
        goto lead;
      } or {
        \* A round commits the writes of the steps so far, or only confirms the epoch if there are none.
        await round = NoRound /\ held # <<>>;
        round := [phase |-> "sent", count |-> Len(held)];
        goto lead;
      } or {
        await round.phase = "sent" /\ (group.epoch = epoch \/ ~Obeys("refuse another epoch"));
        group.disk := held[round.count].value;
        round.phase := "accepted";
        goto lead;
      } or {
        await round.phase = "accepted";
        with (count = IF Obeys("release only earlier steps") THEN round.count ELSE Len(held)) {
          replies := replies \cup {held[position] : position \in 1..count};
          outboxes[epoch] := outboxes[epoch] \o Values(SubSeq(held, 1, count));
          held := SubSeq(held, count + 1, Len(held));
        };
        round := NoRound;
        goto lead;
      } or {
        \* The replica confirms its epoch before it sends on a connection.
        await group.epoch = epoch \/ ~Obeys("confirm each connection");
        if (Obeys("confirm after the admission")) {
          await connections[epoch] = "admitted";
          connections[epoch] := "open";
        } else {
          await connections[epoch] = "closed";
          connections[epoch] := "confirmed early";
        };
        goto lead;
      } or {
        \* The replica crashes or steps down.
        epoch := 0; memory := 0; held := <<>>; round := NoRound;
        goto follow;
      };
  }

  archetype Peer(ref group, ref outboxes[_], ref connections)
  variables received = <<>>;
  {
    serve: while (TRUE) {
      either {
        \* A handshake may arrive late, so the peer admits any run, even an older one.
        with (caller \in 1..group.epoch) {
          connections := [run \in 1..MaxEpoch |->
                            IF run = caller THEN Admit(connections[run])
                            ELSE IF Obeys("close other connections") THEN Close(connections[run])
                            ELSE connections[run]];
        };
      } or {
        with (sender \in 1..MaxEpoch, queue = outboxes[sender]) {
          await connections[sender] = "open" /\ queue # <<>>;
          received := Append(received, Head(queue));
          outboxes[sender] := Tail(queue);
        };
      } or {
        \* The peer restarts.
        connections := [run \in 1..MaxEpoch |-> Close(connections[run])];
      };
    };
  }

  variables
    group = [epoch |-> 0, disk |-> 0];
    outboxes = [run \in 1..MaxEpoch |-> <<>>];
    connections = [run \in 1..MaxEpoch |-> "closed"];
    replies = {};
    stepsLeft = MaxSteps;

  process (replica \in Replicas) == instance Replica(ref group, ref outboxes[_], ref connections, ref replies, ref stepsLeft);
  process (peer = 0) == instance Peer(ref group, ref outboxes[_], ref connections);
}
*)
\* BEGIN TRANSLATION
\* END TRANSLATION

\* The properties that callers and the peer can observe. Each rule is necessary for one of them.
NoReadIsStale == \A reply \in replies : reply.value >= reply.floor
NoWriteIsLost == \A one, other \in replies : one.isWrite /\ other.isWrite /\ one.value = other.value => one = other
MessagesKeepTheirOrder == \A position \in 2..Len(received) : received[position - 1] <= received[position]

\* The refinement mapping. A deposed replica's steps are stuttering steps.
Running(run) == {r \in Replicas : run > 0 /\ epoch[r] = run}
HasLeader == Running(group.epoch) # {}
Leader == CHOOSE r \in Running(group.epoch) : TRUE
AcceptedCount(r) == IF round[r].phase = "accepted" THEN round[r].count ELSE 0

Unreleased(run) ==
  IF Running(run) = {} THEN <<>>
  ELSE LET r == CHOOSE r \in Running(run) : TRUE IN Values(SubSeq(held[r], 1, AcceptedCount(r)))
CanDeliver(run) == run = group.epoch \/ (run < group.epoch /\ connections[run] = "open")
InTransit(run) == IF CanDeliver(run) THEN outboxes[run] \o Unreleased(run) ELSE <<>>

Node == INSTANCE CrashingNode WITH
  disk <- group.disk,
  memory <- IF HasLeader THEN memory[Leader] ELSE group.disk,
  held <- IF HasLeader THEN Values(SubSeq(held[Leader], AcceptedCount(Leader) + 1, Len(held[Leader]))) ELSE <<>>,
  runs <- [run \in 1..(group.epoch + IF HasLeader THEN 0 ELSE 1) |-> InTransit(run)]

IsCrash == Node!Spec
=============================================================================
