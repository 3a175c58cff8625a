//! The cache of prepared data.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::thread;

use holdover::process::{Postgres, Redis};

use crate::support::{assert_prints, is_child, is_skipped, run, this_test, with_client};

const NOBODY: u32 = 65534;

/// The digests of runs that read the times and random values in freshly prepared data.
fn digests() -> String {
    let postgres = Postgres::new().init_sql("CREATE TABLE t AS SELECT now(), gen_random_uuid()");
    let query = r"expect t $(sql 'SELECT now < pg_postmaster_start_time() FROM t')
        sql 'SELECT * FROM t, pg_control_system()'";
    let redis = Redis::new().init_commands("XADD stream * key value");
    let runs = [(postgres.prepare(), query), (redis.prepare(), "redis xrange stream - +")].map(
        |(server, script)| {
            let run = run(&with_client(server.unwrap(), script), &[]);
            assert_eq!(run.finding, None);
            hex::encode(run.digest)
        },
    );
    runs.join(" ")
}

/// If the test runs as root, two of its three processes do not.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn concurrent_processes_and_other_users_prepare_the_same_data() {
    if is_skipped() {
        return;
    }
    if is_child() {
        return println!("{}", digests());
    }
    let caches = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [own, shared] = [caches[0].path(), caches[1].path()];
    let first = assert_prints(this_test().env("HOLDOVER_CACHE", own), &["1 passed"]);
    let digests: Vec<_> = first.split_whitespace().filter(|word| word.len() == 64).collect();
    assert_eq!(digests.len(), 2, "{first}");

    fs::set_permissions(shared, Permissions::from_mode(0o777)).unwrap();
    thread::scope(|scope| {
        for mut child in [this_test(), this_test()] {
            if own.metadata().unwrap().uid() == 0 {
                child.uid(NOBODY).gid(NOBODY);
            }
            child.env("HOLDOVER_CACHE", shared.join("a, b: c")).current_dir("/");
            let digests = &digests;
            scope.spawn(move || assert_prints(&mut child, digests));
        }
    });
}

#[test]
fn an_edited_init_file_takes_effect() {
    if is_skipped() {
        return;
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    for value in [1, 2] {
        fs::write(&file, format!("\u{feff}SET key {value}\r\n")).unwrap();
        let server = Redis::new().init_file(file.path()).prepare().unwrap();
        let system = with_client(server, &format!("expect {value} $(redis get key)"));
        assert_eq!(run(&system, &[]).finding, None);
    }
}
