//! The rules on literal histories. Each violation has a twin that passes.

mod duplicates;
mod effects;
mod events;
mod marked;
mod races;
mod requests;
mod rows;
mod work;
