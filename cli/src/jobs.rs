//! The `--jobs` flag of every parallel command.

use crate::Problem;

/// The largest accepted value of `--jobs`. Each job needs at least one thread, and operating
/// systems limit the number of threads in a process.
const JOBS_MAX: usize = 1024;

/// The `--jobs` flag, to be flattened into a command's arguments.
#[derive(clap::Args, Clone, Copy, Debug)]
pub struct Jobs {
    #[arg(
        long,
        short,
        alias = "threads",
        short_alias = 't',
        value_name = "N",
        help = format!("Number of parallel jobs, from 1 to {JOBS_MAX} [default: one per core]"),
    )]
    jobs: Option<usize>,
}

impl Jobs {
    /// Returns the requested number of jobs, or one per core if the flag is absent.
    ///
    /// # Errors
    ///
    /// Returns an error if the number is outside `1..=1024`.
    pub fn count(self) -> Result<usize, Problem> {
        Ok(self.requested()?.unwrap_or_else(holdover_model::parallel::cores))
    }

    /// Returns the requested number of jobs, for commands that have their own default.
    pub(crate) fn requested(self) -> Result<Option<usize>, Problem> {
        match self.jobs {
            None | Some(1..=JOBS_MAX) => Ok(self.jobs),
            Some(jobs) => Err(format!("--jobs {jobs}: must be between 1 and {JOBS_MAX}").into()),
        }
    }
}
