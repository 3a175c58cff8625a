//! What must hold for any bytes. The fuzz targets share it.

use holdover_wire::{Frame, FrameKind, Protocol, RequestFault, Segment, Side, Transcript};

use super::chunks::Chunk;

/// Checks a conversation, and the same one in smaller `pieces`.
pub(crate) fn check(protocol: &Protocol, chunks: &[Chunk<'_>], pieces: &[Chunk<'_>]) {
    assert_eq!(frames(protocol, chunks), frames(protocol, pieces), "{}", protocol.name);
    let transcript = transcript(chunks);
    for turn in &transcript.turns {
        assert!(transcript.start_ns(turn).is_some());
        assert!(transcript.answer(turn).is_none_or(|answer| *answer.segments.end() < chunks.len()));
    }
    let Some(create) = protocol.interceptor else { return };
    let mut idle = create();
    for (from, data) in pieces {
        idle.feed(*from, data);
        let output = idle.flush();
        assert!(output.to[*from].is_empty());
        assert_eq!(output.to.concat(), *data, "a proxy without a fault changed the traffic");
    }
    let mut active = create();
    for (from, data) in chunks {
        if let (Side::Client, Some(stream)) = (from, active.next_request(data)) {
            let faults: Vec<_> = RequestFault::one_of_each_name(protocol.faults).collect();
            active.take(stream, faults[data.len() % faults.len()]);
        }
        active.arm(&protocol.faults[data.len() % protocol.faults.len()..]);
        active.aim(protocol.faults);
        active.feed(*from, data);
        for stream in active.flush().to_retries.into_keys() {
            active.feed_retry(stream, data, false);
        }
    }
}

/// The time of each chunk is its index.
pub(crate) fn transcript(chunks: &[Chunk<'_>]) -> Transcript {
    let segment = |(at_ns, &(from, data)): (u64, &Chunk<'_>)| Segment {
        from,
        at_ns,
        data: data.to_vec().into(),
    };
    Transcript::of((0..).zip(chunks).map(segment).collect())
}

fn frames(protocol: &Protocol, chunks: &[Chunk<'_>]) -> [Vec<Frame>; 2] {
    let (mut codec, mut frames, mut sent) = ((protocol.codec)(), [Vec::new(), Vec::new()], [0; 2]);
    for &(from, data) in chunks {
        let out = &mut frames[from];
        if out.last().is_none_or(|last: &Frame| last.kind != FrameKind::Undecoded) {
            codec.feed(from, data, out);
            sent[from] += data.len();
            assert!(out.last().is_none_or(|last| last.bytes.end <= sent[from]));
        }
    }
    frames
}
