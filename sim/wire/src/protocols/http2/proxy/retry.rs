//! The proxy's own connection, which delivers one request a second time.
//!
//! The request keeps its stream id and the client's stream window, so the response needs no translation.

use super::super::framing::{self, Kind, Malformed, PREFACE, Reader, Unit};
use super::outbox::{DEFAULT_WINDOW_BYTES, Outbox};

const ENABLE_PUSH: u16 = 2;
const INITIAL_WINDOW_SIZE: u16 = 4;

/// The size of each stream's window, if `unit` changes it.
pub(super) fn initial_window_bytes(unit: &Unit) -> Option<u32> {
    let Kind::Settings(values) = &unit.kind else { return None };
    Some(values.iter().rfind(|(id, _)| *id == INITIAL_WINDOW_SIZE)?.1)
}

#[derive(Default)]
pub(super) struct Retry {
    reader: Reader,
    /// Frames for the connection, which must not wait behind the request's data.
    control: Vec<u8>,
    pub(super) request: Outbox,
    /// The server's setting, once that is known.
    initial_window_bytes: Option<i64>,
    /// The data that was sent, less the server's updates of the stream's window.
    unread_bytes: i64,
}

impl Retry {
    pub(super) fn new(client_window_bytes: Option<u32>) -> Self {
        let window = client_window_bytes.map(|bytes| (INITIAL_WINDOW_SIZE, bytes));
        let settings = framing::settings(window.into_iter().chain([(ENABLE_PUSH, 0)]));
        Self { control: [PREFACE, &settings].concat(), ..Self::default() }
    }

    pub(super) fn set_client_window(&mut self, bytes: u32) {
        self.control.extend(framing::settings([(INITIAL_WINDOW_SIZE, bytes)]));
    }

    /// Consumes the server's `bytes` up to the next unit of the response.
    pub(super) fn read(
        &mut self,
        stream: u32,
        bytes: &mut &[u8],
    ) -> Result<Option<Unit>, Malformed> {
        while let Some(unit) = self.reader.read(bytes)? {
            self.control.extend(unit.acknowledgement());
            self.control.extend(framing::window_update(0, unit.window_bytes()));
            self.control.extend(framing::window_update(unit.stream, unit.padding_bytes()));
            match unit.kind {
                Kind::Settings(_) => {
                    let old = self.initial_window_bytes.unwrap_or(DEFAULT_WINDOW_BYTES);
                    self.initial_window_bytes =
                        Some(initial_window_bytes(&unit).map_or(old, i64::from));
                }
                Kind::WindowUpdate { bytes } if unit.stream == 0 => {
                    self.request.window_bytes += i64::from(bytes);
                }
                Kind::WindowUpdate { bytes } => self.unread_bytes -= i64::from(bytes),
                Kind::GoAway { last_stream } if last_stream < stream => return Ok(Some(unit)),
                Kind::Data(_) | Kind::Headers(_) | Kind::Reset { .. } if unit.stream == stream => {
                    return Ok(Some(unit));
                }
                _ => {}
            }
        }
        Ok(None)
    }

    pub(super) fn flush(&mut self) -> Vec<u8> {
        let mut out = std::mem::take(&mut self.control);
        let window_bytes = self.initial_window_bytes.unwrap_or(0) - self.unread_bytes;
        self.unread_bytes += self.request.flush(window_bytes, &mut out);
        out
    }
}
