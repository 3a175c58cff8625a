//! Writes the call that sends one recorded request, with each traced value replaced.

use std::collections::BTreeMap;

use holdover_engine::evidence::Secrets;
use holdover_wire::field_name;
use regex::Regex;
use serde_json::Value;
use url::form_urlencoded;

use super::body::{Body, File, Part};
use super::har::Exchange;
use super::python::Expression;
use super::tracer::{Location, Slot, Tracer, decode};
use super::{html, shape};

/// A longer file would make the script hard to read.
const INLINE_BYTES_MAX: usize = 2_000;

/// Of a URL or JSON within a value, and so on.
const NESTING_MAX: usize = 3;

/// The script or its connection sets these, or they only serve caching and tracing.
const OMITTED_HEADERS: &str = "accept accept-encoding accept-language alt-used authorization baggage cache-control connection \
    content-length content-type cookie dnt host if-modified-since origin pragma priority proxy-authorization proxy-connection purpose \
    referer sentry-trace te traceparent tracestate transfer-encoding upgrade-insecure-requests user-agent";

pub(super) struct CallWriter<'a, 'b> {
    tracer: &'a mut Tracer<'b>,
    exchange: &'a Exchange,
    nesting: usize,
    /// The credential for which each variable of a GraphQL query stands, as in `password: $p`.
    arguments: BTreeMap<String, String>,
}

/// The headers that the script sends unless a call has its own.
#[derive(Clone, Copy)]
pub(super) struct UsualHeaders<'a> {
    pub(super) types: &'a str,
    pub(super) agent: &'a str,
}

impl<'a> UsualHeaders<'a> {
    pub(super) fn of(exchanges: &'a [Exchange]) -> Self {
        let agents = exchanges.iter().filter_map(|exchange| exchange.headers.get("user-agent"));
        Self {
            types: commonest(exchanges.iter().map(accepted_types)).unwrap_or_default(),
            agent: commonest(agents).unwrap_or("Mozilla/5.0"),
        }
    }
}

fn commonest<'a>(values: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let values: Vec<_> = values.collect();
    values.iter().copied().max_by_key(|value| values.iter().filter(|other| *other == value).count())
}

/// Percent-encodes a traced value if the page did so.
fn escaped_like(recorded: &str, traced: Expression) -> Expression {
    if decode(recorded) == recorded { traced } else { Expression::call("escape", [traced]) }
}

/// The types that a request accepts. A browser's long list for pages is shortened.
fn accepted_types(exchange: &Exchange) -> &str {
    let types = exchange.headers.get("accept").unwrap_or("*/*");
    if types.starts_with("text/html,") { "text/html,*/*;q=0.8" } else { types }
}

impl<'a, 'b> CallWriter<'a, 'b> {
    pub(super) fn new(tracer: &'a mut Tracer<'b>, exchange: &'a Exchange) -> Self {
        Self { tracer, exchange, nesting: 0, arguments: BTreeMap::new() }
    }

    /// `login` is the header that an unrecorded response to a login has given.
    pub(super) fn authorization(&mut self, login: Option<&Expression>) -> Option<Expression> {
        let header = self.exchange.headers.get("authorization")?;
        let (scheme, token) = header.split_at(header.find(' ').map_or(0, |space| space + 1));
        let slot = Slot { location: Location::Header, name: "authorization", owner: None };
        if login.is_some()
            && matches!(scheme, "Bearer " | "Token ")
            && shape::is_generated(token)
            && !self.tracer.has_offer(token)
        {
            return login.cloned();
        }
        // A page without a login may send `Bearer null`.
        let token = if ["null", "undefined", "Bearer"].contains(&token) {
            Expression::text(token)
        } else {
            self.text(slot, token)
        };
        Some(Expression::joined([Expression::text(scheme), token]))
    }

    pub(super) fn call(&mut self, is_redirected: bool, usual: UsualHeaders<'_>) -> Expression {
        let exchange = self.exchange;
        let path = self.path(exchange.url.path());
        let mut call = match &*exchange.method {
            "GET" if is_redirected => Expression::call("browser.follow", [path]),
            "GET" if exchange.is_poll() => Expression::call("browser.poll", [path]),
            "GET" => Expression::call("browser.get", [path]),
            "POST" => Expression::call("browser.post", [path]),
            method => Expression::call("browser.send", [Expression::text(method), path]),
        };
        if let Some((name, state)) = &exchange.awaited {
            call.pass(
                "until",
                Expression::call("", [Expression::text(name), Expression::text(state)]),
            );
        }
        if exchange.is_poll() && !exchange.pending.is_empty() {
            call.pass("pending", Expression::list(exchange.pending.iter().map(Expression::code)));
        }
        let owner = shape::noun_of_path(exchange.url.path());
        let owner = owner.as_deref();
        let query: Vec<_> = exchange.url.query_pairs().into_owned().collect();
        if !query.is_empty() {
            call.pass("query", self.fields(&query, Location::Query, owner));
        }
        match &exchange.body {
            Body::Empty => {}
            Body::Missing => self.pass_missing_body(&mut call, owner),
            Body::Json(value) => call.pass("data", self.json(value, "", owner)),
            Body::Form(fields) => call.pass("form", self.fields(fields, Location::Form, owner)),
            Body::Multipart(parts) => call.pass("multipart", self.parts(parts, owner)),
            Body::Other(file) => call.pass("file", self.file(file)),
        }
        let headers = self.headers(usual);
        if !headers.is_empty() {
            call.pass("headers", Expression::fields(headers));
        }
        let cookies = self.cookies();
        if !cookies.is_empty() {
            call.pass("cookies", Expression::fields(cookies));
        }
        match exchange.expected_status() {
            Some(200) => {}
            Some(status) => call.pass("expect", Expression::code(&status)),
            None => {
                self.tracer
                    .note("Not recorded: the response. Any status below 400 is accepted.".into());
                call.pass("expect", Expression::code(&"None"));
            }
        }
        call
    }

    fn pass_missing_body(&mut self, call: &mut Expression, owner: Option<&str>) {
        let keyword = match self.exchange.headers.get("content-type") {
            Some(media_type) if media_type.contains("json") => "data",
            Some(media_type) if media_type.contains("urlencoded") => "form",
            _ => "multipart",
        };
        let page = self.tracer.earlier().iter().rfind(|exchange| exchange.is_page());
        if keyword == "multipart"
            && let Some(parts) =
                page.and_then(|page| html::upload_form(page.response_text.as_ref()?))
        {
            self.tracer.note("Guess: the fields are those of the page's form, because the body was not recorded.".into());
            call.pass(keyword, self.parts(&parts, owner));
        } else {
            self.tracer.note("Not recorded: the body of this request. Fill in its fields.".into());
            call.pass(keyword, Expression::call("not_recorded", []));
        }
    }

    fn parts(&mut self, parts: &[(String, Part)], owner: Option<&str>) -> Expression {
        let pairs = parts.iter().map(|(name, part)| match part {
            Part::Text(text) => self.field(Slot { location: Location::Form, name, owner }, text),
            Part::File(file) => (Expression::text(name), self.file(file)),
        });
        Expression::fields(pairs.collect())
    }

    fn headers(&mut self, usual: UsualHeaders<'_>) -> Vec<(Expression, Expression)> {
        let exchange = self.exchange;
        let mut headers = Vec::new();
        if accepted_types(exchange) != usual.types {
            headers.push((Expression::text("Accept"), Expression::text(accepted_types(exchange))));
        }
        if let Some(agent) = exchange.headers.get("user-agent")
            && agent != usual.agent
        {
            headers.push((Expression::text("User-Agent"), Expression::text(agent)));
        }
        if let (Body::Json(_), Some(media_type)) =
            (&exchange.body, exchange.headers.get("content-type"))
            && media_type.split(';').next() != Some("application/json")
        {
            headers.push((Expression::text("Content-Type"), Expression::text(media_type)));
        }
        for (name, value) in &exchange.headers.0 {
            let lower = name.to_ascii_lowercase();
            let is_omitted = lower.starts_with(':')
                || lower.starts_with("sec-")
                || lower == "if-none-match" && !exchange.is_write()
                || OMITTED_HEADERS.split(' ').any(|omitted| omitted == lower);
            if !is_omitted {
                headers.push(
                    self.field(Slot { location: Location::Header, name, owner: None }, value),
                );
            }
        }
        headers
    }

    /// The cookies that the page has set. The script keeps those of the server by itself.
    fn cookies(&mut self) -> Vec<(Expression, Expression)> {
        let exchange = self.exchange;
        let mut cookies = Vec::new();
        for pair in exchange.headers.all("cookie").flat_map(|line| line.split(';')) {
            if let Some((name, value)) = pair.trim().split_once('=')
                && let Some(traced) = self.tracer.trace_cookie(name, &decode(value))
            {
                cookies.push((Expression::text(name), escaped_like(value, traced)));
            }
        }
        cookies
    }

    fn path(&mut self, path: &str) -> Expression {
        let mut parts = Vec::new();
        let mut start = 0;
        for piece in path.split_inclusive('/') {
            let segment = piece.trim_end_matches('/');
            let stem = [".json", ".html", ".pdf", ".csv"]
                .iter()
                .find_map(|ending| segment.strip_suffix(ending))
                .unwrap_or(segment);
            let name = path[..start].rsplit('/').nth(1).unwrap_or_default();
            let owner = path[..start].rsplit('/').take(4).find_map(shape::noun_of_path);
            let traced = self.tracer.trace(
                Slot { location: Location::Path, name, owner: owner.as_deref() },
                &decode(stem),
            );
            parts.push(match traced {
                Some(traced) => escaped_like(stem, traced),
                None => self.untraced_piece(stem),
            });
            parts.push(Expression::text(&piece[stem.len()..]));
            start += piece.len();
        }
        Expression::joined(parts)
    }

    fn fields(
        &mut self,
        fields: &[(String, String)],
        location: Location,
        owner: Option<&str>,
    ) -> Expression {
        Expression::fields(
            fields
                .iter()
                .map(|(name, value)| self.field(Slot { location, name, owner }, value))
                .collect(),
        )
    }

    fn field(&mut self, slot: Slot<'_>, value: &str) -> (Expression, Expression) {
        // A query may be a bare token.
        let is_bare = slot.location == Location::Query && value.is_empty();
        let key = if is_bare {
            self.text(Slot { name: "query", ..slot }, slot.name)
        } else {
            self.with_ids("key", slot.name)
        };
        (key, self.text(slot, value))
    }

    fn json(&mut self, value: &Value, name: &str, owner: Option<&str>) -> Expression {
        match value {
            Value::Null => Expression::code(&"None"),
            Value::Bool(flag) => Expression::code(if *flag { &"True" } else { &"False" }),
            Value::Number(number) => {
                let slot = Slot { location: Location::JsonNumber, name, owner };
                self.tracer.trace(slot, &number.to_string()).unwrap_or(Expression::code(number))
            }
            Value::String(text) => {
                // A server action has its arguments in a list, without names.
                let is_password = name.is_empty() && shape::is_login(self.exchange.url.path());
                let name = if is_password { "password" } else { name };
                self.text(Slot { location: Location::JsonText, name, owner }, text)
            }
            Value::Array(items) => {
                // Headers and settings also come as pairs.
                if let [Value::String(label), second @ Value::String(text)] = &items[..]
                    && shape::is_credential(label, text)
                    && !shape::is_credential(name, label)
                    && !text.chars().all(|letter| letter.is_lowercase() || letter == '_')
                {
                    return Expression::list([
                        self.json(&items[0], name, owner),
                        self.json(second, label, owner),
                    ]);
                }
                Expression::list(items.iter().map(|item| self.json(item, name, owner)))
            }
            Value::Object(fields) => {
                if let Some(Value::String(query)) = fields.get("query") {
                    self.arguments.extend(shape::labelled_values(query).into_iter().filter_map(
                        |(argument, value)| {
                            Some((value.strip_prefix('$')?.to_owned(), argument.to_owned()))
                        },
                    ));
                }
                let noun = shape::noun(name);
                let label = ["name", "key"].iter().find_map(|key| fields.get(*key)?.as_str());
                let pairs = fields.iter().map(|(key, field)| {
                    // Only the whole name shows that `card.number` and `password.new` are credentials.
                    let is_part = ["number", "new", "old", "current", "first", "second", "value"]
                        .contains(&key.as_str());
                    let full = if is_part && Secrets::is_credential(name) {
                        format!("{name}.{key}")
                    } else if noun.as_deref() == Some("credential") {
                        format!("{key} secret")
                    } else if let Some(label) = label.filter(|_| key == "value") {
                        label.into()
                    } else if name == "variables" && !field_name::may_name_credential(key) {
                        self.arguments.get(key).unwrap_or(key).clone()
                    } else {
                        key.clone()
                    };
                    (self.with_ids("key", key), self.json(field, &full, noun.as_deref().or(owner)))
                });
                Expression::fields(pairs.collect())
            }
        }
    }

    /// A value is traced as a whole, or by its parts if it is JSON or a URL.
    fn text(&mut self, slot: Slot<'_>, value: &str) -> Expression {
        self.tracer.note_sent(value);
        let is_link = (value.starts_with('/')
            || value.starts_with("http") && value.contains("://"))
            && !value.contains([' ', '+'])
            && !value.ends_with('=');
        let is_opaque = shape::is_credential(slot.name, value)
            || shape::is_csrf(slot.name)
            || self.tracer.secrets.contains_key(value);
        if self.nesting < NESTING_MAX && !is_opaque {
            self.nesting += 1;
            let nested = match serde_json::from_str(value) {
                Ok(json @ (Value::Object(_) | Value::Array(_))) => {
                    Some(Expression::call("json.dumps", [self.json(&json, slot.name, slot.owner)]))
                }
                _ => is_link.then(|| self.link(value)),
            };
            self.nesting -= 1;
            if let Some(nested) = nested {
                return nested;
            }
        }
        self.tracer.trace(slot, value).unwrap_or_else(|| self.with_secrets(slot.name, value))
    }

    fn link(&mut self, link: &str) -> Expression {
        let (address, query) = link.split_at(link.find('?').map_or(link.len(), |mark| mark + 1));
        let path = address.trim_end_matches('?');
        let origin_bytes = if link.starts_with('/') {
            0
        } else {
            path.match_indices('/').nth(2).map_or(path.len(), |(at, _)| at)
        };
        let mut parts = vec![
            self.with_secrets("url", &path[..origin_bytes]),
            self.path(&path[origin_bytes..]),
            Expression::text(&address[path.len()..]),
        ];
        for piece in query.split_inclusive('&') {
            let (name, value) = form_urlencoded::parse(piece.as_bytes()).next().unwrap_or_default();
            match self
                .tracer
                .trace(Slot { location: Location::Query, name: &name, owner: None }, &value)
            {
                Some(traced) => {
                    let end = if piece.ends_with('&') { "&" } else { "" };
                    parts.extend([
                        Expression::Text(format!("{name}=")),
                        escaped_like(piece, traced),
                        Expression::text(end),
                    ]);
                }
                None => parts.push(self.untraced_piece(piece)),
            }
        }
        Expression::joined(parts)
    }

    /// A piece of a URL may have a credential after `;` or `#`, or be a list of ids.
    fn untraced_piece(&mut self, piece: &str) -> Expression {
        if piece.contains([';', '#']) {
            self.with_secrets("url", piece)
        } else if shape::is_generated(&decode(piece)) {
            // It has its note already.
            Expression::text(piece)
        } else {
            self.with_ids("url", piece)
        }
    }

    /// Replaces the credentials within a longer text, such as a connection string or a GraphQL query.
    fn with_secrets(&mut self, name: &str, text: &str) -> Expression {
        let mut labelled = shape::credentials_within(text);
        labelled.extend(Secrets::password_in(text).filter(|password| !password.is_empty()));
        for password in &labelled {
            self.tracer.declare_secret("password", password);
        }
        let mut parts = Vec::new();
        let mut rest = text;
        // A password that is a short or plain word also occurs by chance.
        let is_distinct = |value: &str| {
            labelled.contains(&value) || value.len() >= 6 && !value.chars().all(char::is_lowercase)
        };
        let secrets = self
            .tracer
            .secrets
            .iter()
            .filter(|(value, _)| is_distinct(value) && text.contains(*value));
        let secrets: Vec<_> =
            secrets.map(|(value, variable)| (value.clone(), variable.clone())).collect();
        while let Some((start, value, variable)) = secrets
            .iter()
            .filter_map(|(value, variable)| Some((rest.find(value)?, value, variable)))
            .min_by_key(|(start, value, _)| (*start, std::cmp::Reverse(value.len())))
        {
            parts.extend([
                self.with_ids(name, &rest[..start]),
                Expression::Variable(variable.clone()),
            ]);
            rest = &rest[start + value.len()..];
        }
        parts.push(self.with_ids(name, rest));
        Expression::joined(parts)
    }

    /// Replaces the ids within a longer text, such as a list or a GraphQL query.
    fn with_ids(&mut self, name: &str, text: &str) -> Expression {
        self.with_matches(name, text, &[&*shape::UUID, &*shape::TOKEN, &*shape::WORD])
    }

    /// Traces the matches of the first pattern, and leaves the remaining text to the others.
    fn with_matches(&mut self, name: &str, text: &str, patterns: &[&Regex]) -> Expression {
        let Some((pattern, others)) = patterns.split_first() else { return Expression::text(text) };
        let slot = Slot { location: Location::Form, name, owner: None };
        let mut parts = Vec::new();
        let mut start = 0;
        for found in pattern.find_iter(text) {
            let before = &text[start..found.start()];
            let traced = if name == "query"
                && shape::is_number(found.as_str())
                && let Some(argument) = shape::id_argument(before)
            {
                self.tracer.trace(Slot { name: argument, ..slot }, found.as_str())
            } else {
                self.tracer.trace_part(slot, found.as_str())
            };
            if let Some(traced) = traced {
                parts.extend([self.with_matches(name, before, others), traced]);
                start = found.end();
            }
        }
        parts.push(self.with_matches(name, &text[start..], others));
        Expression::joined(parts)
    }

    fn file(&mut self, file: &File) -> Expression {
        let mut arguments = vec![Expression::text(&file.name), Expression::text(&file.media_type)];
        let is_text = !file.content.contains(|letter: char| {
            letter == '\u{fffd}' || letter.is_control() && !letter.is_whitespace()
        });
        let is_inline = (1..=INLINE_BYTES_MAX).contains(&file.content.len())
            && is_text
            && !field_name::is_within_credential(&file.content);
        // A file input that was left empty has no name.
        if is_inline || file.name.is_empty() {
            arguments.push(self.with_secrets("file", &file.content));
        } else {
            self.tracer.note(format!(
                "Not copied: save the file as uploads/{} beside the script, or a sample is sent.",
                file.name
            ));
        }
        Expression::call("Upload", arguments)
    }
}
