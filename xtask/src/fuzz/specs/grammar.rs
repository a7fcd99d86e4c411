//! The operators and the evaluation errors that random specifications may contain.

use std::sync::LazyLock;

use mpcal_test_support::{Grammar, Shape};

/// The operators that the templates call.
pub(super) const DEFINITIONS: &str = r"First(one, other) == one
Pick(test, one, other) == IF test THEN one ELSE other
Apply(Op(_), one) == Op(one)
RECURSIVE Repeat(_, _)
Repeat(count, one) == IF count <= 0 THEN 0 ELSE one + Repeat(count - 1, one)";

pub(super) static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    let shape = Shape {
        early_leaf: 17,
        name_for_leaf: 50,
        generic: 25,
        adds_parentheses: true,
        ..Shape::default()
    };
    Grammar::new(OPERATORS, shape)
});

/// A `Set` or `Seq` holds integers, a `Function` has the domain `0..2`, and a `Record` is like the variable `r`.
const OPERATORS: &str = r#"
[T]
error: `r.typo;<<$T, $T>>[x + 1];CASE y < 2 -> $T`
IF $Bool THEN $T ELSE $T
CASE $Bool -> $T [] OTHER -> $T
LET #x == $Int IN $T{#x:Int}
First($T, $Int)
Pick($Bool, $T, $T)
<<$T, $Int>>[1]
[a |-> $T, b |-> $Int].a
Apply(LAMBDA #x : $T{#x:Int}, $Int)

[Bool]
leaf: `TRUE;FALSE;x < 2;y = 0;x # y;x \in s`
error: `Assert(x < 2, "planted");x < "text";x \in y;x = "text"`
4x $Bool `/\;\/;=>;<=>` $Bool
~$Bool
2x $Int `<;=` $Int
2x $Int `\in;\notin` $Set
$Int \in $Set \cup $Set
$Int \in $Set \cap $Set
$Int \in $Set \ $Set
$Int \in Nat \ $Set
$Int \in Nat \cup $Set
$Int \in {$Int, $Int}
2x $Set `\subseteq;=` $Set
$Set # {}
$Seq = $Seq
$Function = $Function
$Record = $Record
<<$Int, $Int>> = <<$Int, $Int>>
$Set \in SUBSET $Set
$Seq \in Seq($Set)
$Function \in [0..2 -> $Set]
$Record \in [a : $Set, b : SUBSET $Set]
<<$Int, $Int>> \in $Set \X $Set
\A #x \in $Set : $Bool{#x:Int}
\E #x \in $Set : $Bool{#x:Int}
$Int \in {#x \in Int : $Bool{#x:Int}}
IsFiniteSet($Set)

[Int]
leaf: `0;1;2;x;y;x;y`
error: `2 \div (2 - x);1 % y;Head(<<>>);CHOOSE #x \in s : #x > 0;x + {}`
3x $Int `+;-;*` $Int
$Int % 3
$Int \div 2
Cardinality($Set)
Len($Seq)
$Record.a
$Function[$Int % 3]
Head(Append($Seq, $Int))
Repeat($Int % 3, $Int)
CHOOSE #x \in $Set \cup {2} : $Bool{#x:Int} \/ #x = 2

[Set]
leaf: `{};{0, 1};0..2;s;{x};r.b`
error: `DOMAIN x;UNION {x};x..{}`
3x $Set `\cup;\cap;\` $Set
{$Int, $Int}
($Int % 3)..($Int % 4)
UNION {$Set, $Set}
DOMAIN $Seq
DOMAIN $Function
{#x \in $Set : $Bool{#x:Int}}
{$Int{#x:Int} : #x \in $Set}
$Record.b
UNION {$Set{#x:Int} : #x \in $Set}

[Seq]
leaf: `<<>>;<<x>>;<<1, y>>`
error: `Tail(<<>>);SubSeq(<<1>>, 1, x)`
<<$Int, $Int>>
Append($Seq, $Int)
$Seq \o $Seq
Tail(Append($Seq, $Int))
SelectSeq($Seq, LAMBDA #x : $Bool{#x:Int})
[#x \in 1..2 |-> $Int{#x:Int}]
SubSeq(Append($Seq, $Int), 1, $Int % 2)

[Function]
leaf: `[#x \in 0..2 |-> #x];[#x \in 0..2 |-> x]`
error: `[#x \in 0..2 |-> 2 \div #x];[#x \in 0..2 |-> <<1, 2, 0>>[#x + x + 1]]`
[#x \in 0..2 |-> $Int{#x:Int}]
[$Function EXCEPT ![$Int % 3] = $Int]
[$Function EXCEPT ![1] = @ + $Int]
(1 :> $Int) @@ $Function

[Record]
leaf: `r;[a |-> x, b |-> s]`
error: [a |-> r.typo, b |-> s]
[a |-> $Int, b |-> $Set]
[$Record EXCEPT !.a = $Int]
[$Record EXCEPT !.b = $Set]
"#;
