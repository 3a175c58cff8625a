//! The configuration of agents and their rules.

use std::collections::BTreeSet;
use std::ops::Deref;
use std::panic::RefUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use holdover::proptest::strategy::BoxedStrategy;
use serde_json::{Map, Value};

use crate::call::{Call, Fields};
use crate::lessons::Lessons;
use crate::session::{Connector, LocalFuture};

/// The way to list a server's effects.
#[derive(Clone)]
pub enum EffectSource {
    /// A function that runs on a simulated host.
    Function(Arc<dyn Fn() -> LocalFuture<'static, Vec<Fields>> + Send + Sync>),
    /// One of the server's tools.
    Tool(String),
}

/// The servers to call, the calls to make and the evidence to check.
#[derive(Clone)]
pub struct Options {
    /// The MCP client.
    pub connector: Arc<dyn Connector>,
    /// The hosts between which agents fail over.
    pub servers: Vec<String>,
    /// The hosts that must be ready before an agent starts.
    pub after: Vec<String>,
    /// The response timeout.
    pub timeout: Duration,
    /// Whether the pause between failed connections grows. Each one may start a process.
    pub backs_off: bool,
    /// Without a source, only the state check finds repeated effects.
    pub effects: Option<EffectSource>,
    /// The fields that `own-answer` ignores.
    pub exempt_fields: BTreeSet<String>,
    /// Replaces the calls that are generated from the schemas.
    pub calls: Option<Arc<dyn Fn() -> BoxedStrategy<Call> + Send + Sync>>,
    /// The tools to call; all of them if empty.
    pub tools: Vec<String>,
    /// Fixed argument values, by `NAME` or `TOOL.NAME`.
    pub arguments: Map<String, Value>,
}

impl Options {
    /// Calls every tool with generated arguments.
    pub fn new(
        connector: impl Connector + 'static,
        servers: Vec<String>,
        timeout: Duration,
    ) -> Self {
        Self {
            connector: Arc::new(connector),
            servers,
            after: Vec::new(),
            timeout,
            backs_off: false,
            effects: None,
            exempt_fields: BTreeSet::new(),
            calls: None,
            tools: Vec::new(),
            arguments: Map::new(),
        }
    }

    pub(crate) fn effects_tool(&self) -> Option<&str> {
        if let Some(EffectSource::Tool(tool)) = &self.effects { Some(tool) } else { None }
    }

    /// The fixed arguments that apply to a tool with this schema.
    pub(crate) fn arguments_of(&self, tool: &str, schema: &Value) -> Map<String, Value> {
        let all = || self.arguments.iter().map(|(key, value)| (key.as_str(), value));
        let general = all().filter(|(name, _)| schema["properties"].get(name).is_some());
        let specific = all()
            .filter_map(|(key, value)| Some((key.strip_prefix(tool)?.strip_prefix('.')?, value)));
        let typed = |(name, value): (&str, &Value)| {
            // A command line cannot tell the string "42" from the number.
            let is_text = schema["properties"][name]["type"] == "string" && !value.is_string();
            (name.to_owned(), if is_text { value.to_string().into() } else { value.clone() })
        };
        general.chain(specific).map(typed).collect()
    }
}

/// The options of a fault-free survey of the tools, which guides the workloads and calibrates the rules.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct SurveyOptions {
    /// Whether each connection has a server process of its own.
    pub starts_per_connection: bool,
    /// Whether workloads compare the final state with that of fault-free runs.
    pub checks_state: bool,
    /// The tools not to call.
    pub excluded_tools: Vec<String>,
    /// Given calls.
    pub script: Script,
    /// A directory in which the server may create files.
    pub directory: Option<String>,
    /// Once this is set, the survey ends with an error, because its system is about to change.
    #[doc(hidden)]
    pub is_outdated: Arc<AtomicBool>,
    /// Receives the responses that the tools' complaints describe. Its stand-ins must use them from then on.
    #[doc(hidden)]
    pub lessons: Option<Lessons>,
    /// Receives the number of tools that have been tried, and of all tools, if there are many.
    #[doc(hidden)]
    pub progress: Option<Arc<dyn Fn(usize, usize) + Send + Sync + RefUnwindSafe>>,
}

impl SurveyOptions {
    pub(crate) fn ensure_current(&self) -> Result<(), String> {
        if self.is_outdated.load(Ordering::Relaxed) {
            Err("the survey was abandoned".into())
        } else {
            Ok(())
        }
    }
}

/// Calls that the user has written.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Script {
    /// The calls with which each agent starts.
    pub setup: Vec<Call>,
    /// Replaces the generated calls.
    pub calls: Vec<Call>,
    /// Replaces the discovered reads of the state.
    pub reads: Vec<Call>,
}

impl Script {
    /// All calls and reads.
    pub fn all_mut(&mut self) -> impl Iterator<Item = &mut Call> {
        self.setup.iter_mut().chain(&mut self.calls).chain(&mut self.reads)
    }
}

/// All options together. [`Options`] has only public fields, so it cannot grow.
pub(crate) struct Settings {
    pub(crate) base: Options,
    pub(crate) surveys: bool,
    pub(crate) survey: SurveyOptions,
    /// The part of the effects tool's response that has the list.
    pub(crate) effects_path: Option<String>,
}

impl Settings {
    pub(crate) fn new(base: Options, survey: Option<SurveyOptions>) -> Self {
        Self {
            base,
            surveys: survey.is_some(),
            survey: survey.unwrap_or_default(),
            effects_path: None,
        }
    }
}

impl Deref for Settings {
    type Target = Options;

    fn deref(&self) -> &Options {
        &self.base
    }
}
