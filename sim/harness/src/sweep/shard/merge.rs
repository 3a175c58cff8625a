//! Merging of shard results into the results of one sweep.

use std::collections::BTreeMap;

use super::file::{ShardFile, ShardState};
use super::identity::Identity;
use crate::count::counted;
use crate::search::Shard;
use crate::sweep::digests::RunDigests;
use crate::sweep::records::ClassRecord;
use crate::sweep::results::Results;

/// The inputs that claim to be each shard, with their names.
type Claims = BTreeMap<Shard, Vec<(String, ShardState)>>;

/// Merges named inputs, in any order. The sweep is the one with the most shards among them. An
/// unusable input or a missing shard is listed in the results, which then do not pass.
///
/// # Errors
///
/// Returns that list if no input is a finished shard.
pub fn merge(mut inputs: Vec<(String, Result<ShardFile, String>)>) -> Result<Results, Vec<String>> {
    inputs.sort_by(|(one, _), (other, _)| one.cmp(other));
    let mut problems = Vec::new();
    let mut sweeps: BTreeMap<Identity, Claims> = BTreeMap::new();
    for (name, file) in inputs {
        match file {
            Ok(file) => sweeps
                .entry(file.identity)
                .or_default()
                .entry(file.shard)
                .or_default()
                .push((name, file.state)),
            Err(problem) => problems.push(format!("{name}: {problem}")),
        }
    }
    let mut sweeps = Vec::from_iter(sweeps);
    sweeps.sort_by_key(|(_, claims)| claims.len());
    let Some((identity, claims)) = sweeps.pop() else { return Err(problems) };
    for (foreign, claims) in sweeps {
        let differences = foreign.differences(&identity);
        for (shard, inputs) in claims {
            problems.extend(inputs.iter().map(|(name, _)| {
                format!("{name}: shard {shard} is from another sweep, with {differences}")
            }));
        }
    }
    problems.extend(missing(&claims));
    let shards: Vec<_> = claims
        .into_iter()
        .filter_map(|(shard, inputs)| finished(shard, inputs, &mut problems))
        .collect();
    match sum(shards) {
        Some(results) => Ok(Results { shard_problems: problems, ..results }),
        None => Err(problems),
    }
}

/// Describes each range of shards that no input claims.
fn missing(claims: &Claims) -> Vec<String> {
    let count = claims.keys().next().map_or(0, |shard| shard.count());
    let present: Vec<_> = [0]
        .into_iter()
        .chain(claims.keys().map(|shard| shard.index()))
        .chain([count + 1])
        .collect();
    let gap = |pair: &[u64]| match (pair[0] + 1, pair[1] - 1) {
        (first, last) if first > last => None,
        (first, last) if first == last => Some(format!("shard {first}/{count} is missing")),
        (first, last) => Some(format!("shards {first}/{count} to {last}/{count} are missing")),
    };
    present.windows(2).filter_map(gap).collect()
}

/// Selects the result of a shard. A store outage leaves a checkpoint beside it, which is ignored
/// unless it has more failures than the result.
fn finished(
    shard: Shard,
    inputs: Vec<(String, ShardState)>,
    problems: &mut Vec<String>,
) -> Option<Results> {
    let (mut results, mut unfinished) = (Vec::new(), Vec::new());
    for (name, state) in inputs {
        match state {
            ShardState::Finished(result) => results.push((name, *result)),
            ShardState::Unfinished(checkpoint) => {
                let progress = checkpoint.progress();
                let problem = format!(
                    "{name}: shard {shard} is unfinished after {}, of which {} failed",
                    counted(progress.runs, "run"),
                    progress.failures
                );
                unfinished.push((progress.failures, problem));
            }
        }
    }
    let names: Vec<_> = results.iter().map(|(name, _)| name.as_str()).collect();
    if names.len() > 1 {
        problems.push(format!("shard {shard} is duplicated: {}", names.join(", ")));
    }
    let failed_runs = |result: &Results| result.failures.len() + result.divergences.len();
    let selected =
        results.into_iter().max_by_key(|(_, result)| (failed_runs(result), result.counts.runs));
    let reported = selected.as_ref().map(|(_, result)| failed_runs(result));
    unfinished.retain(|(failures, _)| reported.is_none_or(|reported| *failures > reported));
    problems.extend(unfinished.into_iter().map(|(_, problem)| problem));
    let (name, result) = selected?;
    if result.was_interrupted() {
        problems.push(format!(
            "{name}: shard {shard} was interrupted after {}",
            counted(result.counts.runs, "run")
        ));
    }
    Some(result)
}

fn sum(shards: Vec<Results>) -> Option<Results> {
    let digests: Vec<_> =
        shards.iter().filter_map(|one| one.shard.zip(one.run_digests.as_ref())).collect();
    let digest = RunDigests::combine(&digests, shards.first()?.definition.mix);
    // Some caveats qualify only a pass.
    let found_nothing = shards.iter().all(Results::found_nothing);
    let mut caveats = Vec::new();
    for caveat in shards
        .iter()
        .filter(|one| one.found_nothing() == found_nothing)
        .flat_map(|one| &one.caveats)
    {
        if !caveats.contains(caveat) {
            caveats.push(caveat.clone());
        }
    }
    let mut whole = shards.into_iter().reduce(|mut whole, part| {
        whole.planned_runs += part.planned_runs;
        whole.is_strict |= part.is_strict;
        whole.definition.cut_off = whole.definition.cut_off.or(part.definition.cut_off);
        whole.ending = whole.ending.max(part.ending);
        whole.wall = whole.wall.max(part.wall);
        whole.counts.add(part.counts);
        whole.follow_ups_found += part.follow_ups_found;
        whole.failures.extend(part.failures);
        whole.divergences.extend(part.divergences);
        whole.corpus.extend(part.corpus);
        whole.other_systems.extend(part.other_systems);
        whole.renamed_plans.extend(part.renamed_plans);
        part.classes.into_iter().for_each(|class| keep_smallest(&mut whole, class));
        whole
    })?;
    whole.failures.sort_by_key(|failure| failure.run);
    whole.divergences.sort_by_key(|(run, _)| *run);
    whole.classes.sort_by_key(|class| (whole.counts.observations.rank(class.run), class.run));
    Some(Results { shard: None, run_digests: None, digest, caveats, ..whole })
}

fn keep_smallest(Results { classes, counts, .. }: &mut Results, new: ClassRecord) {
    let site = |class: &ClassRecord| counts.observations.failure_site(class.run);
    let is_same = |known: &&mut ClassRecord| known.class == new.class && site(known) == site(&new);
    let Some(known) = classes.iter_mut().find(is_same) else {
        return classes.push(new);
    };
    known.count += new.count;
    if (new.size, new.run) < (known.size, known.run) {
        *known = ClassRecord { count: known.count, ..new };
    }
}

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;

    use super::*;
    use crate::sweep::Execution;

    /// The checkpoint and the result of a one-shard sweep.
    fn attempt(fails: bool) -> [ShardState; 2] {
        let shop = crate::system("shop", move |world| {
            world.client("buyer", move || async move { assert!(!fails, "sold out") });
        });
        let sweep = shop.sweep().seeds(0..2);
        let mut execution = Execution::new(&sweep, Some(Shard::WHOLE));
        execution.run(&mut |_| ControlFlow::Continue(()));
        let checkpoint = execution.status().checkpoint();
        let (_, results) = execution.finish(false);
        [ShardState::Unfinished(checkpoint.into()), ShardState::Finished(results.into())]
    }

    #[test]
    fn a_result_supersedes_only_a_checkpoint_without_further_failures() {
        for (checkpoint_fails, result_fails, expected) in [
            (false, false, None),
            (true, true, None),
            (true, false, Some("old: shard 1/1 is unfinished after 2 runs, of which 2 failed")),
        ] {
            let ([checkpoint, _], [_, result]) = (attempt(checkpoint_fails), attempt(result_fails));
            let inputs = vec![("old".into(), checkpoint), ("new".into(), result)];
            let mut problems = Vec::new();
            assert!(finished(Shard::WHOLE, inputs, &mut problems).is_some());
            assert_eq!(problems, Vec::from_iter(expected));
        }
    }
}
