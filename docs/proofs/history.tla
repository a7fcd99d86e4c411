---- MODULE history ----
EXTENDS majority

VARIABLE elected
GhostInit == Init /\ elected = {}
GhostNext == Next /\ elected' = elected \cup leaders'

NobodyResigns == elected \subseteq leaders
====
