//! Tells which requests of a system are webhooks.

use holdover_standin::{Route, WebhookStyle};
use holdover_wire::http1::Head;

use super::AnySystem;

/// An entry of a client's `webhooks`.
#[derive(Clone)]
pub(crate) struct ListedWebhook {
    pub(crate) client: String,
    /// As the user has written it.
    pub(crate) request: String,
    route: Route,
}

impl ListedWebhook {
    pub(crate) fn matches(&self, sender: &str, head: &Head) -> bool {
        self.client == sender && self.route.has_line(&head.method, &head.target)
    }
}

/// The senders of a system's webhooks.
#[derive(Clone, Default)]
pub(crate) struct WebhookSources {
    /// Each stand-in with an endpoint.
    stand_ins: Vec<(String, WebhookStyle)>,
    /// The requests with which a client plays a provider.
    pub(crate) listed: Vec<ListedWebhook>,
}

impl WebhookSources {
    pub(crate) fn of(system: &AnySystem) -> Self {
        let stand_ins = system.stand_ins();
        let stand_ins =
            stand_ins.iter().filter_map(|one| Some((one.name.clone(), one.webhook_style()?)));
        let environment = system.environment();
        let listed = environment.webhooks.iter().filter_map(|(client, request)| {
            Some(ListedWebhook {
                client: client.clone(),
                request: request.clone(),
                route: Route::new(request).ok()?,
            })
        });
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
        let is_listed = |entry: &ListedWebhook| entry.matches(sender, &head);
        signed.or_else(|| self.listed.iter().any(is_listed).then_some(WebhookStyle::Standard))
    }
}
