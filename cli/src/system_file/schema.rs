//! The keys of a system file. Their doc comments become the JSON Schema's descriptions.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU16;
use std::path::PathBuf;
use std::time::Duration;

use holdover::events::design::guarantee::Guarantee;
use holdover_harness::stand_in::DefaultRule;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde::Deserialize;

use super::fault_name::Kind;
use super::start_time::StartTimes;

/// Programs to run in a holdover simulation, and the rules to check.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct SystemFile {
    /// The name in reports and saved plans.
    pub(super) name: String,
    /// Simulated time for the workload to finish after faults have stopped. The default is "5m".
    pub(super) settle_timeout: Option<Time>,
    /// The wall-clock time at the start of a run, such as "2026-10-24T12:00:00Z", or a list of which each run takes one. The default is 2026-01-01.
    #[serde(default)]
    #[schemars(with = "Option<Names>")]
    pub(super) start_time: StartTimes,
    /// Servers and workers, by host name.
    #[serde(default)]
    pub(super) hosts: BTreeMap<String, Host>,
    /// The workload, by host name. Each client must exit with 0 once faults have stopped, unless it has `may-fail`.
    #[serde(default)]
    pub(super) clients: BTreeMap<String, Host>,
    #[serde(default)]
    pub(super) faults: Faults,
    /// Patterns that turn ordinary log lines into events.
    #[serde(default)]
    pub(super) events: Vec<Event>,
    /// Properties of every run.
    #[serde(default)]
    pub(super) rules: Vec<Rule>,
    /// Failures that reports list, but that do not fail a sweep.
    #[serde(default)]
    pub(super) known: Vec<Known>,
    #[serde(default)]
    pub(super) log: Log,
    /// The claims that the built-in invariants check, as in a design file.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, Scalar>")]
    pub(super) guarantee: Option<Guarantee>,
}

/// A program or service on a simulated machine of its own.
#[derive(Deserialize, JsonSchema, Default)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
#[expect(clippy::struct_excessive_bools, reason = "each is a key")]
pub(super) struct Host {
    /// A container image as the root file system: an OCI layout, a `docker save` archive, or an image that docker or podman has.
    pub(super) image: Option<String>,
    /// Replaces the image's entrypoint, and discards its command.
    pub(super) entrypoint: Option<Vec<String>>,
    /// Replaces the image's user with "USER" or "USER:GROUP", each a name or a number.
    pub(super) user: Option<Scalar>,
    /// The executable and its arguments. It starts in `cwd`. With `image`, it replaces the image's command.
    pub(super) command: Option<Command>,
    /// The command of the next version. Sweeps upgrade and roll back each replica, with the same disk.
    pub(super) upgrade: Option<Command>,
    /// An installed server to run instead of a command, on its standard port and without a password. "http", "stripe", "model" and "smtp" are stand-ins for outside services.
    pub(super) service: Option<Service>,
    /// The kind of server that `command` or `image` starts, so that its data is compared. An official image implies it.
    pub(super) store: Option<Store>,
    /// For a database server: how holdover logs in to read it. The defaults come from the host's variables and command.
    pub(super) store_login: Option<StoreLogin>,
    /// For a stand-in: a port on which it listens besides its standard ones.
    pub(super) port: Option<NonZeroU16>,
    /// For a stand-in: `false` gives it a private address like the other hosts, instead of one that counts as public.
    pub(super) public_address: Option<bool>,
    /// For `service = "http"`: the place of the API's idempotency key. Omit it if the API has none.
    pub(super) idempotency: Option<Idempotency>,
    /// For `service = "http"`: a description in JSON or YAML, which supplies routes and responses.
    pub(super) openapi: Option<PathBuf>,
    /// For `service = "http"`: the responses to some requests. The first route that matches applies.
    #[serde(default)]
    pub(super) routes: Vec<Route>,
    /// For `service = "model"`: what it says or calls. The first reply that fits applies. Without any, it calls each
    /// offered tool once, and then answers.
    #[serde(default)]
    pub(super) replies: Vec<Reply>,
    /// For a stand-in: the endpoint to which it sends events. For a client: those of its requests that are a
    /// provider's webhooks, such as "POST /hooks/billing".
    pub(super) webhooks: Option<Webhooks>,
    /// For a stand-in or a database: `false` lets writes to it be lost, by turning off the rule `work-finishes`.
    pub(super) work_finishes: Option<bool>,
    /// For a stand-in or a database: `false` turns off the rule `same-data` for its objects or rows. With `true`, even
    /// a number that may be a version must not differ.
    pub(super) same_data: Option<bool>,
    /// For a database: `false` turns off the rule `effect-recorded` for its rows. With `true`, its doubtful differences are failures.
    pub(super) effect_recorded: Option<bool>,
    /// For a server or a stand-in that your workers write to: a replaced worker may change nothing here.
    #[serde(default)]
    pub(super) destination: bool,
    /// For a database: the tables and columns that are not compared, such as `audit_log` and `jobs.attempts`. `*` is all.
    #[serde(default)]
    pub(super) ignore: Names,
    /// For a database: the values in which a row waits for a person, by their column, such as "orders.status".
    #[serde(default)]
    pub(super) needs_operator: BTreeMap<String, States>,
    /// For a database: the values that record a failure, by their column, such as "orders.state". `*` is any value.
    #[serde(default)]
    pub(super) failed_states: BTreeMap<String, States>,
    /// Makes this client a set of agents that call the tools of an MCP server.
    pub(super) mcp: Option<Mcp>,
    /// A file of SQL or Redis commands that prepares the service's data.
    pub(super) init: Option<PathBuf>,
    /// Configuration settings of the service.
    #[serde(default)]
    pub(super) settings: BTreeMap<String, Scalar>,
    /// The number of copies, named NAME-1, NAME-2 and so on. NAME resolves to all of them.
    #[schemars(range(min = 1))]
    pub(super) replicas: Option<usize>,
    /// Environment variables.
    #[serde(default)]
    pub(super) env: BTreeMap<String, Scalar>,
    /// Files of NAME=VALUE lines. A later file takes precedence, and `env` over all.
    #[serde(default)]
    pub(super) env_file: Names,
    /// Single variables whose values are read from other files. They take precedence over `env-file`.
    #[serde(default)]
    pub(super) env_from: BTreeMap<String, Reference>,
    /// Replaces `${NAME}` in commands and variables with the host's variable, such as HOSTNAME.
    #[serde(default)]
    pub(super) expand: bool,
    /// The working directory. The default is this file's directory, or the image's.
    pub(super) cwd: Option<PathBuf>,
    /// Files or directories of the machine, by their absolute path on the host.
    #[serde(default)]
    pub(super) mounts: BTreeMap<String, PathBuf>,
    /// Absolute paths of directories that exist, empty and durable, before the first boot.
    #[serde(default)]
    pub(super) volumes: Names,
    /// A command that fills the volumes. It runs once without faults, and the result is cached.
    pub(super) setup: Option<Command>,
    /// Runs this client once without faults, before all runs. Its effect on the hosts' volumes is cached.
    #[serde(default)]
    pub(super) prepare: bool,
    /// Lets this client fail or hang in a run with a fault, so that the rules decide. Without faults, it must pass.
    #[serde(default)]
    pub(super) may_fail: bool,
    /// Whether this client does the application's work when it writes to stand-ins and stores. By default, a sweep guesses.
    pub(super) in_process: Option<bool>,
    /// For a client: `false` keeps holdover from sending the writes that it saw fail once more, after recovery.
    pub(super) retry_failed: Option<bool>,
    /// For a client: `false` keeps holdover from sending its reads again after recovery. A list adds reads, such as "GET /orders".
    pub(super) read_back: Option<ReadBack>,
    /// For a client: independent tests, of which a run executes one in the place of `${test}`.
    pub(super) each: Option<Each>,
    /// Further DNS names, which resolve to all replicas.
    #[serde(default)]
    pub(super) aliases: Names,
    /// Lets clients use TLS, with a certificate that they trust. The program receives plaintext on the same port, or on 80 for 443.
    #[serde(default)]
    pub(super) tls: bool,
    /// The signal that asks the program to stop. The default is "SIGTERM".
    pub(super) stop_signal: Option<StopSignal>,
    /// The time between the stop signal and a kill.
    pub(super) stop_grace: Option<Time>,
    /// Variables whose values come from holdover's environment and are masked in reports.
    #[serde(default)]
    pub(super) secrets: Names,
    /// A server in an MCP client's configuration, whose `env` has values for `secrets`.
    pub(super) secrets_from: Option<ConfiguredServer>,
    /// Ports of localhost, each with the host whose same port receives the connections.
    #[serde(default)]
    pub(super) forward: BTreeMap<String, String>,
    /// Hosts that must be ready, and clients that must have finished, before the first start.
    #[serde(default)]
    pub(super) after: Names,
    /// The readiness condition. By default, a command is ready once it has started.
    pub(super) ready: Option<Ready>,
    /// The restart policy after an exit. The default is "always" for hosts and "never" for clients.
    pub(super) restart: Option<Restart>,
    #[serde(default)]
    pub(super) limits: Limits,
}

#[derive(Deserialize, JsonSchema, Default)]
#[serde(
    default,
    deny_unknown_fields,
    rename_all = "kebab-case",
    expecting = "a table with `stdio` or `url`"
)]
pub(super) struct Mcp {
    /// The host whose command is started for each connection and speaks MCP on its standard streams.
    pub(super) stdio: Option<String>,
    /// A streamable HTTP endpoint, such as `http://server:8000/mcp`.
    pub(super) url: Option<String>,
    /// The tool that lists all effects, as TOOL or "TOOL:PATH". By default, all read-only tools show the state.
    pub(super) effects: Option<String>,
    /// Compare the final state with that of fault-free runs. The default is true, unless there are other clients.
    pub(super) check_state: Option<bool>,
    /// The calls with which each agent starts.
    pub(super) setup: Vec<ToolCall>,
    /// The calls to make, instead of generated ones.
    pub(super) calls: Vec<ToolCall>,
    /// The calls that read the state, instead of discovered ones.
    pub(super) reads: Vec<ToolCall>,
    /// The tools not to call.
    pub(super) exclude_tools: Names,
    /// The tools to call. The default is all of them.
    pub(super) tools: Names,
    /// Fixed argument values, by NAME or "TOOL.NAME".
    pub(super) arguments: serde_json::Map<String, serde_json::Value>,
    /// Response fields that `own-answer` ignores.
    pub(super) answers_differ_in: Names,
    /// Simulated time after which an agent retries a call. The default is "10s".
    pub(super) timeout: Option<Time>,
    /// Skip lines on standard output that are not MCP messages, instead of failing.
    pub(super) allow_stray_output: bool,
}

/// The file of `holdover mcp --calls`, whose keys are those of [`Mcp`].
#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
pub(super) struct CallsFile {
    pub(super) setup: Vec<ToolCall>,
    pub(super) calls: Vec<ToolCall>,
    pub(super) reads: Vec<ToolCall>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `tool` and `arguments`")]
pub(super) struct ToolCall {
    /// The name of the tool.
    pub(super) tool: String,
    /// The arguments. Strings may contain placeholders, such as "{call}" and "{from TOOL FIELD}".
    #[serde(default)]
    pub(super) arguments: serde_json::Map<String, serde_json::Value>,
}

/// The place of a value in a dotenv file or a Compose file.
#[derive(
    Clone, Default, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, Deserialize, JsonSchema,
)]
#[serde(deny_unknown_fields, expecting = "a table such as { file = \".env\", name = \"API_KEY\" }")]
pub(super) struct Reference {
    /// Without one, the variable is holdover's own.
    pub(super) file: Option<String>,
    /// The variable's name in that file.
    pub(super) name: String,
    /// The service that has the variable, if it is a Compose file.
    pub(super) service: Option<String>,
    /// The syntax of the file. The default is Compose's.
    pub(super) format: Option<EnvFormat>,
    /// Takes only this part of the value.
    pub(super) part: Option<ValuePart>,
}

#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub(super) enum EnvFormat {
    /// A value is the rest of its line.
    Raw,
    /// A `$` is literal, except in `${NAME}` and before the name of an earlier variable.
    Dotenv,
    /// Like "dotenv", with backticks and quotes within quotes.
    Node,
    /// A Procfile, whose processes are the names and whose commands are the values.
    Procfile,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum ValuePart {
    /// A URL's user.
    User,
    /// A URL's path, without its first slash.
    Path,
    /// The value of this parameter in a URL's query.
    Query(String),
    /// A word of a command, counted from 0.
    Word(usize),
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `config` and `server`")]
pub(super) struct ConfiguredServer {
    /// The configuration file, such as ".mcp.json".
    pub(super) config: PathBuf,
    /// The server's name, if the file has several.
    pub(super) server: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Store {
    Postgres,
    Mysql,
    Mariadb,
    Redis,
}

#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct StoreLogin {
    /// A user who may read every table from another host.
    pub(super) user: Option<String>,
    /// That user's password.
    pub(super) password: Option<Scalar>,
    /// The port on which the server listens.
    pub(super) port: Option<NonZeroU16>,
    /// For PostgreSQL: a database to which the user may connect. The default is "postgres".
    pub(super) database: Option<String>,
}

/// The values of a column. Without quotes, a key such as orders.status is a table with the key status.
#[derive(Clone, Deserialize, JsonSchema)]
#[serde(
    untagged,
    expecting = "expected a column with its values, such as \"orders.status\" = [\"review\"]"
)]
pub(super) enum States {
    One(Scalar),
    Many(Vec<Scalar>),
    Nested(BTreeMap<String, States>),
}

#[derive(Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Service {
    Postgres,
    Mysql,
    Redis,
    Http,
    Stripe,
    Model,
    Smtp,
}

impl SystemFile {
    /// Whether a default rule applies to a host with this setting. A file may have had a rule of its own with
    /// the same name before that one was built in.
    pub(super) fn is_on(&self, rule: DefaultRule, setting: Option<bool>) -> bool {
        setting.unwrap_or_else(|| self.rules.iter().all(|own| own.name != rule.name()))
    }
}

impl Host {
    pub(super) fn is_stand_in(&self) -> bool {
        matches!(
            self.service,
            Some(Service::Http | Service::Stripe | Service::Model | Service::Smtp)
        )
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table such as { header = \"Idempotency-Key\" }")]
pub(super) struct Idempotency {
    /// The header that has the key.
    pub(super) header: Option<String>,
    /// The field of the body or query that has the key.
    pub(super) field: Option<String>,
    /// The time after which a key is forgotten. The default is "24h".
    #[schemars(with = "Option<String>")]
    pub(super) keep: Option<Scalar>,
    /// Whether the API saves a 500 of its own under the key, as Stripe does, so that no retry succeeds.
    #[serde(default, rename = "saves-errors")]
    pub(super) saves_errors: bool,
}

#[derive(JsonSchema)]
#[schemars(untagged)]
pub(super) enum Webhooks {
    Endpoint(Endpoint),
    Requests(Vec<String>),
}

/// An untagged enum would hide the place and the cause of an error within the table.
impl<'de> Deserialize<'de> for Webhooks {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
        use serde::de::{MapAccess, SeqAccess};

        struct Visitor;
        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = Webhooks;

            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("a table with `url`, or for a client a list such as [\"POST /hooks\"]")
            }

            fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Webhooks, A::Error> {
                Deserialize::deserialize(MapAccessDeserializer::new(table)).map(Webhooks::Endpoint)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Webhooks, A::Error> {
                Deserialize::deserialize(SeqAccessDeserializer::new(list)).map(Webhooks::Requests)
            }
        }
        deserializer.deserialize_any(Visitor)
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Endpoint {
    /// The handler, such as `http://web:8000/hooks`.
    pub(super) url: String,
    /// The provider whose headers, signature and retries are used: "stripe", "github", "shopify", "slack", "twilio"
    /// or "standard".
    pub(super) style: Option<String>,
    /// The secret with which events are signed. Use a dummy.
    pub(super) secret: Option<String>,
    /// The types of the events to send. The default is all.
    #[serde(default)]
    pub(super) events: Names,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `say` or `call`")]
pub(super) struct Reply {
    /// A part of the user's latest message, in any case.
    pub(super) user: Option<String>,
    /// The tool whose result has just arrived. Without it, the reply is to the user's message.
    pub(super) after: Option<String>,
    /// The exact answer. A table or list is sent as JSON.
    #[schemars(with = "Option<serde_json::Value>")]
    pub(super) say: Option<toml::Value>,
    /// The tools to call.
    #[serde(default)]
    pub(super) call: Vec<ReplyCall>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `tool` and `arguments`")]
pub(super) struct ReplyCall {
    /// The name of the tool.
    pub(super) tool: String,
    /// Its arguments. The required ones that are left out come from its schema.
    #[schemars(with = "Option<serde_json::Map<String, serde_json::Value>>")]
    pub(super) arguments: Option<toml::Value>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `request`")]
pub(super) struct Route {
    /// A method and a path, such as "POST /orders/{order}/refunds", and optionally the name of an operation.
    pub(super) request: String,
    /// The status of the response. From 400 on, the request changes nothing.
    pub(super) status: Option<u16>,
    /// Further headers of the response.
    #[serde(default)]
    pub(super) headers: BTreeMap<String, Scalar>,
    /// The body. Strings may have placeholders, such as `${id}` and `${body.amount}`.
    #[schemars(with = "Option<serde_json::Value>")]
    pub(super) response: Option<toml::Value>,
    /// Server-sent events instead of a body.
    #[serde(default)]
    pub(super) stream: Vec<StreamEvent>,
    /// The name of an event with the request's fields, for rules.
    pub(super) event: Option<String>,
    /// The body of a webhook that each write causes, or a list of them. Strings may have placeholders.
    #[schemars(with = "Option<serde_json::Value>")]
    pub(super) webhook: Option<toml::Value>,
    /// Whether each request is an effect. Use false for one that only reads, or that no rule should judge.
    pub(super) effect: Option<bool>,
    /// Whether the API ignores a repetition, as with an upsert. The request must still arrive.
    #[serde(default)]
    pub(super) repeatable: bool,
    /// Refuse a write with 409 if its epoch is below the highest that its resource has seen.
    pub(super) fence: Option<Fence>,
    /// Refuse a write with 409 if its version does not continue from the stored one.
    pub(super) version: Option<Version>,
    /// Refuse a write with 409 if another object has the same values in these fields.
    pub(super) unique: Option<Names>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected the name of a field, or a table with `field` and an optional `by`"
)]
pub(super) enum Fence {
    Field(String),
    Table {
        /// The field or header with the epoch.
        field: String,
        /// The resource, such as `${path.rule}`. The default is the request's object.
        by: Option<String>,
    },
}

#[derive(Deserialize, JsonSchema)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected the name of a field, or a table with `field` and `sends`, which is \"next\" or \"current\""
)]
pub(super) enum Version {
    Field(String),
    Table {
        /// The field with the version.
        field: String,
        /// The version that a client sends. The default is "next".
        #[serde(default)]
        sends: SentVersion,
    },
}

#[derive(Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum SentVersion {
    #[default]
    Next,
    Current,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `data` and an optional `event`")]
pub(super) struct StreamEvent {
    /// The name of the event.
    pub(super) event: Option<String>,
    /// A string, or a value to send as JSON.
    #[schemars(with = "serde_json::Value")]
    pub(super) data: toml::Value,
}

/// One of `port`, `port` with `http`, `line` and `command`.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `port`, `line` or `command`")]
pub(super) struct Ready {
    /// The program listens on this port.
    pub(super) port: Option<NonZeroU16>,
    /// The program answers a GET of this path on `port` with a status from 200 to 399.
    pub(super) http: Option<String>,
    /// The program prints a line that contains this text.
    pub(super) line: Option<String>,
    /// This command exits with 0 on the program's host.
    pub(super) command: Option<Command>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub(super) enum StopSignal {
    Sigterm,
    Sigint,
    Sigquit,
    Sighup,
    Sigusr1,
    Sigusr2,
    Sigwinch,
    Sigkill,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Restart {
    Always,
    OnFailure,
    Never,
}

/// Resource limits. Exceeding one fails the run.
#[derive(Clone, Deserialize, JsonSchema, Default, PartialEq)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
pub(super) struct Limits {
    /// Live threads, over all processes of the host.
    pub(super) threads: Option<usize>,
    /// Standard output and standard error.
    pub(super) output_bytes: Option<u64>,
    /// The size of all changed files.
    pub(super) disk_bytes: Option<u64>,
    /// Intercepted system calls per boot.
    pub(super) system_calls: Option<u64>,
    /// Real CPU time between two system calls.
    pub(super) computation: Option<Time>,
    /// Simulated time until the program is ready.
    pub(super) startup: Option<Time>,
}

/// Assumptions that limit the injected faults. The name of a replicated host stands for all copies.
#[derive(Deserialize, JsonSchema, Default)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
pub(super) struct Faults {
    /// Inject only these kinds of fault.
    pub(super) only: Option<Vec<Kind>>,
    /// Never inject these kinds of fault.
    pub(super) without: Vec<Kind>,
    /// Kinds of fault to exclude, by host.
    pub(super) never: BTreeMap<String, Vec<Kind>>,
    /// Hosts that never lose power and are never killed or terminated.
    pub(super) never_crash: Names,
    /// Hosts that never lose power.
    pub(super) never_lose_power: Names,
    /// Hosts without disk faults.
    pub(super) disk_never_fails: Names,
    /// Groups of hosts that are never partitioned from each other.
    pub(super) never_apart: Vec<Vec<String>>,
    /// Hosts of which one may fail permanently.
    pub(super) one_may_be_gone: Names,
    /// Hosts whose disk may be restored from an old backup.
    pub(super) may_be_restored: Names,
    /// The largest clock drift, in parts per million.
    pub(super) clock_drift_ppm: Option<u32>,
    /// The largest clock step.
    pub(super) clock_step: Option<Time>,
    /// The duration of the longest faults. By default, they outlast the longest timeout that is observed.
    pub(super) longest: Option<Time>,
    /// The guarantees of every disk after a power loss. The default is "posix".
    pub(super) filesystem: Option<Filesystem>,
}

#[derive(Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Filesystem {
    Posix,
    Ext4,
}

/// An event for each line of a host or client that matches a pattern.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "an [[events]] table with `name` and `pattern`")]
pub(super) struct Event {
    /// The name by which rules and faults refer to the event.
    pub(super) name: String,
    /// A regular expression whose named groups become fields, such as `Charged order (?<order>\d+)`.
    pub(super) pattern: String,
}

/// An accepted failure.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a [[known]] table")]
pub(super) struct Known {
    /// The name of the rule or assertion.
    pub(super) rule: String,
    /// The site that the failure's report names, such as "POST /mail". The default is every site.
    pub(super) site: Option<String>,
    /// Why the failure is acceptable.
    pub(super) reason: String,
}

/// A name and exactly one rule form.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", expecting = "a [[rules]] table")]
pub(super) struct Rule {
    /// The name in reports.
    pub(super) name: String,
    /// The event occurs at most once per key.
    pub(super) unique: Option<Unique>,
    /// The event never occurs.
    pub(super) never: Option<Never>,
    /// A numeric field never decreases per key.
    pub(super) monotonic: Option<Tracked>,
    /// A field always has the same value per key.
    pub(super) maps_to_one: Option<Tracked>,
    /// Every event is followed by another with the same key.
    pub(super) eventually: Option<Eventually>,
    /// A program that runs on its own host after recovery and must exit with 0.
    pub(super) command: Option<Command>,
    /// A program that runs like `command`, and whose output must equal that of a fault-free run.
    pub(super) same_result: Option<Command>,
    /// A container image in which the command runs, without the image's entrypoint.
    pub(super) image: Option<String>,
    /// Files or directories of the machine, by their absolute path on the command's host.
    #[serde(default)]
    pub(super) mounts: BTreeMap<String, PathBuf>,
    /// Environment variables of the command.
    #[serde(default)]
    pub(super) env: BTreeMap<String, Scalar>,
    /// Files of NAME=VALUE lines for the command. `env` takes precedence.
    #[serde(default)]
    pub(super) env_file: Names,
    /// Variables of the command whose values come from holdover's environment and are masked in reports.
    #[serde(default)]
    pub(super) secrets: Names,
    /// Replaces `${NAME}` in the command and its variables.
    #[serde(default)]
    pub(super) expand: bool,
    /// The command's working directory.
    pub(super) cwd: Option<PathBuf>,
    /// Ports of localhost, each with the host whose same port receives the command's connections.
    #[serde(default)]
    pub(super) forward: BTreeMap<String, String>,
    #[serde(default)]
    pub(super) limits: Limits,
    /// Lets a sweep pass although the rule's events never occur, or only with a similar spelling.
    #[serde(default)]
    pub(super) allow_absent: bool,
}

impl Rule {
    /// The host that runs the rule's program, if it has one.
    pub(super) fn host(&self) -> Option<Host> {
        Some(Host {
            command: Some(self.command.as_ref().or(self.same_result.as_ref())?.clone()),
            image: self.image.clone(),
            entrypoint: self.image.as_ref().map(|_| Vec::new()),
            mounts: self.mounts.clone(),
            env: self.env.clone(),
            env_file: self.env_file.clone(),
            secrets: self.secrets.clone(),
            expand: self.expand,
            cwd: self.cwd.clone(),
            forward: self.forward.clone(),
            limits: self.limits.clone(),
            ..Host::default()
        })
    }

    /// The names of the events that the rule uses.
    pub(super) fn events(&self) -> impl Iterator<Item = &String> {
        let lists = [
            self.unique.as_ref().map(|form| &form.event),
            self.never.as_ref().map(|form| &form.event),
            self.monotonic.as_ref().map(|form| &form.event),
            self.maps_to_one.as_ref().map(|form| &form.event),
            self.eventually.as_ref().map(|form| &form.event),
            self.eventually.as_ref().map(|form| &form.then),
        ];
        lists.into_iter().flatten().flat_map(|names| names.iter())
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `event` and `by`")]
pub(super) struct Unique {
    /// The name of the event.
    pub(super) event: Names,
    /// The fields that form the key.
    #[serde(default)]
    pub(super) by: Names,
    /// Only events with these field values count.
    #[serde(default, rename = "where")]
    pub(super) filter: BTreeMap<String, Scalar>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `event`")]
pub(super) struct Never {
    /// The name of the event.
    pub(super) event: Names,
    /// Only events with these field values count.
    #[serde(default, rename = "where")]
    pub(super) filter: BTreeMap<String, Scalar>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `event`, `field` and `by`")]
pub(super) struct Tracked {
    /// The name of the event.
    pub(super) event: Names,
    /// The field to compare.
    pub(super) field: String,
    /// The fields that form the key.
    #[serde(default)]
    pub(super) by: Names,
    /// Only events with these field values count.
    #[serde(default, rename = "where")]
    pub(super) filter: BTreeMap<String, Scalar>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table with `event`, `then` and `by`")]
pub(super) struct Eventually {
    /// The name of the first event.
    pub(super) event: Names,
    /// The name of the event that must follow.
    pub(super) then: Names,
    /// The fields that form the key in both events.
    #[serde(default)]
    pub(super) by: Names,
    /// Only first events with these field values count.
    #[serde(default, rename = "where")]
    pub(super) filter: BTreeMap<String, Scalar>,
}

/// The programs' own names for built-in fields and events, as in the audit's mapping file.
#[derive(Deserialize, JsonSchema, Default)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case", expecting = "a table")]
pub(super) struct Log {
    /// The logged name or dotted path of each built-in field, including `event`.
    pub(super) fields: BTreeMap<String, Names>,
    /// The logged name of each built-in event.
    pub(super) events: BTreeMap<String, Names>,
    /// Events that only resemble built-in ones. Rules still receive them.
    pub(super) ignore: Names,
    /// The built-in event of records that name none.
    pub(super) default_event: Names,
}

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a list of strings, such as [\"python3\", \"worker.py\"]")]
pub(super) enum Command {
    Arguments(#[schemars(length(min = 1))] Vec<String>),
}

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a name or a list of names, each in quotes")]
pub(super) enum Names {
    One(String),
    Many(Vec<String>),
}

impl Default for Names {
    fn default() -> Self {
        Self::Many(Vec::new())
    }
}

impl std::ops::Deref for Names {
    type Target = [String];

    fn deref(&self) -> &[String] {
        match self {
            Self::One(name) => std::slice::from_ref(name),
            Self::Many(names) => names,
        }
    }
}

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a string, a number or a boolean")]
pub(super) enum Scalar {
    Text(String),
    Integer(i64),
    Float(f64),
    Flag(bool),
}

impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => text.fmt(f),
            Self::Integer(number) => number.fmt(f),
            Self::Float(number) => number.fmt(f),
            Self::Flag(flag) => flag.fmt(f),
        }
    }
}

/// A duration such as "500ms", "30s" or "2m".
#[derive(Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(try_from = "Scalar")]
#[schemars(!try_from, with = "String")]
pub(super) struct Time(pub(super) Duration);

impl TryFrom<Scalar> for Time {
    type Error = String;

    fn try_from(value: Scalar) -> Result<Self, String> {
        let duration = crate::duration::parse(&value.to_string())?;
        if duration > Duration::from_micros(holdover_harness::plan::DAY_US) {
            return Err("a duration must not exceed 24h".into());
        }
        Ok(Self(duration))
    }
}

/// Returns the JSON Schema in draft 7, which TOML editors support.
pub(super) fn json_schema() -> String {
    let schema = SchemaSettings::draft07().into_generator().into_root_schema_for::<SystemFile>();
    format!("{:#}\n", schema.as_value())
}

/// A switch, or a list of further reads.
#[derive(Deserialize, JsonSchema)]
#[serde(
    untagged,
    expecting = "expected `true`, `false` or a list of reads such as [\"GET /orders\"]"
)]
pub(super) enum ReadBack {
    Switch(bool),
    Further(Vec<String>),
}

/// The names of tests, or a command that prints one on each line.
#[derive(Deserialize, JsonSchema)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "expected a list of tests, or a table such as { command = [\"pytest\", \"--collect-only\", \"-q\"], matching = \"::\" }"
)]
pub(super) enum Each {
    Names(Vec<String>),
    Printed {
        command: Command,
        /// Only the lines that contain this text are tests.
        matching: Option<String>,
    },
}
