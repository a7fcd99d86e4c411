//! Random TLA+ expressions, covering every operator that can be evaluated.
//!
//! Most expressions have a value and some fail to evaluate. Generation is deterministic: the same seed gives the same
//! expression.

use std::sync::LazyLock;

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

/// Definitions that must start any module that contains generated expressions.
///
/// TLC orders strings and field names by first occurrence, so these definitions fix their order.
pub const NAMES: &str = "Fields == [fa |-> 0, fb |-> 0]\nStrings == {\"xa\", \"xab\", \"xb\"}\n";

/// Returns the random expression for `seed`.
#[must_use]
pub fn expression(seed: u64) -> String {
    expression_of(RandomSource::new(seed)).0
}

/// Generates an expression from `numbers`. Returns the expression and the advanced `numbers`.
#[must_use]
pub fn expression_of(mut numbers: RandomSource) -> (String, RandomSource) {
    let depth = 1 + numbers.below(4);
    let mut generator = Generator::new(&GRAMMAR, &mut numbers);
    let body = generator.expression("W", depth);

    let text = match generator.definitions() {
        "" => body,
        operators => format!("(LET {operators}{BODY}{body})"),
    };
    (text, numbers)
}

/// The separator between the operator definitions of an expression's outermost `LET` and its body.
const BODY: &str = "(**) IN (**) ";

/// Splits a generated expression into its body and the operator definitions of its outermost `LET`.
///
/// The definitions are self-contained, so they can be moved to module level. They are empty if there is no such `LET`.
#[must_use]
pub fn without_operators(expression: &str) -> (&str, &str) {
    let inside = expression
        .strip_prefix("(LET ")
        .and_then(|text| text.strip_suffix(')'));
    let parts = inside.and_then(|text| text.split_once(BODY));
    parts.map_or((expression, ""), |(operators, text)| (text, operators))
}

static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    let shape = Shape {
        name_for_leaf: 50,
        name_for_operator: 25,
        generic: 25,
        ..Shape::default()
    };
    Grammar::new(OPERATORS, shape)
});

/// Every operator that can be evaluated. `Record<T>` is `[fa : Int, fb : T]`.
const OPERATORS: &str = r#"
\* `K`, `U` and `W` are types with no, one and two levels of nesting.
[K]
type: `Bool;Int;Int;Int;Str`

[U]
type: `Bool;Int;Set<K>;Set<K>;Seq<K>;Pair<K,K>;Function<K,K>;Bag<K>;Record<K>;Str`

[W]
type: `Bool;Int;Set<U>;Set<U>;Seq<U>;Pair<U,U>;Function<U,U>;Bag<U>;Record<U>;Str`

[T]
leaf: $literal<T>
(IF $Bool THEN $T ELSE $T)
(CASE $Bool1 -> $T [] ~($Bool1) /\ $Bool -> $T`; [] OTHER -> $T; [] OTHER -> $T`)
(LET #x == $U IN $T{#x:U})
(LET #x(#y) == $T{#y:U} IN #x($U))
(CHOOSE #x \in $Set<T> : $Bool{#x:T})
$Function<K,T>[$K]
Head($Seq<T>)
$Record<T>.fb
3x #x($W, $U) WHERE #x(#y, #z) == $^T{#y:W #z:U}
$Pair<U,T>[2]

[Bool]
3x ($Bool `/\;\/;=>` $Bool)
($Bool <=> ~$Bool)
2x ($U `=;#` $U)
($Int `<;>;<=;>=` $Int)
($U `\in;\notin` $Set<U>)
($Set<U> \subseteq $Set<U>)
\* The bound is never `SUBSET {}`, because TLC 2.15 cannot bind two variables to its elements.
2x (`\A;\E` #x`; \in $small<U>1`, #y \in $small<U>1 : $Bool{#x:U #y:U})
($Function<Int,U> \in [$Set<Int> -> $Set<U>])
($Seq<U> \in Seq($Set<U>))
($Set<U> \in SUBSET $Set<U>)
($Bag<U> \sqsubseteq $Bag<U>)
($Record<U> \in [fa : Int, fb : $Set<U>])
`BagIn($U, $Bag<U>);IsABag($Bag<U>);IsFiniteSet($Set<U>);($Int \in Nat)`

[Int]
2x ($Int `+;-;*` $Int)
($Int `\div;%` $Int)
(-($Int))
(($Int % 7) ^ `0;1;2;3`)
Cardinality($Set<U>)
Len($Seq<U>)
CopiesIn($U, $Bag<U>)
BagCardinality($Bag<U>)

[Set<T>]
2x ($Set<T> `\cup;\cap;\` $Set<T>)
{#x \in $Set<T> : $Bool{#x:T}}
{$T{#x:U #y:T} : #x \in $small<U>, #y \in $small<T>}
$^union<T>
DOMAIN $Function<T,U>
BagToSet($Bag<T>)

[union<T>]
8x UNION {$Set<T>, $Set<T>}
TLCEval($Set<T>)

[Set<Bool>]
2x BOOLEAN

[Set<Int>]
(($Int % 3)..`0;1;2;3;4`)
DOMAIN $Seq<U>

[Set<Str>]
2x {$Str, $Str}

[Set<Set<T>>]
2x SUBSET $small<T>

[Set<Seq<T>>]
2x {$Seq<T>, $Seq<T>}

[Set<Pair<S,T>>]
2x ($small<S> \X $small<T>)

[Set<Function<S,T>>]
2x [$small<S> -> $small<T>]

[Set<Function<T,T>>]
Permutations($small<T>)

[Set<Bag<T>>]
2x SubBag($_Bag<T>)

[Set<Record<T>>]
2x [fa : $small<Int>, fb : $small<T>]

\* A set of at most three elements, on which `SUBSET` and similar operators stay cheap.
[small<T>]
leaf: {$items<T>}
{$items<T>}
{#x \in {$items<T>} : $Bool{#x:T}}

[Seq<T>]
Append($Seq<T>, $T)
($Seq<T> \o $Seq<T>)
Tail($Seq<T>)
SubSeq($Seq<T>, $Int, $Int)
SelectSeq($Seq<T>, LAMBDA #x : $Bool{#x:T})
SortSeq($Seq<T>, LAMBDA #x, #y : $Bool{#x:T #y:T})
[#x \in 1..`0;1;2;3` |-> $T{#x:Int}]
[$Seq<T> EXCEPT ![$Int] = $T{@:T}]

[Seq<Int>]
SortSeq($Seq<Int>, LAMBDA #x, #y : #x < #y)

[Pair<S,T>]
<<$S, $T>>

[Function<S,T>]
2x [#x \in $Set<S> |-> $T{#x:S}]
($Function<S,T> @@ $Function<S,T>)
($S :> $T)
[$Function<S,T> EXCEPT ![$S] = $T{@:T}]

[Bag<T>]
2x ($Bag<T> `(+);(-)` $Bag<T>)
SetToBag($Set<T>)
BagUnion({$Bag<T>, $Bag<T>})
BagOfAll(LAMBDA #x : $T{#x:T}, $Bag<T>)

[Record<T>]
[fb |-> $T, fa |-> $Int]
[$Record<T> EXCEPT !.fa = @ + $Int{@:Int}]
[$Record<T> EXCEPT !.fb = $T{@:T}, !.fa = 2]

[literal<Bool>]
`TRUE;FALSE`

[literal<Int>]
`0;1;2;3;(-1);5`

[literal<Str>]
`"xa";"xab";"xb"`

[literal<Set<T>>]
{$items<T>}

[literal<Seq<T>>]
<<$items<T>>>

[literal<Pair<S,T>>]
<<$literal<S>, $literal<T>>>

[literal<Function<S,T>>]
(($literal<S> :> $literal<T>) @@ ($literal<S> :> $literal<T>))

[literal<Bag<T>>]
SetToBag({$items<T>})
($literal<T> :> `1;2;3`)

[literal<Record<T>>]
[fa |-> $literal<Int>, fb |-> $literal<T>]

[items<T>]
`;$literal<T>;$literal<T>, $literal<T>;$literal<T>, $literal<T>, $literal<T>`
"#;
