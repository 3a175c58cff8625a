//! What the requests of a whole run show about their parts: which are values, and which select an operation.
//!
//! Merging two operations can hide a bug, whereas splitting one only costs runs. Parts are therefore merged only
//! on strong evidence. A trigger cannot depend on later traffic, so plans never store the result.

use std::collections::{BTreeMap, BTreeSet};

use crate::request::{Address, Parameters, Request};
use crate::words::{ID, is_word, key_prefix};

/// This many different segments after the name of a collection are its members. Few have as many fixed routes.
const MEMBERS_MIN: usize = 8;

/// The same for the parts of a key, which has no such name. A job queue has about a dozen fixed keys.
const KEYS_MIN: usize = 16;

/// A route with more combinations of field names than this has a map as its body, or many optional fields.
const STRUCTURES_MAX: usize = 24;

/// The usual names of a field that selects an operation.
const SELECTORS: [&str; 10] =
    ["_method", "action", "cmd", "command", "event", "kind", "method", "op", "operation", "type"];

/// Another field is taken for a selector if it has few words, each in this many different writes on average.
const WRITES_PER_WORD_MIN: usize = 4;

/// The most sites into which such fields split a route.
const VARIANTS_MAX: usize = 12;

/// The conventions of one run.
#[derive(Clone, Default)]
pub struct Vocabulary {
    /// Each method or command, with the start of a path or key that a value follows.
    before_values: BTreeSet<(String, String)>,
    /// By label and shape.
    routes: BTreeMap<(String, String), Fields>,
}

/// The fields of one route.
#[derive(Clone, Default)]
struct Fields {
    /// Those whose presence does not tell operations apart.
    ignored: BTreeSet<String>,
    /// Those whose value does, although their name is unusual.
    selectors: BTreeSet<String>,
}

impl Vocabulary {
    /// Learns from every request of a run, before they are combined into pipelines.
    pub fn learn<'a>(requests: impl IntoIterator<Item = &'a Request>) -> Self {
        let requests: Vec<_> = requests.into_iter().collect();
        let mut vocabulary = Self::default();
        let addresses: BTreeSet<_> =
            requests.iter().filter_map(|one| one.aside.address.as_deref()).collect();
        vocabulary.learn_values(addresses.into_iter().cloned().collect());
        let mut routes = BTreeMap::<_, (bool, BTreeSet<_>)>::new();
        for request in requests {
            if let Some(parameters) = request.aside.parameters.as_deref() {
                let Request { text, shape, writes, .. } = vocabulary.merge(request.clone());
                routes
                    .entry((text, shape))
                    .or_insert((writes, BTreeSet::new()))
                    .1
                    .insert(parameters);
            }
        }
        let learn = |(route, (writes, all))| (route, Fields::learn(&all, writes));
        vocabulary.routes = routes.into_iter().map(learn).collect();
        vocabulary
    }

    /// Goes from left to right, so that the members of all collections of one kind count together.
    fn learn_values(&mut self, mut addresses: Vec<Address>) {
        for index in 1..addresses.iter().map(|one| one.parts.len()).max().unwrap_or(0) {
            let mut siblings = BTreeMap::<_, BTreeSet<_>>::new();
            for address in addresses.iter().filter(|address| may_be_value(address, index)) {
                let parts = siblings.entry(start(address, index)).or_default();
                parts.insert(&address.parts[index].0);
                if parts.len() >= if address.is_route { MEMBERS_MIN } else { KEYS_MIN } {
                    self.before_values.insert(start(address, index));
                }
            }
            for address in &mut addresses {
                self.hide_value(address, index);
            }
        }
    }

    fn hide_value(&self, address: &mut Address, index: usize) -> bool {
        let is_value =
            may_be_value(address, index) && self.before_values.contains(&start(address, index));
        if is_value {
            address.parts[index].0 = ID.into();
        }
        is_value
    }

    /// The operation of which a request is an occurrence.
    pub fn operation(&self, request: Request) -> Request {
        let request = self.merge(request);
        let Some(parameters) = request.aside.parameters.clone() else { return request };
        let unknown = Fields::default();
        let fields =
            self.routes.get(&(request.text.clone(), request.shape.clone())).unwrap_or(&unknown);
        request.refined(|request| fields.split(request, &parameters))
    }

    fn merge(&self, request: Request) -> Request {
        let Some(mut address) = request.aside.address.as_deref().cloned() else { return request };
        let count = address.parts.len();
        let exact = address.join(count);
        let hidden: Vec<_> =
            (1..count).filter(|index| self.hide_value(&mut address, *index)).collect();
        if hidden.is_empty() {
            return request;
        }
        let target = if address.is_route {
            let segments = request.target.split('/').enumerate();
            let general =
                segments.map(|(index, own)| if hidden.contains(&index) { ID } else { own });
            general.collect::<Vec<_>>().join("/")
        } else {
            key_prefix(&address.join(count))
        };
        request.refined(|request| {
            request.shape = request.shape.replacen(&exact, &address.join(count), 1);
            for text in request.longer_texts.iter_mut().chain([&mut request.text]) {
                *text = text.replacen(&format!(" {}", request.target), &format!(" {target}"), 1);
            }
            request.target = target;
        })
    }
}

fn start(address: &Address, index: usize) -> (String, String) {
    (address.verb.clone(), address.join(index))
}

/// Rules out the parts that name a kind of object or an action, however many there are.
fn may_be_value(Address { verb, parts, is_route }: &Address, index: usize) -> bool {
    let part = |index: usize| parts.get(index).map(|(part, _)| &**part);
    let (Some(previous), Some(own), next) = (part(index - 1), part(index), part(index + 1)) else {
        return false;
    };
    if own.is_empty() || previous == ID || next == Some(ID) {
        return false;
    }
    let is_action = own.contains(':')
        || own.starts_with('_')
        || (verb == "POST" && next.is_none_or(str::is_empty));
    let is_collection = is_word(own) && own.ends_with('s');
    !is_route || (previous.ends_with('s') && !is_action && !is_collection)
}

impl Fields {
    fn learn(all: &BTreeSet<&Parameters>, writes: bool) -> Self {
        let structures: BTreeSet<Vec<_>> =
            all.iter().map(|one| one.fields.keys().collect()).collect();
        let mut counts = BTreeMap::<_, usize>::new();
        for name in structures.iter().flatten().filter(|_| structures.len() > STRUCTURES_MAX) {
            *counts.entry(*name).or_default() += 1;
        }
        let ignored =
            counts.into_iter().filter(|(_, count)| *count == 1).map(|(name, _)| name.clone());
        let variants = |names: &BTreeSet<String>| {
            let words = |one: &&Parameters| -> Option<Vec<_>> {
                names.iter().map(|name| one.fields.get(name)?.clone()).collect()
            };
            all.iter()
                .map(words)
                .collect::<Option<BTreeSet<_>>>()
                .map_or(0, |distinct| distinct.len())
        };
        let is_few =
            |count: usize| (2..=VARIANTS_MAX.min(all.len() / WRITES_PER_WORD_MIN)).contains(&count);
        let mut selectors = BTreeSet::new();
        for name in structures.first().into_iter().flatten().filter(|_| writes) {
            let alone = BTreeSet::from([(*name).clone()]);
            if is_few(variants(&alone)) && variants(&(&selectors | &alone)) <= VARIANTS_MAX {
                selectors.extend(alone);
            }
        }
        Self { ignored: ignored.collect(), selectors }
    }

    fn split(&self, request: &mut Request, parameters: &Parameters) {
        let (mut names, mut selected) = (Vec::new(), request.text.clone());
        for (name, word) in
            parameters.fields.iter().filter(|(name, _)| !self.ignored.contains(*name))
        {
            names.push(&**name);
            request.shape.extend([" ", name]);
            let is_usual = SELECTORS.iter().any(|usual| name.eq_ignore_ascii_case(usual));
            if let Some(word) =
                word.as_deref().filter(|_| is_usual || self.selectors.contains(name))
            {
                request.shape.extend(["=", word]);
                // The word of an unusual selector may be a value after all, so it is not shown.
                if is_usual {
                    selected.extend([" ", name, "=", word]);
                }
            }
        }
        let with_names = |count: usize| match &names[..count.min(names.len())] {
            [] => selected.clone(),
            names => format!("{selected} with {}", names.join(", ")),
        };
        request.longer_texts = [0, 2, usize::MAX].map(with_names);
    }
}
