//! A decoded request, without its parameter values.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use holdover_events::text::one_line;
use sha2::{Digest as _, Sha256};

use crate::access::{Access, Change, names};
use crate::response::Fingerprint;
use crate::store_error::Refusal;

/// The most characters in a label.
const CHARS_MAX: usize = 64;

/// The length of [`Request::shape_hash`] before it is encoded.
pub const SHAPE_HASH_BYTES: usize = 3;

/// An operation. Requests that are equal are occurrences of one site, so no field may hold a value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Request {
    /// The label, such as `UPDATE jobs`.
    pub text: String,
    /// Increasingly detailed labels, for a run in which different requests share `text`.
    pub longer_texts: [String; 3],
    /// Distinguishes requests with one label. It is the text of a statement or script without its values, or
    /// else a path or key, of which only the [actions](Self::with_actions) are shown.
    pub shape: String,
    /// The table, key prefix or route that it addresses, if that is known.
    pub target: String,
    /// Whether it only sets up a connection or a schema.
    pub is_setup: bool,
    /// Whether it may change the server's data.
    pub writes: bool,
    /// The last start or end of a transaction in it.
    pub boundary: Option<Boundary>,
    /// Whether the server holds it until there is data, as with `BLPOP`.
    pub blocks: bool,
    /// Whether it combines requests with different labels.
    pub(crate) is_compound: bool,
    pub(crate) aside: Aside,
}

/// The facts about a request that are not a part of its identity.
#[derive(Clone, Default)]
pub(crate) struct Aside {
    /// The request as release 84503030 labelled it, if that differs. Plans store labels, so it must still be found
    /// that way.
    released: Option<Arc<Request>>,
    /// The request before it was [masked](Request::masked), if it has a secret.
    unmasked: Option<Arc<Request>>,
    pub(crate) address: Option<Arc<Address>>,
    pub(crate) parameters: Option<Arc<Parameters>>,
    refusals: Vec<Refusal>,
    pub(crate) is_grpc: bool,
    change: Change,
}

/// The path or key with which a request's shape starts. Other requests may show that a part is a value.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Address {
    /// The method or command.
    pub(crate) verb: String,
    /// Each part, with the separator after it.
    pub(crate) parts: Vec<(String, Option<char>)>,
    pub(crate) is_route: bool,
}

impl Address {
    pub(crate) fn new(verb: &str, shape: &str, is_route: bool) -> Arc<Self> {
        const PARTS_MAX: usize = 16;
        let is_separator = |c: char| c == '/' || (!is_route && ":_-.|".contains(c));
        let mut separators = shape.chars().filter(|c| is_separator(*c));
        let parts = shape.split(is_separator).map(|part| (part.into(), separators.next()));
        Arc::new(Self { verb: verb.into(), parts: parts.take(PARTS_MAX).collect(), is_route })
    }

    /// The text of its first parts.
    pub(crate) fn join(&self, count: usize) -> String {
        self.parts[..count]
            .iter()
            .flat_map(|(part, separator)| part.chars().chain(*separator))
            .collect()
    }
}

/// The query and body of a request that names its operation in no known way.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Parameters {
    /// The names of the top-level fields, each with its value if that is a word.
    pub(crate) fields: BTreeMap<String, Option<String>>,
    /// Tells a retry from another request.
    pub(crate) content: Fingerprint,
}

// Its parameters have values, which are never shown.
impl fmt::Debug for Aside {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl PartialEq for Aside {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Aside {}

impl Hash for Aside {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl PartialOrd for Aside {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Aside {
    fn cmp(&self, _: &Self) -> Ordering {
        Ordering::Equal
    }
}

/// The start or end of a transaction.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Boundary {
    /// It starts.
    Begin,
    /// Its writes take effect.
    Commit,
    /// Its writes are discarded.
    Rollback,
}

impl Request {
    /// A request with only a label. It counts as a write, unless it is set-up.
    pub fn new(text: impl Into<String>, is_setup: bool) -> Self {
        let text = text.into();
        Self {
            longer_texts: std::array::from_fn(|_| text.clone()),
            text,
            shape: String::new(),
            target: String::new(),
            is_setup,
            writes: !is_setup,
            boundary: None,
            blocks: false,
            is_compound: false,
            aside: Aside::default(),
        }
    }

    /// Sets the label for a run in which different requests share this one's.
    pub(crate) fn with_longer_text(self, text: &str) -> Self {
        Self { longer_texts: std::array::from_fn(|_| text.into()), ..self }
    }

    /// The errors with which a real store could answer it at its place in the session.
    pub(crate) fn refusals(&self) -> &[Refusal] {
        &self.aside.refusals
    }

    pub(crate) fn with_refusals(mut self, refusals: Vec<Refusal>) -> Self {
        self.aside.refusals = refusals;
        self
    }

    /// What it does to its target. Equal requests may differ in this, as `DROP TABLE` and `DROP INDEX` do in a pipeline.
    pub fn change(&self) -> Change {
        self.aside.change
    }

    pub(crate) fn with_change(mut self, change: Change) -> Self {
        self.aside.change = change;
        self
    }

    /// Its access to the store with this role, without any field.
    pub(crate) fn access(&self, store: Arc<str>) -> Access {
        Access {
            store,
            collection: self.target.clone(),
            change: self.change(),
            fields: Vec::new(),
            mentions: names(&self.shape).map(str::to_lowercase).collect(),
        }
    }

    /// Changes the labels or the shape, and keeps the released ones for stored plans.
    pub(crate) fn refined(self, refine: impl FnOnce(&mut Self)) -> Self {
        let mut refined = self.clone();
        refine(&mut refined);
        if refined != self {
            refined.aside.released.get_or_insert_with(|| Arc::new(self));
        }
        refined
    }

    /// The request with the labels and shape that released plans have for it.
    pub fn released(&self) -> &Self {
        self.aside.released.as_deref().unwrap_or(self)
    }

    /// Replaces the secrets in its labels. Its shape and target stay, so rules still tell it from other requests.
    #[must_use]
    pub fn masked(self, mask: &dyn Fn(&str) -> String) -> Self {
        let mut masked = self.clone();
        for text in masked.longer_texts.iter_mut().chain([&mut masked.text]) {
            *text = mask(text);
        }
        if let Some(released) = &mut masked.aside.released {
            *released = Arc::new(Self::clone(released).masked(mask));
        }
        if masked != self || masked.released() != self.released() || mask(&self.shape) != self.shape
        {
            masked.aside.unmasked = Some(Arc::new(self));
        }
        masked
    }

    /// The request with the labels that it had before it was masked. They are compared, but never shown.
    pub fn unmasked(&self) -> &Self {
        self.aside.unmasked.as_deref().unwrap_or(self)
    }

    pub(crate) fn has_secret(&self) -> bool {
        self.aside.unmasked.is_some()
    }

    /// Combines requests that were sent together, and makes the labels printable.
    pub fn pipeline(parts: Vec<Self>) -> Option<Self> {
        let unmasked = if parts.iter().any(Self::has_secret) {
            Self::pipeline(parts.iter().map(|part| part.unmasked().clone()).collect()).map(Arc::new)
        } else {
            None
        };
        let is_refined = parts.iter().any(|part| part.aside.released.is_some());
        let released = parts.iter().filter(|_| is_refined).map(|part| part.released().clone());
        let released = Self::join(released.collect()).map(Arc::new);
        let change = Self::joint_change(&parts);
        let aside = Aside { released, unmasked, change, ..Aside::default() };
        Some(Self { aside, ..Self::join(parts)? })
    }

    /// A removal of tables, or else the first change that is known to write, or that of the first part after the set-up.
    fn joint_change(parts: &[Self]) -> Change {
        let removal = parts.iter().find(|part| part.change() == Change::Clear);
        let write = parts.iter().find(|part| part.change().is_direct());
        let first = parts.iter().find(|part| !part.is_setup);
        removal.or(write).or(first).map_or(Change::Unknown, Self::change)
    }

    fn join(mut parts: Vec<Self>) -> Option<Self> {
        if parts.iter().any(|part| !part.is_setup) {
            parts.retain(|part| !part.is_setup);
        }
        parts.dedup();
        let is_setup = parts.first()?.is_setup;
        let label = |text: &dyn Fn(&Self) -> &str| {
            let mut texts: Vec<_> = parts.iter().map(text).collect();
            texts.dedup();
            let mut text = texts.join("; ");
            if let Some((end, _)) = text.char_indices().nth(CHARS_MAX) {
                text.replace_range(end.., "...");
            }
            one_line(&text)
        };
        let shapes: Vec<_> = parts.iter().map(|part| &*part.shape).collect();
        let mut targets = parts.iter().map(|part| &part.target);
        Some(Self {
            text: label(&|part| &part.text),
            longer_texts: std::array::from_fn(|level| label(&|part| &part.longer_texts[level])),
            shape: shapes.join("; "),
            target: targets.find(|target| !target.is_empty()).cloned().unwrap_or_default(),
            is_setup,
            writes: parts.iter().any(|part| part.writes),
            boundary: parts.iter().rev().find_map(|part| part.boundary),
            blocks: parts.iter().any(|part| part.blocks),
            is_compound: parts.iter().any(|part| part.is_compound || part.text != parts[0].text),
            aside: Aside::default(),
        })
    }

    /// Whether it does more than set up a connection or delimit a transaction.
    pub fn is_work(&self) -> bool {
        !self.is_setup && !self.is_boundary()
    }

    /// Whether it combines requests with different labels.
    pub fn is_compound(&self) -> bool {
        self.is_compound
    }

    /// Whether it only starts or ends a transaction.
    pub fn is_boundary(&self) -> bool {
        self.boundary.is_some() && !self.is_compound && !self.writes && self.target.is_empty()
    }

    /// A short hash that tells apart requests with one label.
    pub fn shape_hash(&self) -> String {
        hex::encode(&Sha256::digest(&self.shape)[..SHAPE_HASH_BYTES])
    }
}
