//! The time limit of a sweep whose length the user has not chosen.

use std::time::Duration;

/// Divides a default sweep's time between its search and shrinking.
#[derive(Clone, Copy)]
pub(crate) struct DefaultLimit {
    pub(crate) search: Duration,
    /// Whether the preparation has shortened the search, which leaves time for only a few runs.
    is_shortened: bool,
}

impl DefaultLimit {
    pub(crate) fn new(search: Duration) -> Self {
        Self { search, is_shortened: false }
    }

    /// Shortens the search, to a third at most, after a preparation that took over half as long.
    pub(crate) fn after_preparation(self, took: Duration) -> Self {
        let search = (self.search * 3 / 2).saturating_sub(took).clamp(self.search / 3, self.search);
        Self { search, is_shortened: search < self.search }
    }

    /// With few runs, core faults find most. They also share their fault-free runs, whereas one
    /// random plan may need more of those than fit into a shortened search.
    pub(crate) fn mix(self) -> &'static str {
        if self.is_shortened { "matrix=1" } else { "matrix=8,swarm=1,mutation=1" }
    }

    /// Returns the seconds in which to shrink each failure.
    pub(crate) fn shrink_seconds(self) -> u64 {
        self.search.as_secs() / 4
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minute_after(preparation_seconds: u64) -> DefaultLimit {
        DefaultLimit::new(Duration::from_secs(60))
            .after_preparation(Duration::from_secs(preparation_seconds))
    }

    #[test]
    fn a_slow_preparation_shortens_the_search_to_a_third_at_most() {
        let searches = [0, 30, 45, 70, 1000].map(|took| minute_after(took).search.as_secs());
        assert_eq!(searches, [60, 60, 45, 20, 20]);
    }

    #[test]
    fn only_a_shortened_search_omits_random_plans() {
        assert!(minute_after(30).mix().contains("swarm"));
        assert_eq!(minute_after(31).mix(), "matrix=1");
    }
}
