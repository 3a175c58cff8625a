//! Finds the tools and resources that may show the state, and keeps those that do.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::Explorer;
use crate::call::Call;
use crate::link::Link;
use crate::options::EffectSource;
use crate::snapshot::{EFFECTS, RESOURCE, RESOURCE_LIST};
use crate::survey::guess::Offer;
use crate::tool::{Role, Tool};
use crate::words::{self, is_among};

const RESOURCES_MAX: usize = 20;

/// The readers of these describe the server's process, whose history faults change.
const DIAGNOSTICS: &str = "health metric stat statistic uptime ping info env version";

impl Explorer {
    pub(super) async fn find_readers(&mut self) {
        let given = self.options.survey.script.reads.iter().cloned();
        let (global, linked): (Vec<_>, Vec<_>) =
            given.partition(|read| Link::all_in(read).is_empty());
        self.known.survey.global_reads = global;
        for read in linked {
            let tool = Link::all_in(&read).remove(0).tool;
            self.known.survey.linked_reads.entry(tool).or_default().push(read);
        }
        self.known.survey.global_reads.extend(self.effects_read());
        if self.options.effects.is_some() || !self.options.survey.script.reads.is_empty() {
            return;
        }
        for tool in &*self.listing.tools {
            let simplest = self.catalogue.samples.get(tool.name()).and_then(|calls| calls.first());
            if let (Role::Reader | Role::Unknown, Some(simplest)) = (tool.role(), simplest) {
                self.known.readers.push((tool.clone(), simplest.clone()));
            }
        }
        let Ok(listed) = self.agent.request_once("resources/list", json!({})).await else { return };
        let templates = self.agent.request_once("resources/templates/list", json!({})).await;
        let templates = templates.unwrap_or_default();
        let uris = |list: &Value, field: &str| -> Vec<String> {
            let items = list.as_array().into_iter().flatten().take(RESOURCES_MAX);
            items.filter_map(|item| Some(format!("{RESOURCE}{}", item[field].as_str()?))).collect()
        };
        let list = listed["resources"].is_array().then(|| RESOURCE_LIST.to_owned());
        let resources = uris(&listed["resources"], "uri").into_iter();
        for name in
            resources.chain(uris(&templates["resourceTemplates"], "uriTemplate")).chain(list)
        {
            let variables =
                name.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
            let arguments: Map<_, _> = variables.map(|name| (name.to_owned(), "".into())).collect();
            let tool = Tool(json!({ "name": name, "annotations": { "readOnlyHint": true } }));
            self.known.readers.push((tool, Call::new(&name, arguments.into())));
        }
    }

    pub(super) fn effects_read(&self) -> Option<Call> {
        Some(match self.options.effects.as_ref()? {
            EffectSource::Function(_) => Call::new(EFFECTS, json!({})),
            EffectSource::Tool(tool) => self.agent.with_fixed_arguments(Call::new(tool, json!({}))),
        })
    }

    /// The reads that take their arguments from `offers`, or without offers, need none.
    pub(super) fn guess_reads(&self, role: Role, offers: &[Offer]) -> Vec<Call> {
        let is_diagnostic = |tool: &Tool| {
            offers.is_empty()
                && words::of_name(tool.name()).iter().any(|word| is_among(word, DIAGNOSTICS))
        };
        let readers = self.known.readers.iter().filter(|(tool, _)| {
            tool.role() == role
                && !self.known.unstable.contains(tool.name())
                && !self.known.survey.changes_state(tool.name())
                && !is_diagnostic(tool)
        });
        readers.filter_map(|(tool, simplest)| self.guesser(tool, simplest).read(offers)).collect()
    }

    /// Collects the global reads, the ids of existing records and a directory that the server names.
    pub(super) async fn read_initial_state(&mut self) {
        self.known.survey.global_reads.extend(self.guess_reads(Role::Reader, &[]));
        for read in self.known.survey.global_reads.clone() {
            if self.options.survey.ensure_current().is_err() {
                return;
            }
            let snapshot = self.read(&read).await;
            if self.listing.tool(&read.tool).is_some() {
                self.known.existing.extend(Offer::of_listing(&read.tool, &snapshot.content));
            }
            if ["allowed", "director"].iter().all(|word| read.tool.to_lowercase().contains(word)) {
                let mut paths = snapshot.text.split(['\n', '"', ' ']);
                let path = paths.find(|word| word.starts_with('/'));
                self.known.survey.directory =
                    path.map(str::to_owned).or(self.known.survey.directory.take());
            }
        }
    }

    /// Drops the readers that showed no change, cannot be compared, or have turned out to be writers.
    pub(super) fn keep_useful_reads(&mut self) {
        let survey = &mut self.known.survey;
        let given: Vec<_> =
            self.options.survey.script.reads.iter().map(|read| &read.tool).collect();
        let is_reader =
            |name: &str| self.listing.tool(name).is_some_and(|tool| tool.role() == Role::Reader);
        let shown = survey.usages.iter().flat_map(|usage| &usage.shown_by);
        let is_useful = |reader: &&String| {
            !self.known.unstable.contains(*reader)
                && !survey.per_connection.contains(*reader)
                && (given.contains(reader) || is_reader(reader) || !survey.changes_state(reader))
        };
        let useful: BTreeSet<_> = shown.filter(is_useful).cloned().collect();
        for reads in survey.linked_reads.values_mut().chain([&mut survey.global_reads]) {
            reads.retain(|read| useful.contains(&read.tool));
        }
        let all = survey.linked_reads.values().flatten().chain(&survey.global_reads);
        let kept: BTreeSet<_> = all.map(|read| read.tool.clone()).collect();
        for usage in &mut survey.usages {
            usage.shown_by.retain(|reader| kept.contains(reader));
        }
        survey.lost_on_restart.retain(|reader| kept.contains(reader));
    }
}
