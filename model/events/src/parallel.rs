//! An order-preserving parallel map.

use std::num::NonZero;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Returns the available parallelism, or 1 if it is unknown.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}

/// Applies `work` to every item on up to `threads` threads, and returns the results in item order.
///
/// # Panics
///
/// Panics if `work` panics.
pub fn map<T: Sync, R: Send>(threads: usize, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let done = Mutex::new(Vec::with_capacity(items.len()));
    std::thread::scope(|scope| {
        for _ in 0..threads.clamp(1, items.len().max(1)) {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    let Some(item) = items.get(index) else { break };
                    let result = work(item);
                    done.lock().expect("lock is not poisoned").push((index, result));
                }
            });
        }
    });
    let mut done = done.into_inner().expect("lock is not poisoned");
    done.sort_by_key(|(index, _)| *index);
    done.into_iter().map(|(_, result)| result).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn results_are_in_item_order_for_any_number_of_threads() {
        for threads in [0, 1, 2, usize::MAX] {
            assert_eq!(
                super::map(threads, &["three", "one", "four"], |word| word.len()),
                [5, 3, 4]
            );
        }
    }
}
