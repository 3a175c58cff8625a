//! The moment at which a leader has accepted work that it has not done yet.
//!
//! For example, it reads a new job and sets a timer. If it then stalls before it renews its term, another host becomes the
//! leader and sets a timer too.

use std::collections::BTreeMap;

use super::attempts::Attempts;
use crate::work::claims::Claim;
use crate::work::habits::{Habit, Habits, is_of_server};
use crate::work::messages::Target;

/// A renewal, whose one step is the next. That follows the leader's first new answer, and precedes its first work.
pub(super) fn pending_renewal(usual: &Attempts<'_>, habits: &Habits) -> Option<Claim> {
    let Attempts { history, messages, .. } = usual;
    let is_renewal = |call: &usize| {
        habits.is_election(usual.call(*call)) && habits.is_claim(history, messages, *call)
    };
    let is_requested = |call: usize| usual.call(call).at_ns >= history.start_ns();
    let all = || 0..history.operations.len();
    let leader = &usual.call(all().filter(is_renewal).find(|call| is_requested(*call))?).host.name;
    let own = || {
        all().filter(|call| {
            usual.call(*call).host.name == *leader && is_of_server(usual.call(*call))
        })
    };
    let work = own()
        .find(|call| is_requested(*call) && habits.of(usual.call(*call)) == Some(&Habit::Step))?;
    let mut answers = BTreeMap::new();
    let news = own().filter(|call| !is_renewal(call)).find(|call| {
        let words = messages.returned_words(*call);
        let earlier = answers.insert(Target::of(usual.call(*call)), words.clone());
        is_requested(*call) && earlier.is_some_and(|earlier| earlier != words)
    })?;
    let renewal = own().filter(is_renewal).take_while(|call| *call < news).last()?;
    let next = own().filter(is_renewal).find(|call| (news..work).contains(call))?;
    Some(Claim::new(renewal, vec![next]))
}
