//! The rule `as-designed`, which ties a model check to the code.
//!
//! A run conforms to a design if the design's roles can emit each of its receipts, each successor's
//! fence is installed when the design says, and the run keeps the design's guarantees. Receipts may
//! be missing. A sweep also compares the settings by [experiment](crate::design).

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

use holdover_events::event::{Event, EventKind};
use holdover_events::invariant::Subject;
use holdover_events::lease::Epoch;
use holdover_events::resource::ResourceId;
use holdover_model::design::Design;
use holdover_model::validate::{Role, Validation};

use super::{
    AS_DESIGNED, Absence, Broken, Circumstances, Claim, Demand, DesignSource, Invariants, Judge,
    Rules, Subscription,
};
use crate::evidence::EVIDENCE_IS_WHOLE;
use crate::world::Record;

/// The rule `as-designed`: the system behaves as this design says.
///
/// A sweep first stages takeovers, restarts, lost responses and repeated requests. It fails if these contradict a
/// setting, and lists the settings that they cannot tell. The receipts of each run, if any, must fit the design too.
///
/// A [builder](crate::system::SystemBuilder::conforms_to) adds it with one call. An implementor of
/// [`System`](crate::system::System) loads it once, and returns a clone among its rules. A sweep
/// fails if neither an experiment nor a receipt has checked the rule.
///
/// ```no_run
/// use holdover_harness::rule::{Conformance, Rules};
///
/// let conformance = Conformance::load("design.toml")?;
/// let rules = Rules::none().with(conformance.clone());
/// # Ok::<(), std::io::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct Conformance {
    design: Arc<Design>,
    validation: Validation,
    /// `None` for a design that expects to break its guarantees.
    guarantees: Option<Invariants>,
    /// The highest installed epoch of each resource, if the design installs it in a step of its own.
    fences: Option<BTreeMap<ResourceId, Epoch>>,
    /// The first takeover that no fence preceded.
    unfenced: Option<Record>,
}

impl Conformance {
    /// Creates the rule for a design.
    pub fn to(design: &Design) -> Self {
        let fence = design.fence.asked();
        Self {
            design: Arc::new(design.clone()),
            validation: Validation::of_log(design),
            guarantees: design.expect.is_empty().then(|| Invariants::claiming(design.guarantee)),
            fences: (fence.is_pushed() && !fence.is_co_located()).then(BTreeMap::new),
            unfenced: None,
        }
    }

    /// Creates the rule for a design file. Under `cargo test`, a relative path starts at the package.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable, empty or not a design. The message names the file.
    pub fn load(file: impl AsRef<Path>) -> io::Result<Self> {
        let file = file.as_ref();
        let name = std::path::absolute(file).unwrap_or_else(|_| file.into()).display().to_string();
        let mut text = String::new();
        File::open(file)
            .and_then(|open| open.take(Design::FILE_BYTES_MAX as u64 + 1).read_to_string(&mut text))
            .map_err(|error| {
                io::Error::new(error.kind(), format!("cannot read the design {name}: {error}"))
            })?;
        let invalid = |problem| io::Error::new(io::ErrorKind::InvalidData, problem);
        if text.parse::<toml::Table>().is_ok_and(|table| table.is_empty()) {
            return Err(invalid(format!(
                "{name}: the design is empty; expected at least one setting"
            )));
        }
        let design = Design::from_toml(&name, &text).map_err(|error| invalid(error.to_string()))?;
        Ok(Self::to(&design))
    }

    /// Orders takeovers and fences. The validation of a log cannot, because they are on two hosts.
    fn follow_fence(&mut self, record: &Record, event: &Event) {
        let Some(fences) = &mut self.fences else { return };
        match event {
            Event::FenceAdvanced { resource, epoch, .. } => {
                let highest = fences.entry(resource.clone()).or_default();
                *highest = (*epoch).max(*highest);
            }
            Event::TakeoverComplete { resource, holder }
                if fences.get(resource) < Some(&holder.epoch) =>
            {
                self.unfenced.get_or_insert_with(|| record.clone());
            }
            _ => {}
        }
    }

    fn logs_fences(&self) -> bool {
        self.fences.as_ref().is_some_and(|fences| !fences.is_empty())
    }
}

/// A violation at a receipt.
fn deviation(event: &Event, explanation: String) -> Broken {
    let subject = Subject {
        resource: event.resource().cloned(),
        operations: event.operation_id().cloned().into_iter().collect(),
        intents: event.intent_hash().into_iter().collect(),
    };
    Broken { subject: Box::new(subject), ..Broken::new(AS_DESIGNED, explanation) }
}

/// Restates an invariant's violation as one of this rule.
fn broken_guarantee(mut broken: Broken) -> Broken {
    if broken.rule == EVIDENCE_IS_WHOLE {
        return broken;
    }
    let guarantee = format!("the design guarantees {}, but ", broken.rule);
    broken.explanation.consequence.insert_str(0, &guarantee);
    Broken { rule: AS_DESIGNED.into(), ..broken }
}

impl Judge for Conformance {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        let Some(event) = record.event.known() else { return Ok(()) };
        self.follow_fence(record, event);
        let kept = self.guarantees.iter_mut().try_for_each(|all| all.sees(record));
        kept.map_err(broken_guarantee)?;
        self.validation
            .takes(&record.host, event)
            .map_err(|wrong| deviation(event, wrong.to_string()))
    }

    fn ends(&mut self) -> Result<(), Broken> {
        self.guarantees.iter_mut().try_for_each(Judge::ends).map_err(broken_guarantee)
    }

    fn awaits_receipt(&self) -> bool {
        self.guarantees.as_ref().is_some_and(Judge::awaits_receipt)
    }

    fn check_absences(&self, circumstances: &Circumstances<'_>) -> Result<(), Broken> {
        if let Some(record) = &self.unfenced
            && let Some(event) = record.event.known()
            && self.logs_fences()
            && !circumstances.may_have_lost(EventKind::FenceAdvanced, record.sequence)
        {
            let explanation = format!(
                "{} emitted \"{event}\" before the fence had reached that epoch, but the design has \
                 `fence.advance = \"before-ready\"`",
                record.host
            );
            return Err(deviation(event, explanation));
        }
        let kept = self.guarantees.iter().try_for_each(|all| all.check_absences(circumstances));
        kept.map_err(broken_guarantee)
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let unheard = self.validation.unheard();
        // A system without any fence would otherwise conform to a design that rests on one.
        let has_fence =
            self.fences.is_none() || self.logs_fences() || unheard.contains(&Role::Authority);
        let needed = if self.fences.is_some() {
            "receipts (with fence-advanced for leases)"
        } else {
            "receipts"
        };
        let is_checked = has_fence && unheard.len() < Role::ALL.len();
        let mut heard = vec![(Subscription::event(AS_DESIGNED, needed), is_checked)];
        for role in Role::ALL {
            heard.push((
                Subscription::part(AS_DESIGNED, format!("the {role}")),
                !unheard.contains(role),
            ));
        }
        if self.validation.unjudged() > 0 {
            heard.push((Subscription::part(AS_DESIGNED, "attempts without attempt_id"), false));
        }
        let mut missing: Vec<_> = self.validation.missing().collect();
        missing.extend(self.guarantees.iter().flat_map(Invariants::missing).map(|(_, kind)| kind));
        if self.unfenced.is_some() && has_fence {
            missing.push(EventKind::FenceAdvanced);
        }
        heard.extend(
            missing
                .into_iter()
                .map(|kind| (Subscription::missing_receipt(AS_DESIGNED, kind), false)),
        );
        heard
    }

    fn claims(&self) -> Vec<(&'static str, Claim)> {
        let included = self.guarantees.iter().flat_map(Judge::claims).map(|(_, claim)| claim);
        vec![(AS_DESIGNED, Claim::including(included))]
    }

    fn design(&self) -> Option<DesignSource> {
        Some(DesignSource::Loaded(Arc::clone(&self.design)))
    }

    fn absence(&self) -> Absence {
        Absence::Fails
    }

    fn demands(&self) -> Vec<Demand> {
        let meaning = "The design can produce each receipt, and the run keeps its guarantees.";
        vec![Demand { name: AS_DESIGNED.into(), meaning: meaning.into() }]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        [AS_DESIGNED, EVIDENCE_IS_WHOLE].contains(&rule)
    }
}

impl From<Conformance> for Rules {
    fn from(conformance: Conformance) -> Self {
        Self::custom(conformance)
    }
}
