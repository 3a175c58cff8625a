//! Every two values of a setting behave differently.
//!
//! Values are distinguished by their numbers of reachable states. Those with equal counts in one
//! bound are compared in the next.

use std::collections::BTreeMap;

use holdover_model::check::{Bounds, Budget, Consents, Options, Reductions, check};
use holdover_model::design::vocabulary::Setting;
use holdover_model::design::{Design, SECTIONS};

use crate::sample;

use Budget::{
    AuthorityCrashes, DestinationCrashes, Expiries, Forgettings, Idles, InventedEpochs,
    Misconfigurations, Recreations, Renewals, Restores, Retries, Revocations, Takeovers,
    WorkerCrashes,
};

/// The other settings needed to exercise a setting, such as colliding ids for `on-mismatch`.
fn prerequisites(section: &str, setting: &str) -> &'static str {
    match (section, setting) {
        ("identity", "on-mismatch") => "[identity]\nallocated-by = \"run-and-millisecond\"\n",
        ("recovery", "conflict-after-unknown") => {
            "[recovery]\non-timeout = \"retry-blindly\"\n[destination]\ndedupe = \"none\"\n"
        }
        ("destination", "dedupe") => "[recovery]\non-timeout = \"retry-blindly\"\n",
        ("approval", "use") => "[approval]\nbound-to = \"nothing\"\n",
        ("request", "numbers" | "replies") => {
            "[identity]\nanswers-matched-by = \"request-number\"\n"
        }
        ("request", "key") => "[identity]\nbinds = [\"step-id\"]\nallocated-by = \"request-id\"\n",
        _ => "",
    }
}

/// A design with one setting and its prerequisites.
fn design(section: &str, setting: &str, value: &str) -> Design {
    let base = prerequisites(section, setting);
    let line = format!("{setting} = {value}\n");
    let header = format!("[{section}]\n");
    let text = if base.contains(&header) {
        base.replace(&header, &format!("{header}{line}"))
    } else {
        format!("{base}{header}{line}")
    };
    let name = format!("{section}.{setting} = {value}");
    Design { name, ..Design::from_toml("walk.toml", &text).unwrap() }
}

/// Small bounds, the cheapest first.
fn bounds() -> Vec<Bounds> {
    let one = |budgets: &[Budget]| Bounds {
        operations: 1,
        budgets: budgets.iter().map(|budget| (*budget, 1)).collect(),
        ..Bounds::default()
    };
    let two = Bounds { operations: 2, attempts_max: 1, ..Bounds::default() };
    vec![
        one(&[]),
        one(&[Expiries]),
        one(&[Misconfigurations]),
        one(&[Recreations]),
        one(&[InventedEpochs]),
        one(&[Renewals]).with(Renewals, 2),
        one(&[Takeovers]),
        one(&[WorkerCrashes]),
        Bounds { consents: Consents::Borrowed, ..one(&[]) },
        one(&[AuthorityCrashes]),
        one(&[DestinationCrashes]),
        one(&[Restores]),
        one(&[Forgettings]),
        one(&[Idles, Retries]),
        one(&[Renewals, Expiries]),
        one(&[Takeovers, Restores]),
        one(&[Retries]),
        two.clone(),
        Bounds { resources: 2, ..two.clone() },
        Bounds { is_conditional: false, ..two.clone() },
        Bounds { consents: Consents::Shared, ..two },
        one(&[Takeovers, Revocations]),
        one(&[Takeovers]).with(Takeovers, 2),
        // A delayed takeover from A to B arrives after C has the resource. With fewer workers or
        // suspicions, that is indistinguishable from a fresh takeover.
        Bounds { workers: 3, attempts_max: 1, ..one(&[Takeovers]) }.with(Takeovers, 3),
        one(&[Takeovers, Retries]),
    ]
}

fn reachable(design: &Design, bounds: &Bounds) -> u64 {
    let options = Options {
        reductions: Reductions::none(),
        checks_settling: false,
        explores_past_violations: true,
        ..Options::default()
    };
    check(design, std::slice::from_ref(bounds), options).unique_states()
}

/// A setting's values as TOML. One list represents all lists: the fields that every operation
/// shares.
fn values(setting: &Setting) -> Vec<String> {
    let words = setting.values.iter().map(|value| format!("{:?}", value.name));
    let list = (!setting.listable.is_empty()).then(|| r#"["method", "payload-hash"]"#.to_owned());
    words.chain(list).collect()
}

/// The groups of designs that have equal state counts in every bound.
fn indistinct(designs: Vec<Design>, bounds: &[Bounds]) -> Vec<Vec<Design>> {
    bounds.iter().fold(vec![designs], |groups, bounds| {
        let split = |group: Vec<Design>| {
            let mut by_count: BTreeMap<u64, Vec<Design>> = BTreeMap::new();
            for design in group {
                by_count.entry(reachable(&design, bounds)).or_default().push(design);
            }
            by_count.into_values()
        };
        groups.into_iter().flat_map(split).filter(|group| group.len() > 1).collect()
    })
}

#[test]
fn every_two_values_of_a_setting_behave_differently() {
    let bounds = bounds();
    let settings =
        SECTIONS.iter().flat_map(|section| section.settings.iter().map(move |it| (section, it)));
    // Samples a fifth of the settings by default.
    for (row, (section, setting)) in settings.enumerate() {
        if sample::is_sampled(row, 5) {
            let design = |value: &String| design(section.name, setting.name, value);
            let same = indistinct(values(setting).iter().map(design).collect(), &bounds);
            let names: Vec<Vec<_>> = same
                .iter()
                .map(|group| group.iter().map(|design| &design.name).collect())
                .collect();
            assert!(names.is_empty(), "these values are indistinguishable: {names:?}");
        }
    }
}
