//! The meaning of a request, from its method and the conventions of common APIs.
//!
//! A request that no convention explains counts as an effect. That mistake shows as a failure with its
//! remedy. The opposite one would hide a bug, so the rules ask before they rely on a convention.

use holdover_wire::graphql;
use serde_json::Value;

use crate::body::{Format, Input};
use crate::words::{self, has_any, is_among, is_id, is_plural};

/// Verbs that start the name of a procedure.
const READS: &str = "get list describe search query find fetch lookup retrieve count validate \
    preview estimate calculate encrypt decrypt";
const UPDATES: &str = "update set edit upsert rename modify";
const REMOVALS: &str = "delete remove destroy";
const CREATIONS: &str = "create send post add publish insert append";

/// Reads whose verbs change the state elsewhere, as in `receivePayment` and `scanTicket`.
const AWS_READS: &str =
    "ReceiveMessage Scan AssumeRole AssumeRoleWithSAML AssumeRoleWithWebIdentity";

/// Last segments that only read. `list` could also be a noun.
const SEARCHES: &str = "search msearch mget query lookup find validate preview introspect";
const DOTTED_READS: &str = "get list info history replies members test";
const TOKENS: &str = "token access_token access_tokens accessToken login authenticate";

/// Actions that move an object into a state. A provider refuses or ignores the second one.
const TRANSITIONS: &str = "cancel void confirm capture finalize close reopen archive unarchive \
    activate deactivate enable disable pause resume approve attach detach expire revoke";
const REVERSALS: &str = "refund refunds cancel cancellation cancellations void reverse reversal \
    reversals revoke rollback undo release archive";

/// Sets that relate existing objects. Adding a member twice leaves one.
const RELATIONS: &str = "associations assignees followers watchers reactions";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Action {
    Read,
    Search,
    Token,
    Completion,
    Create,
    Replace,
    Update,
    Transition,
    Delete,
}

/// The place in which a request names its operation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Style {
    Rest,
    /// The last segment, as in `chat.postMessage`.
    Procedure,
    /// `X-Amz-Target`, `SOAPAction` or the field `Action`.
    Named,
    GraphQl,
    JsonRpc,
}

pub(crate) struct Operation {
    pub(crate) action: Action,
    pub(crate) style: Style,
    pub(crate) name: String,
    /// A later field of a GraphQL mutation that is an effect, although the first is none.
    pub(crate) further_effect: Option<String>,
}

impl Operation {
    /// `exists` says whether the path is that of a stored object.
    pub(crate) fn of(input: &Input<'_>, exists: bool) -> Self {
        let method = &*input.request.method;
        let document = graphql::operation(&input.body).or_else(|| graphql::operation(&input.query));
        let is_query = document.as_ref().is_some_and(|one| one.writes == Some(false));
        let mutation = document.as_ref().filter(|one| one.writes == Some(true));
        let is_effect =
            |field: &&String| verb(field, Style::GraphQl).is_none_or(|verb| verb == Action::Create);
        let further_effect =
            mutation.and_then(|one| one.later_fields.iter().find(is_effect)).cloned();
        let (style, name) = match document.filter(|one| !one.field.is_empty()) {
            Some(document) => (Style::GraphQl, document.field),
            None => name(input),
        };
        let action = match (method, batch_verb(input).or_else(|| verb(&name, style))) {
            ("PUT", _) => Action::Replace,
            ("DELETE", _) => Action::Delete,
            // As in `PATCH /blocks/7/children`, which appends.
            ("PATCH", _) if !exists && input.body[&name].is_array() => Action::Create,
            ("PATCH", _) => Action::Update,
            _ if is_query => Action::Search,
            _ if input.field("grant_type").is_some() || is_among(&name, TOKENS) => Action::Token,
            // Some APIs accept any procedure as a `GET`. An underscore is also common in nouns.
            ("GET", Some(action)) if !exists && is_procedure(&name, style, action) => action,
            ("GET" | "HEAD" | "OPTIONS", _) => Action::Read,
            _ if is_completion(input, &name) => Action::Completion,
            (_, Some(Action::Search)) if has_writing_statement(input) => Action::Create,
            ("QUERY" | "PROPFIND" | "REPORT", _) => Action::Search,
            _ if exists && style == Style::Rest || has_prefixed_id(input) => Action::Update,
            (_, Some(Action::Transition)) if input.fields().to_string().contains("amount") => {
                // A part of a payment can be captured or cancelled several times.
                Action::Create
            }
            (_, action) => action.unwrap_or(Action::Create),
        };
        let is_rest = style == Style::Procedure
            && (matches!(method, "PUT" | "PATCH" | "DELETE") || action == Action::Read);
        let further_effect = further_effect.filter(|_| action != Action::Create);
        Self { action, style: if is_rest { Style::Rest } else { style }, name, further_effect }
    }

    /// Whether more than a convention says that a repetition of this request changes nothing: its method,
    /// the keyword `query`, the fields of OAuth or of a prompt, or the name of a typed procedure that reads or
    /// deletes.
    pub(crate) fn is_promised(&self, input: &Input<'_>) -> bool {
        let method = &*input.request.method;
        let has_any_field = |fields: &[&str]| fields.iter().any(|name| input.field(name).is_some());
        match self.action {
            Action::Read | Action::Delete => true,
            Action::Search => {
                method != "POST" || matches!(self.style, Style::GraphQl | Style::Named)
            }
            Action::Token => has_any_field(&["grant_type"]),
            Action::Completion => has_any_field(&["messages", "prompt", "input", "contents"]),
            Action::Replace | Action::Update => {
                matches!(method, "PUT" | "PATCH") && !addresses_collection(input)
            }
            Action::Create | Action::Transition => false,
        }
    }

    /// The name, if the path does not have it.
    pub(crate) fn own_name(&self) -> Option<&str> {
        (!matches!(self.style, Style::Rest | Style::Procedure)).then_some(&self.name)
    }

    /// The name without its verb, which the procedures for one kind of object share.
    pub(crate) fn noun(&self) -> String {
        let mut words = words::split(&self.name);
        words.retain(|word| ![UPDATES, REMOVALS, "put"].iter().any(|verbs| is_among(word, verbs)));
        words.join("-")
    }

    /// Whether it takes back the effect that created the object which it names.
    pub(crate) fn reverses(&self, input: &Input<'_>) -> bool {
        let is_void = |state| has_any(state, "cancelled canceled void voided refunded deleted");
        self.action == Action::Delete
            || has_any(&self.name, REVERSALS)
            || self.action != Action::Create
                && (input.text("status").or(input.text("state")).is_some_and(is_void)
                    || ["archived", "in_trash", "deleted"]
                        .iter()
                        .any(|flag| input.body[flag] == true))
    }
}

impl Action {
    pub(crate) fn writes(self) -> bool {
        !matches!(self, Self::Read | Self::Search | Self::Token | Self::Completion)
    }
}

/// The path with `{id}` in place of each value.
pub(crate) fn general_path(segments: &[String]) -> String {
    let general = segments.iter().enumerate().map(|(index, segment)| {
        // A leading number or date is the version of the API.
        let is_version = index == 0
            && segments.len() > 1
            && segment.len() <= 10
            && !segment.contains(char::is_alphabetic);
        match segment.rsplit_once(':') {
            Some((id, verb)) if is_id(id) && !is_id(verb) => format!("{{id}}:{verb}"),
            _ if is_id(segment) && !is_version || segment.contains([' ', '{', '}']) => {
                "{id}".into()
            }
            _ => segment.clone(),
        }
    });
    format!("/{}", general.collect::<Vec<_>>().join("/"))
}

/// Whether an update is relative to the object's state, so that a second one changes it again.
pub(crate) fn is_relative(input: &Input<'_>) -> bool {
    words::leaves(&input.body).iter().any(|(name, value)| {
        has_any(name, "increment decrement inc incr append delta adjustment")
            || has_any(name, "path") && value.ends_with("/-")
            || name == "UpdateExpression"
                && input.field("ConditionExpression").is_none()
                && (value.contains(['+', '-']) || has_any(value, "add append"))
    })
}

/// Whether a path ends in a plural that no object owns, unlike `/issues/7/labels`.
fn addresses_collection(input: &Input<'_>) -> bool {
    let parent = input.segment_from_end(1);
    let is_version = parent.contains('.');
    is_plural(input.segment_from_end(0)) && !is_plural(parent) && (!is_id(parent) || is_version)
}

/// Whether a `PUT` or `PATCH` has a list of objects for a collection, which it upserts or creates.
pub(crate) fn sends_items_to_collection(input: &Input<'_>) -> bool {
    let collection = input.segment_from_end(0);
    let mut fields = input.body.as_object().into_iter().flatten();
    let named = fields.find(|(name, _)| name.eq_ignore_ascii_case(collection));
    let list = named.map_or(&input.body, |(_, list)| list).as_array();
    matches!(&*input.request.method, "PUT" | "PATCH")
        && addresses_collection(input)
        && list.is_some_and(|items| items.iter().all(Value::is_object))
}

/// Whether a request adds a member to a relation, as `POST /issues/7/assignees` does.
pub(crate) fn relates(input: &Input<'_>) -> bool {
    let is_relation = |segment: &str| is_among(segment, RELATIONS);
    let last = input.segment_from_end(0);
    let has_ends = |item: &Value| !item["from"].is_null() && !item["to"].is_null();
    is_relation(last) && is_id(input.segment_from_end(1))
        || last.strip_suffix(".add").is_some_and(is_relation)
        || input.segments.iter().any(|segment| is_relation(segment))
            && batch_items(input).is_some_and(|items| items.iter().all(has_ends))
}

/// The objects of a request such as `POST /contacts/batch/create`.
pub(crate) fn batch_items<'a>(input: &'a Input<'_>) -> Option<&'a Vec<Value>> {
    let lists = ["inputs", "items", "records"].into_iter();
    lists.filter(|_| is_batch(input)).find_map(|name| input.body[name].as_array())
}

fn is_batch(input: &Input<'_>) -> bool {
    input.request.method == "POST" && is_among(input.segment_from_end(1), "batch bulk")
}

/// After `/batch`, a segment is a verb rather than a collection.
fn batch_verb(input: &Input<'_>) -> Option<Action> {
    match input.segment_from_end(0) {
        _ if !is_batch(input) => None,
        "read" => Some(Action::Search),
        // A shop lists its items, and a warehouse counts them.
        "list" | "count" => None,
        name => verb(name, Style::Procedure),
    }
}

fn name(input: &Input<'_>) -> (Style, String) {
    let header = input.request.header("X-Amz-Target").or(input.request.header("SOAPAction"));
    let method = input.field("jsonrpc").and(input.text("method"));
    if let Some(name) = header.and_then(|all| words::tokens(all).last()).or(input.text("Action")) {
        return (Style::Named, name.into());
    } else if let Some(method) = method {
        return (Style::JsonRpc, method.into());
    } else if let Some(persisted) = input.text("operationName") {
        return (Style::Named, persisted.into());
    }
    let last = input.segment_from_end(0);
    let last = last.rsplit(':').next().unwrap_or(last);
    let is_procedure = batch_verb(input).is_some()
        || !is_id(last)
            && words::split(last).len() > 1
            && (last.contains('.') || verb(last, Style::Procedure).is_some());
    (if is_procedure { Style::Procedure } else { Style::Rest }, last.into())
}

fn is_procedure(name: &str, style: Style, action: Action) -> bool {
    action == Action::Search || style != Style::Rest && !name.contains(['_', '-'])
}

fn verb(name: &str, style: Style) -> Option<Action> {
    let mut words = words::split(name.rsplit('.').next().unwrap_or(name));
    words.retain(|word| !is_among(word, "batch bulk admin transact"));
    // GraphQL has both `updateIssue` and `issueUpdate`.
    let last = words.last().filter(|_| style == Style::GraphQl);
    let has = |verbs| words.first().into_iter().chain(last).any(|word| is_among(word, verbs));
    // `list_items` and `search-alerts` are collections, and `ListItems` is a procedure.
    let is_noun = is_id(name) || name.contains(['_', '-']) && is_plural(name) && !has("get");
    Some(match style {
        Style::Rest | Style::Procedure if is_noun => return None,
        Style::Rest if words.len() > 1 => return None,
        Style::Rest if has(SEARCHES) || has("get") => Action::Search,
        Style::Rest if has(TRANSITIONS) => Action::Transition,
        Style::Rest => return None,
        _ if has(CREATIONS) => Action::Create,
        _ if words.iter().any(|word| is_among(word, "and or")) => return None,
        _ if has(UPDATES) || name == "PutItem" || name == "PutParameter" => Action::Update,
        _ if has(REMOVALS) => Action::Delete,
        _ if has(TRANSITIONS) || name == "ChangeMessageVisibility" => Action::Transition,
        Style::GraphQl => return None,
        Style::Named if is_among(name, AWS_READS) => Action::Search,
        _ if has(READS) || name.starts_with("search.") => Action::Search,
        _ if name.contains('.') && has(DOTTED_READS) => Action::Search,
        _ => return None,
    })
}

fn is_completion(input: &Input<'_>, name: &str) -> bool {
    const NAMES: &str = "completions messages responses embeddings embed moderations chat generate \
        generations rerank transcriptions speech invoke converse content";
    let has = |field: &&str| input.field(field).is_some();
    let names_model = has(&"model")
        || input.segments.iter().any(|segment| is_among(segment, "model models deployments"));
    names_model && has_any(name, NAMES)
        || is_among(name, "completions embeddings")
            && ["messages", "prompt", "input"].iter().any(has)
}

/// A database's `/query` also takes statements that write.
fn has_writing_statement(input: &Input<'_>) -> bool {
    let fields = ["sql", "query", "statement"].into_iter().filter_map(|field| input.text(field));
    fields.chain(input.body.as_str()).any(|statement| {
        let words = words::split(statement);
        let has = |first, later| {
            words.first().is_some_and(|word| word == first) && words.iter().any(|one| one == later)
        };
        has("insert", "into") || has("update", "set") || has("merge", "into")
    })
}

/// Stripe updates with `POST /customers/cus_7`. Any other last segment could be a webhook's or a queue's.
fn has_prefixed_id(input: &Input<'_>) -> bool {
    let collection = input.segment_from_end(1);
    let prefix = input.segment_from_end(0).split_once('_').map_or("", |(prefix, _)| prefix);
    input.format == Format::Form
        && is_plural(collection)
        && !is_plural(input.segment_from_end(0))
        && (2..=5).contains(&prefix.len())
        && prefix.chars().next() == collection.chars().next()
}

/// The fields by which a procedure names its object.
pub(crate) fn identity(fields: &Value) -> Vec<String> {
    let leaves = words::leaves(fields);
    let named = |is_identity: &dyn Fn(&str) -> bool| -> Vec<_> {
        leaves.iter().filter(|(name, _)| is_identity(name)).map(|(_, id)| id.clone()).collect()
    };
    let own = named(&|name| name.starts_with("Key.") || is_among(name, "id ts input.id Item.id.S"));
    // `assigneeId` beside `id` is a value, but `issueId` alone names the object.
    let ids = if own.is_empty() { named(&|name| has_any(name, "id key pk sk")) } else { own };
    if ids.is_empty() { ids } else { [named(&|name| name == "TableName"), ids].concat() }
}
