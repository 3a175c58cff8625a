//! The check of an adapter: stand-ins must receive the writes that the same calls send without faults.
//!
//! `holdover_history` has the rules. This module gives them the calls, and words their results.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover::time::sleep;
use holdover::world::{Record, World};
use holdover_harness::rule::{
    Absence, Broken, Demand, Explanation, Judge, Subscription, with_remedies,
};
use holdover_harness::stand_in::{DefaultRule, Fate, Offer, Write};
use holdover_history::check::{Complaint, Inspected};
use holdover_history::rules::marked::{self, Comparison, Experiments, Loss, Mark, Overwrite};
use holdover_history::rules::{Breach, Doubt, Violation};
use holdover_history::{History, Observed, OutsideWrite};
use serde_json::{Value, json};

use super::call_log::{CallLog, Entry};
use super::outside_reference::{Outcome, OutsideReferences};
use super::reference::Step;
use crate::call::Call;
use crate::effects::{DONE_ONCE, SAFE_TO_RETRY};
use crate::link::{Exchange, plain};
use crate::placeholder::CallId;
use crate::session::LocalFuture;
use crate::snapshot::SETTLE;
use crate::survey::Survey;
use crate::survey::guess::leaves;
use crate::survey::traffic::{Operation, write_of};
use crate::tool::Tool;
use crate::{advice, words};

const NO_STALE_OVERWRITE: &str = DefaultRule::NoStaleOverwrite.name();
const ONE_INTENT_PER_KEY: &str = DefaultRule::OneIntentPerKey.name();

/// The number of leading words in which two responses of the same kind agree.
const OPENING_WORDS: usize = 2;

/// The most orders of the calls that are tried for a difference. Each may cost a run.
const ORDERS_MAX: usize = 12;

pub(crate) struct OutsideCheck {
    survey: Arc<Survey>,
    references: Arc<OutsideReferences>,
    planned: Vec<Vec<Call>>,
    /// Whether another judge declares `done-once` and `safe-to-retry`.
    shares_rules: bool,
    /// Whether the run waits for jobs, and judges their missing writes itself.
    waits_for_jobs: bool,
    log: CallLog,
    /// The writes so far, apart from incidental ones.
    writes: Vec<OutsideWrite>,
    /// The tools whose writes were compared.
    compared: BTreeSet<String>,
    /// Whether two calls have set the same field, one after the other.
    has_ordered_updates: bool,
    doubts: Vec<Complaint>,
}

/// A violation, before it is known to be a failure or a doubt.
struct Account {
    rule: &'static str,
    problem: String,
    remedies: Vec<String>,
    guess: Option<(Doubt, Box<OutsideWrite>)>,
}

/// The references for a run's calls that may write.
struct Courses<'a> {
    check: &'a OutsideCheck,
    world: &'a World,
}

impl Experiments<CallId> for Courses<'_> {
    fn orders(&self) -> (Vec<Vec<CallId>>, bool) {
        let log = &self.check.log;
        let has_step = |call: &usize| self.check.step_of(&log.entries[*call]).is_some();
        let calls: Vec<_> = (0..log.entries.len()).filter(has_step).collect();
        let (orders, are_all) = log.orders(&calls, &|_| true, ORDERS_MAX);
        let ids =
            |order: Vec<usize>| order.iter().map(|call| log.entries[*call].exchange.id).collect();
        (orders.into_iter().map(ids).collect(), are_all)
    }

    fn calls(&self, order: &[CallId]) -> Option<Vec<marked::Call<CallId>>> {
        let all = &self.check.log.entries;
        let entries =
            order.iter().filter_map(|id| all.iter().find(|entry| entry.exchange.id == *id));
        Some(self.check.marked_calls(entries, self.world)?.1)
    }
}

fn broken(rule: &str, explanation: Explanation) -> Broken {
    Broken::new(rule, explanation)
}

impl OutsideCheck {
    pub(crate) fn new(
        survey: Arc<Survey>,
        references: Arc<OutsideReferences>,
        planned: &[Vec<Call>],
        shares_rules: bool,
        waits_for_jobs: bool,
    ) -> Self {
        Self {
            survey,
            references,
            planned: planned.into(),
            shares_rules,
            waits_for_jobs,
            log: CallLog::default(),
            writes: Vec::new(),
            compared: BTreeSet::new(),
            has_ordered_updates: false,
            doubts: Vec::new(),
        }
    }

    fn is_counted(&self, write: &OutsideWrite) -> bool {
        !self.survey.incidental.contains(&Operation::of(write))
    }

    fn history(&self) -> History {
        History::new(Observed { writes: self.writes.clone(), ..Observed::default() })
    }

    fn marked_call(&self, entry: &Entry, usual: &Outcome) -> marked::Call<CallId> {
        let Exchange { id, call, .. } = &entry.exchange;
        let predecessors = self.log.entries.iter().filter(|other| other.precedes(entry));
        marked::Call {
            mark: *id,
            client: id.agent,
            arguments: CallId::mentioned_in(&call.to_string()),
            values: leaves(&json!(call.arguments), usize::MAX)
                .iter()
                .map(|leaf| plain(leaf.value))
                .collect(),
            is_deferred: self.waits_for_jobs && self.survey.deferred_writes(&call.tool) > 0,
            predecessors: predecessors.map(|other| other.exchange.id).collect(),
            started_ns: entry.started_ns,
            attempts: entry.attempts,
            has_succeeded: has_succeeded(entry, usual),
            usually_succeeds: usual.content.is_some(),
            usual_writes: usual
                .writes
                .iter()
                .filter(|write| self.is_counted(write))
                .cloned()
                .collect(),
        }
    }

    fn step_of(&self, entry: &Entry) -> Option<Step> {
        self.log.step_of(entry, &self.planned, &self.survey)
    }

    /// Those of some calls that may write, with their outcomes in the reference. `None` if that fails.
    fn marked_calls<'a>(
        &self,
        entries: impl IntoIterator<Item = &'a Entry>,
        world: &World,
    ) -> Option<(Vec<&'a Entry>, Vec<marked::Call<CallId>>)> {
        let with_step = |entry| Some((entry, self.step_of(entry)?));
        let (entries, steps): (Vec<_>, _) = entries.into_iter().filter_map(with_step).unzip();
        let outcomes = self.references.outcomes(steps, &world.pulse())?;
        let pairs = entries.iter().zip(&*outcomes);
        let calls = pairs.map(|(entry, usual)| self.marked_call(entry, usual)).collect();
        Some((entries, calls))
    }

    /// Fails if the latest write has the key of another call.
    fn check_key(&self) -> Result<(), Broken> {
        let history = self.history();
        let is_latest = |write| history.writes.last().is_some_and(|last| std::ptr::eq(last, write));
        let mut reuses = marked::shared_keys::<CallId>(&history);
        let Some([first, later]) = reuses.find(|[_, later]| is_latest(*later)) else {
            return Ok(());
        };
        let api = &later.host;
        let key = later.write.key.as_deref().unwrap_or_default();
        let [first, later] = [first, later].map(|one| one.write.request());
        let problem = format!(
            "{api} received the idempotency key {key:?} for two calls: {first}, and then {later}"
        );
        let remedy = "Derive the key from an argument that identifies the call; request ids and times repeat.";
        Err(broken(ONE_INTENT_PER_KEY, with_remedies(&problem, &[remedy])))
    }

    fn repeated(&self, entry: &Entry, violation: &Violation<'_>) -> Account {
        let (Exchange { id, call, .. }, listing) = (&entry.exchange, &self.references.listing);
        let (rule, verdict, others) = match listing.tool(&call.tool).and_then(Tool::retry_promise) {
            _ if entry.attempts == 1 => {
                (DONE_ONCE, ", although the agent did not retry".into(), String::new())
            }
            Some(promise) => (DONE_ONCE, format!(", although the tool {promise}"), String::new()),
            None if violation.doubt.is_some() => (SAFE_TO_RETRY, String::new(), String::new()),
            None => (
                SAFE_TO_RETRY,
                format!(": {} is unsafe to retry", call.tool),
                advice::also_unsafe(&self.survey, listing, &call.tool),
            ),
        };
        let [first, OutsideWrite { host, write, .. }] = violation.pair;
        let request = write.request();
        let offer = offered(&Offer::against_repetition([&first.write, write]), violation.pair[1]);
        let (evidence, remedy) = match &violation.breach {
            Breach::Repeated { count, usual }
                if CallId::all_of(first) == CallId::all_of(violation.pair[1]) =>
            {
                (format!("{request} {count} times instead of {usual}"), remedy(write))
            }
            Breach::RepeatedItem { list } => (
                format!(
                    "{} and then {request}, which have the same item of `{list}`",
                    first.write.request()
                ),
                "Send an unconfirmed batch again unchanged, with the same idempotency key".into(),
            ),
            _ => (format!("{} and then {request}", first.write.request()), remedy(write)),
        };
        let problem = format!(
            "{id} requested {call}, which took effect more than once{verdict}. {host} carried out {evidence}"
        );
        let exemption = format!(
            "If the real API refuses such a repeat, or it is harmless, give the stand-in a route for `{}` with \
             `effect = false`.",
            write.operation
        );
        let remedies = vec![format!("{remedy}."), others, exemption, offer];
        let guess = violation.doubt.map(|doubt| (doubt, violation.pair[1].clone().into()));
        Account { rule, problem, remedies, guess }
    }
}

fn remedy(repeated: &Write) -> String {
    match (&repeated.key, &repeated.ignored_key) {
        (Some(_), _) => {
            "Send the same idempotency key in every attempt, taken from an argument of the call"
                .into()
        }
        (None, Some((header, _))) => {
            format!("If the API honours `{header}`, name it in the stand-in's `idempotency`")
        }
        (None, None) => {
            "Pass the caller's idempotency key on to the API or, if the API has none, look for \
                         the earlier result before writing"
                .into()
        }
    }
}

/// The sentences of some offers, or nothing.
fn offered(offers: &[Offer], OutsideWrite { host, write, .. }: &OutsideWrite) -> String {
    Offer::sentences(offers, host, write, true).unwrap_or_default()
}

fn lost(entry: &Entry, &Loss { write: missing, doubt, .. }: &Loss<'_>) -> Account {
    let Exchange { id, call, .. } = &entry.exchange;
    let problem = format!(
        "{id} received a success response for {call}, but {} did not carry out {}",
        missing.host,
        missing.write.request()
    );
    let remedies = vec!["Report success only after the API has confirmed the write.".into()];
    let guess = doubt.map(|doubt| (doubt, missing.clone().into()));
    Account { rule: DONE_ONCE, problem, remedies, guess }
}

fn stale(entries: &[&Entry], overwrite: &Overwrite<'_>, is_deferred: bool) -> Broken {
    let updates = [overwrite.last, overwrite.replaced];
    let [older, newer] = updates.map(|(call, _)| entries[call].exchange.id);
    let [late, replaced] = updates.map(|(_, update)| update.write.request());
    let remedy = if is_deferred {
        "A lease does not stop its former holder. Send the lease's epoch with the write, and let the destination \
         refuse an older one"
    } else {
        "Send the version that the caller has seen in `If-Match`, or the same idempotency key in every attempt"
    };
    let [last, other] = updates.map(|(_, update)| update);
    let offer = offered(&Offer::against_overwrite([&other.write, &last.write]), last);
    let problem = format!(
        "the call {older} had ended before {newer} began, but its write to {} landed last: {late} replaced \
         {replaced}",
        last.host
    );
    broken(NO_STALE_OVERWRITE, with_remedies(&problem, &[&format!("{remedy}."), &offer]))
}

/// Many adapters pass the API's error on as an ordinary result, so a success must resemble the fault-free one.
fn has_succeeded(entry: &Entry, outcome: &Outcome) -> bool {
    entry.is_acknowledged
        && outcome.content.as_ref().is_some_and(|usual| resembles(&entry.exchange.content, usual))
}

fn resembles(content: &Value, usual: &Value) -> bool {
    match (content, usual) {
        // The events of a call do not tell these two forms of an empty result apart.
        (Value::Object(fields), Value::String(usual)) => fields.is_empty() && usual.is_empty(),
        (Value::Object(fields), Value::Object(usual)) => {
            let is_status = |name: &&String| {
                words::of_name(name).iter().any(|word| words::is_among(word, "status code"))
            };
            fields.keys().eq(usual.keys())
                && fields.keys().filter(is_status).all(|name| fields[name] == usual[name])
        }
        (Value::String(text), Value::String(usual)) => {
            words::tokens(text).take(OPENING_WORDS).eq(words::tokens(usual).take(OPENING_WORDS))
        }
        (Value::Array(items), Value::Array(usual)) => {
            items.len() == usual.len()
                && items.iter().zip(usual).all(|(item, usual)| resembles(item, usual))
        }
        _ => content == usual,
    }
}

impl Judge for OutsideCheck {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.log.add(record);
        let Some(write) = write_of(record).filter(|write| self.is_counted(write)) else {
            return Ok(());
        };
        let is_reuse = matches!(write.write.fate, Fate::KeyReused(_));
        self.writes.push(write);
        if is_reuse { self.check_key() } else { Ok(()) }
    }

    fn wants_inspection(&self) -> bool {
        true
    }

    /// Only waits for writes that follow their response.
    fn inspection(&mut self) -> Option<(String, LocalFuture<'static, Result<(), String>>)> {
        let wait = async {
            sleep(SETTLE).await;
            Ok(())
        };
        Some((DONE_ONCE.into(), Box::pin(wait)))
    }

    fn has_open_job(&self, world: &World) -> Option<bool> {
        if !self.waits_for_jobs || !self.survey.has_deferred_writes() {
            return None;
        }
        let (entries, mut calls) = self.marked_calls(&self.log.entries, world)?;
        // `work-finishes` decides whether an unusual response has promised the work.
        for (entry, call) in entries.iter().zip(&mut calls) {
            call.has_succeeded = entry.is_acknowledged;
        }
        Some(Comparison::new(&self.history(), &calls).has_open_job())
    }

    fn review_all(&mut self, world: &World) -> Vec<Broken> {
        let Some((entries, calls)) = self.marked_calls(&self.log.entries, world) else {
            return Vec::new();
        };
        let writers = entries
            .iter()
            .zip(&calls)
            .filter(|(_, call)| call.usually_succeeds && call.expected().next().is_some());
        let compared = writers.map(|(entry, _)| entry.exchange.call.tool.clone()).collect();
        let history = self.history();
        let comparison = Comparison::new(&history, &calls);
        let overwrites =
            if self.survey.has_overwrites() { comparison.ordered_overwrites() } else { Vec::new() };
        let courses = Courses { check: self, world };
        let repetitions = comparison.repetitions(&courses).into_iter();
        let repetitions =
            repetitions.map(|(call, violation)| self.repeated(entries[call], &violation));
        let losses = comparison.losses(&courses).into_iter();
        let accounts = repetitions.chain(losses.map(|loss| lost(entries[loss.call], &loss)));
        let mut violations = Vec::new();
        let mut doubts = Vec::new();
        for Account { rule, problem, remedies, guess } in accounts {
            if let Some((doubt, write)) = guess {
                doubts.push(Complaint {
                    rule: rule.into(),
                    explanation: problem,
                    remedies: Vec::new(),
                    guess: Some((doubt, Inspected::Write(write))),
                });
            } else {
                let remedies: Vec<_> = remedies.iter().map(String::as_str).collect();
                violations.push(broken(rule, with_remedies(&problem, &remedies)));
            }
        }
        if let Some(overwrite) = overwrites.iter().find(|overwrite| overwrite.is_stale) {
            violations.push(stale(&entries, overwrite, calls[overwrite.last.0].is_deferred));
        }
        self.doubts = doubts;
        self.compared = compared;
        self.has_ordered_updates = !overwrites.is_empty();
        violations
    }

    fn take_doubts(&mut self) -> Vec<Complaint> {
        std::mem::take(&mut self.doubts)
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let effects = self.survey.writers().map(|tool| {
            (
                Subscription::event(DONE_ONCE, format!("effect of {tool}")),
                self.compared.contains(tool),
            )
        });
        let is_retried =
            |entry: &Entry| entry.attempts > 1 && self.compared.contains(&entry.exchange.call.tool);
        let retries = (
            Subscription::event(SAFE_TO_RETRY, "retried call"),
            self.log.entries.iter().any(is_retried),
        );
        let keyed = self
            .writes
            .iter()
            .filter(|one| one.write.has_landed() && one.write.key.is_some())
            .count();
        let keys = self
            .survey
            .has_keys()
            .then(|| (Subscription::event(ONE_INTENT_PER_KEY, "second key"), keyed > 1));
        let updates =
            (Subscription::event(NO_STALE_OVERWRITE, "second update"), self.has_ordered_updates);
        effects
            .chain([retries])
            .chain(keys)
            .chain(self.survey.has_overwrites().then_some(updates))
            .collect()
    }

    fn absence(&self) -> Absence {
        if self.shares_rules { Absence::IsReported } else { Absence::FailsIfTotal }
    }

    fn demands(&self) -> Vec<Demand> {
        let all = [
            (
                !self.shares_rules,
                DONE_ONCE,
                "Outside APIs carry out each successful call's writes as often as without faults.",
            ),
            (
                !self.shares_rules,
                SAFE_TO_RETRY,
                "A retry does not repeat the effect of a tool that promises no idempotency.",
            ),
            (
                self.survey.has_keys(),
                ONE_INTENT_PER_KEY,
                "Two calls never send the same idempotency key.",
            ),
            (
                self.survey.has_overwrites(),
                NO_STALE_OVERWRITE,
                "The write of a call never replaces that of a later call.",
            ),
        ];
        let own = all.into_iter().filter(|(applies, ..)| *applies);
        own.map(|(_, name, meaning)| Demand { name: name.into(), meaning: meaning.into() })
            .collect()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        [DONE_ONCE, SAFE_TO_RETRY, ONE_INTENT_PER_KEY, NO_STALE_OVERWRITE].contains(&rule)
    }
}
