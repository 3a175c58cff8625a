//! The source lines at which programs stand, for the reports of failures.

mod line;
pub(super) mod locator;

use std::net::SocketAddr;

use super::kernel::Kernel;
use crate::fault::{Fault, GoneFault, Trigger};
use crate::kernel::packet::Packet;
use crate::world::World;
use crate::world::engine::Core;
use crate::world::syscall::{self, Address};
pub use line::{FaultLocation, FrozenPart, SourceLine};
use locator::PacketOrigin;

impl World {
    /// Starts to record the [locations](Self::fault_locations) of faults. Call it before the run.
    #[doc(hidden)]
    pub fn locate_faults(&mut self) {
        self.core.borrow_mut().guest_settings.locator.get_or_insert_default();
    }

    /// Like [`locate_faults`](Self::locate_faults), and lets the programs of these hosts tell their own lines.
    /// That may change the run.
    #[doc(hidden)]
    pub fn locate_faults_instrumenting(&mut self, hosts: &[String]) {
        let mut core = self.core.borrow_mut();
        core.guest_settings.locator.get_or_insert_default().instrumented.extend(hosts.to_vec());
    }

    /// The hosts whose lines were needed, and are known only [with their help](Self::locate_faults_instrumenting).
    #[doc(hidden)]
    pub fn uninstrumented_hosts(&self) -> Vec<String> {
        let core = self.core.borrow();
        core.guest_settings.locator.iter().flat_map(|it| it.uninstrumented.clone()).collect()
    }

    /// The line at which each fault stopped a program. A fault on a request or response has the line
    /// of the client. If such a fault stops another program, that program's line comes first.
    #[doc(hidden)]
    pub fn fault_locations(&self) -> Vec<FaultLocation> {
        let core = self.core.borrow();
        let locator = core.guest_settings.locator.as_ref();
        let mut locations = locator.map_or_default(|locator| locator.locations.clone());
        locations.sort_by_key(|FaultLocation { fired_index, host, .. }| {
            (*fired_index, stopped_host(&core.history.fired[*fired_index].fault) != Some(host))
        });
        locations
    }

    /// The line that wrote a request to a built-in host, given its sender and the time at which it left.
    #[doc(hidden)]
    pub fn request_line(&self, sender: SocketAddr, sent_ns: u64) -> Option<SourceLine> {
        let core = self.core.borrow();
        let mut writes = core.guest_settings.locator.as_ref()?.built_in_writes.iter();
        let (.., line) = writes.rfind(|(at_ns, own, _)| *own == sender && *at_ns <= sent_ns)?;
        Some(core.mask_line(line.clone()?))
    }

    /// The distinct lines at which a program waits now. Empty for other hosts.
    #[doc(hidden)]
    pub fn source_lines(&mut self, name: &str) -> Vec<SourceLine> {
        let host = self.core.borrow().host_of(name);
        let guest = self.machines[host].guest.as_mut();
        let lines = guest.map_or_default(|guest| guest.source_lines());
        lines.into_iter().map(|line| self.core.borrow().mask_line(line)).collect()
    }

    /// Examines the programs that faults have just stopped.
    #[inline]
    pub(in crate::world) fn locate_stopped_programs(&mut self) {
        if self.core.borrow().guest_settings.locator.is_some() {
            self.examine_programs();
        }
    }

    #[cold]
    fn examine_programs(&mut self) {
        let pending = {
            let Core { guest_settings, scheduler, .. } = &mut *self.core.borrow_mut();
            let Some(locator) = &mut guest_settings.locator else { return };
            for host in &scheduler.crashed {
                locator.forget(*host);
            }
            std::mem::take(&mut locator.pending)
        };
        for (fired_index, host, part) in pending {
            let Some(guest) = &mut self.machines[host].guest else { continue };
            // An isolated host has run on after such a sync, to report its last events.
            if !guest.is_program() && self.core.borrow().hosts[host].interrupted_sync.is_some() {
                continue;
            }
            let line = guest.stopped_line(part);
            self.core.borrow_mut().add_location(fired_index, (host, line));
        }
    }
}

impl Kernel {
    /// Whether the host's programs are to tell their own lines.
    #[doc(hidden)]
    pub fn is_instrumented(&self) -> bool {
        let name = self.host_name();
        let core = self.core.borrow();
        core.guest_settings.locator.as_ref().is_some_and(|it| it.instrumented.contains(&*name))
    }

    /// Adds the host to the [uninstrumented ones](World::uninstrumented_hosts).
    #[doc(hidden)]
    pub fn ask_for_instrumentation(&self) {
        let name = self.host_name();
        if let Some(locator) = &mut self.core.borrow_mut().guest_settings.locator {
            locator.uninstrumented.insert(name.to_string());
        }
    }

    /// Reports that a thread has written `length` bytes to `socket`, before they are flushed. `line`
    /// is called only if a fault may need the thread's line.
    #[doc(hidden)]
    pub fn note_write(
        &self,
        socket: i32,
        target: Option<&Address>,
        length: usize,
        line: impl FnOnce() -> Option<SourceLine>,
    ) {
        if length == 0 || self.core.borrow().guest_settings.locator.is_none() {
            return;
        }
        let own = self.call(|| syscall::local_address(socket)?.ok());
        let peer = target.cloned().or_else(|| self.call(|| syscall::peer_address(socket)?.ok()));
        if let Some((Address::Network(own), Address::Network(peer))) = own.zip(peer)
            && !peer.ip().is_loopback()
            && let (peer, length @ 1..) = self.last_plain_write(socket).unwrap_or((peer, length))
        {
            let (is_awaited, is_built_in, now_ns) = {
                let core = self.core.borrow();
                let mut built_in = core.hosts.iter().filter(|host| host.lifecycle.is_built_in);
                let is_built_in = built_in
                    .any(|host| host.sockets.addresses().contains(&peer.ip().to_canonical()));
                (core.plans.awaits_packet(self.host), is_built_in, core.now_ns)
            };
            let line = (is_awaited || is_built_in).then(line).flatten();
            if let Some(locator) = &mut self.core.borrow_mut().guest_settings.locator {
                if is_built_in {
                    let own = SocketAddr::new(own.ip().to_canonical(), own.port());
                    locator.built_in_writes.push((now_ns, own, line.clone()));
                }
                locator.note_write(self.host, (own, peer), length, line);
            }
        }
    }

    fn last_plain_write(&self, socket: i32) -> Option<(SocketAddr, usize)> {
        let core = &mut *self.core.borrow_mut();
        let id = core.socket_of(self.host, socket).ok()?;
        core.hosts[self.host].sockets.last_plain_write(id)
    }
}

impl Core {
    /// Finds the lines of a packet that is about to leave, before it triggers any fault.
    pub(in crate::world) fn locate_packet(&mut self, ends: (usize, usize), packet: &Packet) {
        if let Some(locator) = &mut self.guest_settings.locator {
            locator.note_packet(ends, packet);
        }
    }

    /// Locates the latest fault, or leaves that to the world. The fault has had no effect yet.
    pub(in crate::world) fn locate_fault(&mut self, fault: &Fault, plan_index: Option<usize>) {
        let Some(locator) = &self.guest_settings.locator else { return };
        let fired_index = self.history.fired.len() - 1;
        let trigger = plan_index.map(|index| &self.plans.planned[index].trigger);
        let is_at_packet = matches!(trigger, Some(Trigger::BeforePacket { .. }));
        let packet = locator.packet.clone().filter(|_| is_at_packet);
        let mut stopped = stopped_host(fault).map(|name| self.host_of(name));
        stopped.take_if(|host| self.hosts[*host].is_down());
        if let Some(PacketOrigin { sender, client }) = packet {
            // A freeze of one thread may spare the thread that has sent the request.
            let spares_client = matches!(fault, Fault::FreezeOne { nth, .. }
                if stopped == Some(client.0) && (nth.is_some() || sender.0 != client.0));
            let spares_sender = matches!(fault, Fault::FreezeOne { nth: Some(_), .. });
            if sender.0 != client.0
                && stopped.take_if(|host| *host == sender.0 && !spares_sender).is_some()
            {
                self.add_location(fired_index, sender);
            }
            if !spares_client {
                stopped.take_if(|host| *host == client.0);
                self.add_location(fired_index, client);
            }
        }
        if let Some((host, locator)) = stopped.zip(self.guest_settings.locator.as_mut()) {
            let part = match *fault {
                Fault::FreezeOne { unit, nth, .. } => Some((self.faults.next_id(), unit, nth)),
                _ => None,
            };
            locator.pending.push((fired_index, host, part));
        }
    }

    fn add_location(&mut self, fired_index: usize, (host, line): (usize, Option<SourceLine>)) {
        let (host, line) = (self.hosts[host].name.to_string(), line.map(|it| self.mask_line(it)));
        if let Some((line, locator)) = line.zip(self.guest_settings.locator.as_mut()) {
            locator.locations.push(FaultLocation { fired_index, host, line });
        }
    }

    fn mask_line(&self, mut line: SourceLine) -> SourceLine {
        line.text = line.text.map(|text| self.settings.secrets.mask(&text).into_owned());
        line
    }
}

/// The host whose program a fault pauses or ends.
fn stopped_host(fault: &Fault) -> Option<&str> {
    match fault {
        Fault::Freeze { host, .. }
        | Fault::FreezeOne { host, .. }
        | Fault::Suspend { host, .. }
        | Fault::CrashLoop { host, .. }
        | Fault::Terminate { host, .. }
        | Fault::Upgrade { host, .. }
        | Fault::Rollback { host, .. }
        | Fault::Gone(GoneFault::Crash { host } | GoneFault::Freeze { host }) => Some(host),
        _ => fault.crashes(),
    }
}
