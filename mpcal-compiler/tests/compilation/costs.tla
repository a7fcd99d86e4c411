---- MODULE costs ----
\* Each statement that is followed by a cost must be stated so. `!` marks a warning.
EXTENDS Integers, Sequences, FiniteSets, TLC, Bags, SequencesExt
\* @small: few, brief;
\* @unindexed: pairs, s;

Nil == CHOOSE x : x \notin Int
Limit == 50000
Sums == {x \in 1..6 : \E y \in 1..2 : x + y = 4}
Clash(brief) == \E x, y \in brief : x * y = 6
fib[i \in Nat] == IF i < 2 THEN i ELSE fib[i - 1] + fib[i - 2]

RECURSIVE Join(_), Ping(_), Pong(_), Subsets(_), Probe(_, _), Walk(_, _), Unique(_), Insert(_, _), Sort(_), Best(_, _)
Insert(x, list) == IF list = <<>> \/ x >= Head(list) THEN <<x>> \o list ELSE <<Head(list)>> \o Insert(x, Tail(list))
Sort(list) == IF list = <<>> THEN <<>> ELSE Insert(Head(list), Sort(Tail(list)))
Best(list, taken) == IF list = <<>> THEN Len(taken) ELSE Best(Tail(list), taken) + Best(Tail(list), Append(taken, 1))
Unique(list) == IF list = <<>> THEN <<>> ELSE IF Contains(Unique(Front(list)), Last(list)) THEN Unique(Front(list))
                ELSE Append(Unique(Front(list)), Last(list))
Sum(all) == LET sum[left \in SUBSET all] ==
                  IF left = {} THEN 0 ELSE LET x == CHOOSE y \in left : TRUE IN x + sum[left \ {x}]
            IN sum[all]
Join(list) == IF list = <<>> THEN "" ELSE ToString(Head(list) > 0) \o Join(Tail(list))
Ping(i) == IF i < 2 THEN i ELSE Pong(i - 1) + Pong(i - 2)
Pong(i) == Ping(i)
Subsets(i) == IF i = 0 THEN {{}} ELSE LET rest == Subsets(i - 1) IN rest \cup {x \cup {i} : x \in rest}
Probe(list, i) == IF i = 0 \/ list[i] = 0 THEN i ELSE Probe(list, i + 1)
Walk(edges, at) == IF \E e \in edges : e[2] = at THEN Walk(edges, at * at - 1) ELSE at

RECURSIVE Paths(_, _), Below(_, _), Drain(_), Ends(_, _), Distinct(_), Height(_, _)
Height(tree, at) == IF at = 0 THEN 0 ELSE 1 + Height(tree, tree.parent[at])
Distinct(list) == IF list = <<>> THEN list ELSE <<Head(list)>> \o Remove(Distinct(Tail(list)), Head(list)) \* !
Ends(low, high) == IF low >= high THEN 0 ELSE Ends(low + 1, high) * Ends(low, high - 1)
Paths(next, at) == FoldLeft(LAMBDA sum, to : sum + Paths(next, to), 1, SubSeq(next, at, at + 1))
Below(next, at) == {at} \cup UNION {Below(next, to) : to \in 1..next[at]}
Drain(left) == IF BagCardinality(left) = 0 THEN 0 ELSE 1 + Drain(left (-) SetToBag({CHOOSE x \in DOMAIN left : TRUE}))

(* --mpcal costs {
  procedure Search(items) variables found = FALSE;
  {
    argument: found := \E x, y \in items : x * y = 6; \* O(|items|^2) !
    leave: return;
  }

  archetype Reader(ref view) variables seen = FALSE;
  {
    alias: seen := \E x, y \in view : x * y = 6; \* O(|view|^2) !
  }

  archetype Writer(ref shared)
  variables k = 1; n = 0; b = FALSE; s = {}; q = <<>>; pairs = {}; text = ""; bag = EmptyBag; spare = <<>>;
            box = [items |-> {}]; copy = [items |-> {}]; undo = <<>>; held = Nil; rows = <<>>; table = [x \in {1} |-> 0];
  {
    grow: s := s \cup {k}; q := Append(q, k); spare := Append(spare, k); pairs := pairs \cup {<<k, k>>}; shared := s;
          box.items := s; copy := box; bag := bag (+) SetToBag({k}); call Search(s);

    copied: b := \E x, y \in copy.items : x * y = 6; \* O(|copy.items|^2) !
    append: text := text \o "x"; \* O(|text|)
    join: text := Join(q); \* O(|q|^2) !
    literal: b := \E x \in 1..Limit : x * x = k; \* O(50000)
    negative: b := \E x \in -k..0 : x * x = 9; \* O(|k|)
    triples: n := Cardinality({f \in [1..3 -> s] : f[1] * f[2] = f[3]}); \* O(|s|^3) !
    wide: b := \E x \in s : x > k /\ \E e \in pairs : e[2] = x; \* O(|pairs| * matches(s)) !
    branch: n := (IF b THEN table ELSE spare)[k]; \* O(1)
    vacant: n := Cardinality((s \X s) \ pairs); \* O(|s| * matches)
    listed: n := Cardinality({e \in pairs : e[1] \in {k, 2}}); \* O(matches)
    factor: b := \E r \in [from : s, to : s] : r.from = k /\ r.to * r.to = k; \* O(|s|)
    candidate: b := \E part \in SUBSET s : part = {k}; \* O(1)
    subtract: bag := bag (-) SetToBag({k}); \* O(once(bag))
    discard: n := CopiesIn(k, bag (-) SetToBag({k})); \* O(|bag|)
    copies: b := \E x \in s : CopiesIn(Append(q, x), SetToBag({q})) = x; \* O(|q| * |s|) !
    add_row: rows := Append(rows, s);
    one_pass: b := \E i \in DOMAIN rows : \E x \in rows[i] : x * i = 6; \* O(|rows| * |rows[_]|)
    owner: b := \E x \in rows[k] : \E i \in DOMAIN rows : x * i = 6; \* O(|rows| * |rows[_]|) !
    indexed: table := Append(table, k); \* O(once(indices))
    infinite: n := LET distance[x, y \in Int] == x - y IN distance[k, 2]; \* O(1)
    family: b := s \in UNION {SUBSET Nat, {{-1}}}; \* O(|s|)
    printed: print s; \* O(|s|)
    any_subset: with (part \in SUBSET s) { b := k \in part; }; \* O(1)
    guarded_subset: with (part \in SUBSET s) { await 7 \in part; }; \* O(exp(|s|)) !
    retried: b := \E x \in s : x * x = k; with (i \in DOMAIN q) { await q[i] > 5; }; \* O(|q| * |s|) !

    definition: b := LET few == {x \in s : x * x = k} IN \E x \in few, y \in s : x * y = 6; \* O(|few| * |s|)
    parameter: b := Clash(DOMAIN q); \* O(|brief|^2 + |q|)

    vary: held := IF b THEN ToString(k) ELSE s;
    wrapped: held := held \cup {k}; \* O(1)
    linked: undo := [item |-> k, rest |-> undo]; \* O(|undo| + |undo.rest|) !
    chained: undo := FoldLeft(LAMBDA rest, x : [item |-> x, rest |-> rest], <<>>, q); \* O(|q|) !

    memoized: n := fib[k]; \* O(|k|)
    summed: n := Sum(s); \* O(|s|)
    unique: n := Len(Unique(q)); \* O(|q|^2) !
    sorted: n := Len(Sort(q)); \* O(|Sort| * |q|) !
    searched: n := Best(q, <<>>); \* O(exp(|q|)) !
    mutual: n := Ping(k); \* O(calls(Ping)) !
    doubled: n := Cardinality(Subsets(k)); \* O(|Subsets| * |k|^2)
    rising: n := Probe(q, k); \* O(calls(Probe))
    rescanned: n := Walk(pairs, k); \* O(|pairs| * calls(Walk)) !
    folded: n := Paths(q, k); \* O(calls(From) * calls(Paths)) !
    collected: n := Cardinality(Below(q, k)); \* O(|Below| * |q[_]| * calls(Below)) !
    drained: n := Drain(bag); \* O(|bag| * calls(Drain)) !
    prefixes: n := Cardinality(Prefixes(q) \cap Prefixes(Tail(q))); \* O(|q|^2) !
    intervals: n := Ends(1, Len(q)); \* O(calls(Ends)) !
    rebuilt: n := Len(FoldLeft(LAMBDA row, x : [i \in 1..(Len(row) + 1) |-> x], <<>>, q)); \* O(|q|^2) !
    distinct: n := Len(Distinct(q)); \* O(|q|^3)
    split: n := Cardinality(FoldLeft(LAMBDA all, x : UNION {{2 * y, 2 * y + 1} : y \in all}, {0}, q)); \* O(|acc| * |q|) !
    heights: b := \E i \in DOMAIN q : Height([parent |-> q], i) = i; \* O(|q| * calls(Height)) !
    orders: n := Cardinality(SetToSeqs(s)); \* O(|Orders| * |s| * exp(|s|)) !
    lazyMember: b := LET Has(all) == k \in {0} \cup {e[1] : e \in all} IN Has(pairs); \* O(1)
    lazyUnion: b := LET Has(all) == \E x \in {0} \cup {e[1] : e \in all} : x = k IN Has(pairs); \* O(1)
    lazyBase: b := LET Has(all) == \E x \in {e[1] : e \in all} : k > 0 /\ x = k IN Has(pairs); \* O(1)
    lazyFilter: b := LET Has(low) == \E x \in {y \in s : y > low} \cup {0} : k > 0 /\ x = k IN Has(n); \* O(1)
    lazyInner: b := LET Has(all) == \E x \in s : x \in {0} \cup all /\ x = k IN Has(copy.items); \* O(1)
    lazyImage: b := LET Has(all) == \E x \in s : x = k /\ \E y \in {e[1] : e \in all} : x > 0 /\ y = x IN Has(pairs); \* O(1)
    lazyScan: b := LET Has(all) == k \in {0} \cup all IN Has({x \in s : x % 2 = 0}); \* O(1)
    writtenBody: b := LET Match(x) == x = k /\ x \notin s \cup copy.items IN \E y \in s : Match(y); \* O(1)
    rankedKey: b := \E e \in pairs : e[1] = CHOOSE x \in 1..3 : \A y \in 1..3 : q[x] < q[y] \/ (q[x] = q[y] /\ x <= y); \* O(1)
    recursiveLimit: b := \E x \in s : x \in Probe(q, k)..1000000000; \* O(calls(Probe))
    recursiveTest: b := LET Same(x, y) == x = y key == Probe(q, k) IN \E x \in s : Same(x, key); \* O(calls(Probe))
    recursiveFactor: b := \E r \in [from : s, to : s] : r.from = Probe(q, k) /\ r.to = n; \* O(calls(Probe))
    recursiveIndex: b := \E x \in copy.items : x % 7 = Probe(q, k); \* O(calls(Probe))
    recursiveRemoval: pairs := {e \in pairs : ~(e[1] = Probe(q, k) /\ e[2] = n)}; \* O(matches + calls(Probe))
    recursiveCount: n := LET key == Probe(q, k) IN Cardinality({x \in copy.items : x % 7 = key}); \* O(calls(Probe))
    recursivePart: b := \E part \in SUBSET s : part = {Probe(q, k)}; \* O(calls(Probe))
    lazyTie: n := LET Best(me) == CHOOSE x \in pairs : \A y \in pairs : x[1] < y[1] \/ (x[1] = y[1] /\ (IF x[2] = me THEN 0 ELSE 1) <= (IF y[2] = me THEN 0 ELSE 1)) IN Best(k)[2]; \* O(matches)
    recursiveGuard: b := \E x \in s : (k > 0 \/ Probe(q, k) > 0) /\ x = k; \* O(calls(Probe))
    optionalOperand: b := LET part == IF b THEN Nil ELSE s IN \E x \in part \cup copy.items : x = k; \* O(1)
    testedFilter: b := LET all == {x \in s : q[x] > 0} IN k \in all /\ (n \in all \/ Cardinality(all) > 1); \* O(|s|)
    testedTwice: b := LET all == {x \in s : \E i \in DOMAIN q : q[i] = 6 \div x} IN k \in all /\ n \in all; \* O(|q|)
    testedInLoop: b := LET all == {x \in {k, n} : \E i \in DOMAIN q : q[i] = 6 \div x} IN \A y \in s : y \in all \/ y > n; \* O(|q| + matches(s))
    testedConstant: b := \E y \in s : y \in Sums; \* O(1)
    testedFirst: b := \A y \in s : y \notin Sums \/ y # k; \* O(1)
    testedMinimum: b := k \in {x \in copy.items : \A y \in copy.items : x * x <= y * y}; \* O(1)
    countedMinima: n := Cardinality({x \in copy.items : \A y \in copy.items : x * x <= y * y}); \* O(1)
    uniqueMinimum: s := {x \in copy.items : \A y \in copy.items \ {x} : x * x < y * y}; \* O(matches)
    filteredMinima: s := {z \in {x \in copy.items : \A y \in copy.items : x * x <= y * y} : z > k}; \* O(matches)
    searchedMinima: b := \E z \in copy.items : z \in {x \in copy.items : \A y \in copy.items : x * x <= y * y} /\ z > k; \* O(matches)
    recursiveKey: b := \E x \in s : x = Probe(q, k); \* O(calls(Probe))
    recursiveItem: b := \E e \in pairs : e[1] = k /\ e[2] = Probe(q, k); \* O(calls(Probe))
    recursiveArgument: s := LET Without(key) == {x \in s : x # key} IN Without(Probe(q, k)); \* O(calls(Probe))
  }

  variables global = {};
  process (writer = 1) == instance Writer(ref global);
  process (reader = 2) == instance Reader(ref global);
} *)
====
