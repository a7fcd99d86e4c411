------------------------------ MODULE Standard ------------------------------
\* The standard library. A blank line separates its items, and the comment above each is its documentation.
\*
\* The mapping macros use operators of Naturals, Sequences and TLC, which the importer extends as far as it needs them.
\* The last three macros are intrinsics: the compiler implements them, and ignores their bodies.

\* The set of the messages that are on their way to one receiver of a standard link, as in `InTransit(net[n])`.
InTransit(inbox) ==
  UNION {{inbox[sender][position] : position \in DOMAIN inbox[sender]} : sender \in DOMAIN inbox}

(*
--mpcal Standard {

  \* A network that delivers each message exactly once, like TCP.
  \*
  \* Initial value: `[n \in Nodes |-> <<>>]`, mapped as `net[_]`. `net[n]` is a function from each sender that has
  \* messages in transit to the sequence of those messages, so `net[n] = <<>>` if no message is on its way to `n`.
  \* Read: waits for a message, and takes the oldest message of any one sender.
  \* Write: sends a message.
  \* Guarantee: messages from one sender arrive in order, and different senders are not ordered. This holds only while
  \* both ends run: if a process restarts, use `DurableLink` or `LossyLink`. A real write blocks while the mailbox is
  \* full, which `BoundedLink` models.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   invariant: \A sender \in DOMAIN $variable : $variable[sender] # <<>>;
  \*   delivery: reliable;
  \*   placement: fixed;
  \*   crash: loses;
  \*   exit: drain;
  mapping macro ReliableLink {
    read {
      with (sender \in DOMAIN $variable; queue = $variable[sender]) {
        $variable := [other \in {known \in DOMAIN $variable : known # sender \/ Len(queue) > 1} |->
                        IF other = sender THEN Tail(queue) ELSE $variable[other]];
        yield Head(queue);
      };
    }
    write {
      yield [other \in (DOMAIN $variable) \cup {self} |->
               IF other # self THEN $variable[other]
               ELSE IF self \in DOMAIN $variable THEN Append($variable[other], $value) ELSE <<$value>>];
    }
  }

  \* A `ReliableLink` with backpressure.
  \*
  \* Initial value: `[n \in Nodes |-> <<>>]`, mapped as `net[_]`. `net[n]` is a function from each sender that has
  \* messages in transit to the sequence of those messages, so `net[n] = <<>>` if no message is on its way to `n`.
  \* Read: waits for a message, and takes the oldest message of any one sender.
  \* Write: waits until fewer than `Capacity` messages of this sender are in transit to the receiver, and sends a message.
  \* Guarantee: that of `ReliableLink`. The checker also finds processes that deadlock while they send to each other.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   invariant: \A sender \in DOMAIN $variable : $variable[sender] # <<>>;
  \*   delivery: reliable;
  \*   placement: fixed;
  \*   crash: loses;
  \*   exit: drain;
  mapping macro BoundedLink(Capacity) {
    read {
      with (sender \in DOMAIN $variable; queue = $variable[sender]) {
        $variable := [other \in {known \in DOMAIN $variable : known # sender \/ Len(queue) > 1} |->
                        IF other = sender THEN Tail(queue) ELSE $variable[other]];
        yield Head(queue);
      };
    }
    write {
      await (IF self \in DOMAIN $variable THEN Len($variable[self]) ELSE 0) < Capacity;
      yield [other \in (DOMAIN $variable) \cup {self} |->
               IF other # self THEN $variable[other]
               ELSE IF self \in DOMAIN $variable THEN Append($variable[other], $value) ELSE <<$value>>];
    }
  }

  \* A network that delivers each message at most once.
  \*
  \* Initial value: `[n \in Nodes |-> <<>>]`, mapped as `net[_]`. `net[n]` is a function from each sender that has
  \* messages in transit to the sequence of those messages, so `net[n] = <<>>` if no message is on its way to `n`.
  \* Read: waits for a message, and takes the oldest message of any one sender.
  \* Write: sends a message, or loses it and takes 1 from `budget`. It never blocks.
  \* Guarantee: the messages from one sender that arrive do so in order, and different senders are not ordered. A message
  \* that a full mailbox drops, or that is in transit when either end crashes, counts as a loss.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   invariant: \A sender \in DOMAIN $variable : $variable[sender] # <<>>;
  \*   delivery: lossy;
  \*   crash: loses;
  mapping macro LossyLink(ref budget) {
    read {
      with (sender \in DOMAIN $variable; queue = $variable[sender]) {
        $variable := [other \in {known \in DOMAIN $variable : known # sender \/ Len(queue) > 1} |->
                        IF other = sender THEN Tail(queue) ELSE $variable[other]];
        yield Head(queue);
      };
    }
    write {
      either {
        yield [other \in (DOMAIN $variable) \cup {self} |->
                 IF other # self THEN $variable[other]
                 ELSE IF self \in DOMAIN $variable THEN Append($variable[other], $value) ELSE <<$value>>];
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        yield $variable;
      };
    }
  }

  \* A network that may lose, duplicate and reorder messages, like UDP.
  \*
  \* Initial value: `[n \in Nodes |-> <<>>]`, mapped as `net[_]`. `net[n]` is a function from each sender that has
  \* messages in transit to the sequence of those messages, so `net[n] = <<>>` if no message is on its way to `n`.
  \* Read: waits for a message, and takes the oldest message of any one sender.
  \* It may instead take a later message of that sender, and take 1 from `budget`.
  \* Write: sends a message. It may instead lose or duplicate the message, and take 1 from `budget`. It never blocks.
  \* Guarantee: each message that arrives was sent to this receiver. A crash of either end counts as losses.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   invariant: \A sender \in DOMAIN $variable : $variable[sender] # <<>>;
  \*   delivery: lossy;
  \*   crash: loses;
  mapping macro ReorderingLink(ref budget) {
    read {
      with (sender \in DOMAIN $variable; queue = $variable[sender]; position \in 1..Len(queue)) {
        if (position > 1) {
          await budget > 0 /\ queue[position] # queue[position - 1];
          fault();
          budget := budget - 1;
        };
        $variable := [other \in {known \in DOMAIN $variable : known # sender \/ Len(queue) > 1} |->
                        IF other # sender THEN $variable[other]
                        ELSE SubSeq(queue, 1, position - 1) \o SubSeq(queue, position + 1, Len(queue))];
        yield queue[position];
      };
    }
    write {
      either {
        yield [other \in (DOMAIN $variable) \cup {self} |->
                 IF other # self THEN $variable[other]
                 ELSE IF self \in DOMAIN $variable THEN Append($variable[other], $value) ELSE <<$value>>];
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        yield $variable;
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        yield [other \in (DOMAIN $variable) \cup {self} |->
                 IF other # self THEN $variable[other]
                 ELSE Append(IF self \in DOMAIN $variable THEN Append($variable[other], $value) ELSE <<$value>>, $value)];
      };
    }
  }

  \* A network that delivers each message exactly once, even if the sender or the receiver restarts.
  \*
  \* Initial value: `[n \in Nodes |-> <<>>]`, mapped as `net[_]`. `net[n]` is a function from each sender that has
  \* messages in transit to the sequence of those messages, so `net[n] = <<>>` if no message is on its way to `n`.
  \* Read: waits for a message, and takes the oldest message of any one sender.
  \* Write: sends a message.
  \* Guarantee: messages from one sender arrive in order, and different senders are not ordered. A crash of either end
  \* neither loses nor duplicates a message, provided that the node keeps its disk.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   invariant: \A sender \in DOMAIN $variable : $variable[sender] # <<>>;
  \*   delivery: reliable;
  \*   placement: fixed;
  \*   crash: keeps;
  \*   exit: drain;
  mapping macro DurableLink {
    read {
      with (sender \in DOMAIN $variable; queue = $variable[sender]) {
        $variable := [other \in {known \in DOMAIN $variable : known # sender \/ Len(queue) > 1} |->
                        IF other = sender THEN Tail(queue) ELSE $variable[other]];
        yield Head(queue);
      };
    }
    write {
      yield [other \in (DOMAIN $variable) \cup {self} |->
               IF other # self THEN $variable[other]
               ELSE IF self \in DOMAIN $variable THEN Append($variable[other], $value) ELSE <<$value>>];
    }
  }

  \* A write to several receivers of a `ReliableLink` or a `DurableLink`.
  \*
  \* Initial value: the link's variable, mapped as `net` without an index.
  \* Read: not allowed. Receivers read the link.
  \* Write: takes a function from receivers to messages, such as `[n \in Peers |-> message]`, and sends each message.
  \* Guarantee: that of the link, for each message. Receivers may see the broadcasts of two senders in different orders.
  \* @contract
  \*   indices: 0;
  \*   initial: \A receiver \in DOMAIN $variable : $variable[receiver] = <<>>;
  \*   delivery: reliable;
  \*   placement: fixed;
  \*   exit: drain;
  mapping macro Broadcast {
    read {
      assert FALSE;
    }
    write {
      assert (DOMAIN $value) \subseteq DOMAIN $variable;
      yield [receiver \in DOMAIN $variable |->
               IF receiver \notin DOMAIN $value THEN $variable[receiver]
               ELSE [other \in (DOMAIN $variable[receiver]) \cup {self} |->
                       IF other # self THEN $variable[receiver][other]
                       ELSE IF self \in DOMAIN $variable[receiver]
                       THEN Append($variable[receiver][other], $value[receiver])
                       ELSE <<$value[receiver]>>]];
    }
  }

  \* A write to several receivers of a `LossyLink` or a `ReorderingLink`.
  \*
  \* Initial value: the link's variable, mapped as `net` without an index.
  \* Read: not allowed. Receivers read the link.
  \* Write: takes a function from receivers to messages, such as `[n \in Peers |-> message]`, and sends each message. It
  \* may instead lose any number of these messages, and take 1 from `budget`. It never blocks.
  \* Guarantee: that of `LossyLink`, for each message.
  \* @contract
  \*   indices: 0;
  \*   initial: \A receiver \in DOMAIN $variable : $variable[receiver] = <<>>;
  \*   delivery: lossy;
  \*   crash: loses;
  mapping macro LossyBroadcast(ref budget) {
    read {
      assert FALSE;
    }
    write {
      assert (DOMAIN $value) \subseteq DOMAIN $variable;
      with (reached \in SUBSET (DOMAIN $value)) {
        if (reached # DOMAIN $value) {
          await budget > 0;
          fault();
          budget := budget - 1;
        };
        yield [receiver \in DOMAIN $variable |->
                 IF receiver \notin reached THEN $variable[receiver]
                 ELSE [other \in (DOMAIN $variable[receiver]) \cup {self} |->
                         IF other # self THEN $variable[receiver][other]
                         ELSE IF self \in DOMAIN $variable[receiver]
                         THEN Append($variable[receiver][other], $value[receiver])
                         ELSE <<$value[receiver]>>]];
      };
    }
  }

  \* A write of several messages to one receiver of a `ReliableLink` or a `DurableLink`.
  \*
  \* Initial value: the link's variable, mapped as `net[_]`.
  \* Read: not allowed. Receivers read the link.
  \* Write: takes a sequence of messages, and sends them in order. An empty sequence sends nothing.
  \* Guarantee: that of the link, for each message. The messages keep their order with the sender's other messages.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   delivery: reliable;
  \*   placement: fixed;
  \*   exit: drain;
  mapping macro Batch {
    read {
      assert FALSE;
    }
    write {
      yield IF Len($value) = 0 THEN $variable
            ELSE [other \in (DOMAIN $variable) \cup {self} |->
                    IF other # self THEN $variable[other]
                    ELSE IF self \in DOMAIN $variable THEN $variable[other] \o $value ELSE $value];
    }
  }

  \* A write of several messages to one receiver of a `LossyLink` or a `ReorderingLink`.
  \*
  \* Initial value: the link's variable, mapped as `net[_]`.
  \* Read: not allowed. Receivers read the link.
  \* Write: takes a sequence of messages, and sends them in order. It may instead lose any number of these messages, and
  \* take 1 from `budget`. It never blocks.
  \* Guarantee: that of `LossyLink`, for each message.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = <<>>;
  \*   delivery: lossy;
  \*   crash: loses;
  mapping macro LossyBatch(ref budget) {
    read {
      assert FALSE;
    }
    write {
      either {
        yield IF Len($value) = 0 THEN $variable
              ELSE [other \in (DOMAIN $variable) \cup {self} |->
                      IF other # self THEN $variable[other]
                      ELSE IF self \in DOMAIN $variable THEN $variable[other] \o $value ELSE $value];
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        with (kept \in SUBSET (1..Len($value));
              places = SelectSeq([place \in 1..Len($value) |-> place], LAMBDA place : place \in kept);
              arrived = [place \in 1..Len(places) |-> $value[places[place]]]) {
          await Len(places) < Len($value);
          yield IF kept = {} THEN $variable
                ELSE [other \in (DOMAIN $variable) \cup {self} |->
                        IF other # self THEN $variable[other]
                        ELSE (IF self \in DOMAIN $variable THEN $variable[other] ELSE <<>>) \o arrived];
        };
      };
    }
  }

  \* A set of messages, to which processes add with `msgs := msgs \cup {m}`, and which they search with guards.
  \*
  \* Initial value: `{}` or another constant set, mapped without an index. It is the set of all messages that were sent.
  \* `seen` starts as `<<>>`, and belongs to this set alone. While `budget` lasts, it holds each process's view.
  \* Read: yields all messages. It may instead leave out any that the process has neither seen nor sent, and take 1 from
  \* `budget`. All reads of a step yield the same view, with the step's own messages. A read never blocks.
  \* Write: `msgs := msgs \cup e` sends the elements of `e`, and does not read. No other assignment is allowed.
  \* Guarantee: every process that reads the set gets every message, in any order, and keeps it. This holds only while
  \* the processes run: one that restarts gets only the messages that running processes still hold.
  \* @contract
  \*   indices: 0;
  \*   reread: same;
  \*   delivery: reliable;
  \*   placement: fixed;
  \*   crash: loses;
  \*   exit: drain;
  mapping macro MessageSet(ref seen, ref budget) {
    read {
      with (missing \in IF budget > 0 THEN SUBSET ($variable \ (IF self \in DOMAIN seen THEN seen[self] ELSE {}))
                        ELSE {{}}) {
        if (missing # {}) {
          fault();
          budget := budget - 1;
        };
        seen := [viewer \in IF budget > 0 THEN (DOMAIN seen) \cup {self} ELSE {} |->
                   IF viewer = self THEN $variable \ missing ELSE seen[viewer]];
        yield $variable \ missing;
      };
    }
    write {
      seen := [viewer \in IF budget > 0 THEN (DOMAIN seen) \cup {self} ELSE {} |->
                 IF viewer = self THEN (IF self \in DOMAIN seen THEN seen[self] ELSE {}) \cup $value ELSE seen[viewer]];
      yield $variable \cup $value;
    }
  }

  \* A timer that may fire at any moment.
  \*
  \* Initial value: `FALSE`, or a function to `FALSE` if mapped as `timer[_]`. It never changes. Each process has its own
  \* timer, which runs from the start of the process.
  \* Read: yields `TRUE` if the timer has fired, and then restarts it. Wait for the timer with `await`.
  \* Write: `TRUE` restarts the timer. There is no way to stop it, because a timer that no step reads has no effect.
  \* Guarantee: the timer fires again and again. Its duration cannot affect a property that holds with this macro.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable \in BOOLEAN;
  \*   write: restart;
  \*   crash: keeps;
  mapping macro Timer {
    read {
      either {
        yield FALSE;
      } or {
        hold();
        yield TRUE;
      };
    }
    write {
      assert $value;
      yield $variable;
    }
  }

  \* A timer that fires when `IsDue` holds, and too early only within a budget.
  \*
  \* `IsDue` says that waiting longer is of no use, such as `\A n \in Nodes : net[n] = <<>>` for a quiet network.
  \*
  \* Initial value: `FALSE`, or a function to `FALSE` if mapped as `timeout[_]`. It never changes. Each process has its
  \* own timer, which runs from the start of the process.
  \* Read: yields `TRUE` if the timer has fired, and then restarts it. Firing without `IsDue` takes 1 from `budget`.
  \* Wait for the timer with `await`.
  \* Write: `TRUE` restarts the timer. There is no way to stop it, because a timer that no step reads has no effect.
  \* Guarantee: the timer fires again and again. Liveness assumes that its duration is eventually long enough.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable \in BOOLEAN;
  \*   write: restart;
  \*   crash: keeps;
  mapping macro Timeout(ref budget, IsDue) {
    read {
      either {
        yield FALSE;
      } or {
        if (~IsDue) {
          await budget > 0;
          fault();
          budget := budget - 1;
        };
        hold();
        yield TRUE;
      };
    }
    write {
      assert $value;
      yield $variable;
    }
  }

  \* The current time.
  \*
  \* Initial value: `0`, mapped without an index. It never changes, so a check sees one instant.
  \* Read: yields the instant of the step, in milliseconds since the Unix epoch. A model may copy an instant, add or
  \* subtract a duration, compare it with `Nil` and write it to a resource. Any other use is the error `instant-use`.
  \* Write: not allowed.
  \* Guarantee: all reads of one step yield the same instant. A later step may read an earlier one.
  \* @contract
  \*   indices: 0;
  \*   initial: $variable >= 0;
  \*   reread: same;
  \*   crash: keeps;
  mapping macro Now {
    read {
      yield $variable;
    }
    write {
      assert FALSE;
    }
  }

  \* A durable deadline, which fires when `IsDue` holds, and too early only within a budget.
  \*
  \* A deadline may have passed before it is set, or pass while its node is down. With `TRUE` for `IsDue`, the check
  \* covers every timing.
  \*
  \* Initial value: `{}`, or a function to `{}` if mapped as `alarm[_]`. It is the set of the processes whose alarm is armed.
  \* Read: yields `TRUE` if the alarm is armed and has fired, and then disarms it. Firing without `IsDue` takes 1 from
  \* `budget`. Wait for the alarm with `await`.
  \* Write: `[after |-> milliseconds]` or `[at |-> instant]` arms the alarm, and replaces its deadline. `FALSE` cancels it.
  \* The compiler passes each of these to the block as a record `[kind |-> ..., time |-> ...]`.
  \* Guarantee: an armed alarm fires once, even if its node restarts. Alarms may fire in any order.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = {};
  \*   write: restart;
  \*   crash: keeps;
  mapping macro Alarm(ref budget, IsDue) {
    read {
      either {
        yield FALSE;
      } or {
        await self \in $variable;
        if (~IsDue) {
          await budget > 0;
          fault();
          budget := budget - 1;
        };
        hold();
        $variable := $variable \ {self};
        yield TRUE;
      };
    }
    write {
      \* The comparison fails unless the time is a number.
      assert $value.time <= $value.time;
      yield IF $value.kind = "cancel" THEN $variable \ {self} ELSE $variable \cup {self};
    }
  }

  \* An eventually perfect failure detector.
  \*
  \* Initial value: `[n \in Nodes |-> FALSE]`, mapped as `down[_]`. `Crash` sets `down[n]` when `n` crashes.
  \* Read: yields `TRUE` if the process is suspected. A wrong answer takes 1 from `budget`: the detector may suspect a
  \* process that runs, and may not yet suspect one that has crashed.
  \* Write: not allowed.
  \* Guarantee: a process that stays down is eventually suspected. No single answer can be trusted.
  \* @contract
  \*   indices: 1;
  \*   initial: $variable = FALSE;
  \*   placement: fixed;
  mapping macro FailureDetector(ref budget) {
    read {
      either {
        yield $variable;
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        yield ~$variable;
      };
    }
    write {
      assert FALSE;
    }
  }

  \* The holder's timer of a lease.
  \*
  \* A holder starts this timer in the step that asks for the lease. It may rely on a grant that answers this very request
  \* for as long as the timer runs.
  \*
  \* Initial value: `<<>>`, in one variable that holders map with `Lease` and grantors with `LeaseGrant`. It is a function
  \* from each process whose lease timer runs to the grantors that have started their timers since.
  \* Read: yields `TRUE` while the timer runs. It may instead end the timer, yield `FALSE` and take 1 from `budget`.
  \* Write: `TRUE` restarts the timer, after which earlier grants no longer count. `FALSE` ends it.
  \* Guarantee: a holder's timer that starts before a grantor's timer also ends before it. This assumes that no clock
  \* runs faster than another by more than the configured drift, and that no clock stops, as in a suspended machine.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = <<>>;
  \*   reread: same;
  \*   crash: resets;
  mapping macro Lease(ref budget) {
    read {
      either {
        yield self \in DOMAIN $variable;
      } or {
        await self \in DOMAIN $variable /\ budget > 0;
        budget := budget - 1;
        $variable := [holder \in (DOMAIN $variable) \ {self} |-> $variable[holder]];
        hold();
        yield FALSE;
      };
    }
    write {
      yield [holder \in IF $value THEN (DOMAIN $variable) \cup {self} ELSE (DOMAIN $variable) \ {self} |->
               IF holder = self THEN {} ELSE $variable[holder]];
    }
  }

  \* The grantor's timer of a lease.
  \*
  \* A grantor starts this timer in the step that grants a lease, and keeps its promise until the timer has expired. The
  \* timer also runs from the start of the process, so a promise survives a crash.
  \*
  \* Initial value: `<<>>`, in one variable that holders map with `Lease` and grantors with `LeaseGrant`. It is a function
  \* from each process whose lease timer runs to the grantors that have started their timers since.
  \* Read: yields `TRUE` if the timer has expired, which ends the timers of the holders that started before it. Ending
  \* such a timer while `IsDue` is false takes 1 from `budget`. Wait for the expiry with `await`.
  \* Write: `TRUE` restarts the timer.
  \* Guarantee: a holder's timer that starts before a grantor's timer also ends before it. This assumes that no clock
  \* runs faster than another by more than the configured drift, and that no clock stops, as in a suspended machine.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = <<>>;
  \*   write: restart;
  \*   reread: same;
  mapping macro LeaseGrant(ref budget, IsDue) {
    read {
      either {
        yield FALSE;
      } or {
        if (~IsDue /\ \E holder \in DOMAIN $variable : self \in $variable[holder]) {
          await budget > 0;
          fault();
          budget := budget - 1;
        };
        hold();
        $variable := [holder \in {known \in DOMAIN $variable : self \notin $variable[known]} |-> $variable[holder]];
        yield TRUE;
      };
    }
    write {
      assert $value;
      yield [holder \in DOMAIN $variable |-> $variable[holder] \cup {self}];
    }
  }

  \* Requests from clients outside the model.
  \*
  \* Initial value: the number of requests to check, or a function to such numbers if mapped as `requests[_]`.
  \* Read: waits until the variable is positive, yields any element of the set `Choices`, and takes 1 from the variable.
  \* `Choices` may read the variable to number the requests: `{[requestId |-> requests, key |-> k] : k \in Keys}`.
  \* An optional second argument is the set of accepted requests. A node refuses all others.
  \* Write: not allowed.
  \* Guarantee: each request is read at most once. A crash loses the requests that no step has read.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable >= 0;
  mapping macro Requests(Choices) {
    read {
      await $variable > 0;
      with (request \in Choices) {
        hold();
        $variable := $variable - 1;
        yield request;
      };
    }
    write {
      assert FALSE;
    }
  }

  \* Replies to clients outside the model.
  \*
  \* A reply with a field `requestId` answers the request with the same `requestId`. Any other reply answers the request
  \* that the process read last.
  \*
  \* Initial value: `{}`, or a function to `{}` if mapped as `replies[_]`. It is the set of all replies, for properties.
  \* Read: not allowed.
  \* Write: sends a reply.
  \* Guarantee: a client sees a reply at most once, and only after the step that wrote it is durable.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = {};
  mapping macro Replies {
    read {
      assert FALSE;
    }
    write {
      yield $variable \cup {$value};
    }
  }

  \* Events for subscribers outside the model.
  \*
  \* Initial value: `{}`, or a function to `{}` if mapped as `events[_]`, where the index is the event's key. It never
  \* changes, so events add no states to a check. A key need not be in its domain.
  \* Read: not allowed.
  \* Write: publishes an event to the subscribers of its key on this node. It never blocks.
  \* Guarantee: a subscriber gets a snapshot of the process's variables, and then the events of all later steps in order,
  \* each only after its step is durable. Its events end explicitly if it falls behind, or if the node stops.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = {};
  mapping macro Events {
    read {
      assert FALSE;
    }
    write {
      skip;
    }
  }

  \* A call to a service outside the model, which is an `async` closure in Rust.
  \*
  \* Initial value: `<<>>`, or a function to `<<>>` if mapped as `service[_]`. It is a function from each process that
  \* awaits a result to the argument of its call, so `Results` may read the argument as `service[self]`.
  \* Write: starts a call with the written argument, and discards the result of the process's previous call. The call
  \* starts after the step, so read its result under another label.
  \* Read: waits until the process has a call, and yields `[status |-> "ok", value |-> v]` for any `v` in `Results`.
  \* It may instead yield `[status |-> "failed"]` or `[status |-> "timeout"]`, and take 1 from `budget`.
  \* Guarantee: the service is called at most once for each write, and only after the step is durable. After "ok" it was
  \* called exactly once. After "failed" or "timeout" the call may or may not have taken effect, and may still do so.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = <<>>;
  \*   write: call;
  mapping macro Call(ref budget, Results) {
    read {
      await self \in DOMAIN $variable;
      either {
        with (result \in Results) {
          hold();
          $variable := [caller \in (DOMAIN $variable) \ {self} |-> $variable[caller]];
          yield [status |-> "ok", value |-> result];
        };
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        either {
          hold();
          $variable := [caller \in (DOMAIN $variable) \ {self} |-> $variable[caller]];
          yield [status |-> "failed"];
        } or {
          hold();
          $variable := [caller \in (DOMAIN $variable) \ {self} |-> $variable[caller]];
          yield [status |-> "timeout"];
        };
      };
    }
    write {
      yield [caller \in (DOMAIN $variable) \cup {self} |-> IF caller = self THEN $value ELSE $variable[caller]];
    }
  }

  \* A `Call` that changes the outside world, of which the global variable `world` holds the part that matters.
  \*
  \* `Apply` names an operator that takes the world and the argument of a call. It returns the possible outcomes, as a
  \* non-empty set of records `[world |-> w, result |-> v]`. Only properties and other effects may use `world`.
  \*
  \* Initial value: `<<>>`, or a constant function to `<<>>` if mapped as `service[_]`. It is a function from each process
  \* that awaits a result to the argument of its call.
  \* Write: starts a call with the written argument, and abandons the process's previous call. Read its result under
  \* another label.
  \* Read: waits until the call has landed, and yields `[status |-> "ok", value |-> v]`. It may instead abandon the call,
  \* yield `[status |-> "failed"]` or `[status |-> "timeout"]`, and take 1 from `budget`.
  \* Guarantee: a call lands at most once, after the step that wrote it is durable. A check lets it land in a step of its
  \* own, which applies one outcome. A crash abandons the node's calls, and an abandoned call may land at any later
  \* time, or never. Only generated code that runs this macro in memory applies a call at its read.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable = <<>>;
  \*   write: call;
  mapping macro Effect(ref budget, ref world, Apply) {
    read {
      await self \in DOMAIN $variable;
      either {
        with (outcome \in Apply) {
          world := outcome.world;
          with (result = outcome.result) {
            hold();
            $variable := [caller \in (DOMAIN $variable) \ {self} |-> $variable[caller]];
            yield [status |-> "ok", value |-> result];
          };
        };
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        either {
          hold();
          $variable := [caller \in (DOMAIN $variable) \ {self} |-> $variable[caller]];
          yield [status |-> "failed"];
        } or {
          hold();
          $variable := [caller \in (DOMAIN $variable) \ {self} |-> $variable[caller]];
          yield [status |-> "timeout"];
        };
      };
    }
    write {
      yield [caller \in (DOMAIN $variable) \cup {self} |-> IF caller = self THEN $value ELSE $variable[caller]];
    }
  }

  \* The moments at which a process crashes.
  \*
  \* Write `await crash; restart();` for a process that recovers, or else `await down[self]; goto Done;`.
  \*
  \* Initial value: `FALSE`, or `[n \in Nodes |-> FALSE]` if mapped as `down[_]`, which a `FailureDetector` can then read.
  \* Read: yields `FALSE`, or yields `TRUE`, sets the variable to `TRUE` and takes 1 from `budget`.
  \* Write: `FALSE` tells failure detectors that the process has recovered.
  \* Guarantee: in production a read always yields `FALSE` and a write does nothing, because real crashes come from
  \* outside the program.
  \* @contract
  \*   indices: 0, 1;
  \*   initial: $variable \in BOOLEAN;
  mapping macro Crash(ref budget) {
    read {
      either {
        yield FALSE;
      } or {
        await budget > 0;
        fault();
        budget := budget - 1;
        $variable := TRUE;
        yield TRUE;
      };
    }
    write {
      assert ~$value;
      yield FALSE;
    }
  }

  \* A crash and recovery of the process, for use as `await crash; restart();`.
  \*
  \* Resets the local variables that are not `@durable`, and jumps to the archetype's first label. Also resets the entry
  \* `x[self]` of each parameter that has no mapping macro and whose variable is not `@durable`.
  \* A `@durable` archetype keeps its label and its local variables.
  macro restart() { skip; }

  \* The point in a `read` block at which the environment has chosen its answer.
  \*
  \* If a guard rejects the answer, the resource keeps it: the process's next read continues from here. A write discards it.
  macro hold() { skip; }

  \* The mark of a faulty path in a mapping macro.
  \*
  \* Faults may end at any time, so fairness never forces this path, and it hides no deadlock.
  macro fault() { skip; }

}
*)
=============================================================================
