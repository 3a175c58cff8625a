//! The clients whose reads are sent again.

use holdover_history::state::read_back::FurtherRead;

use super::environment::Environment;

/// A further read is neither `GET` with a path, nor `GET` with an `http` URL.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "expected a read such as \"GET /orders\" or \"GET http://web:8000/orders\", without spaces or placeholders in its path"
)]
#[non_exhaustive]
pub struct InvalidRead;

impl Environment {
    /// Checks the state through a client's reads. After recovery, each distinct HTTP/1 `GET` and GraphQL query of `client`
    /// is sent again, and must be answered as it is without faults. This judges any store, and a server's memory.
    ///
    /// This is the default for each client of a system that has a program, a stand-in or a store.
    #[must_use]
    pub fn with_read_back(mut self, client: &str) -> Self {
        self.clients.read_back.entry(client.into()).or_default();
        self
    }

    /// Turns [read-back](Self::with_read_back) off for a client.
    #[must_use]
    pub fn without_read_back(mut self, client: &str) -> Self {
        self.clients.not_read_back.insert(client.into());
        self
    }

    /// Like [`with_read_back`](Self::with_read_back), and adds a read that the client does not send itself, such as
    /// `GET /orders`. It goes to the server of the client's latest request, with that request's credentials.
    ///
    /// # Errors
    ///
    /// Fails unless `read` is `GET` with a path or an `http` URL.
    pub fn with_further_read(mut self, client: &str, read: &str) -> Result<Self, InvalidRead> {
        self.clients
            .read_back
            .entry(client.into())
            .or_default()
            .insert(parse(read).ok_or(InvalidRead)?);
        Ok(self)
    }
}

fn parse(read: &str) -> Option<FurtherRead> {
    let address = read.trim().strip_prefix("GET ")?.trim_start();
    if address.contains(|letter: char| !letter.is_ascii_graphic() || "{}".contains(letter)) {
        return None;
    }
    let Some(rest) = address.strip_prefix("http://") else {
        return address
            .starts_with('/')
            .then(|| FurtherRead { authority: None, target: address.into() });
    };
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let (name, port) = authority.split_once(':').unwrap_or((authority, "80"));
    let is_server = !name.is_empty() && !name.contains(['@', '?']) && port.parse::<u16>().is_ok();
    is_server.then(|| FurtherRead { authority: Some(authority.into()), target: format!("/{path}") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_has_a_path_or_a_url() {
        assert_eq!(parse("GET /a?b=1").unwrap().target, "/a?b=1");
        assert_eq!(parse("GET http://web:81").unwrap().authority.as_deref(), Some("web:81"));
        for read in
            ["/a", "POST /a", "GET a", "GET /a/{id}", "GET /a\r\nB: c", "GET http://u:p@web/"]
        {
            assert_eq!(parse(read), None, "{read}");
        }
    }
}
