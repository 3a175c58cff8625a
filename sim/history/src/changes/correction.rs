//! Replaces what the wire suggests about the writes to a server with what its stream says.
//!
//! A statement keeps its label, shape and words, so a history whose stream has not been read counts the same kinds of
//! write. The stream decides whether it has written, and to which tables, rows and columns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::{Access, Change};
use memchr::memmem::Finder;

use super::change::{Author, ItemId, StoreChange, version_of_row};
use super::commits;
use super::statements::{authors, names_as_target};
use super::stream::{Edit, Stream};
use crate::history::History;
use crate::operation::Operation;
use crate::rows::table::{Table, bare_name, names_table};
use crate::rows::write::RowWrite;
use crate::text::group;

impl History {
    /// `tables` were read together with the stream.
    pub(crate) fn apply_stream(&mut self, stream: &Stream, tables: &[Table]) {
        let mut peers = self.operations.iter().filter_map(|call| call.peer.as_ref());
        let Some(server) = peers.find(|peer| peer.name == stream.host) else { return };
        let role = Arc::clone(&server.role);
        let tables: Vec<_> = tables.iter().filter(|table| table.role == role).collect();
        let changes = self.attribute(stream, &role, &tables);
        let is_explained =
            changes.iter().all(|change| change.by.is_some()) && !self.names_switch(stream);
        let by_call = group(&changes, |change| change.call());
        let last_commit_ns = changes.iter().map(|change| change.at_ns).max().unwrap_or(0);
        let covered_ns = stream.read_ns.saturating_sub(stream.lag_ns).max(last_commit_ns);
        let commits_ns = self.commit_times_ns();
        let mut writes = Vec::new();
        let mut vain_calls = Vec::new();
        let mut vain_answers = BTreeSet::new();
        for suggested in std::mem::take(&mut self.row_writes) {
            let is_own = |call: &usize| self.operations[*call].peer_name() == Some(&stream.host);
            let Some(call) = suggested.call.filter(is_own) else {
                writes.push(suggested);
                continue;
            };
            let statement = &self.operations[call];
            let answer = || (statement.site, statement.returned.concat());
            // A poll that is too recent for the stream is like the earlier ones with its answer.
            let is_covered = commits_ns[call] <= covered_ns
                || suggested.is_indirect() && vain_answers.contains(&answer());
            if let Some(own) = by_call.get(&Some(call)) {
                let is_logged = own.iter().any(|one| names_as_target(statement, &one.collection));
                let names_omitted = |path: &String| names_as_target(statement, path);
                if !is_logged && stream.omitted_tables.iter().any(names_omitted) {
                    writes.push(suggested);
                }
            } else if !is_covered || !is_explained || may_write_omitted(&suggested, stream, &tables)
            {
                writes.push(suggested);
            } else if suggested.is_indirect() {
                vain_answers.insert(answer());
                vain_calls.push(call);
            } else if self.is_lost_at_stop(&stream.host, commits_ns[call], &changes) {
                self.lost_writes.push(suggested);
            }
        }
        let mut fruitful_sites = BTreeSet::new();
        for (call, own) in &by_call {
            let Some(call) = *call else { continue };
            writes.extend(self.logged_writes(call, own, &tables));
            self.outcomes[call].is_applied = true;
            let statement = &mut self.operations[call];
            (statement.writes, statement.is_idle) = (true, false);
            fruitful_sites.insert(statement.site);
        }
        for call in vain_calls {
            // A function may answer a vain poll with a row of nulls. One that never writes is a query.
            let statement = &mut self.operations[call];
            statement.is_idle |= fruitful_sites.contains(&statement.site);
        }
        writes.sort_by_key(|write| (write.at_ns, write.call, write.is_secondary));
        self.row_writes = writes;
        // What a migration does before the first request is no part of any work.
        let start_ns = self.start_ns();
        let removes_tables = |call: &Operation| {
            call.at_ns >= start_ns
                && call.peer_name() == Some(&stream.host)
                && call.change() == Change::Clear
        };
        let has_every_row = is_explained
            && stream.omitted_tables.is_empty()
            && changes.iter().all(|change| change.at_ns < start_ns || change.identifies_row())
            && !self.operations.iter().any(removes_tables);
        self.streamed_hosts.insert(Arc::clone(&stream.host), has_every_row);
        self.changes.extend(changes.into_iter().filter(|change| !change.is_void()));
        self.changes.sort_by_key(|change| change.at_ns);
    }

    fn names_switch(&self, stream: &Stream) -> bool {
        let Some(switch) = stream.switch.map(Finder::new) else { return false };
        let mut calls =
            self.operations.iter().filter(|call| call.peer_name() == Some(&stream.host));
        calls.any(|call| switch.find(&call.sent.concat().to_ascii_lowercase()).is_some())
    }

    /// Whether a server has stopped after a commit, and has kept nothing from between the two.
    fn is_lost_at_stop(&self, host: &str, commit_ns: u64, changes: &[Arc<StoreChange>]) -> bool {
        let mut stops = self.stops_ns.get(host).into_iter().flatten();
        let next = changes.get(changes.partition_point(|change| change.at_ns < commit_ns));
        stops
            .find(|stop_ns| **stop_ns >= commit_ns)
            .is_some_and(|stop_ns| next.is_none_or(|next| next.at_ns > *stop_ns))
    }

    /// Whether [`changes`](Self::changes) has each row that the peer of a call has changed, with its author.
    pub(crate) fn logs_every_row_of(&self, call: usize) -> bool {
        let peer = self.operations[call].peer_name();
        peer.and_then(|peer| self.streamed_hosts.get(peer)) == Some(&true)
    }

    fn attribute(
        &self,
        stream: &Stream,
        role: &Arc<str>,
        tables: &[&Table],
    ) -> Vec<Arc<StoreChange>> {
        let mut changes = Vec::new();
        let mut latest_ns = BTreeMap::new();
        for (commit, origin) in stream.commits.iter().zip(commits::origins(self, stream, tables)) {
            let Some(origin) = origin else { continue };
            let calls = authors(self, &origin.calls, &commit.edits);
            for (place, Edit { table, key, before, after }) in commit.edits.iter().enumerate() {
                // The stream's order holds whatever the server's clock has done.
                let at_ns = latest_ns.entry(table).or_insert(0);
                *at_ns = origin.at_ns.max(*at_ns);
                let by = calls.get(place).map(|call| Author::of_call(&self.operations, *call));
                changes.push(Arc::new(StoreChange {
                    store: Arc::clone(role),
                    collection: Arc::clone(table),
                    item: ItemId::Row(key.clone()),
                    before: before.clone().map(version_of_row),
                    after: after.clone().map(version_of_row),
                    at_ns: *at_ns,
                    by,
                    is_expiry: false,
                }));
            }
        }
        changes
    }

    /// The time at which the transaction of each call has ended.
    fn commit_times_ns(&self) -> Vec<u64> {
        let mut latest_ns = BTreeMap::new();
        let mut times_ns = vec![u64::MAX; self.operations.len()];
        for (index, call) in self.operations.iter().enumerate().rev() {
            if !call.delivery.is_uncommitted {
                latest_ns.insert(call.delivery.connection, call.end_ns());
            }
            times_ns[index] = latest_ns.get(&call.delivery.connection).copied().unwrap_or(u64::MAX);
        }
        times_ns
    }

    /// One write for each table that a statement has written. That which it names comes first.
    fn logged_writes(
        &self,
        call: usize,
        changes: &[&Arc<StoreChange>],
        tables: &[&Table],
    ) -> Vec<RowWrite> {
        let statement = &self.operations[call];
        let Some(suggested) = RowWrite::of_statement(call, statement) else { return Vec::new() };
        let by_table = group(changes.iter().copied().enumerate(), |(_, one)| &one.collection);
        let mut by_table: Vec<_> = by_table.into_iter().collect();
        by_table.sort_by_key(|(path, own)| (!names_as_target(statement, path), own[0].0));
        let mut writes = Vec::new();
        for (path, own) in by_table {
            let changes: Vec<_> = own.into_iter().map(|(_, change)| Arc::clone(change)).collect();
            let mut access = Access::clone(&suggested.access);
            if !names_as_target(statement, path) {
                access.change = kind_of(&changes);
                access.fields.clear();
            }
            access.collection = short_name(path, tables);
            let columns: BTreeSet<_> =
                changes.iter().flat_map(|one| one.updated_fields()).collect();
            access.fields.extend(columns.into_iter().cloned());
            let is_secondary = !writes.is_empty();
            let is_named = suggested.access.mentions.contains(&bare_name(path));
            writes.push(RowWrite {
                table: access.collection.clone(),
                access: access.into(),
                changes,
                is_secondary,
                is_triggered: is_secondary && !suggested.is_indirect() && !is_named,
                ..suggested.clone()
            });
        }
        writes
    }
}

fn kind_of(changes: &[Arc<StoreChange>]) -> Change {
    if changes.iter().any(|change| change.is_truncation()) {
        Change::Clear
    } else if changes.iter().all(|change| change.after.is_none()) {
        Change::Delete
    } else if changes.iter().any(|change| change.before.is_none()) {
        Change::Add
    } else {
        Change::Set
    }
}

/// A database or a schema may have a generated name, which other runs do not have.
fn short_name(path: &str, tables: &[&Table]) -> String {
    let bare = bare_name(path);
    let has_twin = tables.iter().any(|table| table.path != path && bare_name(&table.path) == bare);
    match tables.iter().find(|table| table.path == path) {
        Some(table) if has_twin => table.name.clone(),
        _ => path.rsplit('.').next().unwrap_or(path).into(),
    }
}

/// Whether a statement may have done something that a stream does not show.
fn may_write_omitted(write: &RowWrite, stream: &Stream, tables: &[&Table]) -> bool {
    let is_named = |path: &str| names_table(&write.table, path);
    match write.access.change {
        Change::Clear => true,
        Change::Read | Change::Unknown => !stream.omitted_tables.is_empty(),
        // Its table may be ignored, or in a database that was dropped.
        Change::Add | Change::Set | Change::Delete => {
            let may_be_void = write.access.change == Change::Set || !write.access.fields.is_empty();
            let mut paths =
                tables.iter().flat_map(|table| [&table.path].into_iter().chain(&table.partitions));
            stream.omits_equal_values && may_be_void
                || stream.omitted_tables.iter().any(|path| is_named(path))
                || !paths.any(|path| is_named(path))
        }
    }
}
