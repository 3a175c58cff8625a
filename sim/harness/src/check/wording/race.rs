//! The explanation of a race that ends as in neither serial order.

use holdover_events::text::one_line;
use holdover_history::Operation;
use holdover_history::race::Disorder;
use holdover_history::rules::races::{RaceBreach, RaceViolation};

use super::rows::{ORDER_REMEDY, ignore_entry, settings_place};
use super::stops::describe;
use super::{Words, row_table};
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::rule::account::numbered;
use crate::stand_in::question::ignore_line;

/// The held contender and its rival.
const NAMES: [&str; 2] = ["A", "B"];

pub(crate) struct Contenders {
    /// The held contender and its rival.
    pub(crate) labels: [String; 2],
    pub(crate) disorder: Option<Disorder>,
    /// The held contender's read, if that is known, and its write. Empty for a file.
    pub(crate) steps: Vec<Operation>,
}

pub(super) struct RaceWording<'a> {
    pub(super) violation: &'a RaceViolation,
    pub(super) contenders: &'a Contenders,
    /// Their statuses in the run, with A first, and with B first.
    pub(super) statuses: &'a [[Option<u16>; 2]; 3],
    pub(super) table: &'a str,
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
            route: None,
            problem: self.evidence(),
            remedies: vec![self.advice()],
            state: None,
        }
    }

    fn evidence(&self) -> String {
        let RaceViolation { breach, order, table, .. } = self.violation;
        let [held, rival] = &self.contenders.labels;
        let contenders = if held == rival {
            format!("A and B, each {held},")
        } else {
            format!("{held} (A) and {rival} (B)")
        };
        let place = format!("`{}` on {}", one_line(self.table), self.host);
        let problem = match breach {
            RaceBreach::Rows if self.contenders.disorder.is_some() => {
                format!("{place} ends otherwise than in the test's order")
            }
            RaceBreach::Rows => format!("{place} ends as in neither of their orders"),
            RaceBreach::Effects { route, count, usual: [one, other] } => {
                let (api, operation) = route.split_once(' ').unwrap_or_default();
                let usual =
                    if one == other { one.to_string() } else { format!("{one} or {other}") };
                format!(
                    "the number of `{}` that took effect on {api} is {count}, against {usual} if they run in sequence",
                    one_line(operation)
                )
            }
            RaceBreach::BothAccepted => {
                format!("both succeeded, although {place} admits only one of them in sequence")
            }
            RaceBreach::Response(index) => {
                format!(
                    "{} got the response of one order, but {place} ends as in the other",
                    NAMES[*index]
                )
            }
        };
        let rows = table.as_ref().map(|table| row_table::rows(table, self.secrets));
        let rows = rows.map_or(".".into(), |rows| format!(":{rows}"));
        match self.contenders.disorder {
            Some(Disorder::Early) => {
                let steps = self.numbered_steps();
                return format!(
                    "the webhook {rival} (B) arrived before {held} (A) had the response to the call that causes it, and {problem}{rows}{steps}\n  The reference runs A first."
                );
            }
            Some(Disorder::Late) => {
                return format!(
                    "the webhook {held} (A) arrived after the later {rival} (B), and {problem}{rows}\n  The reference runs A first."
                );
            }
            None => {}
        }
        format!(
            "{contenders} raced, and {problem}{rows}{}\n  The references run the two in both orders. The nearest has {} \
             first.{}",
            self.numbered_steps(),
            NAMES[*order],
            self.responses()
        )
    }

    fn advice(&self) -> String {
        let remedy = match self.contenders.disorder {
            Some(Disorder::Early) => {
                "If a handler cannot do its work yet, respond with an error, or store the event and handle it later. \
                 The caller's write must not undo the handler's."
            }
            Some(Disorder::Late) => ORDER_REMEDY,
            None => {
                "Lock the row when you read it, or make the write conditional on what was read and check that it has \
                 changed a row."
            }
        };
        format!(
            "{remedy}\nIf this result is intended, add `{}` to {}.",
            ignore_line(&self.entry(), self.interface),
            settings_place(self.host, self.interface)
        )
    }

    /// The narrowest entry of `ignore` that accepts the run.
    fn entry(&self) -> String {
        self.violation.table.as_ref().map_or_else(|| self.table.into(), ignore_entry)
    }

    fn numbered_steps(&self) -> String {
        let waited = |write| format!("A's write, {}, waited while B ran", describe(write));
        numbered(match &self.contenders.steps[..] {
            [read, write] => vec![format!("A read with {}", describe(read)), waited(write)],
            [write] => vec![waited(write)],
            _ => vec!["B started while A was writing to the file".into()],
        })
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
