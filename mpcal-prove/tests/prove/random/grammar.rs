//! Random well-typed expressions.
//!
//! In a template, `$X` is an expression of the type with the letter `X`. `@X` is a new bound name of that type, which
//! only the expressions written `?X` can use.

use fastrand::Rng;

/// The operators that templates use. Most of them guard a partial operator.
pub(super) const PRELUDE: &str = r"At(f, k, other) == IF k \in DOMAIN f THEN f[k] ELSE other
Pick(S, other) == IF S = {} THEN other ELSE CHOOSE e \in S : TRUE
Top(S) == IF S = {} THEN 0 ELSE CHOOSE e \in S : \A d \in S : d <= e
Rest(s) == IF s = <<>> THEN s ELSE Tail(s)
Take(s, n) == IF n <= Len(s) THEN SubSeq(s, 1, n) ELSE s
Image(f) == {f[k] : k \in DOMAIN f}
OrElse(o, other) == IF o = Nil THEN other ELSE o";

/// A type, with the templates of its expressions.
pub(super) struct Type {
    pub(super) letter: char,
    /// A small set of values of the type.
    pub(super) domain: &'static str,
    leaves: &'static [&'static str],
    templates: &'static [&'static str],
}

pub(super) const TYPES: &[Type] = &[
    Type {
        letter: 'B',
        domain: "BOOLEAN",
        leaves: &["$I < $I", r"$N \in $P", r"$I \in $S"],
        templates: &[
            r"$B /\ $B",
            r"$B \/ $B",
            "$B => $B",
            "$B <=> $B",
            "~$B",
            "$I <= $I",
            "$I < $I",
            "$I = $I",
            "$I # $I",
            "$N = $N",
            "$O = $O",
            "$S = $S",
            "$Q = $Q",
            "$F = $F",
            "$R # $R",
            "$P # $P",
            r"$I \in $S",
            r"$N \notin $P",
            r"$R \in $M",
            r"$P \in $C",
            r"$S \subseteq $S",
            r"$P \subseteq $P",
            r"$M \subseteq $M",
            r"$Q \in Seq($S)",
            r"$F \in [$P -> Nat]",
            r"$G \in [Node -> SUBSET $P]",
            r"$R \in [a : $S]",
            r"$O \in $S \cup {Nil}",
            r"\A @I \in $S : ?B",
            r"\E @I \in $S : ?B",
            r"\A @N \in $P : ?B",
            r"\E @N \in $P : ?B",
            r"\A @R \in $M : ?B",
            r"\A @P \in $C : ?B",
            "2 * Cardinality($P) > Cardinality(Node)",
            "Cardinality($P) <= 1",
        ],
    },
    Type {
        letter: 'I',
        domain: "-1..Limit",
        leaves: &["0", "1", "2", "Limit"],
        templates: &[
            "$I + $I",
            "$I - $I",
            "$I % 2",
            r"$I \div 2",
            "Len($Q)",
            "Cardinality($P)",
            "Cardinality($S)",
            "Cardinality($M)",
            "At($F, $N, 0)",
            "At($Q, $I, 0)",
            "$F[$N]",
            "Head($Q)",
            "$R.a",
            "Top($S)",
            "Pick($S, 1)",
            "OrElse($O, $I)",
        ],
    },
    Type {
        letter: 'N',
        domain: "Node",
        leaves: &["Root"],
        templates: &["Pick($P, Root)", r#"At($R, "b", $N)"#],
    },
    Type {
        letter: 'O',
        domain: "{Nil, 0, Limit}",
        leaves: &["Nil", "$I"],
        templates: &["$I", "At($F, $N, Nil)", "At($Q, $I, Nil)"],
    },
    Type {
        letter: 'S',
        domain: "SUBSET (0..Limit)",
        leaves: &["{}", "{$I}", "0..Limit"],
        templates: &[
            "{$I, $I}",
            "$I..$I",
            r"$S \cup $S",
            r"$S \cap $S",
            r"$S \ $S",
            r"{@I \in $S : ?B}",
            r"{?I : @I \in $S}",
            r"{?I : @R \in $M}",
            "DOMAIN $Q",
            "Image($Q)",
            "Image($F)",
            r"{$O} \ {Nil}",
        ],
    },
    Type {
        letter: 'P',
        domain: "SUBSET Node",
        leaves: &["{}", "{$N}", "Node"],
        templates: &[
            r"$P \cup {$N}",
            r"$P \cup $P",
            r"$P \cap $P",
            r"$P \ $P",
            r"{@N \in $P : ?B}",
            r"{?N : @R \in $M}",
            "DOMAIN $F",
            "At($G, $N, {})",
            "UNION $C",
            "Pick($C, {})",
        ],
    },
    Type {
        letter: 'Q',
        domain: r"{<<>>, <<0>>, <<Limit, 1>>, <<0, 1, 2>>}",
        leaves: &["<<>>", "<<$I>>"],
        templates: &[
            "Append($Q, $I)",
            r"$Q \o $Q",
            "Rest($Q)",
            "Take($Q, $I)",
            "SelectSeq($Q, LAMBDA @I : ?B)",
            "[$Q EXCEPT ![$I] = $I]",
            r"[@I \in 1..$I |-> ?I]",
        ],
    },
    Type {
        letter: 'F',
        domain: "[Node -> 0..1]",
        leaves: &[r"[@N \in Node |-> ?I]", "$N :> $I"],
        templates: &[
            "[$F EXCEPT ![$N] = $I]",
            "[$F EXCEPT ![$N] = @ + 1]",
            r"[@N \in $P |-> ?I]",
            "$F @@ $F",
        ],
    },
    Type {
        letter: 'G',
        domain: "[Node -> {{}, {Root}, Node}]",
        leaves: &[r"[@N \in Node |-> ?P]"],
        templates: &["[$G EXCEPT ![$N] = $P]", r"[$G EXCEPT ![$N] = @ \cup {$N}]"],
    },
    Type {
        letter: 'R',
        domain: r"[a : 0..1] \cup [a : {Limit}, b : Node]",
        leaves: &["[a |-> $I]", "[a |-> $I, b |-> $N]"],
        templates: &[
            "[$R EXCEPT !.a = $I]",
            "[$R EXCEPT !.b = $N]",
            "$R @@ $R",
            "Pick($M, $R)",
        ],
    },
    Type {
        letter: 'M',
        domain: r"SUBSET ({[a |-> 0]} \cup [a : {1}, b : Node])",
        leaves: &["{}", "{$R}"],
        templates: &[
            r"$M \cup {$R}",
            r"$M \ {$R}",
            r"{@R \in $M : ?B}",
            "[a : $S, b : $P]",
            r"{?R : @N \in $P}",
        ],
    },
    Type {
        letter: 'C',
        domain: r"SUBSET {{}, {Root}, Node \ {Root}}",
        leaves: &["{$P}", "SUBSET Node"],
        templates: &[
            r"$C \cup {$P}",
            r"$C \ {$P}",
            r"{@P \in $C : ?B}",
            "Image($G)",
            "SUBSET $P",
        ],
    },
];

/// The state of the generation of one model.
pub(super) struct Generator {
    pub(super) rng: Rng,
    /// The visible names, each with the letter of its type.
    pub(super) scope: Vec<(String, char)>,
    name_count: usize,
}

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            rng: Rng::with_seed(seed),
            scope: Vec::new(),
            name_count: 0,
        }
    }

    /// Returns an expression that uses `name`, unless many attempts find none.
    pub(super) fn using(&mut self, name: &str, letter: char, depth: usize) -> String {
        let mut attempts = (0..200).map(|_| self.expression(letter, depth));
        let found = attempts.find(|text| text != name && text.contains(name));
        found.unwrap_or_else(|| self.expression(letter, depth))
    }

    pub(super) fn expression(&mut self, letter: char, depth: usize) -> String {
        let ty = TYPES.iter().find(|ty| ty.letter == letter).unwrap();
        if depth > 0 && self.rng.u8(..12) == 0 {
            return self.fill(&format!("IF $B THEN ${letter} ELSE ${letter}"), depth - 1);
        }
        if depth > 0 && self.rng.u8(..4) > 0 {
            let template = self.rng.choice(ty.templates).unwrap();
            return self.fill(template, depth - 1);
        }

        let names: Vec<_> = self
            .scope
            .iter()
            .filter(|(_, declared)| *declared == letter)
            .collect();
        if let Some((name, _)) = self.rng.choice(names).filter(|_| self.rng.u8(..4) > 0) {
            return name.clone();
        }
        let leaf = self.rng.choice(ty.leaves).unwrap();
        self.fill(leaf, 0)
    }

    fn fill(&mut self, template: &str, depth: usize) -> String {
        self.name_count += 1;
        let name = format!("k{}", self.name_count);
        let bound = template.chars().skip_while(|c| *c != '@').nth(1);

        let mut text = String::new();
        let mut rest = template.chars().peekable();
        while let Some(next) = rest.next() {
            match (
                next,
                rest.next_if(|c| "$?@".contains(next) && c.is_ascii_uppercase()),
            ) {
                ('$', Some(letter)) => text += &self.expression(letter, depth),
                ('?', Some(letter)) => {
                    self.scope.push((name.clone(), bound.unwrap()));
                    text += &self.expression(letter, depth);
                    self.scope.pop();
                }
                (_, Some(_)) => text += &name,
                (_, None) => text.push(next),
            }
        }
        format!("({text})")
    }
}
