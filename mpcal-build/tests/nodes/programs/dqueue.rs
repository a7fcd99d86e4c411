//! A node of PGo's distributed queue. Each consumer takes 20 items, and then lets its output fill up.

use mpcal_runtime::deploy::BindContext;
use mpcal_runtime::resource::{output, Input, InputSender, Mailboxes, OutputReceiver};

mod model {
    mpcal_runtime::include_model!("dqueue");
}

impl model::TcpChannel for Mailboxes<i64, i64> {}
impl model::CyclicReads for Input<i64> {}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_net(|process| Ok(process.synchronous_mailboxes()?))
        .bind_s(BindContext::input)
        .bind_proc(|consumer| {
            let (resource, items) = output(1);
            consumer.provide(items);
            Ok(resource)
        })
        .serve_producer(|producer| async move {
            let stream: InputSender<i64> = producer.handle("s")?;
            for item in 1..100 {
                stream.send(item).await;
            }
            Ok(())
        })
        .serve_consumer(|consumer| async move {
            let items: OutputReceiver<i64> = consumer.handle("proc")?;
            let mut last = 0;
            for count in 1..=20 {
                let item = items.receive().await;
                assert!(item > last, "{item} follows {last}");
                last = item;
                println!("consumed {count}");
            }
            Ok(())
        })
        .main()
}
