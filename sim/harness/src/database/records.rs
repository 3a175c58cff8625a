//! Applies the settings of databases to reads, keys and files.

use std::collections::BTreeSet;

use holdover_history::rows::ANY_VALUE;
use holdover_history::state::{Omission, PRESENCE, Record, Source};
use wildmatch::WildMatch;

use super::definition::Database;
use crate::stand_in::rules::DefaultRule;

/// The last name of a path such as `jobs.last_error` or `items[].lastError`, in one spelling.
fn last_name(path: &str) -> String {
    path.rsplit('.').next().unwrap_or(path).replace('_', "").to_lowercase()
}

impl Database {
    /// Returns the entries that name something among the records.
    ///
    /// A read shows the data of other hosts. So what is said of a column or a field also applies to its namesake in any
    /// answer, and a read of a table that is not compared is left out.
    pub(crate) fn select_records(&self, records: &mut [Record]) -> BTreeSet<String> {
        let mut used = BTreeSet::new();
        for entry in &self.ignored {
            let pattern = WildMatch::new(entry);
            let column = entry.contains('.').then(|| last_name(entry));
            for record in records.iter_mut() {
                let is_own = self.has_role(&record.role);
                let names = [record.name.clone(), record.pattern.clone()];
                let is_named = |end: &str| {
                    is_own && names.iter().any(|name| pattern.matches(&format!("{name}{end}")))
                };
                if is_named("") {
                    record.omission = Some(Omission::Ignored);
                    used.insert(entry.clone());
                    continue;
                }
                let may_show = record.source == Source::Read && !entry.contains(' ');
                record.leaves.retain(|leaf| {
                    if column.is_none() || leaf.path == PRESENCE {
                        return true;
                    }
                    if is_named(&format!(".{}", leaf.path)) {
                        used.insert(entry.clone());
                        return false;
                    }
                    !may_show || column != Some(last_name(&leaf.path))
                });
            }
        }
        for (column, values) in self.waiting.iter().chain(&self.failed) {
            let name = last_name(column);
            for leaf in records.iter_mut().flat_map(|record| &mut record.leaves) {
                if last_name(&leaf.path) == name {
                    let is_set = !matches!(&*leaf.value, "null" | "");
                    leaf.is_declared |= values
                        .iter()
                        .any(|value| *value == leaf.value || value == ANY_VALUE && is_set);
                    used.insert(column.clone());
                }
            }
        }
        for record in records {
            let is_off =
                |table: &str| !self.has_rule(DefaultRule::SameData) || self.ignores_table(table);
            if record.origins.iter().any(|(store, table)| self.has_role(store) && is_off(table)) {
                record.omission = Some(Omission::Ignored);
            }
        }
        used
    }
}

#[cfg(test)]
mod tests {
    use holdover_history::state::Content;

    use super::*;

    #[test]
    fn patterns_name_keys_and_their_fields() {
        let fields = [["state", "declined"], ["tries", "2"]].map(|pair| pair.map(Into::into));
        let key = |name| Record::of_key(&"redis".into(), name, &Content::Hash(fields.to_vec()));
        let mut records = ["job:7", "session:ann"].map(key);
        let store = ["session:*", "job:*.tries", "jbo:*"]
            .into_iter()
            .fold(Database::redis("redis"), Database::ignore)
            .failed_states("job:*.state", ["declined"]);
        let used = Vec::from_iter(store.select_records(&mut records));
        assert_eq!(used, ["job:*.state", "job:*.tries", "session:*"]);
        assert_eq!(records.each_ref().map(|key| key.omission), [None, Some(Omission::Ignored)]);
        let leaves = records[0].leaves.iter().map(|leaf| (&*leaf.path, leaf.is_declared));
        assert_eq!(leaves.collect::<Vec<_>>(), [(PRESENCE, false), ("state", true)]);
    }
}
