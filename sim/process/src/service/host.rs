//! Presets as arguments of `World::program`.

use holdover_engine::world::guest::{Guest, IntoGuest, Kernel};

use super::error::ServiceError;
use super::mysql::MySql;
use super::postgres::Postgres;
use super::redis::Redis;
use crate::failure::Failure;
use crate::program::Program;

impl IntoGuest<Program> for Postgres {
    fn into_guest(self) -> Box<dyn Guest> {
        self.prepare().map_or_else(unavailable, Program::into_guest)
    }
}

impl IntoGuest<Program> for MySql {
    fn into_guest(self) -> Box<dyn Guest> {
        self.prepare().map_or_else(unavailable, Program::into_guest)
    }
}

impl IntoGuest<Program> for Redis {
    fn into_guest(self) -> Box<dyn Guest> {
        self.prepare().map_or_else(unavailable, Program::into_guest)
    }
}

fn unavailable(error: ServiceError) -> Box<dyn Guest> {
    Box::new(Unavailable(error))
}

/// A host that fails the run, as any program that cannot start does.
struct Unavailable(ServiceError);

impl Guest for Unavailable {
    fn dependencies(&self) -> Vec<String> {
        Vec::new()
    }

    fn start(&mut self, kernel: &Kernel) {
        kernel.fail(Failure::STARTS, self.0.to_string());
    }

    fn run(&mut self, _: &Kernel) {}

    fn stop(&mut self, _: bool) {}

    fn last_output(&self) -> String {
        String::new()
    }
}
