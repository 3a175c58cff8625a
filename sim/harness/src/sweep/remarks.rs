//! Facts about a sweep's hosts that fail no run, but qualify its verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use holdover_standin::Shortfall;
use serde::{Deserialize, Serialize};

use crate::stand_in::{Answered, StandIn};
use crate::world::{Sight, SightKind, Watches, World};

/// A change of branch can touch thousands of files.
const NAMED_FILES_MAX: usize = 5;
const NAMED_HOSTS_MAX: usize = 5;

/// The remarks of one or more runs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Remarks {
    /// Whether a line matched each event pattern.
    patterns: BTreeMap<String, bool>,
    /// Whether each server that opened the stream for assertions wrote to it.
    assertion_streams: BTreeMap<String, bool>,
    /// The servers that keep exiting with 0 as soon as they start.
    pub(super) exit_loops: BTreeSet<String>,
    /// The names that were looked up, and that no host has.
    unknown_names: BTreeSet<String>,
    /// The files that changed after a program had read them.
    changed_files: BTreeSet<String>,
    /// Whether each stand-in answered a request.
    stand_ins: BTreeMap<String, bool>,
    /// The stand-ins that got a request which needs a real server.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) shortfalls: BTreeSet<(String, Shortfall)>,
}

impl Remarks {
    pub(super) fn add(&mut self, other: Self) {
        self.exit_loops.extend(other.exit_loops);
        self.unknown_names.extend(other.unknown_names);
        self.shortfalls.extend(other.shortfalls);
        self.changed_files.extend(other.changed_files);
        for (host, is_used) in other.assertion_streams {
            *self.assertion_streams.entry(host).or_default() |= is_used;
        }
        for (host, has_answered) in other.stand_ins {
            *self.stand_ins.entry(host).or_default() |= has_answered;
        }
        for (pattern, has_matched) in other.patterns {
            *self.patterns.entry(pattern).or_default() |= has_matched;
        }
    }

    /// Describes the changed files, if there are any.
    pub(super) fn source_change(&self) -> Option<String> {
        let named: Vec<_> = self.changed_files.iter().take(NAMED_FILES_MAX).cloned().collect();
        let more = match self.changed_files.len() - named.len() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        (!named.is_empty()).then(|| format!("{}{more} changed during the sweep, so its runs may have tested different versions. Run it again", named.join(", ")))
    }

    /// Whether servers opened the stream for assertions, and none wrote to it.
    pub(super) fn lacks_assertions(&self) -> bool {
        self.assertion_streams.values().max() == Some(&false)
    }

    /// The stand-ins that never got a request.
    pub(super) fn unreached_stand_ins(&self) -> Vec<&str> {
        never_true(&self.stand_ins).map(String::as_str).collect()
    }

    /// Describes the evidence that may be missing from a sweep without failures.
    pub(super) fn warnings(&self) -> Vec<String> {
        let patterns = never_true(&self.patterns)
            .map(|pattern| format!("no line matched the event pattern `{pattern}`"));
        let loops = self.exit_loops.iter().map(|host| format!("the server {host} exits with 0 as soon as it starts, again and again. Run it in the foreground, because a host ends with its main process; if it is a one-off task, make it a client"));
        let streams = never_true(&self.assertion_streams).map(|host| format!("{host} opened /dev/stderr (ANTITHESIS_SDK_LOCAL_OUTPUT) but wrote nothing to it. Assertions that stay in a buffer are not checked; flush each one"));
        let names = self.unknown_names.iter().take(NAMED_HOSTS_MAX).map(|name| format!("no host is named {name}, so the requests to it were not tested. Add a host, an alias or a stand-in"));
        loops.chain(patterns).chain(streams).chain(names).collect()
    }
}

fn never_true(flags: &BTreeMap<String, bool>) -> impl Iterator<Item = &String> {
    flags.iter().filter(|(_, flag)| !**flag).map(|(key, _)| key)
}

/// Collects the remarks of the runs of one plan.
#[derive(Default)]
pub(super) struct RemarkWatch(Arc<Mutex<Seen>>);

#[derive(Default)]
struct Seen {
    find_changed_files: Option<Box<dyn Fn() -> Vec<PathBuf> + Send>>,
    remarks: Remarks,
}

impl RemarkWatch {
    pub(super) fn attach_to_stand_ins(&self, stand_ins: &[StandIn], world: &mut World) {
        if stand_ins.is_empty() {
            return;
        }
        let seen = Arc::clone(&self.0);
        let note = move |host: &str, has_answered: bool| {
            let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
            *seen.remarks.stand_ins.entry(host.into()).or_default() |= has_answered;
        };
        for stand_in in stand_ins {
            note(stand_in.name(), false);
        }
        let seen = Arc::clone(&self.0);
        world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            let Sight::Shown { host, what, .. } = *sight else { return };
            if what.is::<Answered>() {
                note(host, true);
            } else if let Some(shortfall) = what.downcast_ref::<Shortfall>() {
                let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
                seen.remarks.shortfalls.insert((host.into(), shortfall.clone()));
            }
        });
    }

    #[cfg(all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64")
    ))]
    pub(super) fn attach(&self, world: &mut World) {
        use holdover_process::Remark;

        use crate::world::UnknownName;

        if world.programs().is_empty() {
            return;
        }
        let seen = Arc::clone(&self.0);
        world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            let Sight::Shown { host, what, .. } = *sight else { return };
            if let Some(UnknownName { name, .. }) = what.downcast_ref() {
                seen.lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .remarks
                    .unknown_names
                    .insert(name.clone());
            }
            let Some(remark) = what.downcast_ref::<Remark>() else { return };
            let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
            match remark {
                Remark::AssertionStream { is_used } => {
                    *seen.remarks.assertion_streams.entry(host.into()).or_default() |= is_used;
                }
                Remark::Reads(sources) => {
                    let sources = sources.clone();
                    seen.find_changed_files = Some(Box::new(move || sources.changed()));
                }
                Remark::ExitLoop => _ = seen.remarks.exit_loops.insert(host.into()),
                Remark::Pattern { text, has_matched } => {
                    *seen.remarks.patterns.entry(text.clone()).or_default() |= has_matched;
                }
            }
        });
    }

    #[cfg(not(all(
        target_os = "linux",
        target_env = "gnu",
        any(target_arch = "x86_64", target_arch = "aarch64")
    )))]
    #[allow(clippy::unused_self, reason = "other platforms run no programs")]
    pub(super) fn attach(&self, _: &mut World) {}

    pub(super) fn finish(&self) -> Remarks {
        let seen = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        let changed = seen.find_changed_files.map_or_default(|find| find());
        let shown = |path: &PathBuf| {
            let relative =
                std::env::current_dir().ok().and_then(|here| path.strip_prefix(here).ok());
            relative.unwrap_or(path).display().to_string()
        };
        Remarks { changed_files: changed.iter().map(shown).collect(), ..seen.remarks }
    }
}
