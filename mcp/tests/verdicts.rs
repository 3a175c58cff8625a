//! The verdicts of trials on buggy servers and their correct twins.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use holdover::net::{TcpListener, TcpStream};
use holdover::report::terminal;
use holdover::run::{Run, run};
use holdover::search::quiet;
use holdover::system::{AnySystem, Environment};
use holdover::time::{sleep, timeout};
use holdover::world::World;
use holdover_mcp::server;
use holdover_mcp::trial::{Attempt, Trial};
use holdover_mcp_agents::{Listing, Options, Transport, Workload};
use rmcp::model::{
    CallToolRequestParams, CallToolResponse, CallToolResult, CreateTaskResult, GetTaskParams,
    GetTaskResult, InputRequiredResult, ListToolsResult, PaginatedRequestParams,
    ServerCapabilities, ServerConfig,
};
use rmcp::service::RequestContext;
use rmcp::task_manager::{TaskManager, TaskOptions};
use rmcp::{ErrorData, RoleServer, ServerHandler};
use serde_json::{Value, from_value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Computes a tool's result from its name, its arguments and the effects so far.
type Behavior = fn(&str, Value, &mut Vec<Value>) -> Value;

/// The tools named `confirm`, `elicit` and `defer` request input or start a task before their behavior runs.
struct Server {
    tools: Value,
    behavior: Behavior,
    effects: Arc<Mutex<Vec<Value>>>,
    tasks: TaskManager,
}

impl ServerHandler for Server {
    fn get_info(&self) -> ServerConfig {
        ServerConfig::new(ServerCapabilities::builder().enable_tools().enable_tasks().build())
    }

    async fn list_tools(
        &self,
        _: Option<PaginatedRequestParams>,
        _: RequestContext<RoleServer>,
    ) -> Result<ListToolsResult, ErrorData> {
        Ok(ListToolsResult::with_all_items(from_value(self.tools.clone()).unwrap()))
    }

    async fn call_tool(
        &self,
        request: CallToolRequestParams,
        context: RequestContext<RoleServer>,
    ) -> Result<CallToolResponse, ErrorData> {
        let (params, behavior, effects) =
            (json!(request), self.behavior, Arc::clone(&self.effects));
        let name = request.name.clone();
        let execute = move || -> CallToolResult {
            from_value(behavior(
                &request.name,
                json!(request.arguments),
                &mut effects.lock().unwrap(),
            ))
            .unwrap()
        };
        let form = json!({ "type": "object", "properties": { "sure": { "type": "boolean", "default": false } } });
        let question = json!({ "method": "elicitation/create", "params": { "mode": "form", "message": "Pay?", "requestedSchema": form } });
        let yes = json!({ "action": "accept", "content": { "sure": true } });
        match &*name {
            "confirm"
                if params["requestState"] != "asked" || params["inputResponses"]["q"] != yes =>
            {
                return Ok(InputRequiredResult::new(
                    from_value(json!({ "q": question })).unwrap(),
                    Some("asked".into()),
                )
                .into());
            }
            "elicit" => assert_eq!(
                json!(context.peer.send_request(from_value(question).unwrap()).await.unwrap()),
                yes
            ),
            "defer" => {
                let task = self.tasks.spawn(TaskOptions::new(), |_| {
                    Box::pin(async move {
                        // Longer than the agents' timeout.
                        sleep(Duration::from_secs(3)).await;
                        Ok(execute())
                    })
                });
                return Ok(CreateTaskResult::new(task).into());
            }
            _ => {}
        }
        Ok(execute().into())
    }

    async fn get_task(
        &self,
        request: GetTaskParams,
        _: RequestContext<RoleServer>,
    ) -> Result<GetTaskResult, ErrorData> {
        Ok(GetTaskResult::new(self.tasks.get_task(&request.task_id)?))
    }
}

/// Serves MCP on port 80 and the list of effects on port 81.
async fn serve(tools: Value, behavior: Behavior) {
    let effects = Arc::default();
    let handler = Arc::new(Server {
        tools,
        behavior,
        effects: Arc::clone(&effects),
        tasks: TaskManager::new(),
    });
    tokio::spawn(server::on_http(80, move || Arc::clone(&handler)));
    let listener = TcpListener::bind("0.0.0.0:81").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        let list = json!(*effects.lock().unwrap()).to_string();
        let _ = stream.write_all(list.as_bytes()).await;
    }
}

async fn effects() -> Vec<Value> {
    let mut list = Vec::new();
    TcpStream::connect("server-1:81").await.unwrap().read_to_end(&mut list).await.unwrap();
    serde_json::from_slice(&list).unwrap()
}

fn tool_with(name: &str, properties: &Value) -> Value {
    let required: Vec<_> = properties.as_object().unwrap().keys().collect();
    json!({ "name": name, "inputSchema": { "type": "object", "properties": properties, "required": required } })
}

fn tool(name: &str) -> Value {
    tool_with(name, &json!({ "order": { "type": "string" }, "amount": { "type": "number" } }))
}

fn trial(tools: &[Value], behavior: Behavior) -> Trial {
    let tools = json!(tools);
    let trial = Trial::served("shop", "/mcp", move |_| serve(tools.clone(), behavior));
    trial.instances(1).environment(Environment::default().never_crashes("server-1"))
}

fn structured(content: &Value) -> Value {
    json!({ "content": [], "structuredContent": content })
}

fn text(text: &str) -> Value {
    json!({ "content": [{ "type": "text", "text": text }] })
}

fn refusal() -> Value {
    json!({ "content": [{ "type": "text", "text": "no such customer" }], "isError": true })
}

const ALWAYS: Behavior = |_, arguments, effects| {
    effects.push(arguments.clone());
    structured(&arguments)
};
const ONCE: Behavior = |name, arguments, effects| {
    effects.retain(|effect| *effect != arguments);
    ALWAYS(name, arguments, effects)
};
const TWICE: Behavior = |name, arguments, effects| {
    effects.push(arguments.clone());
    ALWAYS(name, arguments, effects)
};

/// Runs one agent's calls without faults.
fn run_calls(trial: Trial, calls: &[(&str, Value)]) -> Run {
    let calls: Vec<_> = calls
        .iter()
        .map(|(tool, arguments)| json!({ "tool": tool, "arguments": arguments }))
        .collect();
    run(&AnySystem::from(trial), &quiet(json!([calls]))).unwrap()
}

/// The broken rule, if any.
fn verdict(trial: Trial, calls: &[(&str, Value)]) -> String {
    let run = run_calls(trial, calls);
    let done = run
        .records
        .iter()
        .filter(|record| matches!(record.event.get(), Some(Attempt::Done { .. })));
    assert!(run.finding.is_some() || done.count() == calls.len(), "{:?}", run.records);
    run.finding.map_or("holds".into(), |finding| finding.class().into())
}

fn order(amount: u32) -> Value {
    json!({ "order": "", "amount": amount })
}

fn heard(run: &holdover::run::Run) -> Vec<(String, bool)> {
    run.heard.iter().map(|(entry, was_received)| (entry.to_string(), *was_received)).collect()
}

#[test]
fn every_tool_with_effects_has_to_succeed() {
    let outcome = trial(&[tool("pay")], |_, _, _| refusal()).sweep().runs(1).run();
    assert_eq!(outcome.missing(), ["call-done", "succeeded:pay"]);

    let picky = trial(&[tool("pay"), tool("refund")], |name, arguments, _| {
        if name == "pay" || arguments["order"] == "known" {
            structured(&arguments)
        } else {
            refusal()
        }
    });
    let outcome = picky.clone().sweep().runs(3).run();
    assert!(!outcome.holds() && outcome.missing() == ["succeeded:refund"]);
    assert!(picky.argument("refund.order", "known").sweep().runs(3).run().holds());
}

#[test]
fn the_report_counts_calls_and_names_unchecked_rules() {
    use holdover::random::Seed;
    use holdover::system::System as _;

    let trial = trial(&[tool("pay"), tool("refund")], |_, _, _| text("done")).only_tools(["pay"]);
    let calls: usize = (0..4).map(|seed| trial.draw(Seed(seed)).concat().len()).sum();
    let outcome = trial.sweep().seeds(0..4).run();
    assert!(calls > 4 && outcome.reached("succeeded:pay") == 4);
    let report = terminal::summary(&outcome);
    assert!(report.contains(&format!("all runs:\n  succeeded:pay {calls}\n")), "{report}");
    assert_eq!(outcome.unheard, ["done-once: effect of pay", "own-answer: argument echoed by pay"]);
}

#[test]
fn numbers_are_equal_by_value() {
    fn add(extra: f64, arguments: &Value) -> Value {
        json!({ "amount": arguments["amount"].as_f64().unwrap() + extra })
    }
    let check = |behavior: Behavior| {
        verdict(trial(&[tool("pay")], behavior).effects(effects), &[("pay", order(5))])
    };
    assert_eq!(check(|name, arguments, all| ALWAYS(name, add(0.0, &arguments), all)), "holds");
    assert_eq!(check(|name, arguments, all| ALWAYS(name, add(0.5, &arguments), all)), "own-answer");
}

#[test]
fn a_bug_behind_validation_is_found() {
    fn is_valid(arguments: &Value) -> bool {
        arguments["from"] != arguments["to"]
            && arguments["currency"].as_str().unwrap().len() == 3
            && arguments["amount"].as_f64() >= Some(0.01)
    }
    let properties = json!({
        "from": { "type": "string" },
        "to": { "type": "string" },
        "currency": { "type": "string", "minLength": 3, "maxLength": 3 },
        "amount": { "type": "number", "minimum": 0.01, "maximum": 0.5 },
    });
    let sweep = |behavior: Behavior| {
        trial(&[tool_with("transfer", &properties)], behavior).effects(effects).sweep().runs(40)
    };
    let buggy = sweep(
        |name, arguments, all| {
            if is_valid(&arguments) { ALWAYS(name, arguments, all) } else { refusal() }
        },
    );
    assert_eq!(buggy.first_failure().unwrap().finding.class(), "done-once");
    let outcome = sweep(
        |name, arguments, all| {
            if is_valid(&arguments) { ONCE(name, arguments, all) } else { refusal() }
        },
    )
    .run();
    assert!(outcome.holds() && outcome.unheard.is_empty(), "{}", terminal::summary(&outcome));
    assert_eq!(outcome.reached("call-refused"), 0);
}

#[test]
fn another_calls_receipt_is_found_in_any_shape() {
    fn receipt(shape: &str, payment: &Value) -> Value {
        match shape {
            "result" => structured(&json!({ "result": payment })),
            "nested" => {
                structured(&json!({ "ok": true, "receipts": [{ "amount": payment["amount"] }] }))
            }
            "json" => text(&payment.to_string()),
            _ => text(&format!("Paid {}.", payment["order"])),
        }
    }
    for shape in ["result", "nested", "json", "prose"] {
        let calls = [(shape, order(1)), (shape, order(2))];
        let cached = trial(&[tool(shape)], |shape, arguments, all| {
            all.push(arguments);
            receipt(shape, &all[0])
        });
        assert_eq!(verdict(cached, &calls), "own-answer", "{shape}");
        let run = run_calls(
            trial(&[tool(shape)], |shape, arguments, _| receipt(shape, &arguments)),
            &calls,
        );
        assert_eq!(run.finding, None);
        assert!(heard(&run).contains(&(format!("own-answer: argument echoed by {shape}"), true)));
    }
    let with_history = trial(&[tool("pay")], |_, arguments, all| {
        all.push(arguments);
        structured(&json!({ "first": all[0], "all": all }))
    });
    assert_eq!(verdict(with_history, &[("pay", order(1)), ("pay", order(2))]), "holds");
}

#[test]
fn confirmations_and_tasks_are_followed_to_their_end() {
    for name in ["confirm", "elicit", "defer"] {
        let check = |behavior| {
            verdict(trial(&[tool(name)], behavior).effects(effects), &[(name, order(1))])
        };
        assert_eq!([check(ONCE), check(TWICE)], ["holds", "done-once"], "{name}");
    }
}

#[test]
fn an_unannotated_getter_needs_no_effect_and_hides_no_duplicate() {
    let known = json!({ "order": "known", "amount": 1 });
    let calls = [("pay", known.clone()), ("get", known)];
    let shop = |getter: Value, behavior: Behavior| {
        trial(&[tool("pay"), getter], behavior).effects(effects)
    };
    let correct: Behavior = |name, arguments, all| {
        if name == "get" { text("paid") } else { ONCE(name, arguments, all) }
    };
    let buggy: Behavior = |name, arguments, all| {
        if name == "get" { text("paid") } else { TWICE(name, arguments, all) }
    };
    let run = run_calls(shop(tool("get"), correct), &calls);
    assert_eq!(run.finding, None);
    assert!(heard(&run).contains(&("done-once: effect of get".into(), false)));
    assert_eq!(verdict(shop(tool("get"), buggy), &calls), "done-once");
    assert_eq!(verdict(shop(tool("get"), |_, _, _| text("paid")), &calls), "done-once");
    let mut writer = tool("get");
    writer["annotations"] = json!({ "readOnlyHint": false });
    assert_eq!(verdict(shop(writer, correct), &calls), "done-once");
}

#[test]
fn equal_calls_to_an_idempotent_tool_share_one_effect() {
    let check = |is_idempotent: bool, behavior| {
        let mut tool = tool("set");
        tool["annotations"] = json!({ "idempotentHint": is_idempotent });
        let call = ("set", json!({ "order": "known", "amount": 1 }));
        verdict(trial(&[tool], behavior).effects(effects), &[call.clone(), call])
    };
    assert_eq!([check(true, ONCE), check(true, ALWAYS)], ["holds", "done-once"]);
    assert_eq!([check(false, ONCE), check(false, ALWAYS)], ["done-once", "holds"]);
}

#[test]
fn effects_without_common_fields_are_counted() {
    let check = |behavior: Behavior| {
        let trial = trial(&[tool_with("tick", &json!({}))], behavior).effects(effects);
        verdict(trial, &[("tick", json!({})), ("tick", json!({}))])
    };
    assert_eq!([check(ALWAYS), check(TWICE), check(ONCE)], ["holds", "done-once", "done-once"]);
}

#[test]
fn a_server_that_returns_is_restarted_without_its_tasks() {
    let brief = Trial::served("brief", "/mcp", |_| {
        holdover::emit("started");
        // A surviving task would still hold port 80.
        timeout(Duration::from_millis(200), serve(json!([tool("pay")]), ONCE))
    });
    let run = run_calls(brief.instances(1), &[("pay", order(1))]);
    assert_eq!(run.finding, None);
    assert!(run.records.iter().filter(|record| record.event.get::<&str>().is_some()).count() > 1);
}

#[test]
fn the_commands_http_client_works_with_rmcp() {
    let install = |world: &mut World| {
        world.host("shop", || {
            serve(json!(["pay", "confirm", "defer", "elicit"].map(tool)), |name, _, _| {
                // The refusal carries the proof that the tool ran to its end.
                json!({ "content": [{ "type": "text", "text": name }], "isError": true })
            })
        });
    };
    let (host, transport) = Transport::from_url("http://shop/mcp").unwrap();
    let options = Options::new(transport, vec![host], Duration::from_secs(1));
    // Only `initialize`, which the default listing uses, lets a server send requests of its own.
    for (name, listing) in [("elicit", Listing::default())].into_iter().chain(
        ["pay", "confirm", "defer"].map(|name| (name, Listing::read(&options, install).unwrap())),
    ) {
        use holdover::proptest::strategy::{Just, Strategy as _};

        let call = move || Just(holdover_mcp::trial::Call::new(name, order(1))).boxed();
        let options = Options { calls: Some(Arc::new(call)), ..options.clone() };
        let workload = Workload::new(options, listing, install).unwrap();
        assert_eq!(workload.refusals().map(|(_, why)| why).collect::<Vec<_>>(), [name]);
    }
}
