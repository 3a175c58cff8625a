//! Chooses a server's port, and makes the server reachable from other hosts.

use super::super::interpolation::Interpolator;
use super::application::{Application, Process};
use super::{command_line, conventions, private_line};

const ANY_ADDRESS: &str = "0.0.0.0";

/// The words of a variable such as `BIND_ADDR` or `APP_HOST`, apart from the project's name.
const ADDRESS_WORDS: [&str; 6] = ["ADDR", "ADDRESS", "BIND", "HOST", "IP", "LISTEN"];
const SERVER_WORDS: [&str; 7] = ["", "APP", "APPLICATION", "HTTP", "ROCKET", "SERVER", "WEB"];

pub(super) fn choose_port(
    process: &mut Process,
    application: &Application,
    interpolator: &Interpolator,
) {
    process.line = command_line::on_all_addresses(&process.line);
    let names = ["PORT", "APP_PORT", "SERVER_PORT", "HTTP_PORT"];
    let of_variable =
        names.iter().find_map(|name| interpolator.copy(process.variable(name)?).parse().ok());
    let is_binary = application.manifest.cargo.started_by(&process.line).next().is_some();
    let addresses = if is_binary { address_variables(process, application) } else { Vec::new() };
    let of_address = addresses
        .iter()
        .find_map(|name| process.revealed(name, interpolator)?.rsplit_once(':')?.1.parse().ok());
    let of_command = private_line::port(&process.line, interpolator);
    let stated = of_command
        .or(of_address)
        .or(of_variable)
        .or(process.service.port)
        .filter(|port| *port != 0);
    let port = stated.unwrap_or_else(|| {
        conventions::port(application, &private_line::real(&process.line, interpolator))
    });
    let line = command_line::with_port(&process.line, port);
    if stated.is_none() && line == process.line {
        process.service.guess(format!("it listens on 0.0.0.0:{port}"));
    }
    if of_command.is_none() {
        process.service.environment.values.insert("PORT".into(), port.to_string());
    }
    if is_binary && !line.contains(ANY_ADDRESS) {
        listen_everywhere(process, &addresses, port, application, interpolator);
    }
    process.line = line;
    process.service.port = Some(port);
}

fn is_loopback(address: &str) -> bool {
    address.starts_with("127.") || address.starts_with("localhost")
}

/// Whether a word of a variable's name could be that of any server.
fn is_generic(word: &str) -> bool {
    ADDRESS_WORDS.contains(&word) || SERVER_WORDS.contains(&word)
}

/// Whether a variable has an address to listen on. `REDIS_ADDR=127.0.0.1:6379` is one to connect to.
fn is_own_address(name: &str, address: &str) -> bool {
    address.starts_with(ANY_ADDRESS)
        || address.starts_with("[::]")
        || (is_loopback(address) && name.split('_').all(is_generic))
}

/// The variables that may tell a Rust server where to listen. Its frameworks have no option for that.
fn address_variables(process: &Process, application: &Application) -> Vec<String> {
    let project = application.names().join("-").to_uppercase();
    let is_address = |name: &String| {
        let is_known = |word| is_generic(word) || project.split(['-', '_']).any(|own| own == word);
        name.rsplit('_').next().is_some_and(|last| ADDRESS_WORDS.contains(&last))
            && name.split('_').all(is_known)
            // `REDIS_HOST` in a project `redis-shop` already leads to its preset.
            && (name == "HOST"
                || !process.service.environment.guessed.contains(name)
                || process.variable(name).is_some_and(|address| is_own_address(name, address)))
    };
    let mut names = process.variable_names(application);
    names.extend(application.manifest.has("rocket").then(|| "ROCKET_ADDRESS".into()));
    names.retain(is_address);
    names
}

fn listen_everywhere(
    process: &mut Process,
    variables: &[String],
    port: u16,
    application: &Application,
    interpolator: &Interpolator,
) {
    let in_code = application.code().listener.as_ref();
    for name in variables {
        let has_port = match process.revealed(name, interpolator) {
            Some(value) if is_loopback(&value) => value.contains(':'),
            Some(_) => continue,
            None if in_code.is_some_and(|listener| !listener.is_loopback) => continue,
            None => in_code.is_some() && !name.ends_with("HOST") && name != "ROCKET_ADDRESS",
        };
        process.set(
            name,
            &if has_port { format!("{ANY_ADDRESS}:{port}") } else { ANY_ADDRESS.into() },
        );
    }
    if let Some(listener) = in_code.filter(|listener| listener.is_loopback)
        && variables.is_empty()
    {
        process.service.guess(format!(
            "{} names a loopback address, which other hosts cannot reach; make the server listen on {ANY_ADDRESS}",
            listener.file
        ));
    }
}
