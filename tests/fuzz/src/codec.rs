//! Any conversation through one codec and its proxy: as given, and in smaller pieces.

#[path = "../../../sim/wire/tests/codecs/chunks.rs"]
mod chunks;
#[path = "../../../sim/wire/tests/codecs/properties.rs"]
mod properties;

use holdover_wire::Protocol;

pub fn check(name: &str, recording: &[u8]) {
    let protocol = Protocol::ALL.iter().find(|protocol| protocol.name == name).unwrap();
    let (chunks, length) = (chunks::parse(recording), 1 + recording.len() % 32);
    let pieces =
        chunks.iter().flat_map(|(from, data)| data.chunks(length).map(|piece| (*from, piece)));
    properties::check(protocol, &chunks, &pieces.collect::<Vec<_>>());
}
