//! The reference system's implementation of [`System`].

use std::sync::Arc;

use holdover_engine::random::Seed;
use holdover_engine::world::World;
use holdover_harness::plan::{PlanError, SavedPlan};
use holdover_harness::row::Row;
use holdover_harness::rule::{Invariants, Rules};
use holdover_harness::run::Run;
use holdover_harness::situation::Situation;
use holdover_harness::system::{AnySystem, Environment, Safeguard, System};
use holdover_model::design::Design;
use holdover_model::design::change::Change;
use holdover_model::design::setting::SettingId;
use proptest::strategy::Strategy;

use crate::stack::{self, Carrier, WORKERS};
use crate::work::{self, Plan, Profile, Work, describe};
use crate::{accept, situation};

/// The reference system under a design.
#[derive(Clone, Debug)]
pub struct Reference {
    /// The design.
    pub design: Design,
    /// Parameters of workload generation.
    pub profile: Profile,
    /// The transport between agents, workers and the destination; `None` for the built-in frames.
    pub carrier: Option<Arc<dyn Carrier>>,
}

impl Reference {
    /// Creates the system for `design`.
    pub fn new(design: Design) -> Self {
        Self { design, profile: Profile::default(), carrier: None }
    }

    /// Replaces the transport between some hosts.
    #[must_use]
    pub fn carried_by(self, carrier: impl Carrier + 'static) -> Self {
        Self { carrier: Some(Arc::new(carrier)), ..self }
    }

    /// Creates the system for a saved plan, with the design stored in it.
    ///
    /// # Errors
    ///
    /// Fails if the plan belongs to another system.
    pub fn of(saved: &SavedPlan) -> Result<AnySystem, PlanError> {
        let plan = saved
            .plan
            .of::<Work>()
            .map_err(|problem| PlanError::Work { system: saved.system.clone(), problem })?;
        Ok(Self::new(plan.work.design).into())
    }
}

impl System for Reference {
    type Work = Work;

    fn name(&self) -> String {
        let name = &self.design.name;
        self.carrier.as_ref().map_or(name.clone(), |carrier| format!("{name}-{}", carrier.name()))
    }

    fn work(&self) -> impl Strategy<Value = Work> {
        work::any_for(self.design.clone())
    }

    fn draw(&self, seed: Seed) -> Work {
        self.profile.draw(seed, &self.design)
    }

    fn build(&self, world: &mut World, work: &Work) {
        stack::install(world, work, self.carrier.clone());
    }

    fn rules(&self, work: &Work) -> Rules {
        let invariants = Invariants::claiming(work.design.guarantee).with_complete_receipts();
        let of_carrier = self.carrier.as_ref().map(|carrier| carrier.rules(&work.design));
        Rules::none()
            .with(invariants.with_requests(work.tasks.len()))
            .with(of_carrier.unwrap_or_else(Rules::none))
    }

    fn situations(&self) -> Vec<Situation> {
        situation::catalogue()
    }

    fn environment(&self) -> Environment {
        let environment = Environment::default().one_may_be_gone(WORKERS);
        // Restoring the ledger or the destination would lose acknowledged facts, and a co-located authority is also the
        // destination.
        if self.design.fence.asked().is_co_located() {
            environment
        } else {
            environment.may_be_restored("authority")
        }
    }

    fn acceptance(&self) -> Vec<Row> {
        accept::rows(&self.design)
    }

    fn safeguards(&self) -> Vec<Safeguard> {
        let mut changes = self.design.differences(&Design::default());
        changes.retain(|change| SettingId::safeguards().any(|id| id == change.setting));
        changes.sort_by_key(|change| self.design.cost(change.setting));
        let with = |changes: &[Change]| {
            let names: Vec<_> = changes.iter().map(|change| format!("`{change}`")).collect();
            let design = self.design.with_all(changes.iter().copied());
            Safeguard::new(names.join(" and "), Self { design, ..self.clone() })
        };
        // Single changes, cheapest first, then pairs.
        let pairs = changes.iter().enumerate().flat_map(|(index, first)| {
            changes[index + 1..].iter().map(|second| vec![*first, *second])
        });
        let each = changes.iter().map(|change| vec![*change]);
        each.chain(pairs).map(|changes| with(&changes)).collect()
    }

    fn about(&self) -> Option<String> {
        Some(format!("## Design\n\n```toml\n{}```\n", self.design.to_toml_in_full()))
    }

    fn admit(&self, work: &Work) -> Result<(), String> {
        work.validate()
    }

    fn fixed(&self) -> &[&str] {
        &["design", "timing"]
    }

    fn renew(&self, work: &mut Work) {
        work.design = self.design.clone();
    }

    fn tell(&self, work: &Work) -> Option<String> {
        Some(describe(work))
    }
}

/// Runs a plan under its own design.
///
/// # Errors
///
/// Fails if the workload is [invalid](Work::validate) or the plan names an unknown host.
pub fn run(plan: &Plan) -> Result<Run, PlanError> {
    run_with(plan, |_| ())
}

/// Like [`run`], but calls `prepare` on the world first.
///
/// # Errors
///
/// See [`run`].
pub fn run_with(plan: &Plan, prepare: impl FnOnce(&mut World)) -> Result<Run, PlanError> {
    let system = AnySystem::from(Reference::new(plan.work.design.clone()));
    holdover_harness::run::run_with(&system, &plan.any(), prepare)
}
