//! The same system with one more safeguard: what a failure is held against, to say what would have helped.

use super::AnySystem;

/// A safeguard that a system could have, and the system that has it.
///
/// ```
/// use holdover::system::Safeguard;
///
/// # let shop = |_: bool| holdover::system("shop", |world| world.client("buyer", || async {}));
/// let is_locked = true;
/// let safeguard = Safeguard::new("a lock on the till", shop(is_locked));
/// assert_eq!(safeguard.system.name(), "shop");
/// ```
#[derive(Clone, Debug)]
pub struct Safeguard {
    /// What it is called, so that "with .. it holds" can be said of it.
    pub name: String,
    /// The system that has it: with the same hosts, and for the same work.
    pub system: AnySystem,
}

impl Safeguard {
    /// A safeguard of this name.
    ///
    /// ```
    /// # use holdover::system::Safeguard;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// assert_eq!(Safeguard::new("a lock", shop).name, "a lock");
    /// ```
    pub fn new(name: impl Into<String>, system: impl Into<AnySystem>) -> Self {
        Self { name: name.into(), system: system.into() }
    }
}
