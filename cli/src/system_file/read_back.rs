//! The key `read-back` of clients.

use holdover::system::Environment;

use super::error::Invalid;
use super::names::HostNames;
use super::schema::{ReadBack, SystemFile};

pub(super) fn of_clients(
    file: &SystemFile,
    names: &HostNames,
    original: Environment,
) -> Result<Environment, Invalid> {
    let mut environment = original.clone();
    for (name, client) in file.clients.iter().filter(|(_, client)| !client.prepare) {
        for host in names.replicas(name) {
            let further = match &client.read_back {
                Some(ReadBack::Switch(false)) => {
                    environment = environment.without_read_back(host);
                    continue;
                }
                Some(ReadBack::Further(reads)) => reads,
                Some(ReadBack::Switch(true)) | None => continue,
            };
            for (number, read) in (1..).zip(further) {
                environment = environment.with_further_read(host, read).map_err(|error| {
                    let message = format!("`read-back`, entry {number}: {error}");
                    Invalid::at("read-back", message).within(name).within("clients")
                })?;
            }
        }
    }
    // Agents compare the state through the tools that read it.
    Ok(if file.has_agents() { original } else { environment })
}
