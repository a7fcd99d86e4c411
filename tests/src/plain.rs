//! A generator of random plain PlusCal algorithms, for differential testing against `pcal.trans`.
//!
//! Generation is deterministic: the same seed gives the same algorithm. The algorithms are finite and closed, and use
//! many constructs that translators get wrong: overlapping targets of `||`, default values of procedure parameters, a
//! name declared several times, nested loops, jumps, tail calls, macros, bulleted lists in `define`, and labels that
//! the translator must insert. They obey the translator's rule that a step assigns each variable at most once.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::sync::LazyLock;

use mpcal_test_support::{Generator, Grammar, RandomSource, Shape};

/// A generated plain PlusCal algorithm.
#[derive(Clone, Debug)]
pub struct Plain {
    /// `true` if the whole algorithm is declared `fair`.
    pub fair: bool,
    /// The algorithm's name and body: `Name { … }`.
    pub text: String,
}

impl Plain {
    /// Generates the algorithm for `seed`. If `live` is `true`, the algorithm never blocks and never fails.
    #[must_use]
    pub fn new(name: &str, seed: u64, live: bool) -> Self {
        Self::of(name, RandomSource::new(seed), live).0
    }

    /// Generates an algorithm like [`new`](Self::new), drawing from `numbers`. Returns it and the advanced `numbers`.
    #[must_use]
    pub fn of(name: &str, numbers: RandomSource, live: bool) -> (Self, RandomSource) {
        let mut cx = AlgorithmWriter::new(numbers, live);
        let fair = cx.numbers.below(6) == 0;
        (
            Self {
                fair,
                text: cx.algorithm(name),
            },
            cx.numbers,
        )
    }

    /// Returns a module that contains the algorithm as an `--algorithm` block, for `pcal.trans`.
    #[must_use]
    pub fn as_algorithm(&self, name: &str) -> String {
        let header = if self.fair {
            "--fair algorithm"
        } else {
            "--algorithm"
        };
        module(name, &format!("{header} {}\n*)\n", self.text))
    }

    /// Returns a module that contains the algorithm as an `--mpcal` block, for this compiler.
    #[must_use]
    pub fn as_block(&self, name: &str) -> String {
        let header = if self.fair { "--mpcal fair" } else { "--mpcal" };
        module(
            name,
            &format!(
                "{header} {}\n\\* BEGIN PLUSCAL TRANSLATION\n\\* END PLUSCAL TRANSLATION\n*)\n",
                self.text
            ),
        )
    }
}

fn module(name: &str, comment: &str) -> String {
    format!(
        "---- MODULE {name} ----\nEXTENDS Integers, Sequences, FiniteSets, TLC\n(*\n{comment}\\* BEGIN TRANSLATION\n\\* END \
         TRANSLATION\n====\n"
    )
}

/// The declarations of the global variables, with their initial values.
const GLOBALS: &str = "x = 0, y \\in {0, 1}, f = [i \\in 1..2 |-> i], m = [i \\in 1..2 |-> [a |-> 0, b |-> i]],\n    \
                       r = [a |-> 0, b |-> <<1, 2>>], q = <<>>, s = {}, g = [i \\in 0..1 |-> [h \\in 0..1 |-> 0]]";

const DEFINITIONS: &str = "  define {
    Bounded ==
      /\\ x < 7
      /\\ y # 9 => \\/ x = y
                  \\/ x # y
    Square(z) == (z * z) % 3
      Sum == IF /\\ x = 1
                /\\ y = 1
             THEN 2
             ELSE (x + y) % 3
  }
";

const MACROS: &str = "  macro bump(place, by) { place := (place + by) % 3; }
  macro swap(one, two) { one := two || two := one; }
  macro either_way(place, a, b) {
    either { place := a; } or { place := b; };
  }
  macro guarded(test, place, value) {
    if (test) { place := value; } else { skip; };
  }
";

/// The allowed operators. None of them fails, and their results are small.
const OPERATORS: &str = r"[Int]
leaf: `0;1;2`
2x leaf: `x;y`
leaf: `f[1];f[2];m[1].a;m[2].b;r.a;r.b[2];g[0][1]`
Sum
Square($Int)
(IF $_Bool THEN $Int ELSE $Int)
(LET #z == $_Int IN (#z + #z) % 3)
(CASE x = 0 -> 1 [] x = 1 -> 0 [] OTHER -> 2)
(($Int + $Int) % 3)

[Bool]
1 \in s
Bounded
\E #z \in {0, 1} : #z = $_Int
q # <<>> /\ Head(q) = $_Int
~($^Int = $_Int)
m[1] = m[2] \/ $^Int > 0
2x $^Int `<;=;>;#;<=` $_Int";

static GRAMMAR: LazyLock<Grammar> = LazyLock::new(|| {
    let shape = Shape {
        early_leaf: 45,
        name_for_leaf: 30,
        ..Shape::default()
    };
    Grammar::new(OPERATORS, shape)
});

/// The kind of body that is being generated.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BodyKind {
    Process,
    Procedure,
}

struct AlgorithmWriter {
    numbers: RandomSource,
    live: bool,
    /// `true` if labels are explicit, `false` if the translator must insert them.
    labelled: bool,
    owner: BodyKind,
    /// The integer variables of the current process or procedure.
    locals: Vec<&'static str>,
    /// The number of procedures that the current body may call. A procedure may call those declared before it.
    callable: usize,
    labels: usize,
    bounds: usize,
    /// The names that enclosing `with` statements bind.
    bound: Vec<String>,
    /// The variables that the current step has assigned.
    assigned: BTreeSet<String>,
    /// The variables that were assigned when the enclosing branch with labels began.
    assigned_before_branch: BTreeSet<String>,
    /// The current loop nesting depth.
    loops: usize,
    /// The number of `goto` statements that the current body may still contain.
    jumps: usize,
}

/// The loop counters, outermost first.
const COUNTERS: [&str; 2] = ["k", "j"];

impl AlgorithmWriter {
    fn new(mut numbers: RandomSource, live: bool) -> Self {
        for _ in 0..8 {
            numbers.below(2);
        }
        Self {
            numbers,
            live,
            labelled: true,
            owner: BodyKind::Process,
            locals: Vec::new(),
            callable: 0,
            labels: 0,
            bounds: 0,
            bound: Vec::new(),
            assigned: BTreeSet::new(),
            assigned_before_branch: BTreeSet::new(),
            loops: 0,
            jumps: 0,
        }
    }

    fn algorithm(&mut self, name: &str) -> String {
        let kind = self.numbers.below(4);
        // The translator inserts labels only in an algorithm that has no labels and no processes.
        self.labelled = kind > 0 || self.numbers.below(2) == 0;
        let procedures = self.numbers.below(3);
        let mut text = format!("{name} {{\n  variables {GLOBALS};\n");
        text.push_str(DEFINITIONS);
        text.push_str(MACROS);
        for n in 0..procedures {
            self.procedure(n, kind > 0, &mut text);
        }
        self.callable = procedures;
        match kind {
            0 => {
                // A uniprocess algorithm: declare the process-local variables as globals.
                text = text.replacen(GLOBALS, &format!("{GLOBALS}, k = 0, j = 0, t = 1"), 1);
                self.body(&mut text);
            }
            1 => self.process("P", "\\in 1..2", &mut text),
            2 => self.process("P", "= 1", &mut text),
            _ => {
                self.process("P", "= 1", &mut text);
                self.process("Q", "\\in {2}", &mut text);
            }
        }
        text.push_str("}\n");
        text
    }

    fn process(&mut self, name: &str, set: &str, text: &mut String) {
        let fair = self.numbers.one_of(&["", "fair ", "fair+ "]);
        let _ = write!(
            text,
            "  {fair}process ({name} {set})\n  variables k = 0, j = 0, t = {}",
            self.numbers.below(3)
        );
        if self.numbers.below(3) == 0 {
            text.push_str(", u \\in {0, t}");
        }
        text.push_str(";\n");
        self.body(text);
    }

    /// Appends the body of a process or of a uniprocess algorithm.
    fn body(&mut self, text: &mut String) {
        self.owner = BodyKind::Process;
        self.locals = vec!["t"];
        self.jumps = 1;
        text.push_str("  {\n");
        let segments = 1 + self.numbers.below(3);
        self.segments(segments, 2, text);
        text.push_str("  }\n");
    }

    fn procedure(&mut self, n: usize, has_processes: bool, text: &mut String) {
        self.owner = BodyKind::Procedure;
        self.callable = n;
        self.jumps = 0;

        // Reuse names that other procedures and processes also declare. Without processes, `t` and `k` are global,
        // and the translator rejects the last choice of each list.
        let choice_count = if has_processes { 4 } else { 3 };
        let parameters = ["n, a", "n, a = 2", "n = 1, a = 0", "n, t = 1"];
        let parameters = self.numbers.one_of(&parameters[..choice_count]);
        let second = if parameters.contains('t') { "t" } else { "a" };
        let variables = ["", "variable w = 1;", "variable w;", "variable k = 0;"];
        let variable = self.numbers.one_of(&variables[..choice_count]);

        // Sometimes initialize the variable from a parameter that has a default value.
        let variable = if parameters.contains("a = ") && self.numbers.below(2) == 0 {
            "variable w = a + 1;"
        } else {
            variable
        };
        // A recursive procedure (`end == 0`) must not assign `n`, or the recursion might not terminate.
        let end = self.numbers.below(4);
        self.locals = if end == 0 {
            vec![second]
        } else {
            vec!["n", second]
        };
        let _ = writeln!(
            text,
            "  procedure proc{n}({parameters})\n  {variable}\n  {{"
        );
        if variable.starts_with("variable w = ") {
            self.locals.push("w");
        }
        if variable == "variable w;" {
            let label = self.label();
            let _ = writeln!(text, "    {label}w := {};", self.numbers.below(3));
            self.locals.push("w");
        }
        let segments = 1 + self.numbers.below(2);
        self.segments(segments, 2, text);
        let _ = match end {
            0 => {
                let a = self.label();
                let b = self.label();
                writeln!(
                    text,
                    "    {a}if (n > 0) {{ call proc{n}(n - 1, {second}); }};\n    {b}return;"
                )
            }
            1 if n > 0 => {
                let label = self.label();
                writeln!(text, "    {label}call proc{}(n, {second}); return;", n - 1)
            }
            _ => {
                let label = self.label();
                writeln!(text, "    {label}return;")
            }
        };
        text.push_str("  }\n");
    }

    /// Starts a new step and returns its label, which is empty if labels are left to the translator.
    fn label(&mut self) -> String {
        self.assigned.clear();
        self.labels += 1;
        if self.labelled {
            let modifier = self.numbers.one_of(&["", "", "", "", "+", "-"]);
            format!("l{}:{modifier} ", self.labels)
        } else {
            String::new()
        }
    }

    /// Appends `count` labelled segments.
    fn segments(&mut self, count: usize, depth: usize, text: &mut String) {
        for _ in 0..count {
            self.segment(depth, text);
        }
    }

    fn segment(&mut self, depth: usize, text: &mut String) {
        let pad = "  ".repeat(4 - depth);
        if depth > 0
            && self.loops < COUNTERS.len()
            && self.owner == BodyKind::Process
            && self.numbers.below(3) == 0
        {
            self.while_loop(depth, text);
            return;
        }
        let label = self.label();
        let _ = writeln!(text, "{pad}{label}skip;");
        for _ in 0..1 + self.numbers.below(3) {
            self.statement(2, text, &pad);
        }
        match self.numbers.below(8) {
            0 | 1 if self.callable > 0 && self.may_leave() => {
                let callee = self.numbers.below(self.callable);
                let a = self.int(1);
                let b = self.int(0);
                let _ = writeln!(text, "{pad}call proc{callee}({a}, {b});");
                self.after_jump(text, &pad);
            }
            2 if depth > 0 => {
                let test = self.condition(1);
                let _ = writeln!(text, "{pad}if ({test}) {{");
                self.segments_inside(depth, text);
                if self.numbers.below(2) == 0 {
                    let _ = writeln!(text, "{pad}}} else {{");
                    self.segments_inside(depth, text);
                }
                let _ = writeln!(text, "{pad}}};");
                self.after_jump(text, &pad);
            }
            3 if depth > 0 => {
                let _ = writeln!(text, "{pad}either {{");
                self.segments_inside(depth, text);
                let _ = writeln!(text, "{pad}}} or {{");
                self.statement(1, text, &pad);
                let _ = writeln!(text, "{pad}}};");
                self.after_jump(text, &pad);
            }
            4 if self.jumps > 0 && self.labelled && self.loops == 0 => {
                // Jump forward, over the next step.
                self.jumps -= 1;
                let over = self.labels + 2;
                let test = self.condition(1);
                let _ = writeln!(text, "{pad}if ({test}) {{ goto l{over}; }};");
                for _ in 0..2 {
                    let label = self.label();
                    let _ = writeln!(text, "{pad}{label}skip;");
                    self.statement(1, text, &pad);
                }
            }
            5 if self.owner == BodyKind::Procedure && self.may_leave() => {
                let test = self.condition(1);
                let _ = writeln!(text, "{pad}if ({test}) {{ return; }};");
                self.after_jump(text, &pad);
            }
            _ => {}
        }
    }

    /// Appends the body of a branch: a statement in the current step, sometimes followed by a labelled segment.
    fn segments_inside(&mut self, depth: usize, text: &mut String) {
        let pad = "  ".repeat(5 - depth);
        let before = self.assigned.clone();
        self.statement(1, text, &pad);
        if self.numbers.below(2) == 0 {
            let outer = std::mem::replace(&mut self.assigned_before_branch, before.clone());
            self.segments(1, depth - 1, text);
            self.assigned_before_branch = outer;
        }
        self.assigned = before;
    }

    /// Appends the labelled `skip` that must follow a statement that can leave the step.
    fn after_jump(&mut self, text: &mut String, pad: &str) {
        let label = self.label();
        let _ = writeln!(text, "{pad}{label}skip;");
    }

    /// Returns `true` if the current step may end with a `call` or `return`.
    ///
    /// The translator requires a label between an assignment to a procedure's variable and a `call` or `return`.
    fn may_leave(&self) -> bool {
        self.owner == BodyKind::Process || self.locals.iter().all(|v| !self.assigned.contains(*v))
    }

    fn while_loop(&mut self, depth: usize, text: &mut String) {
        let pad = "  ".repeat(4 - depth);
        let counter = COUNTERS[self.loops];
        if self.loops > 0 {
            let label = self.label();
            let _ = writeln!(text, "{pad}{label}{counter} := 0;");
        }
        let label = self.label();
        let _ = writeln!(
            text,
            "{pad}{label}while ({counter} < {}) {{",
            1 + self.numbers.below(2)
        );
        let _ = writeln!(text, "{pad}  {counter} := {counter} + 1;");
        self.assigned.insert(counter.to_owned());
        self.loops += 1;
        self.statement(2, text, &format!("{pad}  "));
        if self.numbers.below(2) == 0 {
            self.segments(1, depth - 1, text);
        }
        self.loops -= 1;
        let _ = writeln!(text, "{pad}}};");
        self.assigned.clear();
        if self.numbers.below(2) == 0 {
            self.statement(1, text, &pad);
        }
    }

    /// Appends a statement that contains no label.
    fn statement(&mut self, depth: usize, text: &mut String, pad: &str) {
        match self.numbers.below(if depth == 0 { 6 } else { 11 }) {
            0 | 1 => self.assign(1, text, pad),
            2 => self.assign(2, text, pad),
            3 => self.assign(3, text, pad),
            4 => self.call_macro(text, pad),
            5 => self.read_only_statement(text, pad),
            6 | 7 => {
                let test = self.condition(1);
                let _ = writeln!(text, "{pad}if ({test}) {{");
                let before = self.assigned.clone();
                self.inside(depth, text, pad);
                let after = std::mem::replace(&mut self.assigned, before);
                if self.numbers.below(3) > 0 {
                    let _ = writeln!(text, "{pad}}} else {{");
                    self.inside(depth, text, pad);
                }
                let _ = writeln!(text, "{pad}}};");
                self.assigned.extend(after);
            }
            8 => {
                let before = self.assigned.clone();
                let mut after = before.clone();
                for n in 0..2 + self.numbers.below(2) {
                    let _ = writeln!(text, "{pad}{} {{", if n == 0 { "either" } else { "} or" });
                    self.assigned.clone_from(&before);
                    self.inside(depth, text, pad);
                    after.append(&mut self.assigned);
                }
                let _ = writeln!(text, "{pad}}};");
                self.assigned = after;
            }
            n => {
                // The translator rejects a `with` that assigns one of these again, even after a label.
                self.assigned.extend(self.assigned_before_branch.clone());

                self.bounds += 1;
                let name = format!("b{}", self.bounds);
                let value = self.int(1);
                let _ = if n == 9 {
                    writeln!(text, "{pad}with ({name} = {value}) {{")
                } else {
                    writeln!(text, "{pad}with ({name} \\in {{0, {value}}}) {{")
                };
                self.bound.push(name);
                self.inside(depth, text, pad);
                self.bound.pop();
                let _ = writeln!(text, "{pad}}};");
            }
        }
    }

    fn inside(&mut self, depth: usize, text: &mut String, pad: &str) {
        for _ in 0..1 + self.numbers.below(2) {
            self.statement(depth - 1, text, &format!("{pad}  "));
        }
    }

    fn call_macro(&mut self, text: &mut String, pad: &str) {
        let free = |cx: &Self, v: &str| !cx.assigned.contains(v);
        let by = self.int(0);
        let line = match self.numbers.below(4) {
            0 if free(self, "x") && free(self, "y") => {
                self.assigned.extend(["x".to_owned(), "y".to_owned()]);
                "swap(x, y);".to_owned()
            }
            1 if free(self, "f") => {
                self.assigned.insert("f".to_owned());
                "swap(f[1], f[2]);".to_owned()
            }
            2 if free(self, "m") => {
                self.assigned.insert("m".to_owned());
                format!("either_way(m[1].b, {by}, m[2].a);")
            }
            3 if free(self, "f") => {
                let test = self.condition(0);
                self.assigned.insert("f".to_owned());
                format!("guarded({test}, f[1], ({by}) % 3);")
            }
            _ if free(self, "x") => {
                self.assigned.insert("x".to_owned());
                format!("bump(x, {by});")
            }
            _ => "skip;".to_owned(),
        };
        let _ = writeln!(text, "{pad}{line}");
    }

    /// Appends a statement that assigns nothing: `await`, `when`, `assert`, `print` or `skip`.
    fn read_only_statement(&mut self, text: &mut String, pad: &str) {
        let test = self.condition(1);
        let _ = match self.numbers.below(5) {
            0 if !self.live => writeln!(text, "{pad}await ({test}) \\/ y = 0;"),
            1 if !self.live => writeln!(text, "{pad}when ({test}) \\/ x = 0;"),
            2 => writeln!(text, "{pad}assert ({test}) \\/ Cardinality(s) < 9;"),
            3 => writeln!(text, "{pad}print <<x, \"at\", {test}>>;"),
            _ => writeln!(text, "{pad}skip;"),
        };
    }

    /// Appends a parallel assignment with up to `count` targets. Several targets may be parts of one variable.
    fn assign(&mut self, count: usize, text: &mut String, pad: &str) {
        let free: Vec<&str> = ["x", "y", "f", "m", "r", "q", "s", "g"]
            .into_iter()
            .chain(self.locals.iter().copied())
            .filter(|v| !self.assigned.contains(*v))
            .collect();
        if free.is_empty() {
            let _ = writeln!(text, "{pad}skip;");
            return;
        }
        let mut list = Vec::new();
        let mut whole: BTreeSet<&str> = BTreeSet::new();
        let mut last = free[self.numbers.below(free.len())];
        for _ in 0..count {
            // Often repeat the previous variable, to get overlapping targets.
            let variable = if self.numbers.below(2) == 0 {
                last
            } else {
                free[self.numbers.below(free.len())]
            };
            last = variable;
            if whole.insert(variable) || matches!(variable, "f" | "m" | "r" | "g") {
                let (target, value) = self.target(variable);
                list.push(format!("{target} := {value}"));
            }
        }
        self.assigned.extend(whole.into_iter().map(str::to_owned));
        let _ = writeln!(text, "{pad}{};", list.join(" || "));
    }

    /// Generates an assignment target within `variable`, and a value for that target.
    fn target(&mut self, variable: &str) -> (String, String) {
        let value = self.int(1);
        let index = format!("(({}) % 2)", self.int(0));
        match variable {
            "f" => match self.numbers.below(4) {
                0 => ("f[1]".to_owned(), "f[2]".to_owned()),
                1 => ("f[2]".to_owned(), "(f[1] + x) % 3".to_owned()),
                2 => (format!("f[{index} + 1]"), value),
                _ => ("f[1]".to_owned(), "(@ + 1) % 3".to_owned()),
            },
            "m" => match self.numbers.below(5) {
                0 => ("m[1].a".to_owned(), value),
                1 => ("m[1].b".to_owned(), "m[1].a".to_owned()),
                2 => (format!("m[{index} + 1].a"), value),
                3 => ("m[2]".to_owned(), "[a |-> m[1].b, b |-> y]".to_owned()),
                _ => ("m[2].b".to_owned(), "(m[2].b + m[1].a) % 3".to_owned()),
            },
            "r" => match self.numbers.below(4) {
                0 => ("r.a".to_owned(), value),
                1 => ("r.b[1]".to_owned(), "r.a".to_owned()),
                2 => ("r.b".to_owned(), "<<r.b[2], r.b[1]>>".to_owned()),
                _ => (format!("r.b[{index} + 1]"), value),
            },
            "g" => match self.numbers.below(3) {
                0 => (format!("g[0][{index}]"), value),
                1 => (format!("g[{index}][1]"), "g[1][0]".to_owned()),
                _ => ("g[1]".to_owned(), "[g[0] EXCEPT ![0] = y]".to_owned()),
            },
            "q" => (
                "q".to_owned(),
                format!("IF Len(q) < 1 THEN Append(q, {value}) ELSE Tail(q)"),
            ),
            "s" => (
                "s".to_owned(),
                format!("IF 1 \\in s THEN {{}} ELSE s \\cup {{({value}) % 2}}"),
            ),
            _ => (variable.to_owned(), format!("({value}) % 3")),
        }
    }

    fn int(&mut self, depth: usize) -> String {
        self.generator().expression("Int", depth)
    }

    fn condition(&mut self, depth: usize) -> String {
        self.generator().expression("Bool", depth)
    }

    fn generator(&mut self) -> Generator<'_> {
        let mut generator = Generator::new(&GRAMMAR, &mut self.numbers);
        let bound = self.bound.iter().map(String::as_str);
        for name in bound.chain(self.locals.iter().copied()) {
            generator.bind(name, "Int");
        }
        generator
    }
}
