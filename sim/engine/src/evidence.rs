//! Events emitted by hosts.
//!
//! Events of the [built-in schema](holdover_events::event) feed the built-in invariants and
//! acceptance checklist. Any other `Serialize + Debug` type can be an event too. Both kinds enter
//! the run's digest, appear in its timeline and can trigger faults.
//!
//! ```
//! #[derive(Debug, serde::Serialize)]
//! struct CardCharged { cents: u64 }
//!
//! let shop = holdover::system("shop", |world| {
//!     world.client("buyer", || async { holdover::emit(CardCharged { cents: 4_200 }) });
//! });
//! let run = shop.sweep().run_seed(holdover::random::Seed(7));
//! let charged = run.records.iter().filter_map(|record| record.event.get::<CardCharged>());
//! assert_eq!(charged.map(|charged| charged.cents).sum::<u64>(), 4_200);
//! ```

mod credential;
mod field;
mod marker;
mod pattern;
mod private;
mod secret;
mod transfer;

use std::any::Any;
use std::borrow::Cow;
use std::fmt::{self, Write as _};
use std::sync::{Arc, OnceLock};

use holdover_events::event::line::Field;
use holdover_events::event::{Event, EventKind};
use serde::{Deserialize, Serialize, Serializer};

#[doc(hidden)]
pub use credential::conceal_urls;
#[doc(hidden)]
pub use field::{conceal, is_setting_value};
#[doc(hidden)]
pub use holdover_wire::field_name::announces_credential;
#[doc(hidden)]
pub use secret::Secrets;
pub(crate) use transfer::Decoders;
use transfer::{Encoded, Transferred};

/// An event of the built-in schema or of a user-defined type.
#[derive(Clone)]
#[expect(clippy::large_enum_variant, reason = "a system mostly emits only one of the variants")]
pub enum Evidence {
    /// A built-in event.
    Known(Event),
    /// An event of any other type.
    Own(OwnEvent),
}

/// A type-erased, user-defined event.
#[derive(Clone)]
pub struct OwnEvent {
    kind: EventName,
    event: Arc<dyn Own>,
}

trait Own: fmt::Debug + Send + Sync {
    fn as_any(&self) -> &dyn Any;
    fn as_data(&self) -> &dyn erased_serde::Serialize;
}

impl<E: Serialize + fmt::Debug + Send + Sync + 'static> Own for E {
    fn as_any(&self) -> &dyn Any {
        self
    }

    fn as_data(&self) -> &dyn erased_serde::Serialize {
        self
    }
}

/// An event that a program printed.
#[derive(Serialize)]
#[serde(transparent)]
struct Printed {
    #[serde(skip)]
    name: String,
    fields: serde_json::Value,
}

impl fmt::Debug for Printed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        let mut fields = self.fields.as_object().into_iter().flatten();
        fields.try_for_each(|(key, value)| write!(f, " {key}={value}"))
    }
}

/// The display form of an event, without its secrets and the fields that are credentials. It is computed on
/// demand, because most runs are never displayed.
struct Masked {
    original: Evidence,
    secrets: Secrets,
    /// The serialized form, if it differs from the original's.
    data: OnceLock<Option<serde_json::Value>>,
}

impl fmt::Debug for Masked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plain = self.original.to_string();
        let shown = self.secrets.mask_displayed(&plain);
        if shown == plain { fmt::Debug::fmt(&self.original, f) } else { f.write_str(&shown) }
    }
}

impl Serialize for Masked {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let changed = self.data.get_or_init(|| {
            let plain = serde_json::to_value(&self.original).ok()?;
            let shown = field::conceal_json("", "", &self.secrets.mask_json(&plain));
            (shown != plain).then_some(shown)
        });
        match changed {
            Some(data) => data.serialize(serializer),
            None => self.original.serialize(serializer),
        }
    }
}

impl Evidence {
    /// Creates an event from a name and fields, as a program prints them.
    pub fn named(name: &str, fields: serde_json::Map<String, serde_json::Value>) -> Self {
        let mut fields = serde_json::Value::Object(fields);
        // The digest must not depend on serde_json's `preserve_order` feature.
        fields.sort_all_objects();
        let event = Arc::new(Printed { name: name.into(), fields });
        Self::Own(OwnEvent { kind: name.into(), event })
    }

    /// Wraps an event.
    pub fn new<E: Serialize + fmt::Debug + Send + Sync + 'static>(event: E) -> Self {
        let mut event = Some(event);
        let slot: &mut dyn Any = &mut event;
        if let Some(known) = slot.downcast_mut::<Option<Event>>().and_then(Option::take) {
            return Self::Known(known);
        }
        let event = event.expect("only a built-in event is taken");
        let kind = EventName(kind_of(&event, std::any::type_name::<E>()).into());
        Self::Own(OwnEvent { kind, event: Arc::new(event) })
    }

    /// Returns the event's type name, or its variant name for an enum, in kebab case.
    ///
    /// ```
    /// use holdover::evidence::{EventName, Evidence};
    ///
    /// #[derive(Debug, serde::Serialize)]
    /// enum Payment { CardCharged { cents: u64 }, CardDeclined }
    ///
    /// let kind = Evidence::new(Payment::CardCharged { cents: 4_200 }).kind();
    /// assert_eq!(kind, EventName::from("card-charged"));
    /// assert_ne!(kind, Evidence::new(Payment::CardDeclined).kind());
    /// ```
    pub fn kind(&self) -> EventName {
        match self {
            Self::Known(event) => event.kind().into(),
            Self::Own(own) => own.kind.clone(),
        }
    }

    /// Downcasts the event to `E`.
    ///
    /// # Panics
    ///
    /// Panics if an isolated host emitted an `E` that is not
    /// [registered](crate::world::World::event) or does not survive serialization.
    pub fn get<E: 'static>(&self) -> Option<&E> {
        let event: &dyn Any = match self {
            Self::Known(event) => event,
            Self::Own(own) => own.event.as_any(),
        };
        event
            .downcast_ref()
            .or_else(|| event.downcast_ref::<Transferred>()?.get())
            .or_else(|| event.downcast_ref::<Masked>()?.original.get())
    }

    /// Whether an isolated host has emitted the event, and [`get`](Self::get) cannot rebuild it.
    pub(crate) fn is_unreadable(&self) -> bool {
        let Self::Own(own) = self else { return false };
        own.event.as_any().downcast_ref::<Transferred>().is_some_and(Transferred::is_unreadable)
    }

    /// Removes secrets, and the fields that are credentials, from the event's text and serialized form.
    #[doc(hidden)]
    pub fn mask(&mut self, secrets: &Secrets) {
        // No field of a built-in event is a credential, and few have a secret.
        if let Self::Known(event) = &*self {
            if secrets.is_empty() || secrets.markers_in(&self.digest_input()).is_empty() {
                return;
            }
            if let Some(masked) = secrets.mask_data(event) {
                *self = Self::Known(masked);
                return;
            }
        }
        let masked =
            Masked { original: self.clone(), secrets: secrets.clone(), data: OnceLock::new() };
        *self = Self::Own(OwnEvent { kind: self.kind(), event: Arc::new(masked) });
    }

    /// Restores what [`mask`](Self::mask) has hidden, for a rule that judges a finished run again.
    #[doc(hidden)]
    pub fn reveal_fields(&mut self) {
        while let Some(masked) = self.as_masked() {
            *self = masked.original.clone();
        }
    }

    /// Returns the secrets that [`reveal_fields`](Self::reveal_fields) would show.
    #[doc(hidden)]
    pub fn secrets(&self) -> Option<&Secrets> {
        self.as_masked().map(|masked| &masked.secrets)
    }

    fn as_masked(&self) -> Option<&Masked> {
        let Self::Own(own) = self else { return None };
        (*own.event).as_any().downcast_ref()
    }

    /// Returns the event if it is a built-in one.
    pub fn known(&self) -> Option<&Event> {
        match self {
            Self::Known(event) => Some(event),
            Self::Own(_) => None,
        }
    }

    fn digest_input(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.write(&mut bytes);
        bytes
    }

    /// Appends the event's digest input to `buffer`.
    pub(crate) fn write(&self, buffer: &mut Vec<u8>) {
        match self {
            Self::Known(event) => {
                postcard::to_extend(event, buffer).expect("built-in events serialize");
            }
            Self::Own(OwnEvent { kind, event }) => {
                buffer.extend_from_slice(kind.as_str().as_bytes());
                // postcard cannot encode data of unknown length, such as a flattened field. Use the
                // `Debug` text then.
                let bytes = postcard::to_vec(event.as_data())
                    .unwrap_or_else(|_| format!("{event:?}").into_bytes());
                buffer.extend((bytes.len() as u64).to_le_bytes());
                buffer.extend(bytes);
            }
        }
    }
}

/// An event in a form that can leave the process of an isolated host.
#[derive(Serialize, Deserialize)]
pub(crate) enum Portable {
    /// As JSON, because some fields need a self-describing format.
    Known(String),
    Own(EventName, Encoded),
}

impl From<Evidence> for Portable {
    fn from(evidence: Evidence) -> Self {
        match evidence {
            Evidence::Known(event) => {
                Self::Known(serde_json::to_string(&event).expect("an event is plain data"))
            }
            Evidence::Own(OwnEvent { kind, event }) => {
                let id = Any::type_id(event.as_any());
                Self::Own(kind, Encoded::new(id, format!("{event:?}"), event.as_data()))
            }
        }
    }
}

impl Portable {
    pub(crate) fn import(self, decoders: &Decoders) -> Evidence {
        match self {
            Self::Known(json) => Evidence::Known(
                serde_json::from_str(&json).expect("built-in events survive serialization"),
            ),
            Self::Own(kind, encoded) => {
                Evidence::Own(OwnEvent { kind, event: Arc::new(decoders.decode(encoded)) })
            }
        }
    }
}

impl PartialEq for Evidence {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Known(one), Self::Known(other)) => one == other,
            (Self::Own(one), Self::Own(other)) => {
                one.kind == other.kind && one.to_string() == other.to_string()
            }
            _ => false,
        }
    }
}

impl Eq for Evidence {}

impl Serialize for Evidence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Known(event) => event.serialize(serializer),
            Self::Own(own) => erased_serde::serialize(own.event.as_data(), serializer),
        }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Known(event) => event.fmt(f),
            Self::Own(own) => own.fmt(f),
        }
    }
}

impl fmt::Debug for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Known(event) => event.fmt(f),
            Self::Own(own) => own.event.fmt(f),
        }
    }
}

impl fmt::Display for OwnEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.event)
    }
}

/// Fields that some invariants need but a [logged](crate::world::emit()) event omits.
///
/// ```
/// let shop = holdover::system("shop", |world| world.client("till", || async {
///     tracing::info!(target: "holdover", resource = "till", worker = "anna", epoch = 1, "lease-renewed");
/// }));
/// let run = shop.sweep().run_seed(holdover::random::Seed(7));
/// let unsaid = run.records[0].unsaid.as_ref().unwrap();
/// assert_eq!(unsaid.fields[0].as_str(), "expires_at_ns");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(alias = "MissingField")]
pub struct Unsaid {
    /// The fields that are missing.
    pub fields: Vec<Field>,
    /// The file and line that logged the event.
    pub source: String,
}

/// The rule that is broken by an event without its identifying fields.
#[doc(hidden)]
pub const EVIDENCE_IS_WHOLE: &str = "evidence-is-whole";

/// An event kind as plans and reports name it: `card-charged` for a type `CardCharged`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct EventName(Cow<'static, str>);

impl EventName {
    /// The name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<EventKind> for EventName {
    fn from(kind: EventKind) -> Self {
        Self(Cow::Borrowed(kind.as_str()))
    }
}

impl From<&str> for EventName {
    fn from(name: &str) -> Self {
        Self(Cow::Owned(name.to_owned()))
    }
}

impl PartialEq<EventKind> for EventName {
    fn eq(&self, kind: &EventKind) -> bool {
        self.as_str() == kind.as_str()
    }
}

impl PartialEq<&str> for EventName {
    fn eq(&self, name: &&str) -> bool {
        self.as_str() == *name
    }
}

impl fmt::Display for EventName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for EventName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// The first word of the event's `Debug` output, or else its type name, in kebab case.
fn kind_of(event: &dyn fmt::Debug, type_name: &str) -> String {
    let mut first = FirstWord(String::new());
    // The writer fails at the end of the word, which stops the formatting early.
    let _ = write!(first, "{event:?}");
    let FirstWord(word) = first;
    if word.starts_with(char::is_alphabetic) {
        return kebab(&word);
    }
    let plain = type_name.split('<').next().unwrap_or_default();
    kebab(plain.rsplit("::").next().unwrap_or_default().trim_start_matches('&'))
}

struct FirstWord(String);

impl fmt::Write for FirstWord {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for c in text.chars() {
            if !c.is_alphanumeric() && c != '_' {
                return Err(fmt::Error);
            }
            self.0.push(c);
        }
        Ok(())
    }
}

fn kebab(name: &str) -> String {
    let mut kebab = String::new();
    for c in name.chars() {
        if c == '_' || (c.is_uppercase() && !kebab.is_empty() && !kebab.ends_with('-')) {
            kebab.push('-');
        }
        if c != '_' {
            kebab.extend(c.to_lowercase());
        }
    }
    kebab
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Serialize)]
    enum Payment {
        Accepted { cents: u64 },
        CardDeclined,
    }

    #[test]
    fn an_event_is_named_after_its_type_or_variant() {
        let kind = |evidence: Evidence| evidence.kind().as_str().to_owned();
        assert_eq!(kind(Evidence::new(Payment::Accepted { cents: 1 })), "accepted");
        assert_eq!(kind(Evidence::new(Payment::CardDeclined)), "card-declined");
        assert_eq!(kind(Evidence::new("a text")), "str");
        assert_eq!(kind(Evidence::new(7_u32)), "u32");
        let known = Event::OutcomeUnknown {
            operation_id: "op".into(),
            attempt_id: holdover_events::identity::AttemptId(1),
        };
        let known = Evidence::new(known);
        assert!(known.known().is_some() && known.kind() == EventKind::OutcomeUnknown);
    }

    #[test]
    fn a_credential_is_concealed_in_any_event_and_stays_for_rules() {
        #[derive(Debug, Serialize)]
        struct Login {
            pin: u32,
        }
        let fields = serde_json::Map::from_iter([("pin".to_owned(), 4711.into())]);
        for plain in [Evidence::new(Login { pin: 4711 }), Evidence::named("login", fields)] {
            let mut event = plain.clone();
            event.mask(&Secrets::default());
            assert_eq!(event.to_string(), plain.to_string().replace("4711", "<credential>"));
            assert_eq!(serde_json::to_string(&event).unwrap(), r#"{"pin":"<credential>"}"#);
            assert_eq!(event.get::<Login>().is_some(), plain.get::<Login>().is_some());
            event.reveal_fields();
            assert_eq!(event.digest_input(), plain.digest_input());
        }
    }

    #[test]
    fn equal_events_have_equal_digest_input() {
        let of = |cents| Evidence::new(Payment::Accepted { cents });
        assert_eq!(of(1), of(1));
        assert_ne!(of(1), of(2));
        assert_eq!(of(1).digest_input(), of(1).digest_input());
        assert_ne!(of(1).digest_input(), of(2).digest_input());
        assert_eq!(serde_json::to_value(of(3)).unwrap()["Accepted"]["cents"], 3);
    }
}
