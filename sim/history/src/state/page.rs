//! Takes a page of HTML apart into what a browser would show.

use html5gum::{DefaultEmitter, Token, Tokenizer};
use serde_json::{Deserializer, Value};

use super::leaves::{Leaf, add_json, pattern};
use crate::comparison::{is_generated, replace_words};

/// The visible text of a page, the values of its controls, and the JSON from which its scripts render more.
///
/// A text's path has the tag before it, and its column if it is in a table. Every path starts with `<`.
pub(super) fn leaves(bytes: &[u8]) -> Vec<Leaf> {
    let mut emitter = DefaultEmitter::default();
    emitter.naively_switch_states(true);
    let mut leaves = Vec::new();
    let mut tag = String::new();
    let mut column = 0;
    for token in Tokenizer::new_with_emitter(bytes, emitter).flatten() {
        match token {
            Token::StartTag(start) => {
                tag = text(&start.name);
                if tag == "tr" {
                    column = 0;
                } else if tag == "td" {
                    column += 1;
                }
                let attributes = start.attributes.iter();
                let attributes: Vec<_> =
                    attributes.map(|(name, value)| [text(name), text(value)]).collect();
                add_attributes(&tag, &attributes, &mut leaves);
                if tag == "option" && attributes.iter().any(|[name, _]| name == "selected") {
                    tag += " selected";
                }
            }
            Token::EndTag(end) => {
                tag = format!("/{}", text(&end.name));
                if tag == "/tr" || tag == "/table" {
                    column = 0;
                }
            }
            Token::String(script) if tag == "script" => add_script(&text(&script), &mut leaves),
            Token::String(shown) if tag != "style" => {
                let shown = text(&shown).split_whitespace().collect::<Vec<_>>().join(" ");
                let place =
                    if column == 0 { String::new() } else { format!(" in column {column}") };
                if !shown.is_empty() {
                    leaves.push(Leaf::new(&format!("<{tag}>{place}"), shown));
                }
            }
            _ => {}
        }
    }
    leaves
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

fn add_attributes(tag: &str, attributes: &[[String; 2]], leaves: &mut Vec<Leaf>) {
    for [name, value] in attributes {
        if let Ok(document @ (Value::Object(_) | Value::Array(_))) = serde_json::from_str(value) {
            add_json(&format!("<{tag} {name}>"), &document, leaves);
        }
    }
    if !matches!(tag, "input" | "meter" | "progress") {
        return;
    }
    let get =
        |wanted| attributes.iter().find(|[name, _]| name == wanted).map(|[_, value]| &**value);
    let value = get("value").unwrap_or_default();
    let shown = match &*get("type").unwrap_or_default().to_ascii_lowercase() {
        "hidden" | "password" => return,
        "checkbox" | "radio" if get("checked").is_some() => &format!("[x] {value}"),
        _ => value,
    };
    let name = pattern(get("name").unwrap_or("value"));
    leaves.push(Leaf::new(&format!("<{tag}>.{name}"), shown));
}

/// Adds the JSON that a script is, assigns or passes to a function.
fn add_script(mut script: &str, leaves: &mut Vec<Leaf>) {
    loop {
        script = script.trim_start();
        if script.starts_with(['{', '[']) {
            let mut documents = Deserializer::from_str(script).into_iter();
            if let Some(Ok(document)) = documents.next() {
                add_json("<script>", &document, leaves);
                script = &script[documents.byte_offset()..];
            }
        }
        let Some((_, rest)) = script.split_once(['=', '(']) else { return };
        script = rest;
    }
}

/// The hidden fields and links of a page, and the ids in its text. A client takes its tokens and ids from these.
pub(super) fn offered_values(bytes: &[u8]) -> Vec<Leaf> {
    let mut values = Vec::new();
    for token in Tokenizer::new(bytes).flatten() {
        let Token::StartTag(tag) = token else { continue };
        for (name, value) in &tag.attributes {
            values.push(Leaf::new(&text(name), text(value)));
        }
    }
    for leaf in leaves(bytes) {
        replace_words(&leaf.value, |word| {
            if is_generated(word) {
                values.push(Leaf::new(&leaf.path, word));
            }
            false
        });
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_has_its_text_its_controls_and_its_embedded_data() {
        for (page, expected) in [
            ("<script>a<b>c</script><p id=x>Tom &amp;\n Ann</p><!-- 1 -->", "<p>=Tom & Ann"),
            ("<tr><td>mug<td>2</tr>", "<td> in column 1=mug|<td> in column 2=2"),
            ("<input name=paid value=25><input type=hidden value=x>", "<input>.paid=25"),
            ("<input type=radio name=size value=s checked>", "<input>.size=[x] s"),
            ("<option>a<option selected>b", "<option>=a|<option selected>=b"),
            ("<div data-page='{&quot;paid&quot;: 25}'>", "<div data-page>.paid=25"),
            (r#"<script type="application/json"> {"paid": 25}</script>"#, "<script>.paid=25"),
            (r#"<script>a = {b}; c = {"d": 1}; e([2])</script>"#, "<script>.d=1|<script>[]=2"),
        ] {
            let lines =
                leaves(page.as_bytes()).into_iter().map(|leaf| [leaf.path, leaf.value].join("="));
            assert_eq!(lines.collect::<Vec<_>>().join("|"), expected);
        }
    }
}
