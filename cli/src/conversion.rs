//! The input and the result of converting a project to a system file, for `init --from`.

use std::path::{Path, PathBuf};

/// What to convert.
pub struct Conversion<'a> {
    /// Compose files, or one directory.
    pub sources: &'a [PathBuf],
    pub profiles: &'a [String],
    /// Whether each Compose service stays an image.
    pub keeps_images: bool,
    /// The absolute path of the system file.
    pub file: &'a Path,
    pub start_time: &'a str,
    pub client: Option<&'a RecordedClient>,
}

/// The script of a browser's recording, as a client.
pub struct RecordedClient {
    /// Its path, from the system file.
    pub script: String,
    /// The variables from which it reads credentials.
    pub secrets: Vec<String>,
    pub reads_mail: bool,
}

impl RecordedClient {
    /// Returns its table in a system file, whose server is `host`.
    pub fn table(&self, name: &str, host: &str, port: u16, mail_host: Option<&str>) -> String {
        let list = |words: &[&str]| toml::Value::from(words.to_vec());
        let mut env = toml::Table::new();
        env.insert("SERVER_URL".into(), format!("http://{host}:{port}").into());
        if self.reads_mail {
            env.insert(
                "MAIL_URL".into(),
                format!("http://{}:8025", mail_host.unwrap_or("mail")).into(),
            );
        }
        let mut lines = vec![
            format!("[clients.{name}]"),
            format!("command = {}", list(&["python3", &self.script])),
            format!("env = {}", toml::Value::from(env)),
            format!("after = {}", list(&[host])),
            "may-fail = true".into(),
        ];
        if !self.secrets.is_empty() {
            lines.push(format!("secrets = {}", toml::Value::from(self.secrets.clone())));
        }
        lines.join("\n")
    }
}

/// The texts to write and to print.
pub struct Converted {
    /// The system file, without its schema line.
    pub system: String,
    /// The name and the text of each database's `init` script, which belongs beside the system file.
    pub scripts: Vec<(String, String)>,
    pub report: String,
}
