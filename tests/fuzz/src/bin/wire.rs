//! Any conversation on one connection, through a proxy fault and the decoders of all protocols.
//!
//! The first byte selects the fault. The parts after it are separated by 0xff, and the client and the
//! server take turns to send them.

#![no_main]
#![allow(dead_code, unused_imports, reason = "the module is private to the harness")]

#[path = "../../../../sim/harness/src/wire/mod.rs"]
mod wire;

use std::future::pending;
use std::time::Duration;

use holdover_engine::net::{TcpListener, TcpStream};
use holdover_engine::{evidence, fault, random, time, world};
use holdover_harness::plan;
use tokio::io::AsyncWriteExt as _;

use fault::{PlannedFault, ProxyFault, ProxyFaultKind, Trigger};
use world::{HostOptions, RunEnd, World, WorldConfig};

const TURN: Duration = Duration::from_millis(50);

async fn talk(mut stream: TcpStream, parts: Vec<Vec<u8>>) {
    for part in parts {
        let _ = stream.write_all(&part).await;
        time::sleep(2 * TURN).await;
    }
    pending::<()>().await;
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((selector, data)) = data.split_first() else { return };
    let parts = || data.split(|byte| *byte == 0xff).map(Vec::from).take(16);
    let (requests, responses): (Vec<_>, Vec<_>) =
        (parts().step_by(2).collect(), parts().skip(1).step_by(2).collect());
    let mut world = World::new(random::Seed(1), WorldConfig::default());
    let options = HostOptions { plain_timers: false };
    world.host_with("server", options, move || {
        let responses = responses.clone();
        async move {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            let Ok((stream, _)) = listener.accept().await else { return };
            time::sleep(TURN).await;
            talk(stream, responses).await;
        }
    });
    world.host_with("client", options, move || {
        let requests = requests.clone();
        async move { talk(TcpStream::connect("server:80").await.unwrap(), requests).await }
    });
    let fault = ProxyFaultKind::ALL.get(usize::from(selector % 16)).map(|kind| PlannedFault {
        trigger: Trigger::BeforePacket { from: "client".into(), to: "server".into(), nth: 1 },
        fault: ProxyFault::new("client", "server", *kind).into(),
    });
    if let Some(planned) = &fault {
        world.plan(planned.clone()).unwrap();
    }
    let capture = wire::Capture::default();
    capture.attach_at_both_ends(&mut world);
    let end = world.run_until(20 * TURN);
    assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");

    let labels = capture.labels_for(fault.as_slice());
    capture.calls(&labels);
    capture.anchors();
    if let Some(planned) = &fault {
        labels.describe(planned);
    }
});
