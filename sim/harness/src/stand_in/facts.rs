//! The facts about stand-ins that a summary reports: how they read requests, and where they guessed.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::rc::Rc;

use holdover_history::rules::once::Gap;
use holdover_history::state::{Omission, Source};
use holdover_standin::{Answered, Notice, Role};
use serde::{Deserialize, Serialize};

use super::definition::StandIn;
use super::sender::Served;
use crate::world::guest::OutputLine;
use crate::world::{ProcessExit, Sight, SightKind, Watches, World};

/// A program that cannot use a response says so within this time.
const REACTION_NS: u64 = 1_000_000_000;

const BODY_CHARS_MAX: usize = 300;

/// The errors of common runtimes for data of an unexpected shape.
const SHAPE_ERRORS: [&str; 11] = [
    "KeyError",
    "IndexError",
    "AttributeError",
    "TypeError",
    "ValidationError",
    "ParserError",
    "ZodError",
    "NoMethodError",
    "NullPointerException",
    "cannot unmarshal",
    "missing field",
];

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fact {
    Received(Role),
    /// The user has written this route.
    Route,
    MatchedRoute,
    /// The route that matched says that its requests may be repeated.
    DeclaredHarmless,
    /// Fault-free runs send varying numbers of equal requests.
    Uncounted,
    /// Fault-free runs send varying numbers of distinct requests.
    CountVaries,
    RepeatsWithoutFaults,
    /// Too few fault-free runs have passed.
    NoReference,
    /// A retry was rejected, because a time or nonce in it had changed.
    RetryDiffers,
    /// A program failed after this guessed response.
    FailedGuess {
        status: u16,
        body: String,
    },
    /// A program read this guessed response, and then repeated an effect.
    MisleadingGuess {
        status: u16,
        body: String,
    },
    /// Without faults, the endpoint does not accept this type of event.
    UnhandledWebhook {
        outcome: String,
    },
    /// The stand-in of a provider does not know the route, so the generic store has answered.
    Fallback,
    /// A stand-in has left something out, or an entry of a list was written or used.
    Notice(Notice),
    /// Without faults, the endpoint accepts no event at all.
    NoHandledWebhook,
    /// Without faults, the URL of a payment page reaches no person.
    WaitingBuyer,
    /// A provider has given up on this type of event.
    LostWebhook,
    /// The workload writes this table, and its rows are compared. The facts from here on are about databases.
    ComparedTable,
    /// Fault-free runs end with different rows in it.
    VaryingTable,
    /// Servers write it only for themselves.
    HousekeepingTable,
    /// Time alone changes it.
    DriftingTable,
    LargeTable,
    /// The retry of this request to a server could not be compared with a reference.
    UnjudgedRetry {
        reason: String,
    },
    /// The retry of this request got an error, although its work was done.
    RetryFails {
        status: u16,
    },
    /// The rows before this clean-up of a client could not be compared.
    UnjudgedCleanup,
    /// A setting names this table or column, which does not exist.
    UnknownColumn,
    /// The rows of a database server could not be read.
    UnreadRows {
        reason: String,
    },
    /// Its data was read, but not the changes that led to them.
    UnreadChanges {
        reason: String,
    },
    /// The workload writes to a store whose data is never read.
    UnreadStore,
    /// This request writes to such a store, and no setting leaves that store out.
    UnreadWrite,
    /// A copy of this request to a server changed rows again, and counted as a request of its own.
    SecondRequest,
    /// The values of this column or JSON leaf vary among fault-free runs.
    VaryingColumn,
    /// Fault-free runs have the same values in this column, but in other rows.
    MovableColumn,
    /// Only the rows that all fault-free runs have are compared.
    VaryingRows,
    /// This server has handled the two requests of a race in sequence.
    SerialServer,
    /// A race could not be arranged, or compared with its serial orders.
    UnjudgedRace {
        reason: String,
    },
    /// This request of a replaced worker has changed something, but not the result.
    LateWrite,
    /// A takeover from this worker could not be staged, or showed nothing.
    UnjudgedTakeover {
        reason: String,
    },
    /// This read, or these keys or files, are compared.
    ComparedRecords(Source),
    /// They or this field of theirs are not, in all runs or in some.
    OmittedRecords {
        source: Source,
        omission: Omission,
        is_always: bool,
    },
    UnreadRecords {
        source: Source,
        reason: String,
    },
    /// In some run, the host's answers, keys and files had no verdict.
    UnjudgedState {
        reason: String,
    },
    /// A setting has this pattern, which matches no key.
    UnknownKey,
    Server(ServerState),
    /// The rows of a server are compared, but not in every run.
    UnreadAfterFaults {
        reason: String,
    },
    /// The user with which its server is read may not see all of its rows.
    ForbiddenTable,
    /// Only its module can decode this table of SQLite.
    VirtualTable,
    /// No reference has the answers, keys and files. This fact has no host.
    NoUsualState,
    /// A server of a system without a destination has accepted this request with a used id and another payload.
    AcceptedChange,
    /// No experiment has shown whether it refuses that.
    UnjudgedChange,
}

impl Fact {
    /// Whether this says that holdover has tried to read some data, and has got nothing even without faults.
    pub(crate) fn is_failed_reading(&self) -> bool {
        use Omission::{Fails, Unanswered, Unauthorized, Undecoded};
        match self {
            Self::NoUsualState | Self::UnreadRecords { .. } => true,
            Self::OmittedRecords { omission, is_always: true, .. } => {
                matches!(omission, Unanswered | Unauthorized | Undecoded | Fails(_))
            }
            _ => false,
        }
    }
}

/// What decides whether the rows of a database server are read.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum ServerState {
    /// A replica follows it.
    Primary,
    Replica,
    RefusesLogin {
        reason: String,
    },
}

impl From<Gap> for Fact {
    fn from(gap: Gap) -> Self {
        match gap {
            Gap::Uncounted => Self::Uncounted,
            Gap::CountVaries => Self::CountVaries,
            Gap::RepeatsWithoutFaults => Self::RepeatsWithoutFaults,
        }
    }
}

/// Facts, each after its host and its operation, route or table.
pub(crate) type Facts = BTreeSet<(String, String, Fact)>;

struct Guess {
    at_ns: u64,
    role: Role,
    status: u16,
    body: String,
    /// The host that received it.
    caller: Option<String>,
    /// Whether a fault has followed it, which would explain an error just as well.
    precedes_fault: bool,
    is_blamed: bool,
}

/// Collects the facts of one run.
#[derive(Default)]
pub(crate) struct FactWatch {
    facts: Facts,
    /// The latest guess for each stand-in and operation, or the first that a program could not use.
    guesses: BTreeMap<(String, String), Guess>,
    hosts: BTreeMap<IpAddr, String>,
    /// The sender of the request that a stand-in is answering.
    caller: Option<String>,
    /// The hosts that have exited with an error.
    failed_hosts: BTreeSet<String>,
}

impl FactWatch {
    pub(crate) fn attach(stand_ins: &[StandIn], world: &mut World) -> Rc<RefCell<Self>> {
        let mut watch = Self::default();
        for StandIn { name, definition, .. } in stand_ins {
            definition.requests().for_each(|route| watch.add(name, route, Fact::Route));
        }
        watch
            .hosts
            .extend(world.hosts().into_iter().map(|host| (world.lookup(&host.name), host.name)));
        let watch = Rc::new(RefCell::new(watch));
        let (own, stand_ins) = (Rc::clone(&watch), stand_ins.to_vec());
        world.watch_only(Watches::of(&[SightKind::Shown, SightKind::Struck]), move |sight| {
            let own = &mut *own.borrow_mut();
            if let Sight::Struck { .. } = sight {
                own.guesses.values_mut().for_each(|guess| guess.precedes_fault = true);
            }
            let Sight::Shown { at_ns, host, what } = *sight else { return };
            if let Some(line) = what.downcast_ref::<OutputLine>() {
                own.add_line(at_ns, host, &line.text);
            } else if let Some(Served { caller, .. }) = what.downcast_ref() {
                own.caller = own.hosts.get(caller).cloned();
            } else if let Some(notice) = what.downcast_ref::<Notice>() {
                own.add(host, "", Fact::Notice(notice.clone()));
            } else if let Some(ProcessExit(status)) = what.downcast_ref() {
                own.failed_hosts.extend((*status != 0).then(|| host.to_owned()));
            } else if let Some(answered) = what.downcast_ref()
                && let Some(stand_in) = stand_ins.iter().find(|one| one.name == host)
            {
                own.add_request(at_ns, stand_in, answered);
            }
        });
        watch
    }

    pub(crate) fn add(&mut self, host: &str, operation: &str, fact: Fact) {
        self.facts.insert((host.into(), operation.into(), fact));
    }

    fn add_request(&mut self, at_ns: u64, stand_in: &StandIn, answered: &Answered) {
        let Answered { operation, role, status, route, guess, is_fallback, .. } = answered.clone();
        let host = &stand_in.name;
        self.add(host, &operation, Fact::Received(role));
        if is_fallback && route.is_none() {
            self.add(host, &operation, Fact::Fallback);
        }
        if route.is_some_and(|index| stand_in.definition.declares_harmless(index)) {
            self.add(host, &operation, Fact::DeclaredHarmless);
        }
        if let Some(route) = route.and_then(|index| stand_in.definition.requests().nth(index)) {
            self.add(host, route, Fact::MatchedRoute);
        }
        let key = (host.clone(), operation);
        let caller = self.caller.take();
        if let Some(body) =
            guess.filter(|_| self.guesses.get(&key).is_none_or(|one| !one.is_blamed))
        {
            self.guesses.insert(
                key,
                Guess {
                    at_ns,
                    role,
                    status,
                    body,
                    caller,
                    precedes_fault: false,
                    is_blamed: false,
                },
            );
        }
    }

    fn add_line(&mut self, at_ns: u64, host: &str, text: &str) {
        let received =
            self.guesses.values_mut().filter(|guess| guess.caller.as_deref() == Some(host));
        if let Some(guess) = received.max_by_key(|guess| guess.at_ns)
            && at_ns <= guess.at_ns + REACTION_NS
            && !guess.precedes_fault
        {
            guess.is_blamed |= SHAPE_ERRORS.iter().any(|error| text.contains(error));
        }
    }

    /// Blames the latest guess that a failed program has received, unless a program has complained of another.
    ///
    /// A client may fail for a server's guess. So may a run that never settles, for which `host` is `None`. But
    /// a server that has exited with an error is the likelier cause.
    pub(crate) fn blame_latest_guess(&mut self, host: Option<&str>, world: &World) {
        let hosts = world.hosts();
        let is_server = |name: &&str| hosts.iter().any(|one| one.name == *name && !one.is_client);
        let failed = self.failed_hosts.iter().map(String::as_str).chain(host);
        let servers: Vec<_> = failed.filter(is_server).collect();
        let suspects = self.guesses.values_mut().filter(|guess| {
            let is_own = |caller| servers.contains(&caller) || Some(caller) == host;
            servers.is_empty() || guess.caller.as_deref().is_some_and(is_own)
        });
        if let Some(guess) = suspects.max_by_key(|one| (one.is_blamed, one.at_ns)) {
            guess.is_blamed = true;
        }
    }

    /// In a run that passes despite its faults, an error after an effect probably comes from them. An
    /// unusable response to a read stays suspect, because it may have ended a recovery that has a bug.
    pub(crate) fn excuse_effects(&mut self) {
        self.guesses.retain(|_, guess| guess.role != Role::Effect);
    }

    /// The facts without secrets. `repeated_ns` is the time between an effect and its repetition.
    pub(crate) fn finish(&self, world: &World, repeated_ns: &std::ops::Range<u64>) -> Facts {
        let secrets = world.secrets();
        let guesses = self.guesses.iter().filter_map(|((host, operation), guess)| {
            let (status, body) = (guess.status, secrets.mask_displayed(&guess.body));
            let cut = if body.chars().count() > BODY_CHARS_MAX { "..." } else { "" };
            let body = format!("{body:.BODY_CHARS_MAX$}{cut}");
            let fact = if guess.is_blamed {
                Fact::FailedGuess { status, body }
            } else if matches!(guess.role, Role::Read | Role::Exempt)
                && repeated_ns.contains(&guess.at_ns)
            {
                Fact::MisleadingGuess { status, body }
            } else {
                return None;
            };
            Some((host.clone(), operation.clone(), fact))
        });
        let all = self.facts.iter().cloned().chain(guesses);
        let masked = all.map(|(host, operation, fact)| {
            let fact = secrets.mask_data(&fact).unwrap_or(fact);
            (host, secrets.mask(&operation).into(), fact)
        });
        masked.collect()
    }
}
