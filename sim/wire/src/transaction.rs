//! The place of each request in its transaction.

use std::sync::Arc;

use crate::request::{Boundary, Request};
use crate::response::{Response, ResponseClass};

/// How a request relates to the earlier ones of its session.
#[derive(Clone, Default, Debug)]
pub struct TransactionFacts {
    /// Whether its effect waits for a later commit.
    pub is_uncommitted: bool,
    /// Whether an earlier write of its transaction holds locks.
    pub follows_write: bool,
    /// Whether it may act on data that was read earlier in its transaction, or else just before it.
    pub follows_read: bool,
    /// For a commit, the earlier statements of its transaction that changed data.
    pub commits: Vec<Arc<Request>>,
}

/// The state of one transaction scope.
#[derive(Default)]
pub(crate) struct Session {
    /// The writes of the open transaction.
    open: Option<Vec<Arc<Request>>>,
    has_read: bool,
}

impl Session {
    pub(crate) fn advance(
        &mut self,
        request: &Arc<Request>,
        response: &Response,
    ) -> TransactionFacts {
        let follows_write = self.open.as_ref().is_some_and(|writes| !writes.is_empty());
        let (mut commits, follows_read) = (Vec::new(), self.has_read);
        match request.boundary {
            Some(Boundary::Begin) => self.open = Some(Vec::new()),
            Some(Boundary::Commit) => commits = self.open.take().unwrap_or_default(),
            Some(Boundary::Rollback) => self.open = None,
            None => {}
        }
        if let Some(is_open) = response.in_transaction {
            self.open = is_open.then(|| self.open.take().unwrap_or_default());
        }
        let is_inside = request.boundary.is_none();
        let begins_with_work =
            request.boundary == Some(Boundary::Begin) && !request.target.is_empty();
        let is_read = !request.writes && !request.is_setup && (is_inside || begins_with_work);
        self.has_read = is_read || (self.has_read && self.open.is_some() && is_inside);
        if let Some(writes) = &mut self.open
            && request.writes
            && response.class != ResponseClass::Empty
            && !writes.contains(request)
        {
            writes.push(Arc::clone(request));
        }
        let is_uncommitted = self.open.is_some();
        TransactionFacts { is_uncommitted, follows_write, follows_read, commits }
    }
}
