-------------------------------- MODULE costs --------------------------------
\* One label for each built-in operator or composition, for tests/costs.rs. The
\* first word of a label says how its cost may grow with `Size`.
\* Each label runs once, so an index would not pay. indexes.tla has those.
\* @unindexed: rows, s;
EXTENDS Integers, Sequences, FiniteSets, TLC, Bags, BagsExt, FiniteSetsExt, Folds, Functions, SequencesExt

CONSTANTS Size, Nil

Keys == {2 * i : i \in 1..Size}
Items == SubSeq([i \in 1..Size |-> i], 1, Size)
Slots == 1..Size
Plus(x, y) == x + y
Has(set, x) == x \in set
Free(table, used) == DOMAIN table \ used
Before(x, y) == x.owner > y.owner \/ (x.owner = y.owner /\ x.id <= y.id)

RECURSIVE Total(_), Length(_)
Total(set) == IF set = {} THEN 0 ELSE LET x == CHOOSE x \in set : TRUE IN x + Total(set \ {x})
Length(list) == IF list = <<>> THEN 0 ELSE 1 + Length(Tail(list))

fib[i \in Nat] == IF i < 2 THEN i ELSE (fib[i - 1] + fib[i - 2]) % 100

(*
--mpcal Costs {
  archetype Operations()
  variables
    k = Size \div 2; b = FALSE; n = 0;
    s = Keys; t = {3 * i : i \in 1..Size};
    f = [x \in Keys |-> x + 1]; g = [x \in Keys |-> x];
    p = Items; q = Items; slots = Append([i \in Slots |-> i], 0);
    pairs = {<<x, x + 1>> : x \in Keys};
    rows = {[id |-> x, owner |-> x + 1] : x \in Keys};
    owners = [x \in Keys |-> Nil];
    names = <<>>;
    bag = SetToBag(Keys);
    nested = [i \in {1, 2} |-> [items |-> Items, table |-> [x \in Keys |-> x]]];
  {
    scan_fill: if ("1" \notin DOMAIN names) { names := [x \in {ToString(i) : i \in Keys} |-> 0] @@ names; };
    scan_retype: slots := [i \in Slots |-> 0]; slots := Append(slots, 0);

    \* Lookups.
    point_member: b := k \in s /\ k \notin DOMAIN f /\ k \in DOMAIN q /\ k \in 1..Len(q);
    point_algebra: b := k \in (s \cup DOMAIN f) \ (t \cap DOMAIN q);
    point_filter: b := k \in {x \in s : f[x] > 0};
    point_product: b := <<k, k>> \in s \X t;
    point_record_set: b := [id |-> k, owner |-> k] \in [id : s, owner : 1..1000000000];
    point_structured: b := <<k, 2>> \in Seq(s) /\ {k} \in SUBSET s /\ <<k, 2>> \in [1..2 -> s];
    point_operator: b := Has(Free(f, t), k);
    point_subset: b := {k, 2} \subseteq DOMAIN f /\ {k} \subseteq 1..Len(q);
    point_image: b := k \in {row.id : row \in rows};
    point_emptiness: b := f # <<>> /\ s # {} /\ DOMAIN q # {} /\ Cardinality({x \in s : x > k}) > 0;
    point_sizes: n := Cardinality(DOMAIN f \cup {1}) + Cardinality(s \X t) + Cardinality(1..k) + Len(q);
    point_intersection: n := Cardinality(s \cap {k}) + Cardinality({k} \ DOMAIN f) + Cardinality(s \cap (k..k + 4));
    point_ends: n := Min(s) + Max(s) + Min(DOMAIN f) + Max(DOMAIN f \cup {0}) + (CHOOSE x \in DOMAIN f : TRUE);
    point_neighbours: n := Min({x \in s : x > k}) + Max({x \in DOMAIN f : x < k});
    point_named_filter: with (later = {x \in s : x > k}) { n := IF later = {} THEN 0 ELSE Min(later); };
    point_range: n := SumSet({x \in s : k <= x /\ x < k + 6});
    point_leading_item: b := \E <<from, to>> \in pairs : from = k /\ to > 0;
    point_leading_field: n := (CHOOSE row \in rows : row.id = k).owner;
    point_listed_items: n := Cardinality({x \in pairs : x[1] \in {k, k + 2}});
    point_guarded_key: n := Cardinality({row \in rows : 1 \in DOMAIN f /\ row.id = f[1]});
    point_absent_key: b := \E row \in rows : row.id = owners[2];
    point_path: b := \E x, y \in pairs : x[1] = k /\ y[1] = x[2];
    point_universal: b := \A row \in rows : row.id = k => row.owner > 0;
    point_least_pair: n := (CHOOSE x \in pairs : \A y \in pairs : x[1] <= y[1])[2];
    point_greatest_id: n := Max({row.id : row \in rows});
    point_items: n := Head(q) + Last(q) + q[k] + Len(Front(q)) + Len(SubSeq(q, 2, k)) + SeqMod(k, 7);
    point_bag_lookup: b := BagIn(k, bag) /\ CopiesIn(k, bag) > 0 /\ k \in BagToSet(bag) /\ IsFiniteSet(s);
    point_mixed_key: b := "1" \in DOMAIN names /\ owners[k] \in s;

    \* Updates.
    point_insert: s := s \cup {k + 1};
    point_remove: s := (s \ {k + 1}) \ {k + 3};
    point_remove_by_filter: rows := {row \in rows : row.id # k};
    point_replace: rows := {IF row.id = 2 THEN [row EXCEPT !.owner = 1] ELSE row : row \in rows};
    point_truncate: p := [i \in 1..Len(p) - 1 |-> p[i]];
    point_function_as_sequence: slots := Append(slots, Len(slots));
    point_remove_prefix: t := {x \in t : x > 6};
    point_except: f := [f EXCEPT ![k] = @ + 2 * Size];
    point_put_optional: owners := (k :> 5) @@ owners;
    point_put_mixed: names := ("new" :> 1) @@ names;
    point_change_entry: g := [x \in DOMAIN g |-> IF x = k THEN 0 ELSE g[x]];
    point_add_entry: g := [x \in DOMAIN g \cup {1} |-> IF x \in DOMAIN g THEN g[x] ELSE 0];
    point_restrict: g := Restrict(g, DOMAIN g \ {1});
    point_restrict_domain: g := RestrictDomain(g, LAMBDA x : x # 2);
    point_any_key: with (x \in DOMAIN g) { g[x] := 1; };
    point_queue: p := Append(Tail(p), k);
    point_both_ends: p := Cons(k, Snoc(k, p)) \o <<k>>;
    point_middle: p := ReplaceAt(RemoveAt(InsertAt(p, k, 0), 5), 9, 0);
    point_change_item: p := [i \in 1..Len(p) |-> IF i = k THEN 1 ELSE p[i]];
    point_nested_sequence: nested[1].items := Append(nested[1].items, k);
    point_nested_function: nested[2].table := (1 :> 1) @@ nested[2].table;
    point_bag_add: bag := BagAdd(bag, k) (+) SetToBag({k});
    point_bag_remove: bag := BagRemoveAll(BagRemove(bag, k), 2);
    point_bag_difference: bag := bag (-) SetToBag({k});

    \* One pass, or a sort.
    scan_quantifiers: b := \A x \in DOMAIN f : f[x] > 0 /\ x \in s;
    scan_choose_by_key: n := CHOOSE x \in DOMAIN f : \A y \in DOMAIN f : f[y] <= f[x];
    scan_choose_by_two_keys: n := (CHOOSE x \in rows : \A y \in rows : Before(x, y)).id;
    scan_all_minima: n := Cardinality({x \in rows : ~\E y \in rows : y.owner > x.owner});
    scan_invariant: n := Cardinality({x \in DOMAIN f : f[x] = Max(Range(f))});
    scan_join: n := Cardinality({x \in s : \E row \in rows : row.id = x});
    scan_set_algebra: n := Cardinality(SymDiff(s, t)) + Cardinality(FlattenSet({s, t}));
    scan_sums: n := SumSet(s) + ProductSet(s \cup {0}) + MapThenSumSet(LAMBDA x : f[x], s);
    scan_set_folds: n := FoldSet(Plus, 0, s) + ReduceSet(Plus, s, 0);
    scan_picked_fold: n := MapThenFoldSet(Plus, 0, LAMBDA x : x, LAMBDA left : Max(left), s);
    scan_function_folds: n := FoldFunction(Plus, 0, f) + FoldFunctionOnSet(Plus, 0, f, s);
    scan_function_sums: n := SumFunction(f) + SumFunctionOnSet(f, s);
    scan_sequence_folds: n := FoldLeft(Plus, 0, q) + FoldRight(Plus, q, 0) + FoldSeq(Plus, 0, q);
    scan_index_folds: n := FoldLeftDomain(Plus, 0, q) + FoldRightDomain(Plus, q, 0);
    scan_recursion: n := Total(s) + Length(q);
    scan_memoized: n := fib[k];
    scan_quantify: n := Quantify(s, LAMBDA x : x % 3 = 0) + ChooseUnique(s, LAMBDA x : f[x] = 3);
    scan_singletons: n := Cardinality(kSubset(1, s));
    scan_restrictions: b := IsRestriction(RestrictValues(f, LAMBDA x : x % 3 = 0), f);
    scan_pointwise: n := Pointwise(f, f, Plus)[k];
    scan_inverses: b := IsInjective(f) /\ AntiFunction(f)[3] = Inverse(f, s, Range(f))[3];
    scan_conversions: n := Len(SetToSeq(ToSet(q))) + BagCardinality(ToBag(q));
    scan_sort: n := Head(SortSeq(q, LAMBDA x, y : x > y)) + Head(SetToSortSeq(s, LAMBDA x, y : f[x] >= f[y]));
    scan_search: n := SelectInSeq(q, LAMBDA x : x < 0) + SelectLastInSeq(q, LAMBDA x : x < 0);
    scan_search_part: n := SelectInSubSeq(q, 1, k, LAMBDA x : x < 0) + SelectLastInSubSeq(q, 1, k, LAMBDA x : x < 0);
    scan_prefixes: b := ~Contains(q, 0) /\ IsPrefix(q, q) /\ IsStrictPrefix(Front(q), q);
    scan_suffixes: b := IsSuffix(q, q) /\ IsStrictSuffix(Tail(q), q);
    scan_all_affixes: n := Cardinality(Prefixes(q)) + Cardinality(Suffixes(q));
    scan_common_prefix: n := Len(LongestCommonPrefix({q, Front(q)})) + Cardinality(CommonPrefixes({q, Front(q)}));
    scan_rewrite: n := Len(Reverse(ReplaceAll(Remove(SelectSeq(q, LAMBDA x : x > 1), k), 2, 3)));
    scan_remove_first: n := Len(RemoveFirst(q, k)) + Len(RemoveFirstMatch(q, LAMBDA x : x > k));
    scan_flatten: n := Len(FlattenSeq([i \in 1..Len(q) |-> <<i, i>>])) + Len(Zip(q, q));
    scan_bag_folds: n := SumBag(bag) + ProductBag(BagAdd(bag, 0)) + FoldBag(Plus, 0, bag);
    scan_bags: b := IsABag(BagUnion({bag, EmptyBag})) /\ bag \sqsubseteq BagOfAll(LAMBDA x : x, bag);
    scan_text: n := Len(ToString(TLCEval(s)));
    scan_sorted: b := IsSorted(q, LAMBDA x, y : x < y);

    \* A scan for each element.
    pairs_nested: b := \E x, y \in t : x * y = 1;
    pairs_text: n := Len(FoldLeft(LAMBDA text, x : text \o ToString(x), "", q));
  }

  process (operations = 1) == instance Operations();
}
*)
==============================================================================
