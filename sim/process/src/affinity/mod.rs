//! Keeps a world and its programs on one core.
//!
//! Only one of their threads runs at a time, and a switch across cores costs several times more
//! than one within a core. The kernel cannot move a bound world to an idle core, so the processes of one machine,
//! such as the tests of cargo-nextest, also avoid each other's cores.

mod marks;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::{LazyLock, Mutex, PoisonError};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

use marks::Marks;

const THIS_THREAD: Pid = Pid::from_raw(0);

static CORES: Mutex<BTreeMap<usize, Core>> = Mutex::new(BTreeMap::new());

static MARKS: LazyLock<Marks> = LazyLock::new(Marks::open);

struct Core {
    worlds: usize,
    /// The cores that a thread had before it was bound to this one. The threads that it starts inherit
    /// only this one, but their own worlds may use them all.
    allowed_before: CpuSet,
}

thread_local! {
    static CURRENT: RefCell<Weak<Pin>> = const { RefCell::new(Weak::new()) };
}

/// Binds the calling thread, and the threads and processes that it starts, to the least used core.
pub(crate) struct Pin {
    core: usize,
    allowed: CpuSet,
}

impl Pin {
    /// Returns `None` if the machine does not allow pinning, which only costs speed.
    pub(crate) fn acquire() -> Option<Rc<Self>> {
        if let Some(pin) = CURRENT.with_borrow(Weak::upgrade) {
            return Some(pin);
        }
        let allowed = sched_getaffinity(THIS_THREAD).ok()?;
        let current = sched_getcpu().ok()?;
        let mut cores = CORES.lock().unwrap_or_else(PoisonError::into_inner);
        let worlds = |core: usize| cores.get(&core).map_or(0, |one| one.worlds);
        let is_inherited = allowed == only(current)? && worlds(current) > 0;
        let usable = if is_inherited { cores[&current].allowed_before } else { allowed };
        let load = |core: usize| worlds(core) + usize::from(MARKS.is_used_elsewhere(core));
        let core = (0..CpuSet::count())
            .filter(|core| usable.is_set(*core) == Ok(true))
            .min_by_key(|core| (load(*core), *core != current))?;
        sched_setaffinity(THIS_THREAD, &only(core)?).ok()?;
        let worlds = worlds(core) + 1;
        cores.insert(core, Core { worlds, allowed_before: usable });
        MARKS.set(core, true);
        let pin = Rc::new(Self { core, allowed });
        CURRENT.set(Rc::downgrade(&pin));
        Some(pin)
    }
}

fn only(core: usize) -> Option<CpuSet> {
    let mut set = CpuSet::new();
    set.set(core).ok()?;
    Some(set)
}

impl Drop for Pin {
    fn drop(&mut self) {
        let mut cores = CORES.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(core) = cores.get_mut(&self.core) {
            core.worlds -= 1;
            MARKS.set(self.core, core.worlds > 0);
        }
        let _ = sched_setaffinity(THIS_THREAD, &self.allowed);
    }
}
