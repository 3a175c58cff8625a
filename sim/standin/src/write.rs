//! The facts that a stand-in reports about each request.

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;

use holdover_wire::field_name::is_within_credential;
use serde::{Deserialize, Serialize, Serializer};

use crate::precondition::{Preconditions, Unmet};
use crate::words;

/// A longer value is left out. It is never cut, because only a whole secret can be masked.
const VALUE_CHARS_MAX: usize = 80;
const SHOWN_FIELDS_MAX: usize = 8;

/// The way in which the rules treat an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[doc(hidden)]
pub enum Role {
    /// Each request that is carried out counts.
    Effect,
    /// It sets a state, so a repetition changes nothing.
    Update,
    /// It is not a `GET`, but only reads or may be repeated.
    Exempt,
    Read,
}

/// The source of a request's [`Role`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Basis {
    /// Its route says so.
    Declared,
    /// Its method or protocol says so.
    Promised,
    /// Only its name or its fields suggest it.
    Guessed,
}

/// A request of any kind. Watchers receive it as `Sight::Shown`.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Answered {
    /// The request without its values, as a route would name it.
    pub operation: String,
    pub role: Role,
    pub status: u16,
    /// The index of the route that matched.
    pub route: Option<usize>,
    /// The body without credentials, unless a route or an earlier request has determined it.
    pub guess: Option<String>,
    /// The request, if only a guess says that it has no effect. No event reports it then.
    pub unwatched: Option<Box<Write>>,
    /// Whether the stand-in has a provider that does not know the request, so that the generic store has answered.
    pub is_fallback: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Fate {
    Landed,
    /// It received the stored response of its key.
    Replayed,
    /// Its key belongs to the write with this serial number, which has other parameters.
    KeyReused(u32),
    /// Its key was in use, its condition was false, or its object was gone.
    Refused,
}

/// The relation of a write to its object's earlier state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub enum Change {
    Adds,
    Replaces,
    Merges,
    Deletes,
}

/// The event for a request that the rules watch.
#[derive(Clone)]
#[doc(hidden)]
pub struct Write {
    /// Counts the requests to one stand-in.
    pub serial: u32,
    pub peer: SocketAddr,
    pub unix_s: i64,
    pub operation: String,
    pub method: String,
    pub path: String,
    /// The fields of the query and the body by their dotted paths, without the key and signatures.
    pub parameters: BTreeMap<String, String>,
    pub key: Option<String>,
    /// A header that looks like a key, but that the stand-in was not told to honour.
    pub ignored_key: Option<(String, String)>,
    pub is_conditional: bool,
    pub role: Role,
    pub basis: Basis,
    /// The request of the route that matched, as the user has written it.
    pub route: Option<String>,
    pub fate: Fate,
    pub change: Change,
    /// The path of the object, if the request identifies one.
    pub object: Option<String>,
    /// The number in the id of the object that it has created.
    pub issued: Option<u32>,
    /// Whether it takes back the creation of an object that it names.
    pub reverses: bool,
    /// Whether its object is a page on which a buyer may pay later. That payment is its effect.
    pub invites_payment: bool,
    pub preconditions: Preconditions,
}

impl Write {
    pub fn has_landed(&self) -> bool {
        self.fate == Fate::Landed
    }

    /// Whether it is an effect or an update, which the rules judge.
    pub fn is_watched(&self) -> bool {
        matches!(self.role, Role::Effect | Role::Update)
    }

    /// Whether it took effect, and a repetition would add another effect.
    pub fn is_effect(&self) -> bool {
        self.has_landed() && self.role == Role::Effect
    }

    /// The object whose state it has set.
    pub fn updated_object(&self) -> Option<&str> {
        self.object.as_deref().filter(|_| self.has_landed() && self.change != Change::Adds)
    }

    /// The parameters without a checked epoch, which changes in a takeover although the intent does not.
    pub(crate) fn intended(&self) -> impl Iterator<Item = (&String, &String)> {
        let epoch = self.preconditions.epoch.as_ref().filter(|epoch| epoch.is_enforced);
        self.parameters.iter().filter(move |(name, _)| epoch.is_none_or(|one| one.name != **name))
    }

    /// A parameter as `name=value`, unless it is a credential or long.
    pub fn field(&self, name: &str) -> String {
        match self.parameters.get(name).map(|value| shown(name, value)) {
            None => format!("no {}", name.escape_debug()),
            Some(value) if value.contains(' ') => format!("{}={value:?}", name.escape_debug()),
            Some(value) => format!("{}={}", name.escape_debug(), value.escape_debug()),
        }
    }

    /// The method, the path and the first parameters.
    pub fn request(&self) -> String {
        let name = self.operation.splitn(3, ' ').nth(2).map(Into::into);
        let fields = self.parameters.keys().take(SHOWN_FIELDS_MAX).map(|name| self.field(name));
        let more = (self.parameters.len() > SHOWN_FIELDS_MAX).then(|| "...".into());
        let start = [self.method.clone(), self.path.escape_debug().to_string()];
        // A mail has no path.
        let start = start.into_iter().filter(|part| !part.is_empty());
        start.chain(name).chain(fields).chain(more).collect::<Vec<_>>().join(" ")
    }
}

pub(crate) fn shown<'a>(name: &str, value: &'a str) -> &'a str {
    let is_hidden = value.chars().count() > VALUE_CHARS_MAX || is_within_credential(name);
    if is_hidden { "..." } else { value }
}

/// A value as it enters the digest. Saved plans depend on these words, so they never change. Reports conceal
/// credentials afterwards, as in every event.
fn digested<'a>(name: &str, value: &'a str) -> &'a str {
    const OMITTED: &str = "password passwd secret token key apikey auth authorization \
        credential credentials signature sig assertion cvc card";
    let is_omitted = value.chars().count() > VALUE_CHARS_MAX || words::has_any(name, OMITTED);
    if is_omitted { "..." } else { value }
}

/// The first word is the name of the event.
impl fmt::Debug for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = match self.fate {
            Fate::Landed => "api_write",
            Fate::Replayed => "api_replay",
            Fate::KeyReused(_) | Fate::Refused => "api_refusal",
        };
        write!(f, "{name} {}", self.request())?;
        match &self.preconditions.unmet {
            None | Some(Unmet::Tag) => Ok(()),
            Some(unmet) => write!(f, " ({unmet})"),
        }
    }
}

impl Serialize for Write {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields: BTreeMap<_, _> =
            self.parameters.iter().map(|(name, value)| (&**name, digested(name, value))).collect();
        fields.extend([("operation", &*self.operation), ("path", &self.path)]);
        fields.extend(self.key.as_deref().map(|key| ("idempotency_key", key)));
        fields.serialize(serializer)
    }
}
