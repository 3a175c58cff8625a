//! The explanation of a race that ends as in neither serial order.

use holdover_events::text::one_line;
use holdover_history::Operation;
use holdover_history::rules::races::{RaceBreach, RaceViolation};

use super::row_table;
use super::wording::{ignore_entry, settings_place};
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::stand_in::question::ignore_line;

/// The contender that comes first in each order.
const FIRST: [usize; 2] = [1, 0];

pub(crate) struct RaceWording<'a> {
    pub(crate) violation: &'a RaceViolation,
    /// The held contender and its rival.
    pub(crate) labels: &'a [String; 2],
    /// Their statuses in the run, with the rival first, and with the rival last.
    pub(crate) statuses: [[Option<u16>; 2]; 3],
    /// The held contender's read, if that is known, and its write. Empty for a file.
    pub(crate) steps: Vec<&'a Operation>,
    pub(crate) table_name: &'a str,
    /// The host's name in the system's definition.
    pub(crate) host: &'a str,
    pub(crate) interface: Interface,
    pub(crate) secrets: &'a Secrets,
}

impl RaceWording<'_> {
    pub(crate) fn evidence(&self) -> String {
        let RaceViolation { breach, order, table, .. } = self.violation;
        let [held, rival] = self.names();
        let place = format!("`{}` on {}", one_line(self.table_name), self.host);
        let problem = match breach {
            RaceBreach::Rows => format!("{place} ends as in neither of their orders"),
            RaceBreach::Effects { route, count, usual: [one, other] } => {
                let (api, operation) = route.split_once(' ').unwrap_or_default();
                let usual =
                    if one == other { one.to_string() } else { format!("{one} or {other}") };
                format!(
                    "`{}` took effect on {api} {count} times, against {usual} if they run one after the other",
                    one_line(operation)
                )
            }
            RaceBreach::Response(index) => format!(
                "{} got the response of one order, but {place} ends as in the other",
                [&held, &rival][*index]
            ),
        };
        let rows = table.as_ref().map(|table| row_table::rows(table, self.secrets));
        let rows = rows.map_or(".".into(), |rows| format!(":{rows}"));
        let first = [&held, &rival][FIRST[*order]];
        format!(
            "{held} and {rival} raced, and {problem}{rows}{}\nThe references run the two in both orders, and the one \
             that is compared here starts with {first}.{}",
            self.numbered_steps(&held, &rival),
            self.responses(&held, &rival)
        )
    }

    pub(crate) fn advice(&self) -> String {
        format!(
            "Lock the row when you read it, or make the write conditional on what was read and check that it has \
             changed a row. If this result is intended, add `{}` to {}.",
            ignore_line(&self.entry(), self.interface),
            settings_place(self.host, self.interface)
        )
    }

    /// The narrowest entry of `ignore` that accepts the run.
    pub(crate) fn entry(&self) -> String {
        self.violation.table.as_ref().map_or_else(|| self.table_name.into(), ignore_entry)
    }

    fn names(&self) -> [String; 2] {
        let [held, rival] = self.labels.clone();
        if held == rival {
            [held, format!("another {}", rival.trim_start_matches("a "))]
        } else {
            [held, rival]
        }
    }

    fn numbered_steps(&self, held: &str, rival: &str) -> String {
        let sends = |step: &Operation| {
            let peer = step.peer.as_ref().map_or("", |peer| &peer.role);
            format!("{} sends `{}` to {peer}", step.host.role, one_line(step.label()))
        };
        let Some((write, read)) = self.steps.split_last() else {
            return format!("\n  While {held} was writing to the file, {rival} started.");
        };
        let read = read.iter().map(|step| format!("\n  1. The read, for {held}: {}", sends(step)));
        format!(
            "{}\n  {}. The write, which waited while {rival} ran: {}",
            read.collect::<String>(),
            self.steps.len(),
            sends(write)
        )
    }

    /// The statuses that differ between the runs.
    fn responses(&self, held: &str, rival: &str) -> String {
        let sentences = [held, rival].into_iter().enumerate().filter_map(|(index, name)| {
            let [own, rival_first, held_first] = self.statuses.map(|statuses| statuses[index]);
            let (first, second) = if index == 0 { (held_first?, rival_first?) } else { (rival_first?, held_first?) };
            let own = own?;
            (own != first || own != second).then(|| {
                format!(" The status of {name} was {own}; it is {first} if it comes first, and {second} if it comes second.")
            })
        });
        sentences.collect()
    }
}
