//! The values of SQL calls. `HOLDOVER_RENDER=1` rewrites those of the recordings.

use std::fs;

use holdover_wire::{Cell, Cells, Protocol, Side, postgres};

use crate::{chunks, messages, properties, recordings};

/// The conditions, each written row in brackets, and each returned row in braces.
fn describe(cells: &Cells) -> String {
    let cell = |Cell { column, value }: &Cell| match column {
        Some(column) => format!("{column}={value:.40}"),
        None => format!("{value:.40}"),
    };
    let row = |row: &[Cell]| row.iter().map(cell).collect::<Vec<_>>().join(" ");
    let mut parts: Vec<_> = cells.conditions.iter().map(cell).collect();
    parts.extend(cells.written.iter().map(|cells| format!("[{}]", row(cells))));
    parts.extend(cells.returned.iter().map(|cells| format!("{{{}}}", row(cells))));
    parts.join(" ")
}

/// `streams` are the server's bytes, and then each call.
fn decode(protocol: &Protocol, streams: &[Vec<u8>]) -> Vec<Cells> {
    let calls: Vec<_> = streams[1..].iter().map(Vec::as_slice).collect();
    protocol.cells.unwrap()(&calls, &streams[0])
}

fn streams(recording: &[u8]) -> Vec<Vec<u8>> {
    let chunks = chunks::parse(recording);
    let transcript = properties::transcript(&chunks);
    let from_server = chunks.iter().filter(|(from, _)| *from == Side::Server);
    let mut streams = vec![from_server.flat_map(|(_, data)| data.to_vec()).collect()];
    streams.extend(transcript.turns.iter().map(|turn| transcript.data(turn).to_vec()));
    streams
}

fn protocols() -> impl Iterator<Item = &'static Protocol> {
    Protocol::ALL.iter().copied().filter(|protocol| protocol.cells.is_some())
}

fn of_postgres(query: &str) -> Cells {
    decode(&postgres::PROTOCOL, &[Vec::new(), postgres::query(query)]).remove(0)
}

fn of_mysql(query: &str) -> Cells {
    let [greeting, login, accepted] = messages::mysql_handshake();
    let query = messages::mysql(0, format!("\x03{query}").as_bytes());
    let mysql = protocols().find(|protocol| protocol.name == "MySQL").unwrap();
    decode(mysql, &[[greeting, accepted].concat(), login, query]).remove(1)
}

const POSTGRES: &str = r#"UPDATE t SET a = 'it''s', b = b + 2, "order" = true, c = NULL WHERE "t"."Id" = -3 => id=-3 [a=it's 2 order=t]
SELECT 1 FROM t JOIN u ON u.k = 2 WHERE (a IN (3, 4) AND 5 = b) LIMIT 6 OFFSET 7 => 1 k=2 a=3 a=4 b=5
DELETE FROM t WHERE a NOT IN (1) AND NOT (b = 2) AND c = 3 + d AND e - f = 4 AND g > 5 => 1 2 3 4 5
DELETE FROM t WHERE a = ANY(ARRAY[1, 2]::int[]) OR b = ANY('{"é,",NULL,y}') => a=1 a=2 b=é, b=y
DELETE FROM t WHERE a = CAST('1' AS numeric(9, 2)) AND b::text = $x$2$x$ AND c = E'\\' => a=1 b=2 c=\
SELECT a FROM t WHERE a = '0123456789ABCDEF0123456789abcdef'::uuid => a=01234567-89ab-cdef-0123-456789abcdef
INSERT INTO t (a, value) VALUES (f(1, 2), 3), (DEFAULT, '4'::timestamp with time zone) => [1 2 value=3] [value=4]
INSERT INTO t VALUES (1), (2) ON CONFLICT (a) DO UPDATE SET b = 3 WHERE t.c = 4 => 3 c=4 [1] [2]
INSERT INTO t (a, b) SELECT x, 1 FROM u WHERE id = 2 => id=2 [b=1]
INSERT INTO t (a, b) SELECT * FROM UNNEST(('{1,2}')::int[], ('{NULL,y}')::text[]) => [a=1] [a=2 b=y]
WITH n AS (SELECT id FROM t WHERE s = 1 LIMIT 9 FOR UPDATE) UPDATE t SET s = 2; SET x = 3 => s=1 3 [s=2]
UPDATE t SET a = (SELECT sum(x) FROM u WHERE k = 1), b = 2 => k=1 [b=2]"#;

const MYSQL: &str = r#"UPDATE `t` SET `t`.`a` = 'it\'s', b = "x", c = TRUE WHERE d = _binary'y' LIMIT 1, 2 => d=y [a=it's b=x c=1]
REPLACE INTO t SET a = 1.5e0, b = (REPLACE(b, 'x', 'y')) => [a=1.5 x y]
INSERT IGNORE t (a) VALUES (1),(2) ON DUPLICATE KEY UPDATE a = VALUES(a), b = 3 => 3 [a=1] [a=2]"#;

#[test]
fn a_value_has_a_column_only_if_it_is_the_whole_operand() {
    for (cases, decode) in [(POSTGRES, of_postgres as fn(&str) -> Cells), (MYSQL, of_mysql)] {
        for (query, expected) in cases.lines().map(|line| line.split_once(" => ").unwrap()) {
            assert_eq!(describe(&decode(query)), expected, "{query}");
        }
    }
}

#[test]
fn rows_and_values_are_bounded() {
    let long = "x".repeat(70_000);
    let cells = of_postgres(&format!("INSERT INTO t VALUES ('{long}'){}", ",(1)".repeat(11_000)));
    assert_eq!(cells.written.len(), 10_000);
    assert_eq!(cells.written[0], []);
}

#[test]
fn recordings_have_the_expected_cells() {
    for protocol in protocols() {
        let mut lines = Vec::new();
        for (name, recording) in recordings::of(protocol) {
            lines.push(format!("# {name}"));
            lines.extend(decode(protocol, &streams(&recording)).iter().map(describe));
        }
        lines.retain(|line| !line.is_empty());
        let text = lines.join("\n") + "\n";
        let path = recordings::directory(protocol).with_extension("cells.txt");
        if std::env::var_os("HOLDOVER_RENDER").is_some() {
            fs::write(&path, &text).unwrap();
        }
        assert_eq!(text, fs::read_to_string(&path).unwrap());
    }
}

fn damage(bytes: &mut Vec<u8>, random: &mut fastrand::Rng) {
    let at = random.usize(..=bytes.len());
    match (random.u8(..8), bytes.get(at)) {
        (0, _) | (_, None) => bytes.truncate(at),
        (1..4, _) => bytes[at] = random.u8(..),
        _ => bytes[at] = bytes[random.usize(..bytes.len())],
    }
}

#[test]
fn damaged_bytes_never_cause_a_panic() {
    let mut random = fastrand::Rng::with_seed(1);
    for protocol in protocols() {
        for (_, recording) in recordings::of(protocol) {
            let intact = streams(&recording);
            for _ in 0..100 {
                let mut streams = intact.clone();
                for index in [0, random.usize(..intact.len()), random.usize(..intact.len())] {
                    damage(&mut streams[index], &mut random);
                }
                assert_eq!(decode(protocol, &streams).len(), streams.len() - 1);
            }
        }
    }
    for line in POSTGRES.lines().chain(MYSQL.lines()).cycle().take(2_000) {
        let mut query = line.into();
        for _ in 0..4 {
            damage(&mut query, &mut random);
        }
        of_postgres(&String::from_utf8_lossy(&query));
        of_mysql(&String::from_utf8_lossy(&query));
    }
}
