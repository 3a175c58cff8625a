//! Tests of the `holdover` command, the zoo and the file readers, in one binary to save link time.

mod boots;
mod checkpoints;
mod command;
mod crash_loops;
mod hostile;
mod panics;
mod program_events;
mod program_search;
mod system_file;
mod zoo;
