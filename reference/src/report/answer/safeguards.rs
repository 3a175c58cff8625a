//! The safeguards on which a verdict rests although the design file does not state them.

use std::fmt::Write;

use holdover_model::check::{Judgement, RuleVerdicts, is_claimed};
use holdover_model::design::Design;
use holdover_model::design::change::Change;
use holdover_model::design::fence::EnforcedAt;
use holdover_model::design::setting::SettingId;
use holdover_model::invariant::InvariantId;

use self::Matters::{Always, IfConditional, IfDestinationFences, IfFenceIsKept, IfFenced};

const TITLE: &str = "safeguards assumed, because the file omits them";

/// The number of safeguards that fit on the screen beside a counterexample.
const SHOWN_MAX: usize = 5;

/// The designs in which a safeguard matters.
#[derive(Clone, Copy)]
enum Matters {
    Always,
    /// The design claims `no-stale-effect`.
    IfFenced,
    /// It also has a fence, in the destination or a proxy.
    IfFenceIsKept,
    /// That fence is in the destination.
    IfDestinationFences,
    /// Some write names the version that it expects.
    IfConditional,
}

/// Safeguards by importance, each with what its default value requires of the code. Settings that
/// are absent here are only counted.
const RANKED: &[(&str, Matters, &str)] = &[
    // Against stale writes and duplicate effects after one pause or retry.
    ("fence.enforced-at", IfFenced, "the service written to rejects a former lease holder"),
    ("destination.dedupe", Always, "the service written to applies each id only once"),
    ("fence.advance", IfFenceIsKept, "the old holder is shut out before the new one starts"),
    ("identity.allocated-by", Always, "a request gets one stored id, which every retry reuses"),
    ("authority.epoch", IfFenced, "each grant of a lease gets a higher epoch (fencing token)"),
    ("identity.carried", Always, "the id is sent with every write"),
    ("fence.check", IfFenceIsKept, "a write must carry the current holder's name and epoch"),
    ("identity.claimed", Always, "the id is stored before the write is sent"),
    ("recovery.on-timeout", Always, "after a timeout, a worker asks if its write took effect"),
    // Against the same harms after a crash or a narrow race.
    ("fence.in-flight-writes", IfDestinationFences, "a takeover aborts the writes in progress"),
    ("authority.durability", IfFenced, "a grant is on disk before the worker hears of it"),
    ("identity.claim", Always, "looking up a request and storing its id are one atomic step"),
    ("destination.receipt", Always, "a write and its id are stored in one transaction"),
    ("handover.counter", IfFenced, "reclaiming a lease never resets its epoch"),
    ("handover.token", IfFenced, "a worker sends the epoch of its grant, and never rereads it"),
    ("recovery.on-refused", Always, "a worker that loses the race for an attempt sends nothing"),
    ("identity.retention", Always, "ids are kept until no retry can arrive"),
    ("recovery.resend", Always, "no client library resends a write on its own"),
    ("lease.expiry-judged-by", IfFenced, "only the lock service decides that a lease has expired"),
    ("authority.restore", IfFenced, "no epoch is issued again after a restore from backup"),
    // Against lost updates and wrong answers.
    ("destination.version", IfConditional, "a write fails if the resource has changed"),
    ("identity.on-mismatch", Always, "a known id with a different request is blocked"),
    ("identity.binds", Always, "requests that differ in any field count as different"),
    ("fence.completion", Always, "only the latest attempt can record the result"),
    ("recovery.reconcile-by", Always, "an unknown outcome is looked up by its id"),
    // Against work that never ends.
    ("recovery.orphans", Always, "the request of a dead worker goes to another worker"),
    ("lease.renewal", Always, "a stuck job stops renewing its lease"),
];

impl Matters {
    fn applies(self, design: &Design, found: &RuleVerdicts) -> bool {
        let is_fenced = is_claimed(InvariantId::NoStaleEffect, design.guarantee);
        let place = design.fence.enforced_at;
        match self {
            Always => true,
            IfFenced => is_fenced,
            IfFenceIsKept => {
                is_fenced && matches!(place, EnforcedAt::Destination | EnforcedAt::Proxy)
            }
            IfDestinationFences => is_fenced && place == EnforcedAt::Destination,
            IfConditional => found.searched.iter().any(|report| report.bounds.is_conditional),
        }
    }
}

/// Lists every assumed safeguard.
pub(super) fn all(assumed: &[Change]) -> String {
    if assumed.is_empty() {
        return String::new();
    }
    let lines: Vec<_> = assumed.iter().map(Change::to_string).collect();
    format!(
        "\n{TITLE}\n  {}\nThe verdict applies to code that has them. `holdover design --explain \
         SETTING` describes each.\n",
        lines.join("\n  ")
    )
}

/// Explains the assumed safeguards that matter most, and counts the others.
pub(super) fn foremost(assumed: &[Change], design: &Design, found: &RuleVerdicts) -> String {
    let mut lines = Vec::new();
    for &(name, matters, duty) in RANKED {
        let setting = SettingId::named(name).expect("every ranked name is a setting");
        let Some(change) = assumed.iter().find(|change| change.setting == setting) else {
            continue;
        };
        if matters.applies(design, found) && is_consulted(setting, found) {
            lines.push(format!("  {change}: {duty}\n"));
        }
    }
    lines.truncate(SHOWN_MAX);
    let others = assumed.len() - lines.len();
    if lines.is_empty() {
        return format!("{TITLE}: {others}\n");
    }
    let mut text = format!("{TITLE}; check that your code has them\n{}", lines.concat());
    if others > 0 {
        let _ = writeln!(text, "  and {others} more");
    }
    text
}

/// Whether the searches depended on `setting`. The checker tests which settings affect a step only
/// until a rule breaks, so other verdicts fall back on the settings that were read.
fn is_consulted(setting: SettingId, found: &RuleVerdicts) -> bool {
    if found.first.verdict == Judgement::Safe {
        return !found.first.not_exercised().contains(setting);
    }
    found.searched.iter().any(|report| report.asked.contains(setting))
}
