//! What a search of the source text shows: the variables that it reads, and its application objects.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use super::manifest::read_text;

/// The search is breadth first, and settings are near the top.
const FILES_MAX: usize = 2_000;
const DIRECTORIES_MAX: usize = 2_000;

const EXTENSIONS: [&str; 8] = ["py", "js", "mjs", "cjs", "ts", "rb", "yml", "prisma"];

const SKIPPED_DIRECTORIES: [&str; 16] = [
    "__pycache__",
    "__tests__",
    "build",
    "dist",
    "docs",
    "e2e",
    "examples",
    "locales",
    "migrations",
    "node_modules",
    "public",
    "spec",
    "static",
    "test",
    "tests",
    "vendor",
];

/// As in `os.environ["A"]`, `env.str("A")`, `config("A")`, `ENV.fetch("A")` and `process.env.A`.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"(?:(?:env|ENV|config)[a-zA-Z_.]*[(\[][ \n]*["']|env\.)([A-Z][A-Z0-9_]+)"#)
});

/// As in `app = FastAPI(`, at the top level of a Python module.
static OBJECT: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?m-u)^(\w+)(?:: \w+)? = (?:\w+\.)?(\w+)\(|^def (create_app)\("));

pub(super) fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a valid constant")
}

#[derive(Default)]
pub(super) struct SourceCode {
    pub(super) variables: BTreeSet<String>,
    /// The first Python object that each callable makes, such as `app.main:app` for `FastAPI`.
    objects: BTreeMap<String, String>,
    /// Flask's factory, such as `shop:create_app()`.
    pub(super) factory: Option<String>,
    /// Whether `src` holds Python's packages, instead of being one.
    imports_from_src: bool,
    pub(super) needs_python_path: bool,
    pub(super) sends_mail: bool,
    /// The provider in Prisma's schema.
    pub(super) prisma_provider: Option<&'static str>,
}

impl SourceCode {
    pub(super) fn search(directory: &Path) -> Self {
        let has = |name| directory.join("src").join(name).exists();
        let mut found = Self {
            imports_from_src: has("manage.py") || has("") && !has("__init__.py") && !has("main.py"),
            ..Self::default()
        };
        let files =
            directories(directory, usize::MAX).into_iter().flat_map(|inner| entries(&inner));
        let is_source =
            |path: &PathBuf| EXTENSIONS.iter().any(|own| path.extension() == Some(own.as_ref()));
        for path in files.filter(is_source).take(FILES_MAX) {
            // A huge or binary file is generated.
            if let Ok(text) = read_text(&path) {
                found.add(&path.strip_prefix(directory).unwrap_or(&path).to_string_lossy(), &text);
            }
        }
        found
    }

    pub(super) fn object(&self, makers: &[&str]) -> Option<&str> {
        makers.iter().find_map(|maker| self.objects.get(*maker)).map(String::as_str)
    }

    fn add(&mut self, path: &str, text: &str) {
        self.variables.extend(VARIABLE.captures_iter(text).map(|found| found[1].to_owned()));
        self.sends_mail |= ["smtplib", "django.core.mail", "ActionMailer::Base"]
            .iter()
            .any(|name| text.contains(name));
        if path.ends_with("schema.prisma") {
            let is_named = |name: &&str| text.contains(&format!("\"{name}\""));
            self.prisma_provider = ["postgresql", "mysql"].into_iter().find(is_named);
        }
        let Some(module) = path.strip_suffix(".py") else { return };
        let inner = if self.imports_from_src { module.strip_prefix("src/") } else { None };
        self.needs_python_path |= inner.is_some();
        let module = inner.unwrap_or(module).trim_end_matches("/__init__").replace('/', ".");
        // The name becomes a part of a command.
        if !module.chars().all(|letter| letter.is_alphanumeric() || "._".contains(letter)) {
            return;
        }
        for found in OBJECT.captures_iter(text) {
            if let Some(maker) = found.get(2) {
                self.objects
                    .entry(maker.as_str().into())
                    .or_insert(format!("{module}:{}", &found[1]));
            } else {
                self.factory.get_or_insert(format!("{module}:create_app()"));
            }
        }
    }
}

/// `root` and the directories of the project's own code below it, the nearest first. Links are not followed.
pub(super) fn directories(root: &Path, depth_max: usize) -> Vec<PathBuf> {
    let is_own = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        path.symlink_metadata().is_ok_and(|metadata| metadata.is_dir())
            && !name.starts_with('.')
            && !SKIPPED_DIRECTORIES.contains(&&*name)
            && !path.join("pyvenv.cfg").exists()
    };
    let mut found = Vec::new();
    let mut waiting = VecDeque::from([(root.to_owned(), 0)]);
    while found.len() < DIRECTORIES_MAX
        && let Some((directory, depth)) = waiting.pop_front()
    {
        if depth < depth_max {
            waiting.extend(
                entries(&directory).into_iter().filter(is_own).map(|inner| (inner, depth + 1)),
            );
        }
        found.push(directory);
    }
    found
}

fn entries(directory: &Path) -> BTreeSet<PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
