//! The encoding of reference-system messages as tool calls and results.
//!
//! A request's kind is the tool name, and its fields are the arguments. The operation's identity
//! travels in `_meta`. A result omits fields that the client already knows from its request.

use holdover_mcp::envelope::{Carried as _, EnvelopeError, Origin, PREFIX};
use holdover_mcp::receipt;
use holdover_model::envelope::Envelope;
use holdover_model::event::Rejection;
use holdover_model::identity::AttemptId;
use holdover_model::intent::PayloadHash;
use holdover_model::receipt::Receipt;
use holdover_model::resource::ResourceVersion;
use holdover_model::role::{Actor, Answer, Message};
use rmcp::ErrorData;
use rmcp::model::{
    CallToolRequestParams, CallToolResult, JsonObject, MetaObject, RequestParamsMeta as _,
};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The argument that names the caller, since there is no authentication.
const FROM: &str = "from";

/// Each tool's name, with the name of its `Message` variant.
const TOOLS: [(&str, &str); 4] =
    [("perform", "Perform"), ("read", "Read"), ("apply", "Apply"), ("reconcile", "Reconcile")];

/// The fields of a result other than the receipt.
#[derive(Debug, Default, Serialize, Deserialize)]
struct ResultFields {
    /// Set if the operation failed. If true, a person must approve a new one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    is_blocked: Option<bool>,
    /// The reason for rejecting a mutation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reason: Option<Rejection>,
    /// The latest attempt that reconciliation has closed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    closed: Option<AttemptId>,
    /// The resource's version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<ResourceVersion>,
    /// The resource's current value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value: Option<PayloadHash>,
}

/// Encodes a request as a tool call.
pub(super) fn encode_call(me: &Actor, request: &Message) -> CallToolRequestParams {
    let data = serde_json::to_value(request).expect("messages are plain data");
    let Value::Object(data) = data else { unreachable!("a message has fields") };
    let (_, arguments) = data.into_iter().next().expect("a message has one variant tag");
    let Value::Object(mut arguments) = arguments else { unreachable!("a message has fields") };
    arguments.insert(FROM.into(), json!(me));
    arguments.remove("envelope");
    let mut call = CallToolRequestParams::new(request.kind()).with_arguments(arguments);
    match request {
        Message::Apply { envelope, .. } => {
            let meta = call.meta_or_default();
            envelope.write(meta);
            let baggage = baggage(meta);
            meta.set_baggage(baggage);
        }
        Message::Perform { call_id, consent, intent, .. } => {
            let origin = Origin {
                intent_hash: intent.hash(),
                run_id: intent.record().run_id.clone(),
                call_id: call_id.clone(),
                approval_id: consent.approval_id.clone(),
            };
            origin.write(call.meta_or_default());
        }
        _ => {}
    }
    call
}

/// Encodes the envelope as trace baggage. Hops that drop unknown keys still forward baggage, so
/// logs can attribute an effect even when the destination cannot.
fn baggage(meta: &MetaObject) -> String {
    let ours = meta.iter().filter_map(|(key, value)| Some((key.strip_prefix(PREFIX)?, value)));
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    ours.map(|(name, value)| format!("{name}={}", text(value))).collect::<Vec<_>>().join(",")
}

/// Decodes the envelope from trace baggage.
fn from_baggage(baggage: &str) -> Result<Envelope, EnvelopeError> {
    let entries = baggage.split(',').filter_map(|entry| entry.split_once('='));
    let entry = |(name, value): (&str, &str)| (format!("{PREFIX}{name}"), value.into());
    Envelope::read(&MetaObject(entries.map(entry).collect()))
}

/// A decoded tool call.
pub(super) struct DecodedCall {
    pub(super) from: Actor,
    pub(super) request: Message,
    /// Whether the envelope arrived in its own `_meta` keys rather than only as baggage.
    pub(super) has_envelope: bool,
}

/// Decodes a call, or returns an error for the caller.
pub(super) fn decode_call(
    call: CallToolRequestParams,
    meta: &MetaObject,
) -> Result<DecodedCall, ErrorData> {
    let invalid = |error: serde_json::Error| ErrorData::invalid_params(error.to_string(), None);
    let named = TOOLS.iter().find(|(tool, _)| *tool == call.name);
    let Some((tool, kind)) = named else {
        return Err(ErrorData::invalid_params(format!("no tool is called `{}`", call.name), None));
    };
    let mut arguments = call.arguments.unwrap_or_default();
    let from = arguments.remove(FROM).unwrap_or_default();
    let from = serde_json::from_value(from).map_err(invalid)?;
    let mut has_envelope = false;
    match *tool {
        "apply" => {
            let envelope = Envelope::read(meta);
            has_envelope = envelope.is_ok();
            let envelope = envelope
                .or_else(|missing| meta.get_baggage().ok_or(missing).and_then(from_baggage))?;
            arguments.insert("envelope".into(), json!(envelope));
        }
        "perform" => {
            Origin::read(meta)?;
        }
        _ => {}
    }
    let data = JsonObject::from_iter([((*kind).to_owned(), Value::Object(arguments))]);
    let request = serde_json::from_value(Value::Object(data)).map_err(invalid)?;
    Ok(DecodedCall { from, request, has_envelope })
}

/// Whether `response` belongs to `request`.
pub(super) fn is_response_to(request: &Message, response: &Message) -> bool {
    match (request, response) {
        (Message::Perform { intent, .. }, Message::Answered { intent_hash, .. }) => {
            intent.hash() == *intent_hash
        }
        (
            Message::Read { resource, intent_hash },
            Message::State { resource: echoed_id, intent_hash: echoed_hash, .. },
        ) => resource == echoed_id && intent_hash == echoed_hash,
        (
            Message::Apply { envelope, .. },
            Message::Applied { intent_hash, attempt_id, .. }
            | Message::Rejected { intent_hash, attempt_id, .. },
        ) => envelope.intent_hash == *intent_hash && envelope.attempt_id == *attempt_id,
        (
            Message::Reconcile { operation_id, intent_hash, .. },
            Message::Reconciled { operation_id: echoed_id, intent_hash: echoed_hash, .. },
        ) => operation_id == echoed_id && intent_hash == echoed_hash,
        _ => false,
    }
}

/// Encodes a response as a tool result.
pub(super) fn encode_result(response: &Message) -> CallToolResult {
    let empty = ResultFields::default();
    let (fields, receipt) = match response {
        Message::Answered { answer, .. } => match answer {
            Answer::Committed(receipt) => (empty, receipt.as_ref()),
            Answer::Failed => (ResultFields { is_blocked: Some(false), ..empty }, None),
            Answer::Blocked => (ResultFields { is_blocked: Some(true), ..empty }, None),
        },
        Message::Applied { receipt, .. } => (empty, Some(receipt)),
        Message::Rejected { reason, .. } => (ResultFields { reason: Some(*reason), ..empty }, None),
        Message::Reconciled { attempt_id, receipt, .. } => {
            (ResultFields { closed: Some(*attempt_id), ..empty }, receipt.as_ref())
        }
        Message::State { version, value, .. } => {
            (ResultFields { version: Some(*version), value: *value, ..empty }, None)
        }
        _ => unreachable!("`is_response_to` accepts only the variants above"),
    };
    let has_failed = fields.is_blocked.is_some() || fields.reason.is_some();
    let mut content = serde_json::to_value(fields).expect("the fields are plain data");
    if let Some(receipt) = receipt {
        content[receipt::KEY] = receipt::write(receipt);
    }
    let mut result = if has_failed {
        CallToolResult::structured_error(content)
    } else {
        CallToolResult::structured(content)
    };
    // Drop the text copy of the structured content, which only people and older clients need.
    result.content.clear();
    result
}

/// Decodes a result. A malformed result is treated as no response.
pub(super) fn decode_result(request: &Message, result: &CallToolResult) -> Option<Message> {
    let fields = ResultFields::deserialize(result.structured_content.as_ref()?).ok()?;
    let receipt: Option<Receipt> = receipt::read(result).ok();
    Some(match request.clone() {
        Message::Perform { intent, .. } => Message::Answered {
            intent_hash: intent.hash(),
            answer: match fields.is_blocked {
                None => Answer::Committed(receipt),
                Some(false) => Answer::Failed,
                Some(true) => Answer::Blocked,
            },
        },
        Message::Read { resource, intent_hash } => {
            Message::State { resource, version: fields.version?, value: fields.value, intent_hash }
        }
        Message::Apply { envelope, .. } => {
            let Envelope { operation_id, intent_hash, attempt_id, .. } = envelope;
            match fields.reason {
                Some(reason) => Message::Rejected { operation_id, intent_hash, attempt_id, reason },
                None => Message::Applied { intent_hash, attempt_id, receipt: receipt? },
            }
        }
        Message::Reconcile { operation_id, intent_hash, .. } => {
            Message::Reconciled { operation_id, intent_hash, attempt_id: fields.closed?, receipt }
        }
        _ => return None,
    })
}
