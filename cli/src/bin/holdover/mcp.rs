//! `mcp`: a sweep of one MCP server, as a shorthand for a system file.

use std::collections::BTreeMap;
use std::num::{NonZeroU8, NonZeroU16};
use std::path::{Path, PathBuf};
use std::time::Duration;

use holdover_cli::{Problem, Verdict, duration, note, say, sweep};
use holdover_engine::evidence::Secrets;
use serde_json::{Map, Value, json};

use crate::{mcp_launch, system_file};

/// Each connection to a stdio server starts a process, so the runs after a failure can take minutes.
const FAILING_SEARCH_TIME: Duration = Duration::from_secs(60);

/// Test an MCP server in any language under injected faults.
///
/// Simulated agents call the server's tools with arguments generated from their schemas, and retry
/// after a timeout. Each response must belong to its call, and the final state must be one that the
/// same calls produce without faults. The server cannot change real files or reach the network:
/// a stand-in answers for each outside API, and shows the effects of each tool.
/// Without --seeds or --duration, it tries the most important faults of each tool that writes.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover mcp -- python3 server.py                          test a stdio server
  holdover mcp --port 8000 -- node server.js                 test a streamable HTTP server
  holdover mcp --config .mcp.json --server notes             test a server of your MCP client
  holdover mcp --with postgres -- node server.js             add a database
  holdover mcp --print-system -- node server.js              start a system file")]
#[group(skip)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Arguments {
    /// The server's executable and its arguments.
    #[arg(last = true, required_unless_present = "config", value_name = "COMMAND")]
    command: Vec<String>,
    #[command(flatten)]
    launch: mcp_launch::Arguments,
    /// Use streamable HTTP on this port instead of stdio. The server must listen on 0.0.0.0.
    #[arg(long)]
    port: Option<NonZeroU16>,
    /// The path of the HTTP endpoint.
    #[arg(long, default_value = "/mcp", requires = "port")]
    path: String,
    /// The tool that lists all effects, and the path of the list in its response [default: read the
    /// state through all read-only tools and resources]
    #[arg(long, value_name = "TOOL[:PATH]")]
    effects: Option<String>,
    /// A TOML file with [[setup]], [[calls]] and [[reads]] tables, each with `tool` and `arguments`.
    #[arg(long, value_name = "FILE")]
    calls: Option<PathBuf>,
    /// Do not compare the final state with that of fault-free runs.
    #[arg(long)]
    no_state_check: bool,
    /// Do not call this tool. Repeatable.
    #[arg(long, value_name = "NAME")]
    exclude_tool: Vec<String>,
    /// Call only this tool. Repeatable.
    #[arg(long, value_name = "NAME")]
    tool: Vec<String>,
    /// Fix an argument to a string or JSON value. Repeatable.
    #[arg(long, value_name = "[TOOL.]NAME=VALUE", value_parser = assignment)]
    argument: Vec<(String, String)>,
    /// Exempt a response field from `own-answer`. Repeatable.
    #[arg(long, value_name = "FIELD")]
    answers_differ_in: Vec<String>,
    /// Set an environment variable of the server, or pass one on. Plans store only its name, and
    /// reports mask its value. Repeatable.
    #[arg(long, value_name = "NAME[=VALUE]")]
    env: Vec<String>,
    /// The maximum number of concurrent agents. Over stdio, each has its own server process.
    #[arg(long, value_name = "N", default_value = "2")]
    agents: NonZeroU8,
    /// Simulated time after which an agent retries a call [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = |time: &str| duration::parse(time).map(|_| time.to_owned()))]
    timeout: Option<String>,
    /// Skip lines on standard output that are not MCP messages, instead of failing.
    #[arg(long, conflicts_with = "port")]
    allow_stray_output: bool,
    /// The OpenAPI description, in JSON or YAML, of an outside API that the server calls. Repeatable.
    #[arg(long, value_name = "FILE")]
    #[allow(clippy::doc_markdown, reason = "this is help text")]
    openapi: Vec<PathBuf>,
    /// Do not add a stand-in for each outside API that the server calls.
    #[arg(long, conflicts_with = "openapi")]
    no_stand_ins: bool,
    /// The name in reports and saved plans [default: derived from the command]
    #[arg(long)]
    name: Option<String>,
    /// Print the equivalent system file instead of sweeping it. The server runs in the simulation, to find its outside APIs.
    #[arg(long)]
    print_system: bool,
    #[command(flatten)]
    sweep: sweep::Arguments,
}

pub(crate) fn assignment(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(name, value)| (name.into(), value.into()))
        .ok_or("expected NAME=VALUE")
}

pub(crate) fn run(mut arguments: Arguments) -> Result<Verdict, Problem> {
    let launch = arguments.launch.resolve(&arguments.command, &arguments.env)?;
    (arguments.command, arguments.env) = (launch.command.clone(), launch.env.clone());
    arguments.name = arguments.name.or(launch.name.clone());
    let (mut system, given) = (arguments.system()?, arguments.values());
    launch.complete(&mut system);
    let descriptions = (!arguments.no_stand_ins).then_some(&arguments.openapi[..]);
    if arguments.print_system {
        say(system_file::generated_text(&system, &given, descriptions)?.trim_end());
        let server = &system["hosts"]["server"];
        if server.get("secrets").is_some() && server.get("secrets-from").is_none() {
            note("note: export each variable in `secrets` before a sweep, or move it to `env`");
        }
        return Ok(Verdict::Holds);
    }
    system_file::sweep_generated(
        &system,
        &given,
        descriptions,
        arguments.sweep.with_default_limit(FAILING_SEARCH_TIME),
    )
}

impl Arguments {
    /// Each variable of `--env`, with its value if it has one here or in the environment.
    fn variables(&self) -> BTreeMap<String, Option<String>> {
        let variable = |text: &String| match assignment(text) {
            Ok((name, value)) => (name, Some(value)),
            Err(_) => (text.clone(), std::env::var(text).ok()),
        };
        self.env.iter().map(variable).collect()
    }

    fn values(&self) -> Vec<(String, String)> {
        self.variables().into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    fn server(&self) -> Value {
        let mut command = json!(self.command);
        system_file::conceal(&mut command, &self.values());
        command[0] = json!(self.command[0]);
        // A printed file keeps a setting such as `DEBUG=1`, which could not be masked anyway.
        let is_setting = |(name, value): &(String, String)| {
            self.print_system
                && self.env.contains(&format!("{name}={value}"))
                && !Secrets::can_mask(name, value)
        };
        let env: BTreeMap<_, _> = self.values().into_iter().filter(is_setting).collect();
        let names = self.variables().into_keys().filter(|name| !env.contains_key(name));
        without_unset(
            json!({ "command": command, "env": env, "secrets": names.collect::<Vec<_>>() }),
        )
    }

    fn system(&self) -> Result<Value, Problem> {
        let fixed = self.argument.iter().map(|(name, text)| {
            (name.clone(), serde_json::from_str(text).unwrap_or_else(|_| json!(text)))
        });
        let mut fixed = Value::Object(fixed.collect::<Map<_, _>>());
        system_file::conceal(&mut fixed, &self.values());
        let mut mcp = json!({
            "stdio": self.port.is_none().then_some("server"),
            "url": self.port.map(|port| format!("http://server:{port}/{}", self.path.trim_start_matches('/'))),
            "effects": self.effects,
            "check-state": self.no_state_check.then_some(false),
            "tools": self.tool,
            "exclude-tools": self.exclude_tool,
            "arguments": fixed,
            "answers-differ-in": self.answers_differ_in,
            "timeout": self.timeout,
            "allow-stray-output": self.allow_stray_output.then_some(true),
        });
        if let Some(path) = &self.calls {
            for (key, mut calls) in system_file::read_calls(path)? {
                system_file::conceal(&mut calls, &self.values());
                mcp[key] = calls;
            }
        }
        Ok(json!({
            "name": self.name.clone().unwrap_or_else(|| self.default_name()),
            "hosts": { "server": self.server() },
            "clients": { "agent": { "replicas": self.agents, "mcp": without_unset(mcp) } },
        }))
    }

    /// Prefers the script to its interpreter, so that two servers do not share their saved plans.
    fn default_name(&self) -> String {
        let operand = self.command[1..].iter().find(|word| Path::new(word).is_file());
        let module = self.command.iter().skip_while(|word| *word != "-m").nth(1);
        let stem = Path::new(module.or(operand).unwrap_or(&self.command[0])).file_stem();
        format!("mcp-{}", stem.unwrap_or_default().display())
    }
}

fn without_unset(mut table: Value) -> Value {
    if let Value::Object(keys) = &mut table {
        keys.retain(|_, value| ![Value::Null, json!([]), json!({})].contains(value));
    }
    table
}
