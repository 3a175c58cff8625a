//! The methods of AMQP 0-9-1 with RabbitMQ's extensions, and the few arguments that matter to an observer.
//!
//! The `amq-protocol` crate has them all, but includes a TCP and TLS client.

use std::ops::RangeInclusive;

use bytes::Buf as _;

use crate::identifier::without_values;
use crate::request::Boundary;
use crate::words::ID;

pub(super) enum ClientMethod<'a> {
    /// Sets up or closes a connection, channel, exchange, queue or consumer.
    Setup {
        name: &'static str,
        waits: bool,
    },
    OpenChannel,
    SelectConfirms {
        waits: bool,
    },
    SelectTransactions,
    EndTransaction(&'static str, Boundary),
    Publish {
        destination: String,
    },
    Consume {
        queue: String,
        consumer: &'a [u8],
        waits: bool,
    },
    /// Takes one or all messages from a queue.
    Take {
        name: &'static str,
        queue: String,
        waits: bool,
    },
    /// Acknowledges or rejects deliveries.
    Settle {
        name: &'static str,
        tags: RangeInclusive<u64>,
        requeues: bool,
    },
    /// Answers a method of the server.
    Reply,
}

pub(super) enum ServerMethod<'a> {
    /// Answers a method, and has nothing to add.
    Reply,
    ConsumeOk {
        consumer: &'a [u8],
    },
    GetOk {
        tag: u64,
        is_redelivered: bool,
    },
    GetEmpty,
    Deliver {
        consumer: &'a [u8],
        tag: u64,
    },
    Return {
        destination: String,
    },
    Confirm {
        tags: RangeInclusive<u64>,
        is_accepted: bool,
    },
    Close {
        name: &'static str,
        code: u16,
    },
    Notice(&'static str),
}

const CONNECTION: u16 = 10;
const CHANNEL: u16 = 20;
const EXCHANGE: u16 = 40;
const QUEUE: u16 = 50;
const BASIC: u16 = 60;
const CONFIRM: u16 = 85;
const TX: u16 = 90;

impl<'a> ClientMethod<'a> {
    pub(super) fn parse(payload: &'a [u8]) -> Option<Self> {
        let mut rest = Arguments(payload);
        let setup = |name, waits| Self::Setup { name, waits };
        Some(match (rest.short()?, rest.short()?) {
            (CONNECTION, 11 | 21 | 70) => setup("authenticate", true),
            (CONNECTION, 31) => setup("connection.open", false),
            (CONNECTION, 40) => setup("connection.open", true),
            (CONNECTION, 50) => setup("disconnect", true),
            (CONNECTION, 51) | (CHANNEL, 21 | 41) | (BASIC, 31) => Self::Reply,
            (CHANNEL, 10) => Self::OpenChannel,
            (CHANNEL, 20) => setup("channel.flow", true),
            (CHANNEL, 40) => setup("channel.close", true),
            (EXCHANGE, 10) => setup("exchange.declare", !rest.skip(2)?.bit(4)?),
            (EXCHANGE, 20) => setup("exchange.delete", !rest.skip(1)?.bit(1)?),
            (EXCHANGE, 30) => setup("exchange.bind", !rest.skip(3)?.bit(0)?),
            (EXCHANGE, 40) => setup("exchange.unbind", !rest.skip(3)?.bit(0)?),
            (QUEUE, 10) => setup("queue.declare", !rest.skip(1)?.bit(4)?),
            (QUEUE, 20) => setup("queue.bind", !rest.skip(3)?.bit(0)?),
            (QUEUE, 30) => Self::Take {
                name: "queue.purge",
                queue: rest.skip(0)?.name()?,
                waits: !rest.bit(0)?,
            },
            (QUEUE, 40) => setup("queue.delete", !rest.skip(1)?.bit(2)?),
            (QUEUE, 50) => setup("queue.unbind", true),
            (BASIC, 10) => setup("basic.qos", true),
            (BASIC, 20) => Self::Consume {
                queue: rest.skip(0)?.name()?,
                consumer: rest.string()?,
                waits: !rest.bit(3)?,
            },
            (BASIC, 30) => setup("basic.cancel", !rest.string().and(rest.bit(0))?),
            (BASIC, 40) => Self::Publish { destination: rest.skip(0)?.destination()? },
            (BASIC, 70) => {
                Self::Take { name: "basic.get", queue: rest.skip(0)?.name()?, waits: true }
            }
            (BASIC, 80) => Self::Settle { name: "basic.ack", tags: rest.tags()?, requeues: false },
            (BASIC, 90) => {
                let tag = rest.tag()?;
                Self::Settle { name: "basic.reject", tags: tag..=tag, requeues: rest.bit(0)? }
            }
            (BASIC, 100) => setup("basic.recover", false),
            (BASIC, 110) => setup("basic.recover", true),
            (BASIC, 120) => {
                Self::Settle { name: "basic.nack", tags: rest.tags()?, requeues: rest.bit(1)? }
            }
            (CONFIRM, 10) => Self::SelectConfirms { waits: !rest.bit(0)? },
            (TX, 10) => Self::SelectTransactions,
            (TX, 20) => Self::EndTransaction("tx.commit", Boundary::Commit),
            (TX, 30) => Self::EndTransaction("tx.rollback", Boundary::Rollback),
            _ => return None,
        })
    }
}

impl<'a> ServerMethod<'a> {
    pub(super) fn parse(payload: &'a [u8]) -> Option<Self> {
        let mut rest = Arguments(payload);
        Some(match (rest.short()?, rest.short()?) {
            (CONNECTION, 50) => Self::Close { name: "connection.close", code: rest.short()? },
            (CONNECTION, 60) => Self::Notice("connection.blocked"),
            (CONNECTION, 61) => Self::Notice("connection.unblocked"),
            (CHANNEL, 20) => Self::Notice("channel.flow"),
            (CHANNEL, 40) => Self::Close { name: "channel.close", code: rest.short()? },
            (BASIC, 21) => Self::ConsumeOk { consumer: rest.string()? },
            (BASIC, 30) => Self::Notice("basic.cancel"),
            (BASIC, 50) => Self::Return { destination: rest.skip(1)?.destination()? },
            (BASIC, 60) => Self::Deliver { consumer: rest.string()?, tag: rest.tag()? },
            (BASIC, 71) => Self::GetOk { tag: rest.tag()?, is_redelivered: rest.bit(0)? },
            (BASIC, 72) => Self::GetEmpty,
            (BASIC, 80) => Self::Confirm { tags: rest.tags()?, is_accepted: true },
            (BASIC, 120) => Self::Confirm { tags: rest.tags()?, is_accepted: false },
            (CONNECTION | CHANNEL | EXCHANGE | QUEUE | BASIC | CONFIRM | TX, _) => Self::Reply,
            _ => return None,
        })
    }
}

struct Arguments<'a>(&'a [u8]);

impl<'a> Arguments<'a> {
    fn short(&mut self) -> Option<u16> {
        self.0.try_get_u16().ok()
    }

    fn tag(&mut self) -> Option<u64> {
        self.0.try_get_u64().ok()
    }

    /// A delivery tag, with the earlier ones if the flag `multiple` follows it.
    fn tags(&mut self) -> Option<RangeInclusive<u64>> {
        Some(match (self.tag()?, self.bit(0)?) {
            (0, true) => 0..=u64::MAX,
            (tag, true) => 0..=tag,
            (tag, false) => tag..=tag,
        })
    }

    /// Flags share a byte, so this does not advance.
    fn bit(&self, position: u8) -> Option<bool> {
        Some(self.0.first()? >> position & 1 == 1)
    }

    fn string(&mut self) -> Option<&'a [u8]> {
        let length = self.0.try_get_u8().ok()?;
        self.0.split_off(..usize::from(length))
    }

    /// Skips the number with which most methods start, and then some strings.
    fn skip(&mut self, strings: usize) -> Option<&mut Self> {
        self.short()?;
        (0..strings).try_for_each(|_| self.string().map(drop))?;
        Some(self)
    }

    fn name(&mut self) -> Option<String> {
        const GENERATED: [&str; 3] = ["amq.gen-", "amq.rabbitmq.reply-to.", "spring.gen-"];
        let name = String::from_utf8_lossy(self.string()?);
        let prefix = GENERATED.iter().find(|prefix| name.starts_with(**prefix));
        Some(prefix.map_or_else(|| without_values(&name), |prefix| format!("{prefix}{ID}")))
    }

    /// An exchange and a routing key. With the default exchange, that is a queue's name.
    fn destination(&mut self) -> Option<String> {
        Some(format!("{} {}", self.name()?, self.name()?).trim().into())
    }
}
