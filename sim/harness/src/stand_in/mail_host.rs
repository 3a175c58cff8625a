//! The sockets and timers around a stand-in for a mail server.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::num::NonZeroU16;
use std::rc::Rc;
use std::time::Duration;

use holdover_engine::net::TcpStream;
use holdover_standin::{Accepted, Mailbox, Request, SmtpSession, SmtpStep};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

use super::clock::now;
use super::host::{closes, listen, read, report};
use crate::time::sleep;

/// Its clients start with a handshake, so it does not offer `STARTTLS`.
const IMPLICIT_TLS_PORT: u16 = 465;

/// The standard ports, and those of common providers and development servers.
pub(super) const PORTS: [u16; 5] = [25, IMPLICIT_TLS_PORT, 587, 1025, 2525];

/// Those of MailDev, and of Mailpit and MailHog.
pub(super) const HTTP_PORTS: [u16; 2] = [1080, 8025];

/// The time from a message's effect to its confirmation.
const QUEUEING_TIME: Duration = Duration::from_millis(5);

pub(super) async fn serve(mailbox: Mailbox, has_tls: bool, further_port: Option<NonZeroU16>) {
    let mailbox = Rc::new(RefCell::new(mailbox));
    let ports: BTreeSet<_> = PORTS.into_iter().chain(further_port.map(NonZeroU16::get)).collect();
    for &port in &ports {
        let mailbox = Rc::clone(&mailbox);
        drop(tokio::task::spawn_local(listen(port, move |stream, peer| {
            let session = SmtpSession::new(has_tls && port != IMPLICIT_TLS_PORT);
            converse(stream, peer, session, Rc::clone(&mailbox))
        })));
    }
    for port in HTTP_PORTS.into_iter().filter(|port| !ports.contains(port)) {
        let mailbox = Rc::clone(&mailbox);
        drop(tokio::task::spawn_local(listen(port, move |stream, _| {
            show_mail(stream, Rc::clone(&mailbox))
        })));
    }
    std::future::pending::<()>().await;
}

async fn show_mail(stream: TcpStream, mailbox: Rc<RefCell<Mailbox>>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    loop {
        let (head, body) = match read(&mut stream).await? {
            Ok(request) => request,
            Err(refusal) => return stream.write_all(&refusal.parts("", true).concat()).await,
        };
        let closes = closes(&head);
        let request =
            Request { method: head.method, target: head.target, headers: head.headers, body };
        let response = mailbox.borrow_mut().answer(&request);
        stream.write_all(&response.parts(&request.method, closes).concat()).await?;
        if closes {
            return Ok(());
        }
    }
}

async fn converse(
    stream: TcpStream,
    peer: SocketAddr,
    mut session: SmtpSession,
    mailbox: Rc<RefCell<Mailbox>>,
) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    stream.write_all(SmtpSession::GREETING.as_bytes()).await?;
    loop {
        let mut data = stream.fill_buf().await?;
        let available = data.len();
        if available == 0 {
            return Ok(());
        }
        let step = session.read(&mut data);
        let consumed = available - data.len();
        stream.consume(consumed);
        match step {
            None => {}
            Some(SmtpStep::Reply(text)) => stream.write_all(text.as_bytes()).await?,
            Some(SmtpStep::Close(text)) => return stream.write_all(text.as_bytes()).await,
            Some(SmtpStep::Accept(mail)) => {
                let Accepted { reply, answered, write, event } =
                    mailbox.borrow_mut().accept(mail, peer, now().unix_s);
                report(&answered, write, event);
                sleep(QUEUEING_TIME).await;
                stream.write_all(reply.as_bytes()).await?;
            }
        }
    }
}
