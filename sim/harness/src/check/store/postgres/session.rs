//! A connection to a PostgreSQL server, with the simple queries of its protocol.
//!
//! A driver would bring its own sockets, timers and randomness, and none of them is simulated.

use holdover_engine::net::TcpStream;
use holdover_history::rows::Row;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, BufReader};

use super::super::query::{malformed, without_reader};
use super::super::{Source, Unread, password};

const PROTOCOL_3: u32 = 3 << 16;

/// The codes with which a server asks for a password, or accepts it.
const ACCEPTED: u32 = 0;
const CLEARTEXT: u32 = 3;
const MD5: u32 = 5;
const SASL: u32 = 10;
const SASL_CONTINUE: u32 = 11;
const SASL_FINAL: u32 = 12;

/// PostgreSQL takes the user from the start-up message instead.
const SCRAM_FIRST: &str = "n=,r=holdover";

/// The SQLSTATEs of an unknown user, a wrong password, an unknown database and a missing privilege.
const REFUSALS: [&str; 4] = ["28000", "28P01", "3D000", "42501"];

pub(super) struct Session(BufReader<TcpStream>);

impl Session {
    pub(super) async fn open(source: &Source, database: &str) -> Result<Self, Unread> {
        let login = &source.database.login;
        let user = login.user.as_deref().unwrap_or("postgres");
        let mut session = Self(BufReader::new(TcpStream::connect(&*source.address()).await?));
        let options = format!("user\0{user}\0database\0{database}\0client_encoding\0UTF8\0\0");
        session.send(b"", &[&PROTOCOL_3.to_be_bytes()[..], options.as_bytes()].concat()).await?;
        session.log_in(user, &login.password).await?;
        Ok(session)
    }

    /// Answers the server's challenges until it is ready.
    async fn log_in(&mut self, user: &str, password: &str) -> Result<(), Unread> {
        loop {
            let body = match self.receive().await? {
                (b'R', body) => body,
                (b'E', body) if REFUSALS.contains(&&*error_field(&body, b'C')) => {
                    return Err(Unread::Refused(error_field(&body, b'M')));
                }
                (b'E', body) => return Err(Unread::Failed(error_field(&body, b'M'))),
                (b'Z', _) => return Ok(()),
                _ => continue,
            };
            let (code, challenge) = body.split_first_chunk().ok_or_else(malformed)?;
            let answer = match u32::from_be_bytes(*code) {
                ACCEPTED | SASL_FINAL => continue,
                _ if password.is_empty() => {
                    return Err(Unread::Refused(format!("the user {user} needs a password")));
                }
                CLEARTEXT => format!("{password}\0").into_bytes(),
                MD5 => (password::salted_md5(user, password, challenge) + "\0").into_bytes(),
                SASL => {
                    let first = format!("n,,{SCRAM_FIRST}");
                    let length = u32::try_from(first.len()).expect("it is a short constant");
                    [&b"SCRAM-SHA-256\0"[..], &length.to_be_bytes(), first.as_bytes()].concat()
                }
                SASL_CONTINUE => {
                    let challenge = String::from_utf8_lossy(challenge);
                    password::scram(password, SCRAM_FIRST, &challenge)
                        .ok_or_else(malformed)?
                        .into_bytes()
                }
                _ => {
                    return Err(Unread::Refused(format!(
                        "the user {user} cannot log in with a password"
                    )));
                }
            };
            self.send(b"p", &answer).await?;
        }
    }

    pub(super) async fn close(mut self) -> Result<(), Unread> {
        self.send(b"X", b"").await
    }

    /// The rows of each statement that returns any columns.
    pub(super) async fn query(&mut self, statements: &str) -> Result<Vec<Vec<Row>>, Unread> {
        self.send(b"Q", format!("{statements}\0").as_bytes()).await?;
        let mut results = Vec::<Vec<Row>>::new();
        loop {
            match self.receive().await? {
                (b'T', _) => results.push(Vec::new()),
                (b'D', body) => results
                    .last_mut()
                    .ok_or_else(malformed)?
                    .push(row(&body).ok_or_else(malformed)?),
                (b'E', body) => return Err(Unread::Failed(error_field(&body, b'M'))),
                (b'Z', _) => return Ok(results),
                _ => {}
            }
        }
    }

    async fn send(&mut self, tag: &[u8], body: &[u8]) -> Result<(), Unread> {
        let length = u32::try_from(body.len() + 4).map_err(|_| malformed())?;
        Ok(self.0.write_all(&[tag, &length.to_be_bytes(), body].concat()).await?)
    }

    /// The tag and the body of the next message.
    async fn receive(&mut self) -> Result<(u8, Vec<u8>), Unread> {
        let tag = self.0.read_u8().await?;
        let length = self.0.read_u32().await?.saturating_sub(4);
        let mut body = Vec::new();
        (&mut self.0).take(length.into()).read_to_end(&mut body).await?;
        Ok((tag, body))
    }
}

fn error_field(body: &[u8], tag: u8) -> String {
    let field = body.split(|byte| *byte == 0).find_map(|field| field.strip_prefix(&[tag]));
    without_reader(&String::from_utf8_lossy(field.unwrap_or_default()))
}

fn row(mut body: &[u8]) -> Option<Row> {
    let mut row = Row::new();
    for _ in 0..u16::from_be_bytes(*body.split_off(..2)?.first_chunk()?) {
        let value = match usize::try_from(i32::from_be_bytes(*body.split_off(..4)?.first_chunk()?))
        {
            Ok(length) => Some(String::from_utf8_lossy(body.split_off(..length)?).into()),
            Err(_) => None,
        };
        row.push(value);
    }
    Some(row)
}
