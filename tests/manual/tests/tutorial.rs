//! The listings of "Write your own rules in Rust".

mod tickets {
    use std::io;
    use std::sync::{Arc, Mutex};
    use std::time::Duration;

    use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::time::{sleep, timeout};

    /// Customer names, in seat order.
    type Seats = Arc<Mutex<Vec<String>>>;

    /// Runs the box office, which sells one seat per request.
    pub async fn office() {
        let seats = Seats::default();
        let listener = TcpListener::bind("0.0.0.0:7000").await.expect("the port is free");
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, seats.clone()));
        }
    }

    async fn serve(stream: TcpStream, seats: Seats) -> io::Result<()> {
        let mut stream = BufReader::new(stream);
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let name = line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?;
        let seat = sell(&mut seats.lock().unwrap(), name);
        stream.write_u32(seat).await
    }

    fn sell(seats: &mut Vec<String>, name: &str) -> u32 {
        seats.push(name.to_owned());
        seats.len() as u32
    }

    /// Buys a ticket, retrying until the office responds.
    pub async fn buy(address: &str, name: &str) -> u32 {
        loop {
            if let Ok(Ok(seat)) = timeout(Duration::from_secs(1), request(address, name)).await {
                return seat;
            }
            sleep(Duration::from_millis(50)).await;
        }
    }

    async fn request(address: &str, name: &str) -> io::Result<u32> {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(format!("{name}\n").as_bytes()).await?;
        stream.read_u32().await
    }
}

mod fixed_tickets {
    use std::io;
    use std::sync::{Arc, Mutex};
    use std::time::Duration;

    use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
    use tokio::net::{TcpListener, TcpStream};
    use tokio::time::{sleep, timeout};

    /// Customer names, in seat order.
    type Seats = Arc<Mutex<Vec<String>>>;

    /// Runs the box office, which sells one seat per request.
    pub async fn office() {
        let seats = Seats::default();
        let listener = TcpListener::bind("0.0.0.0:7000").await.expect("the port is free");
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(serve(stream, seats.clone()));
        }
    }

    async fn serve(stream: TcpStream, seats: Seats) -> io::Result<()> {
        let mut stream = BufReader::new(stream);
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let name = line.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?;
        let seat = sell(&mut seats.lock().unwrap(), name);
        stream.write_u32(seat).await
    }

    fn sell(seats: &mut Vec<String>, name: &str) -> u32 {
        if let Some(index) = seats.iter().position(|known| known == name) {
            return index as u32 + 1;
        }
        seats.push(name.to_owned());
        seats.len() as u32
    }

    /// Buys a ticket, retrying until the office responds.
    pub async fn buy(address: &str, name: &str) -> u32 {
        loop {
            if let Ok(Ok(seat)) = timeout(Duration::from_secs(1), request(address, name)).await {
                return seat;
            }
            sleep(Duration::from_millis(50)).await;
        }
    }

    async fn request(address: &str, name: &str) -> io::Result<u32> {
        let mut stream = TcpStream::connect(address).await?;
        stream.write_all(format!("{name}\n").as_bytes()).await?;
        stream.read_u32().await
    }
}

mod sweep {
    use holdover::prelude::*;
    use holdover_unchanged as _;

    use super::tickets::{buy, office};

    #[derive(Debug, serde::Serialize)]
    struct Bought {
        seat: u32,
    }

    pub fn each_customer_buys_one_seat() {
        holdover::system("tickets", |world| {
            world.host("office", office);
            for name in ["anna", "ben"] {
                world.client(name, move || async move {
                    emit(Bought { seat: buy("office:7000", name).await });
                });
            }
        })
        .rule(|| {
            Rule::new("one-seat", "Each customer buys one seat.", ()).on(|(), bought: &Bought| {
                holds(bought.seat <= 2, || format!("2 customers bought {} seats", bought.seat))
            })
        })
        .environment(Environment::default().never_crashes("office"))
        .sweep()
        .runs(200)
        .assert_holds();
    }
}

mod crowd {
    use std::collections::BTreeSet;

    use holdover::prelude::*;
    use holdover::proptest::collection::vec;
    use holdover_unchanged as _;

    use super::fixed_tickets::{buy, office};

    #[derive(Debug, serde::Serialize)]
    struct Bought {
        seat: u32,
    }

    struct Tickets;

    impl System for Tickets {
        /// The number of tickets that each client buys.
        type Work = Vec<u32>;

        fn name(&self) -> String {
            "crowd".into()
        }

        fn work(&self) -> impl Strategy<Value = Vec<u32>> {
            vec(1..4_u32, 1..5)
        }

        fn build(&self, world: &mut World, work: &Vec<u32>) {
            world.host("office", office);
            for (client, tickets) in work.iter().copied().enumerate() {
                world.client(&format!("client-{client}"), move || async move {
                    for ticket in 0..tickets {
                        let name = format!("{client}-{ticket}");
                        emit(Bought { seat: buy("office:7000", &name).await });
                    }
                });
            }
        }

        fn rules(&self, _work: &Vec<u32>) -> Rules {
            let rule = Rule::new("own-seat", "No seat is sold twice.", BTreeSet::new());
            Rules::none().with(rule.on(|sold, bought: &Bought| {
                holds(sold.insert(bought.seat), || format!("seat {} was sold twice", bought.seat))
            }))
        }

        fn situations(&self) -> Vec<Situation> {
            vec![Situation::on::<Bought>("bought", "A client buys a ticket.")]
        }

        fn environment(&self) -> Environment {
            Environment::default().never_crashes("office")
        }
    }

    pub fn every_seat_is_sold_once() {
        Sweep::new(Tickets).runs(60).require_all().assert_holds();
    }
}

mod isolated {
    use holdover::prelude::*;

    use super::fixed_tickets::{buy, office};

    #[derive(Debug, serde::Serialize, serde::Deserialize)]
    struct Bought {
        seat: u32,
    }

    pub fn one_customer_gets_the_first_seat() {
        holdover::system("isolated-tickets", |world| {
            world.host("office", office);
            world.client("anna", || async {
                emit(Bought { seat: buy("office:7000", "anna").await })
            });
        })
        .isolated()
        .event::<Bought>()
        .rule(|| {
            Rule::new("first-seat", "The only customer gets seat 1.", ()).on(
                |(), bought: &Bought| {
                    holds(bought.seat == 1, || format!("got seat {}", bought.seat))
                },
            )
        })
        .sweep()
        .runs(20)
        .assert_holds();
    }
}

#[test]
#[should_panic(expected = "2 customers bought 3 seats")]
fn the_first_sweep_finds_the_second_sale() {
    sweep::each_customer_buys_one_seat();
}

#[test]
fn the_fixed_service_holds_with_generated_workloads() {
    crowd::every_seat_is_sold_once();
}

#[test]
fn the_fixed_service_holds_on_isolated_hosts() {
    isolated::one_customer_gets_the_first_seat();
}
