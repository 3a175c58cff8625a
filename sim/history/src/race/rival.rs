//! The numbers by which plans name rivals.
//!
//! The requests that write count from 1, and the jobs with statements follow them. A run that lacks a request may have
//! any number of those jobs, so each further kind has a range of its own.

use super::contender::{Contender, JobStart, jobs, reads, requests};
use crate::history::History;

const READS_FROM: usize = 10_001;
const ALL_JOBS_FROM: usize = 20_001;

/// The contenders that are numbered together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rivals {
    Requests,
    Reads,
    Jobs(JobStart),
}

impl Rivals {
    /// The kind with a number, in a workload with `request_count` requests that write.
    pub fn with_number(number: usize, request_count: usize) -> Self {
        match number {
            _ if number <= request_count => Self::Requests,
            ..READS_FROM => Self::Jobs(JobStart::Statement),
            READS_FROM..ALL_JOBS_FROM => Self::Reads,
            _ => Self::Jobs(JobStart::AnyCall),
        }
    }

    /// The contenders of this kind in a run, each after its number.
    pub fn numbered(self, history: &History, request_count: usize) -> Vec<(usize, Contender<'_>)> {
        let (first, contenders) = match self {
            Self::Requests => (1, requests(history)),
            Self::Reads => (READS_FROM, reads(history)),
            Self::Jobs(start @ JobStart::Statement) => (request_count + 1, jobs(history, start)),
            Self::Jobs(start @ JobStart::AnyCall) => (ALL_JOBS_FROM, jobs(history, start)),
        };
        let numbered = (first..).zip(contenders);
        numbered.filter(|(number, _)| Self::with_number(*number, request_count) == self).collect()
    }
}
