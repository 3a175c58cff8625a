//! tower: the retry and timeout layers respect their limits, and retries duplicate effects.

use std::time::Duration;

use axum::Router;
use axum::extract::Path;
use axum::routing::post;
use holdover::prelude::*;
use holdover::system::Closure;
use reqwest::{Client, Method, Request, Response};
use serde::Serialize;
use tokio::net::TcpListener;
use tokio::time::{Instant, Sleep, sleep};
use tower::retry::Policy;
use tower::{BoxError, Service, ServiceBuilder, ServiceExt};

use super::assert_meets_deadlines;

const ATTEMPTS: u32 = 3;
const TIMEOUT: Duration = Duration::from_millis(200);
const PAUSE: Duration = Duration::from_millis(100);

#[derive(Debug, Serialize)]
struct Paid(u32);

/// Retries errors until the attempts run out.
#[derive(Clone)]
struct RetryPolicy {
    attempts: u32,
}

impl Policy<Request, Response, BoxError> for RetryPolicy {
    type Future = Sleep;

    fn retry(&mut self, _: &mut Request, result: &mut Result<Response, BoxError>) -> Option<Sleep> {
        self.attempts -= 1;
        (result.is_err() && self.attempts > 0).then(|| sleep(PAUSE))
    }

    fn clone_request(&mut self, request: &Request) -> Option<Request> {
        request.try_clone()
    }
}

/// A bank, and a buyer that pays for ten orders.
fn shop() -> Closure {
    holdover::system("tower", |world| {
        world.host("bank", || async {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            let pay = post(async |Path(order): Path<u32>| emit(Paid(order)));
            axum::serve(listener, Router::new().route("/pay/{order}", pay)).await.unwrap();
        });
        world.client("buyer", || async {
            let mut bank = ServiceBuilder::new()
                .retry(RetryPolicy { attempts: ATTEMPTS })
                .timeout(TIMEOUT)
                .service(Client::new());
            for order in 0..10 {
                let url = format!("http://bank/pay/{order}").parse().unwrap();
                let began = Instant::now();
                let request = Request::new(Method::POST, url);
                let _ = bank.ready().await.unwrap().call(request).await;
                let longest =
                    TIMEOUT * ATTEMPTS + PAUSE * (ATTEMPTS - 1) + Duration::from_millis(10);
                ensure!("in-time", began.elapsed() <= longest, "it took {:?}", began.elapsed());
            }
        });
    })
}

/// The rule that each order is paid at most `times` times.
fn at_most(times: u32) -> impl Fn() -> Rule<[u32; 10]> {
    move || {
        Rule::new("at-most", "Nothing is paid too often.", [0; 10]).on(
            move |paid, Paid(order): &Paid| {
                let paid = &mut paid[*order as usize];
                *paid += 1;
                holds(*paid <= times, || format!("order {order} was paid {paid} times"))
            },
        )
    }
}

#[test]
fn attempts_and_time_stay_within_their_limits() {
    assert_meets_deadlines(shop().rule(at_most(ATTEMPTS)));
}

/// The retry layer ignores idempotency, so a lost response causes a second payment.
#[test]
fn a_retry_duplicates_a_payment() {
    let failure = shop().rule(at_most(1)).sweep().runs(200).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "at-most");
}
