//! The variants that release 0.1.4 numbers keep their names and their serde form, and have stable names too.
//!
//! Warnings are errors here. So the test compiles only if the generated code and the stable names cause none, and if
//! each function with `expect` gets its warning.
#![deny(warnings, deprecated)]

use mpcal_runtime::value::Data;

use crate::model::{Order, SetOfIntOrNullOrNull as List, Sign, Verb};

mod model {
    mpcal_runtime::include_model!("symbols");
}

#[test]
fn stable_names_work_in_expressions_and_exhaustive_patterns() {
    let text = |sign: Sign| match sign {
        Sign::Sym_Plus => "+",
        Sign::Sym_Minus => "-",
        Sign::Sym_Less_Equals => "<=",
    };
    for sign in [Sign::Sym_Plus, Sign::Sym_Minus, Sign::Sym_Less_Equals] {
        assert_eq!(sign.to_string(), format!("{:?}", text(sign)));
    }

    let verbs = [Verb::Str_PUT, Verb::Get, Verb::Str_put].map(|verb| verb.to_string());
    assert_eq!(verbs, [r#""PUT""#, r#""get""#, r#""put""#]);

    let length = |list: List| match list {
        List::Model_NULL | List::Model_Null => 0,
        List::Some(items) => items.len(),
    };
    assert_eq!(length(List::Model_Null), 0);
    assert_eq!(List::Model_Null.to_value().to_string(), "Null");
}

#[test]
#[expect(deprecated)]
fn released_names_can_be_imported_and_matched() {
    use crate::model::Sign::{Empty, Empty2, Empty3};

    // Unlike a constant, a variant also matches through a reference.
    let next = |sign: &Sign| match sign {
        Empty => Empty2,
        Empty2 | Empty3 => Empty,
    };
    assert_eq!(next(&Sign::Sym_Plus), Sign::Sym_Minus);
    assert_eq!(next(&Sign::Sym_Less_Equals), Sign::Sym_Plus);
}

#[test]
#[expect(deprecated)]
fn the_first_of_two_colliding_names_warns_too() {
    assert_eq!(Verb::Put, Verb::Str_PUT);
}

#[test]
#[expect(deprecated)]
fn a_numbered_variant_of_a_record_type_warns() {
    let order = Order::Empty2 { right: 2 };
    let json = serde_json::to_string(&order).unwrap();
    assert_eq!(json, r#"{"Empty2":{"right":2}}"#);
}

#[test]
fn the_serde_form_has_the_released_names() {
    let values = (Sign::Sym_Minus, Verb::Str_put, List::Model_Null);
    let json = serde_json::to_string(&values).unwrap();
    assert_eq!(json, r#"["Empty2","Put2","Null2"]"#);
    assert_eq!(serde_json::from_str(&json).ok(), Some(values));
}
