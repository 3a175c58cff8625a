//! The explanation of a race that ends as in neither serial order.

use holdover_events::text::one_line;
use holdover_history::check::Stake;
use holdover_history::race::{Culprit, Disorder};
use holdover_history::rules::races::{ObjectDifference, RaceBreach, RaceViolation};
use holdover_history::{HostKind, Operation, Store};

use super::rows::{ORDER_REMEDY, ignore_entry, settings_place};
use super::stops::describe;
use super::{Words, row_table};
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::rule::Explanation;
use crate::setting_text::{ignore_line, ignore_warning};

/// The held contender and its rival.
const NAMES: [&str; 2] = ["A", "B"];

const ROW_PROTECTION: &str = "Lock the row when you read it, or make the write conditional on what was read and \
    check that it has changed a row.";

pub(crate) struct Contenders {
    /// The held contender and its rival.
    pub(crate) labels: [String; 2],
    pub(crate) disorder: Option<Disorder>,
    pub(crate) culprit: Culprit<Operation>,
}

impl Contenders {
    /// The start of a finding, which says how the two have met.
    pub(super) fn meeting(&self) -> String {
        let [held, rival] = &self.labels;
        match self.disorder {
            Some(Disorder::Early) => format!(
                "the webhook {rival} (B) arrived before {held} (A) had the response to the call that causes it"
            ),
            Some(Disorder::Late) => {
                format!("the webhook {held} (A) arrived after the later {rival} (B)")
            }
            None if held == rival => format!("A and B, each {held}, raced"),
            None => format!("{held} (A) and {rival} (B) raced"),
        }
    }

    /// What is wrong with data that differs from every reference.
    pub(super) fn wrong_ending(&self) -> &'static str {
        match self.disorder {
            Some(_) => "ends otherwise than in the test's order",
            None => "ends as in neither of their orders",
        }
    }

    pub(super) fn steps(&self) -> Vec<String> {
        if self.disorder == Some(Disorder::Late) {
            return vec!["B was handled first".into(), "A, the older event, followed".into()];
        }
        let mut steps = Vec::new();
        match &self.culprit {
            Culprit::Held { read, write } => {
                steps.extend(read.iter().map(|read| format!("A read with {}", describe(read))));
                steps.push(format!("A's write, {}, waited while B ran", describe(write)));
            }
            Culprit::Rival { guard, read, write } => steps.extend([
                format!("B read with {}, and took no lock", describe(read)),
                format!("B then wrote with {}", describe(write)),
                format!("A's lock, {}, keeps out only those who take it too", describe(guard)),
            ]),
            Culprit::Refill { clearing, write } => {
                steps.extend(
                    clearing
                        .iter()
                        .map(|call| format!("A changed the cache with {}", describe(call))),
                );
                steps.push(format!(
                    "A's change waited at {}, so B still read the old data",
                    describe(write)
                ));
            }
            Culprit::File => steps.push("B started while A was writing to the file".into()),
        }
        steps
    }

    pub(super) fn remedy(&self) -> String {
        match (self.disorder, &self.culprit) {
            (Some(Disorder::Early), _) => {
                "If a handler cannot do its work yet, respond with an error, or store the event and handle it later. \
                 The caller's write must not undo the handler's.".into()
            }
            (Some(Disorder::Late), _) => ORDER_REMEDY.into(),
            (None, Culprit::Rival { .. }) => format!(
                "Let {} (B) take A's lock before it reads, or write only the values that it changes.",
                self.labels[1]
            ),
            (None, Culprit::Refill { .. }) => {
                "Clear the cache after the change is committed. Until then, any read can fill it with the old data.".into()
            }
            (None, Culprit::Held { read, write }) => protection(read.as_ref().unwrap_or(write)).into(),
            (None, Culprit::File) => ROW_PROTECTION.into(),
        }
    }
}

/// The ways to protect a read, in the kind of store that it goes to.
fn protection(read: &Operation) -> &'static str {
    let is_outside = read.peer.as_ref().is_some_and(|peer| peer.kind == HostKind::StandIn);
    match read.delivery.store {
        Some(Store::Sql) => ROW_PROTECTION,
        Some(Store::Other) if read.access.is_none() => {
            "Check and change the key in one command or script, or `WATCH` it before you read it."
        }
        _ if is_outside => {
            "Send the object's `ETag` in `If-Match` and read it again after a 412, or hold a lock from the read to the write."
        }
        _ => {
            "Make the change in one atomic update, or make the write conditional on what was read and check its result."
        }
    }
}

fn times(count: usize) -> String {
    match count {
        1 => "once".into(),
        2 => "twice".into(),
        _ => format!("{count} times"),
    }
}

pub(super) struct RaceWording<'a> {
    pub(super) violation: &'a RaceViolation,
    pub(super) contenders: &'a Contenders,
    /// Their statuses in the run, with A first, and with B first.
    pub(super) statuses: &'a [[Option<u16>; 2]; 3],
    pub(super) stake: &'a Stake,
    /// The host's name in the system's definition.
    pub(super) host: &'a str,
    pub(super) interface: Interface,
    pub(super) secrets: &'a Secrets,
}

impl RaceWording<'_> {
    pub(super) fn words(&self) -> Words {
        Words {
            host: self.host.into(),
            subject: self.entry(),
            problem: self.evidence(),
            remedies: vec![self.advice()],
        }
    }

    fn evidence(&self) -> Explanation {
        let RaceViolation { order, table, .. } = self.violation;
        let rows = table.as_ref().map(|table| row_table::rows(table, self.secrets));
        let rows = rows.map_or(".".into(), |rows| format!(":{rows}"));
        let references = if self.contenders.disorder.is_some() {
            "The reference runs A first.".into()
        } else {
            format!(
                "The references run the two in both orders. The nearest has {} first.{}",
                NAMES[*order],
                self.responses()
            )
        };
        let meeting = self.contenders.meeting();
        Explanation::from(format!("{meeting}, and {}{rows}", self.problem()))
            .with_steps(self.contenders.steps())
            .with_evidence(&format!("\n  {references}"))
    }

    fn problem(&self) -> String {
        let RaceViolation { breach, order, .. } = self.violation;
        let place = match self.stake {
            Stake::Table { name, .. } => format!("`{}` on {}", one_line(name), self.host),
            Stake::Write(_) | Stake::Response { .. } => "the system".into(),
        };
        match breach {
            RaceBreach::Rows => format!("{place} {}", self.contenders.wrong_ending()),
            RaceBreach::Effects { route, count, usual } => self.effects(route, *count, *usual),
            RaceBreach::Object(object) => self.object(object),
            RaceBreach::BothAccepted => {
                format!("both succeeded, although {place} admits only one of them in sequence")
            }
            RaceBreach::Response(index) => format!(
                "{} succeeded as if it had come {}, but {place} ends as if {} had",
                NAMES[*index],
                if index == order { "first" } else { "last" },
                NAMES[1 - index]
            ),
        }
    }

    /// The number of effects may be that of one order, while all else is as in the other.
    fn effects(&self, route: &str, count: usize, usual: [usize; 2]) -> String {
        let order = self.violation.order;
        let (api, operation) = route.split_once(' ').unwrap_or_default();
        let effect = format!("`{}` took effect on {api} {}", one_line(operation), times(count));
        if usual[0] == usual[1] {
            return format!("{effect}, against {} if they run in sequence", times(usual[0]));
        }
        if !usual.contains(&count) {
            let [a_first, b_first] = usual.map(times);
            return format!("{effect}, against {a_first} with A first and {b_first} with B first");
        }
        let [first, second] = [NAMES[order], NAMES[1 - order]];
        let has_succeeded = self.statuses[0][order].is_some_and(|status| status < 400);
        let verb = if has_succeeded { "succeeded" } else { "ended" };
        let outcome = if count > usual[order] {
            format!("{second} still ran")
        } else {
            "work is missing".into()
        };
        format!(
            "{first} {verb} as if it had come first, but {outcome}: {effect}, against {} in that order",
            times(usual[order])
        )
    }

    fn object(&self, ObjectDifference { write, values, .. }: &ObjectDifference) -> String {
        let path = one_line(write.write.object.as_deref().unwrap_or(&write.write.path));
        let ending = match values {
            [Some(own), Some(usual)] => format!("ends with `{own}`, against `{usual}`"),
            [Some(own), None] => format!("ends with `{own}`, which it lacks"),
            [None, usual] => {
                format!("lacks `{}`, which it has", usual.as_deref().unwrap_or_default())
            }
        };
        let first = NAMES[self.violation.order];
        self.secrets
            .mask(&format!("`{path}` on {} {ending} if {first} runs first", self.host))
            .to_string()
    }

    fn advice(&self) -> String {
        let entry = self.entry();
        let exemption = match self.stake {
            Stake::Table { .. } => format!(
                "add `{}` to {}. {}",
                ignore_line(&entry, self.interface),
                settings_place(self.host, self.interface),
                ignore_warning(&entry)
            ),
            Stake::Write(_) | Stake::Response { .. } => "list it as a known failure.".into(),
        };
        format!("{}\nIf this result is intended, {exemption}", self.contenders.remedy())
    }

    /// The narrowest entry of `ignore` that accepts the run, or else the request at stake.
    fn entry(&self) -> String {
        match self.stake {
            Stake::Table { name, .. } => {
                self.violation.table.as_ref().map_or_else(|| name.clone(), ignore_entry)
            }
            Stake::Write(write) => write.write.operation.clone(),
            Stake::Response { request, .. } => request.clone(),
        }
    }

    /// The statuses that differ between the runs.
    fn responses(&self) -> String {
        let sentences = NAMES.into_iter().enumerate().filter_map(|(index, name)| {
            let [own, a_first, b_first] = self.statuses.map(|statuses| statuses[index]);
            let [own, b_first, a_first] = [own?, b_first?, a_first?];
            (own != a_first || own != b_first).then(|| {
                format!(
                    " {name} got {own}, against {a_first} with A first and {b_first} with B first."
                )
            })
        });
        sentences.collect()
    }
}
