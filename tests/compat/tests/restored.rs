//! The restored API of release 0.1.0, as far as its examples do not use it.
#![allow(deprecated)]

use std::sync::Arc;

use mpcal_runtime::resource::{Durable, Shared};
use mpcal_runtime::value::Data;
use mpcal_runtime::wal::{Wal, WalConfig};
use mpcal_runtime::{Archetype, Driver};

use crate::model::{Adder, Constants, Idle, Named};

/// The model has a label `builder` and a parameter `build`, which must not clash with the builders.
mod model {
    mpcal_runtime::include_model!("builders");
}

#[test]
fn a_builder_names_a_missing_parameter() {
    let constants = Arc::new(Constants {});
    let error = Adder::builder(1, &constants)
        .total(Shared::new(0))
        .build()
        .err()
        .unwrap();
    assert_eq!(
        error.0,
        "the parameter `amount` of `Adder` is missing: call `.amount(…)` before `.build()`"
    );
    assert_eq!(
        Idle::builder(2, &constants).build().unwrap().label(),
        "rest"
    );
}

#[tokio::test]
async fn a_builder_converts_strings() {
    let constants = Arc::new(Constants {});
    let greeting = model::Variables::new(&constants).unwrap().greeting;
    let named = Named::builder("Ada", &constants)
        .text("hello")
        .greeting(greeting.clone())
        .build()
        .unwrap();
    Driver::new(named).run().await.unwrap();
    assert_eq!(
        greeting.load().to_value().to_string(),
        r#"<<"Ada", "hello">>"#
    );
}

#[tokio::test]
async fn a_durable_driver_does_not_repeat_its_steps() {
    let directory = tempfile::tempdir().unwrap();
    let constants = Arc::new(Constants {});
    for _ in 0..2 {
        let wal = Wal::open(directory.path().join("wal"), &WalConfig::default()).unwrap();
        let total = Durable::new(&wal, "total", 0).unwrap();
        let adder = Adder::builder(1, &constants)
            .amount(5)
            .total(total.clone())
            .build()
            .unwrap();
        Driver::durable(adder, &wal, "adder")
            .unwrap()
            .run()
            .await
            .unwrap();
        assert_eq!(total.load(), 5);
        wal.close().await.unwrap();
    }
}
