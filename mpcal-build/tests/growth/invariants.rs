//! Tests of the incremental evaluation of invariants in trace validation, against the evaluator.

use mpcal_compiler::{Compilation, Options, Source, with_stack};
use mpcal_exec::{InvariantMonitor, Obligation, Predicate, Program, State};
use mpcal_values::Value;

const MODEL: &str = r"---- MODULE m ----
EXTENDS Integers, Sequences, TLC
(* --mpcal m {
  variables receipts = {}; stock = <<>>; ledger = <<>>; void = {}; limit = 0;
  process (p = 1) { idle: skip; }
} *)
Has(f, key) == key \in DOMAIN f
Sold(id) == stock[id].sold
Inv == INVARIANT
====";

/// The invariants in which an instance reads only what belongs to its element.
const LOCAL: [&str; 7] = [
    r"\A r \in receipts : r.id \in DOMAIN stock /\ stock[r.id].sold = r.n",
    r"\A r \in receipts : Sold(r.id) = r.n /\ ledger[r.n] = r.id",
    r"\A r \in receipts : r.id \notin void",
    r"limit >= 0 => \A id \in DOMAIN stock : stock[id].sold > limit",
    r"\A k \in 1..2, i \in DOMAIN ledger : ledger[i] \in DOMAIN stock /\ k > limit",
    r"\A i \in 1..Len(ledger) : LET id == ledger[i] IN Sold(id) = i",
    r"receipts \subseteq [id : STRING, n : (limit + 1)..200]",
];

/// The invariants in which each instance reads a whole collection.
const GLOBAL: [&str; 3] = [
    r"receipts \subseteq [id : DOMAIN stock, n : Nat]",
    r"\A r \in receipts : Has(stock, r.id)",
    r"\A a, b \in receipts : a.id = b.id => a.n = b.n",
];

fn id(n: i64) -> Value {
    Value::Str(format!("item{n}").as_str().into())
}

fn receipt(id: Value, n: i64) -> Value {
    Value::record([("id", id), ("n", Value::Int(n))])
}

fn sold(n: i64) -> Value {
    Value::record([("sold", Value::Int(n))])
}

/// Returns `state` after `count` sales.
fn after_sales(mut state: State, count: i64) -> State {
    let sales = || 1..=count;
    state.globals[0] = Value::Set(sales().map(|n| receipt(id(n), n)).collect());
    state.globals[1] = Value::function(sales().map(|n| (id(n), sold(n))).collect());
    state.globals[2] = Value::Seq(sales().map(id).collect());
    state
}

/// Returns the states that differ from `state` in one variable.
fn mutations(state: &State) -> Vec<State> {
    let [
        Value::Set(receipts),
        Value::Function(stock),
        Value::Seq(ledger),
        ..,
    ] = &state.globals[..]
    else {
        panic!("the state has no sale");
    };
    let with_receipt = |receipt| Value::Set(receipts.union(&[receipt].into()));
    let with_entry = |entry: Option<Value>| {
        let mut stock = stock.clone();
        stock.remove(&id(7));
        entry.into_iter().for_each(|it| stock.insert(id(7), it));
        Value::function(stock)
    };
    let mut edited = ledger.clone();
    *edited.at_mut(7).unwrap() = id(0);

    let changes = [
        (0, with_receipt(receipt(id(0), 1))),
        (0, with_receipt(receipt(id(7), 8))),
        (1, with_entry(None)),
        (1, with_entry(Some(sold(0)))),
        (1, with_entry(Some(Value::Int(7)))),
        (1, Value::Seq([].into_iter().collect())),
        (2, Value::Seq(edited)),
        (2, Value::Seq(ledger.part(0, ledger.len() - 1))),
        (2, Value::Seq(ledger.part(1, ledger.len()))),
        (3, Value::Set([id(7)].into())),
        (3, Value::Set([id(0)].into())),
        (3, Value::Set([Value::Int(1)].into())),
        (4, Value::Int(1)),
    ];
    let apply = |(at, value): (usize, Value)| {
        let mut state = state.clone();
        state.globals[at] = value;
        state
    };
    changes.map(apply).into()
}

fn with_invariant(invariant: &str, test: impl FnOnce(&Program, &Predicate, State) + Send) {
    let options = Options {
        configuration: Some(Source::new("m.cfg", "INVARIANT Inv")),
        ..Options::default()
    };
    let source = Source::new("m.tla", MODEL.replace("INVARIANT", invariant));
    with_stack(|| {
        let program = Program::of(&Compilation::new(source, &|_| None, options)).unwrap();
        let state = program.initial().unwrap().remove(0);
        let properties = program.properties(&state.processes).unwrap();
        let Obligation::Always(predicate) = &properties[0].claim else {
            panic!("expected an invariant");
        };
        test(&program, predicate, state);
    });
}

#[test]
fn a_growing_run_never_needs_the_evaluator() {
    // The monitor pauses as soon as it evaluates more than a few instances in each state.
    for invariant in LOCAL {
        with_invariant(invariant, |program, predicate, state| {
            let mut monitor = InvariantMonitor::default();
            for count in 100..150 {
                let state = after_sales(state.clone(), count);
                let is_true = monitor.establishes(program, predicate, &state.view());
                assert!(is_true, "{invariant} after {count} sales");
            }
        });
    }
}

#[test]
fn no_change_that_breaks_an_invariant_is_missed() {
    for invariant in LOCAL.into_iter().chain(GLOBAL) {
        with_invariant(invariant, |program, predicate, state| {
            let history = [33, 35, 34].map(|count| after_sales(state.clone(), count));
            let mut broken_count = 0;

            for changed in mutations(&history[2]) {
                let mut monitor = InvariantMonitor::default();
                for state in &history {
                    assert!(monitor.establishes(program, predicate, &state.view()));
                }

                let holds = program.evaluate(predicate, &changed.view()).holds == Ok(true);
                let is_true = monitor.establishes(program, predicate, &changed.view());
                assert!(holds || !is_true, "{invariant} in {:?}", changed.globals);
                broken_count += usize::from(!holds);
            }
            assert!(broken_count > 0, "{invariant}");
        });
    }
}
