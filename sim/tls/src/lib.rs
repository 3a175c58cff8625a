//! TLS for the hosts of a [holdover](https://docs.rs/holdover) simulation.
//!
//! The simulated network ends a client's TLS and forwards plaintext. Servers then need no certificate,
//! and holdover can label requests and inject faults into them.
//!
//! ```
//! # use holdover_engine::{random::Seed, world::{World, WorldConfig}};
//! # let mut world = World::new(Seed(1), WorldConfig::default());
//! # async fn serve_http_on_port_80() {}
//! world.host("payments", serve_http_on_port_80);
//! world.alias("api.payments.example", ["payments"]);
//! world.tls("payments", holdover_tls::Tls);
//! ```
//!
//! All keys are constants in this crate, so that runs are deterministic. Never trust its certificate
//! authority outside a simulation.
//!
//! This crate has no stable API apart from what holdover's manual names.

mod certificate;
mod cipher;
mod key;
mod provider;
mod session;
mod trust_store;

use std::sync::Arc;

use holdover_engine::world::{TlsSession, TlsTerminator};

/// The argument of `World::tls` and `Program::tls`. It speaks TLS 1.2 and 1.3.
#[derive(Clone, Copy, Default, Debug)]
pub struct Tls;

/// The root certificate, for in-process clients. Programs and isolated hosts trust it already.
pub fn authority_pem() -> &'static str {
    &certificate::AUTHORITY.pem
}

impl TlsTerminator for Tls {
    fn accept(&self, names: Arc<[String]>) -> Box<dyn TlsSession> {
        Box::new(session::Session::new(names))
    }

    fn authority_pem(&self) -> &str {
        authority_pem()
    }

    fn extend_trust_store(
        &self,
        file_name: &str,
        read: &dyn Fn() -> Option<Vec<u8>>,
    ) -> Option<Vec<u8>> {
        trust_store::extend(file_name, read)
    }
}
