//! The log of changes against a real PostgreSQL server, under random statements and crashes.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::io;
use std::time::Duration;

use holdover_engine::net::TcpStream;
use holdover_history::History;
use holdover_history::changes::Values;
use holdover_history::rows::Tables;
use holdover_process::Postgres;
use holdover_wire::postgres;
use memchr::memmem;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::random::{Seed, between};
use crate::run::execution::Execution;
use crate::run::{Purpose, execute};
use crate::system::AnySystem;
use crate::time::{sleep, timeout};
use crate::world::{HostOptions, machine};

/// Each write stores its own `mark`, so a row shows which statement has written it.
const SCHEMA: &str = r#"
CREATE TABLE kept (id int PRIMARY KEY, mark text, "odd ""name" bool, big text);
INSERT INTO kept SELECT id, 'first', NULL, (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 99) n)
    FROM generate_series(1, 3) id;
CREATE TABLE loose (mark text, amount numeric);
INSERT INTO loose VALUES ('first', 1), ('first', 1);
CREATE TABLE parts (id int PRIMARY KEY, mark text) PARTITION BY HASH (id);
CREATE TABLE part_0 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE part_1 PARTITION OF parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE TABLE audit (id serial PRIMARY KEY, mark text);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN INSERT INTO audit (mark) VALUES (NEW.mark); RETURN NULL; END $$;
CREATE TRIGGER noted AFTER INSERT ON parts FOR EACH ROW EXECUTE FUNCTION note();
CREATE VIEW shown AS SELECT * FROM kept;
CREATE FUNCTION touch(int, text) RETURNS void LANGUAGE sql AS 'UPDATE kept SET mark = $2 WHERE id = $1';
"#;

const MADE: &str = "CREATE TABLE IF NOT EXISTS made (id int PRIMARY KEY, mark text, other text)";

/// `ID` and `MARK` are replaced.
const WRITES: [&str; 11] = [
    "UPDATE kept SET mark = MARK, \"odd \"\"name\" = true WHERE id = ID",
    "UPDATE shown SET mark = MARK WHERE id = ID",
    "SELECT touch(ID, MARK)",
    "WITH seen AS (INSERT INTO loose VALUES (MARK, 1.50)) UPDATE kept SET mark = MARK WHERE id = 99",
    "UPDATE loose SET mark = MARK, amount = NULL WHERE amount > 1",
    "DELETE FROM loose WHERE amount IS NULL",
    "INSERT INTO parts VALUES (ID, MARK) ON CONFLICT (id) DO UPDATE SET mark = MARK",
    "TRUNCATE parts",
    "INSERT INTO made VALUES (ID, MARK, E'it''s\\n') ON CONFLICT (id) DO UPDATE SET mark = MARK",
    "UPDATE made SET id = id + 10, mark = MARK WHERE id = ID",
    "DELETE FROM made WHERE id = ID",
];

/// The steps of one transaction.
fn random_steps(seed: Seed, name: &str, only_made: bool) -> Vec<String> {
    let mut random = seed.stream(name);
    let count = between(&mut random, 1, 4);
    let mut steps = Vec::new();
    for step in 0..count {
        let form = between(&mut random, if only_made { 8 } else { 0 }, 10);
        let write = WRITES[usize::try_from(form).unwrap()]
            .replace("ID", &between(&mut random, 1, 3).to_string())
            .replace("MARK", &format!("'<{name} {step}>'"));
        if count > 1 && between(&mut random, 0, 4) == 0 {
            steps.extend(["SAVEPOINT s".into(), write, "ROLLBACK TO s".into()]);
        } else {
            steps.push(write);
        }
    }
    if count > 1 {
        steps.insert(0, "BEGIN".into());
        steps.push(if between(&mut random, 0, 5) == 0 { "ROLLBACK" } else { "COMMIT" }.into());
    }
    steps
}

async fn send(database: &str, statements: &[String]) -> io::Result<()> {
    let mut server = TcpStream::connect("db:5432").await?;
    let options = format!("\0\x03\0\0user\0postgres\0database\0{database}\0\0");
    let start =
        [&u32::try_from(options.len() + 4).unwrap().to_be_bytes(), options.as_bytes()].concat();
    for message in [start].into_iter().chain(statements.iter().map(|text| postgres::query(text))) {
        server.write_all(&message).await?;
        loop {
            let tag = server.read_u8().await?;
            let mut body = vec![0; server.read_u32().await? as usize - 4];
            server.read_exact(&mut body).await?;
            if tag == b'Z' {
                break;
            }
        }
    }
    Ok(())
}

fn system(seed: Seed) -> AnySystem {
    let write = move |name: &'static str, database: &'static str| async move {
        sleep(Duration::from_secs(3)).await;
        _ = send("postgres", &[format!("CREATE DATABASE {database}")]).await;
        _ = send(database, &[MADE.into()]).await;
        for round in 0..15 {
            let steps = random_steps(seed, &format!("{name} {round}"), database != "postgres");
            if !matches!(timeout(Duration::from_secs(2), send(database, &steps)).await, Ok(Ok(())))
            {
                sleep(Duration::from_secs(1)).await;
            }
        }
    };
    let system = crate::system("changes", move |world| {
        world.program("db", Postgres::new().init_sql(SCHEMA));
        for (name, database) in [("ann", "postgres"), ("bob", "postgres"), ("cat", "later")] {
            world.client_with(name, HostOptions { plain_timers: false }, move || {
                write(name, database)
            });
        }
    });
    system.into()
}

fn rows(tables: &Tables) -> Vec<(String, Values)> {
    let mut rows = Vec::new();
    for table in tables {
        let names = || table.columns.iter().map(|column| column.name.clone());
        rows.extend(
            table.rows.iter().map(|row| (table.path.clone(), names().zip(row.clone()).collect())),
        );
    }
    rows.sort();
    rows
}

/// The first and the last rows of a run, and its history.
fn observe(seed: Seed) -> (Tables, Tables, History) {
    let mut random = seed.stream("faults");
    let mut planned = |fault| PlannedFault {
        trigger: Trigger::At { at_us: between(&mut random, 3_050_000, 3_400_000) },
        fault,
    };
    let (host, restart_after_us) = (String::from("db"), 1_000);
    let faults = vec![
        planned(Fault::ClockStep {
            host: host.clone(),
            by_us: if seed.0.is_multiple_of(2) { 7_000_000 } else { -7_000_000 },
        }),
        planned(Fault::Crash { host, restart_after_us }),
    ];
    let system = system(seed).without_verdict();
    let plan = Plan { seed, ..Plan::new(system.simplest(), 0) };
    let mut result = None;
    let mut serve = |execution: &mut Execution<'_>| {
        for fault in &faults {
            execution.world.plan(fault.clone()).unwrap();
        }
        execution.wait_until(2_000_000_000).unwrap();
        let first = execution.read_rows_promptly().unwrap().tables.unwrap();
        execution.wait_until(60_000_000_000).unwrap();
        let last = execution.read_rows_promptly().unwrap().tables.unwrap();
        let mut history = execution.history();
        history.set_tables(last.clone());
        assert_eq!(execution.world.faults_fired().len(), faults.len());
        result = Some((first, last, history));
    };
    execute(&system, &plan, |_| (), Purpose::Serve(&mut serve), |_, _| ()).unwrap();
    result.unwrap()
}

#[test]
fn folding_the_changes_over_the_first_rows_gives_the_last() {
    if holdover_process::check_machine().is_err() || Postgres::new().locate().is_err() {
        return assert!(std::env::var_os("CI").is_none(), "this test needs PostgreSQL");
    }
    let seeds = if std::env::var_os("HOLDOVER_LONG").is_some() { 0..60 } else { 0..4 };
    for seed in seeds.map(Seed) {
        let (first, last, history) = machine::on_its_own(|| observe(seed));
        let mut folded = rows(&first);
        assert!(history.changes.len() > 15, "{seed:?}");
        for change in &history.changes {
            let is_own = |path: &String| **path == *change.collection;
            if change.is_truncation() {
                folded.retain(|(path, _)| !is_own(path));
            }
            if let Some(old) = &change.before {
                let place = folded.iter().position(|(path, row)| is_own(path) && row == old);
                folded.swap_remove(
                    place.unwrap_or_else(|| panic!("{seed:?}: no row for {change:?}")),
                );
            }
            let call = change.by.as_ref().and_then(|by| by.call);
            let statement =
                &history.operations[call.unwrap_or_else(|| panic!("{seed:?}: {change:?}"))];
            if let Some(new) = &change.after {
                let mark = new["mark"].as_ref().unwrap();
                let is_author = memmem::find(&statement.sent.concat(), mark.as_bytes()).is_some();
                assert!(
                    is_author,
                    "{seed:?}: {mark} in {} by {:?}",
                    change.collection, statement.sent
                );
                folded.push((change.collection.to_string(), new.clone()));
            }
        }
        folded.sort();
        assert!(folded == rows(&last), "{seed:?}");
    }
}
