//! JUnit XML output for CI systems.
//!
//! The output uses only what the common dialects share: counts per suite, a class name per case,
//! and failure messages. It has no times or dates, so equal results produce equal files.

use std::fmt::Write;

use super::case::{Came, Case};
use super::markup::escaped;

/// Formats cases as XML, with one suite per group.
pub fn xml(cases: &[Case]) -> String {
    let count = |cases: &[&Case], came: &str| {
        cases.iter().filter(|case| case.came.as_str() == came).count()
    };
    let all: Vec<_> = cases.iter().collect();
    let mut text = format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"holdover\" tests=\"{}\" \
         failures=\"{}\" errors=\"0\">\n",
        all.len(),
        count(&all, "failed"),
    );
    let mut groups: Vec<&str> = Vec::new();
    for case in cases {
        if !groups.contains(&&*case.group) {
            groups.push(&case.group);
        }
    }
    for group in groups {
        let of_group: Vec<_> = cases.iter().filter(|case| case.group == group).collect();
        let _ = writeln!(
            text,
            "  <testsuite name=\"{}\" tests=\"{}\" failures=\"{}\" errors=\"0\" skipped=\"{}\">",
            escaped(group),
            of_group.len(),
            count(&of_group, "failed"),
            count(&of_group, "skipped"),
        );
        for case in of_group {
            write_case(&mut text, case);
        }
        text.push_str("  </testsuite>\n");
    }
    text + "</testsuites>\n"
}

fn write_case(text: &mut String, case: &Case) {
    let (group, name) = (escaped(&case.group), escaped(&case.name));
    let _ = write!(text, "    <testcase classname=\"{group}\" name=\"{name}\"");
    let _ = match &case.came {
        Came::Passed => writeln!(text, "/>"),
        Came::Skipped { why } => {
            writeln!(text, ">\n      <skipped message=\"{}\"/>\n    </testcase>", escaped(why))
        }
        Came::Failed { why, text: all, file } => {
            let file = file.as_ref().map(|file| format!("saved as {}", file.display()));
            let parts = [case.meaning.clone(), all.clone(), file.unwrap_or_default()];
            let parts: Vec<_> = parts.into_iter().filter(|part| !part.is_empty()).collect();
            writeln!(
                text,
                ">\n      <failure type=\"{name}\" message=\"{}\">{}</failure>\n    </testcase>",
                escaped(why),
                escaped(&parts.join("\n\n")),
            )
        }
    };
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::report::junit;

    #[test]
    fn messages_are_escaped() {
        let why = "a < b & \u{1b}[31m".to_owned();
        let came = Came::Failed { why, text: String::new(), file: None };
        let xml = junit::xml(&[Case::new("shop.rules", "ordered", "", came)]);
        assert!(xml.contains(r#"<failure type="ordered" message="a &lt; b &amp; [31m">"#));
    }
}
