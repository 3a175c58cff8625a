//! Effects that follow long after their fault.
