---------------------------- MODULE ReplicatedLog ----------------------------
(***************************************************************************)
(* An abstract replicated log, also known as FIFO atomic broadcast.        *)
(* A generated node implements it with Raft.                               *)
(***************************************************************************)
EXTENDS Sequences

\* The initial value of a log. `pending` holds a replica's appends that are not committed yet, and `unread` the committed
\* entries that it has still to read.
EmptyLog(replicas) == [replica \in replicas |-> [pending |-> <<>>, unread |-> <<>>]]

\* The log after each of its three steps: an append, the commit of a writer's oldest append, and a read.
LogAppend(queues, writer, entry) == [queues EXCEPT ![writer].pending = Append(@, entry)]

LogCommit(queues, writer) ==
  [replica \in DOMAIN queues |->
     [pending |-> IF replica = writer THEN Tail(queues[writer].pending) ELSE queues[replica].pending,
      unread |-> Append(queues[replica].unread, Head(queues[writer].pending))]]

LogAdvance(queues, reader) == [queues EXCEPT ![reader].unread = Tail(@)]

(*
--mpcal ReplicatedLog {
  import hold;

  \* A log that all replicas read in the same order.
  \*
  \* Initial value: `EmptyLog(Replicas)`, where `Replicas` are the processes that map the variable.
  \* Read: waits for the next committed entry that this replica has not read.
  \* Write: appends an entry, which is committed after an arbitrary delay.
  \* Guarantee: each append is committed at most once, and after the earlier appends of its writer. A crash loses
  \* neither an append nor the reader's position, so the state that a replica derives from the log must be durable.
  \* @contract
  \*   indices: 0;
  \*   initial: self \in DOMAIN $variable /\ $variable = EmptyLog(DOMAIN $variable);
  \*   write: deferred;
  \*   placement: fixed, separate;
  \*   crash: keeps;
  \*   exit: drain, stay;
  \*   assumes: no replica lags by more than the `capacity` of the log;
  \*   assumes: a majority of the replicas keep running or return;
  \* @resource: mpcal_raft::ReplicatedLog<_, _>;
  mapping macro ReplicatedLog {
    read {
      \* No process can observe a commit before some replica reads the entry, so the first reader performs it.
      if ($variable[self].unread = <<>>) {
        with (writer \in {replica \in DOMAIN $variable : $variable[replica].pending # <<>>}) {
          $variable := LogCommit($variable, writer);
        };
      };
      hold();
      with (entry = Head($variable[self].unread)) {
        $variable := LogAdvance($variable, self);
        yield entry;
      };
    }
    write {
      yield LogAppend($variable, self, $value);
    }
  }
}
*)
==============================================================================
