//! `review`: the user's decisions about the outcomes that sweeps have left open.

use std::io::{self, BufRead, IsTerminal};
use std::path::{Path, PathBuf};

use holdover_events::text::{one_line, printable};
use holdover_harness::plan::directory;
use holdover_harness::report::count::counted;
use holdover_harness::review::{
    AnswerFile, Answers, Bookkeeping, Decision, OpenOutcome, PendingFile,
};

use crate::{Problem, Verdict, say};

/// The id that stands for every open outcome.
const ALL: &str = "all";

/// Decide whether the outcomes of the last sweep are right.
///
/// An outcome is the way in which a run without a failure has ended otherwise than a run without faults. In a
/// terminal, this command asks about each. Elsewhere it lists them, and the flags give the answers. Those are
/// saved in DIR/outcomes/SYSTEM.toml, which you commit.
///
/// Exits with 0 if no outcome is left open, with 1 if some are, and with 2 on invalid input.
#[derive(clap::Args)]
#[command(after_help = "\
Examples (after the program name):
  review                                    go through the open outcomes
  review --accept 3fa91c --bug 07be22       answer two of them
  review --bookkeeping 'db jobs.attempts'   let a column differ after any fault")]
#[non_exhaustive]
pub struct Arguments {
    /// The sweep's directory of saved plans [default: seeds, or holdover-seeds if the project has its own seeds
    /// directory]
    #[arg(value_name = "DIR")]
    directory: Option<PathBuf>,
    /// Let runs end with this outcome, or with `all` that no other flag answers. Repeatable.
    #[arg(long, value_name = "ID")]
    accept: Vec<String>,
    /// Make a run with this outcome fail. Repeatable.
    #[arg(long, value_name = "ID")]
    bug: Vec<String>,
    /// Leave a table, a column, a key or a file out of every outcome. `*` stands for any text. Repeatable.
    #[arg(long, value_name = "HOST DATA")]
    bookkeeping: Vec<Bookkeeping>,
}

/// The open outcomes of one sweep, with the answers of its system.
struct Review {
    pending: PendingFile,
    answers: AnswerFile,
}

impl Review {
    fn all_in(plan_directory: &Path) -> Result<Vec<Self>, Problem> {
        let files = PendingFile::all_in(plan_directory)?.into_iter();
        let of = |pending: PendingFile| Self {
            answers: AnswerFile::of(plan_directory, &pending.system),
            pending,
        };
        Ok(files.map(of).collect())
    }

    /// Leaves what the answers do not cover. Another sweep's review may have added some.
    fn refresh(&mut self) -> Result<(), Problem> {
        let answers = self.answers.load()?;
        let mut rest = Vec::<OpenOutcome>::new();
        for open in self.pending.open.drain(..) {
            let Some(part) = answers.open_part(&open.outcome()) else { continue };
            if rest.iter().all(|earlier| earlier.outcome() != part) {
                rest.push(open.reduced_to(part));
            }
        }
        self.pending.open = rest;
        Ok(self.pending.save()?)
    }

    fn answer(&mut self, change: impl FnOnce(&mut Answers)) -> Result<(), Problem> {
        self.answers.update(change)?;
        self.refresh()
    }

    fn is_covered_by(&self, entry: &Bookkeeping) -> bool {
        let mut differences = self.pending.open.iter().flat_map(|open| open.outcome().differences);
        differences.any(|difference| entry.covers(&difference))
    }

    fn apply(&mut self, arguments: &Arguments) -> Result<(), Problem> {
        let mut decisions = Vec::new();
        for open in &self.pending.open {
            if arguments.bug.contains(&open.id()) {
                decisions.push((open.outcome(), Decision::Bug));
            } else if arguments.accept.contains(&open.id()) {
                decisions.push((open.outcome(), Decision::Accept));
            }
        }
        let entries: Vec<_> = arguments
            .bookkeeping
            .iter()
            .filter(|entry| self.is_covered_by(entry))
            .cloned()
            .collect();
        if !decisions.is_empty() || !entries.is_empty() {
            self.answer(|answers| {
                for entry in entries {
                    answers.declare(entry);
                }
                for (outcome, decision) in decisions {
                    answers.decide(outcome, decision);
                }
            })?;
        }
        if arguments.accept.iter().any(|id| id == ALL) && !self.pending.open.is_empty() {
            let rest: Vec<_> = self.pending.open.iter().map(OpenOutcome::outcome).collect();
            self.answer(|answers| answers.accept_all(rest))?;
        }
        Ok(())
    }

    /// Returns whether the user goes on.
    fn ask(&mut self, input: &mut dyn BufRead) -> Result<bool, Problem> {
        let mut skipped = Vec::new();
        while let Some(open) = self.pending.open.iter().find(|open| !skipped.contains(&open.id())) {
            let (id, outcome) = (open.id(), open.outcome());
            say(&printable(&format!("\n{}", open.text("REVIEW"))));
            let Some(choice) =
                read_line("[a]ccept, [b]ug, book[k]eeping, [s]kip or [q]uit?", input)?
            else {
                return Ok(false);
            };
            match &*choice.to_lowercase() {
                "a" | "accept" => {
                    self.answer(|answers| answers.decide(outcome, Decision::Accept))?;
                }
                "b" | "bug" => self.answer(|answers| answers.decide(outcome, Decision::Bug))?,
                "k" | "bookkeeping" => {
                    let entries: Vec<_> =
                        outcome.differences.iter().filter_map(Bookkeeping::of).collect();
                    if let Some(entry) = self.choose_entry(&entries, input)? {
                        self.answer(|answers| answers.declare(entry))?;
                    }
                }
                "s" | "skip" => skipped.push(id),
                "q" | "quit" => return Ok(false),
                _ => say("Type a, b, k, s or q, and press Enter."),
            }
        }
        Ok(true)
    }

    fn choose_entry(
        &self,
        entries: &[Bookkeeping],
        input: &mut dyn BufRead,
    ) -> Result<Option<Bookkeeping>, Problem> {
        for (number, entry) in (1..).zip(entries) {
            say(&one_line(&format!("  {number}. {entry}")));
        }
        let question = "Type a number, or a host and its data, such as `redis rq:*`:";
        let Some(line) = read_line(question, input)? else { return Ok(None) };
        let listed =
            line.parse::<usize>().ok().and_then(|number| entries.get(number.checked_sub(1)?));
        match listed.cloned().map_or_else(|| line.parse(), Ok) {
            Ok(entry) if self.is_covered_by(&entry) => return Ok(Some(entry)),
            Ok(entry) => say(&one_line(&uncovered(&entry))),
            Err(problem) => say(&problem),
        }
        Ok(None)
    }
}

/// `None` at the end of the input.
fn read_line(question: &str, input: &mut dyn BufRead) -> io::Result<Option<String>> {
    say(question);
    let mut line = String::new();
    Ok((input.read_line(&mut line)? > 0).then(|| line.trim().into()))
}

fn uncovered(entry: &Bookkeeping) -> String {
    format!(
        "no open outcome has the data `{entry}`, apart from effects, which are never bookkeeping"
    )
}

/// Refuses a flag that names nothing, before any answer is saved.
fn check(arguments: &Arguments, reviews: &[Review]) -> Result<(), Problem> {
    let ids: Vec<_> =
        reviews.iter().flat_map(|review| &review.pending.open).map(OpenOutcome::id).collect();
    let accepted = arguments.accept.iter().filter(|id| *id != ALL);
    if let Some(id) = accepted.chain(&arguments.bug).find(|id| !ids.contains(id)) {
        let expected = if ids.is_empty() {
            "run a sweep first".into()
        } else {
            format!("expected {}", ids.join(", "))
        };
        return Err(format!("no open outcome has the id `{id:.40}`; {expected}").into());
    }
    if let Some(id) = arguments.accept.iter().find(|id| arguments.bug.contains(id)) {
        return Err(format!("the outcome {id} has both --accept and --bug; give it one").into());
    }
    let is_unused =
        |entry: &&Bookkeeping| reviews.iter().all(|review| !review.is_covered_by(entry));
    arguments
        .bookkeeping
        .iter()
        .find(is_unused)
        .map_or(Ok(()), |entry| Err(uncovered(entry).into()))
}

/// Runs `review`.
///
/// # Errors
///
/// Returns an error if a flag names no open outcome, or a file of outcomes cannot be read or written.
pub fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let plan_directory = directory::choose(arguments.directory.as_deref());
    if arguments.directory.is_some() && !plan_directory.join(directory::OUTCOMES).is_dir() {
        let named = plan_directory.display();
        return Err(
            format!("{named} has no `outcomes`; expected the --save directory of a sweep").into()
        );
    }
    let mut reviews = Review::all_in(&plan_directory)?;
    reviews.iter_mut().try_for_each(Review::refresh)?;
    check(arguments, &reviews)?;
    let has_flags = !(arguments.accept.is_empty()
        && arguments.bug.is_empty()
        && arguments.bookkeeping.is_empty());
    let is_asked = !has_flags && io::stdin().is_terminal() && io::stdout().is_terminal();
    let mut goes_on = is_asked;
    for review in &mut reviews {
        review.apply(arguments)?;
        review.refresh()?;
        goes_on = goes_on && review.ask(&mut io::stdin().lock())?;
    }
    let mut open_count = 0;
    for review in &mut reviews {
        review.refresh()?;
        open_count += review.pending.open.len();
        if !is_asked && !review.pending.open.is_empty() {
            let texts: String =
                review.pending.open.iter().map(|open| open.text("REVIEW")).collect();
            say(&printable(&format!(
                "{}:\n{}",
                one_line(&review.pending.system),
                texts.trim_end()
            )));
        }
    }
    let mut files: Vec<_> = reviews.iter().map(|review| review.answers.path()).collect();
    files.dedup();
    for file in files.into_iter().filter(|file| file.exists() && (has_flags || is_asked)) {
        say(&one_line(&format!("The answers are in {}. Commit that file.", file.display())));
    }
    if open_count == 0 {
        say(&one_line(&format!(
            "No outcome is open in {}. Only `sweep`, `merge` and `replay --all` leave their outcomes there.",
            plan_directory.display()
        )));
        return Ok(Verdict::Holds);
    }
    say(&format!(
        "{} still open. Answer with --accept ID, --bug ID or --bookkeeping 'HOST DATA'.",
        counted(open_count, "outcome")
    ));
    Ok(Verdict::Found)
}
