//! What the `holdover` command, the zoo, and all who read files answer: in one program, because each takes its time to link.

mod boots;
mod checkpoints;
mod command;
mod crash_loops;
mod hostile;
mod program_events;
mod program_search;
mod zoo;
