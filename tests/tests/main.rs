//! Integration tests, in one binary to save link time.
//!
//! Tests that need their own process are in `alone`.

mod acceptance;
mod audited;
mod checklists;
mod conformance;
mod corpus;
mod counterpart;
mod determinism;
mod differential;
mod directed;
mod disks;
mod durability;
mod engine;
mod faults;
mod http;
mod import_cycles;
mod interventions;
mod pages;
mod rust_services;
mod saved_failures;
mod search;
mod shrinking;
mod sights;
mod situations;
mod successive_clients;
mod sweeps;
mod system;
mod tidy;
mod timers;
mod times;
mod triggers;
mod validation;
mod verdicts;
mod witnesses;
mod workloads;
