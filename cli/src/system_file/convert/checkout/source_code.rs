//! What a search of the source text shows: the variables that it reads, and its application objects.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use regex::Regex;

use super::text::read_text;

/// The search is breadth first, and settings are near the top.
const FILES_MAX: usize = 2_000;
const DIRECTORIES_MAX: usize = 2_000;

const EXTENSIONS: [&str; 12] =
    ["py", "js", "mjs", "cjs", "ts", "rb", "rs", "go", "yml", "yaml", "toml", "prisma"];

const SKIPPED_DIRECTORIES: [&str; 18] = [
    "__pycache__",
    "__tests__",
    "benches",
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
    "target",
    "test",
    "tests",
    "vendor",
];

/// As in `os.environ["A"]`, `env.str("A")`, `config("A")`, `ENV.fetch("A")` and `process.env.A`.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"(?:(?:env|ENV|config)[a-zA-Z_.]*[(\[][ \n]*["']|env\.)([A-Z][A-Z0-9_]+)"#)
});

/// As in `env::var("A")`, `env_or("A", ..)`, clap's `env = "A"`, and Go's `LookupEnv("A")` and `env:"A"`.
static COMPILED_VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?-u)(?:(?:\bvar(?:_os)?|[eE]nv\w*)(?:::<\w+>)?\(\s*|\benv ?[=:] ?)"([A-Z][A-Z0-9_]+)"#,
    )
});

/// With a bare `env`, clap names the variable after the field.
static CLAP_FIELD: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"#\[(?:arg|clap)\((?:[^\]]*[ ,])?env[ \n]*[,)][^\]]*\][ \n]*(?:pub(?:\([a-z]+\))? )?([a-z0-9_]+):",
    )
});

/// As in `"0.0.0.0:3000"`, `("localhost", 3000)` and `([127, 0, 0, 1], 3000)`.
static LISTENER: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?:["\[](?:0[., ]+0[., ]+0[., ]+0|\[::\]|(127[., ]+0[., ]+0[., ]+1|localhost))["\]]?|UNSPECIFIED|(LOCALHOST))(?:\.into\(\))?\)?(?::|, ?)([0-9_]{2,6})"#,
    )
});

/// As in `port: 3000`, `const PORT: u16 = 3000` and `var("PORT").unwrap_or("3000")`.
static PORT_SETTING: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"(?:^|[^a-zA-Z])(?:port|PORT)[ :="(][^\n]*?[ "(=]([0-9_]{4,6})"#));

/// Those of the servers that an application is a client of.
const FOREIGN_PORTS: [u16; 11] = [25, 587, 1025, 2525, 3306, 4222, 5432, 5672, 6379, 9092, 27017];

/// As in `SECRET_KEY = os.getenv("NOTES_SECRET_KEY")`.
static SIGNING_KEY: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?m)(?:^|[ ."'])(?:SECRET_KEY|secret_key_base)["'\]]* *= *[a-zA-Z_.]+[(\[][ \n]*["']([A-Z][A-Z0-9_]+)"#,
    )
});

/// As in `app = FastAPI(`, at the top level of a Python module.
static OBJECT: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?m-u)^(\w+)(?:: \w+)? = (?:\w+\.)?(\w+)\(|^def (create_app)\("));

/// By convention, it ends its file.
static TEST_MODULE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?-u)#\[cfg\(test\)\]\s*(?:pub )?mod \w+ \{"));

/// How Rust code applies its own migrations.
static MIGRATOR: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"(?:migrate|embed_migrations)!\(|Migrator::|run_pending_migrations|include_(?:str|dir)!\([^)]*migrations",
    )
});

/// An import, an engine or a URL, but not the word in a comment.
static SQLITE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"(?:import |backends\.|node:|bun:|adapter: |["'])sqlite|Sqlite(?:Huey|Database)"#)
});

pub(super) fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a valid constant")
}

/// An address in a Rust project on which its server seems to listen.
pub(super) struct Listener {
    pub(super) file: String,
    pub(super) port: u16,
    pub(super) is_loopback: bool,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "the findings are independent")]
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
    pub(super) names_sqlite: bool,
    /// The variables from which a framework gets the key that signs its cookies.
    pub(super) signing_keys: BTreeSet<String>,
    /// The Rust file that applies the migrations.
    pub(super) migrator: Option<String>,
    pub(super) listener: Option<Listener>,
    pub(super) port_setting: Option<u16>,
    /// The provider in Prisma's schema.
    pub(super) prisma_provider: Option<&'static str>,
}

impl SourceCode {
    pub(super) fn search(directory: &Path, libraries: &[PathBuf]) -> Self {
        let has = |name| directory.join("src").join(name).exists();
        let mut found = Self {
            imports_from_src: has("manage.py") || has("") && !has("__init__.py") && !has("main.py"),
            ..Self::default()
        };
        let is_source =
            |path: &PathBuf| EXTENSIONS.iter().any(|own| path.extension() == Some(own.as_ref()));
        let sources = |top: &Path| {
            let files = directories(top, usize::MAX).into_iter().flat_map(|inner| entries(&inner));
            files.filter(is_source).take(FILES_MAX)
        };
        for path in sources(directory).chain(libraries.iter().flat_map(|library| sources(library)))
        {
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
        match path.rsplit('.').next() {
            Some("rs" | "go") => self.add_compiled(path, text),
            Some("toml" | "yaml" | "yml") if !path.contains("compose") => {
                self.add_addresses(path, text);
            }
            _ => {}
        }
        if !matches!(path.rsplit('.').next(), Some("rs" | "go" | "toml" | "yaml")) {
            self.add_interpreted(path, text);
        }
    }

    fn add_compiled(&mut self, path: &str, text: &str) {
        // Tests often migrate a database of their own, and listen on loopback.
        if path.split(['/', '_', '.']).any(|word| matches!(word, "test" | "tests" | "testing")) {
            return;
        }
        let text = TEST_MODULE.split(text).next().unwrap_or_default();
        let lines: Vec<_> =
            text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
        let text = lines.join("\n");
        self.variables
            .extend(COMPILED_VARIABLE.captures_iter(&text).map(|found| found[1].to_owned()));
        self.variables.extend(CLAP_FIELD.captures_iter(&text).map(|found| found[1].to_uppercase()));
        if MIGRATOR.is_match(&text) {
            self.migrator.get_or_insert(path.into());
        }
        self.add_addresses(path, &text);
    }

    fn add_addresses(&mut self, path: &str, text: &str) {
        let own_port = |digits: &str| {
            digits
                .replace('_', "")
                .parse()
                .ok()
                .filter(|port| *port != 0 && !FOREIGN_PORTS.contains(port))
        };
        if self.listener.is_none() {
            self.listener = LISTENER.captures_iter(text).find_map(|found| {
                let is_loopback = found.get(1).or(found.get(2)).is_some();
                Some(Listener { file: path.into(), port: own_port(&found[3])?, is_loopback })
            });
        }
        if self.port_setting.is_none() {
            self.port_setting =
                PORT_SETTING.captures_iter(text).find_map(|found| own_port(&found[1]));
        }
    }

    fn add_interpreted(&mut self, path: &str, text: &str) {
        self.names_sqlite |= SQLITE.is_match(text);
        self.signing_keys.extend(SIGNING_KEY.captures_iter(text).map(|found| found[1].to_owned()));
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

pub(super) fn entries(directory: &Path) -> BTreeSet<PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
