//! The settings of a stand-in.

use std::cell::RefCell;
use std::num::NonZeroU16;
use std::rc::Rc;
use std::sync::Arc;

use holdover_standin::{
    Api, Definition, Idempotency, Mailbox, Model, ModelReply, OpenApi, Provider, Route,
    WebhookStyle, Webhooks,
};

use super::rules::DefaultRule;
use super::surroundings::Surroundings;
use super::{host, mail_host};
use crate::random::between;
use crate::world::{World, random};

type EnableTls = Arc<dyn Fn(&mut World, &str) + Send + Sync>;

/// What a stand-in's host runs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Server {
    Api,
    Model,
    Mail,
}

/// A host that takes the place of an outside HTTP API on port 80, or of a mail server.
///
/// It never crashes or loses data, and no proxy duplicates a request to it. Add it with
/// [`SystemBuilder::stand_in`](crate::system::SystemBuilder::stand_in) or
/// [`System::stand_ins`](crate::system::System::stand_ins).
#[derive(Clone)]
#[must_use]
#[expect(clippy::struct_excessive_bools, reason = "each is a setting of its own")]
pub struct StandIn {
    pub(crate) name: String,
    aliases: Vec<String>,
    port: Option<NonZeroU16>,
    is_public: bool,
    server: Server,
    replies: Vec<ModelReply>,
    pub(crate) definition: Arc<Definition>,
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
            is_public: true,
            server: Server::Api,
            replies: Vec::new(),
            definition: Arc::default(),
            enable_tls: None,
            has_rules: true,
            checks_writes: true,
            checks_work: true,
            checks_data: true,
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
        stand_in.idempotency(Idempotency::header("Idempotency-Key").saves_errors(true))
    }

    /// Creates a stand-in for a language model, with the DNS names and APIs of `OpenAI` and Anthropic. Without
    /// [replies](Self::reply), it calls each offered tool once, and then answers.
    pub fn model(name: &str) -> Self {
        let stand_in = Self { server: Server::Model, ..Self::new(name) };
        stand_in.alias("api.openai.com").alias("api.anthropic.com")
    }

    /// Creates a mail server on the ports 25, 465, 587, 1025 and 2525, which accepts any login. Each message is an
    /// effect. Its only route is [`Route::mail`].
    pub fn smtp(name: &str) -> Self {
        Self { server: Server::Mail, ..Self::new(name) }
    }

    /// Gives the stand-in a simulated address that counts as public, for code that refuses to call private ones.
    ///
    /// It is on by default.
    pub fn public_address(mut self, is_public: bool) -> Self {
        self.is_public = is_public;
        self
    }

    /// Adds a reply of a [model](Self::model). Other stand-ins ignore it.
    pub fn reply(mut self, reply: ModelReply) -> Self {
        self.replies.push(reply);
        self
    }

    /// Its further DNS names.
    #[doc(hidden)]
    pub fn aliases(&self) -> &[String] {
        &self.aliases
    }

    /// Leaves a built-in DNS name to another host.
    #[doc(hidden)]
    pub fn without_alias(mut self, name: &str) -> Self {
        self.aliases.retain(|alias| alias != name);
        self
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

    /// Also serves HTTPS, on port 443, or TLS and `STARTTLS` for mail. `terminator` is `holdover_tls::Tls`.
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
    /// unless they record a failure or return it to the client. It is on by default.
    pub fn work_finishes(self, is_checked: bool) -> Self {
        Self { checks_work: is_checked, ..self }
    }

    /// Turns the rule `same-data` on or off: each object must end as it does without faults, so a retry must not
    /// raise a balance twice. It is on by default.
    pub fn same_data(self, is_checked: bool) -> Self {
        Self { checks_data: is_checked, ..self }
    }

    /// Makes a number that may be a version break [`same-data`](Self::same_data) if it differs. Otherwise a
    /// sweep asks about it.
    pub fn exact_data(self, is_exact: bool) -> Self {
        Self { has_exact_data: is_exact, ..self }
    }

    /// The style whose retries its webhooks have, if it sends any.
    pub(crate) fn webhook_style(&self) -> Option<WebhookStyle> {
        self.definition.webhooks.as_ref().map(Webhooks::policy)
    }

    /// The style whose faults its webhooks get. An endpoint may ask Twilio to repeat events, as other providers do.
    pub(crate) fn webhook_fault_style(&self) -> Option<WebhookStyle> {
        let endpoint = self.definition.webhooks.as_ref()?;
        Some(if endpoint.repeats() { WebhookStyle::Standard } else { endpoint.policy() })
    }

    pub(crate) fn has_idempotency_keys(&self) -> bool {
        self.definition.idempotency.is_some()
    }

    /// Whether a 500 of its own stays under an idempotency key.
    pub(crate) fn saves_errors(&self) -> bool {
        self.definition.idempotency.as_ref().is_some_and(Idempotency::has_saved_errors)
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
                DefaultRule::EffectRecorded | DefaultRule::NoStaleEffect => false,
            }
    }

    /// Sends no events, for a world that lacks their endpoint.
    #[doc(hidden)]
    pub fn without_webhooks(mut self) -> Self {
        Arc::make_mut(&mut self.definition).webhooks = None;
        self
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
        let surroundings = Surroundings::watch(world, &self.name, &self.definition);
        let own = self.clone();
        if self.is_public {
            world.make_next_host_public();
        }
        world.built_in_host(&self.name, move || own.clone().serve(Rc::clone(&surroundings)));
        for alias in &self.aliases {
            world.alias(alias, [&self.name]);
        }
        if let Some(enable) = &self.enable_tls {
            enable(world, &self.name);
        }
    }

    /// The ports that its clients may use.
    pub(crate) fn ports(&self) -> Vec<u16> {
        let mut ports = if self.server == Server::Mail {
            [&mail_host::PORTS[..], &mail_host::HTTP_PORTS[..]].concat()
        } else {
            vec![80, 443]
        };
        ports.extend(self.port.map(NonZeroU16::get));
        ports
    }

    async fn serve(self, surroundings: Rc<RefCell<Surroundings>>) {
        let Self { name, definition, port, server, replies, enable_tls, .. } = self;
        if server == Server::Mail {
            return mail_host::serve(Mailbox::new(definition), enable_tls.is_some(), port).await;
        }
        // The wording differs between references, so that the rules learn where it ends up.
        let model = (server == Server::Model).then(|| {
            let seed = between(&mut random("wording"), 0, u32::MAX.into());
            Model::new(Arc::clone(&definition), replies, seed)
        });
        let endpoint = definition.webhooks.clone();
        host::serve(Api::new(&name, definition), model, endpoint, port, surroundings).await;
    }
}
