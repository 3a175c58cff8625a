//! The completion of a plan that a user wrote: its workload, the sites of its faults and its heal time.

use std::cell::Cell;
use std::time::Duration;

use serde_json::Value;

use super::Install;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::interface::Setting;
use crate::plan::edit::{change_durations, freeze_at_once};
use crate::plan::handwritten::OPEN_HEAL_AT_US;
use crate::plan::{DAY_US, Plan, PlanError, StartUps};
use crate::policy::Policy;
use crate::run::{Run, watchdog};
use crate::search::{PROGRAM_WORKLOAD_US, quiet, slow_jobs};
use crate::system::AnySystem;
use crate::wire::listed::LocalSteps;
use crate::wire::{Capture, KnownSites, Miss, When, WrittenFault, WrittenSite};
use crate::world::nanoseconds;

const SECOND_US: u64 = 1_000_000;

/// A plan, and notes on the choices that its user may not expect.
type Completed = (Plan, Vec<String>);

/// Completes plans of one system.
#[derive(Clone, Copy)]
pub(super) struct Completer<'a> {
    pub(super) system: &'a AnySystem,
    pub(super) hosts: Install,
    pub(super) hang_after: Duration,
}

/// A run that shows which sites exist, and how long it takes to reach them.
struct Survey {
    sites: KnownSites,
    run: Run,
}

/// Adds the parts of the workload that a handwritten plan has left out.
pub(super) fn fill_workload(system: &AnySystem, plan: &mut Plan) {
    if !system.interface().is_file() {
        plan.start_ups = StartUps::default();
        if !plan.work.is_null() {
            return;
        }
    }
    let mut work = system.simplest();
    match (&mut work, &mut plan.work) {
        (Value::Object(fields), Value::Object(given)) => fields.append(given),
        (_, Value::Null) => {}
        _ => return,
    }
    plan.work = work;
}

impl Completer<'_> {
    /// Resolves the faults that are given in words, and chooses a heal time if it is open.
    pub(super) fn complete(self, draft: &Plan) -> Result<Completed, PlanError> {
        let problem = match self.resolve(draft)? {
            Ok(completed) => return Ok(completed),
            Err(problem) => problem,
        };
        if draft.fast_forwards.is_empty() {
            let usual =
                Plan { heal_at_us: PROGRAM_WORKLOAD_US, faults: Vec::new(), ..draft.clone() };
            for Plan { fast_forwards, .. } in
                slow_jobs::scenarios_of(self.system, &usual, self.hang_after)
            {
                if let Ok(completed) = self.resolve(&Plan { fast_forwards, ..draft.clone() })? {
                    return Ok(completed);
                }
            }
        }
        Err(problem)
    }

    /// The inner error names a site that the runs lack, which a slow job may have.
    fn resolve(self, draft: &Plan) -> Result<Result<Completed, PlanError>, PlanError> {
        let written: Vec<_> = draft.faults.iter().map(WrittenFault::of).collect();
        let workload_us = self.check(draft, &written)?.saturating_add(draft.waits_us());
        let is_open = draft.heal_at_us == OPEN_HEAL_AT_US;
        let heal_at_us = if is_open { workload_us } else { draft.heal_at_us };
        let mut plan = Plan { heal_at_us, faults: Vec::new(), ..draft.clone() };
        let needs_survey = |one: &WrittenFault| match &one.when {
            When::Trigger(trigger) => is_open && time_of(trigger).is_none(),
            When::Site(_) => true,
        };
        let fault_free = written
            .iter()
            .any(needs_survey)
            .then(|| self.survey_without_faults(&plan, &written))
            .transpose()?;
        let mut heal_at_us = fault_free.as_ref().map_or(0, Survey::end_us).max(workload_us);
        let (mut notes, mut resolved) = (Vec::new(), Vec::new());
        let mut pending: Vec<_> = written.iter().enumerate().collect();
        // A report lists faults in the order of the plan, so a later one may cause an earlier one's site.
        let (mut next, mut first_problem) = (0, None);
        while let Some((index, one @ WrittenFault { fault, when })) = pending.get(next).copied() {
            // Other faults may cause this one's moment, or postpone it by a whole lease.
            let is_affected = needs_survey(one) && !plan.faults.is_empty();
            let faulty = is_affected.then(|| self.survey(&plan)).transpose()?;
            let trigger = match when {
                When::Trigger(trigger) => trigger.clone(),
                When::Site(site) => {
                    let fault_free = fault_free.as_ref().expect("a site needs a survey");
                    match locate(site, fault, fault_free, faulty.as_ref()) {
                        Ok((trigger, note)) => {
                            notes.extend(note);
                            trigger
                        }
                        Err(Miss::Unknown(problem)) => {
                            first_problem.get_or_insert_with(|| invalid(fault, problem));
                            next += 1;
                            continue;
                        }
                        Err(Miss::Ambiguous(problem)) => return Err(invalid(fault, problem)),
                    }
                }
            };
            heal_at_us = faulty.as_ref().map_or(0, Survey::end_us).max(heal_at_us);
            let start_us = time_of(&trigger).unwrap_or(0).saturating_add(workload_us);
            heal_at_us = heal_at_us.max(start_us).saturating_add(lasts_us(fault));
            if is_open && heal_at_us > DAY_US {
                return Err(invalid(fault, "the faults would last for more than a day".into()));
            } else if is_open {
                plan.heal_at_us = heal_at_us.next_multiple_of(SECOND_US);
            }
            let place = resolved.partition_point(|earlier| *earlier < index);
            resolved.insert(place, index);
            plan.faults.insert(place, PlannedFault { trigger, fault: fault.clone() });
            freeze_at_once(&mut plan.faults[place]);
            pending.remove(next);
            (next, first_problem) = (0, None);
        }
        Ok(first_problem.map_or(Ok((plan, notes)), Err))
    }

    /// Rejects what no run could accept. Returns the time that the workload gets without faults.
    fn check(self, draft: &Plan, written: &[WrittenFault]) -> Result<u64, PlanError> {
        let mut world = self.system.rehearse(draft)?;
        (self.hosts)(&mut world, draft);
        for WrittenFault { fault, when } in written {
            let trigger = match when {
                When::Trigger(trigger) => trigger.clone(),
                When::Site(_) => Trigger::At { at_us: 0 },
            };
            world.knows_hosts_of(&PlannedFault { trigger, fault: fault.clone() })?;
        }
        self.system.environment().admits(&draft.faults).map_err(|(fault, assumption)| {
            let model = self.system.interface().name_of(Setting::FaultModel);
            let promise = format!("the fault model does not allow it: {assumption}. See {model}");
            PlanError::Promised { fault, promise }
        })?;
        let outlasts_clients = Policy::of(&world).outlasts_clients;
        Ok(if outlasts_clients { PROGRAM_WORKLOAD_US } else { quiet(Value::Null).heal_at_us })
    }

    /// Refuses ambiguous sites after one run. Its state is not compared, because references can take minutes.
    fn survey_without_faults(
        self,
        plan: &Plan,
        written: &[WrittenFault],
    ) -> Result<Survey, PlanError> {
        let system = &self.system.without_comparisons();
        let completer = Completer { system, hosts: self.hosts, hang_after: self.hang_after };
        let survey = completer.survey(plan)?;
        for WrittenFault { fault, when } in written {
            if let When::Site(site) = when
                && let Some(problem) = survey.sites.ambiguity(site, fault)
            {
                return Err(invalid(fault, problem));
            }
        }
        Ok(survey)
    }

    fn survey(self, plan: &Plan) -> Result<Survey, PlanError> {
        let (capture, hosts, copy) = (Capture::default(), self.hosts, plan.clone());
        let tap = capture.clone();
        let steps = LocalSteps::default();
        let watcher = steps.clone();
        let run = watchdog::run(self.system, plan, self.hang_after, move |world| {
            tap.attach(world);
            watcher.attach(world);
            hosts(world, &copy);
        })?;
        Ok(Survey { sites: KnownSites::of(&capture).with_steps(&steps), run })
    }
}

/// Looks for a site in the run without faults, and then in the one with the other faults.
fn locate(
    site: &WrittenSite,
    fault: &Fault,
    fault_free: &Survey,
    faulty: Option<&Survey>,
) -> Result<(Trigger, Option<String>), Miss> {
    // A report numbers the packets of the run with all of its faults.
    if let Some(trigger) =
        faulty.into_iter().chain([fault_free]).find_map(|survey| survey.sites.exact_packet(site))
    {
        return Ok((trigger, None));
    }
    if let Some(faulty) = faulty.filter(|faulty| faulty.sites.depends_on_run(site, fault))
        && fault_free.sites.depends_on_run(site, fault)
    {
        return faulty.find(site, fault);
    }
    match (fault_free.find(site, fault), faulty) {
        (Err(Miss::Unknown(_)), Some(faulty)) => faulty.find(site, fault),
        (found, _) => found,
    }
}

impl Survey {
    fn end_us(&self) -> u64 {
        nanoseconds(self.run.simulated) / 1_000
    }

    fn find(&self, site: &WrittenSite, fault: &Fault) -> Result<(Trigger, Option<String>), Miss> {
        match (self.sites.find(site, fault), &self.run.finding) {
            (Err(Miss::Unknown(problem)), Some(finding)) => Err(Miss::Unknown(format!(
                "{problem}. The run without this fault already breaks {}: {}",
                finding.class(),
                finding.explanation()
            ))),
            (found, _) => found,
        }
    }
}

fn invalid(fault: &Fault, problem: String) -> PlanError {
    PlanError::Invalid { subject: fault.to_string(), problem }
}

fn time_of(trigger: &Trigger) -> Option<u64> {
    match *trigger {
        Trigger::At { at_us } => Some(at_us),
        Trigger::After { at_us } => Some(at_us.unwrap_or(0)),
        _ => None,
    }
}

/// An upper bound on the time that a fault takes, unless it lasts until everything heals.
fn lasts_us(fault: &Fault) -> u64 {
    let total_us = Cell::new(fault.as_proxy().and_then(|proxy| proxy.kind.held_us()).unwrap_or(0));
    change_durations(&mut fault.clone(), &|name, us| {
        if name != "age_us" {
            total_us.set(total_us.get().saturating_add(us));
        }
        us
    });
    match fault {
        Fault::ClockStep { .. } => 0,
        Fault::CrashLoop { times, .. } => total_us.get().saturating_mul((*times).into()),
        _ => total_us.get(),
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use holdover_engine::net::{TcpListener, TcpStream};
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use crate::sweep::Once;

    const REQUEST: &[u8] = b"GET /prices HTTP/1.1\r\nHost: store\r\n\r\n";
    static RUNS: AtomicUsize = AtomicUsize::new(0);

    async fn serve() -> io::Result<()> {
        RUNS.fetch_add(1, Ordering::Relaxed);
        let listener = TcpListener::bind("0.0.0.0:80").await?;
        loop {
            let (mut stream, _) = listener.accept().await?;
            stream.read_exact(&mut [0; REQUEST.len()]).await?;
            stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n").await?;
        }
    }

    async fn ask() -> io::Result<()> {
        let mut stream = TcpStream::connect("store:80").await?;
        stream.write_all(REQUEST).await?;
        stream.read_u8().await.map(drop)
    }

    #[test]
    fn an_ambiguous_site_is_refused_after_one_run() {
        let shop = crate::system("shop", |world| {
            world.try_host("store", serve);
            world.client("anna", ask);
            world.client("bert", ask);
        });
        let faults = ["freeze store for 1s at 1ms", "freeze store for 1s before GET /prices"];
        let problem = Once::plan(&shop.into(), None, &faults.map(String::from)).unwrap_err();
        assert!(problem.to_string().contains("`GET /prices` is ambiguous"), "{problem}");
        assert_eq!(RUNS.load(Ordering::Relaxed), 1);
    }
}
