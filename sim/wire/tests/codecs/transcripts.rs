//! What each recording decodes to. `HOLDOVER_RENDER=1` rewrites the expected text.

use std::fs;

use holdover_wire::{Protocol, ResponseClass, Side, Transcript, Turn};

use crate::chunks::{self, Chunk};
use crate::{properties, recordings};

/// One line for each turn.
pub(crate) fn describe(chunks: &[Chunk<'_>]) -> Vec<String> {
    let transcript = properties::transcript(chunks);
    transcript.turns.iter().map(|turn| describe_turn(&transcript, turn)).collect()
}

fn describe_turn(transcript: &Transcript, turn: &Turn) -> String {
    let Some(request) = &turn.request else { return "undecoded".into() };
    assert!(!format!("{request:?}").contains("secret"), "{request:?}");
    let mut parts = vec![request.text.clone()];
    if turn.expects_response {
        let answer = transcript.answer(turn).map(|answer| answer.response.kind);
        parts.push(format!("=> {}", answer.as_deref().unwrap_or("no response")));
    }
    let facts = [
        (turn.from == Side::Server, "[push]"),
        (request.is_setup, "[setup]"),
        (request.writes, "[write]"),
        (turn.class == Some(ResponseClass::Empty), "[empty]"),
        (matches!(turn.class, Some(ResponseClass::Error(_))), "[failed]"),
        (turn.transaction.is_uncommitted, "[uncommitted]"),
    ];
    parts.extend(facts.iter().filter(|(holds, _)| *holds).map(|(_, fact)| (*fact).to_owned()));
    parts.extend(turn.transaction.commits.iter().map(|write| format!("[commits {}]", write.text)));
    if transcript.protocol.unwrap().has_statements && !request.text.contains(&request.shape) {
        parts.push(format!("| {}", request.shape));
    }
    parts.join(" ")
}

#[test]
fn recordings_have_the_expected_requests_responses_and_transactions() {
    for protocol in Protocol::ALL {
        let sections = recordings::of(protocol).into_iter().map(|(name, recording)| {
            format!("# {name}\n{}\n", describe(&chunks::parse(&recording)).join("\n"))
        });
        let text = sections.collect::<Vec<_>>().join("\n");
        let path = recordings::directory(protocol).with_extension("txt");
        if std::env::var_os("HOLDOVER_RENDER").is_some() {
            fs::write(&path, &text).unwrap();
        }
        assert!(text == fs::read_to_string(&path).unwrap(), "{} is now:\n{text}", path.display());
    }
}
