//! Tests worker-kit's leader-only jobs with two workers. See `../README.md`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover::database::Database;
use holdover::prelude::*;
use holdover::process::Redis;
use holdover::system::Closure;
use holdover_unchanged as _;
use serde::Serialize;
use shutdown_kit::ShutdownGuard;
use tokio::time::sleep;
use worker_kit::{Job, JobSpec, RedisLease, Trigger, WorkerSupervisor};

const WORKERS: [&str; 2] = ["worker-1", "worker-2"];
const JOBS: [&str; 2] = ["invoices", "reminders"];
const EVERY: Duration = Duration::from_millis(200);

#[derive(Debug, Serialize)]
enum Work {
    Begins { job: &'static str },
    Ends { job: &'static str },
}

#[derive(Clone, Copy)]
struct Setting {
    /// Whether each job has its own lease.
    lease_for_each: bool,
    lease_ttl: Duration,
}

async fn worker(number: u64, setting: Setting) {
    // The lease's holder id comes from the clock, so simultaneous starts would share an id.
    sleep(Duration::from_millis(number)).await;
    let mut supervisor = WorkerSupervisor::new(ShutdownGuard::new());
    supervisor.lease_ttl(setting.lease_ttl);
    for job in JOBS {
        let key = if setting.lease_for_each { job } else { "leader" };
        let lease = loop {
            match RedisLease::connect("redis://store/", key).await {
                Ok(lease) => break lease,
                Err(_) => sleep(Duration::from_millis(50)).await,
            }
        };
        let work: Job = Arc::new(move |_| {
            Box::pin(async move {
                emit(Work::Begins { job });
                sleep(Duration::from_millis(50)).await;
                emit(Work::Ends { job });
                Ok(())
            })
        });
        let spec = JobSpec { leader: true, ..JobSpec::new(job, Trigger::Interval(EVERY), work) };
        supervisor.lease(Arc::new(lease)).register(spec).unwrap();
    }
    Arc::new(supervisor).run().await;
}

fn workers(setting: Setting) -> Closure {
    holdover::system("worker-kit", move |world| {
        world.program("store", Redis::new().setting("appendonly", "no").setting("hz", "1"));
        for (number, name) in (1..).zip(WORKERS) {
            world.host(name, move || worker(number, setting));
            world.start_after(name, "store");
        }
        // The workers run on timers, so the client only sets the length of the run.
        world.client("day", || sleep(Duration::from_secs(3)));
    })
    // Redis holds only locks, which the rules judge.
    .database(Database::redis("store").ignore("*"))
    .settles_within(Duration::from_secs(5))
    .environment(
        // Redis expires keys by its wall clock.
        WORKERS.into_iter().fold(
            Environment::default().never("store", [FaultKind::ClockStep]).never_crashes("store"),
            Environment::never_crashes,
        ),
    )
}

fn one_at_a_time() -> Rule<BTreeMap<&'static str, String>> {
    let meaning = "A job that is for the leader is done by one worker at a time.";
    Rule::new("one-at-a-time", meaning, BTreeMap::new()).on_any(|busy, record| {
        match record.event.get::<Work>() {
            Some(Work::Begins { job }) => {
                let other = busy.insert(*job, record.host.to_string());
                let is_free = other.as_deref().is_none_or(|other| other == &*record.host);
                holds(is_free, || {
                    format!("{} does {job}, and so does {}", record.host, other.unwrap())
                })
            }
            Some(Work::Ends { job }) if busy.get(job).is_some_and(|one| *one == *record.host) => {
                busy.remove(job);
                Ok(())
            }
            _ => Ok(()),
        }
    })
}

fn each_is_done() -> Rule<BTreeSet<&'static str>> {
    let meaning = "The leader does all jobs that are for the leader.";
    Rule::new("each-is-done", meaning, BTreeSet::new())
        .on(|done, work: &Work| {
            if let Work::Ends { job } = work {
                done.insert(*job);
            }
            Ok(())
        })
        .eventually(|done| {
            holds(done.len() == JOBS.len(), || format!("only these were ever done: {done:?}"))
        })
}

const SHARED: Setting = Setting { lease_for_each: false, lease_ttl: Duration::from_secs(1) };

#[test]
fn a_leader_with_two_jobs_does_only_one() {
    workers(SHARED)
        .rule(each_is_done)
        .sweep()
        .corpus("seeds")
        .runs(2_000)
        .assert_finds("each-is-done");
}

#[test]
fn every_job_runs_with_its_own_lease() {
    let setting = Setting { lease_for_each: true, ..SHARED };
    workers(setting).rule(each_is_done).sweep().corpus("seeds").runs(300).assert_holds();
}

#[test]
fn two_workers_run_a_leader_only_job_at_once() {
    workers(SHARED)
        .rule(one_at_a_time)
        .sweep()
        .corpus("seeds")
        .runs(2_000)
        .assert_finds("one-at-a-time");
}

#[test]
fn a_lease_that_outlasts_every_pause_has_one_leader() {
    let setting = Setting { lease_ttl: Duration::from_secs(600), ..SHARED };
    workers(setting).rule(one_at_a_time).sweep().corpus("seeds").runs(300).assert_holds();
}
