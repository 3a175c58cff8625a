//! The TOML format of saved plans.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use holdover_events::text::{file_stem, one_line, without_layout};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use toml::de::{DeTable, Deserializer};

use super::provenance::Provenance;
use super::writer::{self, AS_JSON, escape_layout};
use super::{Class, Expected, NOTHING, Plan, PlanError, file, format_1, format_2, handwritten};
use crate::rule::Explanation;

/// The format that this version writes.
pub(crate) const FORMAT: u32 = 3;

/// Long enough for the message that lists every kind of fault.
const MESSAGE_CHARS_MAX: usize = 600;

/// A plan, with the result that it produced when it was saved.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedPlan {
    /// The summary in the comment at the top of the file.
    #[serde(skip)]
    pub told: String,
    /// The format of the file that the plan was read from. Writing always uses the current format.
    pub format: u32,
    /// The system's name.
    pub system: String,
    /// The plan.
    pub plan: Plan,
    #[serde(default, skip_serializing_if = "Provenance::is_empty")]
    pub(crate) provenance: Provenance,
    /// The saved result.
    pub expected: Expected,
}

impl SavedPlan {
    /// Combines a plan with its result. `told` describes the plan in the file's opening comment.
    pub fn new(
        system: &str,
        told: &str,
        plan: Plan,
        finding: &str,
        explanation: impl Into<Explanation>,
        digest: [u8; 32],
    ) -> Self {
        let Class { finding, faults: fault_kinds, roles } = Class::new(finding, &plan);
        let expected = Expected {
            finding,
            fault_kinds,
            roles,
            reported_by: None,
            explanation: explanation.into().rewritten(without_layout),
            not_injected: BTreeSet::new(),
            version: env!("CARGO_PKG_VERSION").into(),
            plan_sha256: Some(plan_hash(&plan)),
            digest: hex::encode(digest),
        };
        let explained = match &*expected.explanation.to_string() {
            "" => String::new(),
            explanation => format!("{explanation}\n"),
        };
        let told = format!("{} in {system}\n{explained}\n{told}", expected.class());
        // A panic message may contain control characters, which TOML comments must not.
        let lines =
            told.lines().map(|line| line.replace(char::is_control, " ").trim_end().to_owned());
        let told = without_layout(&lines.collect::<Vec<_>>().join("\n"));
        Self {
            told,
            format: FORMAT,
            system: system.into(),
            plan,
            provenance: Provenance::default(),
            expected,
        }
    }

    /// Serializes the plan in the current format.
    pub fn to_toml(&self) -> String {
        let told = self.told.lines().map(|line| format!("# {line}").trim_end().to_owned() + "\n");
        let document = [
            format!("\nformat = {FORMAT}\nsystem = {}\n", writer::inline(&self.system)),
            writer::plan(&self.plan),
            writer::provenance(&self.provenance),
            writer::expected(&self.expected),
        ];
        told.chain([escape_layout(&document.concat())]).collect()
    }

    /// Parses a plan of any released format, or a [handwritten](Self::is_handwritten) one. `file` only
    /// appears in errors.
    ///
    /// # Errors
    ///
    /// Fails if `text` is not a saved plan, does not match its checksum, or is longer than
    /// [`PLAN_BYTES_MAX`](super::file::PLAN_BYTES_MAX). The system validates the workload later.
    pub fn from_toml(file: &str, text: &str) -> Result<Self, PlanError> {
        let malformed =
            |problem: &str| PlanError::Malformed { file: file.into(), problem: brief(problem) };
        file::check_size(text.len()).map_err(|error| malformed(&error.to_string()))?;
        // A checkout with Windows line endings must not change multi-line strings.
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        if let Some(handwritten) = parse_handwritten(&text) {
            return handwritten.map_err(|problem| malformed(&problem));
        }
        let (mut saved, checksum) = parse(&text).map_err(|problem| malformed(&problem))?;
        saved.told = opening_comment(&text).collect::<Vec<_>>().join("\n");
        if hex::decode(&saved.expected.digest).is_ok_and(|digest| digest.len() != 32) {
            return Err(malformed("`expected.digest` must have 64 hexadecimal digits"));
        }
        let has_checksum = saved.expected.plan_sha256.is_some();
        if has_checksum && saved.expected.plan_sha256 != checksum {
            return Err(PlanError::Altered { file: file.into() });
        }
        if saved.is_migrated() {
            let Self { told, plan, provenance, expected, .. } = &mut saved;
            format_2::migrate_plan(plan).map_err(|problem| malformed(&problem))?;
            format_2::migrate_roles(&mut expected.fault_kinds, &mut expected.roles);
            format_2::notes::migrate(told, provenance, &mut expected.not_injected);
            expected.reported_by = format_2::explanation::reporting_host(&expected.explanation);
            expected.plan_sha256 = has_checksum.then(|| plan_hash(plan));
        }
        Ok(saved)
    }

    /// Reads a plan file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or if [`from_toml`](Self::from_toml) rejects it.
    pub fn load(path: &Path) -> Result<Self, PlanError> {
        Self::from_toml(&path.display().to_string(), &file::read(path)?)
    }

    /// Writes the plan to `path`, replacing any existing file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written or would be too large to load.
    pub fn save_again(&self, path: &Path) -> Result<(), PlanError> {
        file::overwrite(path, &self.to_toml())
    }

    /// Gives the plan in a file to a system with another name, and leaves the rest of the file as it is.
    pub(crate) fn rename_system(path: &Path, name: &str) -> Result<(), PlanError> {
        let mut text = file::read(path)?;
        let document = DeTable::parse(&text).ok();
        let span = document.and_then(|document| Some(document.get_ref().get("system")?.span()));
        let Some(span) = span else {
            let (file, problem) = (path.display().to_string(), "it has no key `system`".into());
            return Err(PlanError::Malformed { file, problem });
        };
        text.replace_range(span, &escape_layout(&toml::Value::from(name).to_string()));
        file::overwrite(path, &text)
    }

    /// Writes the plan to `SYSTEM-FINDING-SEED.toml` in `directory`, creating the directory if needed.
    ///
    /// Names are shortened and reduced to portable characters. An existing file is never
    /// overwritten: an identical one is reused, and otherwise the name gets a numeric suffix.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written or would be too large to load.
    pub fn save(&self, directory: &Path) -> Result<PathBuf, PlanError> {
        file::create(directory, &self.stem(), &self.to_toml())
    }

    /// Like [`save`](Self::save), but takes the place of an `old` file if it still has its text.
    pub(crate) fn supersede(
        &self,
        old: (&Path, &str),
        directory: &Path,
    ) -> Result<PathBuf, PlanError> {
        file::supersede(old, directory, &self.stem(), &self.to_toml())
    }

    fn stem(&self) -> String {
        let Self { system, plan, expected, .. } = self;
        format!("{}-{}-{}", file_stem(system), file_stem(&expected.finding), plan.seed)
    }

    /// Returns whether the plan was read from a file without an `[expected]` table.
    ///
    /// Such a plan is expected to hold. It may be incomplete, so run it with
    /// [`replay`](crate::sweep::replay).
    pub fn is_handwritten(&self) -> bool {
        // No file can have an empty digest.
        self.expected.digest.is_empty()
    }

    /// Returns the shell command that runs the test which saved this plan, if the file records it.
    pub fn test_command(&self) -> Option<&str> {
        self.provenance.test.as_deref()
    }

    pub(crate) fn record_test(&mut self, command: &str) {
        self.provenance.test = Some(command.into());
    }

    /// Returns the programs and scripts that a replay found to differ from the saved ones, each as
    /// `FILE on HOST`. Empty if the plan records none.
    pub fn changed_programs(&self) -> Vec<&str> {
        self.provenance.changed_programs.iter().map(String::as_str).collect()
    }

    /// A warning for reports, if any program has changed or the plan is from another architecture.
    pub fn program_warning(&self) -> Option<String> {
        self.provenance.warning()
    }

    /// Returns whether the plan was read from a file of an older format.
    pub(crate) fn is_migrated(&self) -> bool {
        self.format < FORMAT
    }

    /// Replaces the plan and its checksum, and keeps the saved result.
    pub(crate) fn with_plan(mut self, plan: Plan) -> Self {
        self.expected.plan_sha256 = Some(plan_hash(&plan));
        Self { plan, ..self }
    }
}

fn opening_comment(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map_while(|line| line.strip_prefix('#')).map(str::trim_start)
}

/// Whether a file starts with the comment of [`SavedPlan::new`], whose first line is the class.
fn is_written_by_holdover(text: &str) -> bool {
    let has_class = opening_comment(text).next().is_some_and(|line| {
        let has_faults = line.starts_with("nothing in spite of ") || line.contains(" by ");
        line.contains(" without any fault in ")
            || has_faults && line.contains(" on ") && line.contains(" in ")
    });
    let has_network = |line: &str| line.starts_with("network: ") && line.contains(" heals at ");
    has_class && opening_comment(text).any(str::is_empty) || opening_comment(text).any(has_network)
}

fn with_line(text: &str, error: &toml::de::Error) -> String {
    let before = text.bytes().take(error.span().map_or(0, |span| span.start));
    let line = 1 + before.filter(|byte| *byte == b'\n').count();
    format!("line {line}: {}", error.message())
}

/// Parses a document of format 2 or later that has no `[expected]` table. Returns `None` for others.
fn parse_handwritten(text: &str) -> Option<Result<SavedPlan, String>> {
    let document = DeTable::parse(text).ok()?;
    let keys = document.get_ref();
    let format = format_of(keys);
    if keys.contains_key("expected") || !matches!(format, None | Some(format_2::FORMAT | FORMAT)) {
        return None;
    }
    if is_written_by_holdover(text) {
        return Some(Err(
            "it is truncated: `[expected]` is missing. If you removed that table, also \
                         remove the opening comment"
                .into(),
        ));
    }
    let file = handwritten::File::deserialize(Deserializer::from(document));
    Some(file.map_err(|error| with_line(text, &error)).and_then(|file| {
        let mut plan = Plan::from(file.plan);
        // A file without `format` may have been written for any release.
        if format != Some(FORMAT) {
            format_2::migrate_handwritten(&mut plan)?;
        }
        let mut saved = SavedPlan::new(&file.system, "", plan, NOTHING, "", [0; 32]);
        let (version, digest) = Default::default();
        saved.expected = Expected { version, digest, plan_sha256: None, ..saved.expected };
        Ok(saved)
    }))
}

/// Parses a document of any format, and computes its checksum as that format does. A plan of format 1 becomes one of
/// format 2.
fn parse(text: &str) -> Result<(SavedPlan, Option<String>), String> {
    let located = |error| with_line(text, &error);
    let document = DeTable::parse(text).map_err(located)?;
    match format_of(document.get_ref()) {
        Some(format_1::FORMAT) => {
            let format_1::File { format, plan, expected } =
                format_1::File::<Expected>::deserialize(Deserializer::from(document))
                    .map_err(located)?;
            let checksum = plan.checksum();
            let (system, plan) = plan.migrate();
            let (told, provenance) = Default::default();
            Ok((SavedPlan { told, format, system, plan, provenance, expected }, checksum))
        }
        // Deserializing reports a missing or invalid `format` with its line.
        Some(format_2::FORMAT | FORMAT) | None => {
            let mut saved =
                SavedPlan::deserialize(Deserializer::from(document)).map_err(located)?;
            if let Some(json) = saved.plan.work.as_str().and_then(|text| text.strip_prefix(AS_JSON))
            {
                let work = serde_json::from_str(json);
                saved.plan.work = work.map_err(|error| format!("`plan.work`: {error}"))?;
            }
            let checksum = if saved.is_migrated() {
                format_2::checksum(&saved.plan)
            } else {
                Some(plan_hash(&saved.plan))
            };
            Ok((saved, checksum))
        }
        Some(format) => Err(format!(
            "it has format {format}, and this version of holdover reads formats 1 to {FORMAT}"
        )),
    }
}

fn format_of(document: &DeTable<'_>) -> Option<u32> {
    let format = document.get("format")?.get_ref().as_integer()?;
    u32::from_str_radix(format.as_str(), format.radix()).ok()
}

/// Translates the path of a field to the format of the document `text`.
pub(super) fn field_path(text: &str, field: String) -> String {
    match DeTable::parse(text).ok().and_then(|document| format_of(document.get_ref())) {
        Some(format_1::FORMAT) => format_1::field_path(&field),
        _ => field,
    }
}

/// Escapes and shortens a parser's message, which may quote the input.
fn brief(message: &str) -> String {
    match message.char_indices().nth(MESSAGE_CHARS_MAX) {
        Some((end, _)) => one_line(&message[..end]) + "...",
        None => one_line(message),
    }
}

/// It does not depend on the order of keys, or on that of Rust's fields and variants.
fn plan_hash(plan: &Plan) -> String {
    let mut data = serde_json::json!(plan);
    data.sort_all_objects();
    hex::encode(Sha256::digest(data.to_string()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::fault::{PlannedFault, Trigger, words};
    use crate::plan::StartUps;
    use crate::plan::file::PLAN_BYTES_MAX;
    use crate::random::Seed;

    fn saved(name: &str, work: Value) -> SavedPlan {
        SavedPlan::new(name, "no faults", crate::search::quiet(work), name, "why", [0; 32])
    }

    fn error_of(text: &str) -> String {
        SavedPlan::from_toml("plan.toml", text).unwrap_err().to_string()
    }

    #[test]
    fn any_name_gives_a_short_file_name_in_the_directory() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["a/../b", "-rf", "a\nb\0", "", "é", &"x".repeat(5_000)] {
            let saved = saved(name, json!(1));
            let file = saved.save(directory.path()).unwrap();
            assert_eq!(file.parent(), Some(directory.path()));
            let stem = file.file_stem().unwrap().to_str().unwrap();
            assert!(stem.len() < 200 && !stem.starts_with('-'), "{stem}");
            assert!(stem.chars().all(|c| c.is_ascii_alphanumeric() || c == '-'), "{stem}");
            assert_eq!(SavedPlan::load(&file).unwrap().expected, saved.expected);
        }
    }

    #[test]
    fn a_plan_above_the_size_limit_is_neither_read_nor_written() {
        let mut text = saved("shop", json!(1)).to_toml();
        text += &" ".repeat(PLAN_BYTES_MAX - text.len());
        assert_eq!(SavedPlan::from_toml("", &text).unwrap().system, "shop");
        assert!(error_of(&(text + " ")).contains("4 MiB"));

        let directory = tempfile::tempdir().unwrap();
        let large = saved("shop", "x".repeat(PLAN_BYTES_MAX).into());
        assert!(large.save(directory.path()).unwrap_err().to_string().contains("4 MiB"));
        assert_eq!(directory.path().read_dir().unwrap().count(), 0);

        let file = tempfile::NamedTempFile::new().unwrap();
        file.as_file().set_len(50 << 20).unwrap();
        assert!(SavedPlan::load(file.path()).unwrap_err().to_string().contains("4 MiB"));
    }

    #[test]
    fn windows_line_endings_and_a_byte_order_mark_change_nothing() {
        let saved = saved("shop", json!({ "note": "two\nlines" }));
        let text = format!("\u{feff}{}", saved.to_toml().replace('\n', "\r\n"));
        assert_eq!(SavedPlan::from_toml("", &text).unwrap(), saved);
    }

    #[test]
    fn no_part_of_a_saved_plan_passes_for_a_handwritten_one() {
        let mut with_fault = crate::search::quiet(json!({ "buyers": 2 }));
        with_fault.faults.push(crate::wire::WrittenFault::unresolved("kill db at 1s").unwrap());
        for plan in [crate::search::quiet(json!(1)), with_fault] {
            for finding in ["sold-once", NOTHING] {
                let saved = SavedPlan::new("shop", "a sale", plan.clone(), finding, "", [0; 32]);
                let text = saved.to_toml();
                for end in 0..text.trim_end().len() {
                    assert!(SavedPlan::from_toml("", &text[..end]).is_err(), "{}", &text[..end]);
                }
            }
        }
    }

    #[test]
    fn only_the_top_level_key_gives_the_format() {
        let saved = saved("shop", json!({ "format": 1 }));
        let with = |line| saved.to_toml().replace("format = 3", line);
        assert_eq!(SavedPlan::from_toml("", &with("format=3")).unwrap(), saved);
        assert!(error_of(&with("format=4 # new")).contains("it has format 4"));
    }

    #[test]
    fn every_fault_and_trigger_takes_one_line_and_survives_the_file() {
        let mut triggers = words::trigger_samples();
        triggers.extend(triggers.clone().into_iter().map(Trigger::blocking));
        triggers.push(Trigger::Site {
            from: "a = { b".into(),
            to: "db }".into(),
            request: "UPDATE \"jobs\" #1".into(),
            shape: Some("01ae04".into()),
            is_response: true,
            is_continuation: true,
            nth: 2,
        });
        let pairs = triggers.into_iter().cycle().zip(words::fault_samples());
        let faults = pairs.map(|(trigger, fault)| PlannedFault { trigger, fault }).collect();
        let start_ups = StartUps::Shared { boot_seed: Seed(3), client_seed: Some(Seed(4)) };
        let plan = Plan {
            start_ups,
            quiet_us: Some(5),
            waits_for_jobs: true,
            fast_forwards: vec![crate::plan::FastForward { after_us: 6, by_us: 7 }],
            faults,
            ..Plan::new(json!(1), 9)
        };
        let mut saved = SavedPlan::new("shop", "a plan", plan, NOTHING, "", [0; 32]);
        saved.record_test("cargo test 'a\nb'");
        let text = saved.to_toml();
        assert_eq!(SavedPlan::from_toml("", &text).unwrap(), saved);
        for key in ["trigger.", "fault."] {
            let lines = text.lines().filter(|line| line.starts_with(key) && line.ends_with('}'));
            assert_eq!(lines.count(), saved.plan.faults.len(), "{text}");
        }
        let line = r#"fault.proxy.http-error-before = { from = "FROM", to = "TO", status = 904 }"#;
        assert!(text.contains(line), "{text}");
    }

    #[test]
    fn every_part_of_the_result_survives_the_file() {
        let mut explanation =
            crate::rule::with_remedies("7 is \"lost\":\n  a", &["Retry.", "Or not."])
                .with_steps(vec!["ann\npaid".into()])
                .with_evidence("\n  b");
        explanation.addenda.push(crate::rule::explanation::Addendum::AfterSkip("to 2 h".into()));
        let mut saved = saved("shop", json!(1));
        let (reported_by, not_injected) = (Some("bank".into()), [1].into());
        saved.expected = Expected { reported_by, explanation, not_injected, ..saved.expected };
        let text = saved.to_toml();
        assert_eq!(SavedPlan::from_toml("", &text).unwrap(), saved);
        assert!(text.lines().last().unwrap().starts_with("digest = "), "{text}");
    }

    #[test]
    fn unusual_workloads_survive_the_file() {
        for work in
            [json!(null), json!([1, null]), json!("json:1"), json!(u64::MAX), json!("a\r\nb")]
        {
            let saved = saved("shop", work);
            assert_eq!(SavedPlan::from_toml("", &saved.to_toml()).unwrap(), saved);
        }
    }

    #[test]
    fn errors_quote_the_input_briefly_and_as_text() {
        let error = error_of(&format!("\"\\n\\u001b{}\" = 1", "x".repeat(10_000)));
        assert!(error.len() < 700 && !error.contains(char::is_control), "{error}");
    }
}
