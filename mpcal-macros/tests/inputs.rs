//! Tests of `mpcal!` with a built-in module, and with files that are not plain UTF-8.

mod inline {
    mpcal_macros::mpcal! { r#"
        ---- MODULE inline ----
        EXTENDS Naturals, FiniteSetsExt
        CONSTANT N
        Largest == Max({1, N})
        (* --mpcal inline {
          archetype A(ref x) { a: x := Largest; }
          variables v = Largest;
          process (p = 1) == instance A(ref v);
        } *)
        ====
    "# }
}

/// This compiles only if neither the module nor the runtime's macros allow these lints.
#[forbid(dead_code, unreachable_patterns, unused_imports, unused_variables)]
mod forbidding {
    mpcal_macros::mpcal!("tests/models/legacy.tla", allow_lints = false);
}

#[forbid(unused_must_use)]
mod legacy {
    mpcal_macros::mpcal!("tests/models/legacy.tla");
}

#[test]
fn a_built_in_module_needs_no_file() {
    let constants = std::sync::Arc::new(inline::Constants { n: 5 });
    assert_eq!(inline::Variables::new(&constants).unwrap().v.load(), 5);
}

#[test]
fn a_model_and_its_configuration_are_decoded() {
    assert_eq!(legacy::Constants::checked().n, 3);
    assert_eq!(forbidding::MODEL_HASH, legacy::MODEL_HASH);
}
