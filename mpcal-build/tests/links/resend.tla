------------------------------- MODULE resend -------------------------------
\* A sender resends all its pending messages whenever a timer fires, until the receiver has acknowledged each.
EXTENDS Naturals, Sequences, TLC

(*
--mpcal Resend {
  import ReliableLink, Batch, Timeout;

  archetype Sender(ref net[_], ref batch[_], ref timer)
  variables pending = <<1, 2>>;
  {
    wait:
      while (pending # <<>>) {
        \* @fair: branches;
        either {
          await timer;
          batch[0] := pending;
        } or {
          with (ack = net[self]) {
            pending := SelectSeq(pending, LAMBDA m : m # ack);
          };
        };
      };
  }

  archetype Receiver(ref net[_])
  variables seen = {};
  {
    serve:
      while (TRUE) {
        with (m = net[self]) {
          if (m \notin seen) {
            seen := seen \cup {m};
            net[1] := m;
          };
        };
      };
  }

  variables
    net = [n \in 0..1 |-> <<>>];
    timer = FALSE;
    early = 1;

  fair process (sender = 1) == instance Sender(ref net[_], ref net[_], ref timer)
    mapping @1[_] via ReliableLink
    mapping @2[_] via Batch
    mapping @3 via Timeout(ref early, net[0] = <<>>);

  fair process (receiver = 0) == instance Receiver(ref net[_])
    mapping @1[_] via ReliableLink;
}
*)
\* BEGIN TRANSLATION
VARIABLES net, timer, early, faultsEnded, pc, pending, seen

vars == <<net, timer, early, faultsEnded, pc, pending, seen>>

ProcSet == {1} \cup {0}

Init ==
  /\ net = [n \in 0..1 |-> <<>>]
  /\ timer = FALSE
  /\ early = 1
  /\ faultsEnded = FALSE
  /\ pending = <<1, 2>>
  /\ seen = {}
  /\ pc = [self \in ProcSet |-> CASE self = 1 -> "wait" [] self = 0 -> "serve"]

wait ==
  /\ pc[1] = "wait"
  /\ IF pending # <<>>
       THEN /\ \/ /\ \/ \* Read timer via Timeout
                        /\ LET IsDue == net[0] = <<>> IN
                             IF ~IsDue
                               THEN /\ early > 0
                                    /\ ~faultsEnded
                                    /\ early' = early - 1
                               ELSE UNCHANGED early
                        \* Write batch[0] via Batch
                        /\ net' = [net EXCEPT ![0] = IF Len(pending) = 0 THEN net[0]
                                                     ELSE [other \in DOMAIN net[0] \cup {1} |->
                                                            IF other # 1 THEN net[0][other]
                                                            ELSE IF 1 \in DOMAIN net[0] THEN net[0][other] \o pending
                                                            ELSE pending]]
                        /\ UNCHANGED pending
                     \/ \* Read net[self] via ReliableLink
                        /\ \E sender \in DOMAIN net[1] :
                             LET queue == net[1][sender] IN
                               /\ net' = [net EXCEPT ![1] = [other \in {known \in DOMAIN net[1] :
                                                                         known # sender \/ Len(queue) > 1} |->
                                                              IF other = sender THEN Tail(queue) ELSE net[1][other]]]
                               /\ LET ack == Head(queue) IN pending' = SelectSeq(pending, LAMBDA m : m # ack)
                        /\ UNCHANGED early
                  /\ UNCHANGED faultsEnded
               \/ /\ ~faultsEnded
                  /\ early > 0
                  /\ faultsEnded' = TRUE
                  /\ UNCHANGED <<net, early, pending>>
            /\ UNCHANGED pc
       ELSE /\ pc' = [pc EXCEPT ![1] = "Done"]
            /\ UNCHANGED <<net, early, faultsEnded, pending>>
  /\ UNCHANGED <<timer, seen>>

waitBranch1 ==
  /\ pc[1] = "wait"
  /\ pending # <<>>
  \* Read timer via Timeout
  /\ LET IsDue == net[0] = <<>> IN
       IF ~IsDue
         THEN /\ early > 0
              /\ ~faultsEnded
              /\ early' = early - 1
         ELSE UNCHANGED early
  \* Write batch[0] via Batch
  /\ net' = [net EXCEPT ![0] = IF Len(pending) = 0 THEN net[0]
                               ELSE [other \in DOMAIN net[0] \cup {1} |->
                                      IF other # 1 THEN net[0][other]
                                      ELSE IF 1 \in DOMAIN net[0] THEN net[0][other] \o pending
                                      ELSE pending]]
  /\ UNCHANGED <<timer, faultsEnded, pc, pending, seen>>

waitBranch2 ==
  /\ pc[1] = "wait"
  /\ pending # <<>>
  \* Read net[self] via ReliableLink
  /\ \E sender \in DOMAIN net[1] :
       LET queue == net[1][sender] IN
         /\ net' = [net EXCEPT ![1] = [other \in {known \in DOMAIN net[1] : known # sender \/ Len(queue) > 1} |->
                                        IF other = sender THEN Tail(queue) ELSE net[1][other]]]
         /\ LET ack == Head(queue) IN pending' = SelectSeq(pending, LAMBDA m : m # ack)
  /\ UNCHANGED <<timer, early, faultsEnded, pc, seen>>

sender == wait

serve ==
  \* Read net[self] via ReliableLink
  /\ \E sender2 \in DOMAIN net[0] :
       \E queue \in {net[0][sender2]} :
         \E net2 \in {[net EXCEPT ![0] = [other \in {known \in DOMAIN net[0] : known # sender2 \/ Len(queue) > 1} |->
                                           IF other = sender2 THEN Tail(queue) ELSE net[0][other]]]} :
           \E m \in {Head(queue)} :
             IF m \notin seen
               THEN /\ seen' = seen \cup {m}
                    \* Write net[1] via ReliableLink
                    /\ net' = [net2 EXCEPT ![1] = [other \in DOMAIN net2[1] \cup {0} |->
                                                    IF other # 0 THEN net2[1][other]
                                                    ELSE IF 0 \in DOMAIN net2[1] THEN Append(net2[1][other], m)
                                                    ELSE <<m>>]]
               ELSE /\ net' = net2
                    /\ UNCHANGED seen
  /\ UNCHANGED <<timer, early, faultsEnded, pc, pending>>

receiver == serve

Next ==
  \/ sender
  \/ receiver

Spec ==
  /\ Init
  /\ [][Next]_vars
  /\ WF_vars(sender)
  /\ \/ ~[]<><<wait>>_vars
     \/ /\ []<><<waitBranch1 \/ (pc[1] = "wait" /\ ~ENABLED <<waitBranch1>>_vars)>>_vars
        /\ []<><<waitBranch2 \/ (pc[1] = "wait" /\ ~ENABLED <<waitBranch2>>_vars)>>_vars
  /\ WF_vars(receiver)
\* END TRANSLATION

AllAcknowledged == <>(pending = <<>>)
=============================================================================
