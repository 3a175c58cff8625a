//! The check of an adapter: stand-ins must receive the writes that the same calls send without faults.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover::rule::{Absence, Broken, Demand, Judge};
use holdover::stand_in::{DefaultRule, Fate};
use holdover::time::sleep;
use holdover::world::{Record, World};
use serde_json::Value;

use super::history::{Entry, History};
use super::outside_reference::{Outcome, OutsideReferences};
use super::overwrite::Overwrite;
use crate::call::Call;
use crate::effects::{DONE_ONCE, SAFE_TO_RETRY};
use crate::link::Exchange;
use crate::placeholder::CallId;
use crate::session::LocalFuture;
use crate::snapshot::SETTLE;
use crate::survey::Survey;
use crate::survey::traffic::OutsideWrite;
use crate::tool::Tool;
use crate::{advice, words};

const NO_STALE_OVERWRITE: &str = DefaultRule::NoStaleOverwrite.name();
const ONE_INTENT_PER_KEY: &str = DefaultRule::OneIntentPerKey.name();

/// The number of leading words in which two responses of the same kind agree.
const OPENING_WORDS: usize = 2;

pub(crate) struct OutsideCheck {
    survey: Arc<Survey>,
    references: Arc<OutsideReferences>,
    planned: Vec<Vec<Call>>,
    /// Whether another judge declares `done-once` and `safe-to-retry`.
    shares_rules: bool,
    history: History,
    landed: Vec<OutsideWrite>,
    /// The tools whose writes were compared.
    compared: BTreeSet<String>,
    /// Whether two calls have set the same field, one after the other.
    has_ordered_updates: bool,
}

/// A call of this run, and its outcome without faults.
type Pair<'a> = (&'a Entry, &'a Outcome);

fn broken(rule: &str, explanation: String) -> Broken {
    Broken { rule: rule.into(), host: None, explanation, subject: Box::default() }
}

impl OutsideCheck {
    pub(crate) fn new(
        survey: Arc<Survey>,
        references: Arc<OutsideReferences>,
        planned: &[Vec<Call>],
        shares_rules: bool,
    ) -> Self {
        let (history, landed, compared) = Default::default();
        Self {
            survey,
            references,
            planned: planned.into(),
            shares_rules,
            history,
            landed,
            compared,
            has_ordered_updates: false,
        }
    }

    fn counted<'a>(&'a self, outcome: &'a Outcome) -> impl Iterator<Item = &'a OutsideWrite> {
        outcome.writes.iter().filter(|one| {
            one.write.has_landed() && !self.survey.incidental.contains(&one.operation)
        })
    }

    /// A retry that differs only in a timestamp is the same intent, so the calls must differ.
    fn check_key(&self, later: &OutsideWrite) -> Result<(), Broken> {
        let is_first = |one: &&OutsideWrite| {
            one.operation.api == later.operation.api
                && later.write.fate == Fate::KeyReused(one.write.serial)
        };
        let Some(first) =
            self.landed.iter().find(is_first).filter(|first| first.calls != later.calls)
        else {
            return Ok(());
        };
        let (api, key) = (&later.operation.api, later.write.key.as_deref().unwrap_or_default());
        let (first, later) = (first.write.request(), later.write.request());
        Err(broken(
            ONE_INTENT_PER_KEY,
            format!(
                "{api} received the idempotency key {key:?} for two calls: {first}, and then {later}. Derive the key \
             from an argument that identifies the call; request ids and times repeat"
            ),
        ))
    }

    fn find_repeat(&self, pairs: &[Pair<'_>]) -> Option<Broken> {
        let expected: Vec<_> =
            pairs.iter().flat_map(|(_, outcome)| self.counted(outcome)).cloned().collect();
        expected.iter().filter(|one| one.write.is_effect()).find_map(|effect| {
            // A call that fails in the reference's order may have succeeded in this run's.
            let is_uncertain = |(entry, outcome): &Pair<'_>| {
                outcome.content.is_none()
                    && effect
                        .calls
                        .is_subset(&CallId::mentioned_in(&entry.exchange.call.to_string()))
            };
            let [(wanted, undone), (count, undone_here)] =
                [&expected, &self.landed].map(|all| tally(all, effect));
            if count <= wanted + undone_here.saturating_sub(undone)
                || pairs.iter().any(is_uncertain)
            {
                return None;
            }
            let causes = pairs
                .iter()
                .filter(|(_, outcome)| outcome.writes.iter().any(|one| one.is_like(effect)));
            let (entry, _) = causes.max_by_key(|(entry, _)| entry.attempts)?;
            let last = self.landed.iter().rfind(|one| one.is_like(effect))?;
            Some(self.repeated(entry, last, count, wanted))
        })
    }

    fn repeated(
        &self,
        entry: &Entry,
        effect: &OutsideWrite,
        count: usize,
        wanted: usize,
    ) -> Broken {
        let (Exchange { id, call, .. }, listing) = (&entry.exchange, &self.references.listing);
        let (rule, verdict, others) = match listing.tool(&call.tool).and_then(Tool::retry_promise) {
            _ if entry.attempts == 1 => {
                (DONE_ONCE, ", although the agent did not retry".into(), String::new())
            }
            Some(promise) => (DONE_ONCE, format!(", although the tool {promise}"), String::new()),
            None => (
                SAFE_TO_RETRY,
                format!(": {} is unsafe to retry", call.tool),
                advice::also_unsafe(&self.survey, listing, &call.tool),
            ),
        };
        let OutsideWrite { operation, write, .. } = effect;
        let remedy = match (&write.key, &write.ignored_key) {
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
        };
        broken(
            rule,
            format!(
                "{id} requested {call}, which took effect more than once{verdict}. {} carried out {} {count} times \
             instead of {wanted}. {remedy}. {others}If the real API refuses such a repeat, or it is harmless, give \
             the stand-in a route for `{}` with `effect = false`.",
                operation.api,
                write.request(),
                operation.request
            ),
        )
    }

    fn find_loss(&self, pairs: &[Pair<'_>]) -> Option<Broken> {
        let expected = || pairs.iter().flat_map(|(_, outcome)| self.counted(outcome));
        // Otherwise a call may have met another state, and rightly have written less.
        let has_same_course = pairs.iter().all(|pair| {
            has_succeeded(pair) && pair.0.exchange.id.agent == pairs[0].0.exchange.id.agent
        });
        let has_fewer = has_same_course && self.landed.len() < expected().count();
        pairs.iter().filter(|pair| has_succeeded(pair)).find_map(|(entry, outcome)| {
            let Exchange { id, call, .. } = &entry.exchange;
            let has_no_trace = self.landed.iter().all(|one| !one.calls.contains(id));
            let missing = self.counted(outcome).find(|write| {
                let is_same = |one: &&OutsideWrite| one.is_like(write);
                has_no_trace && write.calls.contains(id)
                    || has_fewer && self.landed.iter().filter(is_same).count() < expected().filter(is_same).count()
            })?;
            Some(broken(DONE_ONCE, format!(
                "{id} received a success response for {call}, but {} did not carry out {}. Report success only \
                 after the API has confirmed the write",
                missing.operation.api, missing.write.request()
            )))
        })
    }
}

/// The number of effects like `effect`, and the number of those that another write took back.
fn tally(all: &[OutsideWrite], effect: &OutsideWrite) -> (usize, usize) {
    let is_undone = |number: &String| {
        let mut reversals = all.iter().map(|one| &one.write).filter(|write| write.reverses);
        reversals.any(|write| {
            write.parameters.values().chain([&write.path]).any(|text| text.contains(number))
        })
    };
    let alike = || all.iter().filter(|one| one.write.is_effect() && one.is_like(effect));
    let numbers = alike().filter_map(|one| Some(one.write.issued?.to_string()));
    (alike().count(), numbers.filter(is_undone).count())
}

/// Many adapters pass the API's error on as an ordinary result, so a success must resemble the fault-free one.
fn has_succeeded((entry, outcome): &Pair<'_>) -> bool {
    entry.is_acknowledged
        && outcome.content.as_ref().is_some_and(|usual| resembles(&entry.exchange.content, usual))
}

fn resembles(content: &Value, usual: &Value) -> bool {
    match (content, usual) {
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
        self.history.add(record);
        match OutsideWrite::of(record)
            .filter(|one| !self.survey.incidental.contains(&one.operation))
        {
            Some(one) if one.write.has_landed() => self.landed.push(one),
            Some(refused) => self.check_key(&refused)?,
            None => {}
        }
        Ok(())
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

    fn review(&mut self, world: &World) -> Result<(), Broken> {
        let with_step =
            |entry| Some((entry, self.history.step_of(entry, &self.planned, &self.survey)?));
        let (entries, steps): (Vec<_>, _) =
            self.history.entries.iter().filter_map(with_step).unzip();
        let Some(outcomes) = self.references.outcomes(steps, &world.pulse()) else { return Ok(()) };
        let pairs: Vec<_> = entries.into_iter().zip(&*outcomes).collect();
        let writers = pairs.iter().filter(|(_, outcome)| {
            outcome.content.is_some() && self.counted(outcome).next().is_some()
        });
        self.compared = writers.map(|(entry, _)| entry.exchange.call.tool.clone()).collect();
        let mut overwrites = Overwrite::all(&self.landed, &pairs);
        let has_overwriter = self.survey.overwriter().is_some();
        overwrites.retain(|one| has_overwriter && one.has_order());
        self.has_ordered_updates = !overwrites.is_empty();
        let stale = overwrites.iter().find(|one| one.is_stale());
        let stale = stale.map(|one| broken(NO_STALE_OVERWRITE, one.explanation()));
        self.find_repeat(&pairs).or_else(|| self.find_loss(&pairs)).or(stale).map_or(Ok(()), Err)
    }

    fn heard(&self) -> Vec<(String, bool)> {
        let effects = self
            .survey
            .writers()
            .map(|tool| (format!("{DONE_ONCE}: effect of {tool}"), self.compared.contains(tool)));
        let is_retried =
            |entry: &Entry| entry.attempts > 1 && self.compared.contains(&entry.exchange.call.tool);
        let retries =
            (format!("{SAFE_TO_RETRY}: retried call"), self.history.entries.iter().any(is_retried));
        let keyed = self.landed.iter().filter(|one| one.write.key.is_some()).count();
        let keys =
            self.survey.has_keys.then(|| (format!("{ONE_INTENT_PER_KEY}: second key"), keyed > 1));
        let updates = (format!("{NO_STALE_OVERWRITE}: second update"), self.has_ordered_updates);
        effects
            .chain([retries])
            .chain(keys)
            .chain(self.survey.overwriter().map(|_| updates))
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
                self.survey.has_keys,
                ONE_INTENT_PER_KEY,
                "Two calls never send the same idempotency key.",
            ),
            (
                self.survey.overwriter().is_some(),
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
