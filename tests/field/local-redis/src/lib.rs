//! Starts a real Redis server for the examples that run without the simulator.

use std::io::{BufRead, BufReader, Error, Result};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};

/// A server without persistence on the loopback interface. Dropping it ends the process.
pub struct LocalRedis {
    /// The port on which it listens.
    pub port: u16,
    process: Child,
}

impl LocalRedis {
    /// Starts `redis-server` on a free port and waits until it is ready.
    ///
    /// # Errors
    ///
    /// Fails if the server is not installed or does not start.
    pub fn start() -> Result<Self> {
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        let mut process = Command::new("redis-server")
            .args(["--bind", "127.0.0.1", "--save", "", "--port", &port.to_string()])
            .stdout(Stdio::piped())
            .spawn()
            .map_err(|error| Error::other(format!("cannot start redis-server: {error}")))?;
        let log = BufReader::new(process.stdout.take().expect("stdout is piped"));
        let server = Self { port, process };
        let is_ready =
            log.lines().map_while(Result::ok).any(|line| line.contains("Ready to accept"));
        is_ready.then_some(server).ok_or_else(|| Error::other("redis-server exited at startup"))
    }
}

impl Drop for LocalRedis {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}
