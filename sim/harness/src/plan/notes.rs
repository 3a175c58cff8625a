//! Facts about a saved plan. Only [`Note::DefaultStores`] affects its run.
//!
//! They are the last lines of the file's opening comment, because `SavedPlan` cannot gain a field and
//! released versions reject keys that they do not know.

/// A kind of note.
#[derive(Clone, Copy)]
pub(crate) enum Note {
    /// The run compared a Rust system's presets and the tables of its racing clients. The newest kind of note comes
    /// first, because released versions read no note before an unknown one.
    DefaultStores,
    /// The command that runs the test which saved the plan.
    Test,
    /// The architecture on which programs or isolated hosts ran.
    Architecture,
    /// The hash of a program with which the plan was saved.
    Program,
    /// The number of a fault whose trigger did not occur in the saved run.
    NotInjected,
    // A replay adds the others to its copy of the plan.
    ChangedProgram,
    Retimed,
    Examined,
    Asked,
}

impl Note {
    const ALL: [Self; 9] = [
        Self::DefaultStores,
        Self::Test,
        Self::Architecture,
        Self::Program,
        Self::NotInjected,
        Self::ChangedProgram,
        Self::Retimed,
        Self::Examined,
        Self::Asked,
    ];

    pub(super) fn prefix(self) -> &'static str {
        match self {
            Self::DefaultStores => "compares: ",
            Self::Test => "saved by: ",
            Self::Architecture => "architecture: ",
            Self::Program => "program: ",
            Self::NotInjected => "not injected: fault ",
            Self::ChangedProgram => "changed program: ",
            Self::Retimed => "retimed from format 1: ",
            Self::Examined => "examined: ",
            Self::Asked => "asked in the replay: ",
        }
    }

    /// The notes of this kind in a comment, with their prefix.
    pub(super) fn lines(self, comment: &str) -> impl Iterator<Item = &str> {
        let notes = comment.lines().skip(description_lines(comment));
        notes.filter(move |line| line.starts_with(self.prefix()))
    }

    /// The notes of this kind in a comment.
    pub(crate) fn read(self, comment: &str) -> impl Iterator<Item = &str> {
        self.lines(comment).map(move |line| &line[self.prefix().len()..])
    }

    /// Adds a note before all others. It must be a single line.
    pub(super) fn prepend(self, comment: &mut String, note: &str) {
        let note = format!("{}{note}", self.prefix());
        let mut lines: Vec<_> = comment.lines().collect();
        lines.insert(description_lines(comment), &note);
        *comment = lines.join("\n");
    }

    /// Replaces the notes of this kind. Each must be a single line.
    pub(crate) fn write(self, comment: &mut String, notes: impl IntoIterator<Item = String>) {
        let first_note = description_lines(comment);
        let is_kept =
            |(index, line): &(usize, &str)| *index < first_note || !line.starts_with(self.prefix());
        let kept = comment.lines().enumerate().filter(is_kept).map(|(_, line)| line.to_owned());
        let added = notes.into_iter().map(|note| format!("{}{note}", self.prefix()));
        *comment = kept.chain(added).collect::<Vec<_>>().join("\n");
    }
}

/// The number of lines before the notes. They quote the finding, so they may look like notes.
fn description_lines(comment: &str) -> usize {
    let is_note = |line: &&str| Note::ALL.iter().any(|note| line.starts_with(note.prefix()));
    comment.lines().count() - comment.lines().rev().take_while(is_note).count()
}
