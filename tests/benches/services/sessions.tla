------------------------------ MODULE sessions ------------------------------
\* Login sessions, which expire `Lifetime` ticks after their last renewal.
EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS Tokens, Users, Lifetime, MaxRequests, Nil

Commands(tokens, users) ==
  [type : {"login"}, token : tokens, user : users]
    \cup [type : {"lookup", "renew", "logout"}, token : tokens]

Without(f, keys) == [k \in DOMAIN f \ keys |-> f[k]]
Expired(table, time) == {t \in DOMAIN table : table[t].expires <= time}

(*
--mpcal Sessions {
  import Requests, Replies, Timer;

  \* @durable
  archetype Store(ref requests, ref replies, ref tick)
  variables active = <<>>, now = 0;
  {
    serve:
      while (TRUE) {
        either {
          with (r = requests) {
            if (r.type = "login") {
              active := (r.token :> [user |-> r.user, expires |-> now + Lifetime]) @@ active;
              replies := r.user;
            } else if (r.token \notin DOMAIN active) {
              replies := Nil;
            } else {
              replies := active[r.token].user;
              if (r.type = "renew") {
                active[r.token].expires := now + Lifetime;
              } else if (r.type = "logout") {
                active := Without(active, {r.token});
              };
            };
          };
        } or {
          await tick;
          now := now + 1;
          active := Without(active, Expired(active, now));
        };
      };
  }

  variables requests = MaxRequests; replies = {}; tick = FALSE;

  fair process (store = 1) == instance Store(ref requests, ref replies, ref tick)
    mapping requests via Requests(Commands(Tokens, Users), Commands(STRING, STRING))
    mapping replies via Replies
    mapping tick via Timer;
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION

NoneExpired == Expired(active, now) = {}
FewTicks == now <= 4
=============================================================================
