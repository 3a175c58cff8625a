//! The table of checks: the switch and stage of each, and how each stage waits.
//!
//! The order of checks and their waits enter the digests of runs.

use super::cleanup::BeforeCleanup;
use super::drawn_amounts::DrawnAmounts;
use super::effects::Effects;
use super::ids::Ids;
use super::inspection::Inspection;
use super::look::{Check, LONG_WAIT, SHORT_WAIT};
use super::lost_work::LostWork;
use super::race::Race;
use super::retry::Retry;
use super::rows::Rows;
use super::rule::DefaultRule;
use super::same_result::SameResult;
use super::state::{FinalState, StateBeforeCleanup};

/// What a run has that can be checked.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Setup {
    /// The rules that some stand-in has.
    pub stand_in_rules: Vec<DefaultRule>,
    pub has_stores: bool,
    /// Whether clients are read back, or keys or files are read.
    pub has_state: bool,
    pub has_inspections: bool,
    /// The check of the ids that its own servers receive.
    pub ids: Option<Ids>,
    /// Whether some client's failed writes are sent again.
    pub has_retries: bool,
    /// The names of the `same-result` rules.
    pub result_rules: Vec<String>,
    pub race: Option<Race>,
}

pub(super) fn checks(setup: Setup) -> Vec<(Stage, Box<dyn Check>)> {
    let has_rule = |rule| setup.stand_in_rules.contains(&rule);
    let mut checks = Vec::<(Stage, Box<dyn Check>)>::new();
    if has_rule(DefaultRule::EffectOnce) {
        let compares_data = has_rule(DefaultRule::SameData);
        checks.push((Stage::Effects, Box::new(Effects { compares_data })));
    }
    if setup.has_inspections {
        checks.push((Stage::Inspection, Box::new(Inspection)));
    }
    for (index, rule) in setup.result_rules.into_iter().enumerate() {
        checks.push((Stage::Output(index), Box::new(SameResult::new(rule, index))));
    }
    if has_rule(DefaultRule::WorkFinishes) {
        checks.push((Stage::Work, Box::new(LostWork)));
    }
    if setup.has_stores {
        checks.push((Stage::Work, Box::<Rows>::default()));
        checks.push((Stage::Work, Box::new(DrawnAmounts)));
        checks.push((Stage::Work, Box::new(BeforeCleanup)));
    }
    if let Some(ids) = setup.ids {
        checks.push((Stage::Ids, Box::new(ids)));
    }
    if setup.has_retries {
        checks.push((Stage::Retry, Box::<Retry>::default()));
    }
    if let Some(race) = setup.race {
        checks.push((Stage::Race, Box::new(race.clone())));
        if setup.has_state {
            checks.push((Stage::State, Box::new(FinalState::of_race(race))));
        }
    } else if setup.has_state {
        checks.push((Stage::State, Box::<FinalState>::default()));
        checks.push((Stage::State, Box::new(StateBeforeCleanup)));
    }
    checks
}

/// The checks that share their waits. Each is made once the earlier ones have settled, as rows follow from effects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stage {
    Effects,
    Inspection,
    /// The `same-result` rule with this index.
    Output(usize),
    Work,
    Ids,
    Retry,
    Race,
    Takeover,
    State,
}

pub(super) struct Schedule {
    pub(super) waits: &'static [u32],
    /// Whether any suspect anomaly gets these waits. Otherwise a known failure or a doubt gets none.
    pub(super) waits_for_suspects: bool,
    pub(super) if_halted: IfHalted,
}

/// What becomes of an anomaly if its run halts during a wait.
#[derive(Clone, Copy)]
pub(super) enum IfHalted {
    Stands,
    /// Any other halt than a limit is the run's result.
    StandsAtLimit,
    NotJudgedAtLimit,
}

impl Stage {
    pub(super) fn schedule(self) -> Schedule {
        const BOTH: &[u32] = &[SHORT_WAIT, LONG_WAIT];
        let (waits, waits_for_suspects, if_halted) = match self {
            Self::Effects => (BOTH, false, IfHalted::Stands),
            Self::Inspection => (&[LONG_WAIT][..], false, IfHalted::StandsAtLimit),
            Self::Output(_) => (BOTH, true, IfHalted::StandsAtLimit),
            Self::Work | Self::Retry | Self::State => (BOTH, true, IfHalted::NotJudgedAtLimit),
            // The runs of an experiment are compared at one time, and waiting takes no request back.
            Self::Race | Self::Takeover | Self::Ids => (&[][..], false, IfHalted::Stands),
        };
        Schedule { waits, waits_for_suspects, if_halted }
    }
}
