//! PostgreSQL's logical decoding.

use std::io;

use holdover_engine::net::TcpStream;
use holdover_process::Postgres;
use holdover_wire::postgres;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{WRITERS, check_rows, has_server, random_transaction, seeds, write_in_rounds};
use crate::random::Seed;
use crate::system::AnySystem;
use crate::world::HostOptions;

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
    let write = move |name: &'static str, database: &'static str| {
        write_in_rounds(async move |round| {
            if round == 0 {
                _ = send("postgres", &[format!("CREATE DATABASE {database}")]).await;
                _ = send(database, &[MADE.into()]).await;
            }
            let forms = if database == "postgres" { &WRITES[..] } else { &WRITES[8..] };
            send(database, &random_transaction(seed, &format!("{name} {round}"), forms)).await
        })
    };
    let system = crate::system("changes", move |world| {
        world.program("db", Postgres::new().init_sql(SCHEMA));
        for (name, database) in WRITERS.into_iter().zip(["postgres", "postgres", "later"]) {
            world.client_with(name, HostOptions { plain_timers: false }, move || {
                write(name, database)
            });
        }
    });
    system.into()
}

#[test]
fn folding_the_changes_over_the_first_rows_gives_the_last() {
    if has_server(Postgres::new().locate().is_ok()) {
        seeds().for_each(|seed| check_rows(seed, &system(seed)));
    }
}
