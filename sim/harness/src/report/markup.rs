//! Text within XML and HTML.

/// A text without what has a meaning there, and without what may not stand in XML at all.
///
/// ```
/// use holdover::report::markup::escaped;
///
/// assert_eq!(escaped("a < b & \u{1b}[31m"), "a &lt; b &amp; [31m");
/// ```
pub fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\n' | '\t' => escaped.push(letter),
            '\u{fffe}' | '\u{ffff}' => {}
            letter if letter.is_control() => {}
            letter => escaped.push(letter),
        }
    }
    escaped
}
