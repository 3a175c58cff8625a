//! The shard that a batch scheduler assigns to this process.

use super::shard::{Shard, ShardError};

const SLURM: &str = "SLURM_ARRAY_TASK_ID";
const KUBERNETES: &str = "JOB_COMPLETION_INDEX";
const GITLAB: &str = "CI_NODE_INDEX";

/// Kubernetes does not tell a pod the size of its job, and a Slurm array may repeat only some shards.
const COUNT: &str = "HOLDOVER_SHARD_COUNT";

impl Shard {
    /// Parses `I/N`, or `auto` for the current task of a Slurm job array, a Kubernetes Indexed Job
    /// or a GitLab parallel job. On Kubernetes, `HOLDOVER_SHARD_COUNT` must give the job's size.
    /// On Slurm, it lets an array repeat some shards of a larger sweep, with their numbers as task ids.
    ///
    /// # Errors
    ///
    /// Fails if the text is invalid, or the environment does not identify exactly one shard.
    pub fn resolve(text: &str) -> Result<Self, ShardError> {
        if text == "auto" { assigned(&|name| std::env::var(name).ok()) } else { text.parse() }
    }
}

fn assigned(variable: &dyn Fn(&str) -> Option<String>) -> Result<Shard, ShardError> {
    let is_set = |name: &&str| variable(name).is_some_and(|value| !value.is_empty());
    let number = |name: &str| {
        let text = variable(name).ok_or_else(|| ShardError(format!("{name} is not set")))?;
        let parsed = text.parse::<u32>().map(u64::from);
        parsed.map_err(|_| ShardError(format!("{name}={text:?}: expected a number")))
    };
    let schedulers: Vec<_> = [SLURM, KUBERNETES, GITLAB].into_iter().filter(is_set).collect();
    match schedulers[..] {
        [SLURM] => {
            let (id, count) = (number(SLURM)?, number("SLURM_ARRAY_TASK_COUNT")?);
            if is_set(&COUNT) && number(COUNT)? != count {
                return Shard::new(id, number(COUNT)?).map_err(|error| {
                    ShardError(format!("{error}; with {COUNT}, a task id is a shard number"))
                });
            }
            let first = number("SLURM_ARRAY_TASK_MIN")?;
            let step = number("SLURM_ARRAY_TASK_STEP").unwrap_or(1).max(1);
            let last = first + count.saturating_sub(1) * step;
            let is_even = number("SLURM_ARRAY_TASK_MAX").unwrap_or(last) == last;
            // Any one or two ids are evenly spaced, so their spacing does not suggest a whole sweep.
            let is_whole = is_even && (count > 2 || (first <= 1 && step == 1));
            match id.checked_sub(first) {
                Some(offset) if is_whole && offset % step == 0 => {
                    Shard::new(offset / step + 1, count)
                }
                _ => Err(ShardError(format!(
                    "the Slurm array has gaps or omits the first shard; use a range such as --array=1-8, or set {COUNT} to repeat some shards of a sweep"
                ))),
            }
        }
        [KUBERNETES] => {
            let count = number(COUNT).map_err(|error| {
                ShardError(format!("{error}; set it to the Job's `completions`"))
            })?;
            Shard::new(number(KUBERNETES)? + 1, count)
        }
        [GITLAB] => Shard::new(number(GITLAB)?, number("CI_NODE_TOTAL")?),
        [] => Err(ShardError(format!(
            "none of {SLURM} (Slurm), {KUBERNETES} (Kubernetes) and {GITLAB} (GitLab) is set; give I/N instead"
        ))),
        _ => Err(ShardError(format!(
            "{} are set at once; give I/N instead",
            schedulers.join(" and ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    fn assigned(variables: &str) -> String {
        let variables = variables.replace('@', "SLURM_ARRAY_TASK_");
        let variable = |name: &str| {
            variables
                .split(' ')
                .find_map(|pair| Some(pair.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
        };
        super::assigned(&variable).map_or_else(|error| error.to_string(), String::from)
    }

    #[test]
    fn each_scheduler_has_its_own_first_index() {
        for variables in [
            "@ID=1 @MIN=0 @MAX=3 @COUNT=4 @STEP=1",
            "@ID=2 @MIN=1 @MAX=4 @COUNT=4 @STEP=1",
            "@ID=15 @MIN=10 @MAX=25 @COUNT=4 @STEP=5",
            "@ID=1 @MIN=0 @MAX=3 @COUNT=4 @STEP=1 HOLDOVER_SHARD_COUNT=4",
            "JOB_COMPLETION_INDEX=1 HOLDOVER_SHARD_COUNT=4 CI_NODE_TOTAL=1",
            "CI_NODE_INDEX=2 CI_NODE_TOTAL=4",
        ] {
            assert_eq!(assigned(variables), "2/4", "{variables}");
        }
    }

    #[test]
    fn a_slurm_array_repeats_some_shards_of_a_given_count() {
        for (array, shard) in [
            ("@ID=5 @MIN=5 @MAX=5 @COUNT=1 @STEP=1", "5/16"),
            ("@ID=7 @MIN=3 @MAX=7 @COUNT=2 @STEP=4", "7/16"),
            ("@ID=2 @MIN=1 @MAX=9 @COUNT=3 @STEP=1", "2/16"),
        ] {
            assert_eq!(assigned(&format!("{array} HOLDOVER_SHARD_COUNT=16")), shard);
        }
    }

    #[test]
    fn an_unclear_environment_is_an_error() {
        for (variables, part) in [
            ("", "none of"),
            ("@ID=2 @MIN=1 @MAX=7 @COUNT=3 @STEP=1", "gaps"),
            ("@ID=5 @MIN=5 @MAX=5 @COUNT=1 @STEP=1", "set HOLDOVER_SHARD_COUNT"),
            ("@ID=3 @MIN=3 @MAX=7 @COUNT=2 @STEP=4", "set HOLDOVER_SHARD_COUNT"),
            ("@ID=1 @MIN=1 @MAX=7 @COUNT=2 @STEP=6", "set HOLDOVER_SHARD_COUNT"),
            ("@ID=0 @COUNT=1 HOLDOVER_SHARD_COUNT=4", "a task id is a shard number"),
            ("JOB_COMPLETION_INDEX=1", "HOLDOVER_SHARD_COUNT is not set"),
            ("JOB_COMPLETION_INDEX=4 HOLDOVER_SHARD_COUNT=4", "out of range"),
            ("CI_NODE_INDEX=two CI_NODE_TOTAL=4", "expected a number"),
            ("CI_NODE_INDEX=1 @ID=1", "at once"),
        ] {
            assert!(assigned(variables).contains(part), "{variables}");
        }
    }
}
