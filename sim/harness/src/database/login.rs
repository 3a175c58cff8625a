//! The account with which a server is read.

use std::fmt;

#[derive(Clone, Default)]
pub(crate) struct Login {
    /// `None` is the server's usual administrator.
    pub(crate) user: Option<String>,
    pub(crate) password: String,
    /// The database of PostgreSQL's first session.
    pub(crate) database: Option<String>,
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").field("user", &self.user).finish_non_exhaustive()
    }
}
