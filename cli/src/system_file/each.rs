//! `each`: the independent tests of a client, of which a run executes one.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover::random::Seed;
use holdover_engine::evidence::Secrets;
use holdover_engine::world::guest::OutputLine;
use holdover_engine::world::{RunEnd, Sight, World, WorldConfig, machine};
use holdover_events::text::one_line;
use holdover_harness::system::Boots;

use super::error::Invalid;
use super::hosts::{Context, TEST};
use super::schema::{Command, Each, Host, SystemFile};
use crate::near;

/// The simulated time that a command gets to list the tests.
const LISTING_TIME: Duration = Duration::from_secs(300);

/// The number of names that an error suggests.
const EXAMPLES_MAX: usize = 5;

#[derive(Clone)]
pub(super) struct Tests {
    pub(super) client: String,
    /// The names in plans and reports, which have no private value. There is at least one.
    pub(super) names: Arc<[String]>,
    /// The text that the client gets for each.
    arguments: Arc<[String]>,
    pub(super) warning: Option<String>,
}

impl Tests {
    /// Those of the client with `each`, if the file has one.
    pub(super) fn of(file: &SystemFile, context: &Context<'_>) -> Result<Option<Self>, Invalid> {
        let mut found: Option<Self> = None;
        for (name, client) in &file.clients {
            let Some(each) = &client.each else { continue };
            let names = match &found {
                Some(first) => {
                    Err(format!("only one client can have it, and {} has", first.client))
                }
                None if file.clients.values().any(|other| other.mcp.is_some()) => {
                    Err("a file with an `mcp` client cannot have it".into())
                }
                None => names(each, name, client, context),
            };
            let locate = |problem| {
                Invalid::at("each", format!("`each`: {problem}")).within(name).within("clients")
            };
            let arguments = names.map_err(locate)?;
            let names = masked(&arguments, context);
            let warning = client
                .command
                .as_ref()
                .and_then(|Command::Arguments(words)| script_warning(words, &names));
            found = Some(Self { client: name.clone(), names, arguments, warning });
        }
        Ok(found)
    }

    /// The text that the client gets for a test. Its name may have been masked with other private values, or with none.
    pub(super) fn argument(&self, test: &str) -> Option<&str> {
        let place = |all: &[String]| all.iter().position(|name| name == test);
        let elsewhere = || self.names.iter().position(|name| Secrets::could_become(name, test));
        Some(
            &self.arguments
                [place(&self.names).or_else(|| place(&self.arguments)).or_else(elsewhere)?],
        )
    }

    /// Checks the name of a test.
    pub(super) fn check(&self, test: &str) -> Result<(), String> {
        if self.argument(test).is_some() {
            return Ok(());
        }
        let near = near::word(test, self.names.iter().map(String::as_str));
        let examples = self.names[..self.names.len().min(EXAMPLES_MAX)].join(", ");
        Err(one_line(&format!(
            "{test}: no such test{near}; expected one of `each`, such as {examples}"
        )))
    }
}

/// Names that masking makes equal are numbered, so that each test still runs.
fn masked(arguments: &[String], context: &Context<'_>) -> Arc<[String]> {
    let mut counts = BTreeMap::<String, usize>::new();
    let name = |argument: &String| {
        let name = context.variables.mask(argument);
        match *counts.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1) {
            1 => name,
            count => format!("{name} ({count})"),
        }
    };
    arguments.iter().map(name).collect()
}

/// Warns if a name would be read as code. It is not quoted for the user, because a file may list several arguments as
/// one test.
fn script_warning(command: &[String], names: &[String]) -> Option<String> {
    // As in `sh -ec`, `python -c` and `node -e`.
    let takes_script = |word: &String| {
        matches!(word.as_str(), "--eval" | "--command")
            || word.starts_with('-') && !word.starts_with("--") && word.contains(['c', 'e'])
    };
    let scripts = command.windows(2).filter(|pair| takes_script(&pair[0]) && pair[1] != TEST);
    let quotes: BTreeSet<_> = scripts
        .flat_map(|pair| {
            pair[1].match_indices(TEST).map(|(start, _)| open_quote(&pair[1][..start]))
        })
        .collect();
    let is_code = |letter: char| {
        quotes.iter().any(|quote| match quote {
            Some('\'') => letter == '\'',
            Some(_) => "\"$`\\".contains(letter),
            None => !letter.is_alphanumeric() && !"-_./:=,@+%".contains(letter),
        })
    };
    let name = names.iter().find(|name| name.contains(is_code))?;
    Some(one_line(&format!(
        "warning: `{TEST}` is within a script, which reads a part of the name `{name}` as code. To keep it text, \
         add env = {{ TEST = \"{TEST}\" }} and read that variable, as \"$TEST\" in a shell"
    )))
}

/// The quote that is open at the end of a script's start.
fn open_quote(start: &str) -> Option<char> {
    let mut quote = None;
    let mut letters = start.chars();
    while let Some(letter) = letters.next() {
        match (quote, letter) {
            (None | Some('"'), '\\') => _ = letters.next(),
            (None, '"' | '\'') => quote = Some(letter),
            _ if quote == Some(letter) => quote = None,
            _ => {}
        }
    }
    quote
}

fn names(
    each: &Each,
    name: &str,
    client: &Host,
    context: &Context<'_>,
) -> Result<Arc<[String]>, String> {
    let words = client.command.iter().flat_map(|Command::Arguments(words)| words).cloned();
    let mut texts = words.chain(client.env.values().map(ToString::to_string));
    if !texts.any(|text| text.contains(TEST)) {
        return Err(format!(
            "every run would be the same; put `{TEST}` in `command` or in a value of `env`"
        ));
    }
    let mut names = match each {
        Each::Names(names) => names.clone(),
        Each::Printed { command, matching } => {
            let mut lines = printed(command, name, client, context)?;
            let first = lines
                .first()
                .ok_or("its command printed nothing; expected one test on each line")?;
            let first = one_line(&context.variables.mask(first));
            let text = matching.as_deref().unwrap_or_default();
            lines.retain(|line| line.contains(text));
            if lines.is_empty() {
                return Err(format!(
                    "its command printed no line that contains {text:?}. The first was: {first:.200}"
                ));
            }
            lines
        }
    };
    if names.is_empty() {
        return Err("expected at least one test".into());
    }
    if names.iter().any(|test| test.trim().is_empty() || test.contains('\0')) {
        return Err("the name of a test must not be empty or contain NUL".into());
    }
    let mut seen = BTreeSet::new();
    names.retain(|test| seen.insert(test.clone()));
    Ok(names.into())
}

/// The trimmed lines of a command's output, without the empty ones. Listing tests imports the project's code, so the
/// command runs in the client's sandbox, in a world without other hosts.
fn printed(
    command: &Command,
    name: &str,
    client: &Host,
    context: &Context<'_>,
) -> Result<Vec<String>, String> {
    let host = Host {
        command: Some(command.clone()),
        image: client.image.clone(),
        entrypoint: client.image.as_ref().map(|_| Vec::new()),
        user: client.user.clone(),
        mounts: client.mounts.clone(),
        env: client.env.clone(),
        env_file: client.env_file.clone(),
        env_from: client.env_from.clone(),
        secrets: client.secrets.clone(),
        expand: client.expand,
        cwd: client.cwd.clone(),
        limits: client.limits.clone(),
        ..Host::default()
    };
    let program =
        context.program(&host).map_err(|error| error.message)?.replacing(TEST, "").without_events();
    let variables = context.variables;
    machine::on_its_own(|| {
        let mut world = World::new(Seed(0), WorldConfig::default());
        Boots::start_as_first_run(None, &mut world);
        variables.add_to(&mut world);
        world.program_client(name, program);
        let lines = Rc::new(RefCell::new(Vec::new()));
        let output = Rc::clone(&lines);
        world.watch(move |sight| {
            if let Sight::Shown { what, .. } = sight
                && let Some(OutputLine { exact: text, is_error: false, .. }) = what.downcast_ref()
                && !text.trim().is_empty()
            {
                output.borrow_mut().push(text.trim().to_owned());
            }
        });
        let problem = match world.run_until_clients_end(LISTING_TIME) {
            RunEnd::Broken { explanation, .. } => explanation,
            _ if world.busy_clients().is_empty() => return Ok(lines.take()),
            _ => format!("it did not finish{}", world.last_output(name)),
        };
        Err(variables
            .mask(&format!("its command, which runs without the other hosts, failed: {problem}")))
    })
}
