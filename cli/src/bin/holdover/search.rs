//! Scope and resource limits of model-checking searches.

use holdover_cli::jobs::Jobs;
use holdover_model::check::{DEFAULT_MEMORY_MIB, Scope};
use holdover_model::design::Design;

use crate::Problem;
use crate::bounds::BoundFlags;

/// Flags of the commands that check many variants of a design.
#[derive(clap::Args)]
pub(crate) struct SearchFlags {
    /// Use small bounds instead of the default portfolio: faster, but less thorough.
    #[arg(long)]
    small: bool,
    #[command(flatten)]
    jobs: Jobs,
    /// Memory limit for each job, in MiB.
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MEMORY_MIB)]
    memory_mib: usize,
    #[command(flatten)]
    bounds: BoundFlags,
}

/// The validated form of [`SearchFlags`].
pub(crate) struct Search {
    pub(crate) scope: Scope,
    pub(crate) threads: usize,
    pub(crate) memory_mib_max: usize,
}

impl Search {
    /// Prints the command's header line.
    pub(crate) fn announce(&self, command: &str, design: &Design) {
        let Self { scope, threads, memory_mib_max } = self;
        holdover_cli::note(&format!(
            "holdover {} {command} design={} bounds={} jobs={threads} memory_mib={memory_mib_max}",
            env!("CARGO_PKG_VERSION"),
            design.name,
            scope.bounds(design).len(),
        ));
    }
}

impl SearchFlags {
    pub(crate) fn search(&self) -> Result<Search, Problem> {
        let scope = match (self.bounds.own()?, self.small) {
            (Some(_), true) => {
                return Err("--small cannot be combined with custom bounds".into());
            }
            (Some(own), false) => Scope::Own(vec![own]),
            (None, true) => Scope::Small,
            (None, false) => Scope::Portfolio,
        };
        let threads = self.jobs.count()?;
        let memory_mib_max = memory_mib(self.memory_mib)?;
        Ok(Search { scope, threads, memory_mib_max })
    }
}

/// Validates the value of `--memory-mib`.
pub(crate) fn memory_mib(limit_mib: usize) -> Result<usize, Problem> {
    match limit_mib {
        0 => Err("--memory-mib 0: must be at least 1".into()),
        _ => Ok(limit_mib),
    }
}
