//! The client that makes a [`Survey`]. It tries each tool between two reads of the state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::point::point;
use holdover::time::sleep;
use serde_json::{Map, Value, json};

use super::findings::{Survey, Usage};
use super::guess::{Guesser, Offer, Overlay, apply};
use crate::agent::Agent;
use crate::answers::OwnAnswer;
use crate::call::Call;
use crate::discovery::{Install, Listing, Solo};
use crate::link::{Exchange, Link, plain};
use crate::options::{EffectSource, Settings};
use crate::placeholder::CallId;
use crate::response::{Response, describes_failure};
use crate::session::RequestError;
use crate::snapshot::{EFFECTS, RESOURCE, RESOURCE_LIST, SETTLE, Snapshot};
use crate::tool::{Role, Tool};
use crate::words::{self, is_among};

/// An effect may follow its response, and a clock in a response needs time to move.
const PAUSE: Duration = Duration::from_millis(1500);

/// The number of guesses for one tool, and of those that may succeed without a visible effect.
const GUESSES_MAX: usize = 24;
const IDLE_GUESSES_MAX: usize = 12;

const RUN_TIME_MAX: Duration = Duration::from_secs(7200);

/// A read that has failed this often and never shown a change is given up.
const FAILURES_MAX: usize = 6;

/// A reader that has repeated its result this often is taken to be stable.
const CONFIRMATIONS: usize = 2;

const RESOURCES_MAX: usize = 20;
const LINKED_READS_MAX: usize = 3;

/// The readers of these describe the server's process, whose history faults change.
const DIAGNOSTICS: &str = "health metric stat statistic uptime ping info env version";

/// The failpoint at which the servers restart.
const RESTART: &str = "restart";

/// Surveys the tools. Each of `samples` lists generated calls to one tool, the simplest first.
/// The outer error is a failure of the run, and the inner one a mistake in the options.
pub(crate) fn explore(
    options: &Arc<Settings>,
    listing: &Listing,
    samples: BTreeMap<String, Vec<Call>>,
    selected: Vec<Call>,
    install: Install,
) -> Result<Result<Survey, String>, String> {
    let (shared, listing, servers) =
        (Arc::clone(options), listing.clone(), options.servers.clone());
    let client = move || {
        let explorer = Explorer {
            agent: listing.agent(&shared, 0),
            options: Arc::clone(&shared),
            listing: listing.clone(),
            samples: samples.clone(),
            survey: Survey { directory: shared.survey.directory.clone(), ..Survey::default() },
            answers: OwnAnswer::new([].iter(), BTreeSet::new(), shared.exempt_fields.clone(), None),
            readers: Vec::new(),
            unstable: BTreeSet::new(),
            confirmations: BTreeMap::new(),
            failures: BTreeMap::new(),
            offers: Vec::new(),
            unused: Vec::new(),
            existing: Vec::new(),
            calls: 0,
        };
        explorer.run(selected.clone())
    };
    let mut run = Solo::new(options, install);
    run.within = RUN_TIME_MAX;
    run.has_late_fault = options.survey.checks_state && !options.survey.starts_per_connection;
    run.prepare = Box::new(|world| {
        for host in servers {
            let trigger =
                Trigger::Point { host: Listing::CLIENT.into(), name: RESTART.into(), nth: 1 };
            let fault = Fault::Terminate { host, grace_us: 2_000_000, restart_after_us: 1_000 };
            world.plan(PlannedFault { trigger, fault }).expect("the hosts exist");
        }
    });
    run.run(client)
}

struct Explorer {
    agent: Agent,
    options: Arc<Settings>,
    listing: Listing,
    samples: BTreeMap<String, Vec<Call>>,
    survey: Survey,
    answers: OwnAnswer,
    /// The tools and resource templates that may show the state, each with its simplest call.
    readers: Vec<(Tool, Call)>,
    /// The readers whose results change without any write.
    unstable: BTreeSet<String>,
    /// How often each reader has repeated a changed result.
    confirmations: BTreeMap<String, usize>,
    /// How often each global read has failed although there was some state.
    failures: BTreeMap<String, usize>,
    offers: Vec<Offer>,
    /// The sources of links whose records are as they were created.
    unused: Vec<Exchange>,
    /// The ids of records that exist before any call.
    existing: Vec<Offer>,
    calls: usize,
}

/// A read that showed a change.
struct Change {
    planned: Call,
    sent: Call,
    after: Snapshot,
    /// Whether its links refer to the call that made the change.
    is_own: bool,
    /// Whether it needs a value from the response.
    needs_response: bool,
}

impl Explorer {
    async fn run(mut self, mut selected: Vec<Call>) -> Result<Survey, String> {
        self.find_readers().await;
        for call in self.options.survey.script.setup.clone() {
            self.perform(&call)
                .await
                .map_err(|why| format!("the setup call {call} fails: {why}"))?;
            self.survey.setup.push(call);
        }
        self.read_initial_state().await;
        let is_generated =
            self.options.survey.script.calls.is_empty() && self.options.calls.is_none();
        if is_generated {
            // A tool without arguments is more likely to read than one with them.
            selected.sort_by_key(|call| (self.role(&call.tool), call.arguments.0.is_empty()));
        }
        // A tool may need the record of one that comes after it.
        for round in 0..2 {
            let known = self.survey.usages.len();
            for call in &selected {
                let is_untried = |(role, _): &(Role, String)| is_generated && *role < Role::Deleter;
                if round == 0 || self.survey.refusals.get(&call.tool).is_some_and(is_untried) {
                    self.try_tool(call, is_generated).await;
                    if !self.survey.changes_state(&call.tool) && !self.survey.only_reads(&call.tool)
                    {
                        self.repair_connection().await;
                    }
                }
            }
            if self.survey.usages.len() == known {
                break;
            }
        }
        self.keep_useful_reads();
        self.test_persistence().await;
        self.keep_useful_reads();
        (self.survey.exemptions, self.survey.has_echo) = self.answers.into_calibration();
        Ok(self.survey)
    }

    fn role(&self, tool: &str) -> Role {
        self.listing.tool(tool).map_or(Role::Unknown, Tool::role)
    }

    fn guesser<'a>(&'a self, tool: &'a Tool, simplest: &'a Call) -> Guesser<'a> {
        let fixed = self.options.arguments_of(tool.name(), tool.schema());
        Guesser { tool, simplest, fixed, directory: self.survey.directory.as_deref() }
    }

    async fn find_readers(&mut self) {
        let given = self.options.survey.script.reads.iter().cloned();
        let (global, linked): (Vec<_>, Vec<_>) =
            given.partition(|read| Link::all_in(read).is_empty());
        self.survey.global_reads = global;
        for read in linked {
            let tool = Link::all_in(&read).remove(0).tool;
            self.survey.linked_reads.entry(tool).or_default().push(read);
        }
        self.survey.global_reads.extend(self.effects_read());
        if self.options.effects.is_some() || !self.options.survey.script.reads.is_empty() {
            return;
        }
        for tool in &*self.listing.tools {
            let simplest = self.samples.get(tool.name()).and_then(|calls| calls.first());
            if let (Role::Reader | Role::Unknown, Some(simplest)) = (tool.role(), simplest) {
                self.readers.push((tool.clone(), simplest.clone()));
            }
        }
        let Ok(listed) = self.agent.request_once("resources/list", json!({})).await else { return };
        let templates = self.agent.request_once("resources/templates/list", json!({})).await;
        let templates = templates.unwrap_or_default();
        let uris = |list: &Value, field: &str| -> Vec<String> {
            let items = list.as_array().into_iter().flatten().take(RESOURCES_MAX);
            items.filter_map(|item| Some(format!("{RESOURCE}{}", item[field].as_str()?))).collect()
        };
        let list = listed["resources"].is_array().then(|| RESOURCE_LIST.to_owned());
        let resources = uris(&listed["resources"], "uri").into_iter();
        for name in
            resources.chain(uris(&templates["resourceTemplates"], "uriTemplate")).chain(list)
        {
            let variables =
                name.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
            let arguments: Map<_, _> = variables.map(|name| (name.to_owned(), "".into())).collect();
            let tool = Tool(json!({ "name": name, "annotations": { "readOnlyHint": true } }));
            self.readers.push((tool, Call::new(&name, arguments.into())));
        }
    }

    fn effects_read(&self) -> Option<Call> {
        Some(match self.options.effects.as_ref()? {
            EffectSource::Function(_) => Call::new(EFFECTS, json!({})),
            EffectSource::Tool(tool) => self.agent.with_fixed_arguments(Call::new(tool, json!({}))),
        })
    }

    /// The reads that take their arguments from `offers`, or without offers, need none.
    fn guess_reads(&self, role: Role, offers: &[Offer]) -> Vec<Call> {
        let is_diagnostic = |tool: &Tool| {
            offers.is_empty()
                && words::of_name(tool.name()).iter().any(|word| is_among(word, DIAGNOSTICS))
        };
        let readers = self.readers.iter().filter(|(tool, _)| {
            tool.role() == role
                && !self.unstable.contains(tool.name())
                && !self.survey.changes_state(tool.name())
                && !is_diagnostic(tool)
        });
        readers.filter_map(|(tool, simplest)| self.guesser(tool, simplest).read(offers)).collect()
    }

    /// Collects the global reads, the ids of existing records and a directory that the server names.
    async fn read_initial_state(&mut self) {
        self.survey.global_reads.extend(self.guess_reads(Role::Reader, &[]));
        for read in self.survey.global_reads.clone() {
            let snapshot = Snapshot::read(&mut self.agent, &read).await;
            if self.listing.tool(&read.tool).is_some() {
                self.existing.extend(Offer::of_listing(&read.tool, &snapshot.content));
            }
            if ["allowed", "director"].iter().all(|word| read.tool.to_lowercase().contains(word)) {
                let mut paths = snapshot.text.split(['\n', '"', ' ']);
                let path = paths.find(|word| word.starts_with('/'));
                self.survey.directory = path.map(str::to_owned).or(self.survey.directory.take());
            }
        }
    }

    /// Records the first guess that changes the state, or else the first that succeeds.
    async fn try_tool(&mut self, simplest: &Call, is_generated: bool) {
        let (name, mut role) = (simplest.tool.clone(), self.role(&simplest.tool));
        let is_reading = self.survey.usages.iter().any(|usage| usage.shown_by.contains(&name));
        if !is_generated && self.listing.tool(&name).and_then(Tool::read_only_hint) != Some(true) {
            role = if role == Role::Reader && !is_reading { Role::Unknown } else { role };
        } else if is_reading {
            role = Role::Reader;
        }
        let is_known_reader =
            is_reading || self.listing.tool(&name).and_then(Tool::read_only_hint) == Some(true);
        let guesses = match self.listing.tool(&name).filter(|_| is_generated) {
            Some(tool) => {
                self.guesser(tool, simplest).calls(&[&self.offers[..], &self.existing].concat())
            }
            None => vec![Overlay::new()],
        };
        let (mut best, mut refusal, mut successes) = (None, None, 0);
        for (index, overlay) in guesses.into_iter().take(GUESSES_MAX).enumerate() {
            let call = apply(&overlay, simplest);
            let is_linked = !Link::all_in(&call).is_empty();
            if is_known_reader {
                match self.perform_with_sources(&call).await {
                    Ok(mut all) => {
                        best = all.pop().map(|exchange| (overlay, call, exchange, Vec::new()));
                    }
                    Err(RequestError::Refused(_, why)) => {
                        refusal = refusal.or(Some(why));
                        continue;
                    }
                    Err(RequestError::Unanswered(why)) => refusal = Some(why),
                }
                break;
            }
            // Most guesses are refused, which shows without any read.
            if is_linked
                && (index > 0 || role == Role::Reader)
                && let Err(RequestError::Refused(_, why)) = self.perform_with_sources(&call).await
            {
                refusal = refusal.or(Some(why));
                continue;
            }
            // A deletion shows in the reads of its record.
            let is_new = successes < 2 && !(is_linked && role == Role::Deleter);
            let new_readers = (is_new || !self.survey.shows_state()).then_some(Role::Reader);
            let mut result = self.observe(&call, role, new_readers).await;
            if let Ok((exchange, changes)) = &mut result {
                self.confirm(&call, role, exchange, changes).await;
            }
            let is_idle = result.as_ref().is_ok_and(|(_, changes)| changes.is_empty());
            if is_idle && role != Role::Reader && successes < 2 && self.needs_unknown_readers() {
                result = self.observe(&call, role, Some(Role::Unknown)).await.or(result);
            }
            match result {
                Ok((exchange, changes)) => {
                    let is_final = !changes.is_empty() || role == Role::Reader;
                    if is_final || best.is_none() {
                        best = Some((overlay, call, exchange, changes));
                    }
                    successes += 1;
                    let limit =
                        if role == Role::Deleter { IDLE_GUESSES_MAX } else { IDLE_GUESSES_MAX / 2 };
                    if is_final || successes == limit {
                        break;
                    }
                }
                Err(RequestError::Refused(_, why)) => refusal = refusal.or(Some(why)),
                // Each further attempt would cost a timeout and a new connection.
                Err(RequestError::Unanswered(why)) => {
                    refusal = Some(why);
                    break;
                }
            }
        }
        let Some((overlay, call, exchange, changes)) = best else {
            self.survey.refusals.insert(name, (role, refusal.unwrap_or_default()));
            return;
        };
        self.survey.refusals.remove(&name);
        let mut usage = Usage {
            call,
            role,
            overlay: is_generated.then_some(overlay),
            variations: Vec::new(),
            shown_by: changes.iter().map(|change| change.sent.tool.clone()).collect(),
            shows_own_string: changes.iter().any(|change| {
                !change.needs_response
                    && CallId::mentioned_in(&change.after.text).contains(&exchange.id)
            }),
            accumulates: self.accumulates(&exchange, &changes).await,
        };
        if !matches!(role, Role::Reader | Role::Deleter) {
            self.offers.extend(Offer::of_exchange(&exchange));
        }
        self.adopt_reads(&name, changes);
        self.vary(&mut usage).await;
        self.survey.usages.push(usage);
    }

    /// Drops the changes that a timer or an expiry may have caused, unless another call repeats them.
    async fn confirm(
        &mut self,
        planned: &Call,
        role: Role,
        exchange: &Exchange,
        changes: &mut Vec<Change>,
    ) {
        let is_related = |change: &Change| {
            change.planned != change.sent
                || CallId::mentioned_in(&change.after.text).contains(&exchange.id)
        };
        // A call with constant arguments may have nothing left to change.
        let is_doubtful =
            role == Role::Reader || *planned != exchange.call && !changes.iter().any(is_related);
        if is_doubtful && !changes.is_empty() {
            let readers = changes.iter().filter_map(|change| self.listing.tool(&change.sent.tool));
            let unknown = readers.map(Tool::role).find(|role| *role == Role::Unknown);
            if let Ok((_, again)) = self.observe(planned, role, unknown).await {
                changes.retain(|change| again.iter().any(|other| other.planned == change.planned));
            }
        }
    }

    /// Whether the tools that are known to read are too few to rely on.
    fn needs_unknown_readers(&self) -> bool {
        let mut readers = self.survey.usages.iter().flat_map(|usage| &usage.shown_by);
        !self.survey.shows_state()
            || readers.any(|name| {
                self.listing.tool(name).is_some_and(|tool| tool.role() == Role::Unknown)
            })
    }

    /// Reconnects if a call that has worked before no longer does. Subscriptions may use up a pool.
    async fn repair_connection(&mut self) {
        let Some(usage) = self
            .survey
            .usages
            .first()
            .filter(|usage| usage.call.clone().filled(CallId::FIRST) != usage.call)
        else {
            return;
        };
        if self.perform_with_sources(&usage.call.clone()).await.is_err() {
            self.agent.disconnect().await;
        }
    }

    /// Tries other generated arguments, which also shows more responses to `own-answer`.
    async fn vary(&mut self, usage: &mut Usage) {
        let Some(overlay) = &usage.overlay else { return };
        for sample in self.samples.get(&usage.call.tool).cloned().into_iter().flatten().skip(1) {
            let call = apply(overlay, &sample);
            if call != usage.call && !usage.variations.contains(&call) {
                match self.perform_with_sources(&call).await {
                    Ok(_) => usage.variations.push(call),
                    Err(RequestError::Refused(..)) => {}
                    Err(RequestError::Unanswered(_)) => return,
                }
            }
        }
    }

    /// Keeps the global reads, and the few linked ones that show most.
    fn adopt_reads(&mut self, tool: &str, changes: Vec<Change>) {
        let (mut own, others): (Vec<_>, Vec<_>) =
            changes.into_iter().partition(|change| change.is_own);
        for Change { planned, .. } in others {
            if Link::all_in(&planned).is_empty() && !self.survey.global_reads.contains(&planned) {
                self.survey.global_reads.push(planned);
            }
        }
        // File times and the like change in more ways than the contents do.
        let has_clock = |text: &str| {
            text.as_bytes()
                .windows(3)
                .filter(|at| at[1] == b':' && at[0].is_ascii_digit() && at[2].is_ascii_digit())
                .count()
                > 1
        };
        let rank = |change: &Change| {
            let text = &change.after.text;
            (change.after.has_failed, !CallId::is_any_in(text) && has_clock(text))
        };
        let best = own.iter().map(rank).min();
        own.retain(|change| Some(rank(change)) == best);
        own.sort_by_key(|change| !CallId::is_any_in(&change.after.text));
        let reads = self.survey.linked_reads.entry(tool.into()).or_default();
        for Change { planned, .. } in own.into_iter().take(LINKED_READS_MAX) {
            if !reads.contains(&planned) {
                reads.push(planned);
            }
        }
    }

    fn prepare(&mut self, planned: &Call) -> Result<Exchange, RequestError> {
        self.calls += 1;
        let id = CallId { agent: 1, number: self.calls };
        let call = self.agent.prepare(id, planned.clone());
        let resolved =
            self.survey.exchanges.resolve_for(1, &call, self.agent.schema_of(&call.tool));
        let unresolved =
            || RequestError::Refused(0, format!("no earlier call has a value for {planned}"));
        Ok(Exchange { id, call: resolved.ok_or_else(unresolved)?.0, content: Value::Null })
    }

    async fn send(&mut self, exchange: Exchange) -> Result<Exchange, RequestError> {
        let response = self.agent.call_once(&exchange.call).await?;
        let content = response.content();
        if describes_failure(&content) {
            return Err(RequestError::Refused(0, plain(&content)));
        }
        self.answers.calibrate(exchange.id, &exchange.call, response);
        let exchange = Exchange { content, ..exchange };
        self.survey.exchanges.0.push(exchange.clone());
        Ok(exchange)
    }

    async fn perform(&mut self, planned: &Call) -> Result<Exchange, RequestError> {
        let exchange = self.prepare(planned)?;
        self.send(exchange).await
    }

    /// Makes the calls that a call's links need. Records that no successful call has used are reused.
    async fn perform_sources(&mut self, planned: &Call) -> Result<Vec<Exchange>, RequestError> {
        let unused: Vec<_> = self.unused.iter().map(|exchange| exchange.call.clone()).collect();
        let mut missing = Vec::new();
        self.survey.push_with_sources(&mut missing, &unused, planned);
        for call in &missing[..missing.len() - 1] {
            let exchange = self.perform(call).await?;
            self.unused.push(exchange);
        }
        let needed = self.survey.with_sources(planned);
        let is_needed = |one: &&Exchange| {
            needed[..needed.len() - 1].iter().any(|call| call.tool == one.call.tool)
        };
        Ok(self.unused.iter().filter(is_needed).cloned().collect())
    }

    async fn perform_with_sources(
        &mut self,
        planned: &Call,
    ) -> Result<Vec<Exchange>, RequestError> {
        let mut exchanges = self.perform_sources(planned).await?;
        exchanges.push(self.perform(planned).await?);
        if self.role(&planned.tool) != Role::Reader {
            self.unused.clear();
        }
        Ok(exchanges)
    }

    fn resolve_read(&self, read: &Call, source: &Exchange) -> Option<Call> {
        crate::link::resolve(read, self.agent.schema_of(&read.tool), |link| {
            source.value_at(&link.path)
        })
    }

    /// The known reads that may show the effects of these calls, as planned and as they are sent.
    fn known_reads(&self, exchanges: &[Exchange]) -> Vec<(Call, Call)> {
        let may_work = |read: &&Call| {
            self.failures.get(&read.tool).is_none_or(|count| *count < FAILURES_MAX)
                || self.survey.usages.iter().any(|usage| usage.shown_by.contains(&read.tool))
        };
        let global = self
            .survey
            .global_reads
            .iter()
            .filter(may_work)
            .map(|read| (read.clone(), read.clone()));
        let linked = exchanges.iter().flat_map(|source| {
            let reads = self.survey.reads_after(&source.call.tool).iter();
            reads.filter_map(|read| Some((read.clone(), self.resolve_read(read, source)?)))
        });
        global.chain(linked).filter(|(read, _)| !self.unstable.contains(&read.tool)).collect()
    }

    /// Makes a call with records of its own, and returns the reads that it changed. Besides the
    /// known reads, it tries the tools with the role `new_readers`.
    async fn observe(
        &mut self,
        planned: &Call,
        role: Role,
        new_readers: Option<Role>,
    ) -> Result<(Exchange, Vec<Change>), RequestError> {
        let tries_unknown = new_readers == Some(Role::Unknown);
        let reader_role = new_readers.unwrap_or(Role::Reader);
        if tries_unknown
            && !self
                .readers
                .iter()
                .any(|(tool, _)| tool.role() == reader_role && tool.name() != planned.tool)
        {
            return Err(RequestError::Refused(0, "no other tool may be a reader".into()));
        }
        let sources = self.perform_sources(planned).await?;
        if !sources.is_empty() {
            sleep(PAUSE).await;
        }
        let exchange = self.prepare(planned)?;
        let own_reads = |explorer: &Self, exchange: &Exchange| {
            let offers = Offer::of_exchange(exchange);
            let is_writer = new_readers.is_some() && role != Role::Reader && !offers.is_empty();
            let mut reads =
                if is_writer { explorer.guess_reads(reader_role, &offers) } else { Vec::new() };
            reads.extend_from_slice(explorer.survey.reads_after(&planned.tool));
            let resolved = |read: Call| Some((explorer.resolve_read(&read, exchange)?, read));
            reads
                .into_iter()
                .filter_map(resolved)
                .map(|(sent, read)| (read, sent, true))
                .collect::<Vec<_>>()
        };
        let mut reads = own_reads(self, &exchange);
        let unknown = if tries_unknown { self.guess_reads(reader_role, &[]) } else { Vec::new() };
        let others = self
            .known_reads(&sources)
            .into_iter()
            .chain(unknown.into_iter().map(|read| (read.clone(), read)));
        reads.extend(others.map(|(planned, sent)| (planned, sent, false)));
        reads.retain(|(read, ..)| {
            role == Role::Reader || read.tool != planned.tool || !tries_unknown
        });
        let mut before = Vec::new();
        for (_, sent, _) in &reads {
            before.push(Some(Snapshot::read(&mut self.agent, sent).await));
        }
        let exchange = self.send(exchange).await?;
        if role != Role::Reader {
            self.unused.clear();
        }
        sleep(PAUSE).await;
        // A read of a generated id has no result before the call.
        for read in own_reads(self, &exchange) {
            if read.0.tool != planned.tool && reads.iter().all(|known| known.1 != read.1) {
                reads.push(read);
                before.push(None);
            }
        }
        let mut changes = Vec::new();
        for ((planned, sent, is_own), before) in reads.into_iter().zip(before) {
            let after = Snapshot::read(&mut self.agent, &sent).await;
            if Some(&sent) == self.effects_read().as_ref() {
                self.survey.has_irregular_effects |=
                    !is_one_effect(&exchange.call, before.as_ref(), &after);
            }
            if after.has_failed && Link::all_in(&planned).is_empty() {
                *self.failures.entry(sent.tool.clone()).or_default() +=
                    usize::from(self.survey.shows_state());
            }
            let is_change = match &before {
                // A reader of another type of record refuses the new one.
                _ if after.has_failed
                    && (role != Role::Deleter
                        || before.as_ref().is_none_or(|one| one.has_failed)) =>
                {
                    false
                }
                Some(before) => self.has_changed(&sent, before, &after).await,
                None => {
                    let is_named_in =
                        |text: &str| CallId::mentioned_in(text).contains(&exchange.id);
                    // `open_ticket(id)` may only fetch the record of its source.
                    let is_new = sources.is_empty() || is_named_in(&exchange.call.to_string());
                    (role == Role::Creator && is_new || is_named_in(&after.text))
                        && self.has_changed(&sent, &Snapshot::failed(""), &after).await
                }
            };
            if is_change {
                changes.push(Change {
                    planned,
                    sent,
                    after,
                    is_own,
                    needs_response: before.is_none(),
                });
            }
        }
        Ok((exchange, changes))
    }

    /// Compares two results of a read, apart from the tokens that a third one changes again.
    async fn has_changed(&mut self, read: &Call, before: &Snapshot, after: &Snapshot) -> bool {
        if before.text == after.text {
            return false;
        }
        if self.confirmations.get(&read.tool) >= Some(&CONFIRMATIONS) {
            return true;
        }
        sleep(PAUSE).await;
        let again = Snapshot::read(&mut self.agent, read).await;
        if after.text == again.text {
            *self.confirmations.entry(read.tool.clone()).or_default() += 1;
        }
        if words::are_permuted(&after.text, &again.text) {
            return after.text == again.text || !words::are_permuted(&before.text, &after.text);
        }
        let [old, new, newer] =
            [before, after, &again].map(|one| words::tokens(&one.text).collect::<Vec<_>>());
        let mentions = |snapshot: &Snapshot| CallId::mentioned_in(&snapshot.text);
        if new.len() != newer.len() || mentions(after) != mentions(&again) {
            self.unstable.insert(read.tool.clone());
            return false;
        }
        !mentions(after).is_empty()
            && (old.len() != new.len()
                || (0..new.len()).any(|at| new[at] == newer[at] && old[at] != new[at]))
    }

    /// Whether sending the same call again changes the state again.
    async fn accumulates(&mut self, exchange: &Exchange, changes: &[Change]) -> bool {
        if changes.is_empty() || self.send(exchange.clone()).await.is_err() {
            return false;
        }
        sleep(PAUSE).await;
        for Change { sent, after, .. } in changes {
            let later = Snapshot::read(&mut self.agent, sent).await;
            if self.has_changed(sent, after, &later).await {
                return true;
            }
        }
        false
    }

    /// Finds the readers whose state belongs to a connection, or to one life of the server.
    async fn test_persistence(&mut self) {
        let mut usages = self.survey.usages.clone();
        usages.retain(|usage| !usage.shown_by.is_empty());
        usages.sort_by_key(|usage| usage.role != Role::Deleter);
        let mut exchanges = Vec::new();
        for usage in usages {
            exchanges.extend(self.perform_with_sources(&usage.call).await.unwrap_or_default());
        }
        if exchanges.is_empty() || !self.options.survey.checks_state {
            return;
        }
        sleep(SETTLE).await;
        let mut expected = Vec::new();
        for (_, read) in self.known_reads(&exchanges) {
            expected.push((Snapshot::read(&mut self.agent, &read).await, read));
        }
        self.agent.disconnect().await;
        self.agent = self.listing.agent(&self.options, self.options.servers.len() - 1);
        sleep(SETTLE).await;
        self.survey.per_connection = self.readers_without(&expected).await;
        if !self.options.survey.starts_per_connection {
            self.agent.disconnect().await;
            point(RESTART).await;
            sleep(SETTLE).await;
            self.survey.lost_on_restart = self.readers_without(&expected).await;
        }
    }

    /// The readers that no longer return the expected results.
    async fn readers_without(&mut self, expected: &[(Snapshot, Call)]) -> BTreeSet<String> {
        let mut readers = BTreeSet::new();
        for (before, read) in expected {
            let after = Snapshot::read(&mut self.agent, read).await;
            let [old, new] = [before, &after].map(|one| CallId::mentioned_in(&one.text));
            if old != new || old.is_empty() && !words::are_permuted(&before.text, &after.text) {
                readers.insert(read.tool.clone());
            }
        }
        readers
    }

    /// Drops the readers that showed no change, cannot be compared, or have turned out to be writers.
    fn keep_useful_reads(&mut self) {
        let survey = &mut self.survey;
        let given: Vec<_> =
            self.options.survey.script.reads.iter().map(|read| &read.tool).collect();
        let is_reader =
            |name: &str| self.listing.tool(name).is_some_and(|tool| tool.role() == Role::Reader);
        let shown = survey.usages.iter().flat_map(|usage| &usage.shown_by);
        let is_useful = |reader: &&String| {
            !self.unstable.contains(*reader)
                && !survey.per_connection.contains(*reader)
                && (given.contains(reader) || is_reader(reader) || !survey.changes_state(reader))
        };
        let useful: BTreeSet<_> = shown.filter(is_useful).cloned().collect();
        for reads in survey.linked_reads.values_mut().chain([&mut survey.global_reads]) {
            reads.retain(|read| useful.contains(&read.tool));
        }
        let all = survey.linked_reads.values().flatten().chain(&survey.global_reads);
        let kept: BTreeSet<_> = all.map(|read| read.tool.clone()).collect();
        for usage in &mut survey.usages {
            usage.shown_by.retain(|reader| kept.contains(reader));
        }
        survey.lost_on_restart.retain(|reader| kept.contains(reader));
    }
}

/// Whether a call has at most added entries to a list, and has no list of its own to add several.
fn is_one_effect(call: &Call, before: Option<&Snapshot>, after: &Snapshot) -> bool {
    let list = |snapshot: &Snapshot| {
        Response { structured: Value::Null, text: plain(&snapshot.content) }.list()
    };
    // The list of effects reports a refusal itself.
    if after.has_failed {
        return true;
    }
    let Some((before, after)) = before.and_then(list).zip(list(after)) else { return false };
    before.iter().all(|effect| after.contains(effect))
        && (before.len() == after.len() || !call.arguments.0.values().any(Value::is_array))
}
