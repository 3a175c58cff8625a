//! Events from patterns in ordinary log lines.
