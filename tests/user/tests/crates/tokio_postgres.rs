//! tokio-postgres: questions that are asked at once get each their own answer, and a connection that is gone
//! says so.

use std::io;
use std::time::Duration;

use bytes::{Buf, BufMut, BytesMut};
use futures_util::future::try_join_all;
use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::system::Closure;
use serde::Serialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_postgres::{Client, Error, NoTls};

use super::{runs, struck};

const NUMBER: u32 = 23;
const TEXT: u32 = 25;

/// A server whose every table says of a number which it is.
async fn database() {
    let listener = TcpListener::bind("0.0.0.0:5432").await.unwrap();
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(serve(BufReader::new(stream)));
    }
}

async fn serve(mut stream: BufReader<TcpStream>) -> io::Result<()> {
    // Who is there. Everybody may come in.
    let length = stream.read_u32().await?;
    stream.read_exact(&mut vec![0; length as usize - 4]).await?;
    let mut answer = BytesMut::new();
    say(&mut answer, b'R', |body| body.put_u32(0));
    say(&mut answer, b'Z', |body| body.put_u8(b'I'));
    let mut asked = 0;
    loop {
        stream.write_all(&answer.split()).await?;
        let (kind, length) = (stream.read_u8().await?, stream.read_u32().await?);
        let mut body = vec![0; length as usize - 4];
        stream.read_exact(&mut body).await?;
        match kind {
            b'P' => say(&mut answer, b'1', |_| ()),
            b'D' => {
                say(&mut answer, b't', |body| {
                    body.put_u16(1);
                    body.put_u32(NUMBER);
                });
                say(&mut answer, b'T', |body| {
                    body.put_u16(1);
                    body.put_slice(b"name\0");
                    body.put_bytes(0, 6); // Of no table.
                    body.put_u32(TEXT);
                    body.put_i16(-1);
                    body.put_i32(-1);
                    body.put_u16(0);
                });
            }
            b'B' => {
                // The number is all that there is before the format of the result.
                asked = (&body[body.len() - 8..]).get_u32();
                say(&mut answer, b'2', |_| ());
            }
            b'E' => {
                let name = format!("reader {asked}");
                say(&mut answer, b'D', |body| {
                    body.put_u16(1);
                    body.put_u32(name.len().try_into().unwrap());
                    body.put_slice(name.as_bytes());
                });
                say(&mut answer, b'C', |body| body.put_slice(b"SELECT 1\0"));
            }
            b'C' => say(&mut answer, b'3', |_| ()),
            b'S' => say(&mut answer, b'Z', |body| body.put_u8(b'I')),
            _ => return Ok(()),
        }
    }
}

/// A message: what it is, how long it is, and what is in it.
fn say(answer: &mut BytesMut, kind: u8, fill: impl FnOnce(&mut BytesMut)) {
    let mut body = BytesMut::new();
    fill(&mut body);
    answer.put_u8(kind);
    answer.put_u32(u32::try_from(body.len()).unwrap() + 4);
    answer.put_slice(&body);
}

async fn connect() -> Result<Client, Error> {
    let address = "host=database user=librarian connect_timeout=1";
    let (client, connection) = tokio_postgres::connect(address, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

async fn names(client: &Client, ids: impl Iterator<Item = i32>) -> Result<Vec<String>, Error> {
    let question = &client.prepare("SELECT name FROM readers WHERE id = $1").await?;
    try_join_all(ids.map(async |id| client.query_one(question, &[&id]).await?.try_get("name")))
        .await
}

#[derive(Clone, Debug, PartialEq, Serialize)]
enum Said {
    Names,
    Closed,
}

fn library() -> Closure {
    holdover::system("tokio-postgres", |world| {
        world.host("database", database);
        world.client("librarian", || async {
            let mut client = None;
            for first in 0..5 {
                let ids = first * 10..first * 10 + 10;
                loop {
                    let Some(open) = client.as_ref().filter(|client: &&Client| !client.is_closed())
                    else {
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
                            emit(Said::Names);
                            break;
                        }
                        Ok(Err(error)) if error.is_closed() => emit(Said::Closed),
                        // Whoever does not wait for an answer cannot use the connection for others.
                        _ => client = None,
                    }
                }
                sleep(Duration::from_millis(100)).await;
            }
        });
    })
}

#[test]
fn everybody_hears_the_own_answer() {
    library().sweep().runs(runs(60)).assert_holds();
}

#[test]
fn a_connection_that_breaks_is_closed() {
    let reset = Fault::Reset { a: "librarian".into(), b: "database".into() };
    let said: Vec<Said> = struck(library(), Duration::from_millis(8), reset);
    assert_eq!(said[..2], [Said::Closed, Said::Names]);
}
