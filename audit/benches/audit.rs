//! Throughput and peak memory of the audit on one core.
//!
//! Run `cargo bench -p holdover-audit --bench audit`, with `-- 1000000` for another number of lines
//! than ten million. Five hosts log eight JSON lines per operation. 100,000 operations are open at
//! any time, on 1,000 resources whose leases are renewed and taken over. The time is this process's
//! CPU time for parsing and checking, without generating the log.
//!
//! The `wrapped` row logs the same events as winston would, with camelCase names and bare
//! hexadecimal hashes, inside Docker's json-file envelope. It is read from zstd files.

use std::cell::RefCell;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::process::Command;
use std::rc::Rc;

use holdover_audit::read::Logs;
use holdover_audit::{Audit, Next, Report, Source, Step};
use holdover_model::design::Design;
use holdover_model::event::line::Fields;

/// The allocator that the `holdover` command uses.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const OPEN: u64 = 100_000;
const RESOURCES: u64 = 1_000;
/// The number of operations on a resource between takeovers, and between renewals.
const TAKEOVER_EVERY: u64 = 100;
const RENEWAL_EVERY: u64 = 25;
const HOSTS: [&str; 5] = ["agent", "authority", "destination", "ledger", "worker"];

/// A host's unread output.
type Written = Rc<RefCell<String>>;

struct Log {
    written: Written,
    text: String,
    read: usize,
    line: u64,
}

impl Source for Log {
    fn next(&mut self) -> Next<'_> {
        if self.read == self.text.len() {
            self.text.clear();
            self.read = 0;
            // Reuse the buffer, as a file reader does.
            std::mem::swap(&mut self.text, &mut self.written.borrow_mut());
            if self.text.is_empty() {
                return Next::Later;
            }
        }
        let rest = &self.text[self.read..];
        let end = memchr::memchr(b'\n', rest.as_bytes()).expect("each line ends with a newline");
        self.read += end + 1;
        self.line += 1;
        Next::Line(self.line, Fields::quick(&rest[..end]).expect("the line is a flat object"))
    }
}

/// Generates the logs of a correct system.
struct Writer {
    written: [Written; HOSTS.len()],
    lines: u64,
    has_order: bool,
}

impl Writer {
    fn line(&mut self, host: usize, event: &str, fields: std::fmt::Arguments<'_>) {
        let (name, number) = (HOSTS[host], self.lines);
        self.lines += 1;
        let text = &mut *self.written[host].borrow_mut();
        write!(text, r#"{{"holdover":1,"host":"{name}-1","number":{number},"#)
            .expect("writing to a string succeeds");
        if self.has_order {
            write!(text, r#""order":{number},"#).expect("writing to a string succeeds");
        }
        let at_ns = 1_790_000_000_000_000_000 + number * 1_000;
        writeln!(text, r#""at_ns":{at_ns},"event":"{event}",{fields}}}"#)
            .expect("writing to a string succeeds");
    }

    fn begin(&mut self, operation: u64) {
        let (intent, resource) = (intent(operation), operation % RESOURCES);
        let about = format!(r#""intent_hash":"{intent}","resource":"routes/{resource}""#);
        self.line(0, "intent-requested", format_args!("{about}"));
        self.line(
            3,
            "operation-claimed",
            format_args!(r#""operation_id":"op-{operation}",{about}"#),
        );
        let status =
            format_args!(r#""operation_id":"op-{operation}","from":"prepared","to":"dispatched""#);
        self.line(3, "status-changed", status);
    }

    fn end(&mut self, operation: u64) {
        let (intent, resource, write) =
            (intent(operation), operation % RESOURCES, operation / RESOURCES);
        let epoch = write / TAKEOVER_EVERY + 1;
        let worker = epoch % 2;
        let held =
            format!(r#""resource":"routes/{resource}","worker":"w-{worker}","epoch":{epoch}"#);
        let (now_ns, term_ns) = (write * 1_000_000, 1_000_000_000);
        let expires_at_ns = now_ns + term_ns;
        if write.is_multiple_of(TAKEOVER_EVERY) {
            if epoch > 1 {
                let earlier = epoch - 1;
                let ended = format_args!(
                    r#""resource":"routes/{resource}","worker":"w-{}","epoch":{earlier},"cause":"taken-over""#,
                    earlier % 2
                );
                self.line(1, "lease-ended", ended);
            }
            let lease =
                format_args!(r#"{held},"granted_at_ns":{now_ns},"expires_at_ns":{expires_at_ns}"#);
            self.line(1, "lease-granted", lease);
            self.line(2, "fence-advanced", format_args!("{held}"));
            self.line(1, "takeover-complete", format_args!("{held}"));
        } else if write.is_multiple_of(RENEWAL_EVERY) {
            let lease = format_args!(r#"{held},"expires_at_ns":{expires_at_ns}"#);
            self.line(1, "lease-renewed", lease);
        }
        let about = format!(r#""operation_id":"op-{operation}","intent_hash":"{intent}""#);
        self.line(4, "dispatched", format_args!(r#"{about},"attempt_id":1,{held}"#));
        let after = write + 1;
        let effect = format_args!(
            r#"{about},"attempt_id":1,{held},"expected":{write},"version_before":{write},"version_after":{after}"#
        );
        self.line(2, "effect-committed", effect);
        let status =
            format_args!(r#""operation_id":"op-{operation}","from":"dispatched","to":"committed""#);
        self.line(3, "status-changed", status);
        let completed = format_args!(
            r#"{about},"resource":"routes/{resource}","worker":"w-{worker}","receipt_operation_id":"op-{operation}","receipt_intent_hash":"{intent}","receipt_version_after":{after}"#
        );
        self.line(4, "operation-completed", completed);
        let answered = format_args!(r#""intent_hash":"{intent}","outcome":"committed""#);
        self.line(0, "intent-answered", answered);
    }
}

fn intent(operation: u64) -> String {
    let part = |salt: u64| (operation + salt).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    format!("sha256:{:016x}{:016x}{:016x}{operation:016x}", part(1), part(2), part(3))
}

/// The CPU time of this process. The file stays open, because it is read often.
struct Worked(File);

impl Worked {
    fn new() -> Self {
        Self(File::open("/proc/self/schedstat").expect("/proc is available"))
    }

    /// Returns the CPU time in nanoseconds.
    fn ns(&self) -> u64 {
        let mut text = [0; 64];
        let length = self.0.read_at(&mut text, 0).expect("schedstat is readable");
        let digits = text[..length].iter().take_while(|byte| byte.is_ascii_digit());
        digits.fold(0, |number, digit| number * 10 + u64::from(digit - b'0'))
    }
}

/// Returns the peak resident memory.
fn memory_mib_max() -> u64 {
    let text = fs::read_to_string("/proc/self/status").expect("/proc is available");
    let line =
        text.lines().find_map(|line| line.strip_prefix("VmHWM:")).expect("the status has VmHWM");
    line.trim().trim_end_matches(" kB").parse::<u64>().expect("VmHWM is a number") / 1024
}

/// Generates and audits `lines` lines, and returns the audit's CPU time.
fn judge(lines: u64, has_order: bool) -> (Report, u64) {
    let written: [Written; HOSTS.len()] = Default::default();
    let logs = written.iter().map(|written| Log {
        written: Rc::clone(written),
        text: String::new(),
        read: 0,
        line: 0,
    });
    let design = Design::default();
    let mut audit = Audit::new(&design, logs.collect()).waiting_as_in(&design);
    let mut writer = Writer { written, lines: 0, has_order };
    let worked = Worked::new();
    let (mut operation, mut taken_ns) = (0, 0);
    while writer.lines < lines {
        // Generate about one file read's worth of lines.
        for _ in 0..100 {
            writer.begin(operation);
            if let Some(earlier) = operation.checked_sub(OPEN) {
                writer.end(earlier);
            }
            operation += 1;
        }
        let began_ns = worked.ns();
        loop {
            match audit.step() {
                Step::Going => {}
                Step::Waiting => break,
                step => panic!("nothing is wrong, and yet: {step:?}"),
            }
        }
        taken_ns += worked.ns() - began_ns;
    }
    let began_ns = worked.ns();
    let report = audit.finish();
    (report, taken_ns + worked.ns() - began_ns)
}

/// Wraps a receipt in a winston record and a Docker envelope.
fn wrap(line: &str) -> String {
    let fields = line
        .replace(r#""holdover":1,"#, "")
        .replace("sha256:", "")
        .replace("_id", "Id")
        .replace("_hash", "Hash");
    let log = format!("{{\"level\":\"info\",\"message\":\"receipt\",\"metadata\":{fields}}}\n");
    serde_json::json!({ "log": log, "stream": "stdout", "time": "2026-09-21T14:13:00.123456789Z" })
        .to_string()
}

/// Like [`judge`], for wrapped lines in files. They are compressed to spare the disk.
fn judge_wrapped(lines: u64) -> (Report, u64) {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let mut files = HOSTS.map(|host| {
        let file = File::create(directory.path().join(host)).expect("a new file");
        zstd::Encoder::new(file, 1).expect("a valid level").auto_finish()
    });
    let mut writer = Writer { written: Default::default(), lines: 0, has_order: false };
    for operation in 0_u64.. {
        writer.begin(operation);
        if let Some(earlier) = operation.checked_sub(OPEN) {
            writer.end(earlier);
        }
        for (written, file) in writer.written.iter().zip(&mut files) {
            for line in written.take().lines() {
                writeln!(file, "{}", wrap(line)).expect("the disk has room");
            }
        }
        if writer.lines >= lines {
            break;
        }
    }
    drop(files);
    let (design, worked) = (Design::default(), Worked::new());
    let began_ns = worked.ns();
    let logs = Logs::open(&[directory.path().into()], false).expect("the files exist").logs;
    let mut audit = Audit::new(&design, logs).waiting_as_in(&design);
    while !matches!(audit.step(), Step::Done) {}
    let report = audit.finish();
    assert_eq!(report.counts.lines, writer.lines);
    (report, worked.ns() - began_ns)
}

#[expect(clippy::cast_precision_loss, reason = "these are shown to people")]
fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let asked = arguments.iter().find_map(|argument| argument.parse().ok());
    let lines: u64 = asked.unwrap_or(10_000_000);
    let orders = [("in-one-order", true), ("each-host-in-its-own", false), ("wrapped", false)];
    let Some((name, has_order)) =
        orders.iter().find(|(name, _)| arguments.iter().any(|one| one == name))
    else {
        // Each row runs in a fresh process, so that its memory is measured alone.
        let itself = std::env::current_exe().expect("the executable has a path");
        for (name, _) in orders {
            let status = Command::new(&itself).args([&lines.to_string(), name]).status();
            assert!(status.expect("the child process starts").success());
        }
        return;
    };
    let (report, taken_ns) =
        if *name == "wrapped" { judge_wrapped(lines) } else { judge(lines, *has_order) };
    assert!(report.is_clean() && report.unjudged.is_empty(), "{report:?}");
    assert_eq!(report.unfinished_count, OPEN);
    let seconds = taken_ns as f64 / 1e9;
    let rate = report.counts.lines as f64 / seconds;
    println!(
        "{name:<21} {} lines in {seconds:.1} s: {rate:.0}/s; at most {} MiB",
        report.counts.lines,
        memory_mib_max()
    );
}
