//! The load generator of all fronts. Each line of standard input, `put|get CALLERS FIRST COUNT`, is answered with `done`.
//! A put stores the keys from FIRST on. A get reads COUNT scattered keys below FIRST. Every reply is checked.
//! All orders have the same item, except those of the operation `put-random`.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::order::{Order, item, key};

/// `call(key, Some(order))` is a put and `call(key, None)` a get. Both give the quantity of the stored order.
pub async fn run<F, R>(call: F)
where
    F: Fn(String, Option<Order>) -> R + Clone + Send + 'static,
    R: Future<Output = Option<u32>> + Send,
{
    loop {
        let line = tokio::task::spawn_blocking(|| std::io::stdin().lines().next()).await;
        let Ok(Some(Ok(line))) = line else {
            std::process::exit(0)
        };
        let words: Vec<&str> = line.split(' ').collect();
        let [callers, first, count] = [1, 2, 3].map(|i| {
            words[i]
                .parse::<u64>()
                .expect("the benchmark sends numbers")
        });
        let is_put = words[0] != "get";
        let is_random = words[0] == "put-random";
        let next = Arc::new(AtomicU64::new(0));

        let mut tasks = Vec::new();
        for _ in 0..callers {
            let (call, next) = (call.clone(), next.clone());
            tasks.push(tokio::spawn(async move {
                loop {
                    let i = next.fetch_add(1, Relaxed);
                    if i >= count {
                        return;
                    }
                    let number = if is_put {
                        first + i
                    } else {
                        i.wrapping_mul(2654435761) % first
                    };
                    let quantity = number as u32;
                    let order = is_put.then(|| Order {
                        item: item(number, is_random),
                        quantity,
                    });
                    assert_eq!(call(key(number), order).await, Some(quantity));
                }
            }));
        }
        for task in tasks {
            if task.await.is_err() {
                std::process::exit(1);
            }
        }
        println!("done");
    }
}
