//! Tests of a client whose callers ask for more than the service can do. They run on a paused clock.

use std::time::Duration;

use mpcal_runtime::MappingMacro;
use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::AnswerError;
use mpcal_runtime::resource::{Client, Input, Output, input, output};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

const LIMIT: Duration = Duration::from_secs(1);

type Echo = Client<i64, i64, i64>;

fn client() -> (Echo, Input<i64>, Output<i64>) {
    let (sender, requests) = input(1024);
    let (responses, receiver) = output(1024);
    (
        Client::new(sender, receiver, |key| *key),
        requests,
        responses,
    )
}

async fn receive(requests: &mut Input<i64>) -> i64 {
    loop {
        match commit(|section| requests.read(section, &())).await {
            Ok(request) => return request,
            Err(_) => sleep(Duration::from_millis(1)).await,
        }
    }
}

async fn respond(responses: &mut Output<i64>, key: i64) {
    let written = commit(|section| responses.write(section, &(), key));
    written.await.unwrap();
}

/// Moves each request to a queue at once, as a front does with its link.
fn relay(mut requests: Input<i64>) -> UnboundedReceiver<i64> {
    let (link, receiver) = unbounded_channel();
    tokio::spawn(async move { while link.send(receive(&mut requests).await).is_ok() {} });
    receiver
}

/// Makes a call in each `interval` for `seconds`, and returns the number of responses in each second.
async fn offer(client: &Echo, interval: Duration, seconds: u32) -> Vec<usize> {
    let start = Instant::now();
    let mut calls = JoinSet::new();
    for key in (0..).take_while(|key| *key * interval < seconds * LIMIT) {
        sleep_until(start + key * interval).await;
        let client = client.clone();
        calls.spawn(async move {
            let response = client.call(key.into(), key.into(), LIMIT).await;
            response.map(|_| start.elapsed().as_secs() as usize)
        });
    }

    let mut counts = vec![0; seconds as usize + 2];
    for second in calls.join_all().await.into_iter().flatten() {
        counts[second] += 1;
    }
    counts
}

#[tokio::test(start_paused = true)]
async fn an_abandoned_request_is_not_read() {
    let (client, mut requests, _responses) = client();
    assert_eq!(client.call(1, 1, LIMIT).await, Err(AnswerError::TimedOut));

    let next = tokio::join!(client.call(1, 2, LIMIT), receive(&mut requests));
    assert_eq!(next.1, 2);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_a_step_has_read_is_not_withdrawn() {
    let (client, mut requests, _responses) = client();
    let blocked = commit(|section| {
        requests.read(section, &())?;
        section.wait_for(false)
    });
    let (timed_out, _) = tokio::join!(biased; client.call(1, 1, LIMIT), blocked);

    assert_eq!(timed_out, Err(AnswerError::TimedOut));
    assert_eq!(receive(&mut requests).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_service_keeps_its_throughput_at_ten_times_its_capacity() {
    for (service_time, is_relayed) in [
        (10, true),
        (20, false),
        (20, true),
        (200, false),
        (200, true),
    ] {
        let service_time = Duration::from_millis(service_time);
        let (client, mut requests, mut responses) = client();
        let mut link = is_relayed.then(|| relay(requests.clone()));
        let service = tokio::spawn(async move {
            loop {
                let key = match &mut link {
                    Some(link) => link.recv().await.unwrap(),
                    None => receive(&mut requests).await,
                };
                sleep(service_time).await;
                respond(&mut responses, key).await;
            }
        });

        // The link has no limit, so a long service time fills it before the first response.
        let first_second = if service_time < LIMIT / 10 { 0 } else { 50 };
        let counts = offer(&client, service_time / 10, first_second + 30).await;
        let useful = counts[first_second as usize..][..30].iter().sum::<usize>() as f64;
        let capacity = (30 * LIMIT).div_duration_f64(service_time);
        assert!(
            useful >= 0.8 * capacity,
            "{service_time:?} {is_relayed}: {counts:?}"
        );
        service.abort();
    }
}

/// Returns the client of a service without a queue. `latency` gives each request's time, as a share of the limit.
fn parallel_service(latency: fn(i64) -> f64) -> Echo {
    let (client, requests, responses) = client();
    let mut link = relay(requests);
    tokio::spawn(async move {
        while let Some(key) = link.recv().await {
            let mut responses = responses.clone();
            tokio::spawn(async move {
                sleep(LIMIT.mul_f64(latency(key))).await;
                respond(&mut responses, key).await;
            });
        }
    });
    client
}

#[tokio::test(start_paused = true)]
async fn a_parallel_service_with_some_slow_requests_is_not_limited() {
    let client = parallel_service(|key| if key % 4 == 0 { 1.5 } else { 0.9 });
    let counts = offer(&client, LIMIT / 200, 10).await;
    assert_eq!(counts.iter().sum::<usize>(), 1500);
}

#[tokio::test(start_paused = true)]
async fn a_parallel_service_whose_first_calls_are_quick_is_not_limited() {
    let client = parallel_service(|key| if key < 4 { 0.5 } else { 0.9 });
    let counts = offer(&client, LIMIT / 1000, 2).await;
    assert_eq!(counts.iter().sum::<usize>(), 2000);
}

#[tokio::test(start_paused = true)]
async fn a_queue_that_meets_every_deadline_is_not_limited() {
    let (client, requests, mut responses) = client();
    let mut link = relay(requests);
    tokio::spawn(async move {
        while let Some(key) = link.recv().await {
            sleep(LIMIT / 100).await;
            respond(&mut responses, key).await;
        }
    });

    let mut callers = JoinSet::new();
    for key in 0..80 {
        let client = client.clone();
        callers.spawn(async move {
            for _ in 0..10 {
                assert_eq!(client.call(key, key, LIMIT).await, Ok(key));
            }
        });
    }
    callers.join_all().await;
}

#[tokio::test(start_paused = true)]
async fn a_limit_does_not_hold_back_a_request_that_the_service_waits_for() {
    let (client, mut link, mut responses) = limited().await;

    // The service answers only once it has all the requests.
    let mut calls = JoinSet::new();
    for key in 100..200 {
        let client = client.clone();
        calls.spawn(async move { client.call(key, key, LIMIT).await });
    }
    sleep(LIMIT / 4).await;
    assert!(link.len() < 100, "no call is held back");
    sleep(LIMIT / 2).await;
    assert_eq!(link.len(), 100);

    while let Ok(key) = link.try_recv() {
        respond(&mut responses, key).await;
    }
    assert!(calls.join_all().await.iter().all(Result::is_ok));
}

/// Returns a client that has had so many late responses that it admits one call at a time.
async fn limited() -> (Echo, UnboundedReceiver<i64>, Output<i64>) {
    let (client, requests, mut responses) = client();
    let mut link = relay(requests);
    for key in 0..20 {
        client.call(key, key, LIMIT).await.unwrap_err();
        respond(&mut responses, link.recv().await.unwrap()).await;
    }
    sleep(LIMIT / 100).await;
    (client, link, responses)
}

#[tokio::test(start_paused = true)]
async fn a_lost_request_does_not_block_impatient_callers() {
    let (client, link, _responses) = limited().await;
    for key in 100..120 {
        client.call(key, key, LIMIT / 10).await.unwrap_err();
    }
    assert!(link.len() > 10, "only {} calls were admitted", link.len());
}

#[tokio::test(start_paused = true)]
async fn a_held_retry_takes_the_late_response_and_frees_its_key() {
    let (client, mut link, mut responses) = limited().await;
    client.call(100, 1, LIMIT / 10).await.unwrap_err();
    assert_eq!(link.try_recv(), Ok(1));

    let retry = tokio::join!(biased; client.call(100, 1, LIMIT), respond(&mut responses, 100));
    assert_eq!(retry.0, Ok(100));
    sleep(LIMIT).await;
    while link.try_recv().is_ok() {
        respond(&mut responses, 100).await;
    }

    sleep(LIMIT).await;
    assert_eq!(client.call(100, 2, LIMIT).await, Err(AnswerError::TimedOut));
}
