//! The key `webhooks` of stand-ins and clients.

use holdover::stand_in::{WebhookStyle, Webhooks};
use holdover::system::Environment;

use super::error::Invalid;
use super::names::HostNames;
use super::schema::{self, Host, Service, SystemFile};

/// Adds the requests with which clients play a provider.
pub(super) fn of_clients(
    file: &SystemFile,
    names: &HostNames,
    mut environment: Environment,
) -> Result<Environment, Invalid> {
    for (section, name, host) in file.host_tables().filter(|(.., host)| !host.is_stand_in()) {
        let locate = |error: Invalid| error.within(name).within(section);
        let requests = match &host.webhooks {
            None => continue,
            Some(schema::Webhooks::Requests(requests)) if section == "clients" && !host.prepare => {
                requests
            }
            Some(_) => {
                let message = "`webhooks` is a table on the stand-in that sends them, such as { url = \"http://web:8000/hooks\" }, or a list on the client that does, such as [\"POST /hooks\"]";
                return Err(locate(Invalid::at("webhooks", message)));
            }
        };
        for (index, request) in requests.iter().enumerate() {
            for client in names.replicas(name) {
                environment = environment
                    .with_webhook(client, request)
                    .map_err(|error| locate(Invalid::at(index, error).within("webhooks")))?;
            }
        }
    }
    Ok(environment)
}

/// The endpoint of a stand-in.
pub(super) fn endpoint(file: &SystemFile, host: &Host) -> Result<Option<Webhooks>, Invalid> {
    let is_stripe = matches!(host.service, Some(Service::Stripe));
    let first_event = host.routes.iter().position(|route| route.webhook.is_some());
    match (&host.webhooks, first_event) {
        (None, None) => Ok(None),
        (None, Some(index)) => {
            let message = "`webhook` needs an endpoint; give the host `webhooks = { url = \"http://web:8000/hooks\" }`";
            Err(Invalid::at("webhook", message).within(index).within("routes"))
        }
        (Some(schema::Webhooks::Requests(_)), _) => {
            let message =
                "a stand-in's `webhooks` is a table, such as { url = \"http://web:8000/hooks\" }";
            Err(Invalid::at("webhooks", message))
        }
        (Some(schema::Webhooks::Endpoint(_)), None) if !is_stripe => {
            let message = "`webhooks` needs a route that causes an event, as with `webhook = { type = \"payment.succeeded\" }`";
            Err(Invalid::at("webhooks", message))
        }
        (Some(schema::Webhooks::Endpoint(table)), _) => {
            let endpoint = checked(file, table, is_stripe);
            endpoint.map(Some).map_err(|error| error.within("webhooks"))
        }
    }
}

fn checked(
    file: &SystemFile,
    table: &schema::Endpoint,
    is_stripe: bool,
) -> Result<Webhooks, Invalid> {
    let at = |key| move |error| Invalid::at(key, error);
    let mut endpoint = Webhooks::new(&table.url).map_err(at("url"))?;
    check_recipient(file, endpoint.host(), &table.url)
        .map_err(|message| Invalid::at("url", message))?;
    let style = table.style.as_deref().map(str::parse).transpose().map_err(at("style"))?;
    if let Some(style) = style.or(is_stripe.then_some(WebhookStyle::Stripe)) {
        endpoint = endpoint.style(style);
    }
    if let Some(secret) = &table.secret {
        endpoint = endpoint.secret(secret).map_err(at("secret"))?;
    }
    Ok(table.events.iter().fold(endpoint, |endpoint, kind| endpoint.event(kind)))
}

/// Fails unless a program of the file has this name.
fn check_recipient(file: &SystemFile, recipient: &str, url: &str) -> Result<(), String> {
    let programs = || file.host_tables().filter(|(.., host)| !host.is_stand_in() && !host.prepare);
    let is_recipient = |(_, name, host): (_, &str, &Host)| {
        let number = recipient.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
        let number = number.and_then(|number| number.parse().ok());
        name == recipient
            || host.aliases.iter().any(|alias| alias == recipient)
            || number.is_some_and(|number| (1..=host.replicas.unwrap_or(0)).contains(&number))
    };
    if programs().any(is_recipient) {
        return Ok(());
    }
    let names: Vec<_> = programs()
        .filter(|(section, _, host)| *section == "hosts" && host.service.is_none())
        .map(|(_, name, _)| format!("`{name}`"))
        .collect();
    let expected =
        if names.is_empty() { "a host with a `command`".into() } else { names.join(", ") };
    // A `/` in a credential ends the authority, and makes the start of that credential the host.
    let quoted =
        if url.contains('@') { String::new() } else { format!(" `{}`", recipient.escape_debug()) };
    Err(format!("the URL's host{quoted} is no program of this file; expected {expected}"))
}
