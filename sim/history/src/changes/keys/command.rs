//! The commands in Redis's append-only file.

use bytes::Bytes;
use resp_rs::resp2::parse_frame;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Command {
    /// In upper case.
    pub(super) name: String,
    pub(super) arguments: Vec<Bytes>,
}

impl Command {
    /// Takes the first command, if that is whole.
    fn take(bytes: &mut Bytes) -> Option<Self> {
        let (frame, rest) = parse_frame(bytes.clone()).ok()?;
        let mut words = frame.as_array()?.iter().map(|word| word.as_bytes().cloned());
        let name = String::from_utf8_lossy(&words.next()??).to_ascii_uppercase();
        let arguments = words.collect::<Option<_>>()?;
        *bytes = rest;
        Some(Self { name, arguments })
    }
}

/// What one command of a client has written: itself, or the effects of its script or transaction.
pub(super) struct Unit {
    pub(super) commands: Vec<Command>,
    /// The length of the file up to its end.
    pub(super) end: usize,
}

/// The units of a file. Like the server, this drops a last one that a crash has cut.
pub(super) fn units(file: &Bytes) -> Vec<Unit> {
    let mut rest = file.clone();
    let mut units = Vec::new();
    let mut commands = Vec::new();
    let mut is_open = false;
    while let Some(command) = Command::take(&mut rest) {
        match &*command.name {
            "MULTI" => is_open = true,
            "EXEC" => is_open = false,
            _ => commands.push(command),
        }
        if !is_open {
            let end = file.len() - rest.len();
            units.push(Unit { commands: std::mem::take(&mut commands), end });
        }
    }
    units
}
