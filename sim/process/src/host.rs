//! A program as a host of the engine: its starts, readiness, output and exits.

mod cause;
mod meter;
mod probe;
mod visit;

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Write as _;
use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Command, ExitStatus};
use std::rc::Rc;
use std::sync::Arc;

use holdover_engine::evidence::{Secrets, conceal};
use holdover_engine::world::guest::{
    FrozenPart, Guest, IntoGuest, Kernel, OutputLine, Preset, SeveralTasks, SourceLine,
    StopsAtOnce, Upgradable, Visitable,
};
use holdover_engine::world::{CLIENT_SUCCEEDS, TlsTerminator, World, nanoseconds};
use holdover_logs::prose;

use crate::affinity::Pin;
use crate::cache::{BootCache, Station};
use crate::connections::{Configuration, UnreadyPort};
use crate::container::Container;
use crate::events::EventReader;
use crate::failure::{Failure, SEE_DOCTOR};
use crate::fingerprint::Hash;
use crate::isolated::Closure;
use crate::launch::{self, Visitor};
use crate::machine::disk::Ledger;
use crate::prepared;
use crate::program::{Limits, Program, Readiness};
use crate::remark::Remark;
use crate::sandbox::Reads;
use crate::supervisor::{Images, Supervisor, exit_code};
use crate::tracer::Tracer;
use meter::Meter;
use probe::Probe;

/// How much of a host's output a finding quotes.
const TAIL_LINES: usize = 12;
const TAIL_LINE_CHARS: usize = 300;

/// How much of it is searched for a cause, which a long stack may follow.
const KEPT_LINES: usize = 200;

/// A server that fails this often in a row before any fault is broken, not unlucky.
const FAILED_EXITS_MAX: u32 = 3;

/// A server that exits sooner than this after its start has hardly waited for work.
const AT_ONCE_NS: u64 = 1_000_000_000;
const LOOP_EXITS_MIN: u32 = 3;

/// The ways in which runtimes report `ENOENT`, in lower case.
const MISSING_FILE: [&str; 3] = ["no such file", "nosuchfile", "enoent"];

#[allow(clippy::struct_excessive_bools, reason = "they are independent facts")]
struct ProgramHost {
    name: String,
    program: Program,
    /// Runs in place of the program's executable.
    closure: Option<Closure>,
    /// The reason why the program could not be expanded, or its volumes filled.
    data_error: Option<String>,
    tracer: Option<Tracer<Station>>,
    /// The cache that takes the tracer after the run, and the identity of its boot.
    cache: Option<(BootCache, Hash)>,
    pin: Option<Rc<Pin>>,
    ledger: Ledger,
    meter: Meter,
    /// The monotonic time by which the program must be ready, until it is.
    ready_by_ns: Option<u64>,
    /// Exists from a start until the program has first been ready.
    probe: Option<Probe>,
    was_ready: bool,
    was_told_to_stop: bool,
    failed_exits: u32,
    started_ns: u64,
    /// The number of exits, as long as each came at once and with status 0.
    prompt_exits: Option<u32>,
    has_failed: bool,
    tail: VecDeque<String>,
    events: Option<EventReader>,
    visitor: Option<Visitor>,
    /// Whether the visitor's command has started.
    is_visited: bool,
}

/// What happened while the supervisor ran.
struct Report {
    wake_at_ns: Option<u64>,
    is_idle: bool,
    lines: Vec<(usize, Vec<u8>)>,
    opened_ports: Vec<u16>,
    passed_probe: bool,
    exit: Option<ExitStatus>,
    failure: Option<Failure>,
}

impl Guest for ProgramHost {
    fn dependencies(&self) -> Vec<String> {
        self.program.after.clone()
    }

    fn is_program(&self) -> bool {
        self.closure.is_none()
    }

    fn has_failed(&self) -> bool {
        self.has_failed
    }

    fn visitable(&mut self) -> Option<&mut dyn Visitable> {
        if self.is_program() { Some(self) } else { None }
    }

    fn tls(&self) -> Option<Arc<dyn TlsTerminator>> {
        self.program.tls.clone()
    }

    fn preset(&self) -> Option<Preset> {
        self.program.preset.clone()
    }

    fn set_name(&mut self, name: &str) {
        self.name = name.into();
    }

    fn set_start_time(&mut self, unix_ns: u64) {
        match prepared::fill_volumes(&self.program, &self.name, unix_ns) {
            Ok(program) => self.program = program,
            Err(reason) => self.data_error = Some(reason),
        }
    }

    fn has_printed(&self) -> Option<bool> {
        let may_print_events = self.program.mapping.is_some() && self.program.stdio_port.is_none();
        may_print_events.then_some(!self.tail.is_empty())
    }

    fn start(&mut self, kernel: &Kernel) {
        if self.program.readiness == Readiness::Started
            && !kernel.is_client()
            && let Some(Container { health_check: Some(words), .. }) = &self.program.container
        {
            self.program.readiness = Readiness::Command(words.clone());
        }
        self.started_ns = kernel.clocks().monotonic_ns;
        self.ready_by_ns = Some(
            kernel.clocks().monotonic_ns.saturating_add(nanoseconds(self.program.limits.startup)),
        );
        self.probe = Probe::new(&self.program.readiness, kernel.clocks().monotonic_ns)
            .filter(|_| !self.was_ready);
        if self.program.next_arguments.is_some() {
            kernel.show(&Upgradable);
        }
        kernel.show(&Configuration {
            environment: self.program.environment.clone(),
            has_forwards: !self.program.forwards.is_empty(),
            has_tls: self.program.tls.is_some(),
            has_check: matches!(self.program.readiness, Readiness::Command(_)),
        });
        let reader = |mapping| EventReader::new(kernel, mapping, &self.program.own_events);
        self.events = self.program.mapping.as_ref().map(reader);
        let start = |supervisor: &mut Supervisor, images| Ok(supervisor.start(kernel, images)?);
        if let Err(reason) = self.power_on(kernel, start) {
            self.fail(kernel, Failure::cannot_start(reason));
        }
    }

    fn run(&mut self, kernel: &Kernel) {
        if self.is_visited {
            return self.run_command(kernel);
        }
        let Some(report) = self.supervise(kernel) else { return };
        let is_ready = match &self.program.readiness {
            // Like an in-process host, a closure runs until it is idle before its dependents start.
            Readiness::Started if self.closure.is_some() => report.is_idle || report.exit.is_some(),
            Readiness::Started => true,
            Readiness::Port(port) => report.opened_ports.contains(port),
            Readiness::Line(text) => {
                report.lines.iter().any(|(_, line)| String::from_utf8_lossy(line).contains(text))
            }
            Readiness::Http(..) | Readiness::Command(_) => self.was_ready || report.passed_probe,
        };
        if is_ready && self.ready_by_ns.take().is_some() {
            (self.was_ready, self.probe) = (true, None);
            kernel.set_ready();
        }
        self.print(kernel, &report.lines);
        // A fault or a visit can delay a start for any length of time.
        let ready_by_ns =
            self.ready_by_ns.filter(|_| !kernel.has_injected_faults() && !kernel.has_halted());
        if let Some(failure) = report.failure {
            self.fail(kernel, failure);
        } else if let Some(status) = report.exit {
            self.exit(kernel, status);
        } else if ready_by_ns.is_some_and(|deadline_ns| deadline_ns <= kernel.clocks().monotonic_ns)
        {
            if let Readiness::Port(port) | Readiness::Http(port, _) = self.program.readiness {
                kernel.show(&UnreadyPort(port));
            }
            let reason = format!(
                "it did not {} within {:?} (the limit `startup`){}",
                self.program.readiness,
                self.program.limits.startup,
                self.probe.as_ref().map_or("", |probe| &probe.last_result)
            );
            self.fail(kernel, Failure::cannot_start(reason).caused_by(self.cause(false)));
        } else {
            let now_ns = kernel.clocks().monotonic_ns;
            let probe_at_ns = self.probe.as_ref().and_then(|probe| probe.wake_at_ns(now_ns));
            kernel
                .wake_at([report.wake_at_ns, ready_by_ns, probe_at_ns].into_iter().flatten().min());
        }
    }

    fn stop(&mut self, loses_power: bool) {
        let Some(tracer) = &mut self.tracer else { return };
        tracer.run(|station| {
            self.meter.stop(station.supervisor.as_ref());
            if let Some(mut supervisor) = station.supervisor.take_if(|_| loses_power) {
                self.ledger = supervisor.take_ledger();
                station.spare = self.cache.as_ref().and_then(|_| supervisor.retire());
            } else if let Some(supervisor) = &mut station.supervisor {
                supervisor.stop();
            }
        });
    }

    fn add_credentials(&self, secrets: &mut Secrets) {
        let Program { environment, arguments, next_arguments, setup, .. } = &self.program;
        for (name, value) in environment {
            secrets.add_setting(&name.to_string_lossy(), &value.to_string_lossy());
        }
        for word in arguments.iter().chain(next_arguments.iter().chain(setup).flatten()) {
            secrets.add_argument(&word.to_string_lossy());
        }
    }

    fn fingerprints(&self) -> Vec<(String, [u8; 32])> {
        if !self.is_program() {
            return Vec::new();
        }
        let mut all = self.program.fingerprints();
        for file in self.program.next_version().iter().flat_map(Program::fingerprints) {
            if !all.contains(&file) {
                all.push(file);
            }
        }
        all
    }

    fn source_lines(&mut self) -> Vec<SourceLine> {
        let Some(tracer) = &mut self.tracer else { return Vec::new() };
        tracer.run(|station| station.supervisor.as_mut().map_or_default(Supervisor::source_lines))
    }

    fn stopped_line(&mut self, part: Option<FrozenPart>) -> Option<SourceLine> {
        self.tracer.as_mut()?.run(|station| station.supervisor.as_mut()?.stopped_line(part))
    }

    fn last_output(&self) -> String {
        let heading = if self.tail.is_empty() { "" } else { "; its last output was:" };
        let quoted = self.tail.iter().skip(self.tail.len().saturating_sub(TAIL_LINES));
        quoted.fold(heading.into(), |mut text, line| {
            let _ = write!(text, "\n    {line}");
            text
        })
    }
}

impl ProgramHost {
    fn new(program: Program, closure: Option<Closure>) -> Self {
        Self {
            name: String::new(),
            program,
            closure,
            data_error: None,
            tracer: None,
            cache: None,
            pin: None,
            ledger: Ledger::default(),
            meter: Meter::default(),
            ready_by_ns: None,
            probe: None,
            was_ready: false,
            was_told_to_stop: false,
            failed_exits: 0,
            started_ns: 0,
            prompt_exits: Some(0),
            has_failed: false,
            tail: VecDeque::new(),
            events: None,
            visitor: None,
            is_visited: false,
        }
    }

    /// Boots the host unless it has power, and calls `start`.
    fn power_on<T>(
        &mut self,
        kernel: &Kernel,
        start: impl FnOnce(&mut Supervisor, Option<Images>) -> io::Result<T>,
    ) -> Result<T, String> {
        self.data_error.as_ref().map_or(Ok(()), |reason| Err(kernel.mask(reason)))?;
        let advise = |error: io::Error| format!("{error}{SEE_DOCTOR}");
        let mut boot =
            launch::plan(&self.program, self.closure.as_ref(), self.visitor.as_ref(), kernel)?;
        self.pin = Pin::acquire();
        let cache = BootCache::of(kernel);
        if let Some(BootCache { sources, .. }) = cache.as_ref().filter(|_| self.is_program()) {
            boot.reads.get_or_insert_with(|| Reads::of_sweep(sources, &boot.layout));
            for inputs in self.program.data_inputs.drain(..) {
                inputs.paths().iter().for_each(|path| sources.add(path));
            }
            kernel.show(&Remark::Reads(sources.clone()));
        }
        let idle = || Some(cache.as_ref()?.take_tracer(&boot.identity)?.inherit_affinity());
        let tracer =
            self.tracer.take().or_else(idle).map_or_else(Tracer::spawn, Ok).map_err(advise)?;
        let images = cache.as_ref().and_then(BootCache::images);
        self.cache = cache.map(|cache| (cache, boot.identity));
        let started = self.tracer.insert(tracer).run(|Station { supervisor, spare }| {
            self.meter.start(&self.program, supervisor.as_ref());
            let supervisor = match supervisor {
                Some(supervisor) => supervisor,
                None => supervisor.insert(Supervisor::boot(
                    kernel,
                    &boot,
                    spare.take(),
                    std::mem::take(&mut self.ledger),
                    self.program.limits,
                )?),
            };
            start(supervisor, images)
        });
        started.map_err(advise)
    }

    fn supervise(&mut self, kernel: &Kernel) -> Option<Report> {
        self.tracer.as_mut().filter(|_| !self.has_failed)?.run(|station| {
            let supervisor = station.supervisor.as_mut()?;
            if kernel.take_sigterm() {
                supervisor.signal_main(kernel, self.program.stop_signal);
                self.was_told_to_stop = true;
            }
            if kernel.has_halted() {
                supervisor.lift_limits();
                self.probe = None;
            }
            self.meter.begin_turn(
                kernel.clocks().monotonic_ns,
                self.ready_by_ns.is_none(),
                supervisor,
            );
            let wake_at_ns = supervisor.run(kernel);
            self.meter.wake_at_ns = wake_at_ns;
            let passed_probe = self
                .probe
                .as_mut()
                .is_some_and(|probe| probe.advance(kernel, supervisor, &self.program.readiness));
            let (processes, threads) = supervisor.task_counts();
            if self.closure.is_some() {
                // One thread runs the closure, and the one that created it only sleeps.
                kernel.note_spawned_threads(threads.saturating_sub(2));
            }
            if !kernel.has_planned_faults() {
                kernel.show(&StopsAtOnce(supervisor.stops_at_once(self.program.stop_signal)));
            }
            let machine = &mut supervisor.machine;
            if self.probe.is_some() {
                // The check's tasks are not the program's.
            } else if processes > 1 {
                kernel.show(&SeveralTasks::Processes);
            } else if threads > 1 {
                kernel.show(&SeveralTasks::Threads);
            }
            if let Some(is_used) = machine.output.unfinished.has_used_assertion_stream
                && !kernel.is_client()
            {
                kernel.show(&Remark::AssertionStream { is_used });
            }
            let has_succeeded =
                || kernel.is_client() && supervisor.exit.is_some_and(|status| status.success());
            if let Some(export) = &self.program.export
                && (has_succeeded() || self.was_told_to_stop && supervisor.exit.is_some())
                && let Err(failure) = export.save(&machine.disk.view, &|path| machine.owner(path))
            {
                machine.failure = Some(failure);
            }
            let report = Report {
                wake_at_ns,
                is_idle: wake_at_ns != Some(machine.clock.now_ns()),
                lines: std::mem::take(&mut machine.output.lines),
                opened_ports: std::mem::take(&mut machine.opened_ports),
                passed_probe,
                exit: supervisor.exit,
                failure: machine.failure.take(),
            };
            if let Some(mut failed) = station.supervisor.take_if(|_| report.failure.is_some()) {
                // A visit can still boot the host from its disk.
                self.ledger = std::mem::take(&mut failed.machine.disk.ledger);
            }
            Some(report)
        })
    }

    fn print(&mut self, kernel: &Kernel, lines: &[(usize, Vec<u8>)]) {
        for (stream, line) in lines {
            let mut line = OutputLine::new(String::from_utf8_lossy(line).into(), *stream == 1);
            line.text = kernel.mask(&line.exact).into_owned();
            if line.text.contains('\x1b') {
                // A colour code may have split a secret.
                line.text = kernel.mask(&prose::plain(&line.text)).into_owned();
            }
            line.text = conceal(&line.text).into_owned();
            if self.tail.len() == KEPT_LINES {
                self.tail.pop_front();
            }
            self.tail.push_back(line.text.chars().take(TAIL_LINE_CHARS).collect());
            kernel.show(&line);
        }
        if let Some(events) = &mut self.events {
            events.read(kernel, lines).deliver(kernel, || self.last_output());
        }
    }

    fn exit(&mut self, kernel: &Kernel, status: ExitStatus) {
        if let Some(events) = self.events.as_mut().filter(|_| status.success()) {
            events.finish(kernel).deliver(kernel, || self.last_output());
        }
        if self.closure.is_some()
            && matches!(status.signal(), Some(libc::SIGSEGV | libc::SIGBUS | libc::SIGILL))
        {
            let explanation = format!(
                "the process crashed ({status}); the usual causes are a stack overflow, and a captured \
                 reference into a static, which starts anew on an isolated host"
            );
            return self.fail(kernel, Failure::new("host-succeeds", explanation));
        }
        let ran_ns = kernel.clocks().monotonic_ns.saturating_sub(self.started_ns);
        let is_prompt = status.success() && ran_ns < AT_ONCE_NS && !self.was_told_to_stop;
        self.prompt_exits = self.prompt_exits.filter(|_| is_prompt).map(|count| count + 1);
        if self.prompt_exits == Some(LOOP_EXITS_MIN) {
            kernel.show(&Remark::ExitLoop);
        }
        let code = exit_code(status);
        self.failed_exits = if status.success() { 0 } else { self.failed_exits + 1 };
        if !kernel.has_injected_faults() && !kernel.is_client() {
            if self.ready_by_ns.is_some() {
                let reason = format!("it ended ({status}) and did not {}", self.program.readiness);
                return self.fail_after_exit(kernel, Failure::cannot_start(reason));
            }
            if self.failed_exits == FAILED_EXITS_MAX || !status.success() && !kernel.restarts(code)
            {
                let explanation =
                    format!("the program fails ({status}) although no fault was injected");
                return self.fail_after_exit(kernel, Failure::new("host-succeeds", explanation));
            }
        }
        // Only the programs that prepare data record their inputs.
        if self.program.inputs.is_some() && kernel.is_client() && !status.success() {
            let explanation = format!("it ended with exit status {code}");
            return self.fail_after_exit(kernel, Failure::new(CLIENT_SUCCEEDS, explanation));
        }
        kernel.exit(code, &self.failure_details(kernel));
    }

    fn cause(&self, has_ended: bool) -> Option<String> {
        let lines: Vec<_> = self.tail.iter().map(String::as_str).collect();
        cause::describe(&lines, has_ended)
    }

    fn fail_after_exit(&mut self, kernel: &Kernel, failure: Failure) {
        self.fail(kernel, failure.caused_by(self.cause(true)));
    }

    /// The last output, and the likely cause if that reports a missing file.
    fn failure_details(&self, kernel: &Kernel) -> String {
        let (output, clients) = (self.last_output(), self.program.preparing_clients.join(", "));
        let misses_file = MISSING_FILE.iter().any(|phrase| output.to_lowercase().contains(phrase));
        if clients.is_empty() || !misses_file || kernel.has_injected_faults() {
            return output;
        }
        format!(
            "{output}\nIf {clients} wrote that file: each client has its own disk, and `prepare` keeps \
             only the data of hosts. Store the value in a database, or give both a fixed one in `env`"
        )
    }

    fn fail(&mut self, kernel: &Kernel, failure: Failure) {
        let (rule, mut explanation) = (failure.rule, failure.explain(self.program.interface));
        // A preparation may have failed on another host, which its error names.
        if rule == Failure::STARTS
            && (self.data_error.is_none() || self.program.preparation.is_none())
        {
            explanation =
                format!("cannot start `{}`: {explanation}", self.program.arguments[0].display());
        }
        self.has_failed = true;
        kernel.fail(rule, explanation + &self.failure_details(kernel));
    }
}

impl Drop for ProgramHost {
    fn drop(&mut self) {
        if self.cache.is_some() {
            self.stop(true);
        }
        let Some(tracer) = &mut self.tracer else { return };
        tracer.run(|station| self.meter.finish(&self.name, station.supervisor.as_ref()));
        if let Some(((cache, identity), tracer)) = self.cache.take().zip(self.tracer.take()) {
            cache.keep_tracer(identity, tracer);
        }
    }
}

/// Runs each host and client that is added to `world` from now on in a process of its own.
///
/// A system's `.isolated()` calls this with the default limits. Call it yourself to change them, to
/// leave earlier hosts in-process, or for a world outside a sweep.
pub fn isolate(world: &mut World, limits: Limits) {
    world.set_isolator(Box::new(move |name, main| {
        Some(closure_host(name, limits, Closure { main, watches_captures: false }))
    }));
}

/// Like [`isolate`] for the named hosts. With `watches_captures`, they tell the world whether they share memory.
#[doc(hidden)]
pub fn isolate_some(world: &mut World, hosts: BTreeSet<String>, watches_captures: bool) {
    world.set_isolator(Box::new(move |name, main| {
        let closure = Closure { main, watches_captures };
        hosts.contains(name).then(|| closure_host(name, Limits::default(), closure))
    }));
}

fn closure_host(name: &str, limits: Limits, closure: Closure) -> Box<dyn Guest> {
    Box::new(ProgramHost::new(Program::new(name).limits(limits).without_events(), Some(closure)))
}

impl IntoGuest<Program> for Program {
    fn into_guest(self) -> Box<dyn Guest> {
        Box::new(ProgramHost::new(self, None))
    }
}

impl IntoGuest<Program> for &mut Command {
    fn into_guest(self) -> Box<dyn Guest> {
        Program::from(&*self).into_guest()
    }
}

impl IntoGuest<Program> for Command {
    fn into_guest(self) -> Box<dyn Guest> {
        Program::from(&self).into_guest()
    }
}

impl<const N: usize> IntoGuest<Program> for [&str; N] {
    fn into_guest(self) -> Box<dyn Guest> {
        const { assert!(N > 0, "a command needs an executable") };
        Program::new(self[0]).args(&self[1..]).into_guest()
    }
}
