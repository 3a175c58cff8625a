//! The marks with which processes avoid each other's cores.

// The library has no unit tests, which would compile it twice.
#[path = "../src/affinity/marks.rs"]
mod marks;

use marks::Marks;

#[test]
fn only_others_see_a_core_as_used_until_its_last_user_leaves() {
    // Worlds and other runs of this test use other numbers.
    let core = (1 << 20) + 2 * std::process::id() as usize;
    let [first, second, observer] = [(); 3].map(|()| Marks::open());
    first.set(core, true);
    assert!(observer.is_used_elsewhere(core));
    assert!(!observer.is_used_elsewhere(core + 1));
    assert!(!first.is_used_elsewhere(core));
    second.set(core, true);
    first.set(core, false);
    assert!(observer.is_used_elsewhere(core));
    second.set(core, false);
    assert!(!observer.is_used_elsewhere(core));
}
