//! A generator of small random MPCal models.
//!
//! The models are finite and closed, and use many constructs that are hard to translate. Generation is deterministic:
//! the same seed gives the same model.

use std::fmt::Write;
use std::sync::LazyLock;

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

/// Returns the text of the random model for `seed`, as a module called `name`.
///
/// Models with odd seeds have a label with many statements. Models with seeds above [`LIVE`] never block.
#[must_use]
pub fn model(name: &str, seed: u64) -> String {
    model_of(name, seed, RandomSource::new(seed)).0
}

/// Generates a model like [`model`], drawing from `numbers`. Returns the model and the advanced `numbers`.
#[must_use]
pub fn model_of(name: &str, seed: u64, numbers: RandomSource) -> (String, RandomSource) {
    let live = seed > LIVE;
    let mut cx = ModelWriter {
        live,
        numbers,
        names: 0,
        bound: Vec::new(),
        macros: 0,
        place: Place::Archetype,
    };
    let long = seed % 2 == 1;
    let mut text = format!(
        "---- MODULE {name} ----\nEXTENDS Integers, Sequences, TLC\n(*\n--mpcal {name} {{\n"
    );
    text.push_str(MACROS);
    text.push_str(&cx.macros());
    text.push_str(&cx.procedure());
    let _ = write!(
        text,
        "  archetype A(ref x, ref box[_], ref link)\n  variables k = 0, m = 1{TYPED};\n  {{\n"
    );
    let labels = if long { 2 } else { 3 };
    for n in 0..labels {
        let _ = writeln!(text, "    l{n}:");
        let count = if long && n == 0 {
            9
        } else {
            1 + cx.numbers.below(3)
        };
        for _ in 0..count {
            cx.statement(if long { 1 } else { 2 }, 3, &mut text);
        }
        if n == 0 {
            // Count the passes through `l0`. This bounds the `goto l0` loop and keeps the state space finite.
            text.push_str("      k := k + 1;\n");
        } else if cx.numbers.below(3) == 0 {
            text.push_str(cx.numbers.one_of(&[
                "      if (k < 2) { goto l0; };\n",
                "      repeatIf(k < 2);\n",
            ]));
        } else if cx.numbers.below(3) == 0 {
            let _ = writeln!(text, "      call p({}, ref x);", cx.int(1));
            let _ = writeln!(text, "    after{n}:\n      m := (m + 1) % 3;");
        }
    }
    text.push_str("  }\n  variables x = 1, y = 0, box = [i \\in 1..2 |-> i], queue = <<1>>;\n");
    let via = cx.numbers.one_of(&["Plain", "Lossy", "Saturating"]);
    let link = if live {
        "Dropping"
    } else {
        cx.numbers.one_of(&["Bounded", "Dropping"])
    };
    let _ = writeln!(
        text,
        "  process (p1 \\in {{1}}) == instance A(ref x, ref box[_], ref queue)\n    mapping box[_] via {via}\n    \
         mapping queue via {link};\n  process (p2 \\in {{2}}) == instance A(ref y, ref box[_], ref queue)\n    \
         mapping queue via {link};\n}}"
    );
    text.push_str("\\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)\n");
    text.push_str("\\* BEGIN TRANSLATION\n\\* END TRANSLATION\n====\n");
    (text, cx.numbers)
}

/// The seed above which generated models never block.
pub const LIVE: u64 = 1_000_000;

/// The declarations of the archetype's non-integer variables.
const TYPED: &str =
    ", mood = \"calm\", note = [kind |-> \"num\", n |-> 0], seen = {}, f = [i \\in 0..1 |-> 0], q = <<>>,
    mix = CASE self = 1 -> 0 [] self = 2 -> [n |-> 1] [] self = 3 -> <<0, 1>> [] self = 4 -> {0} [] OTHER -> \"calm\",
    sort = IF self = 1 THEN \"int\" ELSE \"rec\"";

const MACROS: &str = "  macro bump(place, by) { place := (place + by) % 4; }
  macro repeatIf(test) { if (test) { goto l0; }; }
  macro take(message, by) { bump(m, message.n); m := (m + by) % 3; }
  mapping macro Plain { read { yield $variable; } write { yield $value; } }
  mapping macro Lossy {
    read { either { yield $variable; } or { yield 0; }; }
    write { either { yield $value; } or { skip; }; }
  }
  mapping macro Saturating {
    read { if ($variable > 1) { yield 1; } else { yield $variable; }; }
    write { if ($value > 2) { $variable := 2; } else { yield $value; }; }
  }
  mapping macro Bounded {
    read {
      await Len($variable) > 0;
      with (h = Head($variable)) { $variable := Tail($variable); yield h; };
    }
    write { await Len($variable) < 2; yield Append($variable, $value); }
  }
  mapping macro Dropping {
    read {
      if ($variable = <<>>) { yield 2; } else { yield Head($variable); };
    }
    write { if (Len($variable) < 2) { yield Append($variable, $value); } else { yield Tail($variable); }; }
  }
";

/// The operators that every place allows. None of them fails, and their results are small.
const OPERATORS: &str = r"[Int]
leaf: `0;1;2`
7x (($Int `+;*` $Int) % 3)
2x (IF $Bool THEN $Int ELSE $Int)

[Bool]
5x $^comparison
~($^comparison)
($^comparison /\ `self < 2;TRUE;self = 1`)

[comparison]
($^Int) `=;<;>;#;<=` ($_Int)";

/// The reads of the archetype's resources and variables.
const ARCHETYPE_READS: &str = r#"[Int]
2x leaf: `x;k;m;self`
2x box[`1;2;self`]
link

[Bool]
$typedTest

[typedTest]
mood = "wild"
mood \in {"calm"}
note.kind = "num"
(note.kind = "num" /\ note.n > 0)
(note.kind = "set" /\ m \in note.s)
1 \in seen
f[1] = 0
(q # <<>> /\ Head(q) = mood)
(sort = "int" /\ mix > 0)
(sort = "rec" /\ mix.n > m)
(sort = "seq" /\ mix[2] > 0 /\ Len(mix) = 2)
(sort = "set" /\ 1 \in mix)
(sort = "text" /\ mix = mood)"#;

static IN_ARCHETYPE: LazyLock<Grammar> = LazyLock::new(|| grammar(ARCHETYPE_READS));
static IN_PROCEDURE: LazyLock<Grammar> =
    LazyLock::new(|| grammar("[Int]\n2x leaf: `n;t;out;self`"));
static IN_CLOSED_MACRO: LazyLock<Grammar> =
    LazyLock::new(|| grammar("[Int]\n2x leaf: `place;u;v;self`"));

fn grammar(reads: &str) -> Grammar {
    let shape = Shape {
        early_leaf: 33,
        name_for_leaf: 33,
        ..Shape::default()
    };
    Grammar::new(&format!("{OPERATORS}\n\n{reads}"), shape)
}

struct ModelWriter {
    /// `true` if no generated statement may block.
    live: bool,
    numbers: RandomSource,
    names: usize,
    /// The names that enclosing `with` statements bind. All are integers.
    bound: Vec<String>,
    /// The number of random macros that have been defined.
    macros: usize,
    place: Place,
}

/// The kind of code being generated, which determines the names in scope.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Archetype,
    Procedure,
    /// A macro that mentions only its parameters, so that a procedure can use it too.
    ClosedMacro,
}

/// The number of random macros that mention only their parameters. One more uses the archetype's variables.
const CLOSED_MACROS: usize = 2;

impl ModelWriter {
    /// Generates the random macros. Each has a variable and two integers as parameters, and may use the earlier ones.
    fn macros(&mut self) -> String {
        let mut text = String::new();
        self.bound = vec!["u".to_owned(), "v".to_owned()];
        for n in 0..=CLOSED_MACROS {
            self.place = if n < CLOSED_MACROS {
                Place::ClosedMacro
            } else {
                Place::Archetype
            };
            let _ = writeln!(
                text,
                "  \\* Random macro {n}.\n  macro step{n}(place, u, v) {{"
            );
            self.block(1, 2, &mut text);
            text.push_str("  }\n");
            self.macros += 1;
        }
        self.bound.clear();
        text
    }

    /// Generates a call of a macro that has been defined.
    fn macro_call(&mut self) -> String {
        let count = if self.in_archetype() {
            self.macros
        } else {
            self.macros.min(CLOSED_MACROS)
        };
        let n = self.numbers.below(count);
        let targets = self.targets();
        let target = self.numbers.one_of(targets);
        let u = self.int(0);
        let v = self.int(1);
        if self.in_archetype() && self.numbers.below(4) == 0 {
            return format!(
                "if (note.kind = \"num\") {{ take(note, {v}); step0({target}, note.n, {u}); }};"
            );
        }
        format!("step{n}({target}, {u}, {v});")
    }

    fn in_archetype(&self) -> bool {
        self.place == Place::Archetype
    }

    fn procedure(&mut self) -> String {
        self.place = Place::Procedure;
        let mut text =
            "  procedure p(n, ref out)\n  variables t = 2;\n  {\n    enter:\n".to_owned();
        for _ in 0..2 {
            self.statement(1, 3, &mut text);
        }
        text.push_str("    leave:\n");
        self.statement(1, 3, &mut text);
        text.push_str("      return;\n  }\n");
        self.place = Place::Archetype;
        text
    }

    fn targets(&self) -> &'static [&'static str] {
        match self.place {
            Place::Archetype => &["x", "k", "m", "box[1]", "box[2]", "box[self]", "m"],
            Place::Procedure => &["n", "t", "out"],
            Place::ClosedMacro => &["place"],
        }
    }

    fn int(&mut self, depth: usize) -> String {
        self.expression("Int", depth)
    }

    fn condition(&mut self, depth: usize) -> String {
        self.expression("Bool", depth)
    }

    fn expression(&mut self, ty: &str, depth: usize) -> String {
        let grammar = match self.place {
            Place::Archetype => &IN_ARCHETYPE,
            Place::Procedure => &IN_PROCEDURE,
            Place::ClosedMacro => &IN_CLOSED_MACRO,
        };

        let mut generator = Generator::new(grammar, &mut self.numbers);
        for name in &self.bound {
            generator.bind(name, "Int");
        }
        generator.expression(ty, depth)
    }

    /// Generates an assignment to a non-integer variable.
    fn typed(&mut self, value: &str) -> String {
        let test = self.condition(0);
        match self.numbers.below(14) {
            0 => "mood := \"wild\";".to_owned(),
            1 => format!("mood := IF {test} THEN \"calm\" ELSE \"wild\";"),
            2 => format!("note := [kind |-> \"num\", n |-> {value}];"),
            3 => "note := [kind |-> \"set\", s |-> seen];".to_owned(),
            4 => format!("seen := IF {test} THEN seen \\cup {{({value}) % 2}} ELSE {{}};"),
            5 => format!("f[({value}) % 2] := m % 2;"),
            6 => format!("f := [f EXCEPT ![1] = (@ + {value}) % 2];"),
            7 => format!("mix := {value}; sort := \"int\";"),
            8 => format!("mix := [n |-> {value}]; sort := \"rec\";"),
            9 => format!("mix := <<m, {value}>>; sort := \"seq\";"),
            10 => "mix := mood; sort := \"text\";".to_owned(),
            11 => format!("mix := IF {test} THEN seen ELSE {{{value}}}; sort := \"set\";"),
            12 => format!(
                "if (sort = \"rec\") {{ mix.n := (mix.n + {value}) % 3; }} else if (sort = \"seq\") {{ mix[2] := {value}; }};"
            ),
            _ => "q := IF Len(q) < 1 THEN Append(q, mood) ELSE Tail(q);".to_owned(),
        }
    }

    fn fresh(&mut self) -> String {
        self.names += 1;
        format!("b{}", self.names)
    }

    fn block(&mut self, depth: usize, indent: usize, out: &mut String) {
        for _ in 0..1 + self.numbers.below(2) {
            self.statement(depth, indent, out);
        }
    }

    /// Appends a statement that contains no label and is nested at most `depth` levels deep.
    fn statement(&mut self, depth: usize, indent: usize, out: &mut String) {
        let pad = "  ".repeat(indent);
        match self.numbers.below(if depth == 0 { 5 } else { 10 }) {
            2 if self.macros > 0 => {
                let _ = writeln!(out, "{pad}{}", self.macro_call());
            }
            0..=2 => {
                let target = {
                    let all = self.targets();
                    self.numbers.one_of(all)
                };
                let value = self.int(2);
                let _ = writeln!(out, "{pad}{target} := {value};");
            }
            3 if self.in_archetype() => {
                let by = self.int(0);
                let value = self.int(1);
                let text = match self.numbers.below(8) {
                    0 => format!("bump(m, {by});"),
                    1 => format!("m := {value} || k := (k + 0) % 5;"),
                    2 | 3 => format!("link := {value};"),
                    _ => self.typed(&value),
                };
                let _ = writeln!(out, "{pad}{text}");
            }
            n @ (3 | 4) if self.live || n == 3 && self.place == Place::ClosedMacro => {
                let variable = match self.place {
                    Place::Archetype => "m",
                    Place::Procedure => "t",
                    Place::ClosedMacro => "place",
                };
                let _ = writeln!(out, "{pad}{variable} := ({variable} + 1) % 3;");
            }
            3 | 4 => {
                // Make the guard true most of the time, or the model would hardly take a step.
                let test = self.condition(1);
                let _ = writeln!(out, "{pad}await {test} \\/ self = 1;");
            }
            5 | 6 => {
                let c = self.condition(1);
                let _ = writeln!(out, "{pad}if ({c}) {{");
                self.block(depth - 1, indent + 1, out);
                if self.numbers.below(3) > 0 {
                    let _ = writeln!(out, "{pad}}} else {{");
                    self.block(depth - 1, indent + 1, out);
                }
                let _ = writeln!(out, "{pad}}};");
            }
            7 => {
                let _ = writeln!(out, "{pad}either {{");
                self.block(depth - 1, indent + 1, out);
                let _ = writeln!(out, "{pad}}} or {{");
                self.block(depth - 1, indent + 1, out);
                let _ = writeln!(out, "{pad}}};");
            }
            8 => {
                let name = self.fresh();
                let value = self.int(1);
                let _ = writeln!(out, "{pad}with ({name} = {value}) {{");
                self.bound.push(name);
                self.block(depth - 1, indent + 1, out);
                self.bound.pop();
                let _ = writeln!(out, "{pad}}};");
            }
            _ => {
                let name = self.fresh();
                let value = self.int(0);
                let _ = writeln!(out, "{pad}with ({name} \\in {{0, {value}}}) {{");
                self.bound.push(name);
                self.block(depth - 1, indent + 1, out);
                self.bound.pop();
                let _ = writeln!(out, "{pad}}};");
            }
        }
    }
}
