//! The kind, port and account of a database server that an image or a command starts.
//!
//! They follow from the conventions of the official images and Bitnami's. A wrong guess never passes in silence: the
//! verdict names a server that is written, but not read.

use std::collections::BTreeMap;
use std::path::Path;

use holdover::process::Program;

use super::schema::{Command, Host, Store};
use super::shell_words::{self, UNKNOWN};

/// A host, with the command and the variables that it has once its image and its references are applied.
pub(super) struct Server<'a> {
    host: &'a Host,
    /// That of the system file.
    directory: &'a Path,
    words: Vec<String>,
    variables: BTreeMap<String, String>,
}

pub(super) struct Account {
    pub(super) user: String,
    pub(super) password: String,
}

impl<'a> Server<'a> {
    pub(super) fn new(name: &str, host: &'a Host, program: &Program, directory: &'a Path) -> Self {
        let invocation = program.invocation(name).unwrap_or_default();
        Self { host, directory, words: invocation.words, variables: invocation.variables }
    }

    /// The server that the host's image starts. Such an image also serves for backups and other jobs.
    pub(super) fn implied_store(&self) -> Option<Store> {
        let image = self.host.image.as_ref()?;
        // An entrypoint script gets the server's executable as its first argument.
        let is_script = |word: &&String| word.contains("entrypoint");
        match self.words.iter().find(|word| !is_script(word)).map(|word| last_segment(word)) {
            Some("postgres") => return Some(Store::Postgres),
            Some("mysqld" | "mariadbd") => return Some(Store::Mysql),
            Some("redis-server" | "valkey-server") => return Some(Store::Redis),
            _ => {}
        }
        let first_word =
            self.host.command.as_ref().and_then(|Command::Arguments(words)| words.first());
        if self.host.entrypoint.is_some() || first_word.is_some_and(|word| !word.starts_with('-')) {
            return None;
        }
        match last_segment(image).split([':', '@', '.']).next()? {
            "postgres" | "postgresql" => Some(Store::Postgres),
            "mysql" | "mariadb" => Some(Store::Mysql),
            "redis" | "valkey" => Some(Store::Redis),
            _ => None,
        }
    }

    /// `None` for the standard port.
    pub(super) fn port(&self, store: Store) -> Option<u16> {
        let (flag, names): (_, &[_]) = match store {
            Store::Redis => ("--port", &["REDIS_PORT_NUMBER"]),
            Store::Postgres => ("-p", &["PGPORT", "POSTGRESQL_PORT_NUMBER"]),
            Store::Mysql | Store::Mariadb => {
                ("-P", &["MYSQL_TCP_PORT", "MYSQL_PORT_NUMBER", "MARIADB_PORT_NUMBER"])
            }
        };
        let arguments = shell_words::arguments(&self.words, &self.variables);
        let words: Vec<_> =
            arguments.iter().flat_map(|word| word.split([' ', '\n', '='])).collect();
        let of_command = words.iter().enumerate().rev().find_map(|(index, word)| {
            let is_option = [flag, "--port", "-cport", "port"].contains(word);
            let value = if is_option { words.get(index + 1)? } else { word.strip_prefix(flag)? };
            value.parse().ok()
        });
        let probe = self.host.ready.as_ref().filter(|ready| ready.http.is_none());
        of_command
            .or_else(|| self.variable(names)?.parse().ok())
            .or_else(|| Some(probe?.port?.get()))
    }

    /// The accounts that the host's variables describe, the most privileged first.
    pub(super) fn accounts(&self, store: Store) -> Vec<Account> {
        let account = |users: &[&str], passwords: &[&str]| {
            let user = self.variable(users);
            let password = self.variable(passwords);
            (user.is_some() || password.is_some()).then(|| Account {
                user: user.unwrap_or_else(|| administrator(store).into()),
                password: password.unwrap_or_default(),
            })
        };
        let accounts = match store {
            Store::Redis => {
                let setting = self.host.settings.get("requirepass").map(ToString::to_string);
                let password = setting.or_else(|| self.required_password());
                let user = administrator(store).into();
                vec![
                    password.map(|password| Account { user, password }),
                    account(&[], &["REDIS_PASSWORD"]),
                ]
            }
            Store::Postgres => vec![
                account(&[], &["POSTGRESQL_POSTGRES_PASSWORD"]),
                account(
                    &["POSTGRES_USER", "POSTGRESQL_USERNAME"],
                    &["POSTGRES_PASSWORD", "POSTGRESQL_PASSWORD"],
                ),
                account(&["PGUSER"], &["PGPASSWORD"]),
            ],
            Store::Mysql | Store::Mariadb => {
                let mut root = account(&[], &["MARIADB_ROOT_PASSWORD", "MYSQL_ROOT_PASSWORD"]);
                let empty = [
                    "MARIADB_ALLOW_EMPTY_ROOT_PASSWORD",
                    "MYSQL_ALLOW_EMPTY_PASSWORD",
                    "ALLOW_EMPTY_PASSWORD",
                ];
                if root.is_none() && self.variable(&empty).is_some() {
                    root = Some(Account {
                        user: administrator(store).into(),
                        password: String::new(),
                    });
                }
                let is_random = self
                    .variable(&["MARIADB_RANDOM_ROOT_PASSWORD", "MYSQL_RANDOM_ROOT_PASSWORD"])
                    .is_some();
                let root_host = self.variable(&["MARIADB_ROOT_HOST", "MYSQL_ROOT_HOST"]);
                if is_random || root_host.is_some_and(|host| host != "%") {
                    root = None;
                }
                vec![
                    root,
                    account(
                        &["MARIADB_USER", "MYSQL_USER"],
                        &["MARIADB_PASSWORD", "MYSQL_PASSWORD", "MYSQL_PWD"],
                    ),
                ]
            }
        };
        accounts.into_iter().flatten().collect()
    }

    /// The last value of `--requirepass`. Redis also accepts an option and its value as one argument.
    fn required_password(&self) -> Option<String> {
        let arguments = shell_words::arguments(&self.words, &self.variables);
        let index = arguments.iter().rposition(|word| word.starts_with("--requirepass"))?;
        let joined = shlex::split(&arguments[index]).unwrap_or_default();
        let password = joined.get(1).or(arguments.get(index + 1))?;
        (!password.contains(UNKNOWN)).then(|| password.clone())
    }

    /// The first of these variables that has a value, by itself or in the file that `NAME_FILE` names.
    fn variable(&self, names: &[&str]) -> Option<String> {
        names.iter().find_map(|name| {
            let value = self.variables.get(*name).filter(|value| !value.is_empty()).cloned();
            value.or_else(|| self.mounted_text(self.variables.get(&format!("{name}_FILE"))?))
        })
    }

    fn mounted_text(&self, path: &str) -> Option<String> {
        self.host.mounts.iter().find_map(|(target, source)| {
            let mut file = self.directory.join(source);
            file.extend(Path::new(path).strip_prefix(target).ok()?);
            Some(crate::text_file::read(&file).ok()?.trim_end_matches('\n').into())
        })
    }
}

pub(super) fn administrator(store: Store) -> &'static str {
    match store {
        Store::Postgres => "postgres",
        Store::Mysql | Store::Mariadb => "root",
        Store::Redis => "default",
    }
}

fn last_segment(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `line` is the whole command, with the image's entrypoint. Tabs separate its words if some have spaces.
    fn ask<T>(keys: &str, line: &str, question: impl Fn(&Server<'_>) -> T) -> T {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("secret"), "filed\n").unwrap();
        let host: Host = toml::from_str(keys).unwrap();
        let variables =
            host.env.iter().map(|(name, value)| (name.clone(), value.to_string())).collect();
        let words =
            line.split(if line.contains('\t') { '\t' } else { ' ' }).map(String::from).collect();
        question(&Server { host: &host, directory: directory.path(), words, variables })
    }

    #[test]
    fn an_image_implies_a_store_only_if_it_starts_the_server() {
        for (keys, line, expected) in [
            ("image = 'postgis/postgis'", "docker-entrypoint.sh postgres", Some(Store::Postgres)),
            (
                "image = 'hub:5000/mysql:8.4'\ncommand = ['--a']",
                "docker-entrypoint.sh --a",
                Some(Store::Mysql),
            ),
            (
                "image = 'postgres'\ncommand = ['pg_dump']",
                "docker-entrypoint.sh pg_dump postgres",
                None,
            ),
            ("image = 'postgres-exporter'", "exporter", None),
            ("image = 'app'", "wait-for postgres", None),
        ] {
            ask(keys, line, |server| assert_eq!(server.implied_store(), expected, "{keys}"));
        }
    }

    #[test]
    fn the_port_comes_from_the_command_a_variable_or_the_probe() {
        for (keys, line, expected) in [
            ("env.PGPORT = 7", "postgres -p 6", Some(6)),
            ("", "postgres -c port=6", Some(6)),
            ("env.P = 6", "sh\t-c\tpostgres -p \"$P\";", Some(6)),
            ("", "postgres -p6", Some(6)),
            ("env.PGPORT = 7", "mkdir -p /data", Some(7)),
            ("ready.port = 8", "postgres", Some(8)),
            ("ready = { port = 8, http = '/' }", "patroni", None),
        ] {
            assert_eq!(ask(keys, line, |server| server.port(Store::Postgres)), expected, "{line}");
        }
    }

    #[test]
    fn the_most_privileged_account_that_can_log_in_comes_first() {
        let app = "MYSQL_USER = 'app', MYSQL_PASSWORD = 'a'";
        for (store, variables, expected) in [
            (Store::Postgres, "POSTGRES_PASSWORD = 'p', PGUSER = 'probe'", "postgres:p"),
            (
                Store::Postgres,
                "POSTGRES_USER = 'shop', POSTGRES_PASSWORD_FILE = '/run/p'",
                "shop:filed",
            ),
            (Store::Mariadb, "MARIADB_ROOT_PASSWORD = 'r'", "root:r"),
            (Store::Mysql, "MYSQL_ALLOW_EMPTY_PASSWORD = 1", "root:"),
            (Store::Mysql, "MYSQL_RANDOM_ROOT_PASSWORD = 1", "app:a"),
            (Store::Mysql, "MYSQL_ROOT_PASSWORD = 'r', MYSQL_ROOT_HOST = 'localhost'", "app:a"),
        ] {
            let keys = format!("env = {{ {app}, {variables} }}\nmounts.'/run/p' = 'secret'");
            let Account { user, password } =
                ask(&keys, "", |server| server.accounts(store)).remove(0);
            assert_eq!(format!("{user}:{password}"), expected);
        }
    }

    #[test]
    fn a_password_is_what_the_shell_passes_on() {
        for (line, expected) in [
            ("redis-server\t--requirepass\t'a $b'", "'a $b'"),
            ("redis-server\t--requirepass \"a\"", "a"),
            ("sh\t-c\texec redis-server --requirepass \"a b\"", "a b"),
            ("sh\t-ec\t# Ann's\nredis-server --requirepass \\\n '$a;'& wait", "$a;"),
            ("sh\t-c\tredis-server --requirepass \"${OWN:?unset}-$OWN\"", "x\"-x\""),
            ("sh\t-c\tredis-server --requirepass ${OTHER:-a}", "a"),
            ("sh\t-c\tredis-server --requirepass \"$(cat a)\"", "usual"),
        ] {
            let keys = "env = { OWN = 'x\"', REDIS_PASSWORD = 'usual' }";
            assert_eq!(
                ask(keys, line, |server| server.accounts(Store::Redis))[0].password,
                expected
            );
        }
    }
}
