//! The settings of a stand-in.

use std::num::NonZeroU16;
use std::sync::Arc;

use holdover_standin::{Api, Definition, Idempotency, OpenApi, Provider, Route, Webhooks};

use super::host;
use super::rules::DefaultRule;
use crate::world::World;

type EnableTls = Arc<dyn Fn(&mut World, &str) + Send + Sync>;

/// A host that takes the place of an outside HTTP API, on port 80.
///
/// It never crashes or loses data, and no proxy duplicates a request to it. Add it with
/// [`Closure::stand_in`](crate::system::Closure::stand_in) or
/// [`System::stand_ins`](crate::system::System::stand_ins).
#[derive(Clone)]
#[must_use]
#[expect(clippy::struct_excessive_bools, reason = "each is a setting of its own")]
pub struct StandIn {
    pub(crate) name: String,
    aliases: Vec<String>,
    port: Option<NonZeroU16>,
    pub(super) definition: Arc<Definition>,
    enable_tls: Option<EnableTls>,
    pub(crate) has_rules: bool,
    /// Whether it has the rules about repeated and stale writes.
    checks_writes: bool,
    checks_work: bool,
    checks_data: bool,
    pub(crate) has_exact_data: bool,
}

impl StandIn {
    /// Creates a REST store with this host name.
    pub fn new(name: &str) -> Self {
        Self {
            name: name.into(),
            aliases: Vec::new(),
            port: None,
            definition: Arc::default(),
            enable_tls: None,
            has_rules: true,
            checks_writes: true,
            checks_work: false,
            checks_data: false,
            has_exact_data: false,
        }
    }

    /// Creates a stand-in for Stripe, with its DNS names, idempotency keys, objects and events.
    pub fn stripe(name: &str) -> Self {
        // The others have the pages on which a test plays the customer.
        let names = ["api", "checkout", "billing", "invoice", "hooks"]
            .map(|name| format!("{name}.stripe.com"));
        let mut stand_in =
            names.iter().fold(Self::new(name), |stand_in, name| stand_in.alias(name));
        Arc::make_mut(&mut stand_in.definition).provider = Provider::Stripe;
        stand_in.idempotency(Idempotency::header("Idempotency-Key"))
    }

    /// The host's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Adds a DNS name, such as that of the real API.
    pub fn alias(mut self, name: &str) -> Self {
        if self.aliases.iter().all(|alias| alias != name) {
            self.aliases.push(name.into());
        }
        self
    }

    /// Also listens on this port, as a search engine does on 9200.
    pub fn port(self, port: NonZeroU16) -> Self {
        Self { port: Some(port), ..self }
    }

    /// Also serves HTTPS, on port 443. `terminator` is `holdover_tls::Tls`.
    pub fn tls(self, terminator: impl crate::world::TlsTerminator + Clone + 'static) -> Self {
        let enable = move |world: &mut World, name: &str| world.tls(name, terminator.clone());
        Self { enable_tls: Some(Arc::new(enable)), ..self }
    }

    /// Honours idempotency keys. Leave it out if the real API has none.
    pub fn idempotency(mut self, idempotency: Idempotency) -> Self {
        Arc::make_mut(&mut self.definition).idempotency = Some(idempotency);
        self
    }

    /// Takes the statuses and the shapes of responses from a description.
    pub fn openapi(mut self, description: OpenApi) -> Self {
        Arc::make_mut(&mut self.definition).description = Some(description);
        self
    }

    /// Sends the events of its [routes](Route::webhook), or those of Stripe, to an endpoint.
    pub fn webhooks(mut self, endpoint: Webhooks) -> Self {
        Arc::make_mut(&mut self.definition).webhooks = Some(endpoint);
        self
    }

    /// Adds a route. The first one that matches a request applies.
    pub fn route(mut self, route: Route) -> Self {
        Arc::make_mut(&mut self.definition).routes.push(route);
        self
    }

    /// Turns the rule `work-finishes` on or off: servers must make each write that they make without faults,
    /// unless they record a failure or return it to the client. It is off by default.
    pub fn work_finishes(self, is_checked: bool) -> Self {
        Self { checks_work: is_checked, ..self }
    }

    /// Turns the rule `same-data` on or off: each object must end with values that it ends with without
    /// faults. It is off by default.
    pub fn same_data(self, is_checked: bool) -> Self {
        Self { checks_data: is_checked, ..self }
    }

    /// Makes a number that may be a version break [`same-data`](Self::same_data) if it differs. Otherwise a
    /// sweep asks about it.
    pub fn exact_data(self, is_exact: bool) -> Self {
        Self { has_exact_data: is_exact, ..self }
    }

    /// Whether a default rule judges its writes.
    #[doc(hidden)]
    pub fn has_rule(&self, rule: DefaultRule) -> bool {
        self.has_rules
            && match rule {
                DefaultRule::EffectOnce
                | DefaultRule::OneIntentPerKey
                | DefaultRule::NoStaleOverwrite => self.checks_writes,
                DefaultRule::WorkFinishes => self.checks_work,
                DefaultRule::SameData => self.checks_data,
                DefaultRule::EffectRecorded => false,
            }
    }

    /// Leaves its writes to the system's own rules.
    #[doc(hidden)]
    pub fn without_rules(self) -> Self {
        Self { has_rules: false, ..self }
    }

    /// Leaves its writes to the system's own rules, apart from `work-finishes` if that is on.
    #[doc(hidden)]
    pub fn with_only_work_rule(self) -> Self {
        Self { has_rules: true, checks_writes: false, checks_data: false, ..self }
    }

    /// Adds only the host, without its rules and fault model.
    #[doc(hidden)]
    pub fn add_to(&self, world: &mut World) {
        let Self { name, definition, port, .. } = self.clone();
        world.built_in_host(&self.name, move || {
            host::serve(Api::new(&name, Arc::clone(&definition)), definition.webhooks.clone(), port)
        });
        for alias in &self.aliases {
            world.alias(alias, [&self.name]);
        }
        if let Some(enable) = &self.enable_tls {
            enable(world, &self.name);
        }
    }
}
