//! The state check: the final state must be one that the same calls produce without faults.

mod call_log;
pub(crate) mod outside;
pub(crate) mod outside_reference;
mod reads;
pub(crate) mod reference;
mod search;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use holdover::fault::FaultKind;
use holdover::world::{Record, World};
use holdover_harness::role_of;
use holdover_harness::rule::{self, Absence, Broken, Demand, Judge, Subscription, with_remedies};
use holdover_history::check::{Complaint, Inspected};
use holdover_history::rules::Doubt;
use serde_json::Value;

use crate::advice;
use crate::agent::Agent;
use crate::call::Call;
use crate::discovery::Listing;
use crate::effects::DONE_ONCE;
pub use crate::effects::SAFE_TO_RETRY;
use crate::link::{self, Exchange, Exchanges, Link};
use crate::options::Settings;
use crate::placeholder::CallId;
use crate::session::LocalFuture;
use crate::snapshot::Snapshot;
use crate::survey::Survey;
use crate::tool::Tool;
use call_log::{CallLog, Entry};
use reads::{Agreement, Difference};
use reference::{References, Step};
use search::{Explanation, Search};

/// A read as the reference runs make it, and as this run did.
struct Read {
    step: Step,
    sent: Call,
    /// Whether it shows a file that a call named by its path.
    shows_file: bool,
}

pub(crate) struct StateCheck {
    options: Arc<Settings>,
    listing: Listing,
    survey: Arc<Survey>,
    references: Arc<References>,
    planned: Vec<Vec<Call>>,
    log: CallLog,
    reads: Vec<Read>,
    observed: Rc<RefCell<Vec<Snapshot>>>,
    /// The tools whose effects were compared.
    compared: BTreeSet<String>,
    /// The reason why this run's state could not be judged.
    obstacle: Option<&'static str>,
    /// The differences of the latest review that are no direct evidence.
    doubts: Vec<Complaint>,
}

impl StateCheck {
    pub(crate) fn new(
        options: Arc<Settings>,
        listing: Listing,
        survey: Arc<Survey>,
        references: Arc<References>,
        planned: &[Vec<Call>],
    ) -> Self {
        Self {
            options,
            listing,
            survey,
            references,
            planned: planned.into(),
            log: CallLog::default(),
            reads: Vec::new(),
            observed: Rc::default(),
            compared: BTreeSet::new(),
            obstacle: None,
            doubts: Vec::new(),
        }
    }

    fn tool_of(&self, entry: &Entry) -> Option<&Tool> {
        self.listing.tool(&entry.exchange.call.tool)
    }

    /// The reads of the whole state, and those of each record that a call has named.
    fn plan_reads(&self, agent: &Agent) -> Vec<Read> {
        let read = |id, call: &Call, sent, sources, shows_file| Read {
            step: Step { id, call: call.clone(), sources },
            sent,
            shows_file,
        };
        let mut reads: Vec<_> = (self.survey.global_reads.iter())
            .map(|call| {
                let shows_file = self.survey.names_file(call);
                read(CallId::FIRST, call, call.clone(), Vec::new(), shows_file)
            })
            .collect();
        for Entry { exchange, is_acknowledged, .. } in &self.log.entries {
            let source = Exchanges(vec![exchange.clone()]);
            for call in self.survey.reads_after(&exchange.call.tool) {
                let sent = source.resolve_from(&[exchange.id], call, agent.schema_of(&call.tool));
                let Some(sent) = sent.filter(|sent| reads.iter().all(|read| read.sent != *sent))
                else {
                    continue;
                };
                // A call's unique string is the same in every run, and a generated id is not.
                let is_constant = Link::all_in(call).iter().all(|one| {
                    exchange.value_at(&one.path).is_some_and(|value| {
                        let text = link::plain(&value);
                        CallId::is_any_in(&text) && exchange.call.to_string().contains(&text)
                    })
                });
                let shows_file = self.survey.names_file(&exchange.call);
                if is_constant {
                    reads.push(read(exchange.id, &sent.clone(), sent, Vec::new(), shows_file));
                } else if *is_acknowledged {
                    reads.push(read(exchange.id, call, sent, vec![exchange.id], shows_file));
                }
            }
        }
        reads
    }

    fn repeated(&self, entry: &Entry, evidence: &str) -> (&'static str, rule::Explanation) {
        let (id, call) = (entry.exchange.id, &entry.exchange.call);
        let repeat = format!("{id} requested {call}, which took effect more than once");
        if let Some(promise) = self.tool_of(entry).and_then(Tool::retry_promise) {
            return (
                DONE_ONCE,
                format!("{repeat}, although the tool {promise}. {evidence}").into(),
            );
        }
        let problem = format!("{repeat}: {} is unsafe to retry. {evidence}", call.tool);
        let others = advice::also_unsafe(&self.survey, &self.listing, &call.tool);
        (SAFE_TO_RETRY, with_remedies(&problem, &[&format!("{}.", Tool::RETRY_REMEDY), &others]))
    }

    fn complaint(&self, doubt: Doubt, tool: &str, explanation: String) -> Complaint {
        let server = self.options.servers.first().map_or_default(|host| role_of(host).into());
        let guess = Some((doubt, Inspected::Read { server, tool: tool.into() }));
        Complaint { rule: DONE_ONCE.into(), explanation, remedies: Vec::new(), guess }
    }

    fn doubt(&self, doubt: Doubt, reads: &[&Read], difference: &Difference) -> Complaint {
        self.complaint(doubt, &reads[difference.read].sent.tool, evidence(reads, difference))
    }

    /// Looks for the calls that give the `observed` results of some reads. The whole state has the strings of the `named` calls.
    fn explain(
        &self,
        world: &World,
        reads: &[&Read],
        observed: &[Snapshot],
        named: &BTreeSet<CallId>,
    ) -> Explanation {
        let entries = &self.log.entries;
        let changes_state = |entry: &Entry| self.survey.changes_state(&entry.exchange.call.tool);
        let has_key = |entry| self.tool_of(entry).and_then(Tool::idempotency_key).is_some();
        let is_evident = |entry: &Entry| {
            let Exchange { id, call, .. } = &entry.exchange;
            let is_named_record = entry.sources.is_empty()
                && self.survey.creates_named_record(&call.tool)
                && CallId::mentioned_in(&call.to_string()).contains(id);
            if entry.is_acknowledged {
                Some(true)
            } else if !changes_state(entry) && !entry.has_open_attempt
                || is_named_record && !named.contains(id)
            {
                Some(false)
            } else {
                None
            }
        };
        let mut search = Search {
            references: &self.references,
            pulse: world.pulse(),
            clocks: world.clock_range(),
            log: &self.log,
            steps: entries
                .iter()
                .map(|entry| self.log.step_of(entry, &self.planned, &self.survey))
                .collect(),
            changes_state: entries.iter().map(changes_state).collect(),
            has_key: entries.iter().map(has_key).collect(),
            reads: &reads.iter().map(|read| read.step.clone()).collect::<Vec<_>>(),
            observed,
            is_evident: entries.iter().map(is_evident).collect(),
            variation: None,
            runs: BTreeSet::new(),
        };
        search.explain()
    }

    /// Names an acknowledged call whose unique string is missing, if there is one.
    fn unexplained(&self, difference: &Difference, observed: &str, evidence: &str) -> String {
        let missing = &CallId::mentioned_in(&difference.expected) - &CallId::mentioned_in(observed);
        let is_lost =
            |entry: &&Entry| entry.is_acknowledged && missing.contains(&entry.exchange.id);
        match self.log.entries.iter().find(is_lost) {
            Some(Entry { exchange, .. }) => format!(
                "{} received a success response for {}, but the write was lost. {evidence}",
                exchange.id, exchange.call
            ),
            None => format!(
                "no order of the calls produces this state, so a write was lost, repeated or applied in part. {evidence}"
            ),
        }
    }
}

fn evidence(reads: &[&Read], Difference { read, diff, .. }: &Difference) -> String {
    let Call { tool, arguments } = &reads[*read].sent;
    let arguments = (!arguments.0.is_empty()).then(|| Value::from(arguments.0.clone()));
    let arguments = arguments.map_or_default(|arguments| format!(" {arguments}"));
    format!("The result of {tool}{arguments} {diff}")
}

impl Judge for StateCheck {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.log.add(record);
        Ok(())
    }

    fn wants_inspection(&self) -> bool {
        true
    }

    fn inspection(&mut self) -> Option<(String, LocalFuture<'static, Result<(), String>>)> {
        let mut agent = self.listing.agent(&self.options, 0);
        self.reads = self.plan_reads(&agent);
        let reads: Vec<_> = self.reads.iter().map(|read| read.sent.clone()).collect();
        let observed = Rc::clone(&self.observed);
        let inspection = async move {
            observed.replace(Snapshot::read_after_faults(&mut agent, &reads).await);
            Ok(())
        };
        Some((DONE_ONCE.into(), Box::pin(inspection)))
    }

    fn review(&mut self, world: &World) -> Result<(), Broken> {
        let has_restarted = (world.host_statuses().iter())
            .any(|host| host.starts > 1 && self.options.servers.contains(&host.name));
        let has_lost_power = world
            .faults_fired()
            .iter()
            .any(|fired| FaultKind::POWER_LOSSES.contains(&fired.fault.kind()));
        let is_kept = |(read, _): &(&Read, Snapshot)| {
            !(has_restarted && self.survey.lost_on_restart.contains(&read.sent.tool)
                || has_lost_power && read.shows_file)
        };
        let (mut reads, mut observed): (Vec<_>, Vec<_>) =
            self.reads.iter().zip(self.observed.take()).filter(is_kept).unzip();
        if reads.is_empty() {
            return Ok(());
        }
        let named: BTreeSet<_> = observed
            .iter()
            .filter(|one| !one.has_failed)
            .flat_map(|one| CallId::mentioned_in(&one.text))
            .collect();
        let entries = &self.log.entries;
        let mut doubts = Vec::new();
        let mut explanation = self.explain(world, &reads, &observed, &named);
        // A job may rightly count its attempts or record a failure. Its writes to stand-ins have their own check.
        while let Explanation::None(difference) = &explanation
            && !world.faults_fired().is_empty()
            && self.survey.shows_only_jobs(&reads[difference.read].sent.tool)
        {
            doubts.push(self.doubt(Doubt::Rows, &reads, difference));
            reads.remove(difference.read);
            observed.remove(difference.read);
            explanation = if reads.is_empty() {
                Explanation::Permitted(Agreement::default())
            } else {
                self.explain(world, &reads, &observed, &named)
            };
        }
        let (result, is_compared) = match explanation {
            Explanation::Permitted(agreement) => {
                let differences = agreement.doubts.iter();
                doubts.extend(
                    differences.map(|difference| self.doubt(Doubt::Rows, &reads, difference)),
                );
                (Ok(()), agreement.is_compared)
            }
            Explanation::Unknown(obstacle, difference) => {
                doubts.push(if let Some(difference) = &difference {
                    self.doubt(Doubt::UntriedOrder, &reads, difference)
                } else {
                    let explanation = format!("The state was not compared, because {obstacle}.");
                    self.complaint(Doubt::UntriedOrder, "the state", explanation)
                });
                self.obstacle = Some(obstacle);
                (Ok(()), false)
            }
            Explanation::Repeated(calls, difference) => {
                let evidence = evidence(&reads, &difference);
                let all = calls.iter().map(|call| self.repeated(&entries[*call], &evidence));
                (all.min_by_key(|(rule, _)| *rule == DONE_ONCE).map_or(Ok(()), Err), true)
            }
            Explanation::None(difference) => {
                let evidence = evidence(&reads, &difference);
                let observed = &observed[difference.read].text;
                (Err((DONE_ONCE, self.unexplained(&difference, observed, &evidence).into())), true)
            }
        };
        self.doubts = doubts;
        let checked = entries.iter().filter(|one| {
            is_compared && one.is_acknowledged && self.survey.changes_state(&one.exchange.call.tool)
        });
        self.compared = checked.map(|entry| entry.exchange.call.tool.clone()).collect();
        result.map_err(|(rule, explanation)| Broken::new(rule, explanation))
    }

    fn take_doubts(&mut self) -> Vec<Complaint> {
        std::mem::take(&mut self.doubts)
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let tools = self.survey.writers();
        let effects = tools.map(|tool| {
            (
                Subscription::event(DONE_ONCE, format!("effect of {tool}")),
                self.compared.contains(tool),
            )
        });
        let obstacle = self
            .obstacle
            .map(|why| (Subscription::event(DONE_ONCE, format!("state of a run if {why}")), false));
        let is_retried =
            |entry: &Entry| entry.attempts > 1 && self.compared.contains(&entry.exchange.call.tool);
        let retries = (
            Subscription::event(SAFE_TO_RETRY, "retried call"),
            self.log.entries.iter().any(is_retried),
        );
        effects.chain(obstacle).chain([retries]).collect()
    }

    fn absence(&self) -> Absence {
        Absence::FailsIfTotal
    }

    fn demands(&self) -> Vec<Demand> {
        let demand =
            |name: &str, meaning: &str| Demand { name: name.into(), meaning: meaning.into() };
        vec![
            demand(
                DONE_ONCE,
                "The final state is one that the same calls produce without faults, each successful one once.",
            ),
            demand(
                SAFE_TO_RETRY,
                "A retry does not repeat the effect of a tool that promises no idempotency.",
            ),
        ]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        [DONE_ONCE, SAFE_TO_RETRY].contains(&rule)
    }
}
