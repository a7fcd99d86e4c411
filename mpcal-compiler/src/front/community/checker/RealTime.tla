----------------------------- MODULE RealTime ------------------------------
\* These formulas range over the real numbers, so a model must override them or leave them unused.
EXTENDS Reals
VARIABLE now

\* Time only advances, does so without bound, and leaves v unchanged when it does.
RTnow(v) ==
  LET Tick == now' \in Real /\ now' > now /\ UNCHANGED v
  IN now \in Real /\ [][Tick]_now /\ \A bound \in Real : WF_now(Tick /\ now' > bound)

\* An A step occurs only after A has been enabled for `least`, and before it has been enabled for longer than `most`.
RTBound(A, v, least, most) ==
  \EE waited :
    /\ waited = 0
    /\ [][waited' = IF (ENABLED <<A>>_v)' /\ ~<<A>>_v THEN waited + (now' - now) ELSE 0]_<<waited, v, now>>
    /\ [](waited <= most)
    /\ [][A => least <= waited]_v
============================================================================
