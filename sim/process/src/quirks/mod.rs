//! Workarounds for particular runtimes and libraries. Each names the versions with which it was tested.

pub(crate) mod banner;
pub(crate) mod dirty_pages;
pub(crate) mod speed_check;
