//! hyper: a truncated streaming body is never reported as complete.

use std::convert::Infallible;
use std::error::Error;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream;
use holdover::fault::Fault;
use holdover::prelude::*;
use holdover::system::Closure;
use http_body_util::{BodyExt, Empty, StreamBody};
use hyper::body::Frame;
use hyper::service::service_fn;
use hyper::{Request, Response, client, server};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use super::{events_with_fault_at, runs};

const PAGES: u8 = 20;
const PAGE: usize = 10_000;

async fn library() {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((stream, _)) = listener.accept().await {
        let lend = service_fn(async |_| {
            let pages = stream::unfold(0, |page| async move {
                sleep(Duration::from_millis(10)).await;
                let bytes = Bytes::from(vec![page; PAGE]);
                (page < PAGES).then_some((Ok::<_, Infallible>(Frame::data(bytes)), page + 1))
            });
            Ok::<_, Infallible>(Response::new(StreamBody::new(Box::pin(pages))))
        });
        tokio::spawn(
            server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), lend),
        );
    }
}

async fn borrow() -> Result<Bytes, Box<dyn Error>> {
    let stream = TcpStream::connect("library:80").await?;
    let (mut library, connection) = client::conn::http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    let request = Request::get("/book").header("host", "library").body(Empty::<Bytes>::new())?;
    let response = library.send_request(request).await?;
    if !response.status().is_success() {
        return Err(response.status().to_string().into());
    }
    Ok(response.into_body().collect().await?.to_bytes())
}

#[derive(Clone, Debug, PartialEq, Serialize)]
enum Book {
    Whole,
    Torn,
}

fn readers() -> Closure {
    holdover::system("hyper", |world| {
        world.host("library", library);
        world.client("reader", || async {
            loop {
                // Chunked encoding marks the end, so a successful read has the whole body.
                if let Ok(Ok(book)) = timeout(Duration::from_secs(2), borrow()).await {
                    let pages: Vec<_> = book.chunks(PAGE).map(|page| page[0]).collect();
                    ensure!("whole", pages.into_iter().eq(0..PAGES), "{} bytes", book.len());
                    return emit(Book::Whole);
                }
                emit(Book::Torn);
            }
        });
    })
}

#[test]
fn a_truncated_body_is_an_error() {
    readers().sweep().runs(runs(60)).assert_holds();
    let reset = Fault::Reset { a: "library".into(), b: "reader".into() };
    let books: Vec<Book> = events_with_fault_at(readers(), Duration::from_millis(100), reset);
    assert_eq!(books, [Book::Torn, Book::Whole]);
}
