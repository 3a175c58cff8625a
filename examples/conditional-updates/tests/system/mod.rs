//! The system under test: hosts, workload and rules.

use std::collections::BTreeSet;
use std::path::Path;

use example_conditional_updates::client::{Client, Problem};
use example_conditional_updates::service::{AnsweredAgain, Refused, serve};
use example_conditional_updates::store::{Form, Updated};
use holdover::prelude::*;
use holdover::proptest::collection::vec;
use holdover::system::Safeguard;

/// One version of the service, and the shops that charge a customer.
pub(crate) struct Billing(pub(crate) Form);

/// Disables polling for tokio's timers. All timers come from `holdover::time`, except one in hyper
/// that nothing depends on.
const ITS_TIMERS: HostOptions = HostOptions { plain_timers: false };

/// A shop received confirmation that its order is on the bill.
#[derive(Debug, serde::Serialize)]
struct Charged {
    cents: u64,
}

fn client() -> Client {
    Client { server: "bills:80".into() }
}

impl System for Billing {
    /// The orders of each shop, in cents.
    type Work = Vec<Vec<u64>>;

    fn name(&self) -> String {
        "billing".into()
    }

    fn work(&self) -> impl Strategy<Value = Self::Work> {
        vec(vec(1..10_000_u64, 1..4), 1..4)
    }

    fn admit(&self, work: &Self::Work) -> Result<(), String> {
        let is_free = work.iter().flatten().any(|cents| *cents == 0);
        if is_free { Err("an order costs nothing".into()) } else { Ok(()) }
    }

    fn build(&self, world: &mut World, work: &Self::Work) {
        let form = self.0;
        world.host_with("bills", ITS_TIMERS, move || async move {
            serve(Path::new("/"), form).await;
        });
        for (shop, orders) in work.iter().enumerate() {
            let (shop, orders) = (format!("shop-{}", shop + 1), orders.clone());
            world.client_with(&shop.clone(), ITS_TIMERS, move || {
                order(shop.clone(), orders.clone())
            });
        }
    }

    /// The fixed version, so that a report can say whether it prevents the failure.
    fn safeguards(&self) -> Vec<Safeguard> {
        match self.0 {
            Form::KeyAfterEffect => {
                vec![Safeguard::new("the key in the same write", Billing(Form::KeyWithEffect))]
            }
            Form::KeyWithEffect => Vec::new(),
        }
    }

    fn rules(&self, _: &Self::Work) -> Rules {
        let once = Rule::new("updated-once", "No order is added twice.", BTreeSet::new()).on(
            |known, Updated { key, version }| {
                let is_new = known.insert(key.clone());
                holds(is_new, || format!("{key} is added again, with version {version}"))
            },
        );
        let right = Rule::new("bill-is-right", "The customer owes what was ordered.", 0)
            .on(|ordered, Charged { cents }| {
                *ordered += cents;
                Ok(())
            })
            .afterwards(|ordered| is_owed(*ordered));
        Rules::none().with(once).with(right)
    }

    fn situations(&self) -> Vec<Situation> {
        vec![
            Situation::on::<AnsweredAgain>(
                "answered-again",
                "An update is repeated after its answer was lost, and gets the first answer again.",
            ),
            Situation::on::<Refused>(
                "update-refused",
                "An update is refused, because another one came first.",
            ),
        ]
    }
}

/// Submits orders sequentially.
async fn order(shop: String, orders: Vec<u64>) -> Result<(), Problem> {
    for (number, cents) in orders.into_iter().enumerate() {
        client().charge(&format!("{shop}/order-{}", number + 1), cents).await?;
        holdover::emit(Charged { cents });
    }
    Ok(())
}

async fn is_owed(ordered: u64) -> Result<(), String> {
    let (_, owed) = client().bill().await.map_err(|problem| problem.to_string())?;
    holds(owed == ordered, || format!("{owed} cents are owed for orders of {ordered}"))
}
