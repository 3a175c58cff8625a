//! Advice for a run that fails because a client cannot connect: an address is unknown, or a certificate is
//! distrusted or not yet valid.

use std::cell::RefCell;
use std::rc::Rc;

use super::addresses::{self, AddressAdvice};
use super::finding::Finding;
use crate::interface::Interface;
use crate::system::AnySystem;
use crate::world::guest::OutputLine;
use crate::world::{Sight, SightKind, Watches, World};

const WORDINGS: [&str; 7] = [
    // OpenSSL, and so Python, Node and curl.
    "certificate is not yet valid",
    // Node's error code.
    "CERT_NOT_YET_VALID",
    // Go. The same message ends with "is after" for an expired certificate.
    "certificate has expired or is not yet valid",
    // Java.
    "CertificateNotYetValidException",
    // rustls, with `Debug` and with `Display`.
    "NotValidYet",
    "certificate not valid yet",
    // curl with GnuTLS.
    "certificate is not activated",
];

fn is_not_yet_valid(text: &str) -> bool {
    WORDINGS.iter().any(|wording| text.contains(wording)) && !text.contains(" is after ")
}

/// Continues the explanation of a violation, or the message of a panic.
fn append(finding: &mut Finding, text: &str) {
    match finding {
        Finding::Broken(broken) => broken.explanation.append(text),
        Finding::Panic { message, .. } => message.push_str(text),
        _ => {}
    }
}

pub(super) struct ConnectionAdvice {
    /// The first program that printed an error about validity. A failure may quote neither that host nor that line.
    first: Rc<RefCell<Option<String>>>,
    addresses: Option<AddressAdvice>,
}

impl ConnectionAdvice {
    pub(super) fn new(world: &mut World, system: &AnySystem) -> Self {
        let first = Rc::new(RefCell::new(None));
        if !world.guests().is_empty() {
            let first = Rc::clone(&first);
            world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
                if let Sight::Shown { host, what, .. } = *sight
                    && let Some(line) = what.downcast_ref::<OutputLine>()
                    && is_not_yet_valid(&line.text)
                {
                    first.borrow_mut().get_or_insert_with(|| host.to_owned());
                }
            });
        }
        let has_programs = !world.programs().is_empty();
        Self { first, addresses: has_programs.then(|| addresses::watch(world, system)) }
    }

    /// Adds the advice to a finding if it applies.
    pub(super) fn advise(
        &self,
        mut finding: Finding,
        world: &World,
        interface: Interface,
    ) -> Finding {
        let quotes_error = || is_not_yet_valid(&finding.explanation());
        let host = self.first.take().or_else(|| quotes_error().then(|| "A host".into()));
        let advice = if interface.is_file() {
            "Set `start-time` in the system file to a time at which it is valid; the default is \
             2026-01-01. A saved plan keeps its own `start_time`."
        } else {
            "Call `World::set_start_time` with a time at which it is valid; the default is 2026-01-01."
        };
        let mut text = String::new();
        if let Some(host) = host {
            text.extend(["\n", &host, " rejected a certificate as not yet valid. ", advice]);
        }
        // After a fault, this is not the likely cause.
        if world.faults_fired().is_empty() {
            text.extend(world.tls_advice().iter().flat_map(|advice| ["\n", advice]));
        }
        append(&mut finding, &text);
        finding
    }

    /// Adds to a finding that is already masked, because a password such as `postgres` would spoil the
    /// lines to paste. The advice masks its own names and addresses.
    pub(super) fn add_addresses(&self, finding: &mut Finding, world: &World) {
        if let Some(addresses) = &self.addresses
            && world.faults_fired().is_empty()
        {
            append(finding, &addresses());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wordings_of_common_clients_are_recognised() {
        for line in [
            "ssl.SSLCertVerificationError: [SSL: CERTIFICATE_VERIFY_FAILED] certificate verify failed: certificate is not yet valid (_ssl.c:992)",
            "  code: 'CERT_NOT_YET_VALID'",
            "x509: certificate has expired or is not yet valid: current time 2026-01-01T00:00:00Z is before 2026-03-01T00:00:00Z",
            "Caused by: java.security.cert.CertificateNotYetValidException: NotBefore: Sun Mar 01 00:00:00 UTC 2026",
            "InvalidCertificate(NotValidYetContext { time: UnixTime(1767225600) })",
            "invalid peer certificate: certificate not valid yet: verification time 1767225600 (UNIX)",
            "curl: (60) SSL certificate problem: certificate is not yet valid",
        ] {
            assert!(is_not_yet_valid(line), "{line}");
        }
    }

    #[test]
    fn other_errors_get_no_advice() {
        for line in [
            "x509: certificate has expired or is not yet valid: current time 2026-01-01T00:00:00Z is after 2025-03-01T00:00:00Z",
            "certificate verify failed: self-signed certificate",
            "the coupon is not yet valid",
        ] {
            assert!(!is_not_yet_valid(line), "{line}");
        }
    }

    #[test]
    fn a_rust_system_is_told_of_the_rust_setting() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { Err("invalid peer certificate: NotValidYet") });
        });
        let explanation = shop.sweep().first_failure().unwrap().finding.explanation();
        assert!(explanation.contains("`World::set_start_time`"), "{explanation}");
    }
}
