//! Models whose verdicts are wrong if a hash function has a simple algebraic structure.

use super::{PLAIN, module, verify};

/// The two steps have the same key if the tenth variable's multiplier is twice the fifth's. TLC reports the violation.
#[test]
fn keys_do_not_collide_in_any_search() {
    let body = r"VARIABLES a, b, c, d, e, f, g, h, i, j
        Init == a = 0 /\ b = 0 /\ c = 0 /\ d = 0 /\ e = 0 /\ f = 0 /\ g = 0 /\ h = 0 /\ i = 0 /\ j = 0
        Next == e' = 2 - e /\ j' = e \div 2 /\ UNCHANGED <<a, b, c, d, f, g, h, i>>
        P == [][\A k \in {1} : e' + 3 * j' # 3 * k]_<<e, j>>";
    let project = module(body, "INIT Init NEXT Next PROPERTY P");
    for flags in ["--threads 1", "--simulate --threads 1 --walks 10"] {
        let error = verify(&project, flags)["error"].to_string();
        assert!(error.contains("P is violated"), "{flags}: {error}");
    }
}

/// The indices of `a`, `e` and `f` are also the numbers from which the three values are hashed.
#[test]
fn a_digest_tells_the_index_of_a_variable_from_its_value() {
    let body = r"CONSTANT Nil VARIABLES a, b, c, d, e, f
        Init == a = {} /\ e = <<>> /\ f = Nil /\ b = 0 /\ c = 0 /\ d = 0
        Next == a' = <<>> /\ e' = Nil /\ f' = {} /\ UNCHANGED <<b, c, d>>
        V == <<a, b, c, e, f>>
        Inv == f = Nil";
    let project = module(body, &format!("{PLAIN} CONSTANT Nil = Nil VIEW V"));
    assert_eq!(
        verify(&project, "--threads 1")["error"],
        "invariant Inv is violated"
    );
}

/// The last conjuncts are evaluated once with only the first variable unassigned, and once with only the last.
#[test]
fn a_key_tells_distant_unassigned_variables_apart() {
    let names: Vec<_> = (0..=276).map(|at| format!("v{at}")).collect();
    let body = format!(
        r"VARIABLES {}
        Init == {} = 0
        Next == /\ UNCHANGED <<{}>> \/ UNCHANGED <<{}>>
                /\ IF \E k \in 0..3 : v276' + v1' = k THEN TRUE ELSE FALSE
                /\ v0' = 0 /\ v276' = 0
        Inv == v276 = 0",
        names.join(", "),
        names.join(r" = 0 /\ "),
        names[1..].join(", "),
        names[..276].join(", "),
    );
    let error = verify(&module(&body, PLAIN), "--threads 1")["error"].to_string();
    assert!(
        error.contains("before the action gives it a value"),
        "{error}"
    );
}
