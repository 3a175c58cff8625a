//! The variables of an `env-file`.

use std::collections::BTreeMap;
use std::path::Path;

/// Stands for `$` during parsing, because the parser would substitute holdover's own environment.
const DOLLAR: char = '\0';

/// An error never quotes the file, which may hold secrets.
pub(super) fn read(path: &Path) -> Result<BTreeMap<String, String>, String> {
    let text = crate::text_file::read(path)?;
    if text.contains(DOLLAR) {
        return Err(format!("{}: a variable must not contain NUL", path.display()));
    }
    let text = hide_dollars(text.trim_start_matches('\u{feff}'));
    let mut variables = BTreeMap::new();
    for variable in dotenvy::from_read_iter(text.as_bytes()) {
        let Ok((name, value)) = variable else {
            return Err(format!(
                "{}:{}: expected NAME=VALUE, with quotes around a value that contains spaces",
                path.display(),
                first_bad_line(&text)
            ));
        };
        variables.insert(name, value.replace(DOLLAR, "$"));
    }
    Ok(variables)
}

fn hide_dollars(text: &str) -> String {
    let hide = |is_escaped: &mut bool, letter| {
        let hidden = if letter == '$' && !*is_escaped { DOLLAR } else { letter };
        *is_escaped = letter == '\\' && !*is_escaped;
        Some(hidden)
    };
    text.chars().scan(false, hide).collect()
}

/// The parser reports no position. Fed one line at a time, it reads no further than the error.
fn first_bad_line(text: &str) -> usize {
    struct Lines<'a>(&'a [u8]);
    impl std::io::Read for Lines<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            let mut line = self.0.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
            let length = line.read(buffer)?;
            self.0 = &self.0[length..];
            Ok(length)
        }
    }
    let mut lines = Lines(text.as_bytes());
    dotenvy::from_read_iter(&mut lines).find(Result::is_err);
    text.get(..text.len() - lines.0.len()).unwrap_or(text).lines().count()
}
