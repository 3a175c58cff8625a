//! Labels and names of SQL statements.

use super::request;
use crate::names::Names;

#[test]
fn sql_names_the_verb_and_the_table() {
    for (query, expected) in [
        ("/* delete from x */ update \"jobs\" set a = 1", "UPDATE jobs"),
        (
            "WITH n AS (SELECT id FROM q.job FOR UPDATE SKIP LOCKED) UPDATE q.job SET a = 1",
            "UPDATE q.job",
        ),
        (
            "INSERT INTO _log_2(a) VALUES ('x; secret') ON CONFLICT (a) DO UPDATE SET a = 2",
            "INSERT _log_2",
        ),
        ("SELECT extract(epoch FROM at) FROM jobs FOR UPDATE", "SELECT jobs"),
        ("SELECT pg_advisory_lock(42)", "SELECT pg_advisory_lock()"),
        (r"SELECT 'a\', ' from secret'", "SELECT"),
        (r"SELECT E'a\' from secret'", "SELECT"),
        ("SELECT $x$ from secret; $x$", "SELECT"),
        ("BEGIN; SET LOCAL a = 1;\n\tDELETE FROM ONLY jobs; COMMIT;", "BEGIN; DELETE jobs; COMMIT"),
    ] {
        assert_eq!(request(query.as_bytes()).text, expected);
    }
}

#[test]
fn a_from_outside_the_table_list_names_no_table() {
    for (query, expected) in [
        ("SELECT extract(epoch FROM now())", "SELECT extract()"),
        ("SELECT a IS DISTINCT FROM b FROM jobs", "SELECT jobs"),
        ("SELECT a IS NOT DISTINCT FROM b FROM jobs", "SELECT jobs"),
        ("SELECT data #> '{a}' FROM jobs WHERE name !~ 'x'", "SELECT jobs"),
        ("SELECT count(*) FROM (SELECT trim(a FROM b) FROM jobs) c", "SELECT jobs"),
        ("SELECT $$x$$; UPDATE jobs SET a = 1", "SELECT; UPDATE jobs"),
        ("/* a /* b */ nested */ UPDATE jobs SET a = 1", "UPDATE jobs"),
        (r#"UPDATE "q"."Job Queue" SET a = 1"#, r#"UPDATE q."Job Queue""#),
    ] {
        assert_eq!(request(query.as_bytes()).text, expected);
    }
}

#[test]
fn no_literal_or_comment_reaches_a_label_or_a_statement() {
    let forms = [
        r"'C:\'",
        r"'it''s; secret'",
        r"E'it\'s; secret'",
        r"e'it\'s; secret'",
        r"E'secret\\'",
        "E'a'\n'it\\'s; secret'",
        "'line\n; secret'",
        r"U&'secret'",
        "$$ '; secret $$",
        "$a$ $$; secret $a$",
        "/* /* ' */ ; secret */ 7",
        "-- '; secret\n 7",
        "-1.5e+7",
        "x'5ec2e7'",
    ];
    for first in forms {
        for second in forms {
            let query = format!("INSERT INTO t VALUES (\n{first},{second},'; secret')");
            let found = request(query.as_bytes());
            assert_eq!(
                (&*found.text, &*found.shape),
                ("INSERT t", "INSERT INTO t VALUES (?, ?, ?)"),
                "{query}"
            );
        }
    }
}

#[test]
fn requests_that_share_a_label_get_different_names() {
    let expected = [
        ("UPDATE jobs SET owner = 'a', until = now() WHERE id = 1", "UPDATE jobs SET owner, until"),
        ("UPDATE jobs SET state = 'done' WHERE id = 1", "UPDATE jobs SET state WHERE id"),
        ("UPDATE jobs SET state = 'ready' WHERE parent = 1", "UPDATE jobs SET state WHERE parent"),
        ("SELECT a FROM jobs WHERE id = 1 FOR UPDATE", "SELECT jobs WHERE id FOR UPDATE"),
        ("SELECT a FROM jobs WHERE id = 1", "SELECT a FROM jobs"),
        ("SELECT b FROM jobs WHERE id = 1", "SELECT b FROM jobs"),
        ("DELETE FROM jobs WHERE id = 1", "DELETE jobs"),
        ("BEGIN", "BEGIN"),
        ("begin isolation level serializable", "BEGIN ISOLATION LEVEL SERIALIZABLE"),
        ("COMMIT", "COMMIT"),
        ("commit", "COMMIT"),
    ];
    let requests = expected.map(|(query, _)| request(query.as_bytes()));
    let names = Names::of(&requests);
    assert_eq!(
        requests.each_ref().map(|request| names.get(request)),
        expected.map(|(_, name)| name)
    );

    let requests =
        ["+", "-"].map(|sign| request(format!("UPDATE t SET n = n {sign} 1").as_bytes()));
    let names = Names::of(&requests);
    let [more, less] = requests.each_ref().map(|request| names.get(request));
    assert!(more != less && more.starts_with("UPDATE t SET n #"), "{more}, {less}");
}

#[test]
fn statements_differ_by_structure_but_not_by_values() {
    let update = |change| request(format!("UPDATE jobs SET {change}").as_bytes());
    assert_eq!(update("owner = 'a' WHERE id = 1"), update("owner = 'b' WHERE id = 2"));
    assert_ne!(update("owner = 'a'"), update("result = 'a'"));
}

#[test]
fn a_query_writes_if_it_changes_a_table_or_calls_a_function() {
    for (query, writes) in [
        ("SELECT count(*) FROM jobs FOR UPDATE", false),
        ("SELECT a FROM (SELECT 1) b", false),
        ("SELECT * FROM queue.fetch_job($1)", true),
        ("SELECT finish_job(1)", true),
        ("select version()", false),
        ("SELECT now(), finish_job(1)", true),
        ("BEGIN; DELETE FROM jobs; COMMIT", true),
        ("COMMIT", false),
    ] {
        assert_eq!(request(query.as_bytes()).writes, writes, "{query}");
    }
}

#[test]
fn generated_savepoints_and_cursors_are_one_site() {
    for form in [
        "SAVEPOINT NAME",
        "RELEASE SAVEPOINT NAME",
        "ROLLBACK TO NAME",
        "DECLARE NAME CURSOR FOR SELECT a FROM jobs",
        "FETCH FORWARD 9 FROM NAME",
    ] {
        let [one, other] = ["__asyncpg_savepoint_a__", "\"s140_x2\""]
            .map(|name| request(form.replace("NAME", name).as_bytes()));
        assert_eq!(one, other);
        assert_ne!(one.released().shape_hash(), other.released().shape_hash());
    }
}
