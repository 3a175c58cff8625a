//! A stand-in for a mail server. Each message that it accepts is an effect.

mod catcher;
mod mail;
mod session;
#[cfg(test)]
mod tests;

use std::net::SocketAddr;
use std::sync::Arc;

use holdover_wire::smtp::MESSAGE_LABEL;
use serde_json::{Map, Value};

pub use self::mail::Mail;
pub use self::session::{SmtpSession, SmtpStep};
use crate::api::Definition;
use crate::message::{Request, Response};
use crate::precondition::Preconditions;
use crate::route::Route;
use crate::write::{Answered, Basis, Change, Fate, Role, Write};

impl Route {
    /// Creates the route of a mail server's messages, which takes [`effect`](Self::effect),
    /// [`repeatable`](Self::repeatable) and [`event`](Self::event).
    #[expect(clippy::missing_panics_doc, reason = "the request is a valid constant")]
    pub fn mail() -> Self {
        let mut route = Self::new("POST /").expect("the request is valid");
        route.request = MESSAGE_LABEL.into();
        route
    }
}

impl Write {
    /// Whether it is a message to a mail server.
    pub fn is_mail(&self) -> bool {
        self.operation == MESSAGE_LABEL
    }
}

/// What the connections of one mail server share.
#[doc(hidden)]
pub struct Mailbox {
    definition: Arc<Definition>,
    messages: u32,
    inbox: catcher::Inbox,
}

/// The result of accepting a message.
#[doc(hidden)]
pub struct Accepted {
    pub reply: String,
    pub answered: Answered,
    pub write: Option<Write>,
    /// The name and the fields of the route's event.
    pub event: Option<(String, Map<String, Value>)>,
}

impl Mailbox {
    pub fn new(definition: Arc<Definition>) -> Self {
        Self { definition, messages: 0, inbox: catcher::Inbox::default() }
    }

    /// Answers as Mailpit, MailHog or MailDev would.
    pub fn answer(&mut self, request: &Request) -> Response {
        catcher::answer(&mut self.inbox, request)
    }

    pub fn accept(&mut self, mail: Mail, peer: SocketAddr, unix_s: i64) -> Accepted {
        self.messages += 1;
        let routes = &self.definition.routes;
        let index = routes.iter().position(|route| route.request == MESSAGE_LABEL);
        let route = index.map(|index| &routes[index]);
        let declared = route.and_then(|route| route.role);
        let role = declared.unwrap_or(Role::Effect);
        let parameters = mail.fields();
        let event = route.and_then(|route| route.event.clone()).map(|name| {
            let fields =
                parameters.iter().map(|(name, value)| (name.clone(), Value::from(&**value)));
            (name, fields.collect())
        });
        let write = Write {
            serial: self.messages,
            peer,
            unix_s,
            operation: MESSAGE_LABEL.into(),
            method: MESSAGE_LABEL.into(),
            path: String::new(),
            parameters,
            key: None,
            ignored_key: None,
            is_conditional: false,
            role,
            basis: if declared.is_some() { Basis::Declared } else { Basis::Promised },
            route: route.map(|route| route.request.clone()),
            fate: Fate::Landed,
            change: Change::Adds,
            object: None,
            issued: None,
            reverses: false,
            invites_payment: false,
            preconditions: Preconditions::default(),
        };
        let operation = write.operation.clone();
        // An application may store the id, which must look generated to the rules.
        let id = format!("Q{:09X}", self.messages);
        let reply = format!("250 2.0.0 OK: queued as {id}\r\n");
        self.inbox.add(id, mail, unix_s);
        Accepted {
            reply,
            answered: Answered {
                is_fallback: false,
                operation,
                role,
                status: 250,
                route: index,
                guess: None,
                unwatched: None,
            },
            write: write.is_watched().then_some(write),
            event,
        }
    }
}
