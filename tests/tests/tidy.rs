//! Lints that the compiler cannot enforce: determinism, pure roles and layering.
//!
//! A rule bans a word; an exception names a file and gives its reason.

use std::fs;
use std::path::{Path, PathBuf};

/// A banned word, the reason for the ban, and the files that are exempt.
struct Ban {
    word: &'static str,
    reason: &'static str,
    /// The directories to which the ban applies.
    directories: &'static [&'static str],
    exceptions: &'static [(&'static str, &'static str)],
}

const SIMULATED: &[&str] = &[
    "model/src",
    "model/events/src",
    "sim/src",
    "sim/engine/src",
    "sim/harness/src",
    "sim/history/src",
    "sim/standin/src",
    "sim/wire/src",
    "reference/src",
    "mcp/agents/src",
    "mcp/src",
];
const PURE: &[&str] = &[
    "model/src/design",
    "model/events/src/design",
    "model/events/src/event",
    "model/events/src/intent",
    "model/events/src/invariant",
    "model/src/role",
];

const BANS: &[Ban] = &[
    Ban {
        word: "HashMap",
        reason: "its order differs from process to process; use BTreeMap or IndexMap",
        directories: SIMULATED,
        exceptions: EXCEPTIONS_HASH,
    },
    Ban {
        word: "HashSet",
        reason: "its order differs from process to process; use BTreeSet or IndexSet",
        directories: SIMULATED,
        exceptions: EXCEPTIONS_HASH,
    },
    Ban {
        word: "SystemTime",
        reason: "the wall clock is not simulated; use holdover::time::unix_now",
        directories: SIMULATED,
        exceptions: &[
            ("sim/engine/src/time.rs", "unix_now outside of a simulation"),
            ("sim/engine/src/world/setup.rs", "the type of a start time"),
            ("sim/engine/src/fs/file.rs", "the type of file timestamps"),
            ("sim/engine/src/fs/metadata.rs", "the type of file timestamps"),
            ("sim/engine/src/fs/mod.rs", "the type of file timestamps"),
        ],
    },
    Ban {
        word: "std::time::Instant",
        reason: "the machine's clock is not simulated; use holdover::time::Instant",
        directories: SIMULATED,
        exceptions: EXCEPTIONS_CLOCK,
    },
    Ban {
        word: "time::{Duration, Instant}",
        reason: "the machine's clock is not simulated; use holdover::time::Instant",
        directories: SIMULATED,
        exceptions: EXCEPTIONS_CLOCK,
    },
    Ban {
        word: "thread_rng",
        reason: "all randomness comes from labelled streams of the seed",
        directories: SIMULATED,
        exceptions: &[],
    },
    Ban {
        word: "rand::random",
        reason: "all randomness comes from labelled streams of the seed",
        directories: SIMULATED,
        exceptions: &[],
    },
    Ban {
        word: "getrandom",
        reason: "all randomness comes from labelled streams of the seed",
        directories: SIMULATED,
        exceptions: &[],
    },
    Ban {
        word: "from_os_rng",
        reason: "all randomness comes from labelled streams of the seed",
        directories: SIMULATED,
        exceptions: &[],
    },
    Ban {
        word: "spawn_blocking",
        reason: "a real thread is not simulated",
        directories: SIMULATED,
        exceptions: &[("sim/engine/src/world/process.rs", "names it in an error message")],
    },
    Ban {
        word: "thread::",
        reason: "a real thread is not simulated",
        directories: SIMULATED,
        exceptions: EXCEPTIONS_THREADS,
    },
    Ban {
        word: "static mut",
        reason: "process-wide state outlives a run",
        directories: SIMULATED,
        exceptions: &[],
    },
    Ban {
        word: "OnceLock",
        reason: "process-wide state outlives a run",
        directories: SIMULATED,
        exceptions: &[
            ("sim/engine/src/world/channel.rs", "set only in the process of an isolated host"),
            ("sim/engine/src/world/listener.rs", "the shared subscriber has no state"),
            (
                "sim/engine/src/world/machine.rs",
                "the interposer's hooks are set once, before any run",
            ),
            ("sim/engine/src/world/orphans.rs", "reports threads that outlive a run"),
            ("sim/engine/src/evidence.rs", "a field that caches its own event's data"),
            ("sim/harness/src/system/any/caches.rs", "fields that a sweep sets for its own system"),
            ("sim/harness/src/system/boots.rs", "a field of a cache that no run reads"),
            ("sim/history/src/history.rs", "fields that cache what follows from their own history"),
            (
                "sim/history/src/takeover/jobs.rs",
                "a field that caches the attempts of its own history",
            ),
            (
                "sim/standin/src/openapi/mod.rs",
                "a field that caches an example of its own description",
            ),
            ("mcp/src/trial/mod.rs", "caches the server's tool list"),
        ],
    },
    Ban {
        word: "LazyLock",
        reason: "process-wide state outlives a run",
        directories: SIMULATED,
        exceptions: &[(
            "sim/standin/src/provider/stripe/mod.rs",
            "a constant catalog that no run changes",
        )],
    },
    Ban {
        word: "todo!",
        reason: "unfinished code must not be merged",
        directories: SIMULATED,
        exceptions: &[],
    },
    Ban {
        word: "tokio",
        reason: "roles must not use sockets, files, clocks or threads",
        directories: PURE,
        exceptions: &[],
    },
    Ban {
        word: "std::net",
        reason: "roles must not use sockets, files, clocks or threads",
        directories: PURE,
        exceptions: &[],
    },
    Ban {
        word: "std::fs",
        reason: "roles must not use sockets, files, clocks or threads",
        directories: PURE,
        exceptions: &[],
    },
    Ban {
        word: "std::thread",
        reason: "roles must not use sockets, files, clocks or threads",
        directories: PURE,
        exceptions: &[],
    },
    Ban {
        word: "Instant",
        reason: "roles receive the time as an input",
        directories: PURE,
        exceptions: &[],
    },
];

const EXCEPTIONS_HASH: &[(&str, &str)] =
    &[("model/src/check/intern.rs", "values are looked up, never iterated")];
const EXCEPTIONS_CLOCK: &[(&str, &str)] = &[
    ("model/src/ablate/mod.rs", "measures how long an ablation takes"),
    ("model/src/check/mod.rs", "measures how long a check takes"),
    ("model/src/check/search.rs", "measures how long a search takes"),
    ("model/src/repair/mod.rs", "measures how long a repair takes"),
    ("model/src/check/rollout/mod.rs", "measures how long a rollout check takes"),
    ("sim/harness/src/sweep/execution.rs", "measures how long a sweep takes, outside of any world"),
    ("sim/harness/src/run/watchdog.rs", "detects a hung run in real time"),
    ("sim/harness/src/test_output.rs", "times a test's progress, outside of any world"),
];
const EXCEPTIONS_THREADS: &[(&str, &str)] = &[
    ("sim/harness/src/review/tests.rs", "it tests the lock on a real file"),
    ("model/src/check/search.rs", "results do not depend on the number of threads"),
    ("model/events/src/parallel.rs", "returns results in input order"),
    ("sim/harness/src/assert.rs", "reads the test's name"),
    ("sim/harness/src/test_output.rs", "prints a test's progress, outside of any world"),
    ("sim/harness/src/sweep/round.rs", "runs one world per thread; worlds share nothing"),
    ("sim/harness/src/run/watchdog.rs", "watches a world from another thread"),
    ("sim/engine/src/world/channel.rs", "the threads of an isolated host are simulated"),
    ("sim/engine/src/world/context.rs", "checks whether the thread is panicking"),
    (
        "sim/engine/src/world/machine.rs",
        "starts each run on a new thread, to reset the keys of hash maps",
    ),
];

pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// Every Rust file below a directory of the repository, as (path from the root, text).
fn sources(directory: &str) -> Vec<(String, String)> {
    files_ending_in(".rs", directory)
}

/// Skips hidden directories, build output and installed packages.
pub(crate) fn files_ending_in(suffix: &str, directory: &str) -> Vec<(String, String)> {
    let (mut files, mut pending) = (Vec::new(), vec![root().join(directory)]);
    while let Some(directory) = pending.pop() {
        for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
            let name = entry.file_name().to_string_lossy().into_owned();
            if entry.file_type().unwrap().is_dir()
                && !name.starts_with('.')
                && !matches!(&*name, "target" | "node_modules" | "site-packages" | "vendor")
                && !entry.path().join("CACHEDIR.TAG").exists()
            {
                pending.push(entry.path());
            } else if name.ends_with(suffix) {
                files.push(entry.path());
            }
        }
    }
    files.sort();
    assert!(!files.is_empty(), "no sources in {directory}");
    files
        .into_iter()
        .map(|path| {
            let text = fs::read_to_string(&path).unwrap();
            let name = path.strip_prefix(root()).unwrap().to_string_lossy().into_owned();
            (name, text)
        })
        .collect()
}

fn is_test_code(file: &str) -> bool {
    file.split(['/', '.']).any(|part| matches!(part, "tests" | "testing"))
}

/// The numbered lines of a file, without comments and without top-level items under `#[cfg(test)]`.
fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_in_test_item = false;
    let is_code = move |(_, line): &(usize, &str)| {
        let is_skipped = is_in_test_item || *line == "#[cfg(test)]";
        // rustfmt indents every line of an item but its first and last.
        let ends_item = !line.starts_with([' ', '/']) && line.ends_with([';', '}']);
        is_in_test_item = is_skipped && !ends_item;
        !is_skipped
    };
    (1..)
        .zip(text.lines())
        .filter(is_code)
        .map(|(number, line)| (number, line.split("//").next().unwrap()))
}

#[test]
fn only_test_items_and_comments_are_skipped() {
    let text = "use a;\n#[cfg(test)]\nmod tests;\nfn b() {} // c\n#[cfg(test)]\nmod more {\n    fn d() {}\n\n}\nfn e() {}";
    assert_eq!(
        code(text).collect::<Vec<_>>(),
        [(1, "use a;"), (4, "fn b() {} "), (10, "fn e() {}")]
    );
}

#[test]
fn comments_name_their_subject() {
    let mut offences = Vec::new();
    for (file, text) in [sources(""), files_ending_in("Cargo.toml", "")].concat() {
        let is_comment = |line: &str| line.starts_with("//") || line.starts_with("# ");
        let comments = (1..).zip(text.lines()).filter(|(_, line)| is_comment(line.trim_start()));
        for (number, comment) in comments {
            let lower = comment.to_lowercase();
            if ["anybody", "everybody", "nobody", "somebody", "whoever"]
                .iter()
                .any(|word| lower.contains(word))
            {
                offences.push(format!("{file}:{number}: {}", comment.trim()));
            }
        }
    }
    assert!(offences.is_empty(), "name the subject:\n{}", offences.join("\n"));
}

#[test]
fn banned_words_are_absent() {
    let mut offences = Vec::new();
    for Ban { word, reason, directories, exceptions } in BANS {
        for (file, text) in directories.iter().flat_map(|directory| sources(directory)) {
            if exceptions.iter().any(|(excepted, _)| *excepted == file) {
                continue;
            }
            for (number, line) in code(&text).filter(|(_, line)| line.contains(word)) {
                offences.push(format!("{file}:{number}: {word}: {reason}: {}", line.trim()));
            }
        }
    }
    assert!(offences.is_empty(), "\n{}", offences.join("\n"));
}

#[test]
fn every_exception_is_still_needed() {
    for Ban { word, exceptions, .. } in BANS {
        for (file, why) in *exceptions {
            let text = fs::read_to_string(root().join(file))
                .unwrap_or_else(|_| panic!("{file} ({why}) is gone"));
            let used_by_any = BANS
                .iter()
                .filter(|ban| std::ptr::eq(ban.exceptions, *exceptions))
                .any(|ban| code(&text).any(|(_, line)| line.contains(ban.word)));
            assert!(used_by_any, "{file} does not use {word} any more: {why}");
        }
    }
}

#[test]
fn every_select_is_biased() {
    for (file, text) in SIMULATED.iter().flat_map(|directory| sources(directory)) {
        let lines: Vec<_> = code(&text).collect();
        for (index, (number, line)) in lines.iter().enumerate() {
            if line.contains("select! {") {
                let next = lines[index + 1].1.trim();
                assert_eq!(
                    next, "biased;",
                    "{file}:{number}: an unbiased select draws from tokio's own randomness"
                );
            }
        }
    }
}

#[test]
fn every_file_has_a_module_comment() {
    for (file, text) in sources("") {
        assert!(text.starts_with("//! "), "{file} does not begin with its purpose");
    }
}

/// The modules of the engine and the harness, lowest first. Each may import earlier ones.
const LAYERS: &[&str] = &[
    "random",
    "kernel",
    "evidence",
    "fault",
    "interface",
    "world",
    "fs",
    "time",
    "net",
    "point",
    "message",
    "count",
    "cargo",
    "test_output",
    "setting_text",
    "policy",
    "wire",
    "situation",
    "rule",
    "stand_in",
    "database",
    "plan",
    "review",
    "row",
    "system",
    "check",
    "run",
    "trace",
    "search",
    "shrink",
    "checklist",
    "design",
    "sweep",
    "accept",
    "report",
    "assert",
];

#[test]
fn modules_import_only_lower_layers() {
    for (file, text) in ["sim/engine/src", "sim/harness/src"].into_iter().flat_map(sources) {
        let module = file.split_once("/src/").unwrap().1.split(['/', '.']).next().unwrap();
        if module == "lib" || is_test_code(&file) {
            continue;
        }
        let layer_index = |name| LAYERS.iter().position(|layer| *layer == name);
        let own = layer_index(module).unwrap_or_else(|| panic!("{module} is missing from LAYERS"));
        for (number, line) in code(&text) {
            for named in line.split("crate::").skip(1) {
                let name = named.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap();
                let is_above = layer_index(name).is_some_and(|named| named > own);
                assert!(!is_above, "{file}:{number}: {module} must not import {name}");
            }
        }
    }
}

/// Each library's directory, with the holdover crates that it may require. Optional dependencies
/// are left out: this is what a user compiles with `default-features = false`.
const REQUIRED_CRATES: &[(&str, &[&str])] = &[
    ("model/events", &[]),
    ("model", &["holdover-events"]),
    ("sim/logs", &["holdover-events"]),
    ("sim/wire", &["holdover-events"]),
    ("sim/engine", &["holdover-events", "holdover-wire"]),
    ("sim/standin", &["holdover-wire"]),
    ("sim/history", &["holdover-events", "holdover-standin", "holdover-wire"]),
    ("sim/tls", &["holdover-engine"]),
    ("unchanged", &["holdover-engine"]),
    (
        "sim/harness",
        &[
            "holdover-engine",
            "holdover-events",
            "holdover-history",
            "holdover-process",
            "holdover-standin",
            "holdover-wire",
        ],
    ),
    (
        "mcp/agents",
        &[
            "holdover",
            "holdover-engine",
            "holdover-events",
            "holdover-harness",
            "holdover-history",
            "holdover-standin",
        ],
    ),
    ("reference", &["holdover-engine", "holdover-harness", "holdover-model"]),
    ("sim", &["holdover-engine", "holdover-events", "holdover-harness", "holdover-process"]),
];

#[test]
fn crates_require_only_lower_layers() {
    for (directory, allowed) in REQUIRED_CRATES {
        let manifest = fs::read_to_string(root().join(directory).join("Cargo.toml")).unwrap();
        let manifest: toml::Table = manifest.parse().unwrap();
        for (name, dependency) in manifest["dependencies"].as_table().unwrap() {
            assert_ne!(name, "rmcp", "{directory}: MCP belongs in holdover-mcp");
            let is_optional = dependency.get("optional") == Some(&true.into());
            if name.starts_with("holdover") && !is_optional {
                assert!(allowed.contains(&name.as_str()), "{directory} must not require {name}");
            }
        }
    }
}

#[test]
fn roles_and_events_import_only_lower_layers() {
    for (file, text) in PURE.iter().flat_map(|directory| sources(directory)) {
        assert!(!text.contains("crate::check"), "{file}: roles must not import the checker");
    }
    for (file, text) in
        sources("model/events/src/event").into_iter().chain(sources("model/events/src/intent"))
    {
        for above in ["crate::role", "crate::design", "crate::invariant"] {
            assert!(!text.contains(above), "{file}: evidence must not import {above}");
        }
    }
}
