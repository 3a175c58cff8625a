//! Finds the programs and scripts that a command names, but that do not exist.

use std::env;
use std::path::{Path, PathBuf};

use super::super::interpolation::Interpolator;
use super::application::{Application, Process};
use super::command_line;

const INTERPRETERS: [&str; 6] = ["bash", "node", "python", "python3", "ruby", "sh"];

/// The shell has these itself.
const BUILT_INS: [&str; 7] = [":", "eval", "trap", "ulimit", "umask", "unset", "wait"];

/// The directories that an installation or a build fills.
const OUTPUTS: [&str; 3] = ["node_modules", "target", ".venv"];

/// Whether a container's command starts a program that its image has put into the working directory.
pub(super) fn lacks_program_of_image(line: &str, application: &Application) -> bool {
    let is_built = |path: &str| path.split('/').any(|part| OUTPUTS.contains(&part));
    command_line::simple_commands(line).iter().any(|words| {
        let path = match &words[..] {
            [shell, script, ..]
                if ["sh", "bash"].contains(&&**shell) && !script.starts_with('-') =>
            {
                script
            }
            [program, ..] if program.contains('/') => program,
            _ => return false,
        };
        !is_built(path) && !application.has_file(path)
    })
}

pub(super) fn mark(process: &mut Process, interpolator: &Interpolator) {
    let mut search: Vec<_> =
        process.service.environment.search_path.iter().map(PathBuf::from).collect();
    search.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));
    let exists = |path: &Path| process.directory.join(path).exists();
    let mut missing = Vec::new();
    for words in command_line::simple_commands(&process.line) {
        let [program, arguments @ ..] = &words[..] else { continue };
        let is_found = if program.contains('/') {
            exists(program.as_ref())
        } else {
            BUILT_INS.contains(&&**program)
                || search.iter().any(|directory| exists(&directory.join(program)))
        };
        if !is_found {
            missing.push(program.clone());
        }
        // Node adds the extension.
        if let Some(script) = arguments.first()
            && INTERPRETERS.contains(&&**program)
            && !script.starts_with('-')
            && !exists(script.as_ref())
            && !exists(format!("{script}.js").as_ref())
        {
            missing.push(script.clone());
        }
    }
    missing.retain(|word| !interpolator.has_secret(word) && !word.contains(['$', '*', '~']));
    missing.dedup();
    for word in missing {
        process.service.guess(format!(
            "`{word}` does not exist yet; build or install it, or correct the command"
        ));
    }
}
