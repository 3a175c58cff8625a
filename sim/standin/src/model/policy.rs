//! Chooses a model's response from the request alone, so that a retry gets the same calls.
//!
//! Without replies, it calls each tool once in a turn and then answers. For example, five tools take four responses:
//! the first two, the next two, the last, and the answer. Agents commonly allow five steps, and the last tool is
//! often one that ends their run.

use serde_json::{Map, Value, json};

use super::output::{Ids, Output};
use super::prompt::{AnswerFormat, Prompt, ToolCall, ToolChoice};
use super::reply::ModelReply;
use super::tools::Tool;
use super::{arguments, failure};
use crate::words;

/// The index of the first reply that fits.
pub(super) fn fitting_reply(prompt: &Prompt, replies: &[ModelReply]) -> Option<usize> {
    let lower_case = prompt.user_text().to_lowercase();
    replies.iter().position(|reply| fits(reply, prompt, &lower_case))
}

/// Follows the fitting reply, if any. A model without any replies `is_unscripted`.
pub(super) fn choose(
    prompt: &Prompt,
    reply: Option<&ModelReply>,
    is_unscripted: bool,
    ids: &mut Ids,
) -> Output {
    let user_text = prompt.user_text();
    let mut calls = Vec::new();
    for (name, arguments) in reply.iter().flat_map(|reply| &reply.calls) {
        calls.push((
            name.clone(),
            prompt.tools.iter().find(|tool| tool.name == *name),
            arguments.clone(),
        ));
    }
    if calls.is_empty() {
        let tools = next_tools(prompt, is_unscripted);
        calls.extend(tools.into_iter().map(|tool| (tool.name.clone(), Some(tool), Map::new())));
    }
    let call = |(tool, offered, scripted): (String, Option<&Tool>, Map<String, Value>)| {
        let form = offered.map_or_default(|tool| tool.form.clone());
        let made = offered.map(|tool| arguments::of(&tool.schema, &user_text, &ids.word()));
        let mut all = if let Some(Value::Object(made)) = made { made } else { Map::new() };
        all.extend(scripted);
        ToolCall { id: format!("call_{}", ids.word()), tool, arguments: all.into(), form }
    };
    let calls: Vec<_> = calls.into_iter().map(call).collect();
    let mut text = reply.and_then(|reply| reply.text.clone());
    if calls.is_empty() {
        // No prose claims success after an error. A program may depend on the shape of scripted JSON.
        text.take_if(|text| prompt.has_failure() && !is_json(text) && !failure::is_reported(text));
        text.get_or_insert_with(|| own_answer(prompt, &user_text, &ids.word()));
    }
    Output { id: ids.word(), text, calls }
}

fn fits(reply: &ModelReply, prompt: &Prompt, user_text: &str) -> bool {
    let results = prompt.latest_results();
    let is_due = match &reply.after {
        Some(tool) => results.contains(&Some(tool.as_str())),
        None => results.is_empty(),
    };
    is_due
        && reply.user.as_ref().is_none_or(|text| user_text.contains(text))
        && if reply.calls.is_empty() { may_say(reply, prompt) } else { may_call(reply, prompt) }
}

/// A request for JSON never gets prose.
fn may_say(reply: &ModelReply, prompt: &Prompt) -> bool {
    matches!(prompt.format, AnswerFormat::Text)
        || reply.text.as_ref().is_none_or(|text| is_json(text))
}

fn is_json(text: &str) -> bool {
    serde_json::from_str::<Value>(text).is_ok()
}

fn may_call(reply: &ModelReply, prompt: &Prompt) -> bool {
    let is_allowed = |tool: &String| match &prompt.choice {
        ToolChoice::Never => false,
        ToolChoice::Named(name) => name == tool,
        // A test's own client may not describe its tools.
        _ if prompt.tools.is_empty() => matches!(prompt.format, AnswerFormat::Text),
        _ => prompt.tools.iter().any(|offered| offered.name == *tool),
    };
    // Otherwise two replies could call each other for ever.
    let was_made = |(tool, arguments): &(String, Map<String, Value>)| {
        prompt.calls().any(|call| {
            call.tool == *tool
                && arguments.iter().all(|(name, value)| call.arguments.get(name) == Some(value))
        })
    };
    reply.calls.iter().all(|(tool, _)| is_allowed(tool)) && !reply.calls.iter().all(was_made)
}

/// The tools to call now. Unless the model `is_unscripted`, it calls one only if it must.
fn next_tools(prompt: &Prompt, is_unscripted: bool) -> Vec<&Tool> {
    let tools = &prompt.tools;
    // A result of an unknown call says nothing about which tools are left.
    let has_unknown_result = prompt.latest_results().contains(&None);
    match &prompt.choice {
        ToolChoice::Named(name) => return tools.iter().filter(|it| it.name == *name).collect(),
        ToolChoice::Never => return Vec::new(),
        ToolChoice::Auto if !is_unscripted || has_unknown_result => return Vec::new(),
        ToolChoice::Auto | ToolChoice::Any => {}
    }
    let Some((last, others)) = tools.split_last() else { return Vec::new() };
    let is_left = |tool: &&Tool| prompt.calls().all(|call| !call.is_of(tool));
    if is_unscripted {
        let (first, second) = others.split_at(others.len().div_ceil(2));
        for group in [first, second, std::slice::from_ref(last)] {
            let most = if prompt.is_serial { 1 } else { group.len() };
            let left: Vec<_> = group.iter().filter(is_left).take(most).collect();
            if !left.is_empty() {
                return left;
            }
        }
    }
    Vec::from_iter((prompt.choice == ToolChoice::Any).then_some(last))
}

fn own_answer(prompt: &Prompt, user_text: &str, word: &str) -> String {
    let wording = if prompt.has_failure() { &format!("{word} (a tool has failed)") } else { word };
    let text = format!("Answer {wording} comes from a stand-in for a model.");
    match &prompt.format {
        AnswerFormat::Text => text,
        AnswerFormat::Json => json!({ "answer": text }).to_string(),
        AnswerFormat::Schema(schema) => match arguments::of(schema, user_text, wording) {
            string @ Value::String(_) => string.to_string(),
            value => words::text(&value),
        },
    }
}
