//! Puts the results of the checks into words: failures, doubts and remarks.

mod contrast;
mod credential;
mod expiry;
mod ids;
pub(crate) mod outcome;
mod race;
pub(crate) mod remarks;
mod retry;
mod row_table;
mod rows;
pub(crate) mod state;
mod stops;
pub(crate) mod takeover;
pub(crate) mod versions;
mod writes;

use holdover_events::text::one_line;
use holdover_history::check::{Anomaly, Evidence, Stake, Visibility};
use holdover_history::outcome::{Change, Outcome};
use holdover_history::rules::{Doubt, Violation};
use holdover_history::{History, Operation, OutsideWrite};

use super::settings::Settings;
use crate::interface::Interface;
use crate::rule::{Broken, Explanation};
use crate::world::World;
pub(crate) use race::Contenders;
use race::RaceWording;
use rows::RowWording;
use state::StateWording;
pub(crate) use stops::StopWording;
use takeover::TakeoverWording;
use writes::WriteWording;

pub(crate) struct Wording<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) world: &'a World,
    pub(crate) interface: Interface,
    /// Those of the run's race, if it has one.
    pub(crate) contenders: Option<&'a Contenders>,
}

/// An anomaly without direct evidence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Doubted {
    pub(crate) outcome: Outcome,
    pub(crate) doubt: Doubt,
    /// The rule that the run may break.
    pub(crate) rule: String,
    pub(crate) evidence: Vec<String>,
    pub(crate) visibility: Visibility,
}

/// The description of some evidence.
#[derive(Default)]
struct Words {
    host: String,
    /// The operation, table or column under which a summary lists it.
    subject: String,
    /// The explanation without its remedies.
    problem: Explanation,
    remedies: Vec<String>,
}

impl Words {
    fn of_write(
        OutsideWrite { host, write, .. }: &OutsideWrite,
        problem: impl Into<Explanation>,
        remedies: Vec<String>,
    ) -> Self {
        let subject = write.operation.clone();
        Self { host: host.to_string(), subject, problem: problem.into(), remedies }
    }
}

impl Wording<'_> {
    /// See [`Anomaly::redelivery_in`] for `redelivery`.
    pub(crate) fn failure(
        &self,
        anomaly: &Anomaly,
        run: &History,
        redelivery: Option<&Operation>,
    ) -> Broken {
        let Words { mut problem, mut remedies, .. } = self.words(anomaly);
        if let Some(request) = redelivery
            && matches!(anomaly.evidence, Evidence::Writes { .. })
        {
            remedies.insert(0, writes::redelivery_remedy(request));
        }
        if let Some(evidence) = expiry::evidence(anomaly, run) {
            problem = problem.with_evidence(&evidence);
            remedies.insert(0, expiry::REMEDY.into());
        }
        if let Evidence::Missing { stopped, .. } | Evidence::Rows { stopped: Some(stopped), .. } =
            &anomaly.evidence
            && let Some(remedy) =
                StopWording::of(stopped).shutdown_remedy(&self.world.faults_fired())
        {
            remedies.insert(0, remedy);
        }
        problem.add_remedies(&remedies);
        // The events before a clean-up are those of a repetition of the run.
        let writes =
            if anomaly.cleanup.is_some() { Vec::new() } else { anomaly.evidence.records() };
        let subject = crate::stand_in::rules::subject(&writes, &self.world.records());
        Broken { subject: subject.into(), ..Broken::new(anomaly.rule.name(), problem) }
    }

    /// The outcome of an anomaly that is in doubt, and the lines of its evidence.
    pub(crate) fn doubt(&self, anomaly: &Anomaly, doubt: Doubt) -> Doubted {
        let Words { host, subject, problem, .. } = self.words(anomaly);
        let secrets = self.world.secrets();
        let evidence = secrets.mask_displayed(&problem.to_string());
        let outcome =
            Outcome::of_check(&host, &subject, Change::InDoubt(doubt)).occurring(anomaly.times);
        Doubted {
            outcome: outcome::without_secrets(outcome, &secrets),
            doubt,
            rule: anomaly.rule.name().into(),
            evidence: evidence.lines().map(Into::into).collect(),
            visibility: anomaly.visibility(self.settings),
        }
    }

    fn words(&self, anomaly: &Anomaly) -> Words {
        let mut words = self.words_of_evidence(&anomaly.evidence);
        if let Some(retried) = &anomaly.retry {
            if let Some(headline) = retry::headline(retried, &anomaly.evidence) {
                let ending = std::mem::replace(&mut words.problem.consequence, headline + ".");
                words.problem.evidence.insert(0, format!("  In the end, {ending}"));
            }
            words.problem =
                words.problem.with_evidence(&retry::evidence(retried, &self.world.secrets()));
            words.remedies.insert(0, retry::REMEDY.into());
            words.remedies.push(retry::exemption(retried, self.interface));
        }
        if let Some(cleanup) = &anomaly.cleanup {
            let cleanup = one_line(cleanup);
            words.problem = words.problem.with_evidence(&format!(
                "\n  That is the state if the clients stop before their clean-up, `{cleanup}`, which hides it."
            ));
        }
        words
    }

    fn words_of_evidence(&self, evidence: &Evidence) -> Words {
        let Self { settings, interface, .. } = *self;
        let secrets = &self.world.secrets();
        let host_of =
            |role, table| settings.database(role, table).map_or(role, |store| &store.host);
        match evidence {
            Evidence::Write(write) => {
                let problem = format!(
                    "{} on {} differs from fault-free runs",
                    write.write.request(),
                    write.host
                );
                Words::of_write(write, problem, Vec::new())
            }
            Evidence::Writes { breach, pair } => {
                let violation =
                    Violation { breach: breach.clone(), pair: pair.each_ref(), doubt: None };
                WriteWording { settings, interface }.words(&violation)
            }
            Evidence::Missing { write, stopped } => {
                StopWording::of(stopped).words(write, interface)
            }
            Evidence::Rows { violation, compared, stopped, .. } => {
                let host = host_of(&violation.table.role, &violation.table.path);
                let wording =
                    RowWording { violation, compared: *compared, host, interface, secrets };
                wording.words(stopped.as_ref().map(StopWording::of).as_ref())
            }
            Evidence::Race { violation, stake, statuses } => {
                let contenders = self.contenders.expect("only a race has this evidence");
                let host = match stake {
                    Stake::Table { store, name } => host_of(store, name),
                    Stake::Write(write) => &write.host,
                    Stake::Response { server, .. } => host_of(server, ""),
                };
                RaceWording { violation, contenders, statuses, stake, host, interface, secrets }
                    .words()
            }
            Evidence::State { violation, reference, compared, .. } => {
                let role = &*violation.difference.id.role;
                let host = settings.record_store(role).map_or(role, |store| &store.host);
                let contenders = self.contenders;
                StateWording {
                    violation,
                    reference,
                    compared: *compared,
                    contenders,
                    host,
                    interface,
                    secrets,
                }
                .words()
            }
            Evidence::Takeover(effect) => TakeoverWording { effect, interface, secrets }.words(),
            Evidence::Ids(violation) => ids::words(violation, secrets),
            Evidence::Output(difference) => Words {
                problem: format!("the output {}", difference.text).into(),
                ..Words::default()
            },
            Evidence::InspectedWrite { write, explanation, remedies } => {
                Words::of_write(write, explanation.as_str(), remedies.clone())
            }
            Evidence::InspectedRead { server, tool, explanation } => Words {
                host: server.clone(),
                subject: tool.clone(),
                problem: explanation.as_str().into(),
                remedies: Vec::new(),
            },
            Evidence::Inspection { explanation, remedies } => Words {
                problem: explanation.as_str().into(),
                remedies: remedies.clone(),
                ..Words::default()
            },
        }
    }
}
