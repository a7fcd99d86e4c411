//! Compiles the model.

fn main() {
    mpcal_build::build("models/votes.tla");
}
