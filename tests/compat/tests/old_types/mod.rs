//! The types with which releases 0.1.0 and 0.1.1 wrote their logs, which have no schemas.
//!
//! They are transcribed from the Rust that those releases generated for `stored.tla`, and from the writers. Today's
//! types of `event` and `tree` have other encodings.

use mpcal_runtime::value::Schema::{Bool, Constant, Int, Model, OneOf, Str, Tuple};
use mpcal_runtime::value::{Atom, Data, Schema, Value};
use mpcal_runtime::wal::Wal;

fn record<const N: usize>(fields: [(&str, Schema); N]) -> Schema {
    Schema::record(fields.map(|(name, field)| (name.to_owned(), field)).into())
}

fn seq(item: Schema) -> Schema {
    Schema::Seq(Box::new(item))
}

fn set(element: Schema) -> Schema {
    Schema::Set(Box::new(element))
}

fn function(key: Schema, value: Schema) -> Schema {
    Schema::Function(Box::new((key, value)))
}

fn string(text: &str) -> Schema {
    Constant(Value::Str(text.into()))
}

fn nil() -> Schema {
    Constant(Atom::new("Nil").to_value())
}

fn point() -> Schema {
    record([("x", Int), ("y", Int)])
}

/// Returns the type of the state of the archetype `Editor`.
fn editor() -> Schema {
    let pause = "Pause(finished = finished, limit = limit)";
    let announce = format!("{pause}.announce");
    let wait = format!("{pause}.wait");
    let labels = ["grow", "shrink", &announce, &wait, "Done"];
    let pc = OneOf(labels.map(string).into());

    let frame = record([
        ("pc", pc.clone()),
        ("number", Int),
        ("doubled", Int),
        ("procedure", string(pause)),
    ]);
    let unassigned = Constant(Value::DEFAULT_INIT);
    record([
        ("pc", pc),
        ("round", Int),
        ("squares", seq(Int)),
        ("previous", OneOf(vec![unassigned, point()])),
        ("stack", seq(OneOf(vec![frame]))),
    ])
}

/// Declares the types of the writer of 0.1.1.
pub fn declare_0_1_1(wal: &Wal) {
    wal.declare_type("finished", Schema::Int);

    // enum Event { Open { by: (i64,), kind: Str }, Close { code: i64, kind: Str } }
    let open = record([("by", Tuple(vec![Int])), ("kind", Str)]);
    let close = record([("code", Int), ("kind", Str)]);
    wal.declare_type("event", Schema::OneOf(vec![open, close]));

    let phase = OneOf(["busy", "done", "idle"].map(string).into());
    let account = record([("balance", Int), ("entries", seq(Int)), ("tags", set(Int))]);
    let entry = record([("phase", phase.clone()), ("term", Int)]);
    let leaf = record([("leaf", set(Int))]);
    let right = Tuple(vec![Int, Str, Model, Bool]);
    let branch = record([("left", Schema::Value), ("right", right)]);
    let summary = record([("count", Int), ("last", Int), ("square", Int)]);
    let types = [
        ("editor", editor()),
        ("flag", Bool),
        ("text", Str),
        ("phase", phase.clone()),
        ("owner", OneOf(vec![nil(), Int])),
        ("pair", Tuple(vec![Int, Bool])),
        ("point", point()),
        ("account", account),
        ("queue", seq(Int)),
        ("journal", seq(entry)),
        ("members", set(Int)),
        ("phases", set(phase)),
        ("scores", function(Int, Int)),
        ("table", function(Int, seq(point()))),
        ("mixed", OneOf(vec![Int, Tuple(vec![Int])])),
        ("tree", OneOf(vec![leaf, branch])),
        ("summary", summary),
        ("ledger", record([("entries", seq(Int)), ("sum", Int)])),
        ("dynamic", Schema::Value),
        ("grow-only", Int),
        ("up-down", Int),
        ("add-wins", Int),
        ("last-writer-set", Int),
        ("last-writer-map", Int),
        ("post", Tuple(vec![Int, Str])),
        ("agreed.sum", Int),
        ("agreed.terms", seq(Int)),
        ("copy of sum", Int),
    ];
    for (name, schema) in types {
        wal.declare_type(name, schema);
    }

    wal.declare_key_type("last-writer-map", Str);
    wal.declare_key_type("agreed", Int);
}

/// Declares the types of the writer of 0.1.0, which differ in two variables.
pub fn declare_0_1_0(wal: &Wal) {
    declare_0_1_1(wal);
    wal.declare_type("owner", OneOf(vec![Int, nil()]));
    wal.declare_type("mixed", Schema::Value);
}
