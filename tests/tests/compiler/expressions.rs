//! Differential tests of the interpreter against TLC on expressions: both give the same value in the same notation, or
//! both fail. `cargo xtask fuzz` runs more random expressions.

use mpcal_tests::Tools;
use mpcal_tests::expressions::NAMES;
use mpcal_tests::fuzz::{self, FuzzOutcome, InputKind};
use mpcal_tests::tier::scale;

/// Evaluates each expression with TLC and with the interpreter.
///
/// Returns three counts (equal values, errors on both sides, expressions skipped because TLC cannot evaluate them) and
/// a description of each difference.
fn compare(tools: &Tools, texts: &[String]) -> ([usize; 3], Vec<String>) {
    let mut counts = [0; 3];
    let mut different = Vec::new();
    for comparison in fuzz::expressions(tools, NAMES, None, texts) {
        match comparison {
            FuzzOutcome::Equal => counts[0] += 1,
            FuzzOutcome::Errors => counts[1] += 1,
            FuzzOutcome::Skipped => counts[2] += 1,
            FuzzOutcome::Different(description) => different.push(description),
        }
    }
    (counts, different)
}

#[test]
#[cfg_attr(not(tlc_2_15), ignore = "needs TLC 2.15 in TLA2TOOLS_JAR, and Java")]
fn random_expressions_match_tlc() {
    let tools = Tools::get();
    fuzz::expect_equal(&tools, InputKind::Expressions, 1..scale(501, 3001));
}

/// Edge cases, separated by ` ;; `: operands of different types, boundary values of operators, and indices outside a
/// domain.
const EDGES: &str = r#"
1 = "xa" ;; TRUE = 1 ;; {} = 1 ;; {} = <<>> ;; <<1>> = <<"xa">> ;; <<1, 2>> = <<3, "xa">> ;; <<1, "xa">> = <<1, 2, 3>>
{1} = {"xa"} ;; {1, 2} = {"xa"} ;; {<<1>>} = {<<"xa">>} ;; <<1>> = [fa |-> 1] ;; <<1, 2>> = [fa |-> 1]
[fa |-> 1] = [fa |-> "xa"] ;; [fa |-> 1, fb |-> 2] = [fa |-> 1] ;; [fa |-> 1, fb |-> 2] = [fa |-> 3, fb |-> "xa"]
(2 :> 3) = [fa |-> 1] ;; (2 :> 3) = <<1>> ;; [x \in {1, 2} |-> x] = [x \in {"xa", "xb"} |-> x] ;; <<>> = [fa |-> 1]
1 \in {"xa"} ;; 1 \in {"xa", "xb"} ;; 1 \in {1, "xa"} ;; "xa" \in 1..2 ;; <<1>> \in {[fa |-> 1]} ;; {1} \in {{"xa"}}
"xa" \in BOOLEAN ;; 1 \in BOOLEAN ;; "xa" \in Nat ;; "xa" \in Int ;; 1 \in STRING ;; -1 \in Nat ;; <<1>> \in SUBSET {1}
1 \in [fa : {1}] ;; <<1>> \in [fa : {1}] ;; 1 \in Seq({1}) ;; {1} \in Seq({1}) ;; <<"xa">> \in Seq({1}) ;; (2 :> 1) \in Seq({1})
1 \in {1} \X {1} ;; <<1>> \in {1} \X {1} ;; 1 \in [{1} -> {1}] ;; <<1>> \in [{2} -> {1}] ;; <<1>> \in [{1} -> {"xa"}]
"xa" \in Nat \cup {"xa"} ;; {} \in SUBSET Head(<<>>) ;; <<>> \in Seq(Head(<<>>))
(0 :> {}) \in [{0, 1} -> {s \in SUBSET {1} : Head(<<>>)} \cap SUBSET {}] ;; (0 :> {}) \in [{0} -> {s \in SUBSET {1} : Head(<<>>)}]
<<{}>> \in Seq(SUBSET {s \in SUBSET {1} : Head(<<>>)}) ;; <<>> \in Seq({s \in SUBSET {1} : Head(<<>>)} \cap {{}})
<<>> \in Seq({s \in SUBSET {1} : Head(<<>>)} \cap SUBSET Head(<<>>)) ;; <<>> \in Seq({x \in {1} : Head(<<>>)})
<<>> \in Seq(IF TRUE THEN {s \in SUBSET {1} : Head(<<>>)} ELSE {}) ;; <<>> \in Seq({1} \X {s \in SUBSET {1} : Head(<<>>)})
[fa |-> {}] \in [fa : SUBSET {s \in SUBSET {1} : Head(<<>>)}] ;; <<>> \in Seq(LET S == {s \in SUBSET {1} : Head(<<>>)} IN S)
0 ^ 0 ;; 2 ^ (-1) ;; (-1) ^ 2 ;; 7 % (-2) ;; 7 % 0 ;; 7 \div 0 ;; 7 \div (-2) ;; -7 \div 2 ;; (-7) \div 2 ;; (-7) % 2
Head(<<>>) ;; Tail(<<>>) ;; SubSeq(<<1, 2>>, 0, 1) ;; SubSeq(<<1, 2>>, 2, 3) ;; SubSeq(<<1, 2>>, 5, 4) ;; SubSeq(<<1, 2>>, 0, 0)
<<1>>[2] ;; (1 :> 2)[2] ;; [fa |-> 1].fb ;; [<<1>> EXCEPT ![3] = Head(<<>>)] ;; [<<1>> EXCEPT ![3] = @ + 1]
[[fa |-> 1] EXCEPT !.fb = Head(<<>>)] ;; [<<<<1>>>> EXCEPT ![1][3] = 4] ;; [<<<<1>>>> EXCEPT ![2][3] = 4]
[<<1>> EXCEPT ![1][3] = 4] ;; [5 EXCEPT ![1] = 4] ;; [<<1>> EXCEPT !["xa"] = 4] ;; [(2 :> 3) EXCEPT !["xa"] = 4]
[[fa |-> 1] EXCEPT ![1] = 4] ;; [(2 :> 3) EXCEPT ![3] = @] ;; [{1} EXCEPT ![1] = 4] ;; [(2 :> <<1>>) EXCEPT ![3][1] = @]
CHOOSE x \in {} : TRUE ;; CASE FALSE -> 1 ;; Assert(FALSE, "xa") ;; IF 1 THEN 1 ELSE 2 ;; FALSE /\ 1 ;; TRUE /\ 1 ;; TRUE \/ 1
\A x \in {1, 2} : x ;; {x \in 1..2 : x} ;; Cardinality("xa") ;; UNION {1} ;; DOMAIN 1 ;; DOMAIN {1} ;; 1 \cup {1} ;; Len(1)
CHOOSE s \in {{2}, {1, 3}} : TRUE ;; CHOOSE s \in SUBSET {2, 1, 3} : Cardinality(s) > 1 ;; CHOOSE f \in [0..1 -> {2, 1}] : f[0] # f[1]
CHOOSE p \in {2, 1} \X {4, 3} : p[1] # 1 ;; CHOOSE s \in {<<3>>, <<1, 2>>} : TRUE ;; CHOOSE x \in 5..9 \ {5} : TRUE
TLCEval({2, 1}) ;; TLCEval([fa |-> 1]) ;; TLCEval(Head(<<>>))
CHOOSE f \in {(1 :> 5 @@ 3 :> 0), (1 :> 4 @@ 4 :> 0)} : TRUE ;; CHOOSE x \in UNION {{3}, {2}} : TRUE ;; CHOOSE x \in {-y : y \in 1..3} : TRUE
"#;

#[test]
#[cfg_attr(not(tlc_2_15), ignore = "needs TLC 2.15 in TLA2TOOLS_JAR, and Java")]
fn edge_cases_match_tlc() {
    let tools = Tools::get();
    let texts: Vec<String> = EDGES
        .trim()
        .lines()
        .flat_map(|l| l.split(" ;; "))
        .map(str::to_owned)
        .collect();
    let ([equal, errors, _], different) = compare(&tools, &texts);
    println!("edge cases: {equal} values and {errors} errors as in TLC");
    assert!(
        different.is_empty(),
        "{} differ\n{}",
        different.len(),
        different.join("\n")
    );
}

#[test]
fn generated_rust_tests_an_operand_with_an_effect() {
    let test = r#"<<Print(0, 2) \in {1, 2}, Print(0, 3) \in {1} \cup {x \in 1..4 : x > 3}, Print(0, 1) \in {},
        Print(0, <<"a">>) \in {<<>>, <<"a">>}, LET Half(n) == n \div 2 IN Half(8) \in {x \in Nat : Half(x) \in {2, 3}}>>"#;

    // The first copy is also compiled untyped, and the second unoptimized.
    let values = fuzz::evaluate_compiled(&[], &[test.to_owned(), test.to_owned()]);

    let expected = Ok("<<TRUE, FALSE, FALSE, TRUE, TRUE>>".to_owned());
    assert_eq!(values, [expected.clone(), expected]);
}
