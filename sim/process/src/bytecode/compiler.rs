//! A Python interpreter outside any sandbox that compiles source text.
//!
//! It loads only its standard library. A request is one byte for the optimization level, then the
//! source. The reply is a `.pyc` file, or empty if compiling gives an error or a warning, which the
//! program should then meet itself. Source and reply each follow their length in four bytes.

use std::io::{self, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::time::Duration;
use std::{env, thread};

use nix::errno::Errno;
use nix::sys::personality::{self, Persona};

pub(super) const SCRIPT: &str = include_str!("compiler.py");

/// In place of an optimization level, asks for the interpreter's version.
pub(super) const VERSION: u8 = 255;

const BEAT_EVERY: Duration = Duration::from_millis(25);

/// An interpreter without requests ends after this long.
const IDLE_MAX: Duration = Duration::from_secs(2);

struct Request {
    interpreter: PathBuf,
    message: Vec<u8>,
    reply: Sender<io::Result<Vec<u8>>>,
}

/// A tracer cannot own the interpreter, because it waits for all of its children.
static REQUESTS: LazyLock<Sender<Request>> = LazyLock::new(|| {
    let (sender, requests) = mpsc::channel();
    // Without the thread, each request fails.
    let _ = thread::Builder::new().name("holdover-bytecode".into()).spawn(move || serve(&requests));
    sender
});

pub(super) fn ask(
    interpreter: &Path,
    kind: u8,
    source: &[u8],
    beat: &dyn Fn(),
) -> io::Result<Vec<u8>> {
    let length = u32::try_from(source.len()).map_err(io::Error::other)?;
    let (reply, replies) = mpsc::channel();
    let message = [&[kind][..], &length.to_le_bytes(), source].concat();
    let _ = REQUESTS.send(Request { interpreter: interpreter.into(), message, reply });
    loop {
        match replies.recv_timeout(BEAT_EVERY) {
            Err(RecvTimeoutError::Timeout) => beat(),
            reply => return reply.map_err(io::Error::other)?,
        }
    }
}

fn serve(requests: &Receiver<Request>) -> nix::Result<()> {
    // SAFETY: leaves the descriptor table of the thread that started this one, and owns none yet.
    Errno::result(unsafe {
        libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_UNSHARE)
    })?;
    // Before Python 3.11, the order of a constant set depends on the address of `None`.
    personality::set(Persona::ADDR_NO_RANDOMIZE)?;
    while let Ok(first) = requests.recv() {
        let mut running = Vec::<Compiler>::new();
        let more = std::iter::from_fn(|| requests.recv_timeout(IDLE_MAX).ok());
        for Request { interpreter, message, reply } in std::iter::once(first).chain(more) {
            let known = running.iter().position(|known| known.interpreter == interpreter);
            let compiler =
                known.map_or_else(|| Compiler::start(interpreter), |at| Ok(running.remove(at)));
            let _ = reply.send(compiler.and_then(|mut compiler| {
                compiler.exchange(&message).inspect(|_| running.push(compiler))
            }));
        }
    }
    Ok(())
}

/// The process ends with its input, and so also if holdover is killed.
struct Compiler {
    interpreter: PathBuf,
    process: Child,
}

impl Compiler {
    fn start(interpreter: PathBuf) -> io::Result<Self> {
        let mut command = Command::new(&interpreter);
        // `-I` would ignore the hash seed. No module can be planted in the working directory.
        command.args(["-S", "-s", "-B", "-Werror", "-c", SCRIPT]).current_dir("/proc");
        command.env_clear().env("PYTHONHASHSEED", "0");
        command.envs(env::var_os("LD_LIBRARY_PATH").map(|path| ("LD_LIBRARY_PATH", path)));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        // Runs finish after Ctrl-C, and must still get their bytecode.
        Ok(Self { process: command.process_group(0).spawn()?, interpreter })
    }

    fn exchange(&mut self, message: &[u8]) -> io::Result<Vec<u8>> {
        let Child { stdin: Some(input), stdout: Some(output), .. } = &mut self.process else {
            unreachable!("both are piped");
        };
        input.write_all(message)?;
        let mut length = [0; 4];
        output.read_exact(&mut length)?;
        let mut reply = vec![0; u32::from_le_bytes(length) as usize];
        output.read_exact(&mut reply).map(|()| reply)
    }
}

impl Drop for Compiler {
    fn drop(&mut self) {
        self.process.stdout = None;
        // This closes the input first.
        let _ = self.process.wait();
    }
}
