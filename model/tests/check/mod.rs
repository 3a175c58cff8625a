//! The model checker's verdicts, and their agreement with an independent checker.

mod assumptions;
mod found;
mod graph;
mod invariants;
mod plain;
mod reductions;
mod rollout;
mod rules;
mod settings;
mod stateright;
mod verdicts;
