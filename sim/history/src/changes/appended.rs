//! A server's own log file, with the time at which each part was written.

use bytes::Bytes;

/// A file that only grows, unless a crash cuts it.
#[derive(Clone, Default, Debug)]
pub struct AppendedFile {
    pub bytes: Bytes,
    pub appends: Appends,
}

/// The lengths that a file has had, in order.
#[derive(Clone, Default, Debug)]
pub struct Appends(Vec<Append>);

#[derive(Clone, Copy, Debug)]
struct Append {
    end: usize,
    /// `None` for the content that was prepared before the run.
    at_ns: Option<u64>,
}

impl Appends {
    /// Records the file's length. `at_ns` is `None` before the run.
    pub fn note(&mut self, length: usize, at_ns: Option<u64>) {
        let place = self.0.partition_point(|append| append.end < length);
        self.0.truncate(place + 1);
        match self.0.get_mut(place) {
            Some(cut) => cut.end = length,
            None => self.0.push(Append { end: length, at_ns }),
        }
    }

    /// The time at which the file reached a length. `None` if it had that before the run, and `u64::MAX` if it never did.
    pub fn time_ns(&self, length: usize) -> Option<u64> {
        let place = self.0.partition_point(|append| append.end < length);
        self.0.get(place).map_or(Some(u64::MAX), |append| append.at_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_keep_their_time_until_a_crash_cuts_them() {
        let mut appends = Appends::default();
        for (length, at_ns) in [(10, None), (20, Some(1)), (20, Some(2)), (30, Some(3))] {
            appends.note(length, at_ns);
        }
        appends.note(15, Some(4));
        appends.note(25, Some(5));
        let times = [10, 11, 15, 16, 25, 26].map(|length| appends.time_ns(length));
        assert_eq!(times, [None, Some(1), Some(1), Some(5), Some(5), Some(u64::MAX)]);
    }
}
