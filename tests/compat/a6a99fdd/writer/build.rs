//! Compiles the models.

fn main() {
    mpcal_build::build("../../c482939a/writer/models/depot.tla");
    mpcal_build::build("models/parcels.tla");
    mpcal_build::build("models/tickets.tla");
}
