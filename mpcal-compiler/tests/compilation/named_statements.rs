//! The names of assumptions and theorems, which must not change the programs of models that compiled without them.

use mpcal_compiler::{Compilation, Options, Source};

use super::codes;

/// The parts of a model whose archetype stores `N` and `Limit`.
#[derive(Clone, Copy, Default)]
struct Model<'a> {
    /// The modules to extend besides `Naturals`, each after a comma.
    extends: &'a str,
    /// The units below the block.
    units: &'a str,
    /// The units of the module `Base`.
    base: &'a str,
    items: &'a str,
    configuration: &'a str,
}

impl Model<'_> {
    fn compile(self) -> Compilation {
        let Self {
            extends,
            units,
            base,
            items,
            configuration,
        } = self;
        let text = format!(
            "---- MODULE m ----
            EXTENDS Naturals{extends}
            CONSTANT N
            Limit == 7
            (* --mpcal M {{
              {items}
              archetype A() variables stored = N, limit = Limit; {{ a: skip; }}
              process (p = 1) == instance A();
            }} *)
            {units}
            ===="
        );
        let base = format!("---- MODULE Base ----\nEXTENDS Naturals\n{base}\n====");
        let read = |name: &str| (name == "Base").then(|| ("Base.tla".to_owned(), base.clone()));
        let options = Options {
            configuration: Some(Source::new("m.cfg", configuration)),
            ..Options::default()
        };
        Compilation::new(Source::new("m.tla", text), &read, options)
    }

    fn rust(self) -> String {
        let model = self.compile();
        let rust = model.rust().map(str::to_owned);
        rust.unwrap_or_else(|| panic!("{}", model.report(false)))
    }

    /// Checks that the build fails because a node would ignore `count` entries of the configuration.
    #[track_caller]
    fn assert_refuses_overrides(self, count: usize) {
        let compilation = self.compile();
        assert!(compilation.rust().is_none());
        assert_eq!(codes(&compilation), vec!["override-reach"; count]);
    }

    /// Checks that the Rust is the same if no theorem is named `IsLarge`.
    #[track_caller]
    fn assert_ignores_theorem(self) {
        let [units, base] =
            [self.units, self.base].map(|text| text.replace("IsLarge ==", "IsOther =="));
        assert_ne!((&*units, &*base), (self.units, self.base));
        let unnamed = Model {
            units: &units,
            base: &base,
            ..self
        };
        assert_eq!(self.rust(), unnamed.rust());
    }
}

/// Returns `rust` without the bodies of the methods that check the assumptions.
fn without_checks(rust: &str) -> String {
    let mut rest = rust.to_owned();
    for (start, end) in [
        ("fn check(", "fn for_production("),
        ("fn check_production(", "fn production_identity("),
    ] {
        let body = rest.find(start).unwrap()..rest.find(end).unwrap();
        rest.replace_range(body, "");
    }
    rest
}

#[test]
fn a_node_checks_a_theorem_that_is_assumed_by_name() {
    let rust = |units| {
        Model {
            units,
            ..Model::default()
        }
        .rust()
    };
    assert!(!rust("THEOREM IsLarge == N > 4711").contains("4711"));
    assert!(rust("THEOREM IsLarge == N > 4711 ASSUME IsLarge").contains("4711"));
}

#[test]
fn an_assumption_that_was_left_out_changes_no_type() {
    let model = Model {
        extends: ", Graphs",
        units: "THEOREM IsLarge == N > 4711 ASSUME IsLarge",
        ..Model::default()
    };
    model.assert_ignores_theorem();

    let model = Model {
        extends: ", Base",
        base: "CONSTANT K THEOREM IsLarge == K > 4711 ASSUME IsLarge",
        items: "archetype B() variables k = K; { b: skip; }",
        ..Model::default()
    };
    model.assert_ignores_theorem();
}

#[test]
fn an_override_that_names_a_theorem_is_refused() {
    let model = Model {
        units: "THEOREM IsLarge == N > 4711 Other == IF IsLarge THEN 1 ELSE 2",
        configuration: "CONSTANT N = 4 Limit <- Other",
        ..Model::default()
    };
    model.assert_refuses_overrides(1);
}

#[test]
fn an_instance_in_a_let_keeps_its_name() {
    let model = Model {
        base: "Op(a) == a + 1",
        items: "define { F(a) == LET IsLarge == INSTANCE Base IN IsLarge!Op(a) }
            archetype B() variables k = F(1); { b: k := F(k); }",
        units: "THEOREM IsLarge == TRUE",
        ..Model::default()
    };
    model.assert_ignores_theorem();
}

#[test]
fn other_meanings_of_a_name_prevail() {
    let rust = |units| {
        Model {
            units,
            ..Model::default()
        }
        .rust()
    };
    assert_eq!(rust("THEOREM stored == FALSE THEOREM N == FALSE"), rust(""));
}

#[test]
fn a_library_does_not_get_the_theorem_of_its_importer() {
    let model = Model {
        base: "THEOREM Ok == TRUE (* --mpcal Base { archetype B() { b: await Ok; } } *)",
        items: "import B from Base;",
        units: "THEOREM Ok == FALSE",
        ..Model::default()
    };
    let compilation = model.compile();
    assert!(compilation.rust().is_none());
    assert_eq!(codes(&compilation), ["unknown-name"]);
}

#[test]
fn a_node_checks_an_operator_that_an_extended_module_also_assumes() {
    let model = Model {
        extends: ", Base",
        base: "CONSTANT K THEOREM IsLarge == K > 4711 Def == IsLarge",
        units: "ASSUME Def",
        ..Model::default()
    };
    let assumed = format!("{} ASSUME Def", model.base);
    let rust = Model {
        base: &assumed,
        ..model
    }
    .rust();
    assert!(
        rust.contains("4711") && !rust.contains("DEFAULT_INIT"),
        "{rust}"
    );
    assert_eq!(without_checks(&rust), without_checks(&model.rust()));
}

#[test]
fn an_unknown_name_is_reported_although_an_extended_module_assumes_it() {
    let model = Model {
        extends: ", Base",
        base: "Def == Unknown ASSUME Def",
        units: "ASSUME Def",
        ..Model::default()
    };
    let compilation = model.compile();
    assert!(compilation.rust().is_none());
    assert_eq!(codes(&compilation), ["unknown-name"]);
}

#[test]
fn a_valid_operator_of_an_assumption_that_was_left_out_is_generated_once() {
    let model = Model {
        extends: ", Base",
        base: "Above(a) == \\A b \\in {1, 2} : a > b ASSUME Above(3)",
        units: "ASSUME Above(N)",
        ..Model::default()
    };
    let broken = format!("{} /\\ Unknown", model.base);
    let rust = Model {
        base: &broken,
        ..model
    }
    .rust();
    assert!(rust.contains("rt::assume_configured("), "{rust}");
    assert_eq!(without_checks(&rust), without_checks(&model.rust()));
}

#[test]
fn a_replacement_with_errors_is_refused_for_each_entry() {
    let model = Model {
        items: "archetype B() variables k = Bound; { b: skip; }",
        extends: ", Base",
        base: "Bound == 8",
        units: "Other == Unknown + 4711",
        configuration: "CONSTANT N = 4 Limit <- Other Bound <- Other",
    };
    model.assert_refuses_overrides(2);
}

#[test]
fn an_override_can_use_an_operator_of_an_assumption_that_was_left_out() {
    let model = Model {
        extends: ", Base",
        base: "THEOREM IsLarge == 4711 > 0 Def == IF IsLarge THEN 1 ELSE 2 ASSUME Def > 0",
        configuration: "CONSTANT N = 4 Limit <- Def",
        ..Model::default()
    };
    let rust = model.rust();
    assert!(
        rust.contains("4711") && !rust.contains("DEFAULT_INIT"),
        "{rust}"
    );
}

#[test]
fn an_assumption_cannot_use_an_operator_whose_override_is_ignored() {
    let model = Model {
        extends: ", Base",
        base: "CONSTANT K THEOREM IsLarge == K > 4711 Def == IsLarge ASSUME Def",
        units: "Other == Unknown ASSUME Def",
        configuration: "CONSTANT N = 4 K = 5000 Def <- Other",
        ..Model::default()
    };
    model.assert_refuses_overrides(1);
}
