//! The stand-ins that `holdover mcp` adds for the outside APIs that a server calls.
//!
//! Loading a system tries the server's tools. If that shows a new name or idempotency key, the loading is
//! abandoned, and repeated with the stand-in. A server that calls no API is thus loaded only once.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use holdover_engine::world::{Sight, UnknownName, World};
use holdover_harness::report::count::counted;
use holdover_harness::stand_in::{Route, StandIn, Write};
use holdover_mcp_agents::{Lessons, is_api};
use holdover_wire::id_name;
use serde_json::{Value, json};

use super::names::is_domain;
use super::stand_ins::read_description;

/// A server may derive names without end.
const STAND_INS_MAX: usize = 16;

struct Api {
    name: String,
    /// The value of the key `idempotency`.
    idempotency: Option<Value>,
}

/// The APIs that have been seen, by the name of their stand-in. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Discovery {
    apis: Arc<Mutex<BTreeMap<String, Api>>>,
    pub(super) has_news: Arc<AtomicBool>,
    /// Each description, with the names of its servers.
    descriptions: Vec<(PathBuf, Vec<String>)>,
    lessons: Lessons,
}

impl Discovery {
    pub(super) fn new(descriptions: &[PathBuf]) -> Result<Self, String> {
        let read = |path: &PathBuf| {
            let description =
                read_description(path).map_err(|problem| format!("--openapi: {problem}"))?;
            Ok((path.clone(), description.hosts()))
        };
        Ok(Self {
            descriptions: descriptions.iter().map(read).collect::<Result<_, String>>()?,
            ..Self::default()
        })
    }

    fn apis(&self) -> MutexGuard<'_, BTreeMap<String, Api>> {
        self.apis.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `load` with the text of the system until that has all stand-ins. Returns the last text and result.
    pub(super) fn complete<T>(
        &self,
        system: &Value,
        load: impl Fn(&str) -> T,
    ) -> Result<(String, T), String> {
        loop {
            let text = self.text_of(system.clone())?;
            let loaded = load(&text);
            if !self.has_news.swap(false, Ordering::Relaxed) {
                return Ok((text, loaded));
            }
        }
    }

    pub(super) fn text_of(&self, mut system: Value) -> Result<String, String> {
        let apis = self.apis();
        for (host, Api { name, idempotency }) in &*apis {
            let table = &mut system["hosts"][host];
            *table = json!({ "service": "http", "aliases": [name] });
            if let Some(idempotency) = idempotency {
                table["idempotency"] = idempotency.clone();
            }
            let routes = self.lessons.routes(host).into_iter();
            let routes: Vec<_> = routes
                .map(|(request, response)| json!({ "request": request, "response": response }))
                .collect();
            if !routes.is_empty() {
                table["routes"] = routes.into();
            }
            // A self-hosted API has another name than its description.
            let is_spare = |names: &[String]| apis.values().all(|api| !names.contains(&api.name));
            let own = self.descriptions.iter().find(|(_, names)| names.contains(name));
            if let Some((path, _)) =
                own.or_else(|| self.descriptions.iter().find(|(_, names)| is_spare(names)))
            {
                table["openapi"] = path.to_string_lossy().into();
            }
        }
        toml::to_string(&system).map_err(|error| {
            format!("--argument: the value has no TOML form, such as null: {error}")
        })
    }

    /// A description says more about a response than a complaint does.
    pub(super) fn lessons(&self) -> Option<Lessons> {
        self.descriptions.is_empty().then(|| self.lessons.clone())
    }

    /// A stand-in with the responses that are still being learned.
    pub(super) fn taught(&self, stand_in: StandIn) -> StandIn {
        if self.lessons.is_closed() {
            return stand_in;
        }
        let routes = self.lessons.routes(stand_in.name()).into_iter();
        let routes = routes
            .filter_map(|(request, response)| Route::new(&request).ok()?.response(response).ok());
        routes.fold(stand_in, StandIn::route)
    }

    pub(super) fn attach(&self, world: &mut World) {
        let discovery = self.clone();
        world.watch(move |sight| {
            let is_new = match *sight {
                Sight::Shown { what, .. } => {
                    what.downcast_ref().is_some_and(|name| discovery.add_name(name))
                }
                Sight::Event(record) => {
                    record.event.get().is_some_and(|write| discovery.add_key(&record.host, write))
                }
                _ => false,
            };
            discovery.has_news.fetch_or(is_new, Ordering::Relaxed);
        });
    }

    fn add_name(&self, unknown: &UnknownName) -> bool {
        let (mut apis, name) = (self.apis(), unknown.name.clone());
        // A part that comes from `--env` is masked, and is revealed when the system is loaded.
        let is_valid = is_domain(&name) || name.contains("<env:");
        if !is_valid
            || !is_api(unknown)
            || apis.len() == STAND_INS_MAX
            || apis.values().any(|api| api.name == name)
        {
            return false;
        }
        let mut host = unknown.stand_in_name();
        if apis.contains_key(&host) {
            host = format!("{host}_{}", apis.len());
        }
        apis.insert(host, Api { name, idempotency: None });
        true
    }

    /// An adapter sends a key only to an API that honours it.
    fn add_key(&self, host: &str, write: &Write) -> bool {
        let mut apis = self.apis();
        let Some(api) = apis.get_mut(host).filter(|api| api.idempotency.is_none()) else {
            return false;
        };
        let is_key = |name: &&String| id_name::is_key(name) || id_name::is_client_token(name);
        let header = write.ignored_key.as_ref().map(|(header, _)| json!({ "header": header }));
        api.idempotency =
            header.or_else(|| Some(json!({ "field": write.parameters.keys().find(is_key)? })));
        api.idempotency.is_some()
    }

    /// Says what was added.
    pub(super) fn notes(&self) -> Vec<String> {
        let apis = self.apis();
        if apis.is_empty() && !self.descriptions.is_empty() {
            return vec![
                "warning: --openapi had no effect, because the server called no outside API".into(),
            ];
        }
        let note = |(host, Api { name, idempotency }): (&String, &Api)| {
            let keys =
                if idempotency.is_some() { ", and honours its idempotency keys" } else { "" };
            let learned = match self.lessons.routes(host).len() {
                0 => String::new(),
                count => format!(
                    " It has learned {} from the server's errors.",
                    counted(count, "response")
                ),
            };
            format!(
                "note: the server calls {name}, so the stand-in {host} answers there{keys}.{learned} To change it, start from --print-system"
            )
        };
        apis.iter().map(note).collect()
    }
}
