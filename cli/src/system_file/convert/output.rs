//! Writes the tables and comments of the system file.

use std::collections::BTreeMap;
use std::path::Path;

use holdover_events::text::shell_word;
use toml::Value;

use super::environment::References;
use super::keys::Omission;
use super::location::relative;
use super::preset::Preset;
use super::service::{Local, Role, Service};
use super::topology::Place;

#[derive(Default)]
pub(super) struct Output(pub(super) String);

impl Output {
    pub(super) fn line(&mut self, text: &str) {
        self.0.extend([text, "\n"]);
    }

    pub(super) fn comment(&mut self, text: &str) {
        self.line(&format!("# {}", one_line(text)));
    }

    pub(super) fn set(&mut self, key: &str, value: Option<impl Into<Value>>) {
        if let Some(value) = value {
            self.line(&format!("{key} = {}", value.into()));
        }
    }

    fn list(&mut self, key: &str, items: impl IntoIterator<Item: Into<String>>) {
        let items: Vec<String> = items.into_iter().map(Into::into).collect();
        self.set(key, Some(items).filter(|items| !items.is_empty()));
    }

    fn table(&mut self, header: &str, entries: impl Iterator<Item = (String, String)>) {
        let table: toml::Table = entries.map(|(key, value)| (key, value.into())).collect();
        if !table.is_empty() {
            self.line(&format!("[{header}]\n{}", table.to_string().trim_end()));
        }
    }

    pub(super) fn omissions(&mut self, omissions: &[Omission]) {
        let mut by_reason = BTreeMap::<_, Vec<_>>::new();
        for Omission { key, reason } in omissions {
            by_reason.entry(reason).or_default().push(key.as_str());
        }
        for (reason, keys) in by_reason {
            self.comment(&format!("Not carried over: {} ({reason})", keys.join(", ")));
        }
    }

    /// Starts a service's table, and returns its name.
    fn header(&mut self, service: &Service, place: &Place) -> String {
        let header =
            format!("{}.{}", if place.is_client { "clients" } else { "hosts" }, place.host);
        self.line(&format!("\n[{header}]"));
        if place.host != service.name {
            self.comment(&format!("The service `{}`.", service.name));
        }
        self.omissions(&service.omissions);
        for guess in &service.guesses {
            self.comment(&format!("Guess: {guess}"));
        }
        header
    }

    /// `script` is the name of its `init` file.
    pub(super) fn preset(
        &mut self,
        service: &Service,
        preset: &Preset,
        place: &Place,
        script: Option<&str>,
        references: References,
        directory: &Path,
    ) {
        let header = self.header(service, place);
        self.set("service", Some(preset.kind.name()));
        self.set("init", script);
        self.list("aliases", &place.aliases);
        self.set("port", preset.port.map(u32::from));
        self.set("idempotency.header", preset.idempotency_header);
        self.variables(&header, references);
        self.table(&format!("{header}.settings"), preset.settings.clone().into_iter());
        self.mounts(&header, service, directory);
    }

    pub(super) fn process(
        &mut self,
        service: &Service,
        local: &Local,
        place: &Place,
        references: References,
        directory: &Path,
    ) {
        let header = self.header(service, place);
        self.set("command", service.command.clone());
        self.set("cwd", Some(relative(&local.directory, directory)).filter(|path| path != "."));
        if local.role == Role::Migration {
            self.set("prepare", Some(true));
        } else {
            self.set("replicas", u32::try_from(service.replicas).ok().filter(|count| *count > 1));
            self.set("ready.port", service.port.map(u32::from));
            self.set("stop-signal", service.stop_signal.clone());
            self.set("stop-grace", service.stop_grace.clone());
        }
        self.list("aliases", &place.aliases);
        self.list("after", &place.after);
        self.list("volumes", service.mounts.iter().map(|mount| mount.target.to_string_lossy()));
        self.set("setup", service.setup.clone());
        let forwards =
            place.forwards.iter().map(|(port, host)| (port.to_string(), host.as_str().into()));
        self.set(
            "forward",
            Some(forwards.collect::<toml::Table>()).filter(|table| !table.is_empty()),
        );
        self.variables(&header, references);
    }

    /// `compose` is the command for this project, and `directory` that of the system file.
    pub(super) fn image(
        &mut self,
        service: &Service,
        place: &Place,
        references: References,
        (compose, directory): (&str, &Path),
    ) {
        let header = self.header(service, place);
        if service.build.is_some() {
            self.comment(&format!(
                "Build the image with: {compose} build {}",
                shell_word(&service.name)
            ));
        }
        self.set("image", Some(&*service.image));
        self.set("entrypoint", service.entrypoint.clone());
        self.set("command", service.command.clone());
        self.set("user", service.user.clone());
        self.set("cwd", service.cwd.clone());
        self.set("replicas", u32::try_from(service.replicas).ok().filter(|count| *count > 1));
        self.list("aliases", &place.aliases);
        self.list("after", &place.after);
        self.set("ready.command", service.health_check.clone());
        if let (None, Some(port)) = (&service.health_check, service.port) {
            self.comment(&format!("ready.port = {port}    # makes `after` wait for the port"));
        }
        self.set(
            "restart",
            Some(service.restart).filter(|policy| !place.is_client || *policy != "never"),
        );
        if place.is_client
            && !place.after.is_empty()
            && service.restart == "never"
            && service.replicas == 1
        {
            self.comment("prepare = true    # runs it once without faults, and caches its effect");
        }
        self.set("stop-signal", service.stop_signal.clone());
        // Compose's default is shorter than holdover's.
        let default_grace = (!place.is_client).then(|| "10s".to_owned());
        self.set("stop-grace", service.stop_grace.clone().or(default_grace));
        let volumes = service.mounts.iter().filter(|mount| mount.source.is_none());
        self.list("volumes", volumes.map(|mount| mount.target.to_string_lossy()));
        self.variables(&header, references);
        self.mounts(&header, service, directory);
    }

    fn variables(&mut self, header: &str, references: References) {
        match &references.env_files[..] {
            [file] => self.set("env-file", Some(file.as_str())),
            files => self.list("env-file", files),
        }
        self.list("secrets", references.secrets);
        self.set("expand", references.expand.then_some(true));
        self.table(&format!("{header}.env"), references.env.into_iter());
        if !references.env_from.is_empty() {
            self.line(&format!("[{header}.env-from]"));
        }
        for (name, reference) in references.env_from {
            let is_bare =
                name.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_');
            // Unlike TOML's own strings, one of JSON is always a valid key.
            let key = if is_bare { name } else { serde_json::Value::from(name).to_string() };
            self.set(&key, Some(Value::try_from(reference).expect("a reference is a table")));
        }
    }

    fn mounts(&mut self, header: &str, service: &Service, directory: &Path) {
        let mounts = service.mounts.iter().filter_map(|mount| {
            Some((
                mount.target.to_string_lossy().into(),
                relative(mount.source.as_ref()?, directory),
            ))
        });
        self.table(&format!("{header}.mounts"), mounts);
    }

    pub(super) fn visitor(&mut self, client: &str, host: &str, port: u16) {
        let text = include_str!("visitor.toml").replace("$CLIENT", client).replace("$HOST", host);
        self.0.extend(["\n", &text.replace("$PORT", &port.to_string())]);
    }

    pub(super) fn workload(&mut self, client: &str, places: &[Place]) {
        let after: Vec<_> = places.iter().map(|place| place.host.as_str()).collect();
        let text = include_str!("workload.toml").replace("$CLIENT", client);
        self.0.extend(["\n", &text.replace("$AFTER", &Value::from(after).to_string())]);
    }
}

/// Escapes the characters that would end a comment or control a terminal.
pub(super) fn one_line(text: &str) -> String {
    let escape = |letter: char| {
        if letter.is_control() { letter.escape_default().to_string() } else { letter.into() }
    };
    text.chars().map(escape).collect()
}
