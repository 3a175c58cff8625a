//! `holdover audit`: checks production logs against the built-in invariants.

mod cases;
mod cited;
mod data;
mod model;
mod outcome;
mod picture;
mod words;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use cited::Cited;
use holdover_audit::decode::Mapping;
use holdover_audit::read::{Log, Logs, Notes, OpenError, Progress};
use holdover_audit::{
    Audit, Citations, Conclusion, Finding, RuleResult, Step, Verdict as Certainty,
};
use holdover_cli::cases::CaseFiles;
use holdover_cli::near;
use holdover_cli::picture::Pictures;
use holdover_events::text::one_line;
use model::{Held, Model};
use outcome::{Outcome, Standing};

use crate::progress::Watch;
use crate::{Problem, Verdict, interrupt};

/// The default for `--design`.
const SAFE: &str = "push-before-ready";

/// The longest interval between two polls of a followed file.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// Check production logs against the same rules as a sweep.
///
/// Reads JSON, logfmt and CSV, plain or compressed with gzip or zstd. Container, journald, cloud
/// and OTLP envelopes are removed automatically. A line may have up to 16 MiB. Each rule is
/// reported as holds, broken or not checked.
///
/// Exit codes: 0 if no checked rule is broken and every receipt was read; 1 if a rule is broken or
/// the audit is incomplete; 2 if the input is invalid or has no events.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover audit receipts/                             check all logs in a directory
  holdover audit --design ours.toml a.jsonl b.csv.gz   check your design's guarantees
  holdover audit --map epoch=fencing_token app.log     use your own field names
  kubectl logs deploy/store | holdover audit -         read standard input
  holdover audit --follow /var/log/app/receipts.jsonl  follow a growing file")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub(crate) struct Arguments {
    /// Log files, directories, or - for standard input.
    #[arg(value_name = "FILE|DIR|-", required = true)]
    files: Vec<PathBuf>,
    /// The design whose guarantees are checked: a built-in name or a .toml file.
    #[arg(long, value_name = "NAME|FILE")]
    design: Option<String>,
    /// Map a built-in field or event to your name for it. Can be repeated.
    ///
    /// Examples: `epoch=lease.token`, `effect-committed=write_ok`. `ignore=NAME` skips an event that
    /// is not a receipt, and `default-event=EVENT` applies to records that name no event.
    #[arg(long, value_name = "NAME=YOURS")]
    map: Vec<String>,
    /// Read mappings from a TOML file with `[fields]` and `[events]` tables (at most 1 MiB).
    #[arg(long, value_name = "FILE")]
    map_file: Option<PathBuf>,
    /// Assume that the system waits as the design says, for example for the fence before a
    /// takeover. This decides more findings in logs without `order`.
    #[arg(long, requires = "design")]
    as_designed: bool,
    /// Also check that the design allows every event, and report the first one that it does not.
    #[arg(long, requires = "design")]
    against_model: bool,
    /// Assume that the system was idle when the logs end, so that unfinished operations are
    /// violations.
    #[arg(long, conflicts_with = "follow")]
    at_rest: bool,
    /// Follow the files through growth and rotation, and print findings immediately. Ctrl-C prints
    /// the report.
    #[arg(long, short)]
    follow: bool,
    /// Print JSON instead of text. With --follow, print one line per finding and one for the
    /// report.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    pictures: Pictures,
    #[command(flatten)]
    cases: CaseFiles,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    let design = crate::design("--design", arguments.design.as_deref().unwrap_or(SAFE))?;
    arguments.cases.check()?;
    let opened = Logs::open_mapped(&arguments.files, arguments.follow, mapping(arguments)?);
    let Logs { logs, notes, bytes, copies } = opened.map_err(missing)?;
    let is_default = arguments.design.is_none();
    holdover_cli::note(&format!(
        "holdover {} audit design={} logs={} bytes={bytes}{}",
        env!("CARGO_PKG_VERSION"),
        design.name,
        logs.len(),
        if arguments.follow { " (following; press Ctrl-C for the report)" } else { "" },
    ));
    let stop = interrupt::flag()?;
    let model = arguments.against_model.then(|| Rc::new(RefCell::new(Model::new(&design))));
    let held = logs.into_iter().enumerate();
    let held = held.map(|(number, log)| Held { log, number, model: model.clone() });
    let mut audit = Audit::new(&design, held.collect());
    if arguments.as_designed {
        audit = audit.waiting_as_in(&design);
    }
    if arguments.at_rest {
        audit = audit.ending_at_rest();
    }
    let (Conclusion { report, mut rules, citations, .. }, was_stopped) = if arguments.follow {
        (follow(audit, &notes, arguments.json, &stop), false)
    } else {
        judge(audit, &notes, bytes, &stop)
    };
    if was_stopped || notes.trouble_count() > 0 {
        rules.iter_mut().for_each(RuleResult::mark_unread_input);
    }
    let waits_as_designed = arguments.as_designed;
    // The logs held the other references, and were dropped with the audit.
    let model = model.and_then(Rc::into_inner).map(RefCell::into_inner);
    let outcome = Outcome {
        design,
        is_default,
        waits_as_designed,
        report,
        rules,
        citations,
        model,
        notes,
        copies,
        was_stopped,
    };
    if arguments.json {
        let data = data::report(&outcome);
        let text = if arguments.follow {
            serde_json::to_string(&data)?
        } else {
            serde_json::to_string_pretty(&data)?
        };
        crate::say(&text);
    } else {
        let findings_text =
            if arguments.follow { String::new() } else { words::findings(&outcome) };
        let text = findings_text + &words::rest(&outcome);
        crate::say(holdover_cli::page().lines(&text).trim_end());
    }
    let first = outcome.report.findings.first();
    let trace = |first| picture::of(first, &outcome);
    holdover_cli::output::all_written([
        arguments.pictures.write_found(first, trace, "nothing was found"),
        arguments.cases.write(|| cases::of(&outcome)),
    ])?;
    match outcome.standing() {
        Standing::Holds => Ok(Verdict::Holds),
        Standing::NoEvidence if !arguments.follow => Err(words::NO_EVIDENCE.into()),
        Standing::NoEvidence | Standing::Broken | Standing::OtherSystem | Standing::Incomplete => {
            Ok(Verdict::Found)
        }
    }
}

fn mapping(arguments: &Arguments) -> Result<Mapping, Problem> {
    let mut mapping = match &arguments.map_file {
        Some(file) => {
            Mapping::from_toml(&file.to_string_lossy(), &holdover_cli::text_file::read(file)?)?
        }
        None => Mapping::default(),
    };
    for entry in &arguments.map {
        let (key, value) = entry.split_once('=').ok_or_else(|| {
            format!("--map {entry}: expected NAME=YOURS, such as epoch=fencing_token; use --map-file for a file")
        })?;
        mapping.insert(key, value).map_err(|error| format!("--map {entry}: {error}"))?;
    }
    Ok(mapping)
}

/// Lists the missing files, with suggestions for misspelt names.
fn missing(error: OpenError) -> Problem {
    let OpenError::Missing(files) = error else { return error.into() };
    let each = files.iter().map(|(file, error)| {
        let near = near::file(file);
        format!("{}: {error}{near}", file.display())
    });
    each.collect::<Vec<_>>().join("; ").into()
}

/// Reads to the end. Also returns whether the audit was interrupted.
fn judge(
    mut audit: Audit<Held<Log>>,
    notes: &Notes,
    bytes: u64,
    stop: &AtomicBool,
) -> (Conclusion, bool) {
    const MIB: u64 = 1 << 20;
    let watch = Watch::counting();
    let (mut found, mut pause) = (0, Pause::default());
    let was_stopped = loop {
        match audit.step() {
            Step::Done => break false,
            Step::Waiting => pause.rest(notes),
            news => found += usize::from(matches!(news, Step::Found(_))),
        }
        if stop.load(Ordering::Relaxed) {
            break true;
        }
        let remark = progress_remark(found);
        watch.count("MiB", notes.progress().bytes / MIB, bytes.div_ceil(MIB), remark);
    };
    watch.finish();
    (audit.conclude(), was_stopped)
}

fn progress_remark(found: usize) -> String {
    if found == 0 { "nothing found so far".into() } else { format!("{found} found so far") }
}

/// Reads until interrupted, printing findings as they occur.
fn follow(
    mut audit: Audit<Held<Log>>,
    notes: &Notes,
    as_json: bool,
    stop: &AtomicBool,
) -> Conclusion {
    let (mut troubles, mut pause) = (0, Pause::default());
    let mut printed_counts: BTreeMap<_, u64> = BTreeMap::new();
    let of = |finding: &Finding| (finding.invariant, finding.verdict == Certainty::Broken);
    let print = |finding: &Finding, citations: &Citations| {
        let cited = Cited { notes, citations };
        if as_json {
            crate::say(&data::finding(finding, cited).to_string());
        } else {
            crate::say(holdover_cli::page().lines(&words::finding(finding, cited)).trim_end());
        }
    };
    while !stop.load(Ordering::Relaxed) {
        let news = audit.step();
        for trouble in notes.troubles(troubles) {
            troubles += 1;
            holdover_cli::note(&one_line(&trouble.to_string()));
        }
        match news {
            Step::Found(finding) => {
                *printed_counts.entry(of(&finding)).or_default() += 1;
                print(&finding, audit.citations());
            }
            Step::Refused(place, error) => {
                holdover_cli::note(&one_line(&format!("{}: {error}", notes.file_line(place))));
            }
            Step::Going => {}
            Step::Waiting => pause.rest(notes),
            Step::Done => break,
        }
    }
    let conclusion = audit.conclude();
    // Some findings are only decided at the end.
    for finding in &conclusion.report.findings {
        match printed_counts.get_mut(&of(finding)) {
            Some(count @ 1..) => *count -= 1,
            _ => print(finding, &conclusion.citations),
        }
    }
    conclusion
}

/// Exponential backoff while no file grows.
#[derive(Default)]
struct Pause {
    length: Duration,
    known: Read,
}

/// The readers' progress, including unreadable lines.
type Read = (Progress, u64);

impl Pause {
    fn rest(&mut self, notes: &Notes) {
        let now = (notes.progress(), notes.trouble_count());
        if now == self.known {
            thread::sleep(self.length);
            self.length = (self.length * 2).clamp(Duration::from_millis(1), PAUSE_MAX);
        } else {
            (self.length, self.known) = (Duration::ZERO, now);
        }
    }
}
