//! Scripted tests of the roles, with messages that arrive late, twice or never.
//!
//! * `fixture`: writes by current and stale holders.
//! * `takeover`: grants, fences, renewals and restarts.
//! * `race`: concurrent claims, and crashes before dispatch.
//! * `collision`: one operation id for two intents.
//! * `ledger`: an operation's lifecycle.
//! * `reconcile`: recovery from unknown outcomes.
//! * `walk`: snapshots of random walks.

mod cluster;
mod collision;
mod fixture;
mod host;
mod ledger;
mod race;
mod reconcile;
mod takeover;
mod walk;
