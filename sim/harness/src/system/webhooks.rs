//! Tells which requests of a system are webhooks.

use holdover_standin::{Route, WebhookStyle};
use holdover_wire::http1::Head;

use super::AnySystem;

/// The senders of a system's webhooks.
#[derive(Clone, Default)]
pub(crate) struct WebhookSources {
    /// Each stand-in with an endpoint.
    stand_ins: Vec<(String, WebhookStyle)>,
    /// The requests with which a client plays a provider, after the client's name.
    listed: Vec<(String, Route)>,
}

impl WebhookSources {
    pub(crate) fn of(system: &AnySystem) -> Self {
        let stand_ins = system.stand_ins();
        let stand_ins =
            stand_ins.iter().filter_map(|one| Some((one.name.clone(), one.webhook_style()?)));
        let environment = system.environment();
        let listed = environment
            .webhooks
            .iter()
            .filter_map(|(client, request)| Some((client.clone(), Route::new(request).ok()?)));
        Self { stand_ins: stand_ins.collect(), listed: listed.collect() }
    }

    pub(crate) fn has_listed(&self) -> bool {
        !self.listed.is_empty()
    }

    /// The style of the request with which these bytes start, if it is a webhook. A server's signed requests are
    /// its own.
    pub(crate) fn style(
        &self,
        sender: &str,
        is_client: bool,
        bytes: &[u8],
    ) -> Option<WebhookStyle> {
        if !is_client {
            return self.stand_ins.iter().find(|(name, _)| name == sender).map(|(_, style)| *style);
        }
        if !bytes.starts_with(b"P") {
            return None;
        }
        let head = Head::of_request(bytes)?;
        let signed = head.headers.iter().find_map(|(name, _)| WebhookStyle::of_header(name));
        let is_listed = |(client, route): &(String, Route)| {
            client == sender && route.has_line(&head.method, &head.target)
        };
        signed.or_else(|| self.listed.iter().any(is_listed).then_some(WebhookStyle::Standard))
    }
}
