//! The actions that the label of a route takes for values, such as `reset-password` in `POST /auth/{id}`.
//!
//! Plans and settings store labels, and the rules pair requests by them, so only a request's name shows its action.
//! Nothing but its words tells an action from a value such as `ann-smith`.

use crate::field_name::{grants_access, is_credential_setting};
use crate::request::Request;
use crate::words::{ID, is_name, is_word};

/// An action starts or ends with one of these.
const VERBS: &str = "accept activate add apply approve archive assign cancel capture change charge check claim clear \
    close complete confirm connect convert copy create deactivate decline delete disable disconnect download edit \
    enable export fetch find finish forget forgot generate get import invite join leave link list lock log login \
    logout merge move pause pay place process publish redeem refresh refund regenerate register reject remove rename \
    renew request resend reserve reset restore resume retry revoke rotate run save search send set setup sign start \
    stop submit subscribe switch sync toggle transfer unlink unlock unsubscribe update upgrade upload validate verify";

/// More words are a title or a passphrase.
const WORDS_MAX: usize = 4;

impl Request {
    /// The request with the actions of its route in its labels, if they hide any.
    pub fn with_actions(&self) -> Option<Self> {
        let is_pipeline = self.shape.contains("; ");
        if is_pipeline || !self.target.starts_with('/') || !self.text.contains(&self.target) {
            return None;
        }
        let route = with_actions(&self.target, self.shape.split(' ').next()?);
        // An action comes from the shape, which is not masked.
        if route == self.target || self.has_secret() {
            return None;
        }
        let mut request = self.clone();
        for text in request.longer_texts.iter_mut().chain([&mut request.text]) {
            *text = text.replacen(&self.target, &route, 1);
        }
        Some(request)
    }
}

fn with_actions(route: &str, path: &str) -> String {
    let mut segments: Vec<_> = route.split('/').collect();
    let mut previous = "";
    for (segment, exact) in segments.iter_mut().zip(path.split('/')) {
        let may_be_secret = grants_access(previous) || is_credential_setting(previous);
        // `/users/ann/log-out` must not take the label of `/users/7/log-out`, which is another site.
        let is_taken = previous == ID && is_name(exact);
        if *segment == ID && is_action(exact) && !may_be_secret && !is_taken {
            *segment = exact;
        }
        previous = exact;
    }
    segments.join("/")
}

fn is_action(segment: &str) -> bool {
    let words: Vec<_> = segment.split(['-', '_']).collect();
    let [first, .., last] = words[..] else { return false };
    words.len() <= WORDS_MAX
        && !segment.contains(char::is_uppercase)
        && words.iter().all(|word| !word.is_empty() && is_word(word))
        && VERBS.split(' ').any(|verb| verb == first || verb == last)
}
