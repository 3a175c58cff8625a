//! The responses that stand-ins have learned from an adapter's complaints.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde_json::Value;

/// Templates of responses, by stand-in and request. Clones share them.
#[derive(Clone, Default)]
pub struct Lessons(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    responses: BTreeMap<(String, String), Value>,
    /// Set once the learning has ended. A system that is loaded later has the responses as routes.
    is_closed: bool,
}

impl Lessons {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The request and the response of each route of a stand-in, the most specific first.
    pub fn routes(&self, host: &str) -> Vec<(String, Value)> {
        let state = self.state();
        let own = state.responses.iter().filter(|((api, _), _)| api == host);
        let mut routes: Vec<_> =
            own.map(|((_, request), response)| (request.clone(), response.clone())).collect();
        routes.sort_by_key(|(request, _)| (request.matches('{').count(), Reverse(request.len())));
        routes
    }

    /// Whether the responses are final.
    pub fn is_closed(&self) -> bool {
        self.state().is_closed
    }

    pub(crate) fn replace(&self, responses: BTreeMap<(String, String), Value>) {
        self.state().responses = responses;
    }

    pub(crate) fn close(&self) {
        self.state().is_closed = true;
    }
}
