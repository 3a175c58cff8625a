//! The listings that show only a few lines. A parameter stands for each value that the reader supplies.

use std::io;

use holdover::prelude::*;

fn situations(sweep: Sweep) {
    let down = situation!("ledger-down", "The ledger crashes.", Sight::Down { host: "ledger", .. });
    sweep.situations([down]).require(["ledger-down"]).assert_holds();
}

fn restart_policy<F: Future<Output = io::Result<()>> + 'static>(world: &mut World, run: fn() -> F) {
    world.try_host("worker", run); // `Ok` is status 0, and `Err` is status 1.
    world.restart_policy("worker", RestartPolicy::on_failure());
}

fn graceful_shutdown(world: &mut World) {
    mod worker {
        pub async fn run(shutdown: impl Future<Output = ()>) {
            shutdown.await;
        }
    }

    world.host("worker", || worker::run(holdover::world::sigterm()));
}

fn programs(world: &mut World) {
    use holdover::process::Program;

    world.program("db", Postgres::new().init_file("schema.sql"));
    world.program("worker", Program::new("python3").arg("worker.py").after("db"));
    world.program_client("submit", Program::new("python3").arg("submit.py").after("db"));
}

fn databases(system: SystemBuilder) -> SystemBuilder {
    system
        .database(Database::postgres("db").ignore("audit_log")) // leaves out one table
        .database(Database::redis("cache").ignore("*")) // does not read this server
}

pub fn survives_faults() {
    holdover_cli::system_file::sweep("holdover.toml").unwrap().corpus("seeds").assert_holds();
}

fn checklists(system: fn() -> SystemBuilder) {
    Checklist::Takeover.of(system()).assert_accepted();
    Checklist::Identity.of(system()).assert_accepted();
}

fn receipts(resource: &str, worker: &str, epoch: u64) {
    tracing::info!(target: "holdover", resource, worker, epoch, "takeover-complete");
    tracing::info!(target: "holdover", resource = "routes/eu", worker = "B", epoch = 42, "takeover-complete");
    holdover_receipts::receipt!(TakeoverComplete { resource: "routes/eu", worker: "B", epoch: 42 });
}

fn receipts_in_production() -> io::Result<()> {
    use holdover_receipts::file::ReceiptFile;
    use tracing_subscriber::prelude::*;

    let receipts = ReceiptFile::of("payments-1").open("/var/log/payments/receipts.jsonl")?;
    tracing_subscriber::registry().with(receipts.layer()).init();
    receipts.sync()
}
