//! The elements of a recorded page.

use std::collections::BTreeMap;

use html5gum::{DefaultEmitter, Token, Tokenizer};

use super::body::{File, Part};

pub(super) struct Element {
    pub(super) tag: String,
    attributes: BTreeMap<String, String>,
}

impl Element {
    pub(super) fn get(&self, name: &str) -> Option<String> {
        self.attributes.get(name).cloned()
    }

    pub(super) fn input_type(&self) -> String {
        self.get("type").unwrap_or_default().to_ascii_lowercase()
    }
}

pub(super) fn elements(html: &str) -> impl Iterator<Item = Element> {
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    Tokenizer::new_with_emitter(html, emitter).flatten().filter_map(|token| {
        let Token::StartTag(tag) = token else { return None };
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let attributes = tag.attributes.iter().map(|(name, value)| (text(name), text(value)));
        Some(Element { tag: text(&tag.name), attributes: attributes.collect() })
    })
}

/// Fills in the first form with a file input. Playwright does not record what Chromium sends for one.
pub(super) fn upload_form(html: &str) -> Option<Vec<(String, Part)>> {
    let has_file =
        |parts: &[(String, Part)]| parts.iter().any(|(_, part)| matches!(part, Part::File(_)));
    let mut parts = Vec::new();
    let mut select = None;
    for element in elements(html) {
        let name = element.get("name");
        let value = element.get("value").filter(|value| !value.is_empty());
        match (&*element.tag, &*element.input_type()) {
            ("form", _) if has_file(&parts) => break,
            ("form", _) => parts.clear(),
            ("select", _) => select = name,
            ("option", _) if value.is_some() => {
                parts.extend(select.take().zip(value.map(Part::Text)));
            }
            ("input", "file") => {
                let file = File {
                    name: "sample.png".into(),
                    media_type: "image/png".into(),
                    content: String::new(),
                };
                parts.extend(name.map(|name| (name, Part::File(file))));
            }
            ("input", "checkbox" | "radio") if element.get("checked").is_none() => {}
            ("input" | "textarea", kind) => {
                let typed = if matches!(kind, "" | "text") { "sample" } else { "" };
                parts.extend(name.map(|name| (name, Part::Text(value.unwrap_or(typed.into())))));
            }
            _ => {}
        }
    }
    has_file(&parts).then_some(parts)
}
