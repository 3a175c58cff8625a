//! The rule `same-data`, for a test's webhook that has arrived out of order.
//!
//! The run must end as the test's own order does. A handler may skip an event that is out of date, so whatever a late
//! one has only left undone raises at most a doubt.

use std::sync::Arc;

use holdover_standin::WebhookStyle;

use super::{Gap, ObjectDifference, RaceBreach, RaceJudge, RaceViolation, is_minor};
use crate::history::History;
use crate::outside::landed;
use crate::race::Disorder;
use crate::rows::TableDifference;
use crate::rules::rows::claims::Claims;
use crate::rules::violation::Doubt;

impl RaceJudge<'_> {
    /// Compares a run with the `usual` order. `held_alone` gives the run of only the held contender.
    pub(crate) fn disorder_violation(
        &self,
        disorder: Disorder,
        [run, usual]: [&History; 2],
        held_alone: &dyn Fn() -> Option<Arc<History>>,
    ) -> Option<RaceViolation> {
        let Gap { tables, routes, mut objects } = self.gap(run, usual)?;
        if self.has_final_refusal(run, usual) {
            return None;
        }
        let effects = routes.into_iter().find_map(|route| {
            let [count, usual] =
                [run, usual].map(|one| landed(&one.writes).get(&route).copied().unwrap_or(0));
            let is_wrong = count > usual || disorder == Disorder::Early;
            is_wrong.then_some(RaceBreach::Effects { route, count, usual: [usual; 2] })
        });
        let claims = Claims::of(usual);
        let is_skipped = |table: &TableDifference| {
            is_minor(table, &claims)
                || disorder == Disorder::Late && table.rows.iter().all(|row| row.own.is_none())
        };
        let table = tables.iter().min_by_key(|table| is_skipped(table));
        let is_doubtful = |table: &TableDifference| {
            // A user's request may rightly have another result before an event than after it, unless it has none.
            let is_undone = || {
                let gap = held_alone().and_then(|alone| self.gap(run, &alone));
                gap.is_some_and(|gap| gap.tables.iter().all(|other| other.id() != table.id()))
            };
            is_skipped(table) || self.style(run, 1).is_none() && !is_undone()
        };
        // Like an effect, a field may be left out with an event that is out of date.
        objects.retain(|object| disorder == Disorder::Early || object.values[0].is_some());
        let object = objects.into_iter().min_by_key(ObjectDifference::is_minor);
        let is_rival_a_user = self.style(run, 1).is_none();
        let (breach, table, is_doubtful) = match (table, effects, object) {
            (Some(rows), ..) if !is_skipped(rows) => (RaceBreach::Rows, table, is_doubtful(rows)),
            (_, Some(effects), _) => (effects, table, is_rival_a_user),
            (_, None, Some(object)) => {
                let is_doubtful = is_rival_a_user || object.is_minor();
                (RaceBreach::Object(object), None, is_doubtful)
            }
            (Some(rows), None, None) => (RaceBreach::Rows, table, is_doubtful(rows)),
            (None, None, None) => return self.log_disorder(run, usual),
        };
        let is_doubtful = is_doubtful || self.has_third_party(run, &breach, table);
        let doubt = is_doubtful.then_some(Doubt::Race);
        Some(RaceViolation { breach, order: 0, table: table.cloned(), doubt })
    }

    /// Whether a request was refused that its sender does not repeat.
    fn has_final_refusal(&self, run: &History, usual: &History) -> bool {
        let [own, usual] = [run, usual].map(|history| self.replies(history));
        (0..2).any(|index| {
            usual[index].as_ref().is_some_and(|reply| reply.status < 400)
                && own[index].as_ref().is_none_or(|reply| !reply.is_accepted())
                && !self.style(run, index).is_some_and(WebhookStyle::repeats)
        })
    }

    /// The style of the contender with an index, if that is a webhook.
    pub(crate) fn style(&self, run: &History, index: usize) -> Option<WebhookStyle> {
        let bytes = self.requests[index]?;
        run.operations.iter().find(|call| call.sent.first() == Some(bytes))?.webhook
    }
}
