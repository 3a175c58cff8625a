//! The requests that agents make beside completions, none of which is an effect.

use data_encoding::BASE64;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::output::{Ids, tokens};
use crate::body::Input;
use crate::words;

const DIMENSIONS: u64 = 1_536;
const LARGE_DIMENSIONS: u64 = 3_072;
const DIMENSIONS_MAX: u64 = 4_096;

/// `OpenAI`'s limit on the inputs of one request.
const INPUTS_MAX: usize = 2_048;

const MODERATION_CATEGORIES: &str = "harassment harassment/threatening hate hate/threatening illicit illicit/violent \
    self-harm self-harm/instructions self-harm/intent sexual sexual/minors violence violence/graphic";

pub(super) fn respond(input: &Input<'_>, ids: &mut Ids, unix_s: i64) -> Option<Value> {
    let body = &input.body;
    let end = [input.segment_from_end(1), input.segment_from_end(0)];
    Some(match (&*input.request.method, end) {
        ("POST", [_, "embeddings"]) => embeddings(body),
        ("POST", ["messages", "count_tokens"] | ["responses", "input_tokens"]) => {
            json!({ "object": "response.input_tokens", "input_tokens": tokens(body) })
        }
        ("POST", ["traces", "ingest"]) => json!({}),
        ("POST", [_, "moderations"]) => {
            let mut result = json!({ "flagged": false, "categories": {}, "category_scores": {} });
            for category in MODERATION_CATEGORIES.split_whitespace() {
                result["categories"][category] = false.into();
                result["category_scores"][category] = 0.0.into();
                result["category_applied_input_types"][category] = json!(["text"]);
            }
            let results = vec![result; inputs(body).len()];
            json!({ "id": format!("modr-{}", ids.word()), "model": "stand-in", "results": results })
        }
        ("POST", [_, "conversations"]) => {
            let id = format!("conv_{}", ids.word());
            json!({ "id": id, "object": "conversation", "created_at": unix_s, "metadata": {} })
        }
        ("GET", [_, "models"]) => json!({
            "object": "list", "data": [model("stand-in")],
            "has_more": false, "first_id": "stand-in", "last_id": "stand-in",
        }),
        ("GET", ["models", name]) => model(name),
        _ => return None,
    })
}

/// It has the fields of both providers.
fn model(name: &str) -> Value {
    json!({
        "id": name, "object": "model", "created": 0, "owned_by": "stand-in",
        "type": "model", "display_name": name, "created_at": "1970-01-01T00:00:00Z",
    })
}

/// A list of numbers is one input, which has been split into tokens.
fn inputs(body: &Value) -> Vec<&Value> {
    match &body["input"] {
        Value::Array(list) if !list.iter().all(Value::is_number) => {
            list.iter().take(INPUTS_MAX).collect()
        }
        single => vec![single],
    }
}

fn embeddings(body: &Value) -> Value {
    let name = body["model"].as_str().unwrap_or("stand-in");
    let usual = if name.ends_with("-3-large") { LARGE_DIMENSIONS } else { DIMENSIONS };
    let dimensions = body["dimensions"].as_u64().unwrap_or(usual).clamp(1, DIMENSIONS_MAX);
    let data = inputs(body).into_iter().enumerate().map(|(index, text)| {
        let vector = vector(&words::text(text), dimensions);
        let embedding = if body["encoding_format"] == "base64" {
            let bytes: Vec<_> = vector.iter().flat_map(|part| part.to_le_bytes()).collect();
            BASE64.encode(&bytes).into()
        } else {
            Value::from(vector)
        };
        json!({ "object": "embedding", "index": index, "embedding": embedding })
    });
    let count = tokens(&body["input"]);
    json!({
        "object": "list", "model": name, "data": data.collect::<Value>(),
        "usage": { "prompt_tokens": count, "total_tokens": count },
    })
}

/// A unit vector that counts a text's words, so that texts with the same words are close. Generated words are left
/// out, or a stored embedding of an answer would differ with its wording.
fn vector(text: &str, dimensions: u64) -> Vec<f32> {
    let mut vector: Vec<_> = (0..dimensions).map(|_| 0.0_f32).collect();
    let text = text.to_lowercase();
    let is_generated = |word: &str| word.len() >= 8 && word.contains(char::is_numeric);
    for word in words::tokens(&text).filter(|word| !is_generated(word)).chain([""]) {
        let hash = Sha256::digest(word);
        let place = usize::from(u16::from_le_bytes([hash[0], hash[1]])) % vector.len();
        vector[place] += 1.0;
    }
    let length = vector.iter().map(|part| part * part).sum::<f32>().sqrt();
    vector.iter().map(|part| part / length).collect()
}
