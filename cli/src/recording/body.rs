//! The body of a recorded request.

use serde_json::Value;
use url::form_urlencoded;

pub(super) enum Body {
    Empty,
    /// The request had one, but the browser did not keep it.
    Missing,
    Json(Value),
    Form(Vec<(String, String)>),
    Multipart(Vec<(String, Part)>),
    Other(File),
}

pub(super) enum Part {
    Text(String),
    File(File),
}

pub(super) struct File {
    pub(super) name: String,
    pub(super) media_type: String,
    /// Chromium leaves it empty, and Firefox garbles one that is no text.
    pub(super) content: String,
}

pub(super) fn read(request: &Value, content_type: Option<&str>, length: Option<&str>) -> Body {
    let data = &request["postData"];
    let media_type = content_type.or(data["mimeType"].as_str()).unwrap_or_default();
    let is_type = |start| media_type.to_ascii_lowercase().starts_with(start);
    let text = data["text"].as_str().unwrap_or_default();
    let parameters = data["params"].as_array().map_or(&[][..], Vec::as_slice);
    let has_length =
        length.is_some_and(|length| length != "0") || request["bodySize"].as_i64() > Some(0);
    if is_type("multipart/form-data") {
        let listed =
            || (!parameters.is_empty()).then(|| parameters.iter().map(listed_part).collect());
        parts(text).or_else(listed).map_or(Body::Missing, Body::Multipart)
    } else if text.is_empty() && !parameters.is_empty() {
        Body::Form(
            parameters.iter().map(|pair| (string(&pair["name"]), string(&pair["value"]))).collect(),
        )
    } else if text.is_empty() && !has_length {
        Body::Empty
    } else if text.is_empty() && (media_type.contains("json") || media_type.contains("urlencoded"))
    {
        Body::Missing
    } else if let Ok(value @ (Value::Object(_) | Value::Array(_))) = serde_json::from_str(text) {
        Body::Json(value)
    } else if is_type("application/x-www-form-urlencoded") {
        Body::Form(form_urlencoded::parse(text.as_bytes()).into_owned().collect())
    } else {
        Body::Other(File {
            name: "body".into(),
            media_type: media_type.into(),
            content: text.into(),
        })
    }
}

fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().into()
}

fn listed_part(parameter: &Value) -> (String, Part) {
    let value = string(&parameter["value"]);
    let media_type = string(&parameter["contentType"]);
    let part = match parameter["fileName"].as_str() {
        name if value == "(binary)" => Part::File(File {
            name: name.unwrap_or("upload").into(),
            media_type,
            content: String::new(),
        }),
        Some(name) => Part::File(File { name: name.into(), media_type, content: value }),
        None => Part::Text(value),
    };
    (string(&parameter["name"]), part)
}

/// Browsers write only this form of multipart. Firefox may put headers before the first boundary.
fn parts(text: &str) -> Option<Vec<(String, Part)>> {
    let boundary = text.lines().find(|line| line.starts_with("--"))?;
    let (all, _) = text.rsplit_once(&format!("{boundary}--"))?;
    let part = |piece: &str| {
        let (head, content) = piece.strip_suffix("\r\n")?.split_once("\r\n\r\n")?;
        let quoted =
            |start| Some(head.split_once(start)?.1.split_once('"')?.0.replace("%22", "\""));
        let media_type = head.lines().find_map(|line| {
            line.to_ascii_lowercase().strip_prefix("content-type: ").map(String::from)
        });
        let part = match quoted("; filename=\"") {
            Some(name) => Part::File(File {
                name,
                media_type: media_type.unwrap_or_default(),
                content: content.into(),
            }),
            None => Part::Text(content.into()),
        };
        Some((quoted("; name=\"")?, part))
    };
    all.split(boundary).skip(1).map(part).collect()
}
