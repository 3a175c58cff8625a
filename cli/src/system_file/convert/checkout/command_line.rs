//! Turns a line for the shell into a command that starts its program directly.
//!
//! Only a sequence of simple commands is taken apart. Any other line goes to `sh -c` as it is.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::manifest::Manifest;
use super::source_code::pattern;

/// These bound the expansion of npm scripts that call each other.
const SCRIPT_STEPS_MAX: usize = 3;
const SCRIPT_DEPTH_MAX: usize = 4;

static PORT_VARIABLE: LazyLock<Regex> = LazyLock::new(|| pattern(r"\$PORT\b|\$\{PORT(:?-\d+)?\}"));

static PORT_OPTION: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r#"(?:--port[ =]| -p ?|runserver |(?:0\.0\.0\.0|\[::\]|[ ='"]|(?:-b|--bind|runserver)[ ='"]+0):)([0-9]{2,5})\b"#,
    )
});

static LOOPBACK_OPTION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"( (?:--bind|--host|-b|runserver)[ =])(?:127\.0\.0\.1|localhost)"));

/// Servers that listen on loopback unless they are given an address.
static LOOPBACK_SERVER: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"\buvicorn [\w.]+:\w+|\bflask(?: --app \S+)? run\b"));
static BARE_RUNSERVER: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"runserver(?: (\d+|\$PORT))? --"));

/// A quoted string or an escape, which is skipped, or the end of a step.
static SEPARATOR: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"'[^']*'|"(?:[^"\\]|\\.)*"|(?s:\\.)|(&&|;|\n)"#));

/// Syntax with which one step affects another.
static COMPOUND: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"^(?:cd|export|source|set|if|for|while|until|case|\.) |^[({]|^\w+=\S*$|[|#]|<<|&(?: |$)",
    )
});

static MIGRATION: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"(?:^|[ /:])(?:migrate|migrations?:(?:run|up)|upgrade heads?|db[ :](?:upgrade|prepare|setup|push)|seed|loaddata|prestart\.sh)(?:$|[ :.])",
    )
});

/// The options of `uv run` that only choose what is installed, and where.
static UV_SWITCHES: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"(uv run )(?:--(?:active|frozen|locked|offline|no-dev|no-sync|no-cache) )+")
});

static WATCHER: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"\b(?:nodemon|ts-node-dev|watch|watchmedo|watchfiles|(?:next|nuxt) dev|sleep infinity|tail -f)\b",
    )
});

/// Returns the line that runs `words`.
pub(super) fn join(words: &[String]) -> String {
    if let [shell, option, line] = words
        && matches!(shell.rsplit('/').next(), Some("sh" | "bash"))
        && option == "-c"
        && (!shell.ends_with("bash") || steps(line).iter().all(|step| is_simple(step)))
    {
        return line.trim().into();
    }
    quote(words)
}

fn quote(words: &[String]) -> String {
    // shlex refuses the NUL of a secret's placeholder.
    let quote = |word: &String| {
        let is_plain =
            word.chars().all(|letter| letter.is_alphanumeric() || "-_./:=,@".contains(letter));
        if is_plain && !word.is_empty() {
            word.clone()
        } else {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
    };
    words.iter().map(quote).collect::<Vec<_>>().join(" ")
}

/// For each separator, whether the next step also runs after a failure.
fn separators(line: &str) -> BTreeSet<bool> {
    let all = SEPARATOR.captures_iter(line.trim()).filter_map(|found| found.get(1));
    // A line break after `&&` only continues the line.
    let effective = all.filter(|found| !line.trim()[..found.start()].trim_end().ends_with("&&"));
    effective.map(|found| found.as_str() != "&&").collect()
}

/// Joins steps as those of `line` are joined.
pub(super) fn join_like(line: &str, steps: &[String]) -> String {
    steps.join(if separators(line).contains(&true) { "; " } else { " && " })
}

/// The line that runs `second` if `first` has succeeded.
pub(super) fn chain(first: &str, second: &str) -> String {
    if steps(first).iter().all(|step| is_simple(step)) {
        return format!("{first} && {second}");
    }
    // Its comment or its `cd` must not reach the next command.
    format!("(\n{first}\n) && {second}")
}

/// A line in the form that can follow `exec` or `env`.
pub(super) fn as_one_command(line: &str) -> String {
    quote(&words(line))
}

/// The texts between the separators of any line.
fn pieces(line: &str) -> Vec<String> {
    let mut steps = Vec::new();
    let mut start = 0;
    for separator in SEPARATOR.captures_iter(line).filter_map(|found| found.get(1)) {
        steps.push(line[start..separator.start()].trim().to_owned());
        start = separator.end();
    }
    steps.push(line[start..].trim().into());
    steps.retain(|step| !step.is_empty());
    steps
}

/// Splits `a && b` and `a; b`, but no line with both.
pub(super) fn steps(line: &str) -> Vec<String> {
    let steps = pieces(line);
    if separators(line).len() > 1 || steps.iter().any(|step| is_compound(step)) {
        vec![line.into()]
    } else {
        steps
    }
}

pub(super) fn is_migration(step: &str) -> bool {
    MIGRATION.is_match(step)
}

/// Whether a container's command suits the checkout: it has no path of the image, and does not wait for edits.
pub(super) fn is_portable(line: &str) -> bool {
    !line.is_empty()
        && !line.starts_with('-')
        && !WATCHER.is_match(line)
        && !has_path_of_image(line)
}

pub(super) fn has_path_of_image(text: &str) -> bool {
    text.split([' ', '=', '\'', '"']).any(|word| {
        (word.starts_with('/') || word.starts_with("../"))
            && !["/bin/", "/usr/bin/", "/dev/", "/tmp/"].iter().any(|start| word.starts_with(start))
    })
}

/// The words of each simple step, from its program on.
pub(super) fn simple_commands(line: &str) -> Vec<Vec<String>> {
    let is_prefix = |word: &String| word.contains('=') || word == "env" || word == "exec";
    let steps = steps(line).into_iter().filter(|step| is_simple(step));
    steps
        .filter_map(|step| Some(shlex::split(&step)?.into_iter().skip_while(is_prefix).collect()))
        .collect()
}

/// Whether a line has an npm script that may start the program of a package, once it runs without npm.
pub(super) fn needs_script_path(line: &str, manifest: &Manifest) -> bool {
    let expanded = without_launchers(line, manifest, 0);
    expanded != without_launchers(line, manifest, SCRIPT_DEPTH_MAX)
        && simple_commands(&expanded)
            .iter()
            .any(|words| words.first().is_none_or(|program| program != "node"))
}

/// Removes launchers and reloaders, which slow down each run and keep signals from the server.
pub(super) fn direct(line: &str, manifest: &Manifest) -> String {
    without_reloader(&without_launchers(line, manifest, 0))
}

pub(super) fn without_reloader(line: &str) -> String {
    let line = line.replace("fastapi dev", "fastapi run");
    let mut words: Vec<_> = line.split(' ').filter(|word| *word != "--reload").collect();
    if let Some(index) = words.iter().position(|word| *word == "runserver")
        && !words.contains(&"--noreload")
    {
        let has_address = words.get(index + 1).is_some_and(|word| !word.starts_with(['-', '&']));
        words.insert(index + 1 + usize::from(has_address), "--noreload");
    }
    words.join(" ")
}

fn without_launchers(line: &str, manifest: &Manifest, depth: usize) -> String {
    let convert = |step: &String| {
        let step = UV_SWITCHES.replace(step, "$1");
        let launchers = ["exec ", "uv run ", "poetry run ", "pipenv run ", "cross-env "];
        let step = launchers.iter().fold(&*step, |step, launcher| {
            step.strip_prefix(launcher).filter(|rest| !rest.starts_with('-')).unwrap_or(step)
        });
        let words: Vec<_> = step.split(' ').collect();
        if let ["npm" | "yarn" | "pnpm", "run", name] | ["npm" | "yarn" | "pnpm", name] = words[..]
            && let Some(script) = manifest.script(name)
            && !manifest.has_private_scripts
            && depth < SCRIPT_DEPTH_MAX
            && !is_migration(step)
            && manifest.script(&format!("pre{name}")).is_none()
            && !script.contains('\0')
            && !script.trim().is_empty()
            && steps(script).len() <= SCRIPT_STEPS_MAX
            && steps(script).iter().all(|step| is_simple(step))
        {
            return without_launchers(script, manifest, depth + 1);
        }
        let (variables, command) =
            words.split_at(words.iter().take_while(|word| word.contains('=')).count());
        match manifest.cargo.direct(command) {
            Some(binary) => [variables, &[binary.as_str()]].concat().join(" "),
            None => step.to_owned(),
        }
    };
    join_like(line, &steps(line).iter().map(convert).collect::<Vec<_>>())
}

/// Replaces each quoted string, escape and separator with `_`.
pub(super) fn without_quoted(line: &str) -> String {
    SEPARATOR.replace_all(line, "_").into()
}

fn is_compound(step: &str) -> bool {
    // Quoted text has no syntax, apart from a substituted command.
    step.contains('`') || step.contains("$(") || COMPOUND.is_match(&without_quoted(step))
}

fn is_simple(step: &str) -> bool {
    !is_compound(step) && SEPARATOR.captures_iter(step).all(|found| found.get(1).is_none())
}

/// Makes a server that would listen on loopback reachable from other hosts.
pub(super) fn on_all_addresses(line: &str) -> String {
    let line = LOOPBACK_OPTION.replace_all(line, "${1}0.0.0.0");
    if line.contains("0.0.0.0") || line.contains("--host") {
        return line.into();
    }
    let line = LOOPBACK_SERVER.replace(&line, "$0 --host 0.0.0.0");
    let with_address = |found: &regex::Captures<'_>| {
        format!("runserver 0.0.0.0:{} --", found.get(1).map_or("8000", |port| port.as_str()))
    };
    BARE_RUNSERVER.replace(&line, with_address).into()
}

/// The port of the server, which is the last command or binds an address. Another one may wait for a database.
pub(super) fn port(line: &str) -> Option<u16> {
    let server =
        pieces(line).into_iter().rfind(|piece| !["done", "fi", "wait", "}"].contains(&&**piece))?;
    let binding = || PORT_OPTION.captures_iter(line).find(|found| found[0].starts_with("0.0.0.0"));
    PORT_OPTION.captures_iter(&server).last().or_else(binding)?[1].parse().ok()
}

pub(super) fn with_port(line: &str, port: u16) -> String {
    PORT_VARIABLE.replace_all(line, port.to_string()).into()
}

pub(super) fn words(line: &str) -> Vec<String> {
    let mut steps = steps(line);
    if let Some(last) = steps.last_mut().filter(|step| is_simple(step)) {
        if last.split(' ').next().is_some_and(|word| word.contains('=')) {
            last.insert_str(0, "env ");
        }
        let words =
            shlex::split(last).filter(|words| !words.concat().contains(['$', '<', '>', '*', '~']));
        last.insert_str(0, "exec ");
        if let (Some(words), 1) = (words, steps.len()) {
            return words;
        }
    }
    vec!["sh".into(), "-c".into(), join_like(line, &steps)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_stays_only_where_it_is_needed() {
        for (line, expected) in [
            (
                "gunicorn 'a:create_app()' -b :${PORT:-5}",
                &["gunicorn", "a:create_app()", "-b", ":80"][..],
            ),
            ("python -c 'a; b && c'", &["python", "-c", "a; b && c"]),
            ("A=1 node a.js", &["env", "A=1", "node", "a.js"]),
            ("a; b $PORTAL", &["sh", "-c", "a; exec b $PORTAL"]),
            ("a &&\n b", &["sh", "-c", "a && exec b"]),
            ("a && b; c", &["sh", "-c", "a && b; c"]),
            ("cd api && b", &["sh", "-c", "cd api && b"]),
            ("a & b", &["sh", "-c", "a & b"]),
            ("a; while b; do c; done", &["sh", "-c", "a; while b; do c; done"]),
        ] {
            assert_eq!(words(&with_port(line, 80)), expected);
        }
    }

    #[test]
    fn a_server_without_an_address_gets_one() {
        for (line, expected) in [
            ("uvicorn a.b:app --port 80", "uvicorn a.b:app --host 0.0.0.0 --port 80"),
            ("flask run", "flask run --host 0.0.0.0"),
            ("manage.py runserver 81 --noreload", "manage.py runserver 0.0.0.0:81 --noreload"),
            ("gunicorn -k uvicorn.workers.A a:app", "gunicorn -k uvicorn.workers.A a:app"),
        ] {
            assert_eq!(on_all_addresses(line), expected);
        }
    }

    #[test]
    fn ports_and_migrations_are_told_from_similar_words() {
        assert_eq!(port("gunicorn a:app --bind 0.0.0.0:5000 -w 40"), Some(5000));
        assert_eq!(port("rq worker --url redis://cache:6379"), None);
        assert_eq!(port("until pg_isready -p 5432; do sleep 1; done; python3 app.py"), None);
        assert_eq!(port("gunicorn -b 0.0.0.0:81 a & sleep 2; python3 w.py"), Some(81));
        assert_eq!(port("puma -t 0:16 -p $PORT"), None);
        assert_eq!(port("manage.py runserver 0:81"), Some(81));
        assert!(is_migration("npm run migration:run") && is_migration("bin/rails db:migrate"));
        assert!(!is_migration("gunicorn seedbank.wsgi") && !is_migration("node immigrate.js"));
    }
}
