---- MODULE broken ----
(* --mpcal Broken {
  variables total = 0;
  process (p = 1) { add: totl := 1; add: skip; }
} *)
====
