//! Makes a call in the survey, after the calls that its links refer to.

use serde_json::Value;

use super::Explorer;
use crate::call::Call;
use crate::link::{Exchange, plain};
use crate::placeholder::CallId;
use crate::response::describes_failure;
use crate::session::RequestError;
use crate::tool::Role;

impl Explorer {
    pub(super) fn prepare(&mut self, planned: &Call) -> Result<Exchange, RequestError> {
        self.known.calls += 1;
        let id = CallId { agent: 1, number: self.known.calls };
        let call = self.agent.prepare(id, planned.clone());
        let resolved =
            self.known.survey.exchanges.resolve_for(1, &call, self.agent.schema_of(&call.tool));
        let unresolved =
            || RequestError::Refused(0, format!("no earlier call has a value for {planned}"));
        Ok(Exchange { id, call: resolved.ok_or_else(unresolved)?.0, content: Value::Null })
    }

    pub(super) async fn send(&mut self, exchange: Exchange) -> Result<Exchange, RequestError> {
        let first_request = self.traffic.log().requests.len();
        let response = self.agent.call_once(&exchange.call).await;
        let result = response.and_then(|response| {
            let content = response.content();
            if describes_failure(&content) {
                return Err(RequestError::Refused(0, plain(&content)));
            }
            Ok((response, content))
        });
        let error = result.as_ref().err().map(ToString::to_string);
        self.note_guess(&exchange.call, first_request, error.as_deref());
        let (response, content) = result?;
        self.known.answers.calibrate(exchange.id, &exchange.call, response);
        let exchange = Exchange { content, ..exchange };
        self.known.survey.exchanges.0.push(exchange.clone());
        Ok(exchange)
    }

    pub(super) async fn perform(&mut self, planned: &Call) -> Result<Exchange, RequestError> {
        let exchange = self.prepare(planned)?;
        self.send(exchange).await
    }

    /// Makes the calls that a call's links need. Records that no successful call has used are reused.
    pub(super) async fn perform_sources(
        &mut self,
        planned: &Call,
    ) -> Result<Vec<Exchange>, RequestError> {
        let unused: Vec<_> = self.unused.iter().map(|exchange| exchange.call.clone()).collect();
        let mut missing = Vec::new();
        self.known.survey.push_with_sources(&mut missing, &unused, planned);
        for call in &missing[..missing.len() - 1] {
            let exchange = self.perform(call).await?;
            self.unused.push(exchange);
        }
        let needed = self.known.survey.with_sources(planned);
        let is_needed = |one: &&Exchange| {
            needed[..needed.len() - 1].iter().any(|call| call.tool == one.call.tool)
        };
        Ok(self.unused.iter().filter(is_needed).cloned().collect())
    }

    pub(super) async fn perform_with_sources(
        &mut self,
        planned: &Call,
    ) -> Result<Vec<Exchange>, RequestError> {
        let mut exchanges = self.perform_sources(planned).await?;
        exchanges.push(self.perform(planned).await?);
        if self.role(&planned.tool) != Role::Reader {
            self.unused.clear();
        }
        Ok(exchanges)
    }
}
