//! The values of `service` that an address can reveal.

use holdover_engine::world::guest::PresetKind;

pub(super) struct Service {
    pub(super) name: &'static str,
    pub(super) ports: &'static [u16],
    /// Its URL schemes, which are also common names for its host.
    words: &'static [&'static str],
    /// The parts of its URL before and after the host.
    url: (&'static str, &'static str),
}

const POSTGRES: Service = Service {
    name: "postgres",
    ports: &[5432],
    words: &["postgres", "postgresql"],
    url: ("postgres://postgres@", ":5432/postgres"),
};
const MYSQL: Service = Service {
    name: "mysql",
    ports: &[3306],
    words: &["mysql", "mysql2", "mariadb"],
    url: ("mysql://root@", ":3306/app"),
};
const REDIS: Service = Service {
    name: "redis",
    ports: &[6379],
    words: &["redis", "rediss", "valkey"],
    url: ("redis://", ":6379"),
};
const SMTP: Service = Service {
    name: "smtp",
    ports: &[25, 465, 587, 1025, 2525],
    words: &["smtp", "smtps"],
    url: ("smtp://", ""),
};
const ALL: [&Service; 4] = [&POSTGRES, &MYSQL, &REDIS, &SMTP];

impl Service {
    pub(super) fn on_port(port: u16) -> Option<&'static Self> {
        ALL.into_iter().find(|service| service.ports.contains(&port))
    }

    /// Reads the first word of a scheme or a name, such as `postgresql+psycopg` or `smtp.example.com`.
    pub(super) fn called(text: &str) -> Option<&'static Self> {
        let word = text.split(['+', '.']).next()?;
        ALL.into_iter().find(|service| service.words.contains(&word))
    }

    pub(super) fn of_preset(kind: PresetKind) -> &'static Self {
        match kind {
            PresetKind::Postgres => &POSTGRES,
            PresetKind::MySql => &MYSQL,
            PresetKind::Redis => &REDIS,
        }
    }

    pub(super) fn url(&self, host: &str) -> String {
        [self.url.0, host, self.url.1].concat()
    }
}
