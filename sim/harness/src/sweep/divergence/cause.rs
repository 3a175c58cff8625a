//! The likely causes of a divergence, judged by the way in which its runs first differ.

use serde::{Deserialize, Serialize};

use super::origin::DifferingLine;
use crate::interface::Interface;
use crate::world::{Moment, What};

/// The evidence from which a report chooses its causes.
#[derive(Clone, Copy, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Clues {
    symptom: Symptom,
    /// Whether the difference is known to come from a program.
    is_in_program: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Symptom {
    /// The same step has other contents.
    Value,
    /// The same contents come in another order.
    Order,
    /// The same step comes at another time.
    Timing,
    #[default]
    Unknown,
}

impl Clues {
    pub(super) fn of_line(line: &DifferingLine) -> Self {
        let symptom = match &line.texts {
            _ if line.is_reordered => Symptom::Order,
            [Some(one), Some(other)] => of_contents(one, other),
            _ => Symptom::Unknown,
        };
        Self { symptom, is_in_program: line.is_of_program }
    }

    pub(super) fn of_moments(one: Option<&Moment>, other: Option<&Moment>) -> Self {
        let same_host = one.zip(other).filter(|(one, other)| one.host == other.host);
        let symptom = match same_host.map(|(one, other)| (&one.what, &other.what)) {
            Some((one, other)) if one == other => Symptom::Timing,
            Some((What::Event(one), What::Event(other))) if one.kind() == other.kind() => {
                of_contents(&one.to_string(), &other.to_string())
            }
            Some((What::Packet { payload: one, .. }, What::Packet { payload: other, .. }))
                if one != other =>
            {
                of_contents(&String::from_utf8_lossy(one), &String::from_utf8_lossy(other))
            }
            _ => Symptom::Unknown,
        };
        Self { symptom, is_in_program: false }
    }

    /// Names the likely causes. Programs escape the simulation in far fewer ways than Rust hosts.
    pub(crate) fn causes(self, interface: Interface) -> String {
        let symptom = match self.symptom {
            Symptom::Value => "A value differs. ",
            Symptom::Order => "The same values come in another order. ",
            Symptom::Timing => "The same step comes at another time, so a delay varies. ",
            Symptom::Unknown => "",
        };
        let is_of_program = interface.is_file() || self.is_in_program;
        let causes = match (is_of_program, self.symptom) {
            (true, Symptom::Order) => {
                "a hash table or shuffle that is seeded by `rdrand` in generated code or a FIPS module, \
                 or the listing of a real directory that changes"
            }
            (true, _) => {
                "`rdrand` in generated code, a FIPS module or a function without unwind tables; `cpuid` or `rdpid`; \
                 a real file that changes, its times or its directory; or a read of /proc/sys, or a `pread` of /proc or /dev/urandom"
            }
            (false, Symptom::Order) => {
                "hash map order, a `tokio::select!` without `biased;`, or a real thread"
            }
            (false, Symptom::Timing) => {
                "a real clock, jitter from real randomness, or a static that outlives a run"
            }
            (false, _) => "a static, hash map order, a real clock, real randomness or a thread",
        };
        let remedy = if is_of_program {
            ""
        } else {
            " If the hosts run in-process, `.isolated()` removes these causes: no state then survives in a `static`."
        };
        format!("{symptom}The likely causes are outside the simulation: {causes}.{remedy}")
    }
}

fn of_contents(one: &str, other: &str) -> Symptom {
    let [one, other] = [one, other].map(|text| {
        let mut words: Vec<_> = text.split(|c: char| !c.is_alphanumeric()).collect();
        words.sort_unstable();
        words
    });
    if one == other { Symptom::Order } else { Symptom::Value }
}
