//! A stand-in for a language model, in front of the generic [`Api`].
//!
//! Each dialect reads a request into a [`Prompt`], `policy` chooses an [`Output`] from that alone, and the dialect
//! writes it. Routes take precedence, and requests that are no model's go to the generic store.

mod anthropic;
mod arguments;
mod chat;
mod described_keywords;
mod failure;
mod mentions;
mod output;
mod policy;
mod prompt;
mod reply;
mod responses;
mod services;
#[cfg(test)]
mod tests;
mod tools;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use self::output::{Ids, Output};
use self::prompt::{Entry, Prompt};
pub use self::reply::ModelReply;
use crate::api::{Answer, Api, Definition, Now};
use crate::body::Input;
use crate::message::{Request, Response};
use crate::notice::{List, Notice, NoticeKind};
use crate::write::{Basis, Role};

/// The time until the first byte of a response, in which another request can overtake it.
const THINKING_TIME: Duration = Duration::from_millis(20);

#[doc(hidden)]
pub struct Model {
    definition: Arc<Definition>,
    replies: Vec<ModelReply>,
    ids: Ids,
    /// The output items and tool calls by their ids, with which a later request may refer to them.
    items: BTreeMap<String, Entry>,
    responses: responses::Stored,
    notices: Vec<Notice>,
}

impl Model {
    /// `seed` determines its ids and wording.
    pub fn new(definition: Arc<Definition>, replies: Vec<ModelReply>, seed: u64) -> Self {
        let mut notices = Vec::new();
        for (number, reply) in (1_usize..).zip(&replies) {
            notices.push(NoticeKind::Listed(List::Replies).about(number.to_string()));
            notices
                .extend(reply.tools().map(|tool| NoticeKind::Listed(List::ReplyTools).about(tool)));
        }
        Self {
            notices,
            definition,
            replies,
            ids: Ids::new(seed),
            items: BTreeMap::new(),
            responses: responses::Stored::default(),
        }
    }

    /// Answers a request, or leaves it to `api`.
    ///
    /// # Errors
    ///
    /// Fails with the response if its body cannot be read.
    pub fn handle(
        &mut self,
        api: &mut Api,
        request: &Request,
        peer: SocketAddr,
        now: Now,
    ) -> Result<Answer, Response> {
        api.notices.append(&mut self.notices);
        let mut answer = api.handle(request, peer, now)?;
        let definition = Arc::clone(&self.definition);
        let route = answer.answered.route.map(|index| &definition.routes[index]);
        let has_own_response = route.is_some_and(|route| {
            route.response.is_some() || !route.stream.is_empty() || route.status >= Some(300)
        });
        if has_own_response {
            return Ok(answer);
        }
        let Some(mut response) = self.respond(&Input::read(request)?, now.unix_s) else {
            return Ok(answer);
        };
        api.notices.append(&mut self.notices);
        if route.is_some() {
            let headers = answer.response.headers.iter();
            for (name, value) in headers.filter(|(name, _)| name != "Content-Type") {
                response.set_header(name, value);
            }
        }
        answer.write.take_if(|write| write.basis != Basis::Declared);
        if answer.write.is_none() && answer.answered.role != Role::Read {
            answer.answered.role = Role::Exempt;
        }
        answer.answered.status = response.status;
        answer.answered.guess = None;
        answer.answered.unwatched = None;
        Ok(Answer { response, delay: THINKING_TIME, ..answer })
    }

    /// Only the end of the path counts, because each gateway has a prefix of its own.
    fn respond(&mut self, input: &Input<'_>, unix_s: i64) -> Option<Response> {
        let body = &input.body;
        let end = [input.segment_from_end(1), input.segment_from_end(0)];
        match (&*input.request.method, end) {
            ("POST", ["chat", "completions"]) if !body["messages"].is_array() => {
                Some(Response::error(400, "missing_required_parameter", "`messages` is missing."))
            }
            ("POST", ["chat", "completions"]) => {
                let output = self.complete(chat::read(body));
                Some(chat::write(body, &output, unix_s))
            }
            ("POST", [_, "completions"]) => {
                let output = self.complete(chat::read_plain(body));
                Some(chat::write_plain(body, &output, unix_s))
            }
            ("POST", [_, "messages"]) if body["messages"].is_array() => {
                let output = self.complete(anthropic::read(body));
                Some(anthropic::write(body, &output))
            }
            ("POST", [_, "responses"]) => {
                let prompt = responses::read(body, &self.responses, &self.items);
                let entries = prompt.entries.clone();
                let output = self.complete(prompt);
                Some(self.responses.write(body, entries, &output, unix_s))
            }
            ("GET", ["responses", id]) => self.responses.get(id),
            _ => {
                services::respond(input, &mut self.ids, unix_s).map(|body| Response::of(200, &body))
            }
        }
    }

    fn complete(&mut self, mut prompt: Prompt) -> Output {
        prompt.restore_calls(&self.items);
        prompt.schemas().for_each(described_keywords::restore);
        let index = policy::fitting_reply(&prompt, &self.replies);
        let reply = index.map(|index| &self.replies[index]);
        let output = policy::choose(&prompt, reply, self.replies.is_empty(), &mut self.ids);
        self.notices.append(&mut prompt.uncallable);
        self.notices.extend(
            index.map(|index| NoticeKind::Seen(List::Replies).about((index + 1).to_string())),
        );
        if !self.replies.is_empty() {
            // A test's own client may not describe its tools.
            let tools = prompt
                .tools
                .iter()
                .map(|tool| &tool.name)
                .chain(reply.into_iter().flat_map(ModelReply::tools));
            self.notices.extend(tools.map(|tool| NoticeKind::Seen(List::ReplyTools).about(tool)));
        }
        self.items.insert(output.message_id(), Entry::Answer);
        for call in &output.calls {
            self.items.insert(call.id.clone(), Entry::Call(call.clone()));
            self.items.insert(call.item_id(), Entry::Call(call.clone()));
        }
        output
    }
}
