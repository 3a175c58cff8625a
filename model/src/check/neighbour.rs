//! Step equivalence of two similar designs, which lets them share a search.
//!
//! Every step that [read](crate::design::asked) a differing setting is repeated under the other
//! design. If all results are equal, no search within this bound can distinguish the designs. If
//! that holds for every value of a setting, the search did not exercise it.

use crate::check::cache::SpaceCache;
use crate::check::component::Step;
use crate::check::system::System;
use crate::design::Design;
use crate::design::setting::SettingSet;

/// The settings that `neighbour` reads in the cached steps. Returns `None` if a step differs, or if
/// the neighbour makes stronger claims.
pub(crate) fn asked_by(cache: &SpaceCache<'_>, neighbour: &Design) -> Option<SettingSet> {
    let space = cache.space;
    let system = System::new(neighbour, space.system.bounds());
    let differing = neighbour.differing(space.system.design());
    let is_comparable = space.system.design().guarantee.includes(neighbour.guarantee)
        && system.actors() == space.system.actors()
        && system.shares_keys == space.system.shares_keys
        && !differing.meets(cache.asked_by_livelock_search);
    if !is_comparable {
        return None;
    }
    let mut steps = cache.steps_that_asked(differing);
    steps.try_fold(
        cache.asked.or(cache.asked_by_livelock_search).or(system.asked()),
        |asked, local| {
            let (slot, component, tick, input) = local;
            let (component, input) = (space.components.value(component), space.input(input));
            let [ours, theirs] = [&space.system, &system].map(|system| {
                let Step { component, sends, events, asked, .. } =
                    system.step(slot, &component, tick, &input);
                ((component, sends, events), asked)
            });
            (ours.0 == theirs.0).then_some(asked.or(theirs.1))
        },
    )
}

/// The `settings` for which another value would have changed a step.
pub(crate) fn exercised(cache: &SpaceCache<'_>, settings: SettingSet) -> SettingSet {
    let design = cache.space.system.design();
    let is_exercised = |setting: &_| {
        let mut others = design.alternatives(*setting).into_iter();
        others.any(|change| asked_by(cache, &design.with(change)).is_none())
    };
    settings.iter().filter(is_exercised).collect()
}

#[cfg(test)]
mod tests {
    use crate::check::{Bounds, Budget, Options, Reductions, check};
    use crate::design::Design;
    use crate::design::setting::SettingId;

    /// Each thread caches only some of the steps.
    #[test]
    fn threads_do_not_change_what_was_exercised() {
        let bounds = Bounds { attempts_max: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
        let [one, two] = [1, 2].map(|threads| {
            // Without reductions, the search is large enough to use both threads.
            let reductions = Reductions::none();
            let checks_settling = false;
            let options = Options { threads, reductions, checks_settling, ..Options::default() };
            check(&Design::default(), std::slice::from_ref(&bounds), options)
        });
        assert_eq!(one.not_exercised(), two.not_exercised());
        // The setting is read when claims are compared, but no value changes the result.
        let mismatch = SettingId::named("identity.on-mismatch").unwrap();
        assert!(one.bounds[0].asked.contains(mismatch));
        assert!(one.not_exercised().contains(mismatch));
        assert!(!one.not_exercised().contains(SettingId::named("fence.check").unwrap()));
    }
}
