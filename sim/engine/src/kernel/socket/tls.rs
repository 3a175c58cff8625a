//! TLS that ends inside the client's socket, so that the network carries only plaintext.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::net::IpAddr;
use std::panic::RefUnwindSafe;
use std::sync::Arc;

/// The server side of TLS, for [`World::tls`](crate::world::World::tls).
///
/// The `holdover-tls` crate implements it, so that other tests compile no cryptography. Its members
/// are not meant for other crates.
pub trait TlsTerminator: Debug + Send + Sync + RefUnwindSafe {
    /// Starts a connection to a server with these names and addresses.
    #[doc(hidden)]
    fn accept(&self, names: Arc<[String]>) -> Box<dyn TlsSession>;

    /// The certificate that clients must trust.
    #[doc(hidden)]
    fn authority_pem(&self) -> &str;

    /// Returns a file's contents with that certificate added, if the file is a trust store. `read` is
    /// called only if the name suggests one.
    #[doc(hidden)]
    fn extend_trust_store(
        &self,
        file_name: &str,
        read: &dyn Fn() -> Option<Vec<u8>>,
    ) -> Option<Vec<u8>>;
}

/// One connection. Its output must depend only on its input.
#[doc(hidden)]
pub trait TlsSession: Send {
    /// Takes the client's next bytes, and appends their plaintext. Not called again after an end.
    fn decrypt(&mut self, records: &[u8], plaintext: &mut Vec<u8>) -> Option<TlsEnd>;

    /// Takes the server's next bytes, also during the handshake.
    fn encrypt(&mut self, plaintext: &[u8], is_last: bool);

    /// Removes the bytes that are ready for the client.
    fn take_records(&mut self) -> Vec<u8>;
}

/// The reason why a client sends nothing more.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TlsEnd {
    /// It has closed the session, or broken it.
    Closed,
    /// It has rejected the certificate with this alert.
    Rejected(String),
    /// It supports none of the terminator's parameters.
    Incompatible(String),
}

/// A host whose clients may use TLS.
#[derive(Clone, Debug)]
pub(crate) struct TlsServer {
    pub(crate) host: usize,
    pub(crate) names: Arc<[String]>,
    pub(crate) terminator: Arc<dyn TlsTerminator>,
}

pub(crate) type TlsServers = BTreeMap<IpAddr, TlsServer>;

/// What a connection has shown about its client's trust.
#[derive(Debug)]
pub(crate) enum TlsOutcome {
    /// The client has sent its first data.
    Used,
    /// The client has closed the connection before that.
    Unused,
    Ended(TlsEnd),
}
