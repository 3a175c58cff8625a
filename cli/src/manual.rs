//! `completions` and `man`: shell completion scripts and manual pages.

use std::path::PathBuf;

use clap::Command;
use clap_complete::Shell;

use crate::{Problem, Verdict};

/// Print a shell completion script.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover completions bash > ~/.local/share/bash-completion/completions/holdover
  holdover completions zsh > ~/.zfunc/_holdover
  holdover completions fish > ~/.config/fish/completions/holdover.fish")]
pub struct Completions {
    /// Shell to generate the script for.
    #[arg(value_name = "SHELL")]
    shell: Shell,
}

/// Write a manual page for each command.
#[derive(clap::Args)]
#[command(after_help = "\
Example:
  holdover man ~/.local/share/man/man1")]
pub struct Man {
    /// Output directory, created if it does not exist.
    #[arg(value_name = "DIR", default_value = "man")]
    directory: PathBuf,
}

impl Completions {
    /// Prints the completion script for `command`.
    ///
    /// # Errors
    ///
    /// Returns an error if the generated script is not valid UTF-8.
    pub fn run(&self, mut command: Command) -> Result<Verdict, Problem> {
        let (name, mut script) = (name_of(&command), Vec::new());
        clap_complete::generate(self.shell, &mut command, name, &mut script);
        crate::say(String::from_utf8(script)?.trim_end());
        Ok(Verdict::Holds)
    }
}

impl Man {
    /// Writes the manual pages for `command` and its subcommands.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be written.
    pub fn run(&self, command: Command) -> Result<Verdict, Problem> {
        let failed = |error| format!("{}: {error}", self.directory.display());
        std::fs::create_dir_all(&self.directory).map_err(failed)?;
        let name = name_of(&command);
        clap_mangen::generate_to(command.name(name), &self.directory).map_err(failed)?;
        crate::note(&format!("wrote manual pages to {}", self.directory.display()));
        Ok(Verdict::Holds)
    }
}

/// Returns the executable's name, since a user's binary can have any name.
fn name_of(command: &Command) -> String {
    let program = std::env::current_exe().ok();
    let name = program.as_deref().and_then(std::path::Path::file_stem);
    name.map_or_else(|| command.get_name().to_owned(), |name| name.to_string_lossy().into_owned())
}
