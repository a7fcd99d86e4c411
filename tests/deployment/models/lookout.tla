---- MODULE lookout ----
\* Mapping macros whose arguments read local variables and labels.
EXTENDS Naturals, Sequences, TLC

CONSTANT N

(*
--mpcal Lookout {
  import Timer;

  mapping macro Show(Shown) {
    read { yield Shown; }
    write { assert FALSE; }
  }

  archetype Worker(ref own)
  variable job \in {1, 2};
  {
    work:
      job := job + 10;
      assert own = job;
  }

  archetype Boss(ref done, goal) {
    work:
      with (seen = done) { await seen # 0; assert seen \in {1, 2}; };
  }

  variables gauge = 0; ghost = <<10, 20>>[N];
  define { IsIdle(p) == pc[p] # "work_" }

  fair process (worker \in 1..N) == instance Worker(ref gauge)
    mapping gauge via Show(job[self] + goal);
  fair process (boss = 0) == instance Boss(ref gauge, 10)
    mapping gauge via Show(IF \A w \in ProcSet \ {self} : IsIdle(w) THEN job[1] - goal ELSE 0);
}

\* BEGIN PLUSCAL TRANSLATION
\* END PLUSCAL TRANSLATION
*)

\* BEGIN TRANSLATION
\* END TRANSLATION
====
