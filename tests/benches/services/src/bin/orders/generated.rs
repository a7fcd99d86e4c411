//! The generated order store, with each of the two links. Its arguments are those of any generated node.

/// Defines the module `$name`, whose `main` runs a node of the model `$model`.
macro_rules! service {
    ($name:ident, $model:literal) => {
        pub mod $name {
            use std::process::ExitCode;
            use std::sync::Arc;
            use std::time::Duration;

            use mpcal_runtime::deploy::BoxError;

            use self::model::{FrontHandle, Orders, Request};
            use crate::load;
            use crate::order::Order;

            mod model {
                mpcal_runtime::include_model!($model);
            }

            pub fn main() -> ExitCode {
                model::deployment().serve_front(serve).main()
            }

            async fn serve(front: FrontHandle) -> Result<(), BoxError> {
                let client = Arc::new(front.requests()?.clone());
                load::run(move |key: String, order: Option<Order>| {
                    let client = client.clone();
                    async move {
                        let (id, request_id) = (key.as_str().into(), 0);
                        let request = match order.map(Orders::new) {
                            Some(order) => Request::Put {
                                id,
                                order,
                                request_id,
                            },
                            None => Request::Get { id, request_id },
                        };

                        let reply = client.call(request, Duration::from_secs(120)).await;
                        let order = reply.expect("the store replies").order;
                        order.map(|order| order.quantity)
                    }
                })
                .await;
                Ok(())
            }
        }
    };
}

service!(durable, "orders");
service!(reliable, "reliable");
