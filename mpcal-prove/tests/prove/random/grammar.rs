//! The types and operators that the prover's random models may contain.

use std::sync::LazyLock;

use mpcal_test_support::{Grammar, Shape};

/// The operators that templates use. Most of them guard a partial operator.
pub(super) const PRELUDE: &str = r"At(f, k, other) == IF k \in DOMAIN f THEN f[k] ELSE other
Pick(S, other) == IF S = {} THEN other ELSE CHOOSE e \in S : TRUE
Top(S) == IF S = {} THEN 0 ELSE CHOOSE e \in S : \A d \in S : d <= e
Rest(s) == IF s = <<>> THEN s ELSE Tail(s)
Take(s, n) == IF n <= Len(s) THEN SubSeq(s, 1, n) ELSE s
Image(f) == {f[k] : k \in DOMAIN f}
OrElse(o, other) == IF o = Nil THEN other ELSE o";

/// Each type, with a small set of its values.
pub(super) const TYPES: [(&str, &str); 12] = [
    ("Bool", "BOOLEAN"),
    ("Int", "-1..Limit"),
    ("Node", "Node"),
    ("Option", "{Nil, 0, Limit}"),
    ("Ints", "SUBSET (0..Limit)"),
    ("Nodes", "SUBSET Node"),
    ("Seq", r"{<<>>, <<0>>, <<Limit, 1>>, <<0, 1, 2>>}"),
    ("Counts", "[Node -> 0..1]"),
    ("Graph", "[Node -> {{}, {Root}, Node}]"),
    ("Record", r"[a : 0..1] \cup [a : {Limit}, b : Node]"),
    ("Records", r"SUBSET ({[a |-> 0]} \cup [a : {1}, b : Node])"),
    ("Quorums", r"SUBSET {{}, {Root}, Node \ {Root}}"),
];

pub(super) static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    let shape = Shape {
        early_leaf: 23,
        name_for_leaf: 75,
        generic: 11,
        adds_parentheses: true,
        ..Shape::default()
    };
    Grammar::new(OPERATORS, shape)
});

const OPERATORS: &str = r#"
[T]
IF $Bool THEN $T ELSE $T

[Bool]
leaf: `$_Int < $_Int;$_Node \in $_Nodes;$_Int \in $_Ints`
4x $Bool `/\;\/;=>;<=>` $Bool
~$Bool
4x $Int `<=;<;=;#` $Int
$Node = $Node
$Option = $Option
$Ints = $Ints
$Seq = $Seq
$Counts = $Counts
$Record # $Record
$Nodes # $Nodes
$Int \in $Ints
$Node \notin $Nodes
$Record \in $Records
$Nodes \in $Quorums
$Ints \subseteq $Ints
$Nodes \subseteq $Nodes
$Records \subseteq $Records
$Seq \in Seq($Ints)
$Counts \in [$Nodes -> Nat]
$Graph \in [Node -> SUBSET $Nodes]
$Record \in [a : $Ints]
$Option \in $Ints \cup {Nil}
\A #x \in $Ints : $Bool{#x:Int}
\E #x \in $Ints : $Bool{#x:Int}
\A #x \in $Nodes : $Bool{#x:Node}
\E #x \in $Nodes : $Bool{#x:Node}
\A #x \in $Records : $Bool{#x:Record}
\A #x \in $Quorums : $Bool{#x:Nodes}
2 * Cardinality($Nodes) > Cardinality(Node)
Cardinality($Nodes) <= 1

[Int]
leaf: `0;1;2;Limit`
2x $Int `+;-` $Int
$Int % 2
$Int \div 2
Len($Seq)
Cardinality($Nodes)
Cardinality($Ints)
Cardinality($Records)
At($Counts, $Node, 0)
At($Seq, $Int, 0)
$Counts[$Node]
Head($Seq)
$Record.a
Top($Ints)
Pick($Ints, 1)
OrElse($Option, $Int)

[Node]
leaf: Root
Pick($Nodes, Root)
At($Record, "b", $Node)

[Option]
leaf: `Nil;$_Int`
$Int
At($Counts, $Node, Nil)
At($Seq, $Int, Nil)

[Ints]
leaf: `{};{$_Int};0..Limit`
{$Int, $Int}
$Int..$Int
3x $Ints `\cup;\cap;\` $Ints
{#x \in $Ints : $Bool{#x:Int}}
{$Int{#x:Int} : #x \in $Ints}
{$Int{#x:Record} : #x \in $Records}
DOMAIN $Seq
Image($Seq)
Image($Counts)
{$Option} \ {Nil}

[Nodes]
leaf: `{};{$_Node};Node`
$Nodes \cup {$Node}
3x $Nodes `\cup;\cap;\` $Nodes
{#x \in $Nodes : $Bool{#x:Node}}
{$Node{#x:Record} : #x \in $Records}
DOMAIN $Counts
At($Graph, $Node, {})
UNION $Quorums
Pick($Quorums, {})

[Seq]
leaf: `<<>>;<<$_Int>>`
Append($Seq, $Int)
$Seq \o $Seq
Rest($Seq)
Take($Seq, $Int)
SelectSeq($Seq, LAMBDA #x : $Bool{#x:Int})
[$Seq EXCEPT ![$Int] = $Int]
[#x \in 1..$Int |-> $Int{#x:Int}]

[Counts]
leaf: `[#x \in Node |-> $_Int{#x:Node}];$_Node :> $_Int`
[$Counts EXCEPT ![$Node] = $Int]
[$Counts EXCEPT ![$Node] = @ + 1]
[#x \in $Nodes |-> $Int{#x:Node}]
$Counts @@ $Counts

[Graph]
leaf: [#x \in Node |-> $_Nodes{#x:Node}]
[$Graph EXCEPT ![$Node] = $Nodes]
[$Graph EXCEPT ![$Node] = @ \cup {$Node}]

[Record]
leaf: `[a |-> $_Int];[a |-> $_Int, b |-> $_Node]`
[$Record EXCEPT !.a = $Int]
[$Record EXCEPT !.b = $Node]
$Record @@ $Record
Pick($Records, $Record)

[Records]
leaf: `{};{$_Record}`
$Records \cup {$Record}
$Records \ {$Record}
{#x \in $Records : $Bool{#x:Record}}
[a : $Ints, b : $Nodes]
{$Record{#x:Node} : #x \in $Nodes}

[Quorums]
leaf: `{$_Nodes};SUBSET Node`
$Quorums \cup {$Nodes}
$Quorums \ {$Nodes}
{#x \in $Quorums : $Bool{#x:Nodes}}
Image($Graph)
SUBSET $Nodes
"#;
