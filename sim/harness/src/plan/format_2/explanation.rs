//! Explanations as one text, as plans up to format 2, and the traces and shard results of their releases, have them.
//!
//! That text cannot tell a user's words from holdover's. One without a remedy is taken for a user's, whose numbered
//! lines are no steps.

use serde::{Deserialize, Deserializer};

use crate::rule::explanation::{Addendum, Explanation};

/// Reads the parts of an explanation, or recovers them from its text.
pub(crate) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<Explanation, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "the parts of an explanation, or its text")]
    enum Stored {
        Text(String),
        Parts(Explanation),
    }
    Ok(match Stored::deserialize(input)? {
        Stored::Text(text) => parse(&text),
        Stored::Parts(explanation) => explanation,
    })
}

pub(crate) fn parse(text: &str) -> Explanation {
    let (problem, remedies) = match text.rsplit_once("\nTo fix it: ") {
        Some((problem, remedies)) => (problem, Some(remedies)),
        None => (text, None),
    };
    let (last_part, addenda) = split_addenda(remedies.unwrap_or(problem));
    if remedies.is_none() {
        return Explanation { addenda, ..last_part.into() };
    }
    let remedies = last_part.split('\n').map(str::to_owned).collect();
    let mut parts = Explanation { remedies, addenda, ..problem.into() };
    for line in std::mem::take(&mut parts.evidence) {
        match line.strip_prefix(&format!("  {}. ", parts.steps.len() + 1)) {
            Some(step) if parts.further_evidence.is_empty() => parts.steps.push(step.into()),
            _ if parts.steps.is_empty() => parts.evidence.push(line),
            _ => parts.further_evidence.push(line),
        }
    }
    parts
}

fn split_addenda(mut text: &str) -> (&str, Vec<Addendum>) {
    let mut addenda = Vec::new();
    if let Some((before, remark)) = text.rsplit_once("; found by skipping idle time ") {
        addenda.push(Addendum::AfterSkip(remark.into()));
        text = before;
    }
    if let Some((before, clients)) = text.rsplit_once("; in addition, ") {
        addenda.insert(0, Addendum::StuckClients(clients.into()));
        text = before;
    }
    (text, addenda)
}

/// The name in `on HOST: ...`. A user's own text may start like that too, so it may be no host.
pub(crate) fn reporting_host(explanation: &Explanation) -> Option<String> {
    Some(explanation.consequence.strip_prefix("on ")?.split_once(": ")?.0.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rule::with_remedies;

    #[test]
    fn the_parts_are_recovered() {
        let automatic = with_remedies("7 is lost:\n    | 1. a", &["Retry.", "Or not."])
            .with_steps(vec!["ann paid".into(), "web stopped".into()])
            .with_evidence("\n  It was 8.");
        for mut explanation in [automatic, "two are unpaid:\n  1. ann\n  2. bob".into()] {
            assert_eq!(parse(&explanation.to_string()), explanation);
            explanation.addenda = vec![
                Addendum::StuckClients("ann waits".into()),
                Addendum::AfterSkip("to 2 h".into()),
            ];
            assert_eq!(parse(&explanation.to_string()), explanation);
        }
    }

    #[test]
    fn the_reporting_host_is_recovered() {
        assert_eq!(reporting_host(&parse("on bank-1: paid: twice")).unwrap(), "bank-1");
        assert_eq!(reporting_host(&parse("paid: twice")), None);
    }
}
