\* config: PROPERTY Termination
\* has: `jobs` is a ReliableLink
\* has: jobs[0] := self;
\* has: with (job = jobs[self]) {
\* assumes: SendersOfJobsAreOrdered
---- MODULE TwoSenders ----
EXTENDS Naturals, Sequences
(* --algorithm TwoSenders
variables jobs = <<>>;
fair process client \in 1..2
begin
  submit: jobs := Append(jobs, self);
end process;
fair process server = 0
variables served = <<>>;
begin
  serve: while Len(served) < 2 do
    await Len(jobs) > 0;
    with job = Head(jobs) do
      served := Append(served, job) || jobs := Tail(jobs);
    end with;
  end while;
end process;
end algorithm; *)
====
