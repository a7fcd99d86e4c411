//! Random well-typed expressions, of which one subexpression may be replaced by an evaluation error.
//!
//! A template has holes: `$B` for a Boolean, `$I` for an integer, `$S` for a set of integers, `$Q` for a sequence of
//! integers, `$F` for a function on `0..2` and `$R` for a record like the variable `r`. `$v` is a fresh name, which is in
//! scope between `$(` and `$)`.

use fastrand::Rng;

/// The operators that the templates call.
pub(super) const DEFINITIONS: &str = r"First(one, other) == one
Pick(test, one, other) == IF test THEN one ELSE other
Apply(Op(_), one) == Op(one)
RECURSIVE Repeat(_, _)
Repeat(count, one) == IF count <= 0 THEN 0 ELSE one + Repeat(count - 1, one)";

/// The templates of one type, each list separated by semicolons.
struct Grammar {
    leaves: &'static str,
    compounds: &'static str,
    /// Expressions that fail, always or in some states.
    errors: &'static str,
}

const BOOLEAN: Grammar = Grammar {
    leaves: r"TRUE; FALSE; x < 2; y = 0; x # y; x \in s",
    compounds: r"$B /\ $B; $B \/ $B; $B => $B; $B <=> $B; ~$B; $I < $I; $I = $I; $I \in $S; $I \notin $S;
        $I \in $S \cup $S; $I \in $S \cap $S; $I \in $S \ $S; $I \in Nat \ $S; $I \in Nat \cup $S; $I \in {$I, $I};
        $S \subseteq $S; $S = $S; $S # {}; $Q = $Q; $F = $F; $R = $R; <<$I, $I>> = <<$I, $I>>;
        $S \in SUBSET $S; $Q \in Seq($S); $F \in [0..2 -> $S]; $R \in [a : $S, b : SUBSET $S]; <<$I, $I>> \in $S \X $S;
        \A $v \in $S : $($B$); \E $v \in $S : $($B$); $I \in {$v \in Int : $($B$)}; IsFiniteSet($S)",
    errors: r#"Assert(x < 2, "planted"); x < "text"; x \in y; x = "text""#,
};

const INTEGER: Grammar = Grammar {
    leaves: "0; 1; 2; x; y; x; y",
    compounds: r"$I + $I; $I - $I; $I * $I; $I % 3; $I \div 2; Cardinality($S); Len($Q); $R.a; $F[$I % 3];
        Head(Append($Q, $I)); Repeat($I % 3, $I); CHOOSE $v \in $S \cup {2} : $($B$) \/ $v = 2",
    errors: r"2 \div (2 - x); 1 % y; Head(<<>>); CHOOSE $v \in s : $v > 0; x + {}",
};

const SET: Grammar = Grammar {
    leaves: "{}; {0, 1}; 0..2; s; {x}; r.b",
    compounds: r"$S \cup $S; $S \cap $S; $S \ $S; {$I, $I}; ($I % 3)..($I % 4); UNION {$S, $S}; DOMAIN $Q; DOMAIN $F;
        {$v \in $S : $($B$)}; {$($I$) : $v \in $S}; $R.b; UNION {$($S$) : $v \in $S}",
    errors: "DOMAIN x; UNION {x}; x..{}",
};

const SEQUENCE: Grammar = Grammar {
    leaves: "<<>>; <<x>>; <<1, y>>",
    compounds: r"<<$I, $I>>; Append($Q, $I); $Q \o $Q; Tail(Append($Q, $I)); SelectSeq($Q, LAMBDA $v : $($B$));
        [$v \in 1..2 |-> $($I$)]; SubSeq(Append($Q, $I), 1, $I % 2)",
    errors: "Tail(<<>>); SubSeq(<<1>>, 1, x)",
};

const FUNCTION: Grammar = Grammar {
    leaves: r"[$v \in 0..2 |-> $v]; [$v \in 0..2 |-> x]",
    compounds: r"[$v \in 0..2 |-> $($I$)]; [$F EXCEPT ![$I % 3] = $I]; [$F EXCEPT ![1] = @ + $I]; (1 :> $I) @@ $F",
    errors: r"[$v \in 0..2 |-> 2 \div $v]; [$v \in 0..2 |-> <<1, 2, 0>>[$v + x + 1]]",
};

const RECORD: Grammar = Grammar {
    leaves: "r; [a |-> x, b |-> s]",
    compounds: "[a |-> $I, b |-> $S]; [$R EXCEPT !.a = $I]; [$R EXCEPT !.b = $S]",
    errors: "[a |-> r.typo, b |-> s]",
};

/// The templates that exist for each type, which `$T` stands for.
const GENERIC_COMPOUNDS: &str = r"IF $B THEN $T ELSE $T; CASE $B -> $T [] OTHER -> $T; LET $v == $I IN $($T$);
    First($T, $I); Pick($B, $T, $T); <<$T, $I>>[1]; [a |-> $T, b |-> $I].a; Apply(LAMBDA $v : $($T$), $I)";
const GENERIC_ERRORS: &str = "r.typo; <<$T, $T>>[x + 1]; CASE y < 2 -> $T";

/// A generator of the expressions of one specification.
pub(super) struct Expressions {
    random: Rng,
    /// The index of the subexpression that becomes an error.
    planted: Option<u32>,
    /// The number of subexpressions so far.
    pub(super) count: u32,
    scope: Vec<String>,
}

impl Expressions {
    pub(super) fn new(seed: u64, planted: Option<u32>) -> Self {
        Self {
            random: Rng::with_seed(seed),
            planted,
            count: 0,
            scope: Vec::new(),
        }
    }

    /// Fills the holes of `template` with expressions that are nested at most `depth` levels deep.
    pub(super) fn fill(&mut self, template: &str, depth: u32) -> String {
        let name = format!("v{}", self.count);
        let mut pieces = template.split('$');
        let mut text = pieces.next().unwrap_or_default().to_owned();

        for piece in pieces {
            let (hole, rest) = piece.split_at(1);
            match hole {
                "v" => text += &name,
                "(" => self.scope.push(name.clone()),
                ")" => drop(self.scope.pop()),
                _ => text += &self.expression(hole, depth),
            }
            text += rest;
        }
        text
    }

    fn expression(&mut self, hole: &str, depth: u32) -> String {
        let grammar = match hole {
            "B" => BOOLEAN,
            "I" => INTEGER,
            "S" => SET,
            "Q" => SEQUENCE,
            "F" => FUNCTION,
            "R" => RECORD,
            _ => unreachable!("a template has the unknown hole ${hole}"),
        };
        let is_planted = self.planted == Some(self.count);
        self.count += 1;

        let is_leaf = depth == 0 || self.random.u8(..6) == 0;
        let is_generic = self.random.u8(..4) == 0;
        let bound = self
            .random
            .choice(&self.scope)
            .filter(|_| hole == "I" && self.random.bool());
        let templates = match (is_planted, is_leaf) {
            (true, _) if self.random.bool() => GENERIC_ERRORS,
            (true, _) => grammar.errors,
            (false, true) => bound.map_or(grammar.leaves, String::as_str),
            (false, false) if is_generic => GENERIC_COMPOUNDS,
            (false, false) => grammar.compounds,
        };

        let templates: Vec<_> = templates.split(';').map(str::trim).collect();
        let template =
            templates[self.random.usize(..templates.len())].replace("$T", &format!("${hole}"));
        let text = self.fill(&template, depth.saturating_sub(1));
        match (is_planted, text.chars().all(char::is_alphanumeric)) {
            (true, _) => format!("((* planted *) {text})"),
            (false, true) => text,
            (false, false) => format!("({text})"),
        }
    }
}
