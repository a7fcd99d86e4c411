----------------------------- MODULE ledger_old -----------------------------
(* A chain of three nodes, each of which stores a request and passes it on. `ledger_new` is its next version. *)
EXTENDS Naturals, Sequences, TLC

(* --mpcal Ledger {
  mapping macro Link {
    read { await $variable # <<>>; with (m = Head($variable)) { $variable := Tail($variable); yield m; }; }
    write { yield Append($variable, $value); }
  }

  archetype Keeper(ref net[_], ref log)
  variables m;
  {
    keep:
      while (TRUE) {
        m := net[self];
        assert m.id > 0;
        log := Append(log, [id |-> m.id]);
        net[(self + 1) % 4] := [type |-> "put", id |-> m.id];
      };
  }

  variables net = [n \in 0..3 |-> <<>>], log = <<>>;
  process (keeper \in 1..3) == instance Keeper(ref net[_], ref log) mapping net[_] via Link;
} *)
=============================================================================
