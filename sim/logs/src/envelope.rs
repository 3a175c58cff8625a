//! Recursive unwrapping of envelopes, down to the records that an application logged.

use crate::literal::{self, Rewritten};
use crate::mapping::Mapping;
use crate::names::Role;
use crate::node::{Member, Node};
use crate::problem::Problem;
use crate::record::{Class, Record};
use crate::resemblance::{is_source_code, resembles_receipt};
use crate::text;

/// One result of decoding.
#[derive(Debug)]
#[non_exhaustive]
pub enum Decoded<'a> {
    /// A structured record.
    Record(&'a Record<'a>),
    /// A line without a record, such as prose or a traceback.
    Unstructured,
    /// Input that may hold an event but could not be read, with its line.
    Unread(u64, Problem),
}

impl Decoded<'_> {
    /// Returns whether this accounts for a receipt: as read, ignored or unreadable.
    pub(crate) fn is_receipt(&self) -> bool {
        match self {
            Self::Record(record) => record.class() != Class::Unrelated,
            Self::Unstructured => false,
            Self::Unread(..) => true,
        }
    }
}

/// The most significant result that part of a line produced.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Found {
    Nothing,
    Record,
    /// A receipt, whether or not it could be read.
    Receipt,
}

/// The position of a node within its envelopes.
#[derive(Clone, Copy, Default)]
struct Context<'a> {
    envelope: Option<&'a Record<'a>>,
    /// Whether the node is merely an attribute, which is only reported if it holds a receipt.
    is_attribute: bool,
    depth: u8,
}

/// Bounds the recursion through objects and through JSON encoded in strings.
const DEPTH_MAX: u8 = 64;

/// Unwraps one line or document.
pub(crate) struct Unwrapper<'a> {
    pub(crate) mapping: &'a Mapping,
    pub(crate) emit: &'a mut dyn FnMut(Decoded<'_>),
    pub(crate) line: u64,
    /// Whether a string within a record may hold a map of a programming language.
    pub(crate) reads_literals: bool,
}

/// The text of a multi-line document, for finding the line of each object in it.
#[derive(Default)]
struct LineIndex<'a> {
    text: &'a str,
    offset: usize,
}

impl LineIndex<'_> {
    /// Advances to the start of an object and returns the number of lines passed.
    fn advance(&mut self, members: &[Member<'_>]) -> Option<u64> {
        // Keys are borrowed from the text, so their address gives their position.
        let key = members.first()?.key.as_ptr().addr().checked_sub(self.text.as_ptr().addr())?;
        let passed = self.text.get(self.offset..key)?;
        let passed = &passed[..passed.rfind('{')?];
        self.offset += passed.len();
        Some(passed.matches('\n').count() as u64)
    }
}

impl Unwrapper<'_> {
    /// Unwraps a parsed value. `document` is its text, if that spans lines.
    pub(crate) fn value(&mut self, node: &Node<'_>, document: &str) {
        let index = &mut LineIndex { text: document, offset: 0 };
        if self.node(node, Context::default(), index) == Found::Nothing {
            (self.emit)(Decoded::Unstructured);
        }
    }

    pub(crate) fn text_line(&mut self, line: &str) {
        self.value(&Node::Text(line.into()), "");
    }

    pub(crate) fn report(&mut self, problem: Problem) {
        (self.emit)(Decoded::Unread(self.line, problem));
    }

    fn node(&mut self, node: &Node<'_>, context: Context<'_>, index: &mut LineIndex<'_>) -> Found {
        if context.depth > DEPTH_MAX {
            self.report(Problem::Unreadable(format!("more than {DEPTH_MAX} levels of nesting")));
            return Found::Receipt;
        }
        let context = Context { depth: context.depth + 1, ..context };
        match node {
            Node::Null | Node::Flag(_) | Node::Number(_) | Node::Decimal(_) => Found::Nothing,
            Node::Text(text) if self.reads_literals && context.envelope.is_some() => {
                match literal::rewrite(text, self.mapping) {
                    Rewritten::Changed(text) => self.string(&text, context),
                    // Loggers shorten the payloads that they quote in attributes.
                    Rewritten::Unreadable | Rewritten::Incomplete { is_event: true }
                        if !context.is_attribute =>
                    {
                        self.report(literal::unreadable());
                        Found::Receipt
                    }
                    _ => self.string(text, context),
                }
            }
            Node::Text(text) => self.string(text, context),
            Node::Object(members) => self.object(members, context, index),
            Node::Array(items) => {
                // journald writes a message with control characters as an array of bytes.
                let byte = |item: &Node<'_>| match item {
                    Node::Number(number) => u8::try_from(*number).ok(),
                    _ => None,
                };
                if let Some(bytes) = items.iter().map(byte).collect::<Option<Vec<_>>>() {
                    return self.string(&String::from_utf8_lossy(&bytes), context);
                }
                items
                    .iter()
                    .map(|item| self.node(item, context, index))
                    .max()
                    .unwrap_or(Found::Nothing)
            }
        }
    }

    fn object(
        &mut self,
        members: &[Member<'_>],
        context: Context<'_>,
        index: &mut LineIndex<'_>,
    ) -> Found {
        self.line += index.advance(members).unwrap_or(0);
        let record = Record::new(self.line, members, context.envelope, self.mapping);
        if matches!(record.class(), Class::BuiltIn(_) | Class::Ignored) {
            (self.emit)(Decoded::Record(&record));
            return Found::Receipt;
        }
        let is_unnamed = record.class() == Class::Unnamed;
        let is_leaf = context.is_attribute || is_unnamed || record.event().is_some();
        let is_message = |member: &&Member<'_>| matches!(member.role, Role::Message | Role::Event);
        let others = members.iter().filter(|member| !is_message(member));
        let mut found = Found::Nothing;
        for member in members.iter().filter(is_message).chain(others) {
            let is_attribute = is_leaf || !is_message(&member) && member.role != Role::Batch;
            let inner = Context { envelope: Some(&record), is_attribute, ..context };
            found = found.max(self.node(&member.value, inner, index));
            // Some loggers repeat the message under a second key.
            if found == Found::Receipt && is_message(&member) {
                return found;
            }
        }
        // The fields of a container were already classified with the record that owns them.
        let is_owned = context.is_attribute
            && context
                .envelope
                .is_some_and(|outer| outer.owns(members) || outer.class() == Class::Unnamed);
        if is_unnamed && !is_owned && found != Found::Receipt {
            (self.emit)(Decoded::Record(&record));
            return Found::Receipt;
        }
        if found == Found::Nothing && !context.is_attribute {
            (self.emit)(Decoded::Record(&record));
            return Found::Record;
        }
        found
    }

    fn string(&mut self, text: &str, context: Context<'_>) -> Found {
        let text = text.trim_end();
        if text.trim_start().starts_with(['{', '[', '"'])
            && let Ok(node) = serde_json::from_str(text)
        {
            return self.node(&node, context, &mut LineIndex::default());
        }
        if text.contains('\x1b') {
            let plain = anstream::adapter::strip_str(text).to_string().replace('\x1b', "");
            return self.string(&plain, context);
        }
        if text.contains('\n') {
            let context = Context { is_attribute: true, ..context };
            return text
                .lines()
                .map(|line| self.string(line, context))
                .max()
                .unwrap_or(Found::Nothing);
        }
        if is_source_code(text) {
            return Found::Nothing;
        }
        let text::Parsed { members, unparsed } = text::parse(text, self.mapping);
        // A malformed tail may hold a second receipt, or the rest of this one.
        let is_cut = text::starts_like_json(unparsed)
            && unparsed.contains("\"event\"")
            && !unparsed.ends_with('}');
        if is_cut || resembles_receipt(unparsed, self.mapping) {
            self.report(Problem::Text);
            return Found::Receipt;
        }
        let is_record = members.len() >= 3
            || members
                .iter()
                .any(|member| matches!(member.role, Role::Event | Role::Message | Role::Batch));
        let has_json = members.iter().any(|member| !member.value.members().is_empty());
        let context = Context { is_attribute: context.is_attribute || !is_record, ..context };
        let found = match &members[..] {
            [] => Found::Nothing,
            members => self.object(members, context, &mut LineIndex::default()),
        };
        if found != Found::Receipt && !has_json && resembles_receipt(text, self.mapping) {
            self.report(Problem::Text);
            return Found::Receipt;
        }
        found
    }
}
