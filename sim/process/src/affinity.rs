//! Keeps a world and its programs on one core.
//!
//! Only one of their threads runs at a time, and a switch across cores costs several times more
//! than one within a core.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::sync::{Mutex, PoisonError};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

const THIS_THREAD: Pid = Pid::from_raw(0);

static WORLDS_PER_CORE: Mutex<BTreeMap<usize, usize>> = Mutex::new(BTreeMap::new());

/// The cores that a thread had before it was bound to each core. The threads that it starts inherit only
/// that one, but their own worlds may use them all.
static ALLOWED_BEFORE: Mutex<BTreeMap<usize, CpuSet>> = Mutex::new(BTreeMap::new());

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
        let mut worlds = WORLDS_PER_CORE.lock().unwrap_or_else(PoisonError::into_inner);
        let mut before = ALLOWED_BEFORE.lock().unwrap_or_else(PoisonError::into_inner);
        let is_inherited = allowed == only(current)? && worlds.get(&current) > Some(&0);
        let usable = *before.get(&current).filter(|_| is_inherited).unwrap_or(&allowed);
        let core = (0..CpuSet::count())
            .filter(|core| usable.is_set(*core) == Ok(true))
            .min_by_key(|core| (worlds.get(core).copied().unwrap_or(0), *core != current))?;
        sched_setaffinity(THIS_THREAD, &only(core)?).ok()?;
        before.insert(core, usable);
        *worlds.entry(core).or_default() += 1;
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
        let mut worlds = WORLDS_PER_CORE.lock().unwrap_or_else(PoisonError::into_inner);
        *worlds.entry(self.core).or_insert(1) -= 1;
        let _ = sched_setaffinity(THIS_THREAD, &self.allowed);
    }
}
