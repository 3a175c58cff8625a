//! The facts that format 2 wrote as the last lines of a plan's opening comment.

use std::collections::BTreeSet;

use crate::plan::provenance::{ProgramHash, Provenance};

#[derive(Clone, Copy)]
enum Note {
    Test,
    Architecture,
    Program,
    NotInjected,
    /// It stays a part of the description.
    Retimed,
    /// A switch, or a result of an earlier replay.
    Dropped,
}

const PREFIXES: [(&str, Note); 9] = [
    ("saved by: ", Note::Test),
    ("architecture: ", Note::Architecture),
    ("program: ", Note::Program),
    ("not injected: fault ", Note::NotInjected),
    ("retimed from format 1: ", Note::Retimed),
    ("compares: ", Note::Dropped),
    ("changed program: ", Note::Dropped),
    ("examined: ", Note::Dropped),
    ("asked in the replay: ", Note::Dropped),
];

/// Moves the notes from the comment to their fields.
pub(crate) fn migrate(
    comment: &mut String,
    provenance: &mut Provenance,
    not_injected: &mut BTreeSet<usize>,
) {
    let mut description: Vec<_> = comment.lines().collect();
    // The description quotes the finding, so only the last lines can be notes.
    let count = description.iter().rev().map_while(|line| note_in(line)).count();
    for line in description.split_off(description.len() - count) {
        match note_in(line) {
            Some((Note::Test, command)) => provenance.test = Some(command.into()),
            Some((Note::Architecture, name)) => provenance.architecture = Some(name.into()),
            Some((Note::Program, entry)) => provenance.programs.extend(program_in(entry)),
            Some((Note::NotInjected, number)) => {
                not_injected.extend(number.parse::<usize>());
            }
            Some((Note::Retimed, _)) => description.push(line),
            Some((Note::Dropped, _)) | None => {}
        }
    }
    // The versions without this note ran programs only there.
    if !provenance.programs.is_empty() {
        provenance.architecture.get_or_insert_with(|| "x86_64".into());
    }
    *comment = description.join("\n");
}

fn note_in(line: &str) -> Option<(Note, &str)> {
    PREFIXES.iter().find_map(|(prefix, note)| Some((*note, line.strip_prefix(prefix)?)))
}

/// Reads `FILE on HOST sha256:HASH`.
fn program_in(entry: &str) -> Option<ProgramHash> {
    let (program, sha256) = entry.rsplit_once(" sha256:")?;
    let (file, host) = program.rsplit_once(" on ")?;
    Some(ProgramHash { file: file.into(), host: host.into(), sha256: sha256.into() })
}
