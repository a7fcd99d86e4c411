//! Compiles the models.

fn main() {
    for name in ["locks", "standard_macros", "survey"] {
        mpcal_build::build(format!("models/{name}.tla"));
    }
}
