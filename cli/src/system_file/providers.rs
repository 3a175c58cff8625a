//! What each `service` of a stand-in brings: its keys, its DNS names, and a model's replies.

use holdover::stand_in::{ModelReply, Route, StandIn};
use serde_json::Value;

use super::error::Invalid;
use super::schema::{self, Host, Service, SystemFile};

/// The only request of a mail server.
const MESSAGE: &str = "MESSAGE";

impl Service {
    /// The setting, as messages quote it.
    pub(super) fn setting(self) -> String {
        format!("`service = \"{}\"`", self.name())
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Mysql => "mysql",
            Self::Redis => "redis",
            Self::Http => "http",
            Self::Stripe => "stripe",
            Self::Model => "model",
            Self::Smtp => "smtp",
        }
    }

    /// Fails unless a stand-in's table may have this key.
    pub(super) fn check_key(self, key: &str) -> Result<(), Invalid> {
        let own: &[&str] = match self {
            Self::Smtp => &["port", "routes"],
            Self::Model => &["idempotency", "openapi", "port", "replies", "routes", "webhooks"],
            _ => &["idempotency", "openapi", "port", "routes", "webhooks"],
        };
        if own.contains(&key)
            || ["service", "aliases", "public-address", "tls", "work-finishes", "same-data"]
                .contains(&key)
        {
            return Ok(());
        }
        let reason = match key {
            "replies" => "is no model",
            "idempotency" | "openapi" | "webhooks" => "is no HTTP API",
            _ => "runs no program",
        };
        let message = format!(
            "{} {reason}, so `{key}` does not apply; expected `aliases`, `{}`, `work-finishes` or `same-data`",
            self.setting(),
            own.join("`, `")
        );
        Err(Invalid::at(key, message))
    }
}

fn blank(name: &str, host: &Host) -> StandIn {
    match host.service {
        Some(Service::Stripe) => StandIn::stripe(name),
        Some(Service::Model) => StandIn::model(name),
        Some(Service::Smtp) => StandIn::smtp(name),
        _ => StandIn::new(name),
    }
}

/// The stand-in of a host's `service`, with its replies and its built-in names.
///
/// A name with two hosts would split the requests between them. A host with `aliases` of its own therefore leaves a
/// built-in name to another host that claims it, and for any other host that is an error.
pub(super) fn stand_in(file: &SystemFile, name: &str, host: &Host) -> Result<StandIn, Invalid> {
    let mut stand_in = blank(name, host);
    for alias in stand_in.aliases().to_vec() {
        let lists_it = |other: &Host| other.aliases.contains(&alias);
        let claimants = file.host_tables().filter(|(_, other_name, other)| {
            lists_it(other) || blank(other_name, other).aliases().contains(&alias)
        });
        let owner =
            claimants.min_by_key(|(.., other)| (!lists_it(other), !other.aliases.is_empty()));
        let Some((_, owner, _)) = owner.filter(|(_, owner, _)| *owner != name) else { continue };
        if host.aliases.is_empty() {
            let message = format!(
                "{} has the name `{alias}`, and so has `{owner}`; remove one of them, or give `{name}` \
                 `aliases` of its own",
                host.service.map_or_default(Service::setting)
            );
            return Err(Invalid::at("service", message));
        }
        stand_in = stand_in.without_alias(&alias);
    }
    for (index, table) in host.replies.iter().enumerate() {
        let locate = |error: Invalid| error.within(index).within("replies");
        stand_in = stand_in.reply(reply(table).map_err(locate)?);
    }
    Ok(stand_in)
}

fn reply(table: &schema::Reply) -> Result<ModelReply, Invalid> {
    if table.say.is_none() && table.call.is_empty() {
        let message = "a reply needs `say`, or `call` with at least one tool";
        return Err(Invalid::at("call", message));
    }
    let mut reply = table.user.iter().fold(ModelReply::new(), |reply, text| reply.user(text));
    if let Some(tool) = &table.after {
        if tool.is_empty() || tool.contains(char::is_whitespace) {
            return Err(Invalid::at("after", "`after` is the name of a tool, such as \"refund\""));
        }
        reply = reply.after(tool);
    }
    reply = match table.say.as_ref().map(json) {
        Some(Value::String(text)) => reply.say(&text),
        Some(structured) => reply.say(&structured.to_string()),
        None => reply,
    };
    for (index, call) in table.call.iter().enumerate() {
        let arguments = call.arguments.as_ref().map_or_else(|| serde_json::json!({}), json);
        let locate = |error| Invalid::at(index, format!("`call`: {error}")).within("call");
        reply = reply.call(&call.tool, arguments).map_err(locate)?;
    }
    Ok(reply)
}

/// The route of a mail server, before its class and its event.
pub(super) fn mail_route(table: &schema::Route) -> Result<Route, Invalid> {
    if table.request != MESSAGE {
        let message = format!("the only request of `service = \"smtp\"` is \"{MESSAGE}\"");
        return Err(Invalid::at("request", message));
    }
    let http_keys = [
        ("status", table.status.is_some()),
        ("headers", !table.headers.is_empty()),
        ("response", table.response.is_some()),
        ("stream", !table.stream.is_empty()),
        ("webhook", table.webhook.is_some()),
        ("fence", table.fence.is_some()),
        ("version", table.version.is_some()),
        ("unique", table.unique.is_some()),
    ];
    Invalid::reject_without("an HTTP API; expected `effect`, `repeatable` or `event`", &http_keys)?;
    Ok(Route::mail())
}

/// JSON has no dates, so they become strings.
pub(super) fn json(value: &toml::Value) -> Value {
    match value {
        toml::Value::Datetime(time) => time.to_string().into(),
        toml::Value::Array(items) => items.iter().map(json).collect(),
        toml::Value::Table(fields) => fields.iter().map(|(key, one)| (key, json(one))).collect(),
        scalar => serde_json::json!(scalar),
    }
}
