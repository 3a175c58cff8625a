//! The explanation of an answer, keys or files that differ from those of a reference.

use holdover_events::text::one_line;
use holdover_history::History;
use holdover_history::check::Compared;
use holdover_history::rules::state::{StateBreach, StateViolation, Weight};
use holdover_history::state::{CollectionId, FieldDifference, PRESENCE, Source, Value};

use super::row_table::{self, MASKED, may_be_token};
use super::{Contenders, Words, credential, rows};
use crate::evidence::{Secrets, announces_credential};
use crate::interface::Interface;
use crate::rule::Explanation;
use crate::setting_text::{ignore_line, ignore_warning, toml_key};

const LINES_SHOWN_MAX: usize = 6;
const NAME_CHARS_MAX: usize = 80;

pub(super) struct StateWording<'a> {
    pub(super) violation: &'a StateViolation,
    pub(super) reference: &'a History,
    pub(super) compared: Compared,
    pub(super) contenders: Option<&'a Contenders>,
    /// The host's name in the system's definition.
    pub(super) host: &'a str,
    pub(super) interface: Interface,
    pub(super) secrets: &'a Secrets,
}

/// The name of a collection or a field, on one line and without credentials.
pub(crate) fn shown_name(name: &str, secrets: &Secrets) -> String {
    let mut shown = String::new();
    let mut follows_credential = false;
    // In a key such as `token:abc`, the credential follows its name.
    for part in secrets.mask(name).split_inclusive([':', '.']) {
        let word = part.trim_end_matches([':', '.']);
        let is_hidden = follows_credential && !word.starts_with('*');
        shown.extend([if is_hidden { "*" } else { word }, &part[word.len()..]]);
        follows_credential = announces_credential(word) || credential::grants_access(word);
    }
    let more = if shown.chars().count() > NAME_CHARS_MAX { "*" } else { "" };
    one_line(&format!("{shown:.NAME_CHARS_MAX$}{more}"))
}

/// A record, by its own name unless that may have a credential.
pub(super) fn shown_record(name: &str, pattern: &str, secrets: &Secrets) -> String {
    let is_plain = !name.split([':', '=', '&', '?', '.']).any(may_be_token)
        && !credential::is_in_value("", name);
    shown_name(if is_plain { name } else { pattern }, secrets)
}

/// A field of a key. Those of a hash such as `api_keys` may be named by the credentials themselves.
pub(super) fn shown_field(pattern: &str, path: &str, secrets: &Secrets) -> String {
    if credential::grants_access(pattern) && !pattern.ends_with('*') {
        return "*".into();
    }
    shown_name(path, secrets)
}

/// The site of a failure, as a known one names it.
pub(crate) fn site_label(id: &CollectionId, secrets: &Secrets) -> String {
    let kind = match id.source {
        Source::Read => "read",
        Source::Key => "key",
        Source::File => "file",
    };
    format!("{kind} {}", shown_name(&id.pattern, secrets))
}

impl StateWording<'_> {
    pub(super) fn words(&self) -> Words {
        let StateViolation { difference, breach, .. } = self.violation;
        let first = &difference.fields[0];
        let collection = shown_name(&difference.id.pattern, self.secrets);
        let field = format!("{collection}.{}", self.path(first));
        let is_given_up = *breach == StateBreach::GivenUp;
        let is_field =
            difference.fields.len() == 1 && first.path != PRESENCE && !difference.is_torn;
        let subject = if is_field && !is_given_up { field } else { collection };
        let remedies = vec![
            self.contenders.map_or_else(|| self.remedy().into(), Contenders::remedy),
            self.exemption(&subject),
        ];
        Words { host: self.host.into(), subject, problem: self.evidence(), remedies }
    }

    fn path(&self, field: &FieldDifference) -> String {
        let id = &self.violation.difference.id;
        if id.source == Source::Key {
            return shown_field(&id.pattern, &field.path, self.secrets);
        }
        shown_name(&field.path, self.secrets)
    }

    fn place(&self) -> String {
        let difference = &self.violation.difference;
        let first = &difference.fields[0];
        let own = first.own.iter().chain(&first.usual).map(|value| &*value.record).next();
        let pattern = &difference.id.pattern;
        let name = shown_record(own.unwrap_or(pattern), pattern, self.secrets);
        match difference.id.source {
            Source::Read => format!("the answer of {} to `{name}`", self.host),
            Source::Key => format!("the key `{name}` on {}", self.host),
            Source::File => format!("the file `{name}` on {}", self.host),
        }
    }

    fn evidence(&self) -> Explanation {
        let place = self.place();
        let table = self.table();
        let origin = match self.violation.difference.id.source {
            Source::Read => {
                "\n  holdover sent this read of the tests again, after the servers had had time to recover."
            }
            Source::Key | Source::File => "",
        };
        if let Some(contenders) = self.contenders {
            let meeting = contenders.meeting();
            let problem = format!("{meeting}, and {place} {}:{table}", contenders.wrong_ending());
            return Explanation::from(problem).with_steps(contenders.steps()).with_evidence(origin);
        }
        let StateViolation { breach, weight, write, .. } = *self.violation;
        let problem = match breach {
            StateBreach::Repeated if weight < Weight::Failure => {
                format!("{place} may show that a change was made twice")
            }
            StateBreach::Repeated => format!("{place} shows that a change was made twice"),
            StateBreach::Unfinished => {
                format!("{place} shows that work has stopped, and nothing reported a failure")
            }
            StateBreach::GivenUp => format!("{place} has a value that no fault-free run has"),
            StateBreach::Torn => format!("{place} is not whole"),
            StateBreach::Unreadable => format!("{place} is still an error"),
            StateBreach::Wrong => format!("{place} ends as in no fault-free run"),
        };
        let step = write.map(|index| {
            let write = &self.reference.operations[index];
            let peer = write.peer.as_ref().map_or("", |peer| &peer.role);
            let fate = if breach == StateBreach::Repeated { "more" } else { "less" };
            let label = one_line(write.label());
            format!(
                "{}'s `{label}` to {peer} was carried out {fate} often than without faults",
                write.host.role
            )
        });
        Explanation::from(format!("{problem}:{table}"))
            .with_steps(Vec::from_iter(step))
            .with_evidence(origin)
            .with_evidence(&rows::reference_line(self.compared))
    }

    fn table(&self) -> String {
        let difference = &self.violation.difference;
        let mut lines = vec![["field", "this run", "reference"].map(String::from)];
        let mut count = 0;
        for field in &difference.fields {
            let name = match difference.id.source {
                _ if field.path != PRESENCE => self.path(field),
                Source::Read => "(status)".into(),
                Source::Key => "(key)".into(),
                Source::File => "(file)".into(),
            };
            for index in 0..field.own.len().max(field.usual.len()) {
                count += 1;
                if count <= LINES_SHOWN_MAX {
                    let [own, usual] =
                        self.cells(field, [field.own.get(index), field.usual.get(index)]);
                    lines.push([name.clone(), own, usual]);
                }
            }
        }
        let [name_chars, own_chars] = [0, 1]
            .map(|column| lines.iter().map(|line| line[column].chars().count()).max().unwrap_or(0));
        let mut text = String::new();
        for [name, own, usual] in lines {
            text.extend([format!("\n    {name:name_chars$} | {own:own_chars$} | {usual}")]);
        }
        if count > LINES_SHOWN_MAX {
            text.extend([format!("\n    and {} more", count - LINES_SHOWN_MAX)]);
        }
        text
    }

    fn cells(&self, field: &FieldDifference, values: [Option<&Value>; 2]) -> [String; 2] {
        let is_secret = |value: &Value| {
            field.path != PRESENCE
                && credential::is_in_record(
                    &value.record,
                    &field.path,
                    &value.text,
                    self.violation.difference.names_credential,
                )
        };
        let mut cells = if values.into_iter().flatten().any(is_secret) {
            [MASKED; 2].map(String::from)
        } else {
            row_table::cells("", values.map(|value| Some(&*value?.text)), self.secrets)
        };
        for (cell, _) in cells.iter_mut().zip(values).filter(|(_, value)| value.is_none()) {
            *cell = if field.is_copy { "(one fewer)" } else { "(absent)" }.into();
        }
        cells
    }

    fn remedy(&self) -> &'static str {
        match self.violation.breach {
            StateBreach::Repeated => {
                "Make the change safe to repeat: store the id of its request or job in the same atomic operation."
            }
            StateBreach::Torn => {
                "Write to a temporary file, sync it, and rename it only once it is complete."
            }
            StateBreach::Unfinished | StateBreach::GivenUp => {
                "Make the writes durable together before you acknowledge the work, or store that the rest is due and \
                 resume it after a restart."
            }
            StateBreach::Unreadable => {
                "Reconnect after an error, and recover from data that was written in part."
            }
            StateBreach::Wrong => {
                "Make a change durable before you acknowledge it, refuse a write that is older than the stored value, and \
                 clear a cache only after the change is committed."
            }
        }
    }

    fn exemption(&self, subject: &str) -> String {
        let line = ignore_line(subject, self.interface);
        let place = match self.violation.difference.id.source {
            _ if self.interface.is_file() => format!("[hosts.{}]", toml_key(self.host)),
            Source::Key => format!("`Database::redis({:?})` in `.database(..)`", self.host),
            Source::Read | Source::File => format!("`Database::files({:?})`", self.host),
        };
        format!("If this is intended, add `{line}` to {place}. {}", ignore_warning(subject))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_no_credential_and_no_control_character() {
        let shown = |name| shown_name(name, &Secrets::default());
        assert_eq!(shown("reset_token:opensesame:user"), "reset_token:*:user");
        assert_eq!(shown("session:qwerty"), "session:*");
        assert_eq!(shown("order:*:items"), "order:*:items");
        assert!(!shown("a\n::error::\x1b[2J").contains(['\n', '\x1b']));
    }
}
