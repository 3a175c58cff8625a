//! The parts of a system that the search cannot test. Its fault-free runs show most of them.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::Shortfall;
use serde::{Deserialize, Serialize};

use super::census::{Census, Moment};
use super::core_faults::CoreFaults;
use super::suite::Suite;
use super::surviving_state::SurvivingState;
use crate::fault::{PlannedFault, ProxyFault, ProxyFaultKind};
use crate::interface::{Interface, Setting};
use crate::plan::role_of;
use crate::stand_in::notice_wording;
use crate::system::Environment;
use crate::wire::RequestFault;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum BlindSpot {
    Undecoded(UndecodedLink),
    /// A role sends HTTP/1 requests before earlier ones are answered, or several HTTP/2 requests in one packet.
    Pipelined {
        from: String,
        to: String,
    },
    /// A role sends requests to these ports of its own host.
    Localhost {
        role: String,
        ports: Vec<u16>,
    },
    /// The fault model excludes these of the first plans for a role's effects.
    Excluded {
        role: String,
        faults: Vec<String>,
    },
    /// A role uses a feature of Linux whose failures the simulation lacks.
    Unmodelled {
        role: String,
        feature: String,
        consequence: String,
    },
    /// A client does the application's work at these stand-ins and stores.
    InProcess {
        client: String,
        hosts: Vec<String>,
    },
    /// A client writes to these stand-ins and stores, and is guessed only to prepare data or enqueue jobs.
    TestData {
        client: String,
        hosts: Vec<String>,
    },
    /// This destination accepted no write in the fault-free runs.
    UnwrittenDestination {
        host: String,
    },
    SurvivingState(SurvivingState),
    /// See [`EarlierStatics::Unchecked`](crate::system::isolation::EarlierStatics::Unchecked).
    EarlierStatics,
    /// The fault-free run that jumps this far ahead to a job breaks this rule.
    SlowJob {
        after_s: u64,
        rule: String,
    },
    /// Each run has only one of this many tests.
    SeparateTests {
        count: usize,
    },
    /// These tests fail alone, without any fault.
    FailingTests {
        tests: Vec<String>,
    },
    /// These tests send nothing to another host.
    LocalTests {
        tests: Vec<String>,
    },
    /// No run of the sweep sent this stand-in a request.
    Unreached {
        stand_in: String,
    },
    /// This stand-in got a request that only a real server can answer.
    NeedsServer {
        stand_in: String,
        needs: Shortfall,
    },
}

/// Two roles with connections whose requests cannot be read.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct UndecodedLink {
    from: String,
    to: String,
    encrypted: bool,
    /// The faults that the link would get if it carried plain HTTP/1.
    missed_faults: Vec<String>,
}

impl BlindSpot {
    pub(super) fn of_suite(Suite { others, failing, local }: &Suite) -> Vec<Self> {
        let mut all = Vec::new();
        if !failing.is_empty() {
            all.push(Self::FailingTests { tests: failing.clone() });
        }
        if !local.is_empty() {
            all.push(Self::LocalTests { tests: local.clone() });
        }
        if !others.is_empty() {
            all.push(Self::SeparateTests { count: others.len() + 1 });
        }
        all
    }

    pub(crate) fn link(&self) -> Option<&UndecodedLink> {
        match self {
            Self::Undecoded(link) => Some(link),
            Self::Pipelined { .. }
            | Self::Localhost { .. }
            | Self::Excluded { .. }
            | Self::Unmodelled { .. }
            | Self::InProcess { .. }
            | Self::TestData { .. }
            | Self::UnwrittenDestination { .. }
            | Self::SurvivingState(_)
            | Self::EarlierStatics
            | Self::SlowJob { .. }
            | Self::SeparateTests { .. }
            | Self::FailingTests { .. }
            | Self::LocalTests { .. }
            | Self::Unreached { .. }
            | Self::NeedsServer { .. } => None,
        }
    }

    /// A name that stays the same from one sweep to the next.
    pub(crate) fn title(&self) -> String {
        match self {
            Self::Undecoded(link) => format!("undecoded traffic {} -> {}", link.from, link.to),
            Self::Pipelined { from, to } => format!("pipelined requests {from} -> {to}"),
            Self::Localhost { role, .. } => format!("localhost traffic of {role}"),
            Self::Excluded { role, .. } => format!("excluded faults of {role}"),
            Self::Unmodelled { role, feature, .. } => format!("{feature} on {role}"),
            Self::InProcess { client, .. } => format!("in-process work of {client}"),
            Self::TestData { client, .. } => format!("own writes of {client}"),
            Self::UnwrittenDestination { host } => format!("no write to {host}"),
            Self::SurvivingState(_) | Self::EarlierStatics => "state that outlives a run".into(),
            Self::SlowJob { .. } => "slow job".into(),
            Self::SeparateTests { .. } => "races between tests".into(),
            Self::FailingTests { .. } => "tests that fail alone".into(),
            Self::LocalTests { .. } => "tests that reach no server".into(),
            Self::Unreached { stand_in } => format!("no request to {stand_in}"),
            Self::NeedsServer { stand_in, needs } => format!("{} at {stand_in}", Self::need(needs)),
        }
    }

    /// Names what a stand-in cannot provide.
    pub(crate) fn need(needs: &Shortfall) -> String {
        match needs {
            Shortfall::Queue => "queue".into(),
            Shortfall::ObjectStore => "object store".into(),
            Shortfall::Provider(omission, name) => notice_wording::subject(omission, name),
        }
    }

    /// Says what was not tested, and how to change that.
    #[expect(clippy::too_many_lines, reason = "one message for each kind")]
    pub(crate) fn note(&self, interface: Interface) -> String {
        match self {
            Self::Undecoded(UndecodedLink { from, to, encrypted, missed_faults }) => {
                let (kind, remedy) = if *encrypted {
                    let key = if interface.is_file() {
                        "set `tls = true` on it"
                    } else {
                        "use `Program::tls`"
                    };
                    (
                        "is encrypted with TLS",
                        format!(" To test it fully, let {to} listen in plaintext and {key}."),
                    )
                } else {
                    ("has a protocol that holdover does not decode", String::new())
                };
                let missed = match missed_faults.join(", ") {
                    none if none.is_empty() => none,
                    names => format!(", and it missed the faults {names}"),
                };
                format!(
                    "the link {from} -> {to} {kind}. Its requests were told apart only by their \
                     position{missed}.{remedy}"
                )
            }
            Self::Pipelined { from, to } => format!(
                "{from} pipelines its requests to {to}. Only the first of each batch got \
                 HTTP errors or duplicates. To test the others, let the client send them one at a time."
            ),
            Self::Localhost { role, ports } => {
                let ports: Vec<_> = ports.iter().map(|port| format!("localhost:{port}")).collect();
                let forward = interface.name_of(Setting::Forward);
                format!(
                    "the requests of {role} to {} stayed on its host, and had no network faults. To \
                     test them, move the server to another host and use {forward}.",
                    ports.join(", ")
                )
            }
            Self::Excluded { role, faults } => {
                let model = interface.name_of(Setting::FaultModel);
                format!(
                    "{model} excludes faults that often repeat or lose an effect, so these were not \
                     tried next to the effects of {role}: {}.",
                    faults.join(", ")
                )
            }
            Self::Unmodelled { role, feature, consequence } => {
                format!("{role} uses {feature}, but {consequence}.")
            }
            Self::InProcess { client, hosts } => {
                let (server, job) = if interface.is_file() {
                    ("under `[hosts]`", "with `restart = \"on-failure\"`")
                } else {
                    ("as a host", "that restarts after a failure")
                };
                format!(
                    "the client {client} writes to {} itself, as tests do that call the application \
                     in-process. Nothing kills a client or sends it a request twice, so a crash or a retry \
                     could still repeat or lose that work. Run the application {server} and point the \
                     same tests at it: the manual's \"In-process tests\" and examples/programs/in-process \
                     have recipes for Django, FastAPI, Flask, supertest and Rails. If the client is a one-off job, make it a host {job}. If it \
                     only prepares data or triggers webhooks, give it {}.",
                    hosts.join(" and "),
                    interface.name_of(Setting::NotInProcess)
                )
            }
            Self::TestData { client, hosts } => format!(
                "the writes of the client {client} to {} were taken for test data or jobs. If it calls the \
                 application in-process, no crash or retry met that work: see examples/programs/in-process. \
                 Otherwise give it {}.",
                hosts.join(" and "),
                interface.name_of(Setting::NotInProcess)
            ),
            Self::UnwrittenDestination { host } => format!(
                "the destination {host} accepted no write while the workload ran, so no fault was aimed at \
                 one. Let a client wait for its work, or declare `background_jobs`."
            ),
            Self::EarlierStatics => "another test of this process has left state in a `static`, and a host does \
                 more with fresh ones. It was not isolated, because it may share memory with this test. If it does, \
                 add `.without_isolation()`, and otherwise `.isolated()`."
                .into(),
            Self::SlowJob { after_s, rule } => format!(
                "a job that starts within {} minutes after the clients got no faults, because the fault-free run \
                 that skips to it breaks `{rule}`. Give the job a shorter period in the test.",
                after_s / 60
            ),
            Self::SurvivingState(SurvivingState { host }) => {
                let place = host.as_ref().map_or_default(|host| format!(", first on {host}"));
                format!(
                    "two fault-free runs of one plan differ{place}. The likely cause is state that survives in a \
                     `static` or in a captured value, such as a counter. All hosts share it and no crash resets \
                     it, so an id that repeats in production looks unique here, and replays differ. Add \
                     `.isolated()` to the system, which gives each host its own statics, and also seeds hash \
                     order, clocks and `select!`."
                )
            }
            Self::SeparateTests { count } => format!(
                "each run had one of {count} tests, so races between different tests were not tried. Requests that \
                 cause the same work got their faults in only one test."
            ),
            Self::FailingTests { tests } => {
                let remedy =
                    if interface.is_file() { " `holdover run --test NAME` shows why." } else { "" };
                format!("these tests fail alone, and were left out: {}.{remedy}", tests.join(", "))
            }
            Self::LocalTests { tests } => {
                format!("these tests reach no server, and were left out: {}.", tests.join(", "))
            }
            Self::Unreached { stand_in } => format!(
                "the stand-in {stand_in} never got a request, so the code that calls it was not checked. \
                 Check its aliases, remove any mock of it, and add a test that calls it. If that code \
                 waits for a queue, run a queue server as in examples/servers/sqs, because a stand-in \
                 delivers no messages."
            ),
            Self::NeedsServer { stand_in, needs: Shortfall::Queue } => format!(
                "a program asks the stand-in {stand_in} for messages, but a stand-in delivers none, so the \
                 code that handles them was not checked. Run a queue server under its name, as in \
                 examples/servers/sqs."
            ),
            Self::NeedsServer { stand_in, needs: Shortfall::ObjectStore } => format!(
                "a program uses the stand-in {stand_in} for S3's listings, copies, ranges, batches or uploads \
                 in parts. A stand-in has only whole objects, so that code was not checked. Run an object \
                 store under its name, as in examples/servers/s3."
            ),
            Self::NeedsServer { stand_in, needs: Shortfall::Provider(omission, name) } => {
                notice_wording::blind_spot(stand_in, omission, name, interface)
            }
        }
    }
}

pub(super) fn of(census: &Census, core: &CoreFaults, environment: &Environment) -> Vec<BlindSpot> {
    let mut spots: Vec<_> = undecoded(census, environment).map(BlindSpot::Undecoded).collect();
    spots.extend(pipelined(census, environment));
    spots.extend(
        by_role(&census.local_ports).map(|(role, ports)| BlindSpot::Localhost { role, ports }),
    );
    spots
        .extend(by_role(&core.excluded).map(|(role, faults)| BlindSpot::Excluded { role, faults }));
    spots.extend(census.unmodelled.iter().map(|(role, used)| BlindSpot::Unmodelled {
        role: role.clone(),
        feature: used.feature.into(),
        consequence: used.consequence.into(),
    }));
    spots
}

fn by_role<T: Clone>(pairs: &BTreeSet<(String, T)>) -> impl Iterator<Item = (String, Vec<T>)> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (role, item) in pairs.iter().cloned() {
        groups.entry(role).or_default().push(item);
    }
    groups.into_iter()
}

/// The names of those of a request's faults that the fault model allows.
fn allowed(faults: &[RequestFault], moment: &Moment, environment: &Environment) -> Vec<String> {
    let Moment::Packet { from, to, .. } = moment else { return Vec::new() };
    let fits = |fault: &RequestFault| {
        let fault = ProxyFault::new(from, to, ProxyFaultKind::of_request(*fault)).into();
        environment.fit(PlannedFault { trigger: moment.trigger(), fault }).is_some()
    };
    RequestFault::one_of_each_name(faults).filter(fits).map(|fault| fault.name().into()).collect()
}

fn pipelined(census: &Census, environment: &Environment) -> impl Iterator<Item = BlindSpot> {
    let misses_faults = |moment: &&Moment| {
        census.exchange(moment).is_some_and(|one| {
            one.is_pipelined && !allowed(&one.faults, moment, environment).is_empty()
        })
    };
    let hosts = census.moments.iter().filter(misses_faults).map(Moment::hosts);
    let links: BTreeSet<_> = hosts.map(|hosts| (role_of(hosts[0]), role_of(hosts[1]))).collect();
    links.into_iter().map(|(from, to)| BlindSpot::Pipelined { from: from.into(), to: to.into() })
}

fn undecoded(census: &Census, environment: &Environment) -> impl Iterator<Item = UndecodedLink> {
    let mut links = BTreeMap::new();
    for moment in census.moments.iter().filter(|moment| census.label(moment).is_none()) {
        let (Moment::Packet { from, to, .. }, Some(exchange)) = (moment, census.exchange(moment))
        else {
            continue;
        };
        let link = links.entry((role_of(from), role_of(to))).or_insert_with(|| UndecodedLink {
            from: role_of(from).into(),
            to: role_of(to).into(),
            encrypted: false,
            missed_faults: allowed(RequestFault::HTTP, moment, environment),
        });
        link.encrypted |= exchange.tls.is_some();
    }
    links.into_values()
}
