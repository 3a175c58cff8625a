//! Uses each Rust name that the manual's text mentions, as its reader would. These functions are only compiled.

use std::error::Error;
use std::process::{Command, ExitCode};
use std::time::{Duration, SystemTime};

use holdover::fault::{ProxyFaultKind, Successor, Trigger};
use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::process::{CpuTime, EventPattern, Limits, MySql, Preparation, Program};
use holdover::rule::Conformance;
use holdover::stand_in::{Fence, Idempotency, ModelReply, OpenApi, Route, Version, Webhooks};
use holdover::trace::Trace;
use holdover::world::{self, WorldConfig};
use holdover_mcp::trial::{Attempt, Call, ResponseText, Trial};
use holdover_tls::Tls;
use serde_json::{Value, json};

type Fallible<T = ()> = Result<T, Box<dyn Error>>;

const SECOND: Duration = Duration::from_secs(1);

#[derive(Debug, serde::Serialize, serde::Deserialize)]
struct Bought {
    seat: u32,
}

fn system_builder(system: Closure, guarantee: Guarantee) -> SystemBuilder {
    system
        .rule(move || Invariants::claiming(guarantee))
        .conforms_to("design.toml")
        .destination("store")
        .database(Database::sqlite("store"))
        .stand_in(StandIn::new("api"))
        .known_failure(KnownFailure::new("effect-once", "It is acceptable."))
        .environment(Environment::default())
        .settles_within(SECOND)
        .background_jobs()
        .look_ahead()
        .without_core_faults()
        .isolated()
        .event::<Bought>()
}

struct Tickets;

impl System for Tickets {
    type Work = u32;

    fn name(&self) -> String {
        "tickets".into()
    }

    fn work(&self) -> impl Strategy<Value = u32> {
        1..3_u32
    }

    fn build(&self, world: &mut World, _work: &u32) {
        world.event::<Bought>();
    }

    fn rules(&self, _work: &u32) -> Rules {
        Rules::none().with(Conformance::load("design.toml").unwrap())
    }

    fn has_background_jobs(&self, _work: &u32) -> bool {
        true
    }

    fn independent_workloads(&self) -> Vec<u32> {
        vec![1, 2]
    }

    fn databases(&self, _work: &u32) -> Vec<Database> {
        vec![Database::postgres("db")]
    }

    fn stand_ins(&self) -> Vec<StandIn> {
        vec![StandIn::new("api")]
    }

    fn known_failures(&self) -> Vec<KnownFailure> {
        vec![KnownFailure::new("effect-once", "It is acceptable.")]
    }

    fn settles_within(&self) -> Duration {
        SECOND
    }
}

fn sweeps() -> ExitCode {
    Sweep::new(Tickets.isolated())
        .runs(10)
        .jobs(1)
        .from_seed(7)
        .corpus("seeds")
        .all_core_faults()
        .depth(Depth::Quick)
        .focus("PUT /rules")
        .strict()
        .check_determinism()
        .assert_holds();
    Sweep::new(Tickets.shared_boots()).without_boot_images().assert_finds("rule");
    let _ = Sweep::new(Tickets).first_failure().is_some();
    let _ = Sweep::new(Tickets).run();
    holdover_cli::main(Tickets)
}

fn rules() -> Rules {
    let rule = || Rule::new("seats", "Each seat is sold once.", 0_u32);
    let guarantee = Guarantee {
        fenced_from: FencedFrom::FirstWrite,
        rejects_invented_epochs: false,
        ..Guarantee::default()
    };
    let selected = [holdover::events::invariant::InvariantId::NoStaleEffect];
    Rules::none()
        .with(rule().on(|_, _: &Bought| Ok(())).allow_absent())
        .with(rule().on_event("bought", |_, _: &Bought| Ok(())))
        .with(rule().eventually(|sold| holds(*sold > 0, || "nothing was sold".to_owned())))
        .with(rule().afterwards(|_| async { Ok(()) }))
        .with(rule().afterwards_run(Program::new("check")))
        .with(rule().same_result(Program::new("dump")))
        .with(Invariants::claiming(guarantee).only(&selected).with_complete_receipts())
}

fn environment() -> Fallible<Environment> {
    Ok(Environment::default()
        .never_crashes("db")
        .never_loses_power("db")
        .one_may_be_gone(["worker"])
        .filesystem(world::Filesystem::Posix)
        .longest_fault(SECOND)
        .stop_grace("worker", SECOND)
        .with_proxy_faults([ProxyFaultKind::Race(1), ProxyFaultKind::RetryRequest])
        .without_proxy_faults([ProxyFaultKind::Takeover(Successor::Working)])
        .never_proxy_faults("db", [ProxyFaultKind::RetryRequest])
        .with_retries_of_failed_writes("client")
        .with_read_back("client")
        .with_further_read("client", "GET /orders")?
        .with_webhook("client", "POST /hooks")?)
}

fn databases() -> [Database; 3] {
    let rows = Database::postgres("db")
        .login("shop", "test")
        .port(6543)
        .ignore("audit_log")
        .failed_states("orders.status", ["declined"])
        .needs_operator("orders.status", ["review"])
        .exact_data(true)
        .same_data(false)
        .work_finishes(false)
        .effect_recorded(false);
    [rows, Database::redis("cache"), Database::files("web")]
}

fn stand_ins(description: Value) -> Fallible<[StandIn; 4]> {
    let route = Route::new("PUT /rules/{rule}")?
        .status(200)?
        .response(json!({ "id": "${id}" }))?
        .event("changed")
        .effect(false)
        .repeatable()
        .unique(["code"])?
        .fence(Fence::new("epoch").by("${path.rule}"))?
        .version(Version::next("version"))?
        .webhook(json!({ "type": "changed" }))?;
    let api = StandIn::new("api")
        .alias("api.example.com")
        .port(8080.try_into()?)
        .public_address(false)
        .idempotency(Idempotency::header("Idempotency-Key").keep(SECOND).saves_errors(true))
        .openapi(OpenApi::new(description)?)
        .route(route)
        .webhooks(Webhooks::new("http://web/hooks")?)
        .tls(Tls)
        .work_finishes(true)
        .same_data(true)
        .exact_data(true);
    Ok([
        api,
        StandIn::stripe("stripe"),
        StandIn::model("model").reply(ModelReply::new().user("refund").say("Done.")),
        StandIn::smtp("mail").route(Route::mail()),
    ])
}

fn programs(world: &mut World) -> Fallible {
    let program = Program::new("python3")
        .after("db")
        .ready_on_port(80)
        .ready_on_line("listening")
        .ready_on_http(80, "/health")
        .ready_on_command("pg_isready", ["-q"])
        .volume("/data")
        .setup("initdb", ["/data"])
        .upgrade("python3", ["v2.py"])
        .expand()
        .mount("config", "/etc/app")
        .current_dir("app")
        .stop_signal(2)
        .limits(Limits::default())
        .serve_stdio(7000)
        .tls(Tls)
        .event_pattern(EventPattern::new("charged", "Charged")?)
        .checked_events(["charged"])
        .prepared_by(Preparation::new().client("migrate", Program::new("alembic")));
    world.program("web", program);
    world.program("image", Program::image("postgres:17"));
    world.program("command", Command::new("sleep"));
    world.program("array", ["sleep", "1"]);
    Ok(())
}

fn presets(world: &mut World) -> Fallible {
    let postgres = Postgres::new().init_file("a.sql").init_sql("SELECT 1").executable("postgres");
    let mysql = MySql::new().init_file("a.sql").init_sql("SELECT 1").executable("mysqld");
    let redis = Redis::new().init_file("a.redis").init_commands("PING").executable("redis-server");
    let _ = [postgres.locate()?, mysql.locate()?, redis.locate()?];
    world.program_client("load", postgres.tool("pgbench")?);
    world.program("postgres", postgres.setting("fsync", "on").prepare()?);
    world.program("mysql", mysql.setting("port", "3307").prepare()?);
    world.program("redis", redis.setting("appendfsync", "everysec").prepare()?);
    Ok(())
}

fn hosts(world: &mut World) {
    world.set_start_time(SystemTime::UNIX_EPOCH);
    world.host_with("timers", HostOptions { plain_timers: false }, inside_a_host);
    holdover::process::isolate(world, Limits::default());
    world.blocking_host("unit", || ());
    world.blocking_host("result", || Ok::<(), std::io::Error>(()));
    world.blocking_client("code", || ExitCode::SUCCESS);
    world.restart_policy("unit", RestartPolicy::always());
    world.restart_policy("result", RestartPolicy::never());
    world.alias("db", ["db-1", "db-2"]);
    world.may_fail("code");
    world.secret("API_KEY", "made-up");
    world.share("/opt/data");
    world.tls("unit", Tls);
}

async fn inside_a_host() {
    ensure!("clock", world::since_start().is_some(), "a host has a clock");
    holdover::emit(Bought { seat: 1 });
    world::emit_together(vec![Bought { seat: 2 }, Bought { seat: 3 }]);
    world::show(&Bought { seat: 4 });
    world::by_hand().crash("db");
    let _ = (world::lookup("db"), world::connections("db"), world::random("ids"));
    let _ = world::machine::aside(holdover_tls::authority_pem);
    let _ = world::heard_by(tracing::Dispatch::none());
    let _ = holdover::message::delivery("db", "query");
    let _ = holdover::net::TcpStream::connect("db:5432").await;
    let _ = holdover::fs::read("/data");
    holdover::time::sleep(SECOND).await;
    world::exit(1).await;
}

fn one_run_as_in_turmoil() {
    let _ = WorldConfig::default().link;
    let mut world = World::new(Seed(1), WorldConfig::default());
    world.by_hand().partition("a", "b");
    world.by_hand().repair("a", "b");
    world.by_hand().hold("a", "b");
    world.by_hand().release("a", "b");
    world.by_hand().crash("a");
    world.by_hand().bounce("a");
    let _ = (world.run_for(SECOND), world.run_until_clients_end(SECOND));
}

fn plans_and_traces(system: SystemBuilder, saved: SavedPlan, trigger: Trigger) -> Fallible {
    let system = system.into();
    let _ = holdover::sweep::replay(&system, saved.clone())?.examination();
    holdover::run::run(&system, &saved.plan)?;
    Trace::from_json("trace.json", &Trace::of(&system, &saved.plan)?.to_json())?;
    let _ = (saved.changed_programs(), trigger.blocking());
    Ok(())
}

fn checklists() -> Fallible<String> {
    let review = Checklist::Identity.of(Tickets).workload(&2).run()?;
    Ok(holdover::report::checklist::markdown(&review, &Default::default()))
}

fn designs(design: Design) {
    let _ = holdover_reference::zoo::any_design().boxed();
    let _ = holdover_reference::work::any().boxed();
    holdover_reference::sweep(design).assert_holds();
}

fn trials(trial: fn() -> Trial, call: Call) -> ExitCode {
    let configured = trial()
        .calls(move || Just(call.clone()))
        .check_state()
        .only_tools(["pay"])
        .argument("customer", "c1")
        .answers_differ_in(["time"])
        .patience(SECOND)
        .instances(3)
        .background_jobs()
        .rule(|| Rule::new("answers", "Each call has an answer.", ()).on(|(), _: &Attempt| Ok(())));
    let _ = holdover::accept::Acceptance::new(configured.sweep());
    holdover_cli::main(Trial::served("limits", "/mcp", |_| std::future::pending::<()>()))
}

/// The manual names these types and modules, but none of their members.
fn types(_: ResponseText, _: CpuTime, _: holdover_audit::decode::Decoder) {
    #[expect(unused_imports)]
    use holdover_mcp::{client, envelope, gateway, receipt};
}
