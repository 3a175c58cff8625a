//! Conflicts: sets of settings of which a repair must change at least one.

use crate::check::Counterexample;
use crate::design::Design;
use crate::design::change::{Change, SettingValue};
use crate::design::setting::{SettingId, SettingSet};
use crate::invariant::Violation;
use crate::repair::candidate::Domain;
use crate::trial::Objection;

/// The maximum number of separate replays used to show that settings are irrelevant.
const REPLAYS_MAX: usize = 60;

/// A refutation of every design that agrees with `design` on certain settings and claims.
#[derive(Clone, Debug)]
pub(super) struct Conflict {
    design: Design,
    /// The settings and claims on which the violation depends.
    because: SettingSet,
    pub(super) violation: Violation,
}

impl Conflict {
    /// Generalizes a counterexample.
    ///
    /// A setting is dropped if the schedule still fails for each of its values, in every
    /// combination with the settings dropped before it.
    pub(super) fn new(design: &Design, counterexample: &Counterexample, domain: &Domain) -> Self {
        let refutation = &counterexample.refutation;
        let violation = counterexample.violation.clone();
        let every = || SettingId::all().collect::<SettingSet>();
        let mut because = refutation.depends_on(design).unwrap_or_else(every);
        let values = |setting: SettingId| domain.values(setting);
        // Keep a setting if changing it alone can avoid the violation.
        let matters = |setting: SettingId| {
            let others = values(setting).iter().filter(|to| **to != design.value(setting));
            others.clone().any(|to| {
                refutation.depends_on(&design.with(Change { setting, to: *to })).is_none()
            })
        };
        let irrelevant: Vec<_> =
            because.iter().filter(|id| values(*id).len() > 1 && !matters(*id)).collect();
        // Free each setting within one replay if possible, and otherwise replay each of its values.
        let (mut free, mut variants) = (Vec::new(), vec![design.clone()]);
        let replay = |variants: &[Design], free: &[(SettingId, &[SettingValue])]| {
            variants.iter().try_fold(SettingSet::default(), |because, design| {
                Some(because.or(refutation.depends_on_with_free(design, free)?))
            })
        };
        let mut dropped = SettingSet::default();
        for setting in irrelevant {
            free.push((setting, values(setting)));
            if let Some(wider) = replay(&variants, &free) {
                (because, dropped) = (wider, dropped.with(setting));
                continue;
            }
            free.pop();
            if variants.len() * values(setting).len() > REPLAYS_MAX {
                continue;
            }
            let with = |to: &SettingValue| {
                let change = Change { setting, to: *to };
                variants.iter().map(move |design| design.with(change)).collect::<Vec<_>>()
            };
            let more: Vec<_> = values(setting).iter().flat_map(with).collect();
            if let Some(wider) = replay(&more, &free) {
                (because, dropped, variants) = (wider, dropped.with(setting), more);
            }
        }
        because = dropped.iter().fold(because, SettingSet::without);
        Self { design: design.clone(), because, violation }
    }

    /// A heuristic conflict from a failed simulation. It refutes no other design.
    pub(super) fn suggested(design: &Design, objection: &Objection) -> Self {
        let Objection { because, violation, .. } = objection.clone();
        Self { design: design.clone(), because, violation }
    }

    pub(super) fn refutes(&self, design: &Design) -> bool {
        !design.differing(&self.design).meets(self.because)
    }

    /// The settings of which a repair must change at least one.
    pub(super) fn because(&self) -> SettingSet {
        self.because
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::{Bounds, Judgement, Options, check, small_portfolio};

    fn judged(design: &Design, bounds: &Bounds) -> Judgement {
        let options = Options { threads: 1, ..Options::default() };
        check(design, std::slice::from_ref(bounds), options).verdict
    }

    /// A search must find a violation when the dropped settings change, singly or all together.
    #[test]
    fn dropped_settings_do_not_affect_the_violation() {
        let is_exhaustive = std::env::var_os("HOLDOVER_TABLES").is_some();
        for name in [
            "adapter-check",
            "highest-seen",
            "bearer-approval",
            "etcd-restored-snapshot",
            "version-only",
        ] {
            let design = Design::named(name).unwrap();
            let domain = Domain::of_every_value(&design);
            let options = || Options { threads: 1, ..Options::default() };
            let mut broken = small_portfolio(&design).into_iter().filter_map(|bounds| {
                let verdict = check(&design, std::slice::from_ref(&bounds), options());
                Some((bounds, verdict.counterexample?))
            });
            let (bounds, counterexample) = broken.next().unwrap();
            let conflict = Conflict::new(&design, &counterexample, &domain);
            assert!(conflict.refutes(&design), "{name}");
            let dropped: Vec<_> = SettingId::all()
                .filter(|id| domain.values(*id).len() > 1 && !conflict.because().contains(*id))
                .collect();
            assert!(dropped.len() > 5, "{name}: {dropped:?}");
            let mut all_at_once = design.clone();
            for setting in dropped {
                // Test only the last value, or each with `HOLDOVER_TABLES=1`.
                let values = domain.values(setting);
                let skipped = if is_exhaustive { 0 } else { values.len() - 1 };
                for to in &values[skipped..] {
                    let changed = design.with(Change { setting, to: *to });
                    assert!(conflict.refutes(&changed), "{name} with {setting} = {to}");
                    let verdict = judged(&changed, &bounds);
                    assert_eq!(verdict, Judgement::Violated, "{name} with {setting} = {to}");
                }
                let to = *domain.values(setting).last().unwrap();
                all_at_once = all_at_once.with(Change { setting, to });
            }
            assert!(conflict.refutes(&all_at_once), "{name}");
            assert_eq!(judged(&all_at_once, &bounds), Judgement::Violated, "{name}, all at once");
        }
    }

    #[test]
    fn a_conflict_contains_the_faulty_setting() {
        let design = Design::named("fence-without-drain").unwrap();
        let bounds = &small_portfolio(&design)[0];
        let verdict = check(
            &design,
            std::slice::from_ref(bounds),
            Options { threads: 1, ..Options::default() },
        );
        let domain = Domain::new(&design);
        let conflict = Conflict::new(&design, &verdict.counterexample.unwrap(), &domain);
        let drain = SettingId::named("fence.in-flight-writes").unwrap();
        assert!(conflict.because().contains(drain));
        let [drained] = design.alternatives(drain)[..] else { panic!("expected one alternative") };
        assert!(!conflict.refutes(&design.with(drained)));
    }
}
