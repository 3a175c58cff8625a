//! Shows, without the simulator or faults, that a leader runs only one of its two leader-only jobs.

use std::sync::Arc;
use std::time::Duration;

use shutdown_kit::ShutdownGuard;
use tokio::time::sleep;
use worker_kit::{Job, JobSpec, RedisLease, Trigger, WorkerSupervisor};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let redis = field_local_redis::LocalRedis::start()?;
    let lease = RedisLease::connect(&format!("redis://127.0.0.1:{}", redis.port), "leader").await?;
    let guard = ShutdownGuard::new();
    let mut supervisor = WorkerSupervisor::new(guard.clone());
    supervisor.lease(Arc::new(lease)).lease_ttl(Duration::from_secs(1));
    for name in ["invoices", "reminders"] {
        let work: Job = Arc::new(|_| Box::pin(async { Ok(()) }));
        let every = Trigger::Interval(Duration::from_millis(200));
        supervisor.register(JobSpec { leader: true, ..JobSpec::new(name, every, work) })?;
    }
    let running = tokio::spawn(Arc::new(supervisor).run());
    sleep(Duration::from_secs(5)).await;
    guard.shutdown();
    for job in running.await?.per_job {
        println!("{}: done {} times, skipped {} times", job.name, job.fires, job.skips);
    }
    Ok(())
}
