//! Webhooks: the requests with which a provider tells an application of a change.

mod overrides;
mod signature;
mod style;
#[cfg(test)]
mod tests;

use std::time::Duration;

use serde_json::Value;

use crate::error::DefinitionError;
use crate::route::PATH_BYTES_MAX;
use crate::words;
use overrides::Overrides;
pub use style::{Miss, WebhookStyle};

const URL_EXAMPLE: &str = "such as \"http://web:8000/hooks\"";

/// A change of which a provider tells its endpoint.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct WebhookEvent {
    /// Every attempt has the same one.
    pub id: String,
    /// Such as `payment.succeeded`.
    pub kind: String,
    pub body: Value,
    /// The time of the change, for a provider that states it in a header.
    pub triggered_at: Option<jiff::Timestamp>,
}

impl WebhookEvent {
    /// The event of a route, whose body names its kind in `type`, `topic` or `event`.
    pub(crate) fn of_route(number: u32, body: Value) -> Self {
        let kind = ["type", "topic", "event"].into_iter().find_map(|name| body.get(name)?.as_str());
        let kind = kind.unwrap_or("event").to_owned();
        Self { id: format!("evt_{number}"), kind, body, triggered_at: None }
    }

    /// The names by which an endpoint may subscribe to it. Slack has its type in an envelope.
    pub(crate) fn types(&self) -> impl Iterator<Item = &str> {
        let others =
            [&self.body["event"]["type"], &self.body["event_type"], &self.body["eventType"]];
        others.into_iter().filter_map(Value::as_str).chain([&*self.kind])
    }

    /// States the time of the change, of which `elapsed` has the fraction of a second.
    pub(crate) fn stamp(&mut self, unix_s: i64, elapsed: Duration) {
        self.triggered_at = jiff::Timestamp::new(unix_s, elapsed.subsec_nanos().cast_signed()).ok();
    }
}

/// The endpoint to which a stand-in sends its events.
///
/// ```
/// # use holdover_standin::{WebhookStyle, Webhooks};
/// let endpoint = Webhooks::new("http://web:8000/hooks")?.style(WebhookStyle::GitHub).secret("dummy")?;
/// # Ok::<(), holdover_standin::DefinitionError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Webhooks {
    url: String,
    /// The host, with the port if the URL has one.
    authority: String,
    host: String,
    port: u16,
    /// The path and the query.
    target: String,
    style: Option<WebhookStyle>,
    secret: Option<String>,
    kinds: Vec<String>,
    overrides: Overrides,
}

impl Webhooks {
    /// Sends unsigned events to this URL, and retries each until it gets a status from 200 to 299.
    ///
    /// # Errors
    ///
    /// Fails unless it is an `http` URL with a host.
    pub fn new(url: &str) -> Result<Self, DefinitionError> {
        // Any part of a URL may be a credential, and a malformed one cannot be masked, so none is quoted.
        let fail = |problem: &str| DefinitionError(format!("the endpoint's URL {problem}"));
        if url.len() > PATH_BYTES_MAX {
            return Err(DefinitionError(format!("a URL has at most {PATH_BYTES_MAX} bytes")));
        }
        let malformed = || fail(&format!("is malformed; expected one {URL_EXAMPLE}"));
        let uri: http::Uri = url.parse().map_err(|_| malformed())?;
        if uri.scheme_str() != Some("http") {
            return Err(fail(&format!("must start with `http://`, {URL_EXAMPLE}")));
        }
        let authority = uri.authority().ok_or_else(malformed)?;
        let host = authority.host();
        let port = match authority.as_str().strip_prefix(host) {
            _ if host.is_empty() => return Err(malformed()),
            Some("") => 80,
            Some(_) => authority.port_u16().filter(|port| *port != 0).ok_or_else(malformed)?,
            None => return Err(fail("must not have a user or a password")),
        };
        let query = uri.query().map_or_default(|query| format!("?{query}"));
        Ok(Self {
            url: url.split('#').next().unwrap_or(url).into(),
            authority: authority.as_str().into(),
            host: host.to_ascii_lowercase(),
            port,
            target: format!("{}{query}", uri.path()),
            style: None,
            secret: None,
            kinds: Vec::new(),
            overrides: Overrides::parse(url.split_once('#').map_or("", |(_, fragment)| fragment)),
        })
    }

    /// Uses a provider's headers, timeout and retries.
    #[must_use]
    pub fn style(self, style: WebhookStyle) -> Self {
        Self { style: Some(style), secret: None, ..self }
    }

    /// Signs each attempt in the [style](Self::style), which must be set first.
    ///
    /// # Errors
    ///
    /// Fails if there is no style, or the style cannot use this secret.
    pub fn secret(self, secret: &str) -> Result<Self, DefinitionError> {
        let Some(style) = self.style else {
            let message = "a secret needs a `style`, which says how to sign";
            return Err(DefinitionError(message.into()));
        };
        signature::key(style, secret)?;
        Ok(Self { secret: Some(secret.into()), ..self })
    }

    /// Subscribes to events of this type. Without a subscription, or with `*`, the endpoint receives all events.
    #[must_use]
    pub fn event(mut self, kind: &str) -> Self {
        self.kinds.push(kind.into());
        self
    }

    #[doc(hidden)]
    pub fn host(&self) -> &str {
        &self.host
    }

    #[doc(hidden)]
    pub fn port(&self) -> u16 {
        self.port
    }

    #[doc(hidden)]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// The style whose timeout and retries apply.
    #[doc(hidden)]
    pub fn policy(&self) -> WebhookStyle {
        self.style.unwrap_or(WebhookStyle::Standard)
    }

    /// The wait before the attempt that follows these misses. `None` if the provider gives up.
    #[doc(hidden)]
    pub fn retry_after(&self, misses: &[Miss]) -> Option<Duration> {
        if self.style == Some(WebhookStyle::Twilio) {
            return self.overrides.retries(misses).then_some(Duration::ZERO);
        }
        let wait_s = self.policy().waits_s().get(misses.len().checked_sub(1)?)?;
        Some(Duration::from_secs(*wait_s))
    }

    /// Whether an event is sent again if its acknowledgement is lost.
    #[doc(hidden)]
    pub fn repeats(&self) -> bool {
        self.retry_after(&[Miss::TimedOut]).is_some()
    }

    pub(crate) fn ignored_overrides(&self) -> impl Iterator<Item = &String> {
        let applies = self.style == Some(WebhookStyle::Twilio);
        applies.then_some(&self.overrides.ignored).into_iter().flatten()
    }

    /// The types that it names.
    pub(crate) fn subscriptions(&self) -> impl Iterator<Item = &str> {
        self.kinds.iter().map(String::as_str).filter(|kind| *kind != "*")
    }

    pub(crate) fn subscribes_to(&self, event: &WebhookEvent) -> bool {
        self.kinds.is_empty()
            || self.kinds.iter().any(|kind| kind == "*" || event.types().any(|own| own == kind))
    }

    /// The bytes of one attempt at `unix_s`, after the `misses` of the earlier ones.
    #[doc(hidden)]
    pub fn request(&self, event: &WebhookEvent, misses: &[Miss], unix_s: i64) -> Vec<u8> {
        let (content_type, body) = match self.style {
            Some(style) => style.body(event),
            None => ("application/json", words::text(&event.body)),
        };
        let mut headers = vec![("Host", self.authority.clone())];
        headers.push(("Content-Type", content_type.into()));
        headers.push(("Content-Length", body.len().to_string()));
        headers.push(("Connection", "close".into()));
        if let Some(style) = self.style {
            headers.extend(style.headers(event, misses, unix_s));
            let signed = signature::Signed { url: &self.url, id: &event.id, unix_s, body: &body };
            headers.extend(self.secret.iter().flat_map(|secret| signed.headers(style, secret)));
        }
        let mut lines = vec![format!("POST {} HTTP/1.1", self.target)];
        for (name, value) in headers {
            // The type of an event may come from a request's body.
            lines.push(format!("{name}: {}", value.replace(char::is_control, " ")));
        }
        format!("{}\r\n\r\n{body}", lines.join("\r\n")).into_bytes()
    }
}
