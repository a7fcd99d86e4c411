//! The fallback for long critical sections: encodes a list of steps as a single choice from a set of outcomes.
//!
//! `pcal.trans` limits how deeply statements nest, and staging nests each step inside the `with` bindings that it uses.
//! A list of steps that would exceed the limit is folded instead. A record holds the values that the steps assign or
//! choose. Each step maps a set of such records to the next set, and the section continues with one element of the last
//! set:
//!
//! ```text
//! if (c) { x := x + 1 };  either { x := 0 } or { await x > 1 };  …
//! ⇒ with (now2 \in {LET
//!       now == {IF c THEN [s EXCEPT !.x1 = s.x1 + 1] ELSE s : s \in {[x1 |-> x]}}
//!       IN UNION {{[s EXCEPT !.x1 = 0]} \cup (IF s.x1 > 1 THEN {s} ELSE {}) : s \in now}};
//!       …; now9 \in …) { x := now9.x1 }
//! ```
//!
//! The size of the text and the time taken are linear in the number of steps, and paths with equal results collapse
//! into one record. Folding differs from the normal translation in one respect: a value that the list binds and the
//! section's terminator mentions is evaluated even on paths that do not use it.

use std::cell::Cell;
use std::collections::{HashMap, HashSet};

use super::expr::ExprText;
use super::layout::{BindingKind, PrintedBinding, BREAK};
use super::lookahead::{assigned_variables, SectionRemainder};
use super::stage::{Stager, StagingEnv};
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, Step};
use crate::ir::resolved::{BoundId, Expr, ExprKind, VariableId};

/// The fields of the outcome record, the TLA+ record that holds the result of running a list of steps.
///
/// Each variable that the steps assign has a field. A name that the steps bind has a field only if the block's
/// terminator (the control transfer after the steps) uses it.
struct OutcomeFields {
    variables: Vec<(VariableId, OutcomeField)>,
    bounds: Vec<(BoundId, OutcomeField)>,
    /// A counter that gives each assignment its own tag. The tag is the `n` in the pair `<<n, value>>` that a
    /// [`FieldEncoding::Tagged`] field stores.
    tag_count: Cell<usize>,
}

impl OutcomeFields {
    /// Returns the field of the outcome record that holds the value of `bound`. A bound name has a field only if the
    /// control transfer at the end of the block uses it, so the result is `None` for other names.
    fn for_bound(&self, bound: BoundId) -> Option<&OutcomeField> {
        self.bounds.iter().find(|(b, _)| *b == bound).map(|(_, field)| field)
    }

    /// Returns the TLA+ text to store in `field` when it is assigned `value`. Depending on the field's encoding, this
    /// is `value` itself or a pair `<<tag, value>>`.
    fn encode(&self, field: &OutcomeField, value: &str) -> String {
        match field.encoding {
            FieldEncoding::Plain => value.to_owned(),
            FieldEncoding::Optional => format!("<<1, {value}>>"),
            FieldEncoding::Tagged => {
                self.tag_count.set(self.tag_count.get() + 1);
                format!("<<{}, {value}>>", self.tag_count.get())
            }
        }
    }
}

/// A field of the TLA+ record that describes one possible outcome of a list of statements. The field holds a value that
/// the statements assign or choose.
struct OutcomeField {
    name: ExprText,
    encoding: FieldEncoding,
}

/// The way in which a value is stored in an outcome record. An outcome record describes one possible result of running
/// a list of statements, and has a field for each value that they assign or choose.
///
/// The translation puts these records into a set, so TLC compares them, and it fails on values of different types.
/// Storing a value as `<<tag, value>>` prevents this, because TLC then compares two values only if their tags are
/// equal.
#[derive(Clone, Copy, PartialEq)]
enum FieldEncoding {
    /// The record field holds the value directly, not wrapped in a `<<tag, value>>` pair.
    Plain,
    /// An optional value: `<<0, 0>>` until the field is set, and `<<1, value>>` afterwards.
    Optional,
    /// The encoding for a variable that holds values of different types: `<<n, value>>`. Each assignment has its own
    /// tag `n`, so TLC never compares values that come from different assignments.
    Tagged,
}

impl OutcomeField {
    /// Returns the text to put after `record.` to read this field's value. It is the field's name, followed by `[2]` if
    /// the field stores a pair `<<tag, value>>`.
    fn value_path(&self) -> String {
        format!("{}{}", self.name.text, if self.encoding == FieldEncoding::Plain { "" } else { "[2]" })
    }
}

/// A run of consecutive steps that are translated together. Usually this is a single step. If a step binds a name that
/// has no field in the outcome record, its unit extends to the last step that uses the name.
type Unit<'s> = &'s [Step];

/// The number of units (runs of steps) per chunk. Folding splits a long critical section into chunks, and prints each
/// chunk as one nested expression.
///
/// The chunks are made larger only if there would otherwise be more than [`MAX_CHUNKS`] of them.
const CHUNK_SIZE: usize = 10;

/// The maximum number of pieces (chunks) into which a long critical section is split when it is translated to a set of
/// outcomes. Each chunk becomes one `with` binding and adds a level of nesting, which `pcal.trans` limits.
const MAX_CHUNKS: usize = 20;

impl Stager<'_> {
    /// Translates the steps of `block` into `with` bindings, and returns the bindings outermost first.
    ///
    /// The bindings compute the set of possible outcomes of the steps, each as a record. The last binding chooses one
    /// record from that set.
    ///
    /// Also updates `env`, so that later code reads from the chosen record. This affects each variable that the steps
    /// assign, and each bound name that the block's terminator uses.
    pub(super) fn fold(&mut self, block: &Block, env: &mut StagingEnv) -> Vec<PrintedBinding> {
        let variables: Vec<_> = assigned_variables(&[&block.steps]).into_iter().map(|v| (v, self.field(v))).collect();
        self.lowered.is_folded.set(true);
        let mut at_end = HashSet::new();
        let end = Block { steps: Vec::new(), end: block.end.clone() };
        end.each_expr(&mut |e| at_end.extend(mentioned_bounds(e)));
        let bounds = block.steps.iter().filter_map(|step| match step {
            Step::Let { bound, .. } | Step::Pick { bound, .. } => at_end.contains(bound).then_some(*bound),
            _ => None,
        });
        let bounds = bounds.map(|b| {
            let name = self.fresh(&self.lowered.model.bound(b).name.clone());
            (b, OutcomeField { name, encoding: FieldEncoding::Optional })
        });
        let fields = OutcomeFields { variables, bounds: bounds.collect(), tag_count: Cell::default() };
        let mut start: Vec<String> = Vec::new();
        for (v, field) in &fields.variables {
            let value = match field.encoding {
                FieldEncoding::Plain => self.printer(env).variable_name(*v).to_string(),
                FieldEncoding::Optional => "<<0, 0>>".to_owned(),
                FieldEncoding::Tagged => format!("<<0, {}>>", self.printer(env).variable_name(*v)),
            };
            start.push(format!("{} |-> {value}", field.name.text));
        }
        start.extend(fields.bounds.iter().map(|(_, field)| format!("{} |-> <<0, 0>>", field.name.text)));
        // TLA+ has no empty record literal, so a list that assigns and chooses nothing gets a dummy field.
        if start.is_empty() {
            start.push("none |-> 0".to_owned());
        }
        let units = units(&block.steps, &fields);
        let size = CHUNK_SIZE.max(units.len().div_ceil(MAX_CHUNKS));
        let mut bindings = Vec::new();
        let mut now = format!("{{[{}]}}", start.join(", "));
        let chunks: Vec<_> = units.chunks(size).collect();
        for (n, chunk) in chunks.iter().enumerate() {
            let set = self.fold_units(chunk, &fields, env, &FoldInput::Many(now));
            let last = n + 1 == chunks.len();
            let name = self.fresh("now").text.to_string();
            let (kind, value) =
                if last { (BindingKind::Choice, set) } else { (BindingKind::Strict, format!("{{{set}}}")) };
            bindings.push(PrintedBinding { name: name.clone(), kind, value, origin: None });
            now = name;
        }
        self.map_to_fields(&fields, env, &now);
        for (v, _) in &fields.variables {
            let text = env.names.variables.get(v).copied().unwrap_or_default();
            self.set_pending(env, *v, ExprText::atom(text));
        }
        bindings
    }

    /// Chooses the name and encoding of the record field that holds the new value of `variable`. The record describes
    /// one possible outcome of a list of statements.
    fn field(&mut self, variable: VariableId) -> OutcomeField {
        let name = self.stem(variable);
        let encoding = if self.lowered.read_temporaries.contains(&variable) {
            FieldEncoding::Optional
        } else if self.lowered.incomparable.contains(&self.lowered.model.variable(variable).span) {
            FieldEncoding::Tagged
        } else {
            FieldEncoding::Plain
        };
        OutcomeField { name: self.fresh(&name), encoding }
    }

    /// Makes the following code read its variables from the TLA+ record named `record`. For each variable and bound
    /// name in `fields`, `env` is updated to print a field access, such as `s.x1` for `x`.
    fn map_to_fields(&self, fields: &OutcomeFields, env: &mut StagingEnv, record: &str) {
        for (v, field) in &fields.variables {
            env.names.variables.insert(*v, Symbol::from(format!("{record}.{}", field.value_path())));
        }
        for (b, field) in &fields.bounds {
            env.names.bounds.insert(*b, ExprText::atom(format!("{record}.{}", field.value_path())));
        }
    }

    fn fold_list(&mut self, steps: &[Step], fields: &OutcomeFields, env: &StagingEnv, from: &FoldInput) -> String {
        self.fold_units(&units(steps, fields), fields, env, from)
    }

    /// Returns a TLA+ expression for the set of all outcomes of running `units`, which are groups of steps, in order.
    /// An outcome is a record of variable values. `from` holds the outcomes of the preceding steps.
    fn fold_units(&mut self, units: &[Unit<'_>], fields: &OutcomeFields, env: &StagingEnv, from: &FoldInput) -> String {
        let mut definitions: Vec<String> = Vec::new();
        let mut now = from.clone();
        for (n, unit) in units.iter().enumerate() {
            let mut env = env.clone();
            let (record, over) = match &now {
                FoldInput::One(record) => (*record, None),
                FoldInput::Many(set) => (self.fresh("s").to_symbol(), Some(set.clone())),
            };
            self.map_to_fields(fields, &mut env, &record);
            let outcome = self.fold_unit(unit, fields, &env, &record);
            let set = match (over, outcome) {
                (None, outcome) => outcome.into_set(),
                (Some(set), FoldOutput::One(one)) => format!("{{{one} : {record} \\in {set}}}"),
                (Some(set), FoldOutput::Set(some)) => format!("UNION {{{some} : {record} \\in {set}}}"),
            };
            if n + 1 < units.len() {
                let name = self.fresh("now").text.to_string();
                definitions.push(format!("{name} == {set}"));
                now = FoldInput::Many(name);
            } else if definitions.is_empty() {
                return set;
            } else {
                let lines: Vec<_> = definitions.iter().map(|d| format!("{BREAK}{d}")).collect();
                return format!("LET{}{BREAK}IN {set}", lines.concat());
            }
        }
        match now {
            FoldInput::One(record) => format!("{{{record}}}"),
            FoldInput::Many(set) => set,
        }
    }

    /// Returns a TLA+ expression for the outcomes of `unit`, a group of consecutive steps. An outcome is a record of
    /// variable values. `record` names the record that holds the values before the steps.
    fn fold_unit(&mut self, unit: Unit<'_>, fields: &OutcomeFields, env: &StagingEnv, record: &Symbol) -> FoldOutput {
        match unit {
            [Step::Let { bound, value, author }, rest @ ..] if fields.for_bound(*bound).is_none() => {
                let mut env = env.clone();
                let later = SectionRemainder { steps: rest, end: None, outer: None };
                if self.try_inline(&mut env, *bound, value, *author, &later) {
                    return self.fold_branch(rest, fields, &env, record);
                }
                let value = self.print(&env, value);
                let name = self.bind(&mut env, *bound);
                let rest = self.fold_list(rest, fields, &env, &FoldInput::One(*record));
                FoldOutput::Set(format!("LET {} == {value} IN {rest}", name.text))
            }
            [Step::Pick { bound, set }, rest @ ..] if fields.for_bound(*bound).is_none() => {
                let mut env = env.clone();
                let set = self.printer(&env).text(set).as_operand(6);
                let name = self.bind(&mut env, *bound);
                let rest = self.fold_list(rest, fields, &env, &FoldInput::One(*record));
                FoldOutput::Set(format!("UNION {{{rest} : {} \\in {set}}}", name.text))
            }
            [step] => self.fold_step(step, fields, env, record),
            _ => FoldOutput::One(record.to_string()),
        }
    }

    /// Returns a TLA+ expression for the possible variable values after `list`, one branch of an `if` or `either`.
    /// `record` names the TLA+ record that holds the values before the branch.
    fn fold_branch(&mut self, list: &[Step], fields: &OutcomeFields, env: &StagingEnv, record: &Symbol) -> FoldOutput {
        match units(list, fields)[..] {
            [] => FoldOutput::One(record.to_string()),
            [one] => self.fold_unit(one, fields, env, record),
            _ => FoldOutput::Set(self.fold_list(list, fields, env, &FoldInput::One(*record))),
        }
    }

    /// Returns a TLA+ expression for the possible variable values after `step`. `record` names the TLA+ record that
    /// holds the values before the step.
    fn fold_step(&mut self, step: &Step, fields: &OutcomeFields, env: &StagingEnv, record: &Symbol) -> FoldOutput {
        let here = FoldInput::One(*record);
        match step {
            Step::Assign { variable, path, value, .. } => {
                let field = fields.variables.iter().find(|(v, _)| v == variable).map(|(_, field)| field);
                let p = self.printer(env);
                FoldOutput::One(match field {
                    Some(field) if path.is_empty() => {
                        format!("[{record} EXCEPT !.{} = {}]", field.name.text, fields.encode(field, &p.print(value)))
                    }
                    Some(field) if field.encoding == FieldEncoding::Tagged => {
                        let new =
                            format!("[{record}.{} EXCEPT !{} = {}]", field.value_path(), p.path(path), p.print(value));
                        format!("[{record} EXCEPT !.{} = {}]", field.name.text, fields.encode(field, &new))
                    }
                    Some(field) => {
                        format!("[{record} EXCEPT !.{}{} = {}]", field.value_path(), p.path(path), p.print(value))
                    }
                    None => record.to_string(),
                })
            }
            Step::Let { bound, value, .. } => FoldOutput::One(match fields.for_bound(*bound) {
                Some(field) => {
                    let value = fields.encode(field, &self.print(env, value));
                    format!("[{record} EXCEPT !.{} = {value}]", field.name.text)
                }
                None => record.to_string(),
            }),
            Step::Pick { bound, set } => {
                let set = self.printer(env).text(set).as_operand(6);
                let element = self.fresh("e").text;
                FoldOutput::Set(match fields.for_bound(*bound) {
                    Some(field) => {
                        let value = fields.encode(field, &element);
                        format!("{{[{record} EXCEPT !.{} = {value}] : {element} \\in {set}}}", field.name.text)
                    }
                    None => format!("{{{record} : {element} \\in {set}}}"),
                })
            }
            Step::Await(e) => FoldOutput::Set(format!("IF {} THEN {{{record}}} ELSE {{}}", self.print(env, e))),
            Step::Assert(e) => {
                let test = format!("Assert({}, \"an assertion of the model fails\")", self.print(env, e));
                FoldOutput::Set(format!("IF {test} THEN {{{record}}} ELSE {{}}"))
            }
            Step::Print(e) => FoldOutput::Set(format!("IF PrintT({}) THEN {{{record}}} ELSE {{}}", self.print(env, e))),
            Step::If(c, a, b) => {
                let c = self.print(env, c);
                match (self.fold_branch(a, fields, env, record), self.fold_branch(b, fields, env, record)) {
                    (FoldOutput::One(a), FoldOutput::One(b)) => FoldOutput::One(format!("IF {c} THEN {a} ELSE {b}")),
                    (a, b) => FoldOutput::Set(format!("IF {c} THEN {} ELSE {}", a.into_set(), b.into_set())),
                }
            }
            Step::Either(arms) => {
                let arms: Vec<_> =
                    arms.iter().map(|a| format!("({})", self.fold_list(a, fields, env, &here))).collect();
                FoldOutput::Set(arms.join(" \\cup "))
            }
            // Lowering has eliminated these steps.
            Step::Read { .. } | Step::Write { .. } | Step::AssignMapped { .. } | Step::Yield(_) => {
                FoldOutput::One(record.to_string())
            }
        }
    }
}

/// Splits a list of steps into units, which are runs of steps that can be folded separately.
///
/// A unit can pass a value to later units only through a field of the outcome record. Some bound names have no such
/// field. The step that binds such a name must therefore share a unit with all steps that use it.
fn units<'s>(steps: &'s [Step], fields: &OutcomeFields) -> Vec<Unit<'s>> {
    let mut last_use: HashMap<BoundId, usize> = HashMap::new();
    for (n, step) in steps.iter().enumerate() {
        step.each(&mut |s| s.each_expr(&mut |e| last_use.extend(mentioned_bounds(e).into_iter().map(|b| (b, n)))));
    }
    let mut units = Vec::new();
    let mut at = 0;
    while at < steps.len() {
        let mut end = at + 1;
        let mut n = at;
        while n < end {
            if let Step::Let { bound, .. } | Step::Pick { bound, .. } = &steps[n] {
                // A binding inside the unit extends the unit to the last use of its own name.
                let last = last_use.get(bound).filter(|_| fields.for_bound(*bound).is_none());
                end = last.map_or(end, |last| end.max(last + 1));
            }
            n += 1;
        }
        units.push(&steps[at..end]);
        at = end;
    }
    units
}

/// Returns the bound names that an expression mentions.
fn mentioned_bounds(e: &Expr) -> Vec<BoundId> {
    let mut found = Vec::new();
    e.any(&mut |e| {
        if let ExprKind::Bound(b) | ExprKind::CallBound(b, _) = e.kind {
            found.push(b);
        }
        false
    });
    found
}

/// The possible variable values before a list of steps, as TLA+ text: either the name of one record of values, or a set
/// of such records.
#[derive(Clone)]
enum FoldInput {
    One(Symbol),
    Many(String),
}

/// The possible variable values after a step, as TLA+ text: either one record of values, or a set of such records. A
/// step that can block or choose needs a set.
enum FoldOutput {
    One(String),
    Set(String),
}

impl FoldOutput {
    fn into_set(self) -> String {
        match self {
            FoldOutput::One(one) => format!("{{{one}}}"),
            FoldOutput::Set(set) => set,
        }
    }
}
