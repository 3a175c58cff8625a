//! Source lines that Node and Ruby announce themselves, because their stacks cannot be read from outside.
//!
//! An instrumented host preloads a script into each interpreter. Before a write to a socket, the script announces
//! the application's line with a `pwrite` to that socket, which Linux would refuse. The line applies to the socket's
//! writes until the next announcement. A script changes the run, so only a separate run has it.
//!
//! An announcement has a source path, a line, a function and the path of the file that runs, each ended by a NUL.
//! The same fields follow for its callers. Anything else means that the line is unknown.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use holdover_engine::world::guest::SourceLine;
use nix::unistd::Pid;

use super::frame::{Frame, Origin, Stack};
use super::{authorship, files, line_with_callers};
use crate::sandbox::View;

/// The offset that marks a `pwrite` as an announcement. The scripts have the same number.
pub(crate) const ANNOUNCEMENT_OFFSET: u64 = 0x686f_6c64_6f76;
pub(crate) const ANNOUNCEMENT_BYTES_MAX: usize = 16 << 10;

struct Script {
    interpreters: &'static [&'static str],
    variable: &'static str,
    option: &'static str,
    path: &'static str,
    text: &'static str,
}

const SCRIPTS: [Script; 2] = [
    Script {
        interpreters: &["node", "nodejs"],
        variable: "NODE_OPTIONS",
        option: "--require=",
        path: "/etc/holdover-lines.cjs",
        text: include_str!("node.cjs"),
    },
    Script {
        interpreters: &["ruby"],
        variable: "RUBYOPT",
        option: "-r",
        path: "/etc/holdover-lines.rb",
        text: include_str!("ruby.rb"),
    },
];

/// Adds the scripts to a host. They precede the user's own options, so that they see every library load.
pub(crate) fn install(
    environment: &mut BTreeMap<OsString, OsString>,
    files: &mut Vec<(&'static str, String)>,
) {
    for Script { variable, option, path, text, .. } in SCRIPTS {
        let options = environment.entry(variable.into()).or_default();
        *options = [OsStr::new(&format!("{option}{path}")), options].join(OsStr::new(" "));
        files.push((path, text.into()));
    }
}

/// Whether there is a script for the interpreter that a process runs.
pub(crate) fn has_script(process: Pid) -> bool {
    let executable = fs::read_link(format!("/proc/{process}/exe")).unwrap_or_default();
    let name = executable.file_name().and_then(OsStr::to_str).unwrap_or_default();
    SCRIPTS.iter().any(|script| authorship::is_one_of(name, script.interpreters))
}

/// The latest announcement on each socket, by the id of its stand-in.
#[derive(Default)]
pub(crate) struct Announcements(BTreeMap<u64, Vec<u8>>);

impl Announcements {
    pub(crate) fn add(&mut self, socket: u64, announcement: Vec<u8>) {
        self.0.insert(socket, announcement);
    }

    /// The line that causes the current write of a process to a socket.
    pub(crate) fn line(&self, view: &View, process: Pid, socket: u64) -> Option<SourceLine> {
        let fields: Vec<_> = str::from_utf8(self.0.get(&socket)?).ok()?.split('\0').collect();
        let (groups, [""]) = fields.as_chunks() else { return None };
        let frames: Vec<_> = groups.iter().map_while(|group| frame(view, *group)).collect();
        let directory = fs::read_link(format!("/proc/{process}/cwd")).ok()?;
        line_with_callers(view, &directory, &Stack(frames).user_frames())
    }
}

fn frame(view: &View, [path, line, function, running]: [&str; 4]) -> Option<Frame> {
    let built = files::open(view, Path::new(running)).and_then(|file| file.metadata().ok());
    Some(Frame {
        origin: Origin::User,
        path: path.into(),
        line: Some(line.parse().ok()?),
        function: function.replace(char::is_control, " "),
        built_s: built.map(|status| status.mtime()),
    })
}
