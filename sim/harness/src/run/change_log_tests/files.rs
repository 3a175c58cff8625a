//! Plain files on the simulated disk.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::time::Duration;

use holdover_engine::fs;
use holdover_history::changes::ItemId;
use holdover_history::state::read_back::Model;
use holdover_history::state::{FilePath, Record};

use super::{observe, random_writes, seeds};
use crate::database::Database;
use crate::random::Seed;
use crate::system::AnySystem;
use crate::time::sleep;

/// `ID` and `MARK` are replaced.
const WRITES: [&str; 8] = [
    "create /data/a/ID -",
    "write /data/a/ID MARK",
    "append /data/a/ID MARK",
    "append /data/a/list MARK",
    "sync /data/a/ID -",
    "rename /data/a/ID /data/a/2",
    "rename /data/a /data/ID",
    "remove /data/a/ID -",
];

fn carry_out(write: &str) -> io::Result<()> {
    fs::create_dir_all("/data/a")?;
    match Vec::from_iter(write.split(' '))[..] {
        ["create", path, _] => fs::File::create(path).map(drop),
        ["write", path, mark] => fs::write(path, format!("{mark}\n")),
        ["append", path, mark] => {
            writeln!(fs::OpenOptions::new().create(true).append(true).open(path)?, "{mark:.<300}")
        }
        ["sync", path, _] => fs::File::open(path)?.sync_all().and(fs::sync_dir("/data/a")),
        ["rename", from, to] => fs::rename(from, to),
        [_, path, _] => fs::remove_file(path),
        _ => unreachable!("each write has three words"),
    }
}

fn system(seed: Seed) -> AnySystem {
    let system = crate::system("changes", move |world| {
        world.host("db", move || async move {
            for round in 0..80 {
                for write in random_writes(seed, &round.to_string(), &WRITES) {
                    let _ = carry_out(&write);
                }
                sleep(Duration::from_millis(60)).await;
            }
        });
        world.client("user", || sleep(Duration::from_secs(10)));
    });
    system.database(Database::files("db")).into()
}

#[test]
fn the_log_leads_to_the_last_files() {
    let mut loss_count = 0;
    for seed in seeds() {
        let mut last = BTreeMap::new();
        let ((), history) = observe(
            seed,
            &system(seed),
            |_| (),
            |execution, history| {
                history.state =
                    Some(execution.read_state(history, &Model::default()).unwrap().state);
                execution.world.read_disk("db", |disk| {
                    disk.for_each_file(0, &mut |path, content, _| {
                        let path = String::from_utf8(path.into()).unwrap();
                        let file = Record::of_file(&"db".into(), FilePath::new(&path, ""), content);
                        last.insert(ItemId::File { path }, file.into_version());
                    });
                });
            },
        );
        let [log] = &history.state.as_ref().unwrap().file_logs[..] else { panic!("no log") };
        let changes = log.changes(&history, 0, usize::MAX, |_, _| true).unwrap();
        assert!(changes.len() > 100, "{seed:?}");
        loss_count += changes.iter().filter(|change| change.by.is_none()).count();
        let mut folded = BTreeMap::new();
        for change in changes {
            assert_eq!(folded.remove(&change.item), change.before, "{seed:?}");
            folded.extend(change.after.map(|version| (change.item, version)));
        }
        assert_eq!(folded, last, "{seed:?}");
    }
    assert!(loss_count > 0);
}
