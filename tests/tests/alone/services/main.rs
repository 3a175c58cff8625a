//! The PostgreSQL and Redis presets, and saved plans of programs.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod cache;
mod changes;
mod comparison;
mod postgres;
mod redis;
mod replay;
mod support;
