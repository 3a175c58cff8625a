//! The calls that explain a race.
//!
//! The held contender is usually at fault, because its write rests on an old read. But a lock protects it only against
//! those who take that lock too. So if it has one, and its rival reads and writes the same data without any, the rival is.

use super::contender::Contender;
use super::touch::Touch;

/// What has made a race possible. Each number is the index of a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Culprit<T = usize> {
    /// The held contender has written after a read, if that is known.
    Held { read: Option<T>, write: T },
    /// The rival has read and written without the `guard` that the held contender has taken.
    Rival { guard: T, read: T, write: T },
    /// The held contender has cleared a cache, if that is seen, and its rival has read before `write` landed.
    Refill { clearing: Option<T>, write: T },
    /// The held contender has written to a file.
    File,
}

impl Culprit {
    /// The culprit of the race that holds the call with this index, going by the fault-free runs of the two.
    pub fn of(held: &Contender<'_>, call: usize, rival: &Contender<'_>) -> Self {
        if held.is_request(call) {
            return Self::File;
        }
        let own = held.touches();
        let others = rival.touches();
        let write = if own.iter().any(|touch| touch.call == call && touch.is_read()) {
            held.write_after(call).unwrap_or(call)
        } else {
            call
        };
        let earlier = || own.iter().filter(|touch| touch.call < write);
        let is_changed = |touch: &Touch| others.iter().any(|other| other.changes(touch));
        let stale = earlier().rfind(|touch| touch.is_read() && is_changed(touch));
        if rival.is_read() {
            let clearing = earlier().rfind(|touch| !touch.is_read() && is_changed(touch));
            if clearing.is_some() || stale.is_none() {
                return Self::Refill { clearing: clearing.map(|touch| touch.call), write };
            }
        }
        let mut guards = earlier().filter(|touch| touch.is_guard);
        guards.find_map(|guard| unguarded(guard, &own, &others)).unwrap_or_else(|| Self::Held {
            read: stale.map(|touch| touch.call).or_else(|| held.read_before(write)),
            write,
        })
    }
}

/// The rival's read and write of something that the held contender reads under a guard.
fn unguarded(guard: &Touch, own: &[Touch], others: &[Touch]) -> Option<Culprit> {
    let before_any_guard = || others.iter().take_while(|other| !other.is_guard);
    others.iter().find_map(|write| {
        // A guard that follows the first read comes too late.
        let first_read = own.iter().find(|read| read.is_read() && write.changes(read))?;
        let reads = before_any_guard().filter(|read| read.is_read() && read.call < write.call);
        let read = reads.filter(|read| write.changes(read)).last()?;
        (first_read.call >= guard.call).then_some(Culprit::Rival {
            guard: guard.call,
            read: read.call,
            write: write.call,
        })
    })
}
