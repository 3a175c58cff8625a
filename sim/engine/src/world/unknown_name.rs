//! Names that no host has, and the advice on adding them.

use crate::interface::Interface;

/// The most names for which advice is given.
const ADVISED_MAX: usize = 5;

/// Leaves room for a prefix and a suffix in a DNS label.
const HOST_NAME_CHARS_MAX: usize = 48;

/// A name that a host has looked up in vain. Watchers are shown its first lookup.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct UnknownName {
    pub host: String,
    pub name: String,
}

impl UnknownName {
    /// Whether it has a domain, unlike the usual name of one of the system's own hosts.
    pub fn is_outside(&self) -> bool {
        self.name.contains('.')
    }

    /// The name of a host that stands in for it.
    pub fn stand_in_name(&self) -> String {
        let name = self.name.replace(|part: char| !part.is_ascii_alphanumeric(), "-");
        let name = format!("{:.HOST_NAME_CHARS_MAX$}", name.trim_matches('-')).to_ascii_lowercase();
        if name.starts_with(|first: char| first.is_ascii_alphabetic()) {
            name
        } else {
            format!("api-{name}")
        }
    }

    /// One paragraph for each distinct name, each after a line break.
    pub fn advice(all: &[Self], interface: Interface) -> String {
        let is_first = |one: &&Self| all.iter().find(|first| first.name == one.name) == Some(one);
        all.iter().filter(is_first).take(ADVISED_MAX).map(|one| one.paragraph(interface)).collect()
    }

    /// The `service` of a system file that answers to this name without an alias.
    fn built_in_service(&self) -> Option<&'static str> {
        match &*self.name {
            "api.stripe.com" => Some("stripe"),
            "api.openai.com" | "api.anthropic.com" => Some("model"),
            _ => None,
        }
    }

    fn paragraph(&self, interface: Interface) -> String {
        let (Self { host, name }, stand_in) = (self, self.stand_in_name());
        let remedy = match (interface, self.is_outside()) {
            (Interface::SystemFile, true) => {
                let table = match self.built_in_service() {
                    Some(service) => format!("[hosts.{service}]\n    service = \"{service}\""),
                    None => format!(
                        "[hosts.{stand_in}]\n    service = \"http\"\n    aliases = [\"{name}\"]"
                    ),
                };
                format!(
                    "Add it to the `aliases` of a host or, if it is an outside API, add this table:\n    {table}"
                )
            }
            (Interface::SystemFile, false) => {
                format!("Add it to the `aliases` of a host, or add a table [hosts.{name}].")
            }
            (Interface::Rust, _) => {
                "Add a host or a `StandIn` of that name, or call `World::alias`.".into()
            }
        };
        format!("\n{host} looked up {name}, but no host has that name. {remedy}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_provider_gets_its_own_service() {
        for (name, service) in
            [("api.stripe.com", "stripe"), ("api.openai.com", "model"), ("api.pay.example", "http")]
        {
            let unknown = UnknownName { host: "web".into(), name: name.into() };
            let advice = UnknownName::advice(&[unknown], Interface::SystemFile);
            assert!(advice.contains(&format!("service = \"{service}\"")), "{advice}");
        }
    }
}
