//! Runs the tutorial's listings and compares their output with the page.
//!
//! A separate binary, because the listings link `holdover-unchanged`, which affects the whole process.

#![cfg(all(target_os = "linux", target_env = "gnu"))]
#![allow(missing_docs, clippy::pedantic, unreachable_pub, reason = "the listings are kept short")]

use std::fs;
use std::panic::catch_unwind;
use std::path::Path;

mod buggy {
    mod tickets {
        include!(concat!(env!("OUT_DIR"), "/buggy.rs"));
    }
    pub mod sweep {
        use super::tickets;
        include!(concat!(env!("OUT_DIR"), "/sweep.rs"));
    }
}

mod fixed {
    mod tickets {
        include!(concat!(env!("OUT_DIR"), "/fixed.rs"));
    }
    pub mod sweep {
        use super::tickets;
        include!(concat!(env!("OUT_DIR"), "/sweep.rs"));
    }
    pub mod crowd {
        use super::tickets;
        include!(concat!(env!("OUT_DIR"), "/crowd.rs"));
    }
    pub mod isolated {
        use super::tickets;
        include!(concat!(env!("OUT_DIR"), "/isolated.rs"));
    }
    pub mod crowd_with_crashes {
        use super::tickets;
        include!(concat!(env!("OUT_DIR"), "/crowd_with_crashes.rs"));
    }
}

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path))
        .unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn failure_report(test: fn()) -> String {
    *catch_unwind(test).expect_err("the sweep fails").downcast().expect("the report is a string")
}

#[test]
fn the_buggy_service_fails_as_the_tutorial_shows() {
    let report = failure_report(buggy::sweep::each_customer_buys_one_seat);
    let guide = read("docs/rust/tutorial.md");
    let (_, quoted) = guide.split_once("```text\n").expect("the tutorial quotes a report");
    for line in quoted.split("```").next().unwrap().lines() {
        assert!(report.lines().any(|printed| printed == line), "missing {line:?} in:\n{report}");
    }
}

#[test]
fn the_fixed_service_holds() {
    fixed::sweep::each_customer_buys_one_seat();
    fixed::crowd::every_seat_is_sold_once();
    fixed::isolated::one_customer_gets_the_first_seat();
}

#[test]
fn the_fixed_service_fails_when_it_may_crash() {
    let report = failure_report(fixed::crowd_with_crashes::every_seat_is_sold_once);
    assert!(report.contains("FAILED own-seat"), "{report}");
}
