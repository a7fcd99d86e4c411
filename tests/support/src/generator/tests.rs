//! Tests of the generator, on a grammar with few expressions.

use std::collections::BTreeSet;

use super::*;

fn grammar() -> Grammar {
    let text = r"
[U]
type: `Int;Bool`

[Int]
leaf: 1
error: 1 % 0
$Int `+;-` $Int

[Bool]
leaf: TRUE

[Set<T>]
leaf: {$T}";
    let shape = Shape {
        early_leaf: 30,
        name_for_leaf: 50,
        ..Shape::default()
    };
    Grammar::new(text, shape)
}

/// Asserts that `generate` has exactly the `expected` results.
#[track_caller]
fn check(generate: fn(&mut Generator<'_>) -> String, expected: &[&str]) {
    let grammar = grammar();
    let found: BTreeSet<_> = (0..100)
        .map(|seed| generate(&mut Generator::new(&grammar, &mut RandomSource::new(seed))))
        .collect();
    assert_eq!(Vec::from_iter(found), expected);
}

#[test]
fn a_variable_has_one_type_in_a_template() {
    check(
        |generator| generator.fill(r"$U \in $Set<U>", 0),
        &[r"1 \in {1}", r"TRUE \in {TRUE}"],
    );
}

#[test]
fn a_bound_name_is_visible_only_in_its_operand() {
    check(
        |generator| generator.fill("$Int{#x:Int #y:Bool}, $Int", 0),
        &["1, 1", "x1, 1"],
    );
}

#[test]
fn a_shared_operand_is_repeated() {
    check(
        |generator| generator.fill("$Int1 = $Int1", 1),
        &["1 + 1 = 1 + 1", "1 - 1 = 1 - 1", "1 = 1"],
    );
}

#[test]
fn a_definition_uses_only_its_parameters() {
    check(
        |generator| {
            generator.bind("outer", "Int");
            generator.fill("#x($Int) WHERE #x(#y) == $Int{#y:Int}", 0);
            generator.definitions().to_owned()
        },
        &["x1(y1) == 1 ", "x1(y1) == y1 "],
    );
}

#[test]
fn exactly_one_error_is_planted() {
    check(
        |generator| {
            let text = generator.fill_with_error("$Int = $Int", 3);
            text.matches("1 % 0").count().to_string()
        },
        &["1"],
    );
}

#[test]
fn replaying_repeats_an_expression_and_fewer_choices_shrink_it() {
    let grammar = grammar();
    let generate = |numbers: &mut _| Generator::new(&grammar, numbers).expression("Int", 4);

    for seed in 0..20 {
        let mut numbers = RandomSource::recording(seed);
        let text = generate(&mut numbers);
        let mut replay = RandomSource::replaying(&numbers.into_recorded());
        assert_eq!(generate(&mut replay), text);
    }
    assert_eq!(generate(&mut RandomSource::replaying(&[])), "1");
}
