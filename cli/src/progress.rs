//! Progress reporting: a bar on a terminal, and periodic lines with a time estimate elsewhere.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressState, ProgressStyle, WeakProgressBar};

/// Delay before the first progress line when there is no terminal.
const REPORT_AFTER: Duration = Duration::from_secs(2);

/// Interval between later progress lines.
const REPORT_EVERY: Duration = Duration::from_secs(10);

/// Interval between redraws of an idle bar.
const TICK_EVERY: Duration = Duration::from_millis(200);

static LATEST_BAR: Mutex<Option<WeakProgressBar>> = Mutex::new(None);

/// A progress indicator on standard error.
pub struct Watch {
    bar: ProgressBar,
    reporter: Option<Reporter>,
    /// Items already completed when the current stage began.
    done_before: AtomicU64,
    pace: Arc<Mutex<Pace>>,
    /// The status line to restore, if the bar belongs to another indicator.
    outer_status: Option<String>,
}

/// What makes the time so far a poor guide to the rest.
#[derive(Clone, Copy, Default)]
struct Pace {
    /// The time of work that the remaining items do not need.
    excluded: Duration,
    /// The number of first items, which fill caches.
    warm_up_count: u64,
    /// The items that were done and the time that counted, when those had ended.
    warmed_up: Option<(u64, Duration)>,
}

impl Pace {
    /// Estimates the remaining time from the average rate since the warm-up.
    fn ahead(&self, done: u64, of: u64, elapsed: Duration) -> String {
        let (first_count, first_time) = match self.warmed_up {
            Some(warmed_up) => warmed_up,
            None if self.warm_up_count == 0 => (0, Duration::ZERO),
            None => (done, elapsed),
        };
        let elapsed = elapsed.saturating_sub(self.excluded + first_time);
        ahead(done.saturating_sub(first_count), of.saturating_sub(first_count), elapsed)
    }
}

fn lock(pace: &Mutex<Pace>) -> std::sync::MutexGuard<'_, Pace> {
    pace.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A thread that prints the state of a hidden bar.
struct Reporter {
    /// Dropping this sender stops the thread.
    lifeline: Sender<()>,
    thread: JoinHandle<()>,
}

impl Watch {
    /// Creates a spinner with a status line. Update it with [`tell`](Self::tell).
    pub fn telling() -> Self {
        Self::new(ProgressBar::new_spinner(), "{spinner} {elapsed} {msg}")
    }

    /// Borrows the status line of the current indicator, or creates a spinner if there is none.
    #[doc(hidden)]
    pub fn nested() -> Self {
        let latest = LATEST_BAR.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let Some(bar) = latest.and_then(|bar| bar.upgrade()) else { return Self::telling() };
        Self {
            outer_status: Some(bar.message()),
            bar,
            reporter: None,
            done_before: AtomicU64::new(0),
            pace: Arc::default(),
        }
    }

    /// Creates a bar that counts items in stages. Update it with [`count`](Self::count).
    pub fn counting() -> Self {
        let template = "{prefix} {bar:20} {pos}/{len}  {rate}{elapsed}, {ahead}  {wide_msg}";
        Self::new(ProgressBar::new(0), template)
    }

    fn new(bar: ProgressBar, template: &str) -> Self {
        let style = ProgressStyle::with_template(template).expect("the template is a literal");
        let pace = Arc::<Mutex<Pace>>::default();
        let shown_pace = Arc::clone(&pace);
        let style =
            style.with_key("ahead", move |state: &ProgressState, text: &mut dyn fmt::Write| {
                let (done, of) = (state.pos(), state.len().unwrap_or(0));
                let _ = text.write_str(&lock(&shown_pace).ahead(done, of, state.elapsed()));
            });
        let style = style.with_key("rate", |state: &ProgressState, text: &mut dyn fmt::Write| {
            let _ = text.write_str(&rate(state.pos(), state.elapsed()));
        });
        let bar = bar.with_style(style);
        let reporter = if crate::output::is_quiet() {
            bar.set_draw_target(ProgressDrawTarget::hidden());
            None
        } else if bar.is_hidden() {
            let (lifeline, ended) = mpsc::channel::<()>();
            let bar = bar.clone();
            let pace = Arc::clone(&pace);
            let thread = thread::spawn(move || {
                let mut pause = REPORT_AFTER;
                let mut previous = String::new();
                while ended.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                    pause = REPORT_EVERY;
                    // A search that has just started has no status yet.
                    let pace = *lock(&pace);
                    let line = line(&bar, &pace);
                    if line.is_empty() {
                        continue;
                    }
                    if line == previous {
                        let elapsed_s = bar.elapsed().as_secs();
                        crate::output::verbatim(&format!("{line} ({elapsed_s} s)\n"));
                    } else {
                        crate::output::verbatim(&format!("{line}\n"));
                    }
                    previous = line;
                }
            });
            Some(Reporter { lifeline, thread })
        } else {
            bar.enable_steady_tick(TICK_EVERY);
            None
        };
        *LATEST_BAR.lock().unwrap_or_else(PoisonError::into_inner) = Some(bar.downgrade());
        Self { bar, reporter, done_before: AtomicU64::new(0), pace, outer_status: None }
    }

    /// Sets the status line.
    pub fn tell(&self, line: String) {
        self.bar.set_message(line);
    }

    /// Prints an intermediate result to standard error, above the indicator.
    pub fn note(&self, line: &str) {
        self.bar.suspend(|| crate::output::note(line));
    }

    /// Reports that `done` of `of` items are complete. When `stage` changes, the bar restarts and
    /// excludes the items already done.
    pub fn count(&self, stage: &str, done: u64, of: u64, remark: String) {
        if self.bar.prefix() != stage {
            self.done_before.store(done, Ordering::Relaxed);
            self.bar.set_prefix(stage.to_owned());
            self.bar.set_position(0);
            self.bar.reset_elapsed();
        }
        let before = self.done_before.load(Ordering::Relaxed);
        self.bar.set_length(of.saturating_sub(before));
        // Updates from several threads can arrive out of order.
        self.bar.set_position(self.bar.position().max(done.saturating_sub(before)));
        self.bar.set_message(remark);
    }

    /// Leaves time out of the estimate: `excluded` in all, and that of the first `warm_up_count` items. Until one of
    /// those has ended, a log shows the remark in place of the count.
    pub(crate) fn discount(&self, excluded: Duration, warm_up_count: u64) {
        // The bar locks the pace while it draws.
        let done = self.bar.position();
        let elapsed = self.bar.elapsed();
        let mut pace = lock(&self.pace);
        pace.excluded = excluded;
        pace.warm_up_count = warm_up_count;
        if done >= warm_up_count {
            pace.warmed_up.get_or_insert((done, elapsed.saturating_sub(excluded)));
        }
    }

    /// Removes the indicator.
    pub fn finish(self) {
        drop(self);
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(status) = self.outer_status.take() {
            return self.tell(status);
        }
        self.bar.finish_and_clear();
        if let Some(Reporter { lifeline, thread }) = self.reporter.take() {
            drop(lifeline);
            // The thread can only have failed to print.
            let _ = thread.join();
        }
    }
}

/// Formats a bar as a log line.
fn line(bar: &ProgressBar, pace: &Pace) -> String {
    let (Some(of), remark) = (bar.length(), bar.message()) else { return bar.message() };
    let (done, elapsed) = (bar.position(), bar.elapsed());
    if done == 0 && pace.warm_up_count > 0 {
        return format!("{remark} ({} s)", elapsed.as_secs());
    }
    let (seconds, ahead) = (elapsed.as_secs(), pace.ahead(done, of, elapsed));
    let (stage, rate) = (bar.prefix(), rate(done, elapsed));
    let line = format!("{stage}: {done} of {of}, {rate}{seconds} s, {ahead}; {remark}");
    line.trim_end_matches("; ").to_owned()
}

/// Formats the number of failures so far.
pub(crate) fn found(findings: usize) -> String {
    match findings {
        0 => "no failures so far".into(),
        findings => format!("{findings} failed so far"),
    }
}

/// Formats the throughput, unless it is too low or too early to be useful.
fn rate(done: u64, elapsed: Duration) -> String {
    let milliseconds = elapsed.as_millis().max(1);
    match u128::from(done) * 1000 / milliseconds {
        per_second @ 10.. if milliseconds >= 500 => format!("{per_second} per second, "),
        _ => String::new(),
    }
}

/// Estimates the remaining time from the average rate so far.
fn ahead(done: u64, of: u64, elapsed: Duration) -> String {
    match u32::try_from(done) {
        Ok(done @ 1..) => {
            let left = u32::try_from(of).unwrap_or(u32::MAX).saturating_sub(done);
            format!("{} to go", roughly(elapsed.saturating_mul(left) / done))
        }
        _ => "no estimate yet".to_owned(),
    }
}

/// Formats an approximate duration, such as `about 3 min`.
pub fn roughly(duration: Duration) -> String {
    match duration.as_secs() {
        seconds @ 0..90 => format!("about {} s", seconds.max(1)),
        seconds @ 90..5400 => format!("about {} min", (seconds + 30) / 60),
        seconds => format!("about {} h", (seconds + 1800) / 3600),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longer_estimates_are_rounded_more() {
        let rounded = |seconds| roughly(Duration::from_secs(seconds));
        assert_eq!(rounded(0), "about 1 s");
        assert_eq!(rounded(89), "about 89 s");
        assert_eq!(rounded(100), "about 2 min");
        assert_eq!(rounded(5399), "about 90 min");
        assert_eq!(rounded(5401), "about 2 h");
    }

    #[test]
    fn the_estimate_extrapolates_from_completed_items() {
        let rounded = |done, of| ahead(done, of, Duration::from_secs(60));
        assert_eq!(rounded(0, 4), "no estimate yet");
        assert_eq!(rounded(3, 4), "about 20 s to go");
        assert_eq!(rounded(1, 4), "about 3 min to go");
    }

    fn hidden(bar: ProgressBar) -> Watch {
        let done_before = AtomicU64::new(0);
        Watch { bar, outer_status: None, reporter: None, done_before, pace: Arc::default() }
    }

    #[test]
    fn the_estimate_omits_first_items_and_other_work() {
        let seconds = Duration::from_secs;
        let mut pace = Pace { excluded: seconds(100), warm_up_count: 2, warmed_up: None };
        assert_eq!(pace.ahead(1, 42, seconds(130)), "no estimate yet");
        pace.warmed_up = Some((2, seconds(50)));
        assert_eq!(pace.ahead(2, 42, seconds(150)), "no estimate yet");
        assert_eq!(pace.ahead(12, 42, seconds(170)), "about 60 s to go");
    }

    #[test]
    fn a_line_names_the_phase_until_an_item_has_ended() {
        let watch = hidden(ProgressBar::hidden());
        let shown = |done, remark: &str| {
            watch.count("runs", done, 40, remark.into());
            watch.discount(Duration::ZERO, 2);
            line(&watch.bar, &lock(&watch.pace))
        };
        assert_eq!(shown(0, "making the first run"), "making the first run (0 s)");
        assert_eq!(
            shown(1, "no failures so far"),
            "runs: 1 of 40, 0 s, no estimate yet; no failures so far"
        );
    }

    #[test]
    fn a_line_has_the_stage_count_and_estimate() {
        let bar = ProgressBar::hidden();
        let watch = hidden(bar);
        let line = |bar| line(bar, &Pace::default());
        watch.count("in pairs", 0, 4, String::new());
        assert_eq!(line(&watch.bar), "in pairs: 0 of 4, 0 s, no estimate yet");
        // Late news take nothing back.
        watch.count("in pairs", 3, 4, "fence.check".into());
        watch.count("in pairs", 2, 4, "fence.check".into());
        assert_eq!(line(&watch.bar), "in pairs: 3 of 4, 0 s, about 1 s to go; fence.check");
        // Each stage counts anew.
        watch.count("alone", 9, 12, String::new());
        assert_eq!(line(&watch.bar), "alone: 0 of 3, 0 s, no estimate yet");
        watch.count("alone", 10, 12, String::new());
        assert!(line(&watch.bar).starts_with("alone: 1 of 3, 0 s, "));
    }
}
