---- MODULE stored ----
\* The model whose variables the released writers stored. Each round changes a variable of every kind of type.
\* The stored files depend on this text: do not edit it.
EXTENDS Integers, Sequences, FiniteSets, TLC
CONSTANT Nil

(* --mpcal Stored {
  procedure Pause(ref finished, ref limit, number)
  variables doubled = 0;
  {
    announce:
      doubled := 2 * number;
      finished := number;
    wait:
      await number < limit;
      assert doubled = 2 * number;
      return;
  }

  archetype Editor(
    ref limit, ref finished, ref flag, ref text, ref phase, ref owner, ref pair, ref point, ref event, ref account,
    ref queue, ref journal, ref members, ref phases, ref scores, ref table, ref mixed, ref tree, ref summary,
    ref ledger)
  variables round = 0, squares = <<>>, previous;
  {
    grow:
      while (TRUE) {
        round := round + 1;
        squares := Append(squares, round * round);
        flag := round % 2 = 1;
        text := ToString(1000 * round);
        phase := IF phase = "idle" THEN "busy" ELSE IF phase = "busy" THEN "done" ELSE "idle";
        owner := IF round % 2 = 0 THEN Nil ELSE round;
        pair := <<-round, round % 2 = 0>>;
        point := [x |-> round, y |-> point.y - 1000];
        event := IF round % 2 = 0 THEN [kind |-> "close", code |-> round] ELSE [kind |-> "open", by |-> <<round>>];
        account := [account EXCEPT !.balance = @ + round, !.entries = Append(@, round), !.tags = @ \cup {round % 3}];
        ledger := [sum |-> ledger.sum + round, entries |-> Append(ledger.entries, -round)];
        queue := queue \o <<round, 10 * round, 100 * round>>;
        journal := Append(journal, [term |-> round, phase |-> phase]);
        members := members \cup {round, 100 + round};
        phases := IF phase \in phases THEN phases \ {phase} ELSE phases \cup {phase};
        scores := (round :> round * 7) @@ scores;
        table := [table EXCEPT ![1 + (round % 2)] = Append(@, [x |-> round, y |-> 0])];
        mixed := IF round % 2 = 0 THEN round ELSE <<round>>;
        tree := IF round % 4 = 0 THEN [leaf |-> {round}] ELSE [left |-> tree, right |-> <<round, "leaf", Nil, TRUE>>];
    shrink:
        queue := SubSeq(queue, 2, Len(queue) - 1);
        members := members \ {round - 1};
        scores := [key \in DOMAIN scores \ {round - 3} |-> scores[key] + 1];
        if (round % 3 = 0) {
          journal := SubSeq(journal, 1, Len(journal) - 1);
        };
        if (round > 1) {
          summary := [last |-> previous.x, count |-> Len(squares), square |-> squares[round - 1]];
        };
        previous := point;
        call Pause(ref finished, ref limit, round);
      };
  }

  variables
    limit = 3, finished = 0, flag = FALSE, text = "", phase = "idle", owner = Nil, pair = <<0, TRUE>>,
    point = [x |-> 0, y |-> 0], event = [kind |-> "close", code |-> 0],
    account = [balance |-> 0, entries |-> <<>>, tags |-> {}], queue = <<>>, journal = <<>>, members = {}, phases = {},
    scores = (0 :> 0), table = [key \in {1, 2, 5} |-> <<>>], mixed = 0, tree = [leaf |-> {0}],
    summary = [last |-> 0, count |-> 0, square |-> 0], ledger = [sum |-> 0, entries |-> <<>>];

  process (editor = 1) == instance Editor(
    ref limit, ref finished, ref flag, ref text, ref phase, ref owner, ref pair, ref point, ref event, ref account,
    ref queue, ref journal, ref members, ref phases, ref scores, ref table, ref mixed, ref tree, ref summary,
    ref ledger);
} *)
====
