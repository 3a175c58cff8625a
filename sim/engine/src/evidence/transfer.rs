//! Events on their way from an isolated host to the rules.
//!
//! `emit` requires only `Serialize`, so a type can be rebuilt only if the test has registered it.

use std::any::{Any, TypeId, type_name};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::{Mutex, PoisonError};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::Value;

/// A serialized event of a user-defined type.
///
/// It has two encodings because neither covers all types: JSON lacks NaN and structured map keys,
/// and postcard lacks flattened fields and untagged enums.
#[derive(Serialize, Deserialize)]
pub(crate) struct Encoded {
    type_key: u64,
    debug: String,
    json: Result<String, String>,
    postcard: Option<Vec<u8>>,
}

/// An event from another process. It prints and serializes as it did there.
pub(super) struct Transferred {
    type_key: u64,
    debug: String,
    json: Value,
    /// `None` if the type is not registered.
    decoded: Option<Decoded>,
}

type Decoded = Result<Box<dyn Any + Send + Sync>, String>;

/// The registered event types.
#[derive(Default)]
pub(crate) struct Decoders(BTreeMap<u64, fn(&Encoded) -> Decoded>);

/// Both processes run the same executable, so they agree on type ids.
fn type_key(id: TypeId) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(id)
}

impl Encoded {
    pub(super) fn new(id: TypeId, debug: String, data: &dyn erased_serde::Serialize) -> Self {
        let json = serde_json::to_string(data).map_err(|error| error.to_string());
        Self { type_key: type_key(id), debug, json, postcard: postcard::to_vec(data).ok() }
    }

    /// Rejects a copy that prints differently, as one with a skipped field does.
    fn decode<E: DeserializeOwned + Debug>(&self) -> Result<E, String> {
        // Sorted, because the entries of a hash map change their order.
        let sorted = |text: &str| {
            let mut words: Vec<_> = text.split([' ', ',', '{', '}']).map(str::to_owned).collect();
            words.sort_unstable();
            words
        };
        let is_intact = |copy: &E| {
            let debug = format!("{copy:?}");
            debug == self.debug || sorted(&debug) == sorted(&self.debug)
        };
        let copy = self.postcard.as_ref().and_then(|bytes| postcard::from_bytes(bytes).ok());
        if let Some(copy) = copy.filter(is_intact) {
            return Ok(copy);
        }
        let copy = serde_json::from_str(self.json.as_ref()?).map_err(|error| error.to_string())?;
        if is_intact(&copy) { Ok(copy) } else { Err(format!("it became `{copy:?}`")) }
    }
}

impl Decoders {
    pub(crate) fn add<E: DeserializeOwned + Debug + Send + Sync + 'static>(&mut self) {
        self.0.insert(type_key(TypeId::of::<E>()), |encoded| Ok(Box::new(encoded.decode::<E>()?)));
    }

    pub(crate) fn add_strings(&mut self) {
        self.add::<String>();
        self.0.insert(type_key(TypeId::of::<&str>()), |encoded| {
            Ok(Box::new(intern(encoded.decode()?)))
        });
    }

    pub(super) fn decode(&self, encoded: Encoded) -> Transferred {
        let decoded = self.0.get(&encoded.type_key).map(|decode| decode(&encoded));
        let Encoded { type_key, debug, json, .. } = encoded;
        let json = json.ok().and_then(|json| serde_json::from_str(&json).ok());
        let mut json = json.unwrap_or_else(|| Value::from(&*debug));
        // The digest must not depend on serde_json's `preserve_order` feature.
        json.sort_all_objects();
        Transferred { type_key, debug, json, decoded }
    }
}

/// Leaks each distinct string once. They are literals, so there are few.
fn intern(text: String) -> &'static str {
    static KNOWN: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let interned = known.get(text.as_str()).copied().unwrap_or_else(|| text.leak());
    known.insert(interned);
    interned
}

impl Transferred {
    pub(super) fn is_unreadable(&self) -> bool {
        !matches!(self.decoded, Some(Ok(_)))
    }

    /// Panics if the event is an `E` that could not be rebuilt: `None` would let a rule pass unchecked.
    pub(super) fn get<E: 'static>(&self) -> Option<&E> {
        let name = type_name::<E>();
        match &self.decoded {
            Some(Ok(event)) => event.downcast_ref(),
            _ if self.type_key != type_key(TypeId::of::<E>()) => None,
            Some(Err(reason)) => panic!(
                "the event `{self:?}` of an isolated host does not survive serialization: {reason}"
            ),
            None => panic!(
                "the test reads events of type `{name}` from an isolated host: derive `Deserialize` for \
                 it, and add `.event::<{name}>()` to the system or the world"
            ),
        }
    }
}

impl Debug for Transferred {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.debug)
    }
}

impl Serialize for Transferred {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}
