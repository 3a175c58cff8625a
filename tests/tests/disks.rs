//! The effects of disk faults on ordinary file code.

#[cfg(target_os = "linux")]
mod real;
mod sweeps;

use std::io::{ErrorKind, Seek as _, SeekFrom, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::time::Duration;

use holdover::fault::{DiskFault, FOR_EVER_US, Fault, PlannedFault, Trigger};
use holdover::fs::{self, File, OpenOptions};
use holdover::net::{TcpListener, TcpStream};
use holdover::point;
use holdover::random::Seed;
use holdover::time::sleep;
use holdover_engine::world::syscall::file as call;
use holdover_engine::world::{self, HostOptions, RunEnd, World, WorldConfig};
use holdover_tests::Diary;
use libc::{O_DIRECT, O_DSYNC, O_SYNC};
use tokio::io::AsyncReadExt;

const REGISTERED: HostOptions = HostOptions { plain_timers: false };

/// A world with one host, and its diary.
struct Scene {
    world: World,
    diary: Diary,
}

impl Scene {
    fn new<F: Future<Output = ()> + 'static>(boot: impl Fn(Diary) -> F + 'static) -> Self {
        let mut world = World::new(Seed(1), WorldConfig::default());
        let diary = Diary::default();
        let of_host = diary.clone();
        world.host_with("worker", REGISTERED, move || boot(of_host.clone()));
        Self { world, diary }
    }

    fn at(mut self, at_ms: u64, fault: DiskFault) -> Self {
        let trigger = Trigger::At { at_us: at_ms * 1_000 };
        self.world.plan(PlannedFault { trigger, fault: Fault::Disk(fault) }).unwrap();
        self
    }

    /// Runs the world, and returns the host's notes without their times.
    fn notes(self) -> Vec<String> {
        self.run().entries().into_iter().map(|(_, note)| note).collect()
    }

    fn run(mut self) -> Diary {
        let end = self.world.run_until(Duration::from_secs(10));
        assert!(matches!(end, RunEnd::Deadline | RunEnd::Idle), "{end:?}");
        self.diary
    }
}

fn host() -> String {
    "worker".into()
}

fn tear(kept_bytes: u64) -> DiskFault {
    DiskFault::Tear { host: host(), kept_bytes, restart_after_us: 100_000 }
}

fn restore(age_ms: u64) -> DiskFault {
    DiskFault::Restore { host: host(), age_us: age_ms * 1_000, restart_after_us: 100_000 }
}

fn append(path: &str, text: &str) -> std::io::Result<File> {
    let mut file = OpenOptions::new().append(true).create(true).open(path)?;
    file.write_all(text.as_bytes())?;
    Ok(file)
}

fn append_durably(path: &str, text: &str) -> std::io::Result<()> {
    append(path, text)?.sync_all()?;
    fs::sync_dir("/")
}

fn content(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| format!("{:?}", error.kind()))
}

async fn until(at_ms: u64) {
    let now = holdover::time::unix_now().unix_ns - world::START_UNIX_NS;
    sleep(Duration::from_millis(at_ms).saturating_sub(Duration::from_nanos(now))).await;
}

#[test]
fn a_torn_write_keeps_its_first_bytes() {
    for (kept_bytes, found) in [(0, "synced"), (1, "synced1"), (3, "synced123"), (99, "synced123")]
    {
        let scene = Scene::new(|diary| async move {
            if fs::exists("/log") {
                return diary.note(content("/log"));
            }
            append_durably("/log", "synced").unwrap();
            append("/other", "lost").unwrap();
            append("/log", "1234").unwrap();
            std::future::pending::<()>().await;
        });
        scene.at(100, tear(kept_bytes)).run().assert_entries(&[(200, found)]);
    }
}

#[test]
fn a_write_that_was_synced_or_never_had_a_name_is_not_torn() {
    let scene = Scene::new(|diary| async move {
        if fs::exists("/log") {
            diary.note(content("/log"));
            return diary.note(content("/nameless"));
        }
        append("/log", "earlier").unwrap();
        append_durably("/log", ", synced").unwrap();
        append("/nameless", "1234").unwrap();
        std::future::pending::<()>().await;
    });
    scene.at(100, tear(99)).run().assert_entries(&[(200, "earlier, synced"), (200, "NotFound")]);
}

/// The flags do not sync the file's name, which belongs to its directory.
#[test]
fn synchronous_writes_are_durable() {
    for (flags, found) in [(0, "synced"), (O_DSYNC, "synced123"), (O_SYNC, "synced123")] {
        let diary = Scene::new(move |diary| async move {
            diary.note(content("/log"));
            append_durably("/log", "synced").unwrap();
            let mut log = OpenOptions::new().append(true).custom_flags(flags).open("/log").unwrap();
            log.write_all(b"123").unwrap();
            sleep(Duration::MAX).await;
        })
        .at(10, tear(0))
        .run();
        assert_eq!(diary.entries()[1].1, found);
    }
}

#[test]
fn direct_io_must_be_block_aligned() {
    for block_bytes in [512, 4_096] {
        let config = WorldConfig { block_bytes, ..WorldConfig::default() };
        let mut world = World::new(Seed(1), config);
        world.client("worker", move || async move {
            let mut options = OpenOptions::new();
            options.read(true).write(true).create(true).custom_flags(O_DIRECT);
            let file = options.open("/log").unwrap();
            for (offset, length) in [(0, 100), (0, 512), (512, 4_096), (4_096, 4_096)] {
                let is_whole = [offset, length].iter().all(|bytes| bytes % block_bytes == 0);
                let mut bytes = vec![1; usize::try_from(length).unwrap()];
                assert_eq!(file.write_at(&bytes, offset).is_ok(), is_whole);
                assert_eq!(file.read_at(&mut bytes, offset).is_ok(), is_whole);
            }
        });
        assert_eq!(world.run_until_clients_end(Duration::from_secs(1)), RunEnd::Stopped);
    }
}

#[test]
fn a_host_can_be_booted_manually_after_a_torn_write() {
    let mut scene = Scene::new(|diary| async move {
        diary.note("boots");
        sleep(Duration::from_secs(8)).await;
    });
    let tear = DiskFault::Tear { host: host(), kept_bytes: 1, restart_after_us: FOR_EVER_US };
    let _ = scene.world.run_until(Duration::from_secs(1));
    scene.world.by_hand().strike(Fault::Disk(tear));
    let _ = scene.world.run_until(Duration::from_secs(2));
    assert_eq!(scene.diary.entries().len(), 1);
    scene.world.by_hand().bounce("worker");
    assert_eq!(scene.run().entries().len(), 2);
}

#[test]
fn a_write_to_a_removed_file_is_not_torn() {
    let scene = Scene::new(|diary| async move {
        diary.note(content("/journal"));
        append("/journal", "1234").unwrap();
        fs::remove_file("/journal").unwrap();
        std::future::pending::<()>().await;
    });
    scene.at(100, tear(3)).run().assert_entries(&[(0, "NotFound"), (200, "NotFound")]);
}

#[test]
fn a_failing_disk_refuses_writes_and_syncs_but_not_reads() {
    let scene = Scene::new(|diary| async move {
        let mut file = append("/log", "before").unwrap();
        append_durably("/log", "").unwrap();
        for at_ms in [150, 250] {
            until(at_ms).await;
            for outcome in [file.write_all(b", after"), file.sync_all(), fs::sync_dir("/")] {
                let error = outcome.err().map(|error| error.raw_os_error());
                diary.note(format!("{error:?}"));
            }
            diary.note(content("/log"));
        }
    });
    let error = "Some(Some(5))";
    scene.at(100, DiskFault::Fail { host: host(), for_us: 100_000 }).run().assert_entries(&[
        (150, error),
        (150, error),
        (150, error),
        (150, "before"),
        (250, "None"),
        (250, "None"),
        (250, "None"),
        (250, "before, after"),
    ]);
}

#[test]
fn a_slow_disk_blocks_the_process_at_each_call() {
    let scene = Scene::new(|diary| async move {
        let heart = diary.clone();
        tokio::task::spawn_local(async move {
            for at_ms in [120, 160, 400] {
                until(at_ms).await;
                heart.note("beat");
            }
        });
        until(110).await;
        let file = append("/log", "text").unwrap();
        point("written").await;
        diary.note("written");
        file.sync_all().unwrap();
        fs::sync_dir("/").unwrap();
        point("synced").await;
        diary.note("synced");
        until(350).await;
        append("/log", "more").unwrap();
        point("written").await;
        diary.note("written again");
    });
    let slow = DiskFault::Slow { host: host(), by_us: 50_000, for_us: 200_000 };
    scene.at(100, slow).run().assert_entries(&[
        (160, "written"),
        // The two syncs block the whole process, including its heartbeat.
        (260, "beat"),
        (260, "beat"),
        (260, "synced"),
        (350, "written again"),
        (400, "beat"),
    ]);
}

#[test]
fn a_write_to_a_full_disk_is_partial() {
    let scene = Scene::new(|diary| async move {
        append_durably("/log", "1234").unwrap();
        until(150).await;
        let failed = append("/log", "abcdefgh").unwrap_err();
        diary.note(format!("{:?}", failed.kind() == ErrorKind::StorageFull));
        diary.note(content("/log"));
        // Overwriting needs no space.
        let mut file = OpenOptions::new().write(true).open("/log").unwrap();
        file.seek(SeekFrom::Start(2)).unwrap();
        file.write_all(b"56").unwrap();
        file.sync_all().unwrap();
        diary.note(content("/log"));
        until(250).await;
        append("/log", "!").unwrap();
        diary.note(content("/log"));
    });
    let full = DiskFault::Fill { host: host(), free_bytes: 3, for_us: 100_000 };
    scene.at(100, full).run().assert_entries(&[
        (150, "true"),
        (150, "1234abc"),
        (150, "1256abc"),
        (250, "1256abc!"),
    ]);
}

/// Notes the file's contents at each start, then appends a digit every 100 ms.
async fn counter(diary: Diary) {
    diary.note(format!("{} after {} restores", content("/d/log"), world::restores()));
    if !fs::exists("/d") {
        fs::create_dir("/d").unwrap();
        fs::sync_dir("/").unwrap();
    }
    loop {
        sleep(Duration::from_millis(100)).await;
        let digit = (content("/d/log").replace("NotFound", "").len() + 1).to_string();
        append_durably("/d/log", &digit).unwrap();
        fs::sync_dir("/d").unwrap();
        append("/d/unsynced", &digit).unwrap();
        if digit == "7" {
            return;
        }
    }
}

#[test]
fn a_restore_reverts_the_disk_and_is_visible_to_the_process() {
    Scene::new(counter).at(550, restore(200)).run().assert_entries(&[
        (0, "NotFound after 0 restores"),
        // The third digit was written at 300 ms.
        (650, "123 after 1 restores"),
    ]);
}

/// A backup includes even a sync that completed just before it.
#[test]
fn a_backup_holds_the_last_sync_before_it() {
    let writer = |diary: Diary| async move {
        diary.note(content("/log"));
        for digit in ["1", "2", "3"] {
            append_durably("/log", digit).unwrap();
            sleep(Duration::from_micros(400)).await;
        }
    };
    Scene::new(writer).at(550, restore(200)).run().assert_entries(&[(0, "NotFound"), (650, "123")]);
}

#[test]
fn a_restore_from_before_the_first_backup_gives_an_empty_disk() {
    Scene::new(counter)
        .at(550, restore(60_000))
        .run()
        .assert_entries(&[(0, "NotFound after 0 restores"), (650, "NotFound after 1 restores")]);
}

#[test]
fn writes_after_a_restore_are_backed_up() {
    Scene::new(counter).at(550, restore(200)).at(1_000, restore(100)).run().assert_entries(&[
        (0, "NotFound after 0 restores"),
        (650, "123 after 1 restores"),
        (1_100, "12345 after 2 restores"),
    ]);
}

#[test]
fn backups_start_when_a_restore_is_planned() {
    for (age_ms, found) in [(40, "12345 after 1 restores"), (450, "NotFound after 1 restores")] {
        let mut scene = Scene::new(counter);
        let _ = scene.world.run_until(Duration::from_millis(250));
        scene
            .at(550, restore(age_ms))
            .run()
            .assert_entries(&[(0, "NotFound after 0 restores"), (650, found)]);
    }
}

#[test]
fn a_host_that_stops_itself_is_silent_and_boots_again() {
    let mut scene = Scene::new(|diary| async move {
        diary.note(content("/log"));
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        let (_stream, _) = listener.accept().await.unwrap();
        append_durably("/log", "synced").unwrap();
        append("/log", " and not").unwrap();
        world::fail_stop(Duration::from_millis(300)).await;
    });
    let diary = scene.diary.clone();
    scene.world.host_with("client", REGISTERED, move || {
        let diary = diary.clone();
        async move {
            until(100).await;
            let mut stream = TcpStream::connect("worker:80").await.unwrap();
            let silence = holdover::time::timeout(Duration::from_millis(250), stream.read_u8());
            diary.note(format!("silence: {}", silence.await.is_err()));
        }
    });
    let diary = scene.run();
    let entries = diary.entries();
    let notes: Vec<_> = entries.iter().map(|entry| entry.1.as_str()).collect();
    assert_eq!(notes, ["NotFound", "silence: true", "synced"]);
    assert!((400..500).contains(&entries[2].0), "{entries:?}");
}

#[test]
fn faults_of_one_kind_end_one_by_one() {
    let scene = Scene::new(|diary| async move {
        for at_ms in [150, 250, 350, 450] {
            until(at_ms).await;
            let outcome = append("/log", "12345678");
            diary.note(if outcome.is_ok() { "written" } else { "failed" });
        }
    });
    let fail = |for_us| DiskFault::Fail { host: host(), for_us };
    let fill = |free_bytes, for_us| DiskFault::Fill { host: host(), free_bytes, for_us };
    scene
        .at(100, fail(200_000))
        .at(110, fail(100_000))
        .at(310, fill(100, 100_000))
        .at(320, fill(4, 20_000))
        .run()
        .assert_entries(&[(150, "failed"), (250, "failed"), (350, "failed"), (450, "written")]);
}

#[test]
fn healing_ends_every_disk_fault() {
    let for_us = 1_000_000_000;
    let faults = [
        DiskFault::Tear { host: host(), kept_bytes: 1, restart_after_us: for_us },
        DiskFault::Fail { host: host(), for_us },
        DiskFault::Slow { host: host(), by_us: for_us, for_us },
        DiskFault::Fill { host: host(), free_bytes: 2, for_us },
        DiskFault::Restore { host: host(), age_us: 1, restart_after_us: for_us },
    ];
    for fault in faults {
        let mut scene = Scene::new(|diary| async move {
            loop {
                if append_durably("/log", "1234").is_ok() {
                    point("written").await;
                    diary.note("written");
                }
                sleep(Duration::from_millis(100)).await;
            }
        })
        .at(250, fault.clone());
        scene.world.heal_at(Duration::from_secs(2));
        let _ = scene.world.run_until(Duration::from_secs(3));
        let entries = scene.diary.entries();
        assert!(entries.iter().all(|entry| !(301..2_000).contains(&entry.0)), "{fault}");
        assert!(entries.iter().filter(|entry| entry.0 >= 2_000).count() >= 9, "{fault}");
    }
}

#[test]
fn outside_of_a_simulation_the_same_code_uses_the_real_disk() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name);
    fs::write(path("b"), "text").unwrap();
    fs::create_dir(path("a")).unwrap();
    fs::sync_dir(directory.path()).unwrap();
    assert_eq!(std::fs::read_to_string(path("b")).unwrap(), "text");
    let entries = fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path());
    assert!(entries.eq([path("a"), path("b")]));
    assert!(
        fs::metadata(path("a")).unwrap().is_dir() && fs::metadata(path("b")).unwrap().is_file()
    );
    fs::rename(path("b"), path("c")).unwrap();
    assert!(!fs::exists(path("b")) && std::fs::exists(path("c")).unwrap());
    assert_eq!(world::restores(), 0);
}

#[test]
fn the_clock_advances_during_a_slow_call() {
    let scene = Scene::new(|diary| async move {
        until(20).await;
        let start = holdover::time::Instant::now();
        append("/log", "x").unwrap().sync_all().unwrap();
        diary.note(format!("{:?}", start.elapsed()));
        sleep(Duration::from_secs(1)).await;
        diary.note(format!("{:?}", start.elapsed()));
    });
    let mut scene =
        scene.at(10, DiskFault::Latency { host: host(), by_us: 1_000_000, for_us: 5_000_000 });
    // Healing during the call must not turn the clock back.
    scene.world.heal_at(Duration::from_secs(1));
    assert_eq!(scene.notes(), ["2s", "3s"]);
}

#[test]
fn a_retried_sync_succeeds_without_writing() {
    let scene = Scene::new(|diary| async move {
        append_durably("/log", "a").unwrap();
        until(20).await;
        let file = append("/log", "b").unwrap();
        assert_eq!(file.sync_all().unwrap_err().raw_os_error(), Some(libc::EIO));
        file.sync_all().unwrap();
        diary.note(content("/log"));
        drop(file);
        diary.note(content("/log"));
    });
    let scene = scene.at(10, DiskFault::FailSync { host: host(), for_us: 50_000 });
    assert_eq!(scene.notes(), ["ab", "a\0"]);
}

#[test]
fn metadata_operations_fail_as_predicted() {
    let fail = |no_space| DiskFault::FailMetadata { host: host(), no_space, for_us: 50_000 };
    let cases = [
        (fail(true), [Some(libc::ENOSPC), None]),
        (fail(false), [Some(libc::EIO); 2]),
        (DiskFault::Fail { host: host(), for_us: 50_000 }, [Some(libc::EIO); 2]),
    ];
    for (fault, [adding, other]) in cases {
        let scene = Scene::new(move |diary| async move {
            call::defer_delays();
            let file = append("/log", "a").unwrap();
            fs::create_dir("/empty").unwrap();
            until(20).await;
            let code = |result: std::io::Result<()>| result.err()?.raw_os_error();
            let results = [
                call::metadata_error(true).unwrap(),
                fs::rename("/log", "/new"),
                fs::hard_link("/log", "/new"),
                fs::create_dir("/new"),
                File::create("/new").map(drop),
            ];
            assert_eq!(results.map(code), [adding; 5]);
            let results = [
                call::metadata_error(false).unwrap(),
                file.set_len(0),
                File::create("/log").map(drop),
                file.set_permissions(file.metadata().unwrap().permissions()),
                fs::remove_dir("/empty"),
                fs::remove_file("/log"),
            ];
            assert_eq!(results.map(code), [other; 6]);
            diary.note(content("/new"));
        });
        assert_eq!(scene.at(10, fault).notes(), ["NotFound"]);
    }
}

#[test]
fn an_external_process_serves_its_own_delays_and_has_atomic_sectors() {
    let scene = Scene::new(|diary| async move {
        if fs::exists("/control") {
            return diary.note(content("/control").matches('b').count().to_string());
        }
        call::defer_delays();
        call::adopt(b"/control", call::Type::File, 0o600, &[b'a'; 1_024]).unwrap().unwrap();
        until(20).await;
        let file = call::open(call::HERE, b"/control", libc::O_WRONLY, 0).unwrap().unwrap();
        call::write_at(file, &[std::io::IoSlice::new(&[b'b'; 1_024])], 0).unwrap().unwrap();
        until(21).await;
        diary.note(format!("{:?}", [call::take_delay(), call::take_delay()]));
    });
    let scene = scene
        .at(10, DiskFault::Slow { host: host(), by_us: 1_000_000, for_us: 50_000 })
        .at(10, DiskFault::Latency { host: host(), by_us: 2_000_000, for_us: 50_000 });
    assert_eq!(scene.at(30, tear(700)).notes(), ["[3s, 0ns]", "512"]);
}

#[test]
fn a_large_file_takes_thousands_of_small_synced_writes() {
    let scene = Scene::new(|diary| async move {
        if let Ok(bytes) = fs::read("/wal") {
            return diary.note(bytes.chunks(8_192).filter(|page| page[0] == 1).count().to_string());
        }
        let file = File::create("/wal").unwrap();
        fs::sync_dir("/").unwrap();
        for page in 0..2_048 {
            file.write_all_at(&[0; 8_192], page * 8_192).unwrap();
        }
        for page in 0..2_048 {
            file.sync_data().unwrap();
            file.write_all_at(&[1; 8_192], page * 8_192).unwrap();
        }
    });
    let loss = DiskFault::PowerLoss { host: host(), survivors: 0, restart_after_us: 1_000 };
    assert_eq!(scene.at(10, loss).notes(), ["2047"]);
}

/// In each plan, a packet that was sent just before a slow sync triggers a kill or a crash.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_packet_trigger_does_not_separate_a_slow_sync_from_its_events() {
    let plans = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/disks/slow-sync");
    let corpus = holdover::sweep::Corpus::load(plans.as_ref()).unwrap();
    let replayed = corpus.replay(&holdover_reference::Reference::of).unwrap();
    assert_eq!(replayed.iter().map(|one| one.shown.found()).collect::<Vec<_>>(), ["none"; 4]);
}
