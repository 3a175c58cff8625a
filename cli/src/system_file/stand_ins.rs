//! The hosts whose `service` is a stand-in.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use holdover_harness::stand_in::{
    DefaultRule, Fence, Idempotency, OpenApi, Route, StandIn, Version,
};
use serde_json::Value;
use serde_saphyr::{DuplicateKeyPolicy, NonFiniteFloatPolicy, UserMessageFormatter};

use super::error::Invalid;
use super::providers::{self, json};
use super::schema::{self, Host, SentVersion, Service, SystemFile};
use super::webhooks;
use crate::near;

const DESCRIPTION_BYTES_MAX: usize = 64 << 20;

/// Keys and values, counted after YAML's aliases are expanded.
const DESCRIPTION_NODES_MAX: usize = 4_000_000;

/// Each route is compared with all earlier ones.
const ROUTES_MAX: usize = 5_000;

/// `source` is the text of the file, and `directory` its place.
pub(super) fn all(
    file: &SystemFile,
    source: &str,
    directory: &Path,
) -> Result<Vec<StandIn>, Invalid> {
    let (tables, mut all) = (source.parse::<toml::Table>().unwrap_or_default(), Vec::new());
    let mut descriptions = Descriptions { directory, read: BTreeMap::new() };
    for (section, name, host) in file.host_tables() {
        let locate = |error: Invalid| error.within(name).within(section);
        let table = tables.get(section).and_then(|hosts| hosts.get(name)?.as_table());
        let mut keys = table.into_iter().flat_map(toml::Table::keys);
        if !host.is_stand_in() {
            let own = [
                ("idempotency", host.idempotency.is_some()),
                ("openapi", host.openapi.is_some()),
                ("port", host.port.is_some()),
                ("public-address", host.public_address.is_some()),
                ("routes", !host.routes.is_empty()),
            ];
            Invalid::reject_without("`service = \"http\"`", &own).map_err(locate)?;
            let replies = [("replies", !host.replies.is_empty())];
            Invalid::reject_without("`service = \"model\"`", &replies).map_err(locate)?;
        } else if section == "clients" {
            return Err(locate(Invalid::at(
                "service",
                "`service` applies to hosts, not to clients",
            )));
        } else if let Some(service) = host.service {
            keys.try_for_each(|key| service.check_key(key)).map_err(locate)?;
            let has_tls = host.tls || table.is_none_or(|table| !table.contains_key("tls"));
            let blank = providers::stand_in(file, name, host).map_err(locate)?;
            let plain = stand_in(blank, host, &mut descriptions).map_err(locate)?;
            let endpoint = webhooks::endpoint(file, host).map_err(locate)?;
            let plain = endpoint.into_iter().fold(plain, StandIn::webhooks);
            let plain = plain
                .public_address(host.public_address != Some(false))
                .work_finishes(file.is_on(DefaultRule::WorkFinishes, host.work_finishes))
                .same_data(file.is_on(DefaultRule::SameData, host.same_data))
                .exact_data(host.same_data == Some(true));
            all.push(if has_tls { plain.tls(holdover_tls::Tls) } else { plain });
        }
    }
    for (index, rule) in file.rules.iter().enumerate() {
        let default = DefaultRule::ALL.into_iter().find(|default| default.name() == rule.name);
        let owner = all.iter().find(|stand_in| default.is_some_and(|it| stand_in.has_rule(it)));
        if let Some(service) = owner.and_then(|owner| file.hosts.get(owner.name())?.service) {
            let message =
                format!("{} already has a rule of this name; choose another", service.setting());
            return Err(Invalid::at("name", message).within(index).within("rules"));
        }
    }
    Ok(all)
}

/// The descriptions that a system file names. Hosts with the same one share its memory.
struct Descriptions<'a> {
    directory: &'a Path,
    read: BTreeMap<PathBuf, OpenApi>,
}

impl Descriptions<'_> {
    fn get(&mut self, path: &Path) -> Result<OpenApi, String> {
        let path = self.directory.join(path);
        let file = path.canonicalize().unwrap_or_else(|_| path.clone());
        let description =
            self.read.get(&file).cloned().map_or_else(|| read_description(&path), Ok)?;
        self.read.insert(file, description.clone());
        Ok(description)
    }
}

fn stand_in(
    blank: StandIn,
    host: &Host,
    descriptions: &mut Descriptions<'_>,
) -> Result<StandIn, Invalid> {
    let mut stand_in = host.aliases.iter().fold(blank, |one, alias| one.alias(alias));
    if let Some(port) = host.port {
        stand_in = stand_in.port(port);
    }
    if let Some(table) = &host.idempotency {
        let locate = |problem| Invalid::at("idempotency", format!("`idempotency`: {problem}"));
        stand_in = stand_in.idempotency(idempotency(table).map_err(locate)?);
    }
    if let Some(path) = &host.openapi {
        let description = descriptions.get(path);
        stand_in = stand_in.openapi(description.map_err(|error| Invalid::at("openapi", error))?);
    }
    if host.routes.len() > ROUTES_MAX {
        let message = format!(
            "a host has at most {ROUTES_MAX} routes; cover similar paths with `{{name}}` or `*`, or use `openapi`"
        );
        return Err(Invalid::at(ROUTES_MAX, message).within("routes"));
    }
    let mut routes = Vec::<Route>::new();
    for (index, table) in host.routes.iter().enumerate() {
        let locate = |error: Invalid| error.within(index).within("routes");
        let route = route(table, host).map_err(locate)?;
        if let Some(earlier) = routes.iter().position(|earlier| earlier.hides(&route)) {
            let earlier = &host.routes[earlier].request;
            let message = format!(
                "the earlier route `{earlier}` takes all requests of this one; merge or swap them"
            );
            return Err(locate(Invalid::at("request", message)));
        }
        routes.push(route);
    }
    Ok(routes.into_iter().fold(stand_in, StandIn::route))
}

fn idempotency(table: &schema::Idempotency) -> Result<Idempotency, String> {
    let keys = match (&table.header, &table.field) {
        (Some(name), None) => Idempotency::header(name),
        (None, Some(name)) => Idempotency::field(name),
        _ => return Err("expected either `header` or `field`".into()),
    };
    keys.check().map_err(|error| error.to_string())?;
    let keep = table.keep.as_ref().map(|time| crate::duration::parse(&time.to_string()));
    Ok(keep.transpose()?.into_iter().fold(keys, Idempotency::keep).saves_errors(table.saves_errors))
}

fn route(table: &schema::Route, host: &Host) -> Result<Route, Invalid> {
    let at = |key| move |error| Invalid::at(key, error);
    let mut route = match host.service {
        Some(Service::Smtp) => providers::mail_route(table)?,
        _ => Route::new(&table.request).map_err(at("request"))?,
    };
    route = table.status.into_iter().try_fold(route, Route::status).map_err(at("status"))?;
    route =
        table.response.iter().map(json).try_fold(route, Route::response).map_err(at("response"))?;
    for (name, value) in &table.headers {
        route = route
            .header(name, &value.to_string())
            .map_err(|error| Invalid::at(name, error).within("headers"))?;
    }
    for (index, schema::StreamEvent { event, data }) in table.stream.iter().enumerate() {
        route = route
            .stream(event.as_deref(), json(data))
            .map_err(|error| Invalid::at(index, error).within("stream"))?;
    }
    if let Some(name) = &table.event {
        if name.trim().is_empty() || name.contains(char::is_control) {
            return Err(Invalid::at("event", "`event` needs a name, such as \"charged\""));
        }
        route = route.event(name);
    }
    let bodies = match table.webhook.as_ref().map(json) {
        Some(Value::Array(bodies)) => bodies,
        body => Vec::from_iter(body),
    };
    route = bodies.into_iter().try_fold(route, Route::webhook).map_err(at("webhook"))?;
    route = table.fence.iter().map(fence).try_fold(route, Route::fence).map_err(at("fence"))?;
    route =
        table.version.iter().map(version).try_fold(route, Route::version).map_err(at("version"))?;
    if let Some(fields) = &table.unique {
        route = route.unique(fields.iter()).map_err(at("unique"))?;
    }
    match (table.effect, table.repeatable) {
        (Some(_), true) => {
            Err(Invalid::at("repeatable", "expected either `effect` or `repeatable`"))
        }
        (None, true) => Ok(route.repeatable()),
        (effect, false) => Ok(effect.into_iter().fold(route, Route::effect)),
    }
}

fn fence(setting: &schema::Fence) -> Fence {
    match setting {
        schema::Fence::Field(field) | schema::Fence::Table { field, by: None } => Fence::new(field),
        schema::Fence::Table { field, by: Some(by) } => Fence::new(field).by(by),
    }
}

fn version(setting: &schema::Version) -> Version {
    match setting {
        schema::Version::Field(field)
        | schema::Version::Table { field, sends: SentVersion::Next } => Version::next(field),
        schema::Version::Table { field, sends: SentVersion::Current } => Version::current(field),
    }
}

/// Reads an `OpenAPI` description in JSON or YAML.
pub(super) fn read_description(path: &Path) -> Result<OpenApi, String> {
    if !path.is_file() {
        let is_url = path.to_string_lossy().contains("://");
        let hint = if is_url {
            "; holdover fetches nothing, so download it".into()
        } else {
            near::file(path)
        };
        return Err(format!("{} is not a file{hint}", path.display()));
    }
    let read = || {
        let mut bytes = Vec::new();
        File::open(path)?.take(DESCRIPTION_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
        if bytes.len() > DESCRIPTION_BYTES_MAX {
            return Err(
                format!("a description has at most {} MiB", DESCRIPTION_BYTES_MAX >> 20).into()
            );
        }
        let text = str::from_utf8(&bytes).map_err(|error| format!("{error}; save it as UTF-8"))?;
        Ok(OpenApi::new(parse(text.trim_start_matches('\u{feff}'))?)?)
    };
    read().map_err(|error: Box<dyn std::error::Error>| format!("{}: {error}", path.display()))
}

/// About the number of keys and values in a JSON text. Parsed, each takes far more memory than its text.
fn json_nodes(text: &str) -> usize {
    let mut nodes = 0;
    let mut is_in_string = false;
    let mut is_escaped = false;
    for byte in text.as_bytes() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => is_in_string = !is_in_string,
            b'{' | b'[' | b',' | b':' if !is_in_string => nodes += 1,
            _ => {}
        }
        if nodes > DESCRIPTION_NODES_MAX {
            break;
        }
    }
    nodes
}

fn parse(text: &str) -> Result<Value, String> {
    if text.trim_start().starts_with('{') {
        if json_nodes(text) > DESCRIPTION_NODES_MAX {
            return Err(format!(
                "a description has at most {DESCRIPTION_NODES_MAX} keys and values"
            ));
        }
        return serde_json::from_str(text).map_err(|error| error.to_string());
    }
    let options = serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_nodes: DESCRIPTION_NODES_MAX,
            max_events: 2 * DESCRIPTION_NODES_MAX,
            max_depth: OpenApi::DEPTH_MAX,
            enforce_alias_anchor_ratio: false,
        },
        strict_booleans: true,
        duplicate_keys: DuplicateKeyPolicy::LastWins,
        non_finite_float_policy: NonFiniteFloatPolicy::AsString,
        with_snippet: false,
    };
    serde_saphyr::from_str_with_options(text, options)
        .map_err(|error| error.render_with_formatter(&UserMessageFormatter))
}
