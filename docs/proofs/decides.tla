---- MODULE decides ----
EXTENDS majority

Decision == INSTANCE decision WITH Values <- Nodes, chosen <- leaders
Refines == Decision!Spec
====
