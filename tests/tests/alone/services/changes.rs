//! PostgreSQL says what each statement has changed, whatever its text and its row count suggest.

use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::report::{Page, terminal};
use holdover::system::AnySystem;
use holdover_harness::report::{explanation, html};
use holdover_harness::sweep::{Shown, replay};
use holdover_harness::trace::Trace;

use crate::comparison::{add_shop, query, with_lost_response};
use crate::support::{is_skipped, run, with_client};

const SCHEMA: &str = "CREATE TABLE accounts (name text PRIMARY KEY, cents int, password text);
    INSERT INTO accounts VALUES ('anna', 0, 'hunter2'), ('ben', 0, 'hunter2');
    CREATE TABLE keys (name text PRIMARY KEY);
    CREATE VIEW open_accounts AS SELECT * FROM accounts WHERE cents >= 0;
    CREATE FUNCTION deposit(text) RETURNS void LANGUAGE sql AS
        $$ UPDATE accounts SET cents = cents + 25, password = password || 'x' WHERE name = $1 $$";

/// Each table that a statement names has a trigger, which writes its row or another table.
const TRIGGERS: &str = "CREATE TABLE posts (name text PRIMARY KEY, likes int, version int);
    CREATE TABLE work_log (id serial PRIMARY KEY, name text, task text);
    CREATE TABLE people (name text PRIMARY KEY, is_active bool, bio text);
    CREATE TABLE teams (name text PRIMARY KEY, version int);
    INSERT INTO posts VALUES ('anna', 10, 3), ('ben', 10, 3);
    INSERT INTO people VALUES ('anna', false, ''), ('ben', false, '');
    INSERT INTO teams VALUES ('anna', 5), ('ben', 5);
    CREATE FUNCTION revise() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN NEW.version = OLD.version + 1; RETURN NEW; END $$;
    CREATE FUNCTION activate() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN UPDATE people SET is_active = true WHERE name = NEW.name; RETURN NULL; END $$;
    CREATE FUNCTION revise_team() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN UPDATE teams SET version = version + 1 WHERE name = NEW.name; RETURN NULL; END $$;
    CREATE TRIGGER revise BEFORE UPDATE ON posts FOR EACH ROW EXECUTE FUNCTION revise();
    CREATE TRIGGER activate AFTER INSERT ON work_log FOR EACH ROW EXECUTE FUNCTION activate();
    CREATE TRIGGER revise AFTER UPDATE OF bio ON people FOR EACH ROW EXECUTE FUNCTION revise_team()";

/// A shop that sends one statement for each order. `NAME` is the buyer.
fn shop(server: Postgres, statement: &'static str) -> Closure {
    system("shop", move |world| {
        world.program("db", server.clone().init_sql(SCHEMA));
        add_shop(world, move |name| query(statement.replace("NAME", &format!("'{name}'"))));
    })
}

fn report(shop: Closure, shown: &Shown) -> String {
    let report = terminal::replay(&shop.into(), shown, None, Page::default());
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_deposit_in_the_second_half_of_a_with_is_doubled() {
    if is_skipped() {
        return;
    }
    let doubles = "WITH new AS (INSERT INTO keys VALUES (NAME) ON CONFLICT DO NOTHING RETURNING name) \
        UPDATE accounts SET cents = cents + 25 WHERE name = NAME";
    let once = "WITH new AS (INSERT INTO keys VALUES (NAME) ON CONFLICT DO NOTHING RETURNING name) \
        UPDATE accounts SET cents = cents + 25 WHERE name IN (SELECT name FROM new)";
    for (statement, expected) in [(doubles, "same-data"), (once, "none")] {
        let shown = with_lost_response(shop(Postgres::new(), statement), "INSERT keys");
        assert_eq!(shown.found(), expected);
    }
}

#[test]
fn a_deposit_through_a_view_is_doubled() {
    if is_skipped() {
        return;
    }
    let doubles = "UPDATE open_accounts SET cents = cents + 25 WHERE name = NAME";
    let once = "UPDATE open_accounts SET cents = 25 WHERE name = NAME";
    for (statement, expected) in [(doubles, "same-data"), (once, "none")] {
        let shown = with_lost_response(shop(Postgres::new(), statement), "UPDATE open_accounts");
        assert_eq!(shown.found(), expected);
    }
}

#[test]
fn a_trigger_neither_excuses_a_doubled_write_nor_fails_a_repeatable_one() {
    if is_skipped() {
        return;
    }
    for (statement, site, expected) in [
        ("UPDATE posts SET likes = likes + 1 WHERE name = NAME", "UPDATE posts", "same-data"),
        (
            "INSERT INTO work_log (name, task) VALUES (NAME, 'sweep')",
            "INSERT work_log",
            "same-data",
        ),
        ("UPDATE people SET bio = 'new here' WHERE name = NAME", "UPDATE people", "none"),
    ] {
        let shown = with_lost_response(shop(Postgres::new().init_sql(TRIGGERS), statement), site);
        assert_eq!(shown.found(), expected, "{statement}");
    }
}

#[test]
fn a_confirmed_commit_that_a_crash_loses_is_named() {
    if is_skipped() {
        return;
    }
    let fault = "crash db, restart after 1s after POST /orders/anna";
    let plan = &format!("system = 'shop'\nplan.faults = ['{fault}']");
    for (setting, expected) in [("off", "work-finishes"), ("on", "none")] {
        let server = Postgres::new().setting("synchronous_commit", setting);
        let shop = || shop(server.clone(), "INSERT INTO accounts VALUES (NAME || '-savings', 900)");
        let shown = replay(&shop().into(), SavedPlan::from_toml("plan", plan).unwrap()).unwrap();
        assert_eq!((shown.run.faults_fired.len(), shown.found()), (1, expected));
        let is_named = report(shop(), &shown).contains("although its commit was confirmed");
        assert_eq!(is_named, setting == "off");
    }
}

#[test]
fn reports_have_the_versions_of_a_wrong_row_without_its_secrets() {
    if is_skipped() {
        return;
    }
    let shop = || shop(Postgres::new(), "SELECT deposit(NAME)");
    let shown = with_lost_response(shop(), "SELECT deposit()");
    assert_eq!(shown.found(), "same-data");
    let system = AnySystem::from(shop());
    let trace =
        explanation::add_to(Trace::of(&system, &shown.saved.plan).unwrap(), &system, &shown);
    for text in [report(shop(), &shown), html::timeline(&trace)] {
        assert!(text.contains("versions of the row"), "{text}");
        assert!(text.contains("set cents from 0 to 25, password from"), "{text}");
        assert!(text.contains("set cents from 25 to 50, password from"), "{text}");
        assert!(!text.contains("hunter2"), "{text}");
    }
}

#[test]
fn a_server_without_a_log_is_named_and_still_compared() {
    if is_skipped() {
        return;
    }
    let server = Postgres::new().setting("wal_level", "replica");
    let shop = || shop(server.clone(), "UPDATE accounts SET cents = cents + 25 WHERE name = NAME");
    assert_eq!(with_lost_response(shop(), "UPDATE accounts").found(), "same-data");
    let summary = terminal::summary(&shop().sweep().runs(1).run());
    assert!(summary.contains("the changes of db were not read"), "{summary}");
}

#[test]
fn the_log_fires_no_event_trigger_and_alters_no_published_table() {
    if is_skipped() {
        return;
    }
    let server = Postgres::new().init_sql(
        "CREATE TABLE commands (tag text);
        CREATE FUNCTION note() RETURNS event_trigger LANGUAGE plpgsql AS
            $$ BEGIN INSERT INTO commands VALUES (tg_tag); END $$;
        CREATE EVENT TRIGGER noted ON ddl_command_end EXECUTE FUNCTION note();
        CREATE DATABASE published;
        \\c published
        CREATE TABLE orders (id int PRIMARY KEY);
        CREATE PUBLICATION everything FOR ALL TABLES",
    );
    let script = r#"expect 0 "$(sql 'SELECT count(*) FROM commands')"
        expect d "$(PGDATABASE=published sql "SELECT relreplident FROM pg_class WHERE relname = 'orders'")"
        sql 'DROP DATABASE published'"#;
    assert_eq!(run(&with_client(server.prepare().unwrap(), script), &[]).finding, None);
}
