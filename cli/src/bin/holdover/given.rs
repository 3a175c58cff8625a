//! The design argument: a built-in name or a file.

use std::borrow::Cow;
use std::path::Path;

use holdover_cli::near;
use holdover_events::text::{one_line, shell_word};
use holdover_model::design::change::Change;
use holdover_model::design::setting::SettingId;
use holdover_model::design::{Design, NAMED};

use crate::Problem;

/// A design and its source text.
pub(crate) struct Written {
    pub(crate) design: Design,
    pub(crate) text: Cow<'static, str>,
    /// The parsed text, unless the design is built in.
    file: Option<toml::Table>,
}

impl Written {
    /// The safeguards that a file omits, with the safe values that they get. A built-in design
    /// describes no user's code, so it assumes nothing.
    pub(crate) fn assumed(&self) -> Vec<Change> {
        let Some(file) = &self.file else { return Vec::new() };
        let is_omitted = |id: &SettingId| {
            file.get(id.section().name).and_then(|section| section.get(id.setting().name)).is_none()
        };
        let omitted = SettingId::safeguards().filter(is_omitted);
        omitted.map(|setting| Change { setting, to: self.design.value(setting) }).collect()
    }

    /// The failures of the observed code, as the file states them.
    pub(crate) fn failures(&self) -> Vec<String> {
        self.sentences("failures")
    }

    /// The doubts about the observed code.
    pub(crate) fn open_points(&self) -> Vec<String> {
        self.sentences("open-points")
    }

    fn sentences(&self, key: &str) -> Vec<String> {
        let listed = self.file.as_ref().and_then(|file| file.get(key)?.as_array());
        listed.into_iter().flatten().filter_map(toml::Value::as_str).map(str::to_owned).collect()
    }

    /// Warns if the code has failed, because a result about its design could pass for approval.
    pub(crate) fn warn_of_failures(&self) {
        if !self.failures().is_empty() {
            holdover_cli::output::error(&format!(
                "warning: {}: the code has failed; see `failures` in its design file",
                self.design.name
            ));
        }
    }

    /// Loads a file if `name` ends in `.toml` or `.toml.new`, and a built-in design otherwise.
    /// `argument` labels errors.
    pub(crate) fn read(argument: &str, name: &str) -> Result<Self, Problem> {
        let path = Path::new(name.strip_suffix(".new").unwrap_or(name));
        if path.extension().is_none_or(|extension| !extension.eq_ignore_ascii_case("toml")) {
            let design = Design::named(name).map_err(|error| {
                match near::word(name, NAMED.iter().map(|(known, _)| *known)) {
                    near if near.is_empty() => format!("{argument}: {error}; or FILE.toml"),
                    near => format!("{argument}: unknown design {name:?}{near}"),
                }
            })?;
            let named = NAMED.iter().find(|(known, _)| *known == name);
            let (_, text) = named.expect("a named design has a text");
            return Ok(Self { design, text: Cow::Borrowed(text), file: None });
        }
        let text = holdover_cli::text_file::read(Path::new(name))?;
        let content = text.trim_start_matches('\u{feff}');
        // Every setting defaults to its safe value, so an accidentally empty file would pass.
        let mut lines = content.lines().map(str::trim);
        if lines.all(|line| line.is_empty() || line.starts_with('#')) {
            return Err(format!("{name}: the design is empty; expected at least one setting (see `holdover design --help`)").into());
        }
        let mut design = Design::from_toml(name, &text)?;
        if design.name.is_empty() {
            design.name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        }
        // Every report prints the name.
        design.name = one_line(&design.name);
        let file = content.parse::<toml::Table>().map_err(|error| format!("{name}: {error}"))?;
        Ok(Self { design, text: Cow::Owned(text), file: Some(file) })
    }
}

/// Loads a built-in design or a design file, and warns of its failures. `argument` labels errors.
pub(crate) fn design(argument: &str, name: &str) -> Result<Design, Problem> {
    let written = Written::read(argument, name)?;
    written.warn_of_failures();
    Ok(written.design)
}

/// Applies the values of `--demand` to the guarantees of `design`.
pub(crate) fn with_demands(mut design: Design, demands: &[String]) -> Result<Design, Problem> {
    for demand in demands {
        design.guarantee =
            design.guarantee.demand(demand).map_err(|error| format!("--demand: {error}"))?;
    }
    Ok(design)
}

/// The design argument and the `--demand` flag.
#[derive(clap::Args)]
pub(crate) struct DesignFlags {
    /// A built-in design name or a .toml file of at most 1 MiB.
    #[arg(value_name = "NAME|FILE")]
    design: String,
    /// Override a guarantee that the design claims, for example fenced-from=grant. Repeatable.
    #[arg(long, value_name = "CLAIM=VALUE")]
    demand: Vec<String>,
}

impl DesignFlags {
    /// Loads the design without applying `--demand`.
    pub(crate) fn written(&self) -> Result<Written, Problem> {
        Written::read("NAME", &self.design)
    }

    /// Loads the design, warns of its failures and applies `--demand`.
    pub(crate) fn demanded(&self) -> Result<Design, Problem> {
        self.demanding(design("NAME", &self.design)?)
    }

    /// Applies `--demand` to the guarantees of `design`.
    pub(crate) fn demanding(&self, design: Design) -> Result<Design, Problem> {
        with_demands(design, &self.demand)
    }

    /// Formats these flags as command-line arguments.
    pub(crate) fn as_arguments(&self) -> String {
        let demands = self.demand.iter().map(|demand| format!(" --demand {demand}"));
        std::iter::once(shell_word(&self.design)).chain(demands).collect()
    }
}
