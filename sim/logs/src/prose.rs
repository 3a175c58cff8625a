//! An ordinary log line, in the forms in which a pattern may match it.

use serde_json::{Map, Value};

use crate::literal::Lines;
use crate::mapping::Mapping;
use crate::node::Node;
use crate::record::Record;
use crate::text;

/// The contents of one line.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Prose {
    /// The messages of a structured record, unescaped, and then the whole line. None has colour codes.
    pub texts: Vec<String>,
    /// The line's JSON or logfmt fields.
    pub fields: Map<String, Value>,
}

/// Reads the lines of one stream.
#[derive(Debug, Default)]
pub struct ProseReader(Lines);

impl ProseReader {
    /// Returns no text for source code in a stack trace, which may quote a logging call.
    pub fn read(&mut self, line: &str) -> Prose {
        let (line, mapping) = (plain(line), Mapping::default());
        if self.0.is_source(&line) {
            return Prose::default();
        }
        let members = match serde_json::from_str(&line) {
            Ok(Node::Object(members)) => members,
            _ => text::parse(&line, &mapping).members,
        };
        let record = Record::new(0, &members, None, &mapping);
        let (mut texts, mut fields) = (Vec::new(), record.to_json());
        for message in record.messages() {
            let mut trace = Lines::default();
            let lines = message.lines().map(plain).filter(|line| !trace.is_source(line));
            texts.push(lines.collect::<Vec<_>>().join("\n"));
        }
        // An object after a prefix is called `log`, and its fields have been copied out of it.
        fields.retain(|key, value| key != "event" && !(key == "log" && value.is_object()));
        // The escaped form of a traceback would bring its source code back.
        if !line.contains(r#"  File \""#) {
            texts.push(line.clone());
        }
        Prose { texts, fields }
    }
}

/// A line without its colour codes and other terminal commands.
pub fn plain(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string().trim_end_matches('\r').into()
}
