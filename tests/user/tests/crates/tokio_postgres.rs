//! tokio-postgres: pipelined queries each get their own result, and a broken connection is reported.

use std::time::Duration;

use futures_util::future::try_join_all;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::prelude::*;
use holdover::process::Postgres;
use holdover::system::Closure;
use serde::Serialize;
use tokio::time::{sleep, timeout};
use tokio_postgres::{Client, Error, NoTls};

use super::{events_with_fault, runs};

const SCHEMA: &str =
    "CREATE TABLE readers AS SELECT id, 'reader ' || id AS name FROM generate_series(0, 49) id";

async fn connect() -> Result<Client, Error> {
    let address = "host=database user=postgres connect_timeout=1";
    let (client, connection) = tokio_postgres::connect(address, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

async fn names(client: &Client, ids: impl Iterator<Item = i32>) -> Result<Vec<String>, Error> {
    let statement = &client.prepare("SELECT name FROM readers WHERE id = $1").await?;
    try_join_all(ids.map(async |id| client.query_one(statement, &[&id]).await?.try_get("name")))
        .await
}

#[derive(Clone, Debug, PartialEq, Serialize)]
enum Observed {
    Names,
    Closed,
}

fn library() -> Closure {
    holdover::system("tokio-postgres", |world| {
        world.program("database", Postgres::new().init_sql(SCHEMA));
        world.client("librarian", || async {
            let mut client = None;
            for first in 0..5 {
                let ids = first * 10..first * 10 + 10;
                loop {
                    let Some(open) = client.as_ref().filter(|client: &&Client| !client.is_closed())
                    else {
                        sleep(Duration::from_millis(500)).await;
                        client = timeout(Duration::from_secs(2), connect())
                            .await
                            .ok()
                            .and_then(Result::ok);
                        continue;
                    };
                    match timeout(Duration::from_secs(1), names(open, ids.clone())).await {
                        Ok(Ok(names)) => {
                            let own = ids.map(|id| format!("reader {id}"));
                            ensure!("own", names.iter().cloned().eq(own), "{names:?}");
                            emit(Observed::Names);
                            break;
                        }
                        Ok(Err(error)) if error.is_closed() => emit(Observed::Closed),
                        // After a timeout or another error, the connection's state is unknown.
                        _ => client = None,
                    }
                }
                sleep(Duration::from_millis(100)).await;
            }
        });
        world.start_after("librarian", "database");
    })
}

#[test]
fn each_pipelined_query_gets_its_own_result() {
    library().sweep().runs(runs(20)).assert_holds();
}

#[test]
fn a_connection_that_breaks_is_closed() {
    let reset = Fault::Reset { a: "librarian".into(), b: "database".into() };
    // After the startup message and the statement's preparation.
    let trigger = Trigger::BeforePacket { from: "librarian".into(), to: "database".into(), nth: 3 };
    let observed: Vec<Observed> =
        events_with_fault(library(), PlannedFault { trigger, fault: reset });
    assert_eq!(observed[..2], [Observed::Closed, Observed::Names]);
}
