//! The observed design as a file, in which a comment gives the source of each value.

use std::fmt::Write as _;

use holdover_events::text::one_line;
use holdover_model::design::change::Change;
use holdover_model::design::fence::Check;
use holdover_model::design::setting::SettingId;
use holdover_model::design::{Design, sections};
use textwrap::{WordSplitter, WrapAlgorithm};

use super::comparison::is_masked;
use super::reading::{Reading, alternatives};
use super::{Agreement, ObservedDesign};

const COLUMNS: usize = 100;

const INTRODUCTION: &str = "The design that holdover has observed. An assumed setting is commented out, and has its \
    safe default. Compare it with your code: `holdover design --explain SETTING` describes it.";

const FAILURES: &str = "The code has failed, so `holdover check` fails too. Delete an entry once the code is \
    fixed, or once you have changed the setting that causes it.";

const OPEN_POINTS: &str =
    "`holdover check` repeats these doubts about the code. Delete each that you have settled.";

/// A key with its comment, or nothing if it has no entries.
fn list(key: &str, meaning: &str, entries: &[String]) -> String {
    if entries.is_empty() {
        return String::new();
    }
    let mut text = format!("\n{}{key} = [\n", comment(meaning));
    for entry in entries {
        let _ = writeln!(text, "  {},", toml::Value::from(one_line(entry)));
    }
    text + "]\n"
}

fn comment(text: &str) -> String {
    let options = textwrap::Options::new(COLUMNS)
        .initial_indent("# ")
        .subsequent_indent("#   ")
        .word_splitter(WordSplitter::NoHyphenation)
        .wrap_algorithm(WrapAlgorithm::FirstFit);
    textwrap::fill(&one_line(text), options) + "\n"
}

impl ObservedDesign {
    /// The design with the likeliest value of each observed setting.
    pub fn design(&self) -> Design {
        let guarantee = self.guarantee();
        let mut design = Design { name: self.name.clone(), guarantee, ..Design::default() };
        // No experiment tells the checks apart, so assume the weakest one that the claims allow.
        if !(guarantee.expiry || guarantee.revocation || guarantee.rejects_invented_epochs) {
            design.fence.check = Check::AtLeastHighestSeen;
        }
        let observed =
            |setting| Some(Change { setting, to: self.relevant_reading(setting)?.likeliest });
        design.with_all(SettingId::all().filter_map(observed))
    }

    /// The reading of a setting, unless that of another explains the same behaviour.
    fn relevant_reading(&self, setting: SettingId) -> Option<Reading<'_>> {
        let likeliest = |setting| Some(Change { setting, to: self.reading(setting)?.likeliest });
        let design = Design::default().with_all(SettingId::all().filter_map(likeliest));
        if is_masked(setting, &design) { None } else { self.reading(setting) }
    }

    /// The evidence for the value of a setting in [`design`](Self::design). `None` if it is assumed.
    pub fn evidence(&self, setting: SettingId) -> Option<String> {
        let reading = self.relevant_reading(setting)?;
        if reading.others.is_empty() {
            return Some(reading.evidence.into());
        }
        Some(format!(
            "{} The value {} would look the same.",
            reading.evidence,
            alternatives(reading.others)
        ))
    }

    /// The text of the file.
    pub fn to_toml(&self) -> String {
        let design = self.design();
        let mut text = comment(INTRODUCTION);
        text.extend(self.clean_sweep.as_deref().map(comment));
        text.extend(self.gaps.iter().map(|gap| comment(&format!("Not shown: {gap}"))));
        let _ = writeln!(text, "name = {}", toml::Value::from(&*self.name));
        text += &list("failures", FAILURES, &self.failures);
        text += &list("open-points", OPEN_POINTS, &self.open_points());
        for section in sections() {
            let _ = writeln!(text, "\n[{}]", section.name);
            let own = SettingId::all().filter(|setting| setting.section().name == section.name);
            let mut settings: Vec<_> = own.collect();
            settings.sort_by_key(|setting| self.relevant_reading(*setting).is_none());
            text.extend(settings.into_iter().map(|setting| self.entry(&design, setting)));
        }
        text
    }

    fn entry(&self, design: &Design, setting: SettingId) -> String {
        let value = design.value(setting);
        let line = format!("{} = {value}", setting.setting().name);
        if setting.is_claim() {
            let origin = if self.stated_guarantee.is_some() {
                "the system's claim"
            } else {
                "a proposed claim"
            };
            match self.agreement(design, setting) {
                Agreement::Confirmed => format!("{line}  # {origin}, observed to hold\n"),
                Agreement::Differs { .. } => format!("{line}  # {origin}, observed to be broken\n"),
                Agreement::NotCompared(_) => format!("{line}  # {origin}, assumed\n"),
                Agreement::Unclaimed => format!("{line}  # not claimed, and so not checked\n"),
            }
        } else if let Some(evidence) = self.evidence(setting) {
            format!("{}{line}\n", comment(&format!("observed: {evidence}")))
        } else if value == Design::default().value(setting) {
            format!("# {line}  # assumed\n")
        } else {
            format!("{line}  # assumed, as the weakest value\n")
        }
    }
}
