//! `msync` and `O_DSYNC` make only their own pages durable.

use std::fs::{self, File, OpenOptions};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::ptr::null_mut;
use std::sync::mpsc;
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::random::Seed;
use holdover::world::{World, WorldConfig};

const PAGE: usize = 4096;

/// The first byte of each of three pages, after `change` and a power loss.
fn survivors(change: fn(&File)) -> Vec<u8> {
    let (mut world, (sender, found)) =
        (World::new(Seed(1), WorldConfig::default()), mpsc::channel());
    world.host("store", move || {
        let sender = sender.clone();
        async move {
            if let Ok(bytes) = fs::read("/pages") {
                sender.send(bytes.into_iter().step_by(PAGE).collect()).unwrap();
            } else {
                fs::write("/pages", [b'-'; 3 * PAGE]).unwrap();
                let file = OpenOptions::new().read(true).write(true).open("/pages").unwrap();
                file.sync_all().unwrap();
                File::open("/").unwrap().sync_all().unwrap();
                change(&file);
            }
            std::future::pending::<()>().await;
        }
    });
    let fault = Fault::Crash { host: "store".into(), restart_after_us: 1_000 };
    world.plan(PlannedFault { trigger: Trigger::At { at_us: 100_000 }, fault }).unwrap();
    let _ = world.run_until(Duration::from_secs(1));
    found.try_recv().unwrap()
}

#[test]
fn a_synchronous_write_leaves_other_pages_unsynced() {
    let found = survivors(|file| {
        file.write_all_at(b"n", 0).unwrap();
        let synchronous = OpenOptions::new().write(true).custom_flags(libc::O_DSYNC).open("/pages");
        synchronous.unwrap().write_all_at(b"e", PAGE as u64).unwrap();
    });
    assert_eq!(found, b"-e-");
}

#[test]
fn a_sync_of_one_mapped_page_leaves_the_others_unsynced() {
    // SAFETY: all accesses are within the two mapped pages.
    let found = survivors(|file| unsafe {
        let (access, offset) = (libc::PROT_READ | libc::PROT_WRITE, PAGE.try_into().unwrap());
        let start =
            libc::mmap(null_mut(), 2 * PAGE, access, libc::MAP_SHARED, file.as_raw_fd(), offset);
        start.cast::<u8>().write_bytes(b'w', 2 * PAGE);
        assert_eq!(libc::msync(start.byte_add(PAGE), 1, libc::MS_SYNC), 0);
    });
    assert_eq!(found, b"--w");
}
