//! Which files Git ignores. It runs no `git`, so it also works in a copy without a repository.

use std::path::Path;

use ignore::gitignore::{GitignoreBuilder, gitconfig_excludes_path};

/// Whether a pattern matches the file or a directory above it. Those around the current directory do not count,
/// because nothing in them is committed.
pub(in crate::system_file) fn ignores(file: &Path) -> bool {
    let here = std::env::current_dir().unwrap_or_default();
    let file = here.join(file);
    let target = file.canonicalize().unwrap_or_else(|_| file.clone());
    [file, target]
        .iter()
        .any(|file| file.ancestors().take_while(|path| !here.starts_with(path)).any(matches))
}

fn matches(path: &Path) -> bool {
    // In the order of precedence.
    let mut lists = Vec::new();
    for directory in path.ancestors().skip(1) {
        lists.push((directory, directory.join(".gitignore")));
        if directory.join(".git").exists() {
            lists.push((directory, directory.join(".git/info/exclude")));
            lists.extend(gitconfig_excludes_path().map(|list| (directory, list)));
            break;
        }
    }
    let verdict = lists.into_iter().find_map(|(directory, list)| {
        let mut builder = GitignoreBuilder::new(directory);
        // Like Git, it skips a missing list and a bad line.
        builder.add(list);
        let patterns = builder.build().ok()?;
        let found = patterns.matched(path, path.is_dir());
        found.inner().map(|pattern| !pattern.is_whitelist())
    });
    verdict == Some(true)
}
