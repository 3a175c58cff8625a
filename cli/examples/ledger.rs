//! A tokio service on isolated hosts, with the commands of `holdover_cli::main`.
//!
//! Clients send orders through an API server to a store, which gives each a position in its journal.
//! The sweep benchmark compiles this file against earlier releases too, so it uses only their API.
//!
//! `cargo run --release -p holdover-cli --example ledger -- sweep`

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use holdover::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

#[derive(Debug, serde::Serialize, serde::Deserialize)]
struct Acknowledged {
    order: u8,
    position: u8,
}

/// The orders in the order of their arrival, one byte each.
struct Journal {
    file: File,
    orders: Vec<u8>,
}

impl Journal {
    fn open() -> io::Result<Self> {
        let mut file =
            File::options().create(true).read(true).append(true).open("/var/lib/orders")?;
        File::open("/var/lib")?.sync_all()?;
        let mut orders = Vec::new();
        file.read_to_end(&mut orders)?;
        Ok(Self { file, orders })
    }

    fn record(&mut self, order: u8) -> io::Result<u8> {
        let position = self.orders.iter().position(|known| *known == order);
        let position = position.unwrap_or(self.orders.len());
        if position == self.orders.len() {
            self.file.write_all(&[order])?;
            self.orders.push(order);
        }
        // An earlier process may have been killed before it synced a known order.
        self.file.sync_data()?;
        position.try_into().map_err(io::Error::other)
    }
}

async fn store() -> io::Result<()> {
    let journal = Arc::new(Mutex::new(Journal::open()?));
    let listener = TcpListener::bind("0.0.0.0:7000").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        let journal = Arc::clone(&journal);
        tokio::spawn(async move {
            let order = stream.read_u8().await?;
            let position = journal.lock().expect("no task panics").record(order)?;
            stream.write_u8(position).await
        });
    }
}

async fn api() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:8000").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            let position = request("store:7000", stream.read_u8().await?).await?;
            stream.write_u8(position).await
        });
    }
}

async fn request(address: &str, order: u8) -> io::Result<u8> {
    let exchange = async {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_u8(order).await?;
        stream.read_u8().await
    };
    timeout(Duration::from_secs(2), exchange).await?
}

async fn submit(orders: [u8; 3]) {
    for order in orders {
        loop {
            match request("api:8000", order).await {
                Ok(position) => break emit(Acknowledged { order, position }),
                Err(_) => sleep(Duration::from_secs(1)).await,
            }
        }
    }
}

fn one_order_per_position() -> Rule<BTreeMap<u8, u8>> {
    Rule::new("one-order-per-position", "No two orders get the same position.", BTreeMap::new()).on(
        |orders, &Acknowledged { order, position }: &Acknowledged| {
            let first = *orders.entry(position).or_insert(order);
            holds(first == order, || format!("orders {first} and {order} are both at {position}"))
        },
    )
}

fn main() -> ExitCode {
    let system = holdover::system("ledger", |world| {
        world.try_host("store", store);
        world.try_host("api", api);
        world.client("anna", || submit([1, 2, 3]));
        world.client("ben", || submit([4, 5, 6]));
    });
    holdover_cli::main(
        system
            .isolated()
            .event::<Acknowledged>()
            .environment(Environment::default().disk_never_fails("store"))
            .rule(one_order_per_position),
    )
}
