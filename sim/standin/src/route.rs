//! The routes that a user writes, and the patterns of their paths.

use std::sync::Arc;

use serde_json::{Map, Value};

use crate::body::{self, Input};
use crate::error::DefinitionError;
use crate::message::{Response, is_header_name};
use crate::operation::Operation;
use crate::precondition::{Fence, Version, check_field};
use crate::write::Role;
use crate::{template, words};

const METHODS: &str = "GET HEAD POST PUT PATCH DELETE OPTIONS QUERY";

/// The longest route, and the longest path, URL or reference in a description.
pub(crate) const PATH_BYTES_MAX: usize = 2_048;

/// A path such as `/orders/{order}:cancel`. A last segment of `*` matches any rest.
#[derive(Clone, Debug)]
pub(crate) struct Pattern(Arc<[String]>);

/// The text before a segment's parameters, the name of the first, and the text after them.
fn parameter(segment: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = segment.split_once('{')?;
    Some((before, rest.split_once('}')?.0, rest.rsplit_once('}')?.1))
}

/// The name of a segment's parameter, and its value in the segment of a request.
fn argument<'a>(own: &'a str, segment: &'a str) -> Option<(&'a str, &'a str)> {
    let (before, name, after) = parameter(own)?;
    Some((name, segment.strip_prefix(before)?.strip_suffix(after)?))
}

impl Pattern {
    pub(crate) fn new(path: &str) -> Self {
        Self(body::segments(path).map(body::unescape).collect())
    }

    pub(crate) fn segments(&self) -> usize {
        self.0.len()
    }

    /// The number of literal characters in each segment. The greater of two patterns is more specific.
    pub(crate) fn specificity(&self) -> Vec<usize> {
        let literal =
            |one: &String| parameter(one).map_or(one.len(), |(a, _, b)| a.len() + b.len());
        self.0.iter().map(literal).collect()
    }

    pub(crate) fn is_match(&self, segments: &[String]) -> bool {
        let is_open = self.0.last().is_some_and(|last| last == "*");
        let fits = segments.len() == self.0.len() || is_open && segments.len() > self.0.len();
        // Similar routes differ at their ends.
        fits && self
            .0
            .iter()
            .zip(segments)
            .rev()
            .all(|(own, segment)| own == segment || own == "*" || argument(own, segment).is_some())
    }

    /// Returns the parameters of a path that matches.
    pub(crate) fn matches(&self, segments: &[String]) -> Option<Map<String, Value>> {
        let arguments =
            self.0.iter().zip(segments).filter_map(|(own, segment)| argument(own, segment));
        let values = arguments.map(|(name, value)| (name.into(), value.into()));
        self.is_match(segments).then(|| values.collect())
    }

    /// The pattern as the name of one operation. One with `*` may stand for several.
    pub(crate) fn label(&self) -> Option<String> {
        self.0.iter().all(|segment| segment != "*").then(|| format!("/{}", self.0.join("/")))
    }
}

/// The response to some requests, and their meaning. What a route leaves out keeps its default.
///
/// ```
/// # use holdover_standin::Route;
/// let charge = Route::new("POST /v1/charges")?
///     .response(serde_json::json!({ "id": "ch_${id}", "amount": "${body.amount}" }))?
///     .event("charged");
/// # Ok::<(), holdover_standin::DefinitionError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Route {
    pub(crate) request: String,
    method: String,
    pub(crate) pattern: Pattern,
    name: Option<String>,
    pub(crate) status: Option<u16>,
    headers: Vec<(String, Value)>,
    pub(crate) response: Option<Value>,
    pub(crate) stream: Vec<(Option<String>, Value)>,
    pub(crate) event: Option<String>,
    pub(crate) webhooks: Vec<Value>,
    /// The class that the user has declared.
    pub(crate) role: Option<Role>,
    pub(crate) fence: Option<Fence>,
    pub(crate) version: Option<Version>,
    pub(crate) unique: Vec<String>,
}

impl Route {
    /// Matches a method and a path, such as `POST /orders/{order}/refunds`. A third word selects one
    /// operation of a shared path, as in `POST /graphql refundCreate` or `POST / SendMessage`.
    ///
    /// # Errors
    ///
    /// Fails if `request` does not have that form.
    pub fn new(request: &str) -> Result<Self, DefinitionError> {
        let fail = |problem: &str| {
            Err(DefinitionError(format!("the route `{}` {problem}", request.escape_debug())))
        };
        if request.len() > PATH_BYTES_MAX {
            return Err(DefinitionError(format!("a route has at most {PATH_BYTES_MAX} bytes")));
        }
        let words: Vec<_> = request.split_whitespace().collect();
        let ([method, path] | [method, path, _]) = words[..] else {
            return fail("needs a method and a path, such as \"POST /v1/charges/{id}/refunds\"");
        };
        // A report that suggests a route masks the secrets in it. Like an id, each then matches any value.
        let path = &if path.contains("<env:") {
            path.replace("<env:", "{").replace('>', "}")
        } else {
            path.to_owned()
        };
        let (method, pattern) = (method.to_ascii_uppercase(), Pattern::new(path));
        let is_malformed = |segment: &String| match parameter(segment) {
            Some((_, name, _)) => name.is_empty() || segment.matches(['{', '}', '$']).count() != 2,
            None => {
                segment != "*" && segment.contains(['{', '}', '<', '*']) || segment.starts_with(':')
            }
        };
        if !words::is_among(&method, METHODS) {
            return fail(&format!(
                "has an unknown method; expected {}",
                METHODS.replace(' ', ", ")
            ));
        } else if !path.starts_with('/') || path.contains(['?', '#']) {
            return fail("needs a path that starts with `/`, without a host or a query");
        } else if pattern.0.iter().any(is_malformed) {
            return fail("has a malformed parameter; expected one `{name}` in a segment, or `*`");
        } else if words.get(2).is_some_and(|name| name.starts_with("HTTP/")) {
            return fail("must not have an HTTP version");
        }
        Ok(Self {
            request: words.join(" "),
            method,
            pattern,
            name: words.get(2).map(|name| (*name).into()),
            status: None,
            headers: Vec::new(),
            response: None,
            stream: Vec::new(),
            event: None,
            webhooks: Vec::new(),
            role: None,
            fence: None,
            version: None,
            unique: Vec::new(),
        })
    }

    /// Sets the status. From 400 on, the request changes nothing.
    ///
    /// # Errors
    ///
    /// Fails unless it is from 200 to 599.
    pub fn status(self, status: u16) -> Result<Self, DefinitionError> {
        if !(200..600).contains(&status) {
            return Err(DefinitionError(format!(
                "expected a status from 200 to 599, not {status}"
            )));
        }
        Self { status: Some(status), ..self }.with_one_body()
    }

    /// Adds a header, whose value may have [placeholders](Self::response).
    ///
    /// # Errors
    ///
    /// Fails if the name or a placeholder is malformed, or the header frames the response.
    pub fn header(mut self, name: &str, value: &str) -> Result<Self, DefinitionError> {
        let problem = if !is_header_name(name) {
            "needs a name of letters, digits and `-`"
        } else if value.contains(char::is_control) {
            "must be one line"
        } else if words::is_among(&name.to_lowercase(), "content-length transfer-encoding") {
            "is set by the stand-in"
        } else {
            self.headers.push((name.into(), self.checked(value.into(), name)?));
            return Ok(self);
        };
        Err(DefinitionError(format!("the header `{}` {problem}", name.escape_debug())))
    }

    /// Sets the body. A string is sent as it is, and any other value as JSON.
    ///
    /// Strings may contain `${id}`, `${number}`, `${now}`, `${time}`, `${null}`, `${items}`, `${body}`
    /// and `${object}`, and a field of `body`, `object`, `query`, `path` or `header`, as in
    /// `${body.amount}`.
    ///
    /// # Errors
    ///
    /// Fails if a placeholder is unknown, or the route has a stream or a status without a body.
    pub fn response(self, body: Value) -> Result<Self, DefinitionError> {
        Self { response: Some(self.checked(body, "response")?), ..self }.with_one_body()
    }

    /// Adds a server-sent event to the response, with an optional name.
    ///
    /// # Errors
    ///
    /// Fails if a [placeholder](Self::response) is unknown, or the route has another body.
    pub fn stream(mut self, name: Option<&str>, data: Value) -> Result<Self, DefinitionError> {
        if name.is_some_and(|name| name.contains(char::is_control)) {
            return Err(DefinitionError("the name of a stream's event must be one line".into()));
        }
        self.stream.push((name.map(Into::into), self.checked(data, "data")?));
        self.with_one_body()
    }

    /// Emits an event with the request's fields whenever the request is carried out.
    #[must_use]
    pub fn event(self, name: &str) -> Self {
        Self { event: Some(name.into()), ..self }
    }

    /// Sends this body to the stand-in's [`Webhooks`](crate::Webhooks) whenever a write is carried out. Its field
    /// `type` or `topic` is the type of the event. Each call adds an event.
    ///
    /// # Errors
    ///
    /// Fails if it is no object, a [placeholder](Self::response) is unknown, or the route's method only reads.
    pub fn webhook(mut self, body: Value) -> Result<Self, DefinitionError> {
        if !body.is_object() {
            let message = "expected a table of fields, such as { type = \"payment.succeeded\" }";
            return Err(DefinitionError(message.into()));
        }
        self.check_write("only a write causes a webhook")?;
        self.webhooks.push(self.checked(body, "webhook")?);
        Ok(self)
    }

    /// Says whether each request is an effect. With `false`, the default rules ignore the route.
    #[must_use]
    pub fn effect(self, is_effect: bool) -> Self {
        Self { role: Some(if is_effect { Role::Effect } else { Role::Exempt }), ..self }
    }

    /// Says that the API ignores a repetition of a request, as with an upsert. Unlike `effect(false)`, which
    /// it replaces, the request must still arrive, and must not overwrite a newer one.
    #[must_use]
    pub fn repeatable(self) -> Self {
        Self { role: Some(Role::Update), ..self }
    }

    /// Refuses a write with an old epoch, or without one, with 409.
    ///
    /// # Errors
    ///
    /// Fails if the field or a placeholder is malformed, or the route's method only reads.
    pub fn fence(self, fence: Fence) -> Result<Self, DefinitionError> {
        self.check_precondition(&fence.field)?;
        if let Some(by) = &fence.by {
            let template = self.checked(by.as_str().into(), "by")?;
            let is_of_request = |name: &str| {
                name.split_once('.')
                    .is_some_and(|(part, _)| words::is_among(part, "path body query header"))
            };
            if !template::placeholders(&template).into_iter().all(is_of_request) {
                return Err(DefinitionError(
                    "`by` takes only fields of the request, such as `${path.rule}` or `${body.name}`".into(),
                ));
            }
        }
        Ok(Self { fence: Some(fence), ..self })
    }

    /// Refuses a write with the wrong version, with 409.
    ///
    /// # Errors
    ///
    /// Fails if the field is malformed, or the route's method only reads.
    pub fn version(self, version: Version) -> Result<Self, DefinitionError> {
        self.check_precondition(&version.field)?;
        Ok(Self { version: Some(version), ..self })
    }

    /// Refuses a write with 409 if another object of its collection has the same values in all these fields.
    ///
    /// # Errors
    ///
    /// Fails if there is no field, one is malformed, or the route's method only reads.
    pub fn unique<N: Into<String>>(
        self,
        fields: impl IntoIterator<Item = N>,
    ) -> Result<Self, DefinitionError> {
        let unique: Vec<String> = fields.into_iter().map(Into::into).collect();
        if unique.is_empty() {
            return Err(DefinitionError("expected at least one field, such as \"name\"".into()));
        }
        unique.iter().try_for_each(|field| self.check_precondition(field))?;
        Ok(Self { unique, ..self })
    }

    fn check_precondition(&self, field: &str) -> Result<(), DefinitionError> {
        self.check_write("only a write can be refused")?;
        check_field(field)
    }

    fn check_write(&self, problem: &str) -> Result<(), DefinitionError> {
        if words::is_among(&self.method, "GET HEAD OPTIONS QUERY") {
            return Err(DefinitionError(format!(
                "{problem}; expected POST, PUT, PATCH or DELETE, not {}",
                self.method
            )));
        }
        Ok(())
    }

    pub(crate) fn has_precondition(&self) -> bool {
        self.fence.is_some() || self.version.is_some() || !self.unique.is_empty()
    }

    /// Whether it has a response for a `GET` of this path.
    pub(crate) fn shows(&self, segments: &[String]) -> bool {
        self.method == "GET" && self.response.is_some() && self.pattern.is_match(segments)
    }

    /// The route of a client's webhook.
    #[doc(hidden)]
    pub fn of_webhook(request: &str) -> Result<Self, DefinitionError> {
        let route = Self::new(request)?;
        if route.name.is_some() || !words::is_among(&route.method, "POST PUT PATCH") {
            let message =
                "a webhook is a path after POST, PUT or PATCH, such as \"POST /hooks/billing\"";
            return Err(DefinitionError(message.into()));
        }
        Ok(route)
    }

    /// Whether it matches the method and the target of a request.
    #[doc(hidden)]
    pub fn has_line(&self, method: &str, target: &str) -> bool {
        let path = target.split('?').next().unwrap_or_default();
        self.method == method && self.pattern.is_match(&Pattern::new(path).0)
    }

    /// Whether this route matches every request of a later one.
    #[doc(hidden)]
    pub fn hides(&self, later: &Self) -> bool {
        self.method == later.method
            && (self.name.is_none() || self.name == later.name)
            && self.pattern.is_match(&later.pattern.0)
            && (later.pattern.label().is_some() || self.pattern.0 == later.pattern.0)
    }

    fn checked(&self, value: Value, place: &str) -> Result<Value, DefinitionError> {
        let names = self.pattern.0.iter().filter_map(|segment| Some(parameter(segment)?.1));
        template::check(&value, place, &names.collect::<Vec<_>>()).map(|()| value)
    }

    fn with_one_body(self) -> Result<Self, DefinitionError> {
        match (self.response.is_some(), !self.stream.is_empty(), self.status) {
            (true, true, _) => {
                Err(DefinitionError("expected `response` or `stream`, not both".into()))
            }
            (true, _, Some(status @ (204 | 304))) | (_, true, Some(status @ (204 | 304))) => {
                Err(DefinitionError(format!("a response with the status {status} has no body")))
            }
            _ => Ok(self),
        }
    }

    pub(crate) fn matches(&self, input: &Input<'_>, operation: &Operation) -> bool {
        let is_named = |name| name == operation.name || Some(name) == input.text("operationName");
        self.method == input.request.method
            && self.name.as_deref().is_none_or(is_named)
            && self.pattern.is_match(&input.segments)
    }

    fn templates(&self) -> impl Iterator<Item = &Value> {
        let events = self.stream.iter().map(|(_, data)| data);
        self.response.iter().chain(events).chain(self.headers.iter().map(|(_, value)| value))
    }

    /// Whether the response has `${id}` or `${number}`.
    pub(crate) fn shows_id(&self) -> bool {
        self.templates()
            .flat_map(template::placeholders)
            .any(|name| matches!(name, "id" | "number"))
    }

    /// Sets the status, the headers and the events, unless the placeholders expand too far.
    pub(crate) fn finish(&self, response: &mut Response, variables: &Value) {
        if !template::fit(self.templates(), variables) {
            let limit = template::FILLED_BYTES_MAX >> 20;
            let message = format!("The placeholders of a route expand to at most {limit} MiB.");
            *response = Response::error(500, "too_large", &message);
            return;
        }
        let text = |template| words::text(&template::render(template, variables));
        response.status = self.status.unwrap_or(response.status);
        for (name, data) in &self.stream {
            let name = name.as_ref().map_or_default(|name| format!("event: {name}\n"));
            response
                .events
                .push(format!("{name}data: {}\n\n", text(data).replace('\n', "\ndata: ")));
            response.set_header("Content-Type", "text/event-stream");
            response.status = self.status.unwrap_or(200);
        }
        for (name, value) in &self.headers {
            response.set_header(name, &text(value));
        }
    }
}
