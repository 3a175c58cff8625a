//! The review of [outcomes](holdover_history::outcome): the user's answers, and the outcomes that wait for one.
//!
//! Both are files in `outcomes`, below the directory of saved plans. `shop.toml` has the answers for the system `shop`, and
//! is committed. A sweep lists what they leave open in `shop.new.toml`, which `holdover review` goes through.

mod answers;
mod file;
mod pending;
#[cfg(test)]
mod tests;
mod undecided;
mod wording;

pub(crate) use answers::Standing;
pub use answers::{Answers, Bookkeeping, Decision};
pub(crate) use file::ACCEPT;
pub use file::{AnswerFile, ReviewError};
pub use holdover_history::outcome::Outcome;
pub use pending::{OpenOutcome, PendingFile};
pub(crate) use undecided::{gap_name, unread_data};
