//! Finds the call behind each unit of Redis's append-only file.
//!
//! The server writes a unit after its call has arrived, and before it answers. Among the calls that are open then, the
//! author is the one that has sent those very commands, or else one that Redis turns into them, or else a script. If that
//! leaves several, the one that has all the others' words of the unit and more is the author. Otherwise there is a doubt.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use bytes::Bytes;
use holdover_wire::redis;
use memchr::memmem;

use super::command::Command;
use crate::history::History;
use crate::operation::{Kind, Operation};

/// Each command in the file, with those that Redis replaces by it.
const REPLACED: [(&str, &[&str]); 15] = [
    ("DEL", REMOVE_KEY),
    ("HSET", &["HINCRBYFLOAT"]),
    ("LMOVE", &["BLMOVE"]),
    ("LPOP", &["BLMPOP", "BLPOP", "LMPOP"]),
    ("PEXPIREAT", &["EXPIRE", "EXPIREAT", "GETEX", "PEXPIRE", "PEXPIREAT"]),
    ("RPOP", &["BLMPOP", "BRPOP", "LMPOP"]),
    ("RPOPLPUSH", &["BRPOPLPUSH"]),
    ("SET", &["GETSET", "INCRBYFLOAT", "PSETEX", "SET", "SETEX"]),
    ("SREM", &["SPOP"]),
    ("UNLINK", REMOVE_KEY),
    ("XADD", &["XADD"]),
    ("XTRIM", &["XTRIM"]),
    ("ZADD", &["GEOADD"]),
    ("ZPOPMAX", &["BZMPOP", "BZPOPMAX", "ZMPOP"]),
    ("ZPOPMIN", &["BZMPOP", "BZPOPMIN", "ZMPOP"]),
];

const REMOVE_KEY: &[&str] =
    &["EXPIRE", "EXPIREAT", "GETDEL", "GETEX", "PEXPIRE", "PEXPIREAT", "SPOP"];

/// The server takes no longer to carry out and answer the commands that arrive together.
const TURN_NS: u64 = 1_000_000;

/// The words of this many arguments suffice to tell two scripts apart.
const WORDS_MAX: usize = 64;

/// How well a call explains a command of the file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    None,
    Script,
    Replaced,
    Same,
}

/// The commands of a transaction, or a single one, each after its call. The last call has carried them out.
struct Batch {
    calls: Vec<(usize, Command)>,
    arrived_ns: u64,
    /// The time of its answer, or else of the server's next stop.
    until_ns: u64,
    is_answered: bool,
    /// Whether it waits for data, as `BRPOP` does.
    blocks: bool,
    /// Whether those times do not show its turn, as in a pipeline with a blocking command, or after a doubt.
    is_untimed: bool,
}

/// The calls to one server that have not yet been found to be an author.
pub(super) struct Authors<'a> {
    operations: &'a [Operation],
    /// The latest comes first.
    later: Vec<Batch>,
    open: Vec<Batch>,
    /// The calls that may have made another's unit, or may not have made their own.
    pub(super) doubtful: BTreeSet<usize>,
}

impl<'a> Authors<'a> {
    pub(super) fn new(run: &'a History, host: &str) -> Self {
        let operations = &run.operations;
        let mut later = Vec::new();
        for calls in run.transactions() {
            let Some(last) = calls.last().map(|call| &operations[*call]) else { continue };
            let is_own = last.kind == Kind::Call && last.peer_name() == Some(host);
            if let Some(arrived_ns) = last.delivery.arrived_ns
                && is_own
                && !last.delivery.is_uncommitted
            {
                let blocks = last.request.as_ref().is_some_and(|request| request.blocks);
                let is_untimed =
                    blocks && redis::effective_commands(&last.sent.concat(), &[]).len() > 1;
                later.extend(units(operations, &calls).into_iter().map(|calls| Batch {
                    calls,
                    arrived_ns,
                    until_ns: run.closed_ns(last).unwrap_or(u64::MAX),
                    is_answered: last.answered_ns.is_some(),
                    blocks,
                    is_untimed,
                }));
            }
        }
        // The sort is stable, and the first batch of a pipeline must come last.
        later.reverse();
        later.sort_by_key(|batch| Reverse((batch.arrived_ns, batch.calls[0].0)));
        Self { operations, later, open: Vec::new(), doubtful: BTreeSet::new() }
    }

    /// The call behind each command of the next unit. `None` if no call fits.
    pub(super) fn of_unit(&mut self, commands: &[&Command], at_ns: u64) -> Option<Vec<usize>> {
        while let Some(batch) = self.later.pop_if(|batch| batch.arrived_ns <= at_ns) {
            self.open.push(batch);
        }
        self.open.retain(|batch| batch.until_ns > at_ns);
        let mut fitting: Vec<_> = (0..self.open.len())
            .filter_map(|place| Some((place, assign(&self.open[place], commands)?)))
            .collect();
        self.drop_waiting(&mut fitting, at_ns);
        let batches = || fitting.iter().map(|(place, _)| &self.open[*place]);
        let calls: BTreeSet<_> =
            batches().flat_map(|batch| &batch.calls).map(|(call, _)| *call).collect();
        if calls.len() > 1 && batches().any(|batch| batch.is_untimed) {
            return self.doubt(fitting);
        }
        let best_fit = fitting.iter().map(|(_, (fit, _))| *fit).max()?;
        fitting.retain(|(_, (fit, _))| *fit == best_fit);
        // A pipeline may repeat a command.
        fitting.dedup_by(|(_, (_, calls)), (_, (_, earlier))| calls == earlier);
        let mut winner = 0;
        if fitting.len() > 1 {
            let words: Vec<_> =
                fitting.iter().map(|(place, _)| self.words(&self.open[*place], commands)).collect();
            winner = (0..fitting.len()).max_by_key(|one| words[*one].len())?;
            let is_beaten = |other: usize| {
                other == winner
                    || words[other].is_subset(&words[winner]) && words[other] != words[winner]
            };
            if !(0..fitting.len()).all(is_beaten) {
                return self.doubt(fitting);
            }
        }
        let (place, (_, calls)) = fitting.swap_remove(winner);
        self.open.remove(place);
        Some(calls)
    }

    /// Credits a unit to any of the batches that fit it. Each may still have its own, so all stay open.
    fn doubt(&mut self, mut fitting: Vec<(usize, (Fit, Vec<usize>))>) -> Option<Vec<usize>> {
        for (place, _) in &fitting {
            let batch = &mut self.open[*place];
            batch.is_untimed = true;
            self.doubtful.extend(batch.calls.iter().map(|(call, _)| call));
        }
        fitting.pop().map(|(_, (_, calls))| calls)
    }

    /// Removes the batches that only wait at some time. Each is given by its place among the open ones.
    fn drop_waiting<T>(&self, fitting: &mut Vec<(usize, T)>, at_ns: u64) {
        let batches = fitting.iter().map(|(place, _)| &self.open[*place]);
        let answered = batches.filter(|batch| batch.is_answered);
        let has_answer = answered.clone().next().is_some();
        let woken = answered.filter(|batch| batch.blocks && !batch.is_untimed);
        let first_ns = woken.map(|batch| batch.until_ns).min().unwrap_or(u64::MAX);
        // Blocked calls are served in turn. One that has long lacked its answer is blocked, or has met a closed connection.
        fitting.retain(|(place, _)| match &self.open[*place] {
            Batch { is_untimed: true, .. } | Batch { is_answered: true, blocks: false, .. } => true,
            Batch { is_answered: true, until_ns, .. } => *until_ns - first_ns <= TURN_NS,
            Batch { arrived_ns, .. } => !has_answer || at_ns <= arrived_ns + TURN_NS,
        });
    }

    /// The arguments of a unit that a batch has sent or received.
    fn words<'c>(&self, batch: &Batch, commands: &[&'c Command]) -> BTreeSet<&'c Bytes> {
        let calls = batch.calls.iter().map(|(call, _)| &self.operations[*call]);
        let texts: Vec<_> =
            calls.flat_map(|call| [call.sent.concat(), call.returned.concat()]).collect();
        let words = commands.iter().flat_map(|command| &command.arguments).take(WORDS_MAX);
        words.filter(|word| texts.iter().any(|text| memmem::find(text, word).is_some())).collect()
    }
}

/// The commands of some calls that may have written, grouped as the server carries them out. One call may be a pipeline.
fn units(operations: &[Operation], calls: &[usize]) -> Vec<Vec<(usize, Command)>> {
    let mut units = vec![Vec::new()];
    let mut is_queued = false;
    for &call in calls {
        let operation = &operations[call];
        let (sent, replies) = (operation.sent.concat(), operation.returned.concat());
        for (name, arguments) in redis::effective_commands(&sent, &replies) {
            match &*name {
                "MULTI" => is_queued = true,
                "EXEC" | "DISCARD" => is_queued = false,
                _ if operation.is_write() => {
                    let last = units.len() - 1;
                    units[last].push((call, Command { name, arguments }));
                }
                _ => {}
            }
            if !is_queued {
                units.push(Vec::new());
            }
        }
    }
    units.retain(|unit| !unit.is_empty());
    units
}

/// The call of a batch behind each command, in order, after the worst fit among those.
fn assign(batch: &Batch, commands: &[&Command]) -> Option<(Fit, Vec<usize>)> {
    let mut worst = Fit::Same;
    let mut places = Vec::<usize>::new();
    for command in commands {
        // A script has many commands, and so may `SPOP`. Any other call has one.
        let latest = places.last().copied();
        let later = latest.map_or(0, |place| place + 1)..batch.calls.len();
        let (mut best, mut best_place) = ((Fit::None, 0, false), 0);
        for place in later.chain(latest) {
            let sent = &batch.calls[place].1;
            let words = command.arguments.iter().take(WORDS_MAX);
            let shared_count = words.filter(|word| sent.arguments.contains(word)).count();
            let rank = (fit(sent, command), shared_count, Some(place) == latest);
            if rank > best {
                (best, best_place) = (rank, place);
            }
            if rank.0 > Fit::Script {
                break;
            }
        }
        worst = worst.min(best.0);
        places.push(best_place);
    }
    (worst != Fit::None)
        .then(|| (worst, places.iter().map(|place| batch.calls[*place].0).collect()))
}

fn fit(sent: &Command, written: &Command) -> Fit {
    let is_replaced = |(name, originals): &(&str, &[&str])| {
        *name == written.name && originals.contains(&&*sent.name)
    };
    // A transaction may have a `SET` with a condition that has failed.
    let kept_count = if written.name == "SET" && sent.name != "INCRBYFLOAT" { 2 } else { 1 };
    let has_key =
        written.arguments.iter().take(kept_count).all(|word| sent.arguments.contains(word));
    if sent == written {
        Fit::Same
    } else if matches!(&*sent.name, "EVAL" | "EVALSHA" | "FCALL") {
        Fit::Script
    } else if has_key && REPLACED.iter().any(is_replaced) {
        Fit::Replaced
    } else {
        Fit::None
    }
}
