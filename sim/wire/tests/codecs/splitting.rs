//! TCP may split a stream at any byte, which must change no frame.

use fastrand::Rng;
use holdover_wire::{Connection, Protocol};

use crate::chunks::{self, Chunk};
use crate::{properties, recordings};

fn split<'a>(chunks: &[Chunk<'a>], mut length: impl FnMut() -> usize) -> Vec<Chunk<'a>> {
    let mut pieces = Vec::new();
    for &(from, mut data) in chunks {
        while !data.is_empty() {
            pieces.push((from, data.split_off(..length().min(data.len())).unwrap()));
        }
    }
    pieces
}

#[test]
fn single_bytes_give_the_same_protocol_frames_and_pairs() {
    let follow = |chunks: &[Chunk<'_>]| {
        let mut connection = Connection::default();
        let paired: Vec<_> =
            chunks.iter().flat_map(|(from, data)| connection.feed(*from, data)).collect();
        (connection.protocol(), paired)
    };
    for protocol in Protocol::ALL {
        for (name, recording) in recordings::of(protocol) {
            let chunks = chunks::parse(&recording);
            assert_eq!(
                follow(&split(&chunks, || 1)),
                (Some(*protocol), follow(&chunks).1),
                "{name}"
            );
        }
    }
}

#[test]
fn random_splits_change_no_frame_even_of_a_damaged_stream() {
    let seeds = if std::env::var_os("HOLDOVER_LONG").is_some() { 1000 } else { 16 };
    for protocol in Protocol::ALL {
        for (name, recording) in recordings::of(protocol) {
            for seed in 0..seeds {
                println!("{name}, seed {seed}");
                let (mut random, mut damaged) = (Rng::with_seed(seed), recording.clone());
                for _ in 0..seed % 4 {
                    damaged[random.usize(..recording.len())] = random.u8(..);
                }
                let (chunks, longest) = (chunks::parse(&damaged), 2 << random.u8(..8));
                properties::check(protocol, &chunks, &split(&chunks, || random.usize(1..=longest)));
            }
        }
    }
}
