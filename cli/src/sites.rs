//! `sites`: the places at which a sweep of programs injects its core faults.

use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser};
use holdover::sweep::Sweep;
use holdover::system::Depth;
use holdover_harness::report::sites;

use crate::jobs::Jobs;
use crate::{Problem, Verdict};

/// List every site of a system with programs, with its depth, core faults and estimated cost.
#[derive(clap::Args)]
#[non_exhaustive]
pub struct Arguments {
    #[command(flatten)]
    choice: SiteChoice,
    #[command(flatten)]
    jobs: Jobs,
    /// Print JSON instead of text.
    #[arg(long)]
    json: bool,
}

impl Arguments {
    /// The number of parallel runs.
    ///
    /// # Errors
    ///
    /// Returns an error if `--jobs` is out of range.
    pub(crate) fn job_count(&self) -> Result<usize, Problem> {
        self.jobs.count()
    }
}

/// The flags that limit a command to some sites.
#[derive(clap::Args)]
pub(crate) struct SiteChoice {
    /// Only the core faults up to this depth: the likeliest ones, all next to the effects that rules
    /// watch, those in the rest of the workload, or all. A sweep exits with 1 if one is left.
    #[arg(long, value_parser = depth_parser())]
    depth: Option<Depth>,
    /// Only the sites whose label or host contains this text.
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    focus: Option<String>,
}

fn depth_parser() -> impl TypedValueParser<Value = Depth> {
    PossibleValuesParser::new(Depth::EACH.iter().map(|depth| depth.name())).map(|name| {
        *Depth::EACH.iter().find(|depth| depth.name() == name).expect("clap has checked the name")
    })
}

impl SiteChoice {
    pub(crate) fn is_given(&self) -> bool {
        self.depth.is_some() || self.focus.is_some()
    }

    pub(crate) fn apply(&self, mut sweep: Sweep) -> Result<Sweep, Problem> {
        if self.is_given() && !sweep.has_sites() {
            return Err(
                "--depth and --focus apply only to a system with programs or decoded traffic; name a \
                 system file, or write one with `holdover init`"
                    .into(),
            );
        }
        let has_sites = sweep.site_count() > 0;
        let mut flags = Vec::new();
        if let Some(depth) = self.depth {
            sweep = sweep.depth(depth);
            flags.push(format!("--depth {depth}"));
        }
        if let Some(text) = &self.focus {
            sweep = sweep.focus(text);
            flags.push(format!("--focus {text:?}"));
        }
        if has_sites && sweep.site_count() == 0 {
            let flags = flags.join(" ");
            let depth = match (self.depth, &self.focus) {
                (Some(depth), Some(_)) => format!(" --depth {depth}"),
                _ => String::new(),
            };
            return Err(
                format!("{flags}: no site matches; the `sites{depth}` command lists them").into()
            );
        }
        Ok(sweep)
    }
}

/// Prints the sites that the fault-free runs of `sweep` have shown.
///
/// # Errors
///
/// Returns an error if an argument is invalid, or the system has neither programs nor decoded traffic.
pub fn run(arguments: &Arguments, sweep: Sweep) -> Result<Verdict, Problem> {
    if !sweep.has_sites() {
        return Err("only a system with programs or decoded traffic has sites".into());
    }
    let sweep = arguments.choice.apply(sweep)?.jobs(arguments.job_count()?);
    crate::say(&if arguments.json { sites::json(&sweep) } else { sites::text(&sweep) });
    Ok(if sweep.site_count() > 0 { Verdict::Holds } else { Verdict::Found })
}
