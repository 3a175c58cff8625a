//! One structured log record, with its envelopes removed and the mapping applied.

use std::cmp::Reverse;

use holdover_events::event::EventKind;
use holdover_events::event::line::{Field, Fields, Value};

use crate::mapping::Mapping;
use crate::names::{self, Role};
use crate::node::{Member, Node};
use crate::time;

type Scope<'a> = &'a [Member<'a>];

/// A structured log record: a built-in event, an application's own event, or any other message.
#[derive(Debug)]
pub struct Record<'a> {
    line: u64,
    root: Scope<'a>,
    /// The objects that hold the record's fields, in order of precedence.
    scopes: Vec<Scope<'a>>,
    envelope: Option<&'a Record<'a>>,
    mapping: &'a Mapping,
    name: Option<&'a str>,
    /// The value of the `event` key. `name` may come from the message instead.
    event: Option<&'a str>,
    class: Class,
}

/// A record's relation to the built-in events.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Class {
    BuiltIn(EventKind),
    /// Looks like a receipt, but its event name is missing, misspelt or unknown.
    Unnamed,
    /// Listed under `ignore` in the mapping.
    Ignored,
    Unrelated,
}

impl<'a> Record<'a> {
    pub(crate) fn new(
        line: u64,
        root: Scope<'a>,
        envelope: Option<&'a Record<'a>>,
        mapping: &'a Mapping,
    ) -> Self {
        let mut scopes = Vec::new();
        collect_scopes(root, &mut scopes);
        // An application's fields take precedence over a logger's own `host` or `version`.
        scopes.sort_by_cached_key(|scope| {
            Reverse(scope.iter().filter(|member| matches!(member.role, Role::Field(_))).count())
        });
        let (name, event, class) = (None, None, Class::Unrelated);
        let mut record = Self { line, root, scopes, envelope, mapping, name, event, class };
        record.find_name();
        record.class = record.classify();
        record
    }

    /// Returns the line on which the record starts, counted from 1.
    pub fn line(&self) -> u64 {
        self.line
    }

    /// Returns the built-in name of the event, or else the value of the record's `event` key.
    pub fn event(&self) -> Option<&'a str> {
        match self.class {
            Class::BuiltIn(kind) => Some(kind.as_str()),
            _ => self.event,
        }
    }

    /// Returns the name of an application's own event: one that is not built in, does not misspell
    /// a built-in name and is not marked as a receipt.
    pub fn custom_event(&self) -> Option<&'a str> {
        self.event.filter(|name| match self.class {
            Class::BuiltIn(_) => false,
            Class::Unnamed => !self.has(Field::Holdover) && names::misspelt_event(name).is_none(),
            Class::Ignored | Class::Unrelated => true,
        })
    }

    /// Returns the record as a JSON object. Mapped fields, and those in a logger's containers such
    /// as `extra`, are also copied to the top level.
    pub fn to_json(&self) -> serde_json::Map<String, serde_json::Value> {
        let mapped = self.mapping.fields.iter();
        let mapped = mapped.filter_map(|(field, _)| Some((field.as_str(), self.mapped(*field)?)));
        let members = self.root.iter().chain(self.members());
        let mut object = serde_json::Map::new();
        for (key, node) in mapped.chain(members.map(|member| (&*member.key, &member.value))) {
            object.entry(key).or_insert_with(|| node.to_json());
        }
        object
    }

    /// Returns the value of any field, by name or dotted path.
    ///
    /// Negative numbers and fractions are returned as text.
    pub fn get(&self, path: &str) -> Option<Value<'a>> {
        let mapped = names::field(path).and_then(|field| self.mapped(field));
        mapped.or_else(|| self.find(path))?.value()
    }

    /// Returns every scalar value with its dotted path, as logged.
    pub fn values(&self) -> Vec<(String, Value<'a>)> {
        let mut values = Vec::new();
        collect_values("", self.root, &mut values);
        values
    }

    /// Returns the built-in fields, if the record is a built-in event or looks like one.
    ///
    /// Pass them to [`read_event`](crate::read_event) to get the event.
    pub fn fields(&self) -> Option<Fields<'a>> {
        let name = match self.class {
            Class::BuiltIn(kind) => Some(kind.as_str()),
            Class::Unnamed => self.name,
            Class::Ignored | Class::Unrelated => return None,
        };
        let mut fields = Fields::default();
        if let Some(name) = name {
            fields.set(Field::Event, name);
        }
        let mut taken = [false; Field::ALL.len()];
        taken[Field::Event as usize] = true;
        for (field, path) in &self.mapping.fields {
            let value = self.mapped(*field).and_then(Node::value);
            let was_taken = taken[*field as usize];
            taken[*field as usize] |= path.is_empty() || value.is_some();
            if let Some(value) = value.filter(|_| !was_taken) {
                fields.set(*field, value);
            }
        }
        let receipt = self.nested_receipt();
        for scope in &self.scopes {
            // A key repeated within one object is kept, so that a contradiction is reported.
            let shadowed = taken;
            let is_receipt = receipt.is_some_and(|receipt| std::ptr::eq(receipt, *scope));
            for (field, value) in scope.iter().filter_map(|member| self.built_in(member)) {
                let field = if is_receipt {
                    Field::named(&format!("receipt_{}", field.as_str()))
                } else {
                    Some(field)
                };
                if let Some(field) = field.filter(|field| !shadowed[*field as usize]) {
                    taken[field as usize] = true;
                    fields.set(field, value);
                }
            }
        }
        if !taken[Field::Host as usize]
            && let Some(host) = self.host()
        {
            fields.set(Field::Host, host);
        }
        if !taken[Field::AtNs as usize]
            && let Some(at_ns) = self.at_ns()
        {
            fields.set(Field::AtNs, at_ns);
        }
        Some(fields)
    }

    /// Returns the texts under the keys that loggers use for a message.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &'a str> {
        let messages = self.members().filter(|one| matches!(one.role, Role::Message | Role::Event));
        messages.filter_map(|member| member.value.text())
    }

    pub(crate) fn class(&self) -> Class {
        self.class
    }

    /// Returns the event name or message, as logged.
    pub(crate) fn logged_name(&self) -> Option<&'a str> {
        self.name
    }

    /// Returns whether the record comes from a log query, whose results are sorted by time.
    #[doc(hidden)]
    pub fn is_exported(&self) -> bool {
        self.root.iter().any(|member| member.role == Role::Export)
            || self.envelope.is_some_and(Record::is_exported)
    }

    /// Returns whether an object is one of the record's containers.
    pub(crate) fn owns(&self, object: &[Member<'_>]) -> bool {
        self.scopes.iter().any(|scope| std::ptr::addr_eq(scope.as_ptr(), object.as_ptr()))
    }

    fn members(&self) -> impl Iterator<Item = &'a Member<'a>> {
        self.scopes.iter().copied().flatten()
    }

    fn find(&self, path: &str) -> Option<&'a Node<'a>> {
        self.scopes.iter().find_map(|scope| resolve(scope, path))
    }

    fn mapped(&self, field: Field) -> Option<&'a Node<'a>> {
        let paths =
            self.mapping.fields.iter().filter(|(own, path)| *own == field && !path.is_empty());
        paths.into_iter().find_map(|(_, path)| {
            std::iter::successors(Some(self), |record| record.envelope)
                .find_map(|record| record.find(path))
        })
    }

    /// Returns the built-in field that a member supplies under its own name.
    fn built_in(&self, member: &'a Member<'a>) -> Option<(Field, Value<'a>)> {
        let Role::Field(field) = member.role else { return None };
        let value = member.value.value()?;
        // Collectors use these keys for objects of their own.
        let is_foreign =
            value == Value::Other && matches!(field, Field::Host | Field::Resource | Field::Source);
        // With `resource=order`, the key `order` is no longer the built-in field of that name.
        let is_remapped =
            self.mapping.fields.iter().any(|(_, path)| names::same(path, &member.key));
        (!is_foreign && !is_remapped && !is_container(member)).then_some((field, value))
    }

    fn has(&self, field: Field) -> bool {
        self.members()
            .any(|member| member.role == Role::Field(field) && self.built_in(member).is_some())
            || self.mapped(field).is_some()
    }

    /// Returns the `receipt` object of a completion, which supplies the `receipt_*` fields.
    fn nested_receipt(&self) -> Option<Scope<'a>> {
        if self.class != Class::BuiltIn(EventKind::OperationCompleted) {
            return None;
        }
        let receipt = self.find("receipt")?.members();
        // A logger may also put the whole event under that key.
        let is_inside = |member: &Member<'_>| {
            receipt.as_ptr_range().contains(&std::ptr::from_ref(member).cast())
        };
        let mut outside = self.members().filter(|member| !is_inside(member));
        (self.mapped(Field::OperationId).is_some()
            || outside.any(|member| member.role == Role::Field(Field::OperationId)))
        .then_some(receipt)
    }

    fn find_name(&mut self) {
        let texts = |role| {
            // The outermost name wins over that of a nested receipt.
            let members = self.root.iter().chain(self.members());
            members
                .filter(move |member| member.role == role)
                .filter_map(|member| member.value.text())
        };
        let is_name = |text: &&str| !text.is_empty() && !text.starts_with('{');
        let mapped = self.mapped(Field::Event).and_then(Node::text);
        let explicit = mapped.or_else(|| texts(Role::Event).find(is_name));
        let mut candidates =
            explicit.into_iter().chain(texts(Role::Message)).chain(texts(Role::Type));
        let known = candidates
            .find(|name| self.mapping.event(name).is_some() || self.mapping.ignores(name));
        let name = known.or(explicit).or_else(|| texts(Role::Message).find(is_name));
        drop(candidates);
        (self.name, self.event) = (name, explicit);
    }

    fn classify(&self) -> Class {
        use Field::{Epoch, Holdover, IntentHash, OperationId, Resource, VersionAfter, Worker};
        if self.name.is_some_and(|name| self.mapping.ignores(name)) {
            return Class::Ignored;
        }
        if let Some(kind) = self.name.and_then(|name| self.mapping.renamed(name)) {
            return Class::BuiltIn(kind);
        }
        let is_prose = self.name.is_some_and(|name| name.trim().contains(' '));
        let has_at_least = |count: usize| {
            let core = [OperationId, Resource, Epoch, IntentHash, Worker];
            core.into_iter().filter(|field| self.has(*field)).nth(count - 1).is_some()
        };
        // Other software also logs "Lease renewed" and "reconciled".
        let fits = |kind: EventKind| match kind {
            EventKind::Dispatched | EventKind::Reconciled if !self.has(OperationId) => {
                has_at_least(3)
            }
            _ if is_prose => has_at_least(2) || self.has(OperationId) && self.has(Field::To),
            _ => {
                let is_exact = self.event.is_some() && self.name == Some(kind.as_str());
                is_exact || names::is_distinctive(kind) || has_at_least(1)
            }
        };
        let kind =
            self.name.map_or(self.mapping.default_event.filter(|_| has_at_least(2)), names::event);
        if let Some(kind) = kind.filter(|kind| fits(*kind) || self.has(Holdover)) {
            return Class::BuiltIn(kind);
        }
        // Loggers repeat bound context on prose messages, so those need more to count as receipts.
        let is_token = |member: &Member<'_>| member.role == Role::Token;
        let has_token = self.root.len() >= 3
            && self
                .members()
                .any(|member| is_token(member) || member.value.members().iter().any(is_token));
        let has_identity = || {
            self.has(OperationId) && (self.has(Epoch) || self.has(IntentHash)) && has_at_least(3)
        };
        let has_receipt_fields =
            (has_token || has_identity()) && (!is_prose || self.has(VersionAfter));
        let is_misspelt = || {
            (self.event.is_some() && !is_prose || has_at_least(2))
                && self.name.and_then(names::misspelt_event).is_some_and(fits)
        };
        let mentions_event = || {
            let mut words = self.name.unwrap_or_default().split(' ');
            has_at_least(3)
                && words.any(|word| names::event(word).is_some_and(names::is_distinctive))
        };
        if self.has(Holdover) || has_receipt_fields || is_misspelt() || mentions_event() {
            Class::Unnamed
        } else {
            Class::Unrelated
        }
    }

    fn host(&self) -> Option<&'a str> {
        let ranked = self.members().filter_map(|member| match member.role {
            Role::Host(rank) => Some((rank, member.value.text()?)),
            Role::Field(Field::Host) => {
                let name = resolve(member.value.members(), "name").unwrap_or(&member.value);
                Some((u8::MAX, name.text()?))
            }
            _ => None,
        });
        ranked.min().map(|(_, host)| host).or_else(|| self.envelope?.host())
    }

    fn at_ns(&self) -> Option<u64> {
        let ranked = self.members().filter_map(|member| {
            let Role::Time(rank) = member.role else { return None };
            // loguru's time is an object.
            let time = resolve(member.value.members(), "timestamp").unwrap_or(&member.value);
            Some((rank, time::unix_ns(&time.value()?)?))
        });
        ranked.min().map(|(_, at_ns)| at_ns).or_else(|| self.envelope?.at_ns())
    }
}

/// Returns whether a member is an object with more fields of the enclosing record.
fn is_container(member: &Member<'_>) -> bool {
    let inner = member.value.members();
    match member.role {
        Role::Container | Role::Message | Role::Event | Role::Field(Field::Resource) => {
            !inner.is_empty()
        }
        Role::Field(Field::Payload) => {
            inner.iter().any(|member| member.role == Role::Field(Field::Epoch))
        }
        _ => false,
    }
}

fn collect_scopes<'a>(scope: Scope<'a>, scopes: &mut Vec<Scope<'a>>) {
    /// Bounds the work for a deeply nested line, whose every level is tried as a record.
    const SCOPES_MAX: usize = 16;
    scopes.push(scope);
    for member in scope.iter().filter(|member| is_container(member)) {
        if scopes.len() < SCOPES_MAX {
            collect_scopes(member.value.members(), scopes);
        }
    }
}

fn collect_values<'a>(prefix: &str, scope: Scope<'a>, values: &mut Vec<(String, Value<'a>)>) {
    /// Longer paths are left out, because each value would repeat them.
    const PATH_BYTES_MAX: usize = 256;
    for Member { key, value, .. } in scope {
        match value.value().filter(|_| prefix.len() + key.len() <= PATH_BYTES_MAX) {
            Some(Value::Other) => {
                collect_values(&format!("{prefix}{key}."), value.members(), values);
            }
            Some(value) => values.push((format!("{prefix}{key}"), value)),
            None => {}
        }
    }
}

/// Follows a dotted path. A key may itself contain dots.
fn resolve<'a>(scope: Scope<'a>, path: &str) -> Option<&'a Node<'a>> {
    let child = |key| {
        let exact = scope.iter().find(|member| member.key == key);
        let member = exact.or_else(|| scope.iter().find(|member| names::same(&member.key, key)))?;
        member.value.value().map(|_| &member.value)
    };
    child(path).or_else(|| {
        let mut dots = path.match_indices('.');
        dots.find_map(|(dot, _)| resolve(child(&path[..dot])?.members(), &path[dot + 1..]))
    })
}
