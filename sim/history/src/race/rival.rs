//! The numbers by which plans name rivals.
//!
//! Each kind counts from 1, except that the jobs with statements follow the requests that write.

use super::contender::{Contender, JobStart, jobs, reads, requests};
use crate::history::History;

/// The contenders that are numbered together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rivals {
    Requests,
    Reads,
    Jobs(JobStart),
}

impl Rivals {
    /// The contenders of this kind in a run, each after its number. The whole workload has `request_count` requests that
    /// write.
    pub fn numbered(self, history: &History, request_count: usize) -> Vec<(usize, Contender<'_>)> {
        match self {
            Self::Requests => (1..=request_count).zip(requests(history)).collect(),
            Self::Reads => (1..).zip(reads(history)).collect(),
            Self::Jobs(start @ JobStart::Statement) => {
                (request_count + 1..).zip(jobs(history, start)).collect()
            }
            Self::Jobs(start @ JobStart::AnyCall) => (1..).zip(jobs(history, start)).collect(),
        }
    }
}
