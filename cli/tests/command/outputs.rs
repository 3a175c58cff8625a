//! Outputs that cannot be written, and inputs that change or are too large.
