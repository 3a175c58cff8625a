//! MariaDB's binary log, with each type of column.

use std::io;

use holdover_engine::net::TcpStream;
use holdover_process::MySql;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{WRITERS, check_rows, has_server, random_transaction, seeds, write_in_rounds};
use crate::random::Seed;
use crate::system::AnySystem;
use crate::world::HostOptions;

/// Each write stores its own `mark`, so a row shows which statement has written it.
const SCHEMA: &str = "
CREATE TABLE kept (id int PRIMARY KEY, mark text, `odd ``name` bool);
INSERT INTO kept VALUES (1, 'first', NULL), (2, 'first', NULL), (3, 'first', NULL);
CREATE TABLE loose (mark text, amount decimal(5, 2));
INSERT INTO loose VALUES ('first', 1), ('first', 1);
CREATE TABLE typed (
    id uuid PRIMARY KEY, mark varchar(300), year year, bits bit(10), tiny tinyint, medium mediumint unsigned,
    small smallint, huge bigint unsigned, money decimal(30, 12), share decimal(4, 4), ratio double, rough float,
    day date, moment datetime(3), stamp timestamp(6) NULL, span time(1), whole_span time, raw binary(4),
    code char(70), state enum('new', 'done'), flags set('a', 'b', 'c'), document json, data longblob);
CREATE TABLE audit (id serial PRIMARY KEY, mark text);
CREATE TRIGGER noted AFTER INSERT ON typed FOR EACH ROW INSERT INTO audit (mark) VALUES (NEW.mark);
CREATE VIEW shown AS SELECT * FROM kept;
CREATE PROCEDURE touch(own int, new text) UPDATE kept SET mark = new WHERE id = own;
";

const MADE: &str = "CREATE TABLE IF NOT EXISTS later.made (id int PRIMARY KEY, mark text)";

/// `ID` and `MARK` are replaced.
const WRITES: [&str; 12] = [
    "UPDATE kept SET mark = MARK, `odd ``name` = true WHERE id = ID",
    "UPDATE shown SET mark = MARK WHERE id = ID",
    "CALL touch(ID, MARK)",
    "INSERT INTO loose VALUES (MARK, 1.5)",
    "UPDATE loose SET mark = MARK, amount = NULL WHERE amount > 1",
    "DELETE FROM loose WHERE amount IS NULL",
    "REPLACE INTO typed VALUES ('ID23e4567-e89b-42d3-a456-426614174000', MARK, 2027, 513, -ID, 16777215, -300, \
     18446744073709551615, -1234567890123.000000000ID, 0.0ID, -ID.25, 0.5, '2027-01-0ID', '2027-12-31 23:59:58.0ID7', \
     '2027-01-08 01:02:03.00000ID', '-838:00:01.ID', '-00:00:0ID', x'ff', 'é☕', 'done', 'a,c', '{\"a\": ID}', x'00fe')",
    "REPLACE INTO typed VALUES ('ID0000000-0000-7000-0000-000000000000', MARK, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, \
     '0000-00-00', '0000-00-00', 0, '12:00:00', 0, '', '', 'new', '', '[]', '')",
    "DELETE FROM typed WHERE tiny = -ID",
    "INSERT INTO later.made VALUES (ID, MARK) ON DUPLICATE KEY UPDATE mark = MARK",
    "UPDATE later.made SET id = id + 10, mark = MARK WHERE id = ID",
    "DELETE FROM later.made WHERE id = ID",
];

/// No statement returns rows, so each answer is one packet.
async fn send(statements: &[String]) -> io::Result<()> {
    let mut server = TcpStream::connect("db:3306").await?;
    let login = [&b"\x09\x82\x02\0\0\0\0\0\x2d"[..], &[0; 23], b"root\0\0app\0"].concat();
    let queries = statements.iter().map(|text| (0, [b"\x03", text.as_bytes()].concat()));
    for message in [(1, login)].into_iter().chain(queries).map(Some).chain([None]) {
        let length = server.read_u32_le().await? & 0xff_ffff;
        server.read_exact(&mut vec![0; length as usize]).await?;
        if let Some((sequence, payload)) = message {
            server
                .write_all(&[&payload.len().to_le_bytes()[..3], &[sequence], &payload].concat())
                .await?;
        }
    }
    Ok(())
}

fn system(seed: Seed) -> AnySystem {
    let write = move |name: &'static str| {
        write_in_rounds(async move |round| {
            if round == 0 {
                _ = send(&["CREATE DATABASE later".into(), MADE.into(), "FLUSH LOGS".into()]).await;
            }
            if round == 6 {
                _ = send(&["TRUNCATE TABLE `typed`".into()]).await;
            }
            send(&random_transaction(seed, &format!("{name} {round}"), &WRITES)).await
        })
    };
    let system = crate::system("changes", move |world| {
        world.program("db", MySql::new().init_sql(SCHEMA));
        for name in WRITERS {
            world.client_with(name, HostOptions { plain_timers: false }, move || write(name));
        }
    });
    system.into()
}

#[test]
fn folding_the_changes_over_the_first_rows_gives_the_last() {
    if has_server(MySql::new().locate().is_ok()) {
        seeds().for_each(|seed| check_rows(seed, &system(seed)));
    }
}
