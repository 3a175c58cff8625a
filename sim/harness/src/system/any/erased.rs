//! The form of a [`System`] that needs no type parameter.

use std::time::Duration;

use serde::Deserialize as _;
use serde_json::Value;

use crate::database::Database;
use crate::interface::Interface;
use crate::plan::{Misfit, as_data, misfit};
use crate::random::Seed;
use crate::row::Row;
use crate::rule::{KnownFailure, Rules};
use crate::situation::Situation;
use crate::stand_in::StandIn;
use crate::stand_in::rules::{Declaration, of_stand_ins};
use crate::system::{Environment, Safeguard, System, probe};
use crate::world::World;

/// The dyn-compatible form of [`System`].
pub(super) trait Erased: Send + Sync {
    fn name(&self) -> String;
    fn draw(&self, seed: Seed) -> Result<Value, String>;
    fn simplest(&self) -> Result<Value, String>;
    fn variants(&self) -> Result<Vec<Value>, String>;
    fn tests(&self) -> Result<Vec<Value>, String>;
    fn admit(&self, work: &Value) -> Result<(), Misfit>;
    fn build(&self, world: &mut World, work: &Value) -> Result<Rules, Misfit>;
    fn enum_variants(&self, work: &Value, pointer: &str) -> &'static [&'static str];
    fn tell(&self, work: &Value) -> Option<String>;
    fn fixed(&self) -> Vec<String>;
    fn stand_ins(&self) -> Vec<StandIn>;
    fn databases(&self, work: &Value) -> Vec<Database>;
    fn destinations(&self) -> Vec<String>;
    fn has_core_faults(&self) -> bool;
    fn looks_ahead(&self) -> Option<bool>;
    fn known_failures(&self) -> Vec<KnownFailure>;
    fn situations(&self) -> Vec<Situation>;
    fn environment(&self) -> Environment;
    fn acceptance(&self) -> Vec<Row>;
    fn settles_within(&self) -> Duration;
    fn has_settle_timeout(&self) -> bool;
    fn allows_late_recovery(&self) -> bool;
    fn has_agents(&self) -> bool;
    fn has_background_jobs(&self, work: &Value) -> bool;
    fn detects_background_jobs(&self) -> bool;
    fn interface(&self) -> Interface;
    fn renew(&self, work: &mut Value);
    fn about(&self) -> Option<String>;
    fn rules(&self, work: &Value) -> Result<Rules, Misfit>;
    fn safeguards(&self) -> Vec<Safeguard>;
}

impl<S: System> Erased for S {
    fn name(&self) -> String {
        System::name(self)
    }

    fn draw(&self, seed: Seed) -> Result<Value, String> {
        as_data(&System::draw(self, seed))
    }

    fn simplest(&self) -> Result<Value, String> {
        as_data(&System::simplest(self))
    }

    fn variants(&self) -> Result<Vec<Value>, String> {
        System::variants(self).iter().map(as_data).collect()
    }

    fn tests(&self) -> Result<Vec<Value>, String> {
        System::independent_workloads(self).iter().map(as_data).collect()
    }

    fn admit(&self, work: &Value) -> Result<(), Misfit> {
        Ok(System::admit(self, &misfit::read(work)?)?)
    }

    fn build(&self, world: &mut World, work: &Value) -> Result<Rules, Misfit> {
        let work = misfit::read(work)?;
        System::admit(self, &work)?;
        System::build(self, world, &work);
        for stand_in in System::stand_ins(self) {
            stand_in.add_to(world);
        }
        Ok(all_rules(self, &work))
    }

    fn enum_variants(&self, work: &Value, pointer: &str) -> &'static [&'static str] {
        probe::variants::<S::Work>(work, pointer)
    }

    fn tell(&self, work: &Value) -> Option<String> {
        System::tell(self, &S::Work::deserialize(work).ok()?)
    }

    fn fixed(&self) -> Vec<String> {
        System::fixed(self).iter().map(|field| (*field).to_owned()).collect()
    }

    fn stand_ins(&self) -> Vec<StandIn> {
        System::stand_ins(self)
    }

    fn databases(&self, work: &Value) -> Vec<Database> {
        S::Work::deserialize(work).map_or_default(|work| System::databases(self, &work))
    }

    fn destinations(&self) -> Vec<String> {
        System::destinations(self)
    }

    fn has_core_faults(&self) -> bool {
        System::has_core_faults(self)
    }

    fn looks_ahead(&self) -> Option<bool> {
        System::looks_ahead(self)
    }

    fn known_failures(&self) -> Vec<KnownFailure> {
        System::known_failures(self)
    }

    fn situations(&self) -> Vec<Situation> {
        System::situations(self)
    }

    fn environment(&self) -> Environment {
        System::environment(self)
    }

    fn acceptance(&self) -> Vec<Row> {
        System::acceptance(self)
    }

    fn settles_within(&self) -> Duration {
        System::settles_within(self)
    }

    fn has_settle_timeout(&self) -> bool {
        System::has_settle_timeout(self)
    }

    fn allows_late_recovery(&self) -> bool {
        System::allows_late_recovery(self)
    }

    fn has_agents(&self) -> bool {
        System::has_agents(self)
    }

    fn has_background_jobs(&self, work: &Value) -> bool {
        S::Work::deserialize(work).is_ok_and(|work| System::has_background_jobs(self, &work))
    }

    fn detects_background_jobs(&self) -> bool {
        System::detects_background_jobs(self)
    }

    fn interface(&self) -> Interface {
        System::is_from_file(self).into()
    }

    fn about(&self) -> Option<String> {
        System::about(self)
    }

    fn rules(&self, work: &Value) -> Result<Rules, Misfit> {
        let work = misfit::read(work)?;
        Ok(all_rules(self, &work))
    }

    fn safeguards(&self) -> Vec<Safeguard> {
        System::safeguards(self)
    }

    fn renew(&self, data: &mut Value) {
        if let Ok(mut work) = S::Work::deserialize(&*data) {
            System::renew(self, &mut work);
            if let Ok(renewed) = as_data(&work) {
                *data = renewed;
            }
        }
    }
}

/// A system's own rules, and those of its stand-ins.
fn all_rules<S: System>(system: &S, work: &S::Work) -> Rules {
    let own = System::rules(system, work);
    let defaults = of_stand_ins(&System::stand_ins(system));
    if defaults.is_empty() { own } else { own.with(Rules::custom(Declaration(defaults))) }
}
