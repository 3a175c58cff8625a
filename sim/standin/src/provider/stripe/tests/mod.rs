//! Stripe's behaviour, through the stand-in's own interface.

mod billing;
mod checkout;
mod notices;
mod payments;
mod requests;

use std::net::SocketAddr;
use std::time::Duration;

use serde_json::Value;

use crate::provider::parameters::{integer, items, text};
use crate::{Answer, Api, Definition, Idempotency, Now, Provider, Request, Route, Webhooks, Write};

const PEER: ([u8; 4], u16) = ([10, 0, 0, 1], 4_000);
const PAYMENT: &str = "amount=500&currency=usd&confirm=true&payment_method=pm_card_visa";

struct Shop {
    api: Api,
    time: Duration,
}

impl Shop {
    fn new() -> Self {
        Self::with_routes([])
    }

    fn with_routes(routes: impl IntoIterator<Item = Route>) -> Self {
        let definition = Definition {
            provider: Provider::Stripe,
            webhooks: Some(Webhooks::new("http://web/hooks").unwrap()),
            idempotency: Some(Idempotency::header("Idempotency-Key")),
            routes: routes.into_iter().collect(),
            ..Definition::default()
        };
        Self::of(definition)
    }

    fn of(definition: Definition) -> Self {
        Self { api: Api::new("stripe", definition.into()), time: Duration::ZERO }
    }

    fn now(&self) -> Now {
        Now { since_start: self.time, unix_s: 1_767_225_600 + self.time.as_secs().cast_signed() }
    }

    fn wait(&mut self, seconds: u64) {
        self.time += Duration::from_secs(seconds);
        self.api.advance(self.now(), &|_| true);
    }

    /// `head` has the request line and the headers, separated by `|`.
    fn send(&mut self, head: &str, body: &str) -> Answer {
        let mut lines = head.split('|').chain(["Content-Type: application/x-www-form-urlencoded"]);
        let (method, target) = lines.next().unwrap().split_once(' ').unwrap();
        let headers = lines.filter_map(|line| line.split_once(": "));
        let headers = headers.map(|(name, value)| (name.into(), value.into())).collect();
        let request =
            Request { method: method.into(), target: target.into(), headers, body: body.into() };
        self.time += Duration::from_millis(10);
        self.api.handle(&request, SocketAddr::from(PEER), self.now()).unwrap()
    }

    /// Sends a request that must succeed.
    #[track_caller]
    fn call(&mut self, head: &str, body: &str) -> Value {
        let answer = self.send(head, body);
        assert_eq!(answer.response.status, 200, "{}", content(&answer));
        content(&answer)
    }

    #[track_caller]
    fn id(&mut self, head: &str, body: &str) -> String {
        text(&self.call(head, body)["id"]).into()
    }

    #[track_caller]
    fn write(&mut self, head: &str, body: &str) -> Write {
        self.send(head, body).write.unwrap()
    }

    /// The status and the code of a request that must not land.
    #[track_caller]
    fn error(&mut self, head: &str, body: &str) -> (u16, String) {
        let answer = self.send(head, body);
        assert!(answer.write.as_ref().is_none_or(|write| !write.has_landed()));
        (answer.response.status, text(&content(&answer)["error"]["code"]).into())
    }

    /// The types of the events since the last call.
    fn events(&mut self) -> String {
        let kinds: Vec<_> = self.api.take_events().into_iter().map(|event| event.kind).collect();
        kinds.join(" ")
    }

    /// The amounts of all charges, oldest first.
    fn charges(&mut self) -> Vec<i64> {
        items(&self.call("GET /v1/charges", "")["data"])
            .iter()
            .rev()
            .map(|charge| integer(&charge["amount"]))
            .collect()
    }

    fn customer(&mut self, card: &str) -> String {
        let body = format!("payment_method={card}&invoice_settings[default_payment_method]={card}");
        self.id("POST /v1/customers", &body)
    }
}

fn content(answer: &Answer) -> Value {
    serde_json::from_slice(&answer.response.body).unwrap_or_default()
}

fn header<'a>(answer: &'a Answer, name: &str) -> Option<&'a str> {
    answer.response.headers.iter().find(|(own, _)| own == name).map(|(_, value)| &**value)
}
