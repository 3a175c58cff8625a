//! The HTTP APIs through which tests read the mail of a catcher.
//!
//! Their routes do not overlap, apart from `/api/v1/messages`, which is Mailpit's. None of these requests is an
//! effect, and the rules still count a message that a test has deleted.

mod inbox;
mod letter;
mod maildev;
mod mailhog;
mod mailpit;
#[cfg(test)]
mod tests;

pub(super) use self::inbox::Inbox;
use self::inbox::Query;
use crate::message::{Request, Response};

pub(super) fn answer(inbox: &mut Inbox, request: &Request) -> Response {
    let (path, query) = request.target.split_once('?').unwrap_or((&request.target, ""));
    let query = Query {
        method: &request.method,
        segments: path.split('/').filter(|segment| !segment.is_empty()).collect(),
        parameters: form_urlencoded::parse(query.as_bytes()).into_owned().collect(),
        body: &request.body,
    };
    let apis = [mailpit::answer, mailhog::answer, maildev::answer];
    apis.iter().find_map(|answer| answer(inbox, &query)).unwrap_or_else(|| {
        let message = "There is no such message or route. The stand-in lists its mail at /api/v1/messages (Mailpit), \
                       /api/v2/messages (MailHog) and /email or /api/email (MailDev).";
        Response::error(404, "not_found", message)
    })
}
