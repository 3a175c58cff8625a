//! "Did you mean" suggestions for misspelled names and paths.

use std::path::Path;

/// Returns ` (did you mean X?)` for the closest known word, or an empty string if none is close.
pub fn word<'a>(written: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let distance = |known: &&str| strsim::damerau_levenshtein(written, known);
    let nearest = known.into_iter().min_by_key(distance);
    // Allow one edit per three characters.
    let is_near = |near: &&str| distance(near) <= written.chars().count().max(3) / 3;
    let nearest = nearest.filter(is_near);
    nearest.map_or_else(String::new, |near| format!(" (did you mean {near}?)"))
}

/// Like [`word`], for the files in the same directory. Returns an empty string if `written` exists.
pub fn file(written: &Path) -> String {
    let directory = match written.parent() {
        Some(directory) if directory != Path::new("") => directory,
        _ => Path::new("."),
    };
    let entries = match std::fs::read_dir(directory) {
        Ok(entries) if !written.exists() => entries.filter_map(Result::ok),
        _ => return String::new(),
    };
    let mut names: Vec<_> = entries
        .map(|entry| written.with_file_name(entry.file_name()).display().to_string())
        .collect();
    names.sort();
    word(&written.display().to_string(), names.iter().map(String::as_str))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dissimilar_names_are_not_suggested() {
        let known = ["worker-paused", "answer-lost"];
        assert_eq!(word("worker-pausde", known), " (did you mean worker-paused?)");
        assert_eq!(word("everything", known), "");
        assert_eq!(word("", known), "");
    }

    #[test]
    fn a_file_is_looked_for_where_it_should_be() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("monday.toml"), "").unwrap();
        let suggestion = file(&directory.path().join("mondy.toml"));
        assert!(suggestion.ends_with("monday.toml?)"), "{suggestion}");
        assert_eq!(file(&directory.path().join("monday.toml")), "");
    }
}
